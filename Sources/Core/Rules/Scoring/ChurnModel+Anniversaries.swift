// The churn model's inputs for shops with yearly buyers. They say whether the anniversary of an order falls within the
// horizon (docs/development/details/model.md).

extension ChurnModel {
    /// An order belongs to an anniversary if it is placed at most this many days before or after it.
    private static let tolerance: Int64 = 20
    /// The recencies at which the first and the second anniversary of the last order no longer count.
    private static let firstYearEnd: Int64 = 400
    private static let secondYearEnd: Int64 = 765

    package var hasAnniversaries: Bool {
        anniversaryWeights.x != 0 || anniversaryWeights.y != 0 || anniversaryWeights.z != 0
    }

    /// Returns true if the risk may fall on some day after `recency`, although the customer does not order.
    func riskMayFall(after recency: Int64) -> Bool { hasAnniversaries && recency < ChurnModel.secondYearEnd }

    /// Returns how much three anniversaries are due, each from 0 to 1: the first and the second of the last order, and
    /// the next of a repeat buyer's first order.
    @inline(never)
    package func anniversaryInputs(_ history: PurchaseHistory, recency: Int64) -> SIMD3<Double> {
        func due(orderAge: Int64) -> Double {
            var daysLeft = 364 - ChurnModel.tolerance - (orderAge + 364 - ChurnModel.tolerance) % 365
            // A customer who has already ordered for this anniversary is due at the next one.
            if recency + daysLeft <= ChurnModel.tolerance { daysLeft += 365 }
            return ChurnModel.logistic(Double(daysLeft + 8) / 5) * ChurnModel.logistic(Double(horizon - daysLeft) / 8)
        }
        if recency >= ChurnModel.secondYearEnd { return .zero }
        if recency >= ChurnModel.firstYearEnd { return SIMD3(0, due(orderAge: recency), 0) }
        return SIMD3(due(orderAge: recency), 0, history.days > 1 ? due(orderAge: history.span + recency) : 0)
    }
}
