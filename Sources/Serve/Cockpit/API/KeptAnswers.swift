// Answers that are kept for some minutes: somebody who turns a page sees the list that he saw before.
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
    /// ms.
    private static var minutes: Int64 { 300_000 }
    /// So young an answer is given again to who asks anew, ms.
    private let moment: Int64

    init(moment: Int64 = 2_000) { self.moment = moment }

    func removeAll() { kept.withLock { $0 = [] } }

    /// `isNewWanted`: no older one is given than of a moment ago.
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
