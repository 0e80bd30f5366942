// Timers for the features that change from one day to the next: predictions, the recency score, and today's date.
import Model

extension RuleCode {
    /// A customer who ordered within this many days will probably order again before a prediction crosses its
    /// threshold. One evaluation shows that it will not cross until then, and the search is put off.
    private static let recentDays: Int64 = 14

    /// Returns a lower bound for the time at which a comparison of a `.daily` feature changes its result.
    ///
    /// Such a feature moves in one direction only as recency grows, and so does the difference between the two sides.
    /// Bisection therefore finds the first day on which the sign of that difference changes.
    func dailyCrossing(_ comparison: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants) -> Int64 {
        guard features.ordersTotal > 0, let orderNow = order(comparison, features) else { return .max }
        var later = features
        func hasChanged(recency: Int64) -> Bool {
            later.day = features.lastOrderDay + recency
            return order(comparison, later) != orderNow
        }
        func time(ofRecency recency: Int64?) -> Int64 {
            RuleCode.start(ofDay: recency.map { features.lastOrderDay + $0 }, features, constants)
        }
        var (before, after) = (features.recency, ChurnModel.maxRecency)
        if before < RuleCode.recentDays {
            guard hasChanged(recency: RuleCode.recentDays) else { return time(ofRecency: RuleCode.recentDays + 1) }
            after = RuleCode.recentDays
        } else if before >= after || !hasChanged(recency: after) {
            return time(ofRecency: nil)
        }
        while after - before > 1 {
            let middle = (before + after) / 2
            if hasChanged(recency: middle) { after = middle } else { before = middle }
        }
        return time(ofRecency: after)
    }

    /// Returns the time at which a later day begins, or Int64.max for nil. If the date is about to move backwards, that
    /// moment comes first.
    @inline(__always)
    static func start(ofDay day: Int64?, _ features: Features, _ constants: RuleConstants) -> Int64 {
        let start = day.flatMap { constants.zone.nextChange(reaching: $0, after: features.time) } ?? .max
        return features.dayGoesBack ? min(start, features.dayEndsAt) : start
    }
}
