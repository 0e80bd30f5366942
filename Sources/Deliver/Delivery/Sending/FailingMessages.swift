// Judges a destination by how long its oldest message has been failing. A small shop may never have enough messages at
// once for `Pace` to pause it. This only reports, and delays no message. All times are in ms.
import SQLite

struct FailingMessages {
    /// The messages that have failed and may still wait, in the order of their first failure.
    private var failures: [(number: Int64, since: Int64)] = []
    private var numbers: Set<Int64> = []
    /// The requests that have ended in doubt since the last success. Their messages do not wait, so they are counted.
    private var doubts: (count: Int, since: Int64)?
    private var reason = ""
    /// The latest failure, once the oldest message has been failing for too long.
    private(set) var problem: String?

    private static let patience: Int64 = 60_000
    private static let maxDoubts = 3

    mutating func add(_ claims: [Claim], reason: String, now: Int64) {
        self.reason = reason
        for claim in claims where numbers.insert(claim.number).inserted { failures.append((claim.number, now)) }
    }

    mutating func addDoubt(reason: String, now: Int64) {
        self.reason = reason
        doubts = ((doubts?.count ?? 0) + 1, doubts?.since ?? now)
    }

    mutating func didSucceed() { doubts = nil }

    /// A message may also have expired or been discarded, so only the queue knows whether it still waits.
    mutating func check(_ queue: DeliveryQueue, now: Int64) throws(DatabaseFailure) {
        var ended = 0
        while ended < failures.count, try !queue.isOpen(failures[ended].number) {
            numbers.remove(failures[ended].number)
            ended += 1
        }
        failures.removeFirst(ended)
        // An operator who has retried or discarded the messages knows of the problem.
        if doubts != nil, try queue.counts().inDoubt == 0 { doubts = nil }
        let starts = [failures.first?.since, doubts.flatMap { $0.count >= Self.maxDoubts ? $0.since : nil }]
        problem = starts.contains { now - ($0 ?? now) >= Self.patience } ? reason : nil
    }
}
