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

    /// Returns when a resuming survivor's trigger fired, if the published events show that the merge did not cause the
    /// change. Their suspension may cover hours of the gap.
    func triggerAfterMerge(of playbook: Playbook, _ decision: Decision) -> Int64? {
        guard let catchUp, catchUp.isComplete, let mergedAt = catchUp.mergedAt, let key = heldKey(decision.ordinal)
        else { return nil }
        let known = catchUp[key]
        let change: (EffectKind, String)? =
            switch playbook.source.trigger {
            case .warning(let name): (.warningRaised, name)
            case .tag(let name): (.tagEntered, name)
            case .ladder(let name, _, _): (.rungChanged, name)
            case .once: nil
            }
        guard let (subject, name) = change else { return nil }
        let last = known.index(of: subject, name).map { known[$0] }
        if let last, last.decidedAt > decision.decidedAt { return nil }
        var isPublished = last?.isOpen == true
        if let last, case .ladder(let ladder, _, _) = playbook.trigger {
            let names = rules.ladders[ladder].source.rungs.map(\.name)
            let rung = Int(table.row(decision.ordinal).pointee.rung(ladder))
            isPublished = last.value == names[rung]
            let from = names.firstIndex(of: isPublished ? last.from : last.value).map(UInt8.init)
            guard playbook.isTriggered(on: ladder, from: from ?? CustomerRow.noRung, to: rung) else { return nil }
        }
        func follows(_ item: Announcement, _ causes: Cause...) -> Bool {
            item.kind.subject != nil && item.decidedAt >= mergedAt && causes.contains(item.publishedCause)
        }
        if let last, isPublished { return follows(last, .event, .deadline) ? last.decidedAt : nil }
        // The change lies in the outage, unless the merge itself was unfinished.
        return known.contains { follows($0, .merge) } ? decision.decidedAt : nil
    }
}

extension Ruleset {
    /// Returns a text that changes with a playbook's name, its trigger, and the rules that the trigger names.
    func triggerKey(of playbook: Playbook) -> String {
        let parts: [String] =
            switch playbook.trigger {
            case .warning(let index): ["warning", warnings[index].source.name, warnings[index].source.rule]
            case .tag(let index): ["tag", tags[index].source.name, tags[index].source.rule]
            case .once(let time): ["once", String(time)]
            case .ladder(let index, let from, let to):
                ["ladder", ladders[index].source.name, "\(from) \(to)"] + ladders[index].source.rungs.compactMap(\.rule)
            }
        return ([playbook.source.name] + parts).joined(separator: "\n")
    }
}
