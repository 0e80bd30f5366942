// Checks the fields of a webhook's own body, and that each playbook which sends there can fill them.
import Delivery
import Model
import Settings

extension BodySettings {
    /// Parses the body. It reports each malformed field, and each one for which `check` returns a message.
    func template(_ problems: Problems = Problems(), check: (BodyTemplate.Field) -> String? = { _ in nil })
        -> BodyTemplate
    {
        switch self {
        case .list(let items): return .array(items.map { $0.template(problems, check: check) })
        case .mapping(let pairs): return .object(pairs.map { .init($0.key, $0.value.template(problems, check: check)) })
        case .scalar(let text, let isPlain):
            do throws(TextFailure) {
                let template = try BodyTemplate(scalar: text.value, isPlain: isPlain)
                for message in template.fields.compactMap(check) { problems.add(at: text, message) }
                return template
            } catch {
                problems.add(at: text, error.text)
                return .string([])
            }
        }
    }
}

extension DestinationSettings {
    /// Whether the body names a recipient, and `test_to` names none for a test.
    package var needsTestAddress: Bool { testAddress == nil && body?.template().contacts.isEmpty == false }

    /// The windows whose orders or spend the body reads, such as `90d`.
    package var bodyWindows: Set<String> {
        Set((body?.template().fields ?? []).map(\.path).filter { $0.count == 3 && $0[0] == "values" }.map { $0[2] })
    }
}

extension Settings {
    /// A backup that holds the configuration leaves out its secrets, but cannot tell whether a body has one.
    package var bodyWarnings: [(location: FileLocation, text: String)] {
        destinations.filter { $0.hasBody && hasMovableFolder }.map {
            let text =
                "a backup holds the body of the destination '\($0.name.value)' as it is written, so keep keys in its headers"
            return ($0.entry.value["body"] ?? $0.entry.location, text)
        }
    }
}

struct BodyCheck {
    let settings: Settings
    let problems: Problems

    private static let eventFields = [
        "id", "type", "time", "customer_id", "playbook", "arm", "trial", "phase", "triggered_at", "expires_at", "rung",
        "favourite", "from", "to", "rank", "lost", "ladder", "warning", "severity", "episode", "raised_at",
        "effective_at", "tag", "rules_version", "decided_at", "cause.kind", "values.recency",
    ]
    /// The objects whose members depend on rules, which an edit can change.
    private static let openObjects = ["with", "trigger", "neighbours", "values.orders", "values.spend"]

    func run(_ destination: DestinationSettings) {
        guard let body = destination.body?.template(problems, check: problem) else { return }
        if !body.contacts.isEmpty && !body.contacts.contains(destination.contact?.value ?? "") {
            problems.add(
                destination.contact?.location ?? destination.entry.location, "\(destination.entry.key).contact",
                "set 'contact' to the one that receives the message: \(body.contacts.joined(separator: ", "))")
        }
        for playbook in settings.playbooks { check(playbook, fills: body, of: destination.name.value) }
        if settings.contact.waitsForOrders != nil && destination.contact != nil { checkTimers(destination) }
    }

    /// Only campaigns wait for missing orders. A timer's plain event would tell a customer who has bought that they are
    /// missed.
    private func checkTimers(_ destination: DestinationSettings) {
        guard let events = destination.events.first, destination.eventFilter.causes.contains("deadline") else { return }
        problems.add(
            at: events,
            "these events would reach customers while their orders are missing, despite contact.wait_for_orders: "
                + "use a campaign, or set 'causes: [event]' to leave out the events of timers")
    }

    private func problem(with field: BodyTemplate.Field) -> String? {
        var known = Self.eventFields + Score.allCases.map { "scores.\($0.name)" }
        known += settings.schema.attributes.filter { $0.type == .contact }.map { "contacts.\($0.name)" }
        known += settings.schema.attributes.filter { $0.type == .consent }.map { "consents.\($0.name)" }
        let parent = field.path.dropLast().joined(separator: ".")
        if known.contains(field.name) || Self.openObjects.contains(parent) { return nil }
        let advice =
            ["contacts", "consents"].contains(parent) ? "declare it in 'attributes'" : "see docs/events/apis.md"
        return "unknown field '\(field.name)'\(Spelling.hint(field.name, among: known)): \(advice)"
    }

    private func check(_ playbook: PlaybookSettings, fills body: BodyTemplate, of name: String) {
        var reported: Set<String> = []
        for action in playbook.arms.map(\.action) {
            guard let destination = action.destination, destination.value == name else { continue }
            for field in body.requiredFields {
                let isParameter = field.path.count == 2 && field.path[0] == "with"
                let isMissing =
                    isParameter
                    ? action.parameters[field.path[1], default: ""].isEmpty
                    : field.name == "favourite" && playbook.favourite == nil
                guard isMissing, reported.insert(field.name).inserted else { continue }
                problems.add(
                    at: destination,
                    "the body of '\(name)' needs \(field.name): set it for \(isParameter ? "each arm" : "the playbook"), "
                        + "or give the field a fallback",
                    cause: field.path == ["with", "code"] ? .missingCode(destination: name) : nil)
            }
        }
    }
}
