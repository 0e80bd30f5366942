// Rate-limits reports about an ongoing condition. The first report is due immediately, and later ones at increasing
// intervals.

package struct Reminder: Sendable {
    private static let firstIntervalMilliseconds: Int64 = 30_000
    private static let maxIntervalMilliseconds: Int64 = 3_600_000

    private var nextAt: Int64?
    private var interval = Reminder.firstIntervalMilliseconds

    package init() {}

    /// Returns true if a report is due. `now` is a monotonic time in ms.
    package mutating func isDue(at now: Int64) -> Bool {
        if let nextAt, now < nextAt { return false }
        if nextAt != nil { interval = min(interval * 2, Reminder.maxIntervalMilliseconds) }
        nextAt = now + interval
        return true
    }

    /// Resets the reminder because the condition has ended. Returns true if the condition was ever reported.
    package mutating func end() -> Bool {
        let wasReported = nextAt != nil
        self = Reminder()
        return wasReported
    }
}
