// Keeps the sender (`rfmd deliver`) from sending anything about an erased customer. It also decides when to sweep the
// queue, which deletes the queued messages about such customers.
import Intake
import SQLite

struct ErasureGuard {
    private let latest: () -> KnownErasures
    private(set) var known: KnownErasures
    private var sweptAt: Int64?
    /// The erased list's revision as of the last sweep, or nil if that sweep left messages to remove later.
    private var sweptRevision: Int?
    /// The minimum time between sweeps, in ms. It grows with the queue, so that sweeps take at most 5 % of the time.
    private var minSweepPause: Int64 = 1_000

    /// How long a message waits for a newer list, in ms.
    private static let recheckDelay: Int64 = 250

    init(_ latest: @escaping () -> KnownErasures) { (self.latest, known) = (latest, latest()) }

    /// Fetches the latest list, and returns whether it has changed.
    mutating func update() -> Bool {
        let revision = known.revision
        known = latest()
        return known.revision != revision
    }

    func isSweepDue(now: Int64) -> Bool {
        guard let sweptAt else { return true }
        return abs(now - sweptAt) >= min(known.sweepInterval, sweptRevision == known.revision ? .max : minSweepPause)
    }

    mutating func sweep(_ queue: DeliveryQueue, except held: Set<Int64>, now: () -> Int64) throws(DatabaseFailure) {
        let (start, isRepeat) = (now(), sweptRevision == known.revision)
        sweptRevision = try queue.sweep(known, now: start, except: held, isRepeat: isRepeat) ? known.revision : nil
        (sweptAt, minSweepPause) = (now(), max(1_000, 20 * (now() - start)))
    }

    /// Returns the messages that can be sent, and the outcomes of those that must wait. All other messages are removed
    /// from the queue.
    func screen(_ messages: [DeliveryQueue.Claimed], in queue: DeliveryQueue, now: Int64) throws(DatabaseFailure)
        -> ContactResolver.Resolution
    {
        var (result, erased) = (ContactResolver.Resolution(), [Int64]())
        for var item in messages {
            let claim = item.claim
            let ruling = known.ruling(customer: claim.customer, queuedAt: claim.queuedAt, now: now) {
                OutputEvent.time(of: item.message.body, Document())
            }
            switch ruling {
            case .keep: result.ready.append(item)
            case _ where claim.type?.outlivesErasure == true:
                (item.claim.isCustomerErased, item.message.contact) = (true, nil)
                item.message.body = OutputEvent.withoutFigures(item.message.body)
                result.ready.append(item)
            case .drop: erased.append(claim.number)
            case .wait:
                let reason = "the customer was erased; checking whether they have become active again"
                result.outcomes.append(
                    (claim, .later(due: now + Self.recheckDelay, attempts: claim.attempts, reason: reason)))
            }
        }
        try queue.removeErased(erased)
        return result
    }
}
