// Caches query results for a few minutes, so that all pages of a list come from the same result.
import Synchronization
import Worker

final class KeptAnswers<Answer: Sendable>: Sendable {
    private struct Kept {
        var question: String
        var answer: Answer
        var at: Int64
    }

    private let kept = Mutex<[Kept]>([])
    private static var most: Int { 8 }
    /// How long a result stays available for paging, in milliseconds.
    private static var minutes: Int64 { 300_000 }
    /// The maximum age of a result that still counts as fresh, in milliseconds.
    private let moment: Int64

    init(moment: Int64 = 2_000) { self.moment = moment }

    func removeAll() { kept.withLock { $0 = [] } }

    /// Returns the cached result for `key`, or computes and caches it. If `requiresFresh` is true, a cached result is
    /// only used if it is no older than `freshAge`.
    func answer<Failure: Error>(
        _ question: String, isNewWanted: Bool, _ make: () throws(Failure) -> Answer
    ) throws(Failure) -> Answer {
        let now = TrustedClock.monotonic()
        let oldest = now - (isNewWanted ? moment : KeptAnswers.minutes)
        if let known = kept.withLock({ $0.last { $0.question == question && $0.at >= oldest }?.answer }) {
            return known
        }
        let answer = try make()
        kept.withLock { kept in
            kept.removeAll { $0.question == question || $0.at < now - max(moment, KeptAnswers.minutes) }
            if kept.count >= KeptAnswers.most { kept.removeFirst() }
            kept.append(Kept(question: question, answer: answer, at: now))
        }
        return answer
    }
}
