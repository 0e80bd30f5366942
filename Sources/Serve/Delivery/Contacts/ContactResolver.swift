// Looks up customers' contacts (personal data such as an email address) for messages and chat digests, just before they
// are sent. The contacts come from the cockpit, rfmd's query server, and are never written to disk.
import Intake
import Model

struct ContactResolver {
    struct Resolution {
        /// The messages that can be sent.
        var ready: [DeliveryQueue.Claimed] = []
        /// The outcomes of the messages that cannot be sent now.
        var outcomes: [(claim: Claim, outcome: DeliveryOutcome)] = []
    }

    private let lookup: ContactLookup
    private let destination: Destination
    private var isMarketing: Bool { destination.kind.isMarketing }
    private let report: (DeliveryEvent) -> Void
    private var failedAt: Int64?
    /// Why messages are waiting for their contacts.
    private(set) var problem: String?

    /// The retry delay after a failed lookup, in ms.
    private static let failureDelay: Int64 = 1_000
    /// The retry delay for an event that the cockpit may not have seen yet, in ms.
    private static let catchUpDelay: Int64 = 250

    init(_ lookup: ContactLookup, for destination: Destination, report: @escaping (DeliveryEvent) -> Void) {
        (self.lookup, self.destination, self.report) = (lookup, destination, report)
    }

    /// Whether the retry delay after a failed lookup has passed. This allows for the clock having been set back.
    func isDue(now: Int64) -> Bool { failedAt.map { abs(now - $0) >= ContactResolver.failureDelay } ?? true }

    /// Looks up the contacts for these messages. If the lookup fails, the result is empty and the messages stay in the
    /// queue unchanged.
    mutating func resolve(_ claimed: [DeliveryQueue.Claimed], now: Int64) -> Resolution {
        let document = Document()
        let events = claimed.map { item in
            item.message.body.withUnsafeBytes { OutputEvent($0, document, readsFields: false) }
        }
        // A merged or erased id no longer has a contact.
        let customers: [String?] = events.map { $0?.kind == .merged || $0?.kind == .erased ? nil : $0?.customer }
        var answer = ContactLookup.Answer(behind: 0)
        do throws(TextFailure) {
            let ids = customers.compactMap(\.self)
            if !ids.isEmpty { answer = try lookup.answer(for: ids) }
        } catch {
            if problem == nil { report(.contactsUnavailable(error.text)) }
            (problem, failedAt) = ("contacts cannot be looked up: \(error.text)", now)
            return Resolution()
        }
        if problem != nil { report(.resumed) }
        (problem, failedAt) = (nil, nil)

        var result = Resolution()
        for (index, item) in claimed.enumerated() {
            guard let customer = customers[index], let event = events[index] else {
                result.ready.append(item)
                continue
            }
            // The record that caused the event may also have set the contact, so the lookup's result must be newer than
            // the message. A message with a future timestamp was queued before the clock was set back.
            let queuedAt = item.claim.queuedAt
            guard queuedAt <= now - answer.behind || queuedAt > now, let found = answer.customers[Array(customer.utf8)]
            else {
                let (due, reason) = (now + ContactResolver.catchUpDelay, "the cockpit has not caught up with the event")
                result.outcomes.append((item.claim, .later(due: due, attempts: item.claim.attempts, reason: reason)))
                continue
            }
            // The event may be about an id that was merged into another one. If the cockpit no longer knows the id,
            // there is no contact. A marketing system must not create a profile for that id, but any other receiver
            // gets the event without a contact.
            if event.mayCloseFormerID && answer.unknown.contains(Array(customer.utf8)) {
                if isMarketing { result.outcomes.append((item.claim, .skipped)) } else { result.ready.append(item) }
                continue
            }
            let isWithheld = isMarketing && !destination.mayContact(found.consents ?? event.consents, for: event)
            guard let contact = found.contact, !isWithheld else {
                let reason =
                    isWithheld
                    ? "the customer has refused consent" : "the customer has no contact '\(lookup.attribute)'"
                result.outcomes.append((item.claim, .refused(reason)))
                report(.setAside(reason: reason))
                continue
            }
            var message = item.message
            message.contact = contact
            result.ready.append((item.claim, message))
        }
        return result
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
