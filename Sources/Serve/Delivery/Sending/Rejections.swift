// Decides whether a message or the configuration is at fault when a response could mean either. Receivers answer 400
// to a wrong signature as well as to a bad event, and 404 to a wrong URL as well as to an unknown customer.
//
// A message is at fault only if the receiver rejects it twice, and accepts another request in between. If no other
// message settles the question, a webhook gets a sample event. Tags number the requests as they start. Times are in ms.

struct Rejections {
    /// The highest tag of an accepted request.
    private(set) var acceptedTag = 0
    /// Why the receiver seems to reject everything, if it does.
    private(set) var problem: String?
    /// Maps each rejected message's number to the highest tag at the time of its latest rejection.
    private var rejectedAt: [Int64: Int] = [:]
    /// The rejected messages that wait for another request to be accepted.
    private var postponed: Set<Int64> = []
    private var lastReason = ""
    private var nextRetryAt: Int64 = 0
    /// No message is blamed before this time.
    private var unsteadyUntil: Int64 = 0
    private var needsSample = false
    private var nextSampleAt: Int64 = 0
    /// The tag of the sample that is in flight.
    private(set) var sampleTag: Int?

    /// How often a chat may reject an event's digest before the event is set aside. The probes take about a day.
    static let digestAttempts: Int64 = 30
    private static let minute: Int64 = 60_000

    /// Records a rejection, and returns whether the message is at fault. `acceptedBefore` is the value that
    /// `acceptedTag` had when the request started.
    mutating func blames(_ number: Int64, acceptedBefore: Int, lastTag: Int, now: Int64) -> Bool {
        if let earlier = rejectedAt.removeValue(forKey: number), acceptedBefore > earlier, now >= unsteadyUntil {
            return true
        }
        // Expired and erased messages leave their entries behind. Forgetting an entry costs only a further attempt.
        if rejectedAt.count >= 1_000_000 { rejectedAt = [:] }
        rejectedAt[number] = lastTag
        return false
    }

    /// Returns when to retry a rejected message. Together, such retries average at most one a second. Untried messages
    /// are not held back, so that no run of bad messages delays the good ones behind it.
    mutating func postpone(_ claim: Claim, reason: String, now: Int64) -> Int64 {
        let due = now + min(Pace.delay(afterAttempt: claim.attempts + 1, jitter: 0.5), Rejections.minute)
        if now < unsteadyUntil { return due }
        postponed.insert(claim.number)
        lastReason = reason
        if claim.attempts > 0 && now >= nextSampleAt { needsSample = true }
        nextRetryAt = max(nextRetryAt, now) + 1_000
        return max(due, nextRetryAt)
    }

    /// Records an accepted request, and returns the postponed messages that should now be retried.
    mutating func accept(_ number: Int64?, tag: Int, now: Int64) -> Set<Int64> {
        acceptedTag = max(acceptedTag, tag)
        // The receiver has changed its answer, so perhaps only some of its servers have the right secret yet.
        if let number, rejectedAt.removeValue(forKey: number) != nil { unsteadyUntil = now + Rejections.minute }
        if postponed.isEmpty { return [] }
        let due = postponed.filter { rejectedAt[$0] ?? 0 < tag }
        if due.isEmpty { return [] }
        postponed = postponed.subtracting(due)
        (problem, needsSample, nextSampleAt, nextRetryAt) = (nil, false, 0, 0)
        return due
    }

    /// Returns whether the request with this tag should be a sample.
    mutating func beginSample(tag: Int, now: Int64) -> Bool {
        guard needsSample, sampleTag == nil else { return false }
        (needsSample, sampleTag, nextSampleAt) = (false, tag, now + Rejections.minute)
        return true
    }

    /// Ends the sample. If the receiver took it, `accept` must be called first.
    mutating func endSample() {
        if let sampleTag, acceptedTag < sampleTag, !postponed.isEmpty { problem = lastReason }
        sampleTag = nil
    }
}
