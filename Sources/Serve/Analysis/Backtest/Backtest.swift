// Checks the churn model and the ladders against past orders. A ladder is a customer segmentation, and its rungs are
// the segments. The backtest learns only from data up to a past day, called the cut, and predicts the period that
// follows, called the horizon.
import Codec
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
    /// The number of sampled customers who had ordered by the cut.
    package let customers: Int
    /// How many of those customers did not order again within the horizon.
    package let churned: Int
    /// The AUC of `churn_risk`. It is nil if there is no model, or if everyone or nobody churned.
    package let riskAUC: Double?
    /// The AUC of the number of days since the last order. It is nil if everyone or nobody churned.
    package let recencyAUC: Double?
    /// The AUC of the number of purchase days, where fewer means riskier. It is nil if everyone or nobody churned.
    package let frequencyAUC: Double?
    /// True if the model ranks customers better than recency does, and the difference is statistically significant.
    package let isBetterThanRecency: Bool?
    package let calibration: Calibration?
    /// The kinds of required data that are missing, because the history was rebuilt from the daemon's state and not
    /// read from event files. If there are any, the measures above are estimates.
    package let gaps: [ShopHistory.Gap]
    /// The result for each ladder. The list is empty if nobody had ordered by the cut.
    package let ladders: [Ladder]
    /// The precision of the warnings, or nil if no warning is configured or the history is too short to check any.
    package let warnings: WarningPrecision?

    /// What was known about one customer at the cut.
    private struct Prediction {
        var ordinal: Int
        var risk: Double?
        var recency: Int64
        var purchaseDays: Int64
        /// The zero-based rank of the customer's rung on each ladder.
        var ranks: [Int]
    }

    package init(_ history: ShopHistory, _ split: TimeSplit) {
        self.split = split
        fit = history.fit(on: split.cut, horizon: split.horizon)
        let rules = history.version.ruleset(with: fit)
        let playback = Playback(history, rules: rules, until: split.cut)
        let predictions = Backtest.predictions(playback.reader())
        playback.advance(to: split.cut + split.horizon)
        let reader = playback.reader()
        let outcomes = predictions.map {
            Playback.outcome(of: $0.ordinal, reader, after: split.cut, days: split.horizon)
        }

        let (labels, risks) = (outcomes.map { $0.orders == 0 }, predictions.compactMap(\.risk))
        (customers, churned) = (labels.count, labels.count { $0 })
        let risk = AUC(scores: risks, churned: labels)
        let recency = AUC(scores: predictions.map { Double($0.recency) }, churned: labels)
        (riskAUC, recencyAUC) = (risk?.value, recency?.value)
        frequencyAUC = AUC(scores: predictions.map { -Double($0.purchaseDays) }, churned: labels)?.value
        isBetterThanRecency = recency.flatMap { risk?.isSignificantlyAbove($0) }
        calibration = risks.isEmpty ? nil : Calibration(risks: risks, churned: labels)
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
        warnings = WarningPrecision(history, split, fitAtCut: fit)
    }

    /// The Brier score of a baseline that predicts the observed churn rate for every customer, or nil if there are no
    /// customers.
    package var constantBrier: Double? {
        customers == 0 ? nil : Double(churned) * Double(customers - churned) / (Double(customers) * Double(customers))
    }

    private static func predictions(_ reader: CustomerReader) -> [Prediction] {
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
                ordinal: ordinal, risk: features.score(.churnRisk).map { Double($0) / 1e6 }, recency: features.recency,
                purchaseDays: reader.purchases(of: ordinal, features).days, ranks: ranks)
        }
    }
}
