// Checks whether the call list of a backtest's cut named the regular customers who then placed no order.
import Engine
import Model
import Rules

package struct CallListCheck: Sendable, Equatable {
    /// The result of calling the first names of one ranking.
    package struct Score: Sendable, Equatable {
        /// The share of the leavers' yearly spend that these customers hold, or nil if there is no such spend.
        package let spendShare: Double?
        /// The share of these customers who are leavers.
        package let precision: Double
    }

    /// A regular customer who was not lost at the cut.
    struct Regular {
        var ordinal: Int
        /// Breaks ties, so that the order of the events does not matter.
        var hash: UInt64
        var yearlySpend: Int64
        var isAdmitted: Bool
        var priority: Double?
    }

    private static let maxNames = 100

    /// The number of names that were checked, which is lower than 100 if the list was shorter.
    package let names: Int
    /// A leaver placed no order in this many days after the cut: a year, or up to the end of the data.
    package let days: Int64
    package let leavers: Int
    package let list: Score
    /// The score of as many customers, chosen by their yearly spend alone among all whom the list could admit.
    package let topSpenders: Score

    /// `reader` must be at the cut.
    static func regulars(_ predictions: [Backtest.Prediction], _ reader: CustomerReader, _ model: ChurnModel?)
        -> [Regular]
    {
        let ranking = CallRanking(reader, model)
        return predictions.compactMap { customer in
            let (ordinal, spend) = (customer.ordinal, customer.yearlySpend)
            let features = reader.features(ordinal)
            guard ranking.list(of: ordinal, features) == .regular, !ranking.isLost(features) else { return nil }
            return Regular(
                ordinal: ordinal, hash: reader.idHash(ordinal), yearlySpend: spend,
                isAdmitted: ranking.admits(features),
                priority: ranking.priority(of: ordinal, features, yearlySpend: spend, risk: customer.risk))
        }
    }

    /// Advances `playback` to the last day that counts. Returns nil if the list was empty.
    init?(_ regulars: [Regular], _ playback: Playback, _ split: TimeSplit) {
        let admitted = regulars.filter(\.isAdmitted)
        let names = min(CallListCheck.maxNames, admitted.count { $0.priority != nil })
        if names == 0 { return nil }
        let days = max(split.horizon, min(RevenueAtRisk.days, split.lastDay - split.cut))
        playback.advance(to: split.cut + days)
        let reader = playback.reader()
        func leavers(among customers: some Sequence<Regular>) -> (count: Int, spend: Double) {
            let left = customers.filter {
                Playback.outcome(of: $0.ordinal, reader, after: split.cut, days: days).orders == 0
            }
            return (left.count, left.reduce(0) { $0 + Double($1.yearlySpend) })
        }
        let all = leavers(among: regulars)
        func score(by value: (Regular) -> Double) -> Score {
            let found = leavers(among: admitted.sorted { (value($0), $0.hash) > (value($1), $1.hash) }.prefix(names))
            return Score(
                spendShare: all.spend > 0 ? found.spend / all.spend : nil,
                precision: Double(found.count) / Double(names))
        }
        (self.names, self.days, self.leavers) = (names, days, all.count)
        list = score { $0.priority ?? 0 }
        topSpenders = score { Double($0.yearlySpend) }
    }
}
