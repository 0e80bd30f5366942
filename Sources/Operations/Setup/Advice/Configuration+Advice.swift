// Finds settings that are wrong for most shops but right for some. Commands print this advice, but the daemon does not
// log it, and it changes no exit code.
import Codec
import Config
import Delivery
import Model
import Rules
import Settings

package struct Advice {
    package let text: String
    package let location: FileLocation
    /// The key that the advice is about.
    package let key: String
    /// The keys and values that suit most shops, which `rfmd add` offers to set.
    package var settings: [(key: String, value: String)] = []
    /// The input to which `settings` belong. It is nil if they belong to the top level.
    package var input: InputSettings?
    /// The destination for whose sake the top level should have `settings`.
    package var destination: DestinationSettings?

    package init(
        text: String, location: FileLocation, key: String, settings: [(key: String, value: String)] = [],
        input: InputSettings? = nil, destination: DestinationSettings? = nil
    ) {
        self.text = text
        self.location = location
        self.key = key
        self.settings = settings
        self.input = input
        self.destination = destination
    }
}

extension Configuration {
    /// This leaves out `destinationAdvice`, which a destination's test prints.
    package var advice: [Advice] {
        browserAdvice + visitorAdvice + consentAdvice + severalConsentsAdvice + contactAdvice + overlapAdvice
    }

    package func text(of advice: [Advice]) -> String {
        advice.map { item in
            let place = "\(settings.file):\(item.location.line):\(item.location.column)"
            return "\(place): warning: \(item.key): \(item.text)\n"
        }.joined()
    }

    private var browserAdvice: [Advice] {
        settings.inputs.filter { !$0.marksAnonymousIDs }.compactMap { input in
            guard let path = input.ownCustomerPaths.first(where: { BrowserIDs.isNamed(by: $0.value) }) else {
                return nil
            }
            let message =
                "\(path.value) seems to hold a session's or a browser's id, each of which becomes a customer for ever: "
                + "add 'anonymous: \(path.value)' to the same fields (docs/orders/mapping.md#anonymous-clicks)"
            return Advice(text: message, location: path.location, key: "customer_id")
        }
    }

    private var visitorAdvice: [Advice] {
        guard settings.visitors == nil, let tracker = settings.inputs.first(where: \.marksAnonymousIDs) else {
            return []
        }
        let message =
            "every anonymous id of this tracker becomes a customer for ever: add visitors: { keep: 30d } (docs/people/identity.md)"
        return [Advice(text: message, location: tracker.topic.location, key: "visitors")]
    }

    private var consentAdvice: [Advice] {
        if settings.schema.fields(of: .consent).isEmpty { return [] }
        let start = FileLocation(line: 1, column: 1)
        let lists = settings.cockpit.lists.filter { $0.isContactable == nil }.map { list in
            Advice(
                text: "'\(list.name)' includes customers who have opted out: set contactable: true if the list is for "
                    + "contacting them, or else false", location: list.condition?.location ?? start,
                key: "cockpit.lists")
        }
        if settings.identity != nil { return lists }
        let message =
            "finding a person by address needs 'identity', so an unsubscribe that names only an address does not "
            + "reach their account: add identity: {} (docs/people/identity.md)"
        return [Advice(text: message, location: start, key: "identity")] + lists
    }

    private var severalConsentsAdvice: [Advice] {
        guard settings.schema.fields(of: .consent).count > 1, version.contact.consent == nil else { return [] }
        let message =
            "refusing any one consent keeps a customer from follow-up lists and marketing systems: if only one of "
            + "them should decide, name it here (docs/cockpit/campaigns.md)"
        return [Advice(text: message, location: FileLocation(line: 1, column: 1), key: "contact.consent")]
    }

    private var contactAdvice: [Advice] {
        let contact = settings.contact
        guard contact.cap == nil, let destination = settings.destinations.first(where: \.kind.reachesCustomers) else {
            return []
        }
        // Only the intake notices that orders have stopped.
        let shouldWait = contact.waitsForOrders == nil && settings.inputs.allSatisfy { $0.intake != nil }
        let rules = [("at_most", "{ times: 2, in: 7d }")] + (shouldWait ? [("wait_for_orders", "true")] : [])
        let message =
            "no rule limits how often campaigns have '\(destination.name.value)' mail a customer: add "
            + "\(rules.map { "\($0): \($1)" }.joined(separator: " and ")) to the section 'contact' (docs/cockpit/campaigns.md)"
        return [
            Advice(
                text: message, location: destination.name.location, key: "contact",
                settings: rules.map { ("contact.\($0)", $1) }, destination: destination)
        ]
    }

    package func destinationAdvice(_ destination: DestinationSettings) -> [Advice] {
        [identifierAdvice(destination), windowAdvice(destination)].compactMap { $0 }
    }

    /// A missing window is no error, because a fit or an edit in the cockpit can add it.
    private func windowAdvice(_ destination: DestinationSettings) -> Advice? {
        let windows = rules.windows.sorted().map { "\($0)d" }
        let missing = destination.bodyWindows.subtracting(windows).sorted()
        if missing.isEmpty { return nil }
        return Advice(
            text: "messages have no values for \(missing.joined(separator: ", ")) unless a rule uses that window: "
                + "write \(windows.joined(separator: " or ")) instead",
            location: destination.name.location, key: "\(destination.entry.key).body")
    }

    /// Returns advice if a marketing system would probably not recognise the customers by their ids.
    private func identifierAdvice(_ destination: DestinationSettings) -> Advice? {
        guard destination.contact == nil else { return nil }
        if let identifier = destination.identifier {
            guard ["email", "phone", "phone_number"].contains(identifier.value) else { return nil }
            return Advice(
                text:
                    "the customer id itself is sent as '\(identifier.value)'. Unless every id is one, set 'contact' to the "
                    + "attribute that holds it (docs/events/marketing.md)", location: identifier.location,
                key: identifier.key)
        }
        guard destination.kind == .klaviyo else { return nil }
        return Advice(
            text:
                "Klaviyo gets only the customer id, which can create profiles that nobody can mail: set contact: email "
                + "with attributes: { email: contact }, or id_is: external_id if your profiles have that id",
            location: destination.name.location, key: "\(destination.entry.key).contact")
    }
}
