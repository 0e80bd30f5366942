// Looks up customers' contacts (personal data such as an email address) for messages and chat digests, just before they
// are sent. The contacts come from the cockpit, rfmd's query server, and are never written to disk.
import Intake

struct ContactResolver {
    struct Resolution {
        /// The messages that can be sent, and what becomes of the others.
        var ready: [DeliveryQueue.Claimed] = []
        var outcomes: [(claim: Claim, outcome: DeliveryOutcome)] = []
    }

    private let lookup: ContactLookup
    private let isMarketing: Bool
    private let report: (DeliveryEvent) -> Void
    private var failedAt: Int64?
    /// Why messages are waiting for their contacts.
    private(set) var problem: String?

    /// The delays after a failed lookup, and for an event that the cockpit may not have seen yet, in ms.
    private static let (failureDelay, catchUpDelay): (Int64, Int64) = (1_000, 250)

    init(_ lookup: ContactLookup, for destination: Destination, report: @escaping (DeliveryEvent) -> Void) {
        (self.lookup, isMarketing, self.report) = (lookup, destination.kind.isMarketing, report)
    }

    /// Whether the pause after a failed lookup is over. The clock may have been set back since.
    func isDue(now: Int64) -> Bool { failedAt.map { abs(now - $0) >= ContactResolver.failureDelay } ?? true }

    /// Looks up the customers of these messages. If that fails, the result has none of them, and they stay as they are.
    mutating func resolve(_ claimed: [DeliveryQueue.Claimed], now: Int64) -> Resolution {
        let document = Document()
        let events = claimed.map { each in
            each.message.body.withUnsafeBytes { OutputEvent($0, document, readsFields: false) }
        }
        // An id that is merged or erased has no contact any more.
        let customers: [String?] = events.map { $0?.kind == .merged || $0?.kind == .erased ? nil : $0?.customer }
        var answer = ContactLookup.Answer(behind: 0)
        do throws(ContactLookup.Failure) {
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
        for (index, each) in claimed.enumerated() {
            guard let customer = customers[index] else {
                result.ready.append(each)
                continue
            }
            // The record that caused the event may also have set the contact, so the lookup's result must be newer than
            // the message. A message with a future timestamp was queued before the clock was set back.
            let queuedAt = each.claim.queuedAt
            guard queuedAt <= now - answer.behind || queuedAt > now, let found = answer.customers[Array(customer.utf8)]
            else {
                let (due, reason) = (now + ContactResolver.catchUpDelay, "the cockpit has not caught up with the event")
                result.outcomes.append((each.claim, .later(due: due, attempts: each.claim.attempts, reason: reason)))
                continue
            }
            if events[index]?.mayCloseFormerID == true && answer.unknown.contains(Array(customer.utf8)) {
                if isMarketing { result.outcomes.append((each.claim, .skipped)) } else { result.ready.append(each) }
                continue
            }
            // A refused consent does not block an action (a playbook's request to contact a customer) here. Its
            // playbook has its own consent rule, and the daemon withdraws the action after a refusal.
            let isWithheld = isMarketing && found.hasRefused && !each.claim.isAction
            guard let contact = found.contact, !isWithheld else {
                let reason =
                    isWithheld
                    ? "the customer has refused consent" : "the customer has no contact '\(lookup.attribute)'"
                result.outcomes.append((each.claim, .refused(reason)))
                report(.setAside(reason: reason))
                continue
            }
            var message = each.message
            message.contact = contact
            result.ready.append((each.claim, message))
        }
        return result
    }

    /// Returns the names by customer id. It returns none if the lookup fails, because a digest does not wait for names.
    func names(of customers: [[UInt8]]) -> [[UInt8]: Secret] {
        if customers.isEmpty { return [:] }
        do throws(ContactLookup.Failure) {
            let answer = try lookup.answer(for: customers.map { String(decoding: $0, as: UTF8.self) })
            return answer.customers.compactMapValues(\.contact)
        } catch {
            report(.contactsUnavailable(error.text))
            return [:]
        }
    }
}
