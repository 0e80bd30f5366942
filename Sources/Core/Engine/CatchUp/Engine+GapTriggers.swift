// Makes a catch-up (see Engine+CatchUp) fire the triggers that fired when the gap was first read. The second reading
// differs from the first, because it has today's rules throughout, and its merges take longer.
import Model
import Rules

extension Engine {
    /// Finds out since when each playbook has had its trigger. Call this after the last `addAnnouncements`.
    package func dateTriggers(rulesOfVersion: (String) -> Ruleset?) {
        guard let catchUp else { return }
        for (version, time) in catchUp.versionStarts.sorted(by: { ($0.value, $0.key) < ($1.value, $1.key) }) {
            guard let rules = rulesOfVersion(version) else { continue }
            let starts = rules.playbooks.map(rules.triggerKey).map { ($0, catchUp.playbookStarts[$0] ?? time) }
            catchUp.playbookStarts = Dictionary(starts) { $1 }
        }
    }
}

extension Ruleset {
    /// Returns a text that changes with a playbook's name, its trigger, and the rules that the trigger names.
    func triggerKey(of playbook: Playbook) -> String {
        let parts: [String] =
            switch playbook.trigger {
            case .warning(let index): ["warning", warnings[index].source.name, warnings[index].source.rule]
            case .tag(let index): ["tag", tags[index].source.name, tags[index].source.rule]
            case .ladder(let index, let from, let to):
                ["ladder", ladders[index].source.name, "\(from) \(to)"] + ladders[index].source.rungs.compactMap(\.rule)
            }
        return ([playbook.source.name] + parts).joined(separator: "\n")
    }
}
