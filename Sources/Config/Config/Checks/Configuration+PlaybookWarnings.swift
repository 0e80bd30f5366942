// Warns about playbooks that are valid but may contact the wrong customers or produce unreliable results. A playbook is
// an automated campaign: when its trigger fires for a customer, rfmd assigns the customer to one of its arms (variants)
// or to its holdout (control group).
import Codec
import Delivery
import Model
import Rules
import Settings

extension Configuration {
    var playbookWarnings: [(location: FileLocation, key: String, message: String)] {
        var warnings: [(location: FileLocation, key: String, message: String)] = []
        if let first = settings.playbooks.first, version.schema.fields(of: .consent).isEmpty {
            warnings.append(
                (
                    first.name.location, "playbooks",
                    "no consent attribute is declared, so campaigns also act on customers who have opted out: declare one, as in attributes: { marketing: consent }"
                ))
        }
        let day = CivilTime.millisecondsPerDay
        let tooShort = "the measurement window is shorter than a day: 'm' means minutes, so write 30d for a month"
        if let location = settings.campaigns.windowLocation, let window = settings.campaigns.window, window < day {
            warnings.append((location, "campaigns.for", tooShort))
        }
        for (index, playbook) in rules.playbooks.enumerated() {
            let source = playbook.source
            func warn(_ key: String, _ message: String) {
                warnings.append((settings.playbooks[index].name.location, "playbooks[\(index)].\(key)", message))
            }
            if let window = settings.playbooks[index].window, window < day { warn("measure.for", tooShort) }
            if source.again < source.window && source.onceTime == nil {
                warn(
                    "again",
                    "is shorter than measure.for, so a customer can enter '\(source.name)' again while their orders are still being measured"
                )
            }
            guard source.holdout > 0 else {
                warn(
                    "holdout",
                    "'\(source.name)' has no holdout, so rfmd cannot measure whether it is profitable: set holdout: 20%"
                )
                continue
            }
            for destination in destinationsSeeingHoldout(of: source.name) where destination.kind.reachesCustomers {
                warn(
                    "trigger",
                    "the destination '\(destination.name.value)' also receives the events that trigger '\(source.name)', including those for customers in the holdout: leave these events out of its 'events', or make sure that no campaign there reacts to them"
                )
            }
        }
        return warnings
    }

    /// The destinations that contact customers, and also get the playbook's trigger for those in its holdout.
    package func destinationsSeeingHoldout(of name: String) -> [DestinationSettings] {
        guard let playbook = rules.playbooks.first(where: { $0.source.name == name && $0.source.holdout > 0 }) else {
            return []
        }
        return settings.destinations
            .filter { $0.kind.reachesCustomers || playbook.source.destinations.contains($0.name.value) }
            .filter { sendsTrigger(of: playbook, to: $0) }
    }

    /// Returns true if the destination's events and filters let through an event that fires the playbook's trigger.
    private func sendsTrigger(of playbook: Playbook, to destination: DestinationSettings) -> Bool {
        func passes(_ filter: DestinationSettings.Filter, _ values: String...) -> Bool {
            let allowed = destination.filters[filter] ?? []
            return allowed.isEmpty || allowed.contains { values.contains($0.value) }
        }
        let chosen = ChosenEvents(destination, settings)
        switch playbook.trigger {
        case .once: return false
        case .warning(let index):
            return chosen.hasWarnings && passes(.warnings, version.warnings[index].name)
                && passes(.types, EventType.warningRaised.rawValue)
        case .tag(let index):
            return chosen.hasTags && passes(.tags, version.tags[index].name)
                && passes(.types, EventType.tagEntered.rawValue)
        case .ladder(let index, _, _):
            let (name, rungs) = (version.ladders[index].name, version.ladders[index].rungs.map(\.name))
            guard chosen.ladders.contains(name), passes(.ladders, name), passes(.types, EventType.name(ofLadder: name))
            else {
                return false
            }
            // The empty name stands for a new customer, who has no previous rung (segment).
            return (rungs + [""]).enumerated().contains { before, from in
                rungs.enumerated().contains { after, to in
                    playbook.isTriggered(on: index, from: UInt8(before), to: after) && passes(.from, from)
                        && passes(.to, to) && passes(.rungs, from, to)
                }
            }
        }
    }
}
