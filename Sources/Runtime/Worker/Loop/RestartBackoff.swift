// The delay between two sessions of a thread that starts over with new Kafka clients after each failure. The delay
// doubles with each failure and resets after a healthy run.

struct RestartBackoff {
    /// The minimum and maximum delay, in ms.
    private static let minDelay: Int64 = 100
    private static let maxDelay: Int64 = 5_000
    /// A session that lasts longer than this many ms counts as healthy.
    private static let healthyDuration: Int64 = 60_000

    private var delay = RestartBackoff.minDelay

    /// Returns the delay before the next session, given how long the failed one lasted. Both are in ms.
    mutating func next(afterSessionOf duration: Int64) -> Int64 {
        if duration > RestartBackoff.healthyDuration { delay = RestartBackoff.minDelay }
        defer { delay = min(delay * 2, RestartBackoff.maxDelay) }
        return delay
    }
}
