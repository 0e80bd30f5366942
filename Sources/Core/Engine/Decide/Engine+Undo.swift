// Lets an undo give customers the verdicts that they would have had without the latest edit (decision 0092).
//
// For a day after an edit, each decision is made a second time, under the rules without that edit. This shadow decision
// reads the same orders and clicks, but has verdicts of its own, emits nothing and enters no playbook. An undo adopts
// its verdicts, and emits the differences.
import Model
import Rules

struct UndoState {
    /// The time at which the shard installed the latest edit, or `.max` if there is none that an undo could restore.
    var editedAt = Int64.max
    /// The time at which shadow decisions end.
    var until = Int64.min
    /// The encoded verdicts of the shadow decisions, by ordinal. A customer is missing if theirs equal the real ones.
    var verdicts: [Int: [UInt8]] = [:]
    /// It is created on first use.
    var shadow: ShadowRules?
    /// True during a shadow decision.
    var isShadow = false

    subscript(ordinal: Int) -> Verdicts? {
        verdicts[ordinal]?.withUnsafeBytes { try? Verdicts(encoded: $0) }
    }
}

/// The rules without the latest edit, and what an engine needs to evaluate them.
final class ShadowRules {
    fileprivate var rules: Ruleset
    fileprivate var names: RuleNames
    fileprivate var scorer: UnsafeMutablePointer<Scorer>?
    fileprivate var firedTriggers = FiredTriggers()

    fileprivate init(_ rules: Ruleset) {
        (self.rules, names, scorer) = (rules, RuleNames(rules), rules.allocateScorer())
    }

    deinit { scorer?.deallocate() }
}

extension Engine {
    /// How long an undo is promised to restore, in ms.
    private static let undoLimit = CivilTime.millisecondsPerDay
    /// The shadow decisions go on for this much longer, so that an undo in the last minute still reaches every shard.
    private static let undoSlack = CivilTime.millisecondsPerDay / 24
    private static let shadowDuration = undoLimit + undoSlack

    /// Returns the day that began with the edit, in which an undo restores. Returns nil if that day is over, or if the
    /// revision is not the latest edit.
    package func undoPeriod(of revision: Int) -> Range<Int64>? {
        guard rules.lastEdit?.revision == revision, let clock, clock + Engine.undoSlack < undo.until else { return nil }
        return undo.editedAt..<undo.editedAt + Engine.undoLimit
    }

    /// False if the shard has not seen the latest edit arrive, as after an upgrade or a change of partitions.
    package var hasSeenEdit: Bool { undo.editedAt != .max }

    /// Returns true if this shard has undone the edit that another shard was running at `time`. An undo reaches every
    /// shard within the slack, so an edit that runs after that is a newer one, which has yet to arrive here.
    func hasUndoneEdit(runningAt time: Int64) -> Bool {
        hasSeenEdit && undo.until < undo.editedAt + Engine.shadowDuration && time < undo.until + Engine.undoSlack
    }

    /// Call this while `rules` is still the old version.
    func prepareUndo(of new: Ruleset) {
        undo.shadow = nil
        let (next, last) = (new.lastEdit?.revision ?? 0, rules.lastEdit?.revision ?? 0)
        guard next != last, let clock else { return }
        // An upgrade from 0.4.0 adds the latest edit to the version, although it has long been in force.
        if next > last && !new.hasSameDefinitions(as: rules) {
            (undo.editedAt, undo.until) = (clock, clock + Engine.shadowDuration)
        } else {
            // An undo after the day only brings back the earlier rules.
            if clock >= undo.until { undo.editedAt = .max }
            // The edit may also have ended without an undo, for example because the file has adopted it.
            if new.edition >= .fourth && !new.undoesLastEdit(of: rules) { undo.editedAt = .max }
            undo.until = min(undo.until, clock)
        }
    }

    /// Makes the real decision, and then the shadow decision. The customer's timer serves both.
    @inline(never)
    func decideTwice(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, at now: Int64, _ decide: () -> Void) {
        guard let before = shadowVerdicts(of: ordinal, at: now) else {
            undo.verdicts[ordinal] = nil
            return decide()
        }
        let isFirstFit = isApplyingFirstFit
        decide()
        let realRow = row.pointee
        inShadow(of: ordinal, startingFrom: before) {
            isApplyingFirstFit = isFirstFit
            decide()
        }
        // Stored verdicts need a timer at the end of the day, which deletes them.
        let endOfDay = undo.verdicts[ordinal] == nil ? .max : undo.until
        let due = min(realRow.due, row.pointee.due < undo.until ? row.pointee.due : endOfDay)
        customerCounters.moveDeadline(from: row.pointee.due, to: due)
        row.pointee.due = due
        if !realRow.ignoresClicks { row.pointee.ignoresClicks = false }
    }

    /// Returns nil unless an edit is in its day. The customer's entries must be open.
    func shadowVerdicts(of ordinal: Int, at now: Int64) -> Verdicts? {
        guard now < undo.until, let without = rules.lastEdit?.rulesWithout else { return nil }
        return (undo[ordinal] ?? verdicts(of: ordinal, under: rules)).restricted(to: without)
    }

    /// Runs `body` under the rules without the edit, and with these verdicts in place of the customer's real ones. Then
    /// stores the resulting verdicts if they differ from the real ones. The customer's entries must be open.
    func inShadow(of ordinal: Int, startingFrom before: Verdicts, _ body: () -> Void) {
        guard let without = rules.lastEdit?.rulesWithout else { return }
        var real = verdicts(of: ordinal, under: rules)
        let realPlaybooks = playbookStates[ordinal]
        let result = withRulesSwapped(for: without) {
            setVerdicts(before, of: ordinal)
            body()
            return verdicts(of: ordinal, under: without)
        }
        undo.verdicts[ordinal] = result == real.restricted(to: without) ? nil : result.encoded
        // `body` may also have ended actions, so `realPlaybooks` brings back the waits together with them.
        real.waits = []
        setVerdicts(real, of: ordinal)
        if playbookStates[ordinal] != realPlaybooks { playbookStates[ordinal] = realPlaybooks }
    }

    private func withRulesSwapped(for without: Ruleset, _ body: () -> Verdicts) -> Verdicts {
        let shadow = undo.shadow ?? ShadowRules(without)
        undo.shadow = shadow
        func swapRules() {
            swap(&rules, &shadow.rules)
            swap(&names, &shadow.names)
            swap(&scorer, &shadow.scorer)
            swap(&firedTriggers, &shadow.firedTriggers)
            undo.isShadow.toggle()
        }
        let real = (profileMarks.take(), catchUp.take(), isApplyingFirstFit)
        swapRules()
        defer {
            swapRules()
            (profileMarks, catchUp, isApplyingFirstFit) = real
        }
        return body()
    }

    /// Prepares the shadow verdicts of a customer who still has the old rules' verdicts. If the new rules undo the
    /// latest edit in time, returns the verdicts to restore.
    func carryShadowVerdicts(_ ordinal: Int, _ sweep: Sweep) -> Verdicts? {
        let isSameEdit = rules.lastEdit?.revision == sweep.oldRules.lastEdit?.revision
        // A suspended customer's timer does not fire, so their shadow verdicts can outlast the day. After an undo that
        // came too late, `hasSeenEdit` is false.
        let isRestored = sweep.isUndo && (hasSeenEdit || rules.edition < .fifth)
        if !isSameEdit && !suspensions.isEmpty && rules.edition >= .fourth {
            suspensions[table.withID(ordinal) { Array($0) }]?.endShadow(isRestored: isRestored)
        }
        guard sweep.clock < undo.until || !undo.verdicts.isEmpty else { return nil }
        let stored = undo[ordinal]
        let next = (isSameEdit ? stored : nil) ?? verdicts(of: ordinal, under: sweep.oldRules)
        undo.verdicts[ordinal] = sweep.clock < undo.until ? next.encoded : nil
        return isRestored ? stored : nil
    }

    /// Gives the customer these verdicts, and emits the differences. The customer's entries must be open.
    func restore(_ stored: Verdicts, of ordinal: Int, at now: Int64, mute: Mute) {
        let (row, restored) = (table.row(ordinal), stored.restricted(to: rules))
        // A customer whom a merge has created has no rungs until the merge ends.
        guard Set(restored.placements.map(\.ladder)).count == rules.ladders.count || stored.placements.isEmpty
        else { return }
        let (announced, before) = (announcementsToUndo(of: ordinal), row.pointee)
        let waits = playbookStates[ordinal].steps.filter(rules.isVerdict)
        setVerdicts(restored, of: ordinal)
        for ladder in rules.ladders.indices where row.pointee.rung(ladder) != before.rung(ladder) {
            customerCounters.move(on: ladder, from: before.rung(ladder), to: row.pointee.rung(ladder))
        }
        let features = features(ordinal, row, at: now)
        let decision = Decision(ordinal, features, at: now, cause: .version, mute: mute)
        if mute == .none { announceRestored(after: announced, features, decision) }
        for wait in waits where !restored.waits.contains(where: { $0.playbook == wait.playbook }) {
            emitEnd(of: wait, rules.hasRemoved(wait) ? .removed : .ended, features, decision)
        }
    }

    /// Returns what subscribers have heard last about each of the customer's ladders, warnings and tags.
    private func announcementsToUndo(of ordinal: Int) -> [Announcement] {
        let row = table.row(ordinal)
        var result: [Announcement] = []
        for (index, ladder) in rules.ladders.enumerated() {
            let rung = rungName(index, row.pointee.rung(index)).map { String(decoding: $0, as: UTF8.self) }
            result.append(Announcement(.rungChanged, name: ladder.source.name, value: rung ?? ""))
            if let pending = find(.downgrade, ladder.code.key, row)?.pointee, !pending.flags.contains(.muted) {
                result.append(Announcement(.downgradePending, name: ladder.source.name, time: pending.time))
            }
        }
        for warning in rules.warnings {
            let (source, entry) = (warning.source, find(.warning, warning.key, row)?.pointee)
            let kind: EffectKind = entry?.flags == .open ? .warningRaised : .warningResolved
            result.append(
                Announcement(kind, name: source.name, value: source.severity.rawValue, time: entry?.time ?? 0))
        }
        for (index, tag) in rules.tags.enumerated() {
            result.append(
                Announcement(tags(of: ordinal) >> index & 1 == 1 ? .tagEntered : .tagLeft, name: tag.source.name))
        }
        for index in result.indices { result[index].cause = .version }
        return result
    }
}

extension CustomerReader {
    /// Returns how an undo of the latest edit would change a customer. The query must have the rules without that edit.
    package func changeByUndo(of ordinal: Int) -> Change {
        var change = change(of: ordinal)
        guard let restored = engine.undo[ordinal] else { return change }
        let (rules, features) = (query.rules, features(ordinal))
        for index in change.rungs.indices { features.rungStringIDs[index] = change.rungs[index].after }
        for case (let ladder, let rung)? in restored.placements.map(rules.position) {
            let after = rules.ladders[ladder].code.stringID(ofRung: rung)
            (change.rungs[ladder].after, change.rungs[ladder].selected) = (after, after)
            features.rungStringIDs[ladder] = after
        }
        var announced: Set<UInt64> = []
        engine.store.forEach(of: engine.table.row(ordinal)) {
            if $0.kind == .warning && $0.flags == .open { announced.insert($0.key) }
        }
        (change.openWarnings, change.mutedWarnings) = (0, 0)
        var raised = 0
        for entry in restored.entries where entry.kind == .warning && entry.flags.contains(.open) {
            if let index = rules.warnings.firstIndex(where: { $0.key == entry.key }) {
                change.openWarnings |= 1 << index
            }
            if announced.remove(entry.key) == nil && !entry.flags.contains(.muted) { raised += 1 }
        }
        change.warnings = raised + announced.count
        return change
    }

    /// Returns how many waits for a playbook an undo of the latest edit would bring back, and how many it would end.
    package func waitsChangedByUndo(of ordinal: Int) -> (restored: Int, ended: Int) {
        guard let restored = engine.undo[ordinal].map({ Set($0.waits.map(\.playbook)) }) else { return (0, 0) }
        let current = Set(playbooks(of: ordinal).steps.filter(engine.rules.isVerdict).map(\.playbook))
        return (restored.subtracting(current).count, current.subtracting(restored).count)
    }
}
