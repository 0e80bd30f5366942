// The sender's copy of the contact ledger. It stops a queued message whose customer has refused in the meantime, which
// no output event announces.
import Codec
import Intake
import Model
import Synchronization
import Worker

package final class KnownRefusals: Sendable {
    private let ledger: Mutex<ContactLedger>
    private let pause: Mutex<ActionPause>
    private let access = Mutex<(readAt: Int64?, isDenied: Bool, isRequired: Bool)>((nil, false, false))

    /// Messages wait while the copy is older than this, in ms.
    private static let maxAge: Int64 = 10_000

    package init(group: String) {
        ledger = Mutex(ContactLedger(group: group))
        pause = Mutex(ActionPause(group: group))
    }

    /// Adds one record of `rfm.versions`.
    package func load(_ record: VersionsRecord) {
        // The sender never asks for entries into playbooks, which would grow with every campaign.
        if let statements = record.history?.statements, !statements.isEmpty {
            ledger.withLock { $0.load(VersionsRecord(record.key, ContactHistory(statements: statements).encoded)) }
        }
        pause.withLock { $0.add(record) }
    }

    /// Records that everything committed before `time` has been loaded, or that the topic may not be read.
    package func markRead(at time: Int64, isDenied: Bool = false) {
        access.withLock { $0 = (time, isDenied, $0.isRequired) }
    }

    /// Whether backups are in use. Until then, a sender that may not read the topic works without it.
    package var isRequired: Bool {
        get { access.withLock { $0.isRequired } }
        set { access.withLock { $0.isRequired = newValue } }
    }

    package var hold: HoldState {
        if access.withLock({ $0.readAt }) == nil { return .unknown }
        return pause.withLock { $0.holdsEverything } ? .held(.restore) : .free
    }

    /// Decides by the event's consents, and by what its customer has refused since.
    func allows(_ event: OutputEvent, to destination: Destination) -> Bool {
        var consents = event.consents
        for name in refused(by: Array((event.customer ?? "").utf8), destination) { consents[name] = false }
        return destination.mayContact(consents, for: event)
    }

    /// Returns nil if the message may be sent now. A webhook without a body gets every event but the actions of those
    /// who refused.
    ///
    /// A message that `mayBeErased` has come back with a backup, and the erasure of its customer may have been lost. It
    /// waits until the operator has repeated the erasures and ended the pause.
    func outcome(of item: DeliveryQueue.Claimed, to destination: Destination, mayBeErased: Bool, now: Int64)
        -> DeliveryOutcome?
    {
        let claim = item.claim
        let needsConsent = claim.isAction || destination.kind.reachesCustomers
        guard needsConsent || mayBeErased, !claim.customer.isEmpty else { return nil }
        let wait = DeliveryOutcome.later(
            due: now + min(max((now - claim.queuedAt) / 4, 250), 2_000), attempts: claim.attempts,
            reason: "the latest refusals have not been read")
        guard let readAt = access.withLock({ $0.isDenied && $0.isRequired ? nil : $0.readAt }),
            now - readAt <= Self.maxAge || destination.watchedConsents.isEmpty
        else { return wait }
        // A `Hold` has already kept back what it must.
        if pause.withLock({ $0.holdsMarketing && !$0.holdsEverything }) {
            return .later(
                due: now + min(max((now - claim.queuedAt) / 4, 1_000), 30_000), attempts: claim.attempts,
                reason: Hold.restoreReason)
        }
        guard needsConsent, !refused(by: claim.customer, destination).isEmpty,
            let event = item.message.event(Document()),
            !allows(event, to: destination)
        else { return nil }
        // A copy that is older than the message may lack a new grant.
        return claim.queuedAt < readAt || claim.queuedAt > now ? .skippedForConsent : wait
    }

    func refused(by customer: [UInt8], _ destination: Destination) -> [String] {
        let statements = ledger.withLock { customer.withUnsafeBytes($0.recall) }?.refusals.statements ?? []
        return statements.map(\.consent).filter { destination.watchedConsents.contains($0) }
    }
}
