// The delay before a failed session restarts. It doubles with each failure and resets after a healthy run.

struct RestartBackoff {
    /// The shortest and the longest delay, in ms.
    private static let least: Int64 = 100
    private static let most: Int64 = 5_000
    /// A session that lasts longer than this many ms counts as healthy.
    private static let healthy: Int64 = 60_000

    private var delay = RestartBackoff.least

    /// Returns the delay before the next session, given how long the failed one lasted. Both are in ms.
    mutating func next(afterLifeOf lived: Int64) -> Int64 {
        if lived > RestartBackoff.healthy { delay = RestartBackoff.least }
        defer { delay = min(delay * 2, RestartBackoff.most) }
        return delay
    }
}
