// Checks that every name used by a playbook or the contact policy is declared in the configuration. A playbook is an
// automated campaign: when its trigger fires for a customer, rfmd assigns the customer to one of its arms (variants) or
// to its holdout (control group).
import Delivery
import Model
import Settings

struct PlaybookCheck {
    let settings: Settings
    /// The number of decimal places of the base currency.
    let exponent: Int
    let problems: Problems

    func run() {
        let consents = settings.schema.attributes.filter { $0.type == .consent }.map(\.name)
        check(settings.contact.consent, is: "consent", among: consents, cause: { _ in nil })
        if consents.isEmpty {
            let advice = "declare one, for example attributes: { marketing: consent }"
            if let location = settings.contact.requiresConsent {
                problems.add(location, "contact.requires_consent", "there is no consent attribute to check: \(advice)")
            }
            if let location = settings.campaigns.feedback {
                problems.add(
                    location, "campaigns.feedback",
                    "unsubscribes cannot be recorded without a consent attribute: \(advice)")
            }
        }
        if let location = settings.contact.waitsForOrders { checkOrdersAreWatched(location) }
        for playbook in settings.playbooks {
            if let trigger = playbook.trigger { check(trigger) }
            check(playbook.consent, is: "consent", among: consents, cause: { _ in nil })
            check(playbook.favourite, is: "dimension", among: settings.schema.dimensions)
            // Several arms can inherit the same destination (`to`), so check it only once.
            var keys: Set<String> = []
            for name in playbook.arms.compactMap(\.action.destination) where keys.insert(name.key).inserted {
                check(
                    name, is: "destination", among: settings.destinations.map(\.name.value),
                    cause: RefusalCause.unknownDestination)
                if settings.destinations.contains(where: { $0.name.value == name.value && $0.kind == .postgres }) {
                    problems.add(at: name, "a table cannot receive actions: name another destination")
                }
            }
            if let limit = playbook.spendLimit, (try? Decimal(limit.value).minorUnits(exponent: exponent)) ?? 0 <= 0 {
                problems.add(
                    at: limit,
                    "expected an amount above 0 with at most \(exponent) decimal places, such as 500")
            }
        }
    }

    /// Moving an input to the intake cannot be undone, so the setting does not do that by itself.
    private func checkOrdersAreWatched(_ location: FileLocation) {
        let hasIntake = settings.inputs.contains { $0.intake != nil }
        for input in settings.inputs where input.intake == nil && !(hasIntake && input.declinesIntake) {
            problems.add(
                location, "contact.wait_for_orders",
                "only the intake notices that orders have stopped, and '\(input.topic.value)' bypasses it: "
                    + "set intake: true on that input (docs/orders/topics.md)"
                    + (hasIntake ? ", or intake: false if it carries no orders" : ""))
        }
    }

    private func check(_ trigger: PlaybookSettings.Trigger) {
        switch trigger {
        case .warning(let name): check(name, is: "warning", among: settings.warnings.map(\.name.value))
        case .tag(let name): check(name, is: "tag", among: settings.tags.map(\.name.value))
        case .once: break
        case .ladder(let name, let from, let to):
            check(name, is: "ladder", among: settings.ladders.map(\.name.value))
            guard let rungs = settings.ladders.first(where: { $0.name.value == name.value })?.rungs.map(\.name) else {
                return
            }
            for rung in from + to { check(rung, is: "rung", among: rungs) }
            guard let first = from.first else { return }
            let (left, reached) = (Set(from.map(\.value)), Set(to.isEmpty ? rungs : to.map(\.value)))
            if reached.isSubset(of: left) || !to.isEmpty && left.isSubset(of: reached) {
                problems.add(
                    at: first,
                    "this trigger can never fire, because moves between two rungs that are both in 'from' or both in 'to' are ignored"
                )
            }
        }
    }

    private func check(
        _ name: Located<String>?, is noun: String, among known: [String],
        cause: (String) -> RefusalCause? = RefusalCause.unknownName
    ) {
        guard let name, !known.contains(name.value) else { return }
        let others = known.isEmpty ? "the configuration has none" : "known: \(known.joined(separator: ", "))"
        problems.add(
            at: name,
            "there is no \(noun) '\(name.value)'\(Spelling.hint(name.value, among: known)); \(others)",
            cause: cause(name.value))
    }
}
