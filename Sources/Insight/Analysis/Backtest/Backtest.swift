// Checks the churn model and the ladders against past orders. A ladder is a customer segmentation, and its rungs are
// the segments. The backtest learns only from data up to a past day, called the cut, and predicts the period that
// follows, called the horizon.
import Engine
import Model
import Rules

package struct Backtest: Sendable, Equatable {
    package struct Ladder: Sendable, Equatable {
        package var name: String
        package var separation: Separation
        package var gaps: [ShopHistory.Gap]
    }

    package let split: TimeSplit
    /// The churn model and statistics that were fitted on the data up to the cut.
    package let fit: Fit
    /// The accuracy among all sampled customers who had ordered by the cut.
    package let all: RiskAccuracy
    /// The accuracy among those who ordered in the year before the cut. The others are easy to predict, and flatter the
    /// model of an old shop.
    package let lastYear: RiskAccuracy
    /// The check of the revenue at risk, or nil if there is no model.
    package let loss: LossCheck?
    /// The check of the call list, or nil if it had no regular customer.
    package let calls: CallListCheck?
    package let currencyExponent: Int
    /// The kinds of required data that are missing, because the history was rebuilt from the daemon's state and not
    /// read from event files. If there are any, the measures above are estimates.
    package let gaps: [ShopHistory.Gap]
    /// The result for each ladder. The list is empty if nobody had ordered by the cut.
    package let ladders: [Ladder]
    /// The scores of the warnings, or nil if no warning is configured or the history is too short to check any.
    package let warnings: WarningBacktest?

    /// What was known about one customer at the cut, and whether they then churned.
    struct Prediction {
        var ordinal: Int
        /// The churn risk in millionths.
        var risk: Int64?
        var recency: Int64
        var purchaseDays: Int64
        var yearlySpend: Int64
        /// The zero-based rank of the customer's rung on each ladder.
        var ranks: [Int]
        var hasChurned = false
    }

    package init(_ history: ShopHistory, _ split: TimeSplit) {
        self.split = split
        fit = history.fit(on: split.cut, horizon: split.horizon)
        let rules = history.version.ruleset(with: fit)
        let playback = Playback(history, rules: rules, until: split.cut)
        var predictions = Backtest.predictions(playback.reader(), on: split.cut)
        let regulars = CallListCheck.regulars(predictions, playback.reader(), fit.model)
        playback.advance(to: split.cut + split.horizon)
        let reader = playback.reader()
        let outcomes = predictions.map {
            Playback.outcome(of: $0.ordinal, reader, after: split.cut, days: split.horizon)
        }

        for index in predictions.indices { predictions[index].hasChurned = outcomes[index].orders == 0 }
        all = RiskAccuracy(predictions)
        lastYear = RiskAccuracy(predictions.filter { $0.recency < RevenueAtRisk.days })
        loss = fit.model == nil ? nil : LossCheck(predictions, horizon: split.horizon)
        calls = CallListCheck(regulars, playback, split)
        currencyExponent = rules.currencyExponent
        gaps = history.gaps(on: split.cut)

        let revenue = outcomes.map { Double($0.spend) }
        ladders = (predictions.isEmpty ? [] : rules.ladders).enumerated().map { index, ladder in
            let names = ladder.source.ranking.map { ladder.source.rungs[$0].name }
            return Ladder(
                name: ladder.source.name,
                separation: Separation(
                    names: names, rungIndices: predictions.map { $0.ranks[index] }, revenue: revenue),
                gaps: history.gaps(on: split.cut, rules.inputs(of: ladder)))
        }
        warnings = WarningBacktest(history, split, fitAtCut: fit)
    }

    private static func predictions(_ reader: CustomerReader, on day: Int64) -> [Prediction] {
        let rankedIDs = reader.query.rules.ladders.map { $0.source.ranking.map($0.code.stringID(ofRung:)) }
        return (0..<reader.customerCount).compactMap { ordinal in
            let features = reader.features(ordinal)
            if features.ordersTotal == 0 { return nil }
            let ranks = rankedIDs.enumerated().map { ladder, ids in
                guard let rank = ids.firstIndex(of: features.rungStringIDs[ladder]) else {
                    preconditionFailure("the engine left a customer without a rung")
                }
                return rank
            }
            return Prediction(
                ordinal: ordinal, risk: features.score(.churnRisk), recency: features.recency,
                purchaseDays: reader.purchases(of: ordinal, features).days,
                yearlySpend: Playback.yearlySpend(of: ordinal, reader, on: day), ranks: ranks)
        }
    }
}
