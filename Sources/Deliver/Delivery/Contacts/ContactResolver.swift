// Looks up customers' contacts (personal data such as an email address) for messages and chat digests, just before they
// are sent. The contacts come from the cockpit, rfmd's query server. An id that was merged gets its survivor's.
import Intake
import Model
import Webhooks

struct ContactResolver {
    struct Resolution {
        /// The messages that can be sent.
        var ready: [DeliveryQueue.Claimed] = []
        /// The outcomes of the messages that cannot be sent now.
        var outcomes: [(claim: Claim, outcome: DeliveryOutcome)] = []
    }

    private enum Decision {
        case send(Message)
        case settle(DeliveryOutcome)
    }

    private let lookup: ContactLookup
    private let destination: Destination
    private var isMarketing: Bool { destination.kind.isMarketing }
    private var reachesCustomers: Bool { destination.kind.reachesCustomers }
    private let report: (DeliveryEvent) -> Void
    private var failedAt: Int64?
    /// Why messages are waiting for their contacts.
    private(set) var problem: String?

    /// The retry delay after a failed lookup, in ms.
    private static let failureDelay: Int64 = 1_000
    /// The retry delay for an event that the cockpit may not have seen yet, in ms.
    private static let catchUpDelay: Int64 = 250
    /// How old a message must be before its unknown id counts as lost, in ms. The cockpit sees a merge as open
    /// only once the survivor's shard has begun it, and that shard may be behind.
    private static let mergeTime: Int64 = 3_600_000

    init(_ lookup: ContactLookup, for destination: Destination, report: @escaping (DeliveryEvent) -> Void) {
        (self.lookup, self.destination, self.report) = (lookup, destination, report)
    }

    /// Whether the retry delay after a failed lookup has passed. This allows for the clock having been set back.
    func isDue(now: Int64) -> Bool { failedAt.map { abs(now - $0) >= ContactResolver.failureDelay } ?? true }

    /// Looks up the contacts for these messages. If the lookup fails, those that need it stay in the queue unchanged.
    mutating func resolve(_ claimed: [DeliveryQueue.Claimed], now: Int64) -> Resolution {
        let document = Document()
        var result = Resolution()
        var wanted: [(item: DeliveryQueue.Claimed, event: OutputEvent)] = []
        for item in claimed {
            let event = item.message.body.withUnsafeBytes { OutputEvent($0, document, readsFields: false) }
            if let event, needsLookup(item.claim, event) {
                wanted.append((item, event))
            } else {
                result.ready.append(item)
            }
        }
        var answer = ContactLookup.Answer(behind: 0)
        do throws(TextFailure) {
            let ids = wanted.compactMap(\.event.customer)
            if !ids.isEmpty { answer = try lookup.answer(for: ids) }
        } catch {
            if problem == nil { report(.contactsUnavailable(error.text)) }
            (problem, failedAt) = ("contacts cannot be looked up: \(error.text)", now)
            return result
        }
        if problem != nil { report(.resumed) }
        (problem, failedAt) = (nil, nil)

        for (item, event) in wanted {
            switch decide(item, event, answer, now: now) {
            case .send(let message): result.ready.append((item.claim, message))
            case .settle(let outcome):
                result.outcomes.append((item.claim, outcome))
                if case .refused(let reason, _) = outcome { report(.setAside(reason: reason)) }
            }
        }
        return result
    }

    private func needsLookup(_ claim: Claim, _ event: OutputEvent) -> Bool {
        if claim.isWithdrawal && (claim.hasSentContact || event.action?.isErased == true) { return false }
        return event.customer != nil && event.kind != .merged && !claim.isCustomerErased
    }

    private func decide(
        _ item: DeliveryQueue.Claimed, _ event: OutputEvent, _ answer: ContactLookup.Answer, now: Int64
    ) -> Decision {
        let claim = item.claim
        var message = item.message
        func wait(_ delay: Int64, _ reason: String) -> Decision {
            .settle(.later(due: now + delay, attempts: claim.attempts, reason: reason))
        }
        // The record that caused the event may also have set the contact, so the lookup's result must be newer than
        // the message. A message with a future timestamp was queued before the clock was set back.
        guard claim.queuedAt <= now - answer.behind || claim.queuedAt > now,
            let found = answer.customers[claim.customer]
        else { return wait(Self.catchUpDelay, "the cockpit has not caught up with the event") }
        let isUnknown = answer.unknown.contains(claim.customer)

        // What the merge itself has ended is not about the survivor. A kind that reaches customers must not get it
        // under either id, and any other receiver gets it without a contact.
        if event.mayCloseFormerID && !claim.isWithdrawal && (isUnknown || found.isFormerID) {
            return reachesCustomers ? .settle(.skipped) : .send(message)
        }
        // An open merge may still bring the contact, or a refusal.
        let age = now - claim.queuedAt
        let mayBeMoving =
            isUnknown && destination.expectsMerges && (answer.hasOpenMerges || age < Self.mergeTime)
        if found.isBeingMerged || mayBeMoving {
            return wait(min(max(age / 4, Self.catchUpDelay), 30_000), "it waits for the end of a merge")
        }
        if found.isFormerID && isMarketing {
            // The old id's rungs, tags and numbers must not overwrite the survivor's profile.
            if !message.sendsEvent { return .settle(.skipped) }
            message.updatesProfile = false
        }
        if (reachesCustomers || claim.isAction) && !destination.mayContact(found.consents ?? event.consents, for: event)
        {
            return .settle(
                isMarketing ? .refused("the customer has refused consent", cause: .consent) : .skippedForConsent)
        }
        guard found.contact != nil || claim.isWithdrawal else {
            return .settle(.refused("the customer has no contact '\(lookup.attribute)'", cause: .noAddress))
        }
        if !claim.hasSentContact { (message.contact, message.contactAttribute) = (found.contact, lookup.attribute) }
        message.contacts = found.contacts
        return .send(message)
    }

    /// Returns the customers' names, keyed by id. The result is empty if the lookup fails, because a digest does not
    /// wait for names.
    func names(of customers: [[UInt8]]) -> [[UInt8]: Secret] {
        if customers.isEmpty { return [:] }
        do throws(TextFailure) {
            let answer = try lookup.answer(for: customers.map { String(decoding: $0, as: UTF8.self) })
            return answer.customers.compactMapValues(\.contact)
        } catch {
            report(.contactsUnavailable(error.text))
            return [:]
        }
    }
}
