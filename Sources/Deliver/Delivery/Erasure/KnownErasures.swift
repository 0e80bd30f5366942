// A snapshot of the erased ids that the sender (`rfmd deliver`) knows about, and the rules for applying it to a message
// (docs/events/delivery.md).
import Intake

/// The list of erased ids, and how current it is. All times are in ms.
package struct KnownErasures: Sendable {
    enum Ruling {
        case keep
        /// The customer is erased, but the list is older than the message and may not yet show that they have become
        /// active again.
        case wait
        case drop
    }

    package let policy: ErasurePolicy
    package var list = ErasedList()
    /// A number that increases whenever the list changes.
    package var revision = 0
    /// The list includes everything committed up to this time. The value is nil until the topic has been read.
    package var readAt: Int64?
    /// Why the latest attempt to read the topic failed.
    package var problem: String?

    /// Nothing is sent if the list is older than this.
    private static let maxListAge: Int64 = 10_000

    package init(_ policy: ErasurePolicy) { self.policy = policy }

    /// The maximum time between two passes that delete erased customers' messages from a queue.
    package var sweepInterval: Int64 { min(policy.period, 60_000) }

    func isCurrent(at now: Int64) -> Bool { readAt.map { now - $0 <= Self.maxListAge } ?? false }

    /// Decides whether to keep, drop or delay a message. `decidedAt` returns the event's time, and is called only if
    /// the id is on the list.
    func ruling(customer: [UInt8], queuedAt: Int64, now: Int64, decidedAt: () -> Int64?) -> Ruling {
        guard let erasure = list[customer], erasure.covers(decidedAt() ?? .min) else { return .keep }
        // A message with a future timestamp was queued before the clock was set back.
        return erasure.returnedAt != nil || queuedAt < readAt ?? .min || queuedAt > now ? .drop : .wait
    }

    /// Whether the sender must give up on an event that announces an erasure, or on an erased customer's withdrawal. Both
    /// contain the id, so they are dropped `3 * policy.period` before the erasure deadline. That leaves time to scrub
    /// them from the file.
    func isOverdue(customer: [UInt8], queuedAt: Int64, now: Int64) -> Bool {
        now - min(queuedAt, list[customer]?.erasedAt ?? .max) >= policy.within - 3 * policy.period
    }
}
