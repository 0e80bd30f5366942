// When a source's next poll, or the next part of its reread, is due. Times are monotonic, in ms.
import Pull

struct PullSchedule {
    private static let firstBackoff: Int64 = 5_000
    private static let longestBackoff: Int64 = 300_000
    private static let longestRetryAfter: Int64 = 3_600_000

    private(set) var dueAt = Int64.min
    /// The failure to show. A single one is no problem, unless it is a question, or the source has asked rfmd to wait.
    private(set) var problem: PullFailure?
    private var backoff: Int64 = 0

    var isFailing: Bool { backoff > 0 }

    mutating func postpone(until time: Int64) { dueAt = max(dueAt, time) }

    mutating func succeed() { (backoff, problem) = (0, nil) }

    mutating func fail(_ failure: PullFailure, at now: Int64, every: Int64) {
        if isFailing || failure.retryAfter != nil || !failure.answers.isEmpty { problem = failure }
        backoff = isFailing ? min(2 * backoff, Self.longestBackoff) : min(every, Self.firstBackoff)
        postpone(until: now + backoff)
    }

    mutating func obey(retryAfter: Int64, at now: Int64) {
        postpone(until: now + min(retryAfter, Self.longestRetryAfter))
    }
}
