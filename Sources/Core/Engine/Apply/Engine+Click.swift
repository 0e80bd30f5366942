// Applies a click to a customer's activity, which is a click count that decays over time.
import Model
import Rules

extension Engine {
    func applyClick(
        _ input: EngineInput, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64
    ) -> Outcome {
        if input.clickDeduplication > 0 {
            let eventKey = eventKey(input)
            if let earlier = find(.click, eventKey, row) {
                if now - earlier.pointee.time < input.clickDeduplication { return .duplicate }
                earlier.pointee.setTime(now, zone: rules.constants.zone)
                earlier.pointee.value = input.clickDeduplication
            } else {
                append(entry(.click, key: eventKey, time: now, value: input.clickDeduplication), row)
            }
        }
        addClick(input.occurredAt, ordinal, row, at: now)
        return .accepted
    }

    /// Counts a click without evaluating the rules. This is the fast path for customers with `ignoresClicks` set, for
    /// whom a click that arrives in time order cannot change the result of any rule.
    ///
    /// Returns false and does nothing if this particular click might change a result. That can happen only if a rule
    /// reads `activity_trend`. The click must then be either out of order, or so close to the previous click that
    /// rounding could cancel the rise in the trend.
    ///
    /// Activity is kept as two sums with different half-lives, and the trend is proportional to their ratio. If the
    /// sums decayed to the time of the click are s0 and s1, the click raises the trend by the fraction (s1 - s0) / (s0
    /// (s1 + 1)). The rounding error is less than one part in 10^12 (docs/development/decisions/0020).
    @inline(__always)
    func countClickWithoutDeciding(
        _ occurredAt: Int64, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64
    ) -> Bool {
        guard row.pointee.contents.contains(.activity), rules.dependsOnClickOrder else {
            addClick(occurredAt, ordinal, row, at: now)
            return true
        }
        let clickTime = min(occurredAt, now)
        let activity = table.activity(ordinal)
        guard clickTime >= activity.pointee.at else { return false }
        let before = decayed(activity.pointee, to: clickTime)
        guard before.sum1 - before.sum0 > 1e-11 * before.sum1 * (before.sum0 + 1) else { return false }
        activity.pointee = Activity(sum0: before.sum0 + 1, sum1: before.sum1 + 1, at: clickTime)
        return true
    }

    /// Returns the activity decayed to `now`, which must not be before the latest click.
    @inline(__always)
    func decayed(_ activity: Activity, to now: Int64) -> Activity {
        let constants = rules.constants
        let age = Double(now - activity.at)
        return Activity(
            sum0: activity.sum0 * Exponential.exp2(-age / constants.halfLife0),
            sum1: activity.sum1 * Exponential.exp2(-age / constants.halfLife1), at: now)
    }

    /// Adds a click to the decayed click counts that rules read as `activity`. The update is incremental: both sums are
    /// stored as of the latest click.
    @inline(__always)
    private func addClick(
        _ occurredAt: Int64, _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64
    ) {
        let clickTime = min(occurredAt, now)
        let constants = rules.constants
        let activity = table.activity(ordinal)
        if !row.pointee.contents.contains(.activity) {
            row.pointee.contents.insert(.activity)
            table.startActivity(ordinal, Activity(sum0: 1, sum1: 1, at: clickTime))
        } else if clickTime >= activity.pointee.at {
            let before = decayed(activity.pointee, to: clickTime)
            activity.pointee = Activity(sum0: before.sum0 + 1, sum1: before.sum1 + 1, at: clickTime)
        } else {
            let age = Double(activity.pointee.at - clickTime)
            activity.pointee.sum0 += Exponential.exp2(-age / constants.halfLife0)
            activity.pointee.sum1 += Exponential.exp2(-age / constants.halfLife1)
        }
    }
}
