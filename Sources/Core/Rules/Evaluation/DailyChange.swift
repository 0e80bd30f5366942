// Timers for the features that change from one day to the next: predictions, the recency score, and today's date.
import Model

extension RuleCode {
    /// A customer who ordered within this many days will probably order again before a prediction crosses its
    /// threshold. One evaluation shows that it will not cross until then, and the search is put off.
    private static let recentDays: Int64 = 14

    /// Evaluates a comparison of a `.daily` feature, and returns a lower bound for the time at which its result changes.
    ///
    /// Such a feature moves in one direction only as recency grows, and so does the difference between the two sides.
    /// Bisection therefore finds the first day on which the sign of that difference changes.
    @inline(never)
    func dailyOutlook(_ comparison: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants) -> (
        holds: Bool, until: Int64
    ) {
        // The feature is on the left, so the right side is the same on every day.
        let right = comparison.pointee.wideLimbs > 0 ? nil : exact(Int(comparison.pointee.right), features)
        func order(_ features: Features) -> Int? {
            guard let right else { return wideDifferenceSign(comparison, features) }
            let left = exact(Int(comparison.pointee.left), features)
            return left.isAbsent || right.isAbsent ? nil : Exact.compare(left, right)
        }
        guard features.ordersTotal > 0, let orderNow = order(features) else { return (false, .max) }
        var later = features
        func hasChanged(recency: Int64) -> Bool {
            later.day = features.lastOrderDay + recency
            return order(later) != orderNow
        }
        func outlook(untilRecency recency: Int64?) -> (holds: Bool, until: Int64) {
            let until = RuleCode.start(ofDay: recency.map { features.lastOrderDay + $0 }, features, constants)
            return (comparison.pointee.comparison.holds(orderNow), until)
        }
        var (before, after) = (features.recency, ChurnModel.maxRecency)
        if before < RuleCode.recentDays {
            guard hasChanged(recency: RuleCode.recentDays) else {
                return outlook(untilRecency: RuleCode.recentDays + 1)
            }
            after = RuleCode.recentDays
        } else if before >= after || !hasChanged(recency: after) {
            return outlook(untilRecency: nil)
        }
        while after - before > 1 {
            let middle = (before + after) / 2
            if hasChanged(recency: middle) { after = middle } else { before = middle }
        }
        return outlook(untilRecency: after)
    }

    /// Returns the time at which a later day begins, or Int64.max for nil. If the date is about to move backwards, that
    /// moment comes first.
    @inline(__always)
    static func start(ofDay day: Int64?, _ features: Features, _ constants: RuleConstants) -> Int64 {
        let start = day.flatMap { constants.zone.nextChange(reaching: $0, after: features.time) } ?? .max
        return features.dateMovesBackwards ? min(start, features.dayEndsAt) : start
    }
}
