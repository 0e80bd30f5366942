// Decides which customers are worth a call, and in which order. The cockpit's call lists and the backtest share it.
import Engine
import Model
import Rules

/// Ranks the customers of one reader. `features` must always be the reader's most recent result, for the same customer.
package struct CallRanking {
    package enum List: Sendable {
        /// Customers who have ordered on two days or more.
        case regular
        case oneTime

        package init(purchaseDays: Int64) { self = purchaseDays > 1 ? .regular : .oneTime }
    }

    /// By default, nobody is called within this many days of an order.
    package static let restDays: Int64 = 7
    /// A one-time buyer is worth a call for this many days.
    private static let firstOrderDays: Int64 = 60
    /// A regular customer is worth a call if their priority is at least this share of the shop's average order.
    private static let minShareOfOrder = 0.25
    /// The lowest risk with which a customer with an open warning is ranked. The model gives almost none to a frequent
    /// buyer who has missed many orders, as long as the horizon is much longer than their gaps.
    private static let minWarnedRisk = 0.1
    /// The horizon that is assumed without a churn model, in days.
    private static let defaultHorizon: Int64 = 90

    private let reader: CustomerReader
    private let horizon: Int64
    /// The shop's mean spend per purchase day in minor units, or 0 without a churn model.
    private let averageOrder: Double
    /// The lost rungs, as a ladder index and rung string ids.
    private let lost: (ladder: Int, rungs: [Int32])?
    /// The index of the warning that an unpaid order holds back longest.
    private let longestHold: Int?

    package init(_ reader: CustomerReader, _ model: ChurnModel?) {
        let rules = reader.query.rules
        self.reader = reader
        horizon = model?.horizon ?? CallRanking.defaultHorizon
        averageOrder = (0..<rules.currencyExponent).reduce(model?.meanSpend ?? 0) { amount, _ in amount * 10 }
        longestHold = rules.warnings.indices.max { rules.warnings[$0].source.hold < rules.warnings[$1].source.hold }
        lost = rules.lostLadder.map { index in
            let ladder = rules.ladders[index]
            return (index, ladder.source.rungs.indices.filter(ladder.source.isLost).map(ladder.code.stringID))
        }
    }

    package func isLost(_ features: Features) -> Bool {
        lost.map { $0.rungs.contains(features.rungStringIDs[$0.ladder]) } ?? false
    }

    /// Returns true if the default rule admits a buyer, which `cockpit.follow_up` can replace.
    package func admits(_ features: Features) -> Bool { features.recency >= CallRanking.restDays && !isLost(features) }

    /// Returns true if an unpaid or refunded order holds back a warning. Such a customer has not been silent.
    package func isOnHold(_ ordinal: Int, _ features: Features) -> Bool {
        longestHold.flatMap { reader.holdEnd(of: ordinal, warning: $0, features) } != nil
    }

    /// Returns the customer's usual gap in days, or half a horizon if they have ordered on one day only.
    package func expectedGap(_ ordinal: Int) -> Int64 { reader.usualGap(of: ordinal) ?? horizon / 2 }

    /// Returns true for a one-time buyer whose time on the list is running out. With a long horizon, they would
    /// otherwise leave it before their expected gap has passed.
    package func isLastChance(_ ordinal: Int, _ features: Features) -> Bool {
        features.recency > CallRanking.defaultHorizon / 2 && list(of: ordinal, features) == .oneTime
    }

    /// Returns the average spend per purchase day of a customer who is in their second year of silence, but has missed
    /// only one order.
    package func usualOrder(ifYearlyBuyer ordinal: Int, _ features: Features) -> Int64? {
        let year = RevenueAtRisk.days
        guard features.recency >= year, features.recency < 2 * min(expectedGap(ordinal), year) else { return nil }
        return features.spendTotal / max(1, reader.purchases(of: ordinal, features).days)
    }

    package func list(of ordinal: Int, _ features: Features) -> List {
        List(purchaseDays: reader.purchases(of: ordinal, features).days)
    }

    /// Returns a positive number that is higher for those who come first on their list, or nil if a call is not worth
    /// making. `yearlySpend` is in minor units, and `risk` in millionths.
    package func priority(of ordinal: Int, _ features: Features, yearlySpend: Int64, risk: Int64?) -> Double? {
        let stake = Double(usualOrder(ifYearlyBuyer: ordinal, features) ?? yearlySpend)
        guard stake > 0, !isOnHold(ordinal, features) else { return nil }
        if list(of: ordinal, features) == .oneTime {
            guard features.recency <= CallRanking.firstOrderDays, stake >= averageOrder else { return nil }
            // The newest come first. The fraction puts the larger orders of one day first.
            return Double(CallRanking.firstOrderDays - features.recency) + stake / (stake + 1)
        }
        let chance = max(risk.map { Double($0) / 1e6 } ?? 1, features.openWarnings == 0 ? 0 : CallRanking.minWarnedRisk)
        // With a power of 1, large customers who are in little danger would fill the list.
        let priority = chance * chance.squareRoot() * stake
        return priority > CallRanking.minShareOfOrder * averageOrder ? priority : nil
    }
}
