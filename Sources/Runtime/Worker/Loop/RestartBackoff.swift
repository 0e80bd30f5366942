// How long whoever lives one life after the other waits before the next: longer after each failure, and shortly again after a healthy life.

struct RestartBackoff {
    /// ms.
    private static let least: Int64 = 100
    private static let most: Int64 = 5_000
    /// A life that lasts so long was healthy, ms.
    private static let healthy: Int64 = 60_000

    private var delay = RestartBackoff.least

    /// `lived`: ms.
    mutating func next(afterLifeOf lived: Int64) -> Int64 {
        if lived > RestartBackoff.healthy { delay = RestartBackoff.least }
        defer { delay = min(delay * 2, RestartBackoff.most) }
        return delay
    }
}
