// Measures how well the churn risks at a backtest's cut predicted who would not order, for one group of customers.

package struct RiskAccuracy: Sendable, Equatable {
    package let customers: Int
    /// How many of the customers did not order again within the horizon.
    package let churned: Int
    /// The AUC of `churn_risk`. It is nil if there is no model, or if everyone or nobody churned.
    package let riskAUC: Double?
    /// The AUC of the number of days since the last order. It is nil if everyone or nobody churned.
    package let recencyAUC: Double?
    /// The AUC of the number of purchase days, where fewer means riskier. It is nil if everyone or nobody churned.
    package let frequencyAUC: Double?
    /// True if the model's AUC is significantly above one half.
    package let isBetterThanGuessing: Bool?
    /// True if the model's AUC is significantly above both one half and that of recency.
    package let isBetterThanRecency: Bool?
    package let calibration: Calibration?

    init(_ predictions: [Backtest.Prediction]) {
        let labels = predictions.map(\.hasChurned)
        let risks = predictions.compactMap(\.risk).map { Double($0) / 1e6 }
        customers = labels.count
        churned = labels.count { $0 }
        let risk = AUC(scores: risks, churned: labels)
        let recency = AUC(scores: predictions.map { Double($0.recency) }, churned: labels)
        let guessing = AUC(scores: labels.map { _ in 0 }, churned: labels)
        riskAUC = risk?.value
        recencyAUC = recency?.value
        frequencyAUC = AUC(scores: predictions.map { -Double($0.purchaseDays) }, churned: labels)?.value
        isBetterThanGuessing = guessing.flatMap { risk?.isSignificantlyAbove($0) }
        isBetterThanRecency = isBetterThanGuessing == false ? false : recency.flatMap { risk?.isSignificantlyAbove($0) }
        calibration = risks.isEmpty ? nil : Calibration(risks: risks, churned: labels)
    }

    /// The Brier score of a baseline that predicts the observed churn rate for every customer, or nil if there are no
    /// customers.
    package var constantBrier: Double? {
        customers == 0 ? nil : Double(churned) * Double(customers - churned) / (Double(customers) * Double(customers))
    }
}

/// Compares the revenue at risk at the cut with what happened. Amounts are in minor units.
package struct LossCheck: Sendable, Equatable {
    package private(set) var expected: Int128 = 0
    /// The same sum with hindsight: the risk is one for the customers who churned, and zero for the others.
    package private(set) var actual: Int128 = 0

    init(_ predictions: [Backtest.Prediction], horizon: Int64) {
        for customer in predictions {
            func loss(risk: Int64?) -> Int128 {
                Int128(RevenueAtRisk.expected(yearlySpend: customer.yearlySpend, risk: risk, horizon: horizon) ?? 0)
            }
            expected += loss(risk: customer.risk)
            if customer.hasChurned { actual += loss(risk: 1_000_000) }
        }
    }
}
