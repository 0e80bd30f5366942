// Finds settings that are wrong for most shops but right for some. Commands print this advice, but the daemon does not
// log it, and it changes no exit code.
import Codec
import Config
import Delivery
import Model
import Rules
import Settings
import TextIO

extension Configuration {
    /// Each message has the location and the key that it is about.
    var advice: [Located<String>] {
        visitorAdvice + consentAdvice + severalConsentsAdvice + overlapAdvice
            + settings.destinations.compactMap(identifierAdvice)
    }

    func printAdvice(_ advice: [Located<String>]) {
        for item in advice {
            let place = "\(settings.file):\(item.location.line):\(item.location.column)"
            printError("\(place): warning: \(item.key): \(item.value)\n")
        }
    }

    private var visitorAdvice: [Located<String>] {
        guard settings.visitors == nil, let tracker = settings.inputs.first(where: \.isTracker) else { return [] }
        let message =
            "every anonymous id of this tracker becomes a customer for ever: add visitors: { keep: 30d } (docs/visitors.md)"
        return [Located(message, location: tracker.topic.location, key: "visitors")]
    }

    private var consentAdvice: [Located<String>] {
        if settings.schema.fields(of: .consent).isEmpty { return [] }
        let start = FileLocation(line: 1, column: 1)
        let lists = settings.cockpit.lists.filter { $0.isContactable == nil }.map { list in
            Located(
                "'\(list.name)' includes customers who have opted out: set contactable: true if the list is for "
                    + "contacting them, or else false", location: list.condition?.location ?? start,
                key: "cockpit.lists")
        }
        if settings.identity != nil { return lists }
        let message =
            "finding a person by address needs 'identity', so an unsubscribe that names only an address does not "
            + "reach their account: add identity: {} (docs/identity.md)"
        return [Located(message, location: start, key: "identity")] + lists
    }

    private var severalConsentsAdvice: [Located<String>] {
        guard settings.schema.fields(of: .consent).count > 1, version.contact.consent == nil else { return [] }
        let message =
            "refusing any one consent keeps a customer from follow-up lists and marketing systems: if only one of "
            + "them should decide, name it here (docs/playbooks.md)"
        return [Located(message, location: FileLocation(line: 1, column: 1), key: "contact.consent")]
    }

    /// Returns advice if a marketing system would probably not recognise the customers by their ids.
    func identifierAdvice(_ destination: DestinationSettings) -> Located<String>? {
        guard destination.contact == nil else { return nil }
        if let identifier = destination.identifier {
            guard ["email", "phone", "phone_number"].contains(identifier.value) else { return nil }
            return Located(
                "the customer id itself is sent as '\(identifier.value)'. Unless every id is one, set 'contact' to the "
                    + "attribute that holds it (docs/destinations/marketing.md)", location: identifier.location,
                key: identifier.key)
        }
        guard destination.kind == .klaviyo else { return nil }
        return Located(
            "Klaviyo gets only the customer id, which can create profiles that nobody can mail: set contact: email "
                + "with attributes: { email: contact }, or id_is: external_id if your profiles have that id",
            location: destination.name.location, key: "\(destination.entry.key).contact")
    }
}
