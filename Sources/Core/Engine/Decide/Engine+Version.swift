// Switches the engine to a new version of the rules. Every customer is then re-evaluated as of the switch, in a pass
// called a sweep. The sweep handles a limited number of customers at a time, so that input records are still applied
// while it runs.
//
// Until they are re-evaluated, customers keep their old segments. A segmentation is called a ladder, and its segments
// are called rungs. Both are matched to the new version by name.
import Model
import Rules

extension Engine {
    /// Rung numbers from this value up to 254 stand for rungs that the current rules version no longer has.
    static let firstRemovedRung = 128

    /// The reason why a rules version cannot replace the current one.
    package enum VersionRefusal: Error, Equatable, Sendable {
        /// The listed rules have windows longer than the order retention period, which is `kept` days.
        case longerWindow(kept: Int, rules: [String])
        case otherHalfLives
    }

    /// Checks that `new` can replace the current rules. Changes nothing.
    package func check(_ new: Ruleset) throws(VersionRefusal) {
        if table.count > 0 { try Engine.check(new, after: rules) }
    }

    /// Checks that `new` can replace `rules` in an engine that has customers.
    package static func check(_ new: Ruleset, after rules: Ruleset) throws(VersionRefusal) {
        if new.longestWindow > rules.retentionDays {
            throw .longerWindow(
                kept: rules.retentionDays, rules: new.ruleNames(withWindowsLongerThan: rules.retentionDays))
        }
        let (old, changed) = (rules.constants, new.constants)
        if old.halfLife0 != changed.halfLife0 || old.halfLife1 != changed.halfLife1 { throw .otherHalfLives }
    }

    /// Makes `new` the current rules. The engine must be settled (`isSettled`), with no timer due and no sweep in
    /// progress, and `check` must accept the rules. Lowering a limit below the current state size does not evict
    /// anything.
    package func install(_ new: Ruleset, limits: StateLimits) {
        precondition(isSettled, "cannot install a rules version while timers are due or a sweep is running")
        beginSweep(to: new, limits: limits)
    }

    /// Like `install`, but customers' timers may be due. The sweep's decision then takes their place.
    package func beginSweep(to new: Ruleset, limits: StateLimits) {
        while let clock, visitors?.hasDue(at: clock) == true { expireVisitors(upTo: clock) }
        self.limits = limits
        installForVisitors(new)
        let isUndo = new.undoesLastEdit(of: rules)
        prepareUndo(of: new)
        if let clock { released.change(from: rules, to: new, at: clock, undoingEditAt: isUndo ? undo.editedAt : nil) }
        if rules.forgetsOneOffs || new.forgetsOneOffs || !retention.isEmpty {
            retention.add(rules.retention)
            retention.add(new.retention)
        }
        let old = (rules, names)
        rules = new
        names = RuleNames(new)
        scorer?.deallocate()
        scorer = new.allocateScorer()
        portrait = new.readsPortraits ? makePortrait(zone: new.constants.zone) : nil
        versionNumber += 1
        resetDayCache()
        customerCounters.resetRungs()
        guard let clock, table.count > 0 else { return }
        sweep = Sweep(from: old.0, names: old.1, to: new, at: clock)
    }

    /// The time until which the longest window may be missing orders, or nil if the window is complete. Orders can be
    /// missing if a size limit forced the engine to reduce them to totals early, and a later rules version has a window
    /// that covers them.
    package var windowsIncompleteUntil: Int64? {
        guard let clock, latestRolledUpAt != .min else { return nil }
        let zone = rules.constants.zone
        let completeFrom = zone.day(of: latestRolledUpAt) + Int64(rules.longestWindow)
        return zone.day(of: clock) < completeFrom ? zone.nextChange(reaching: completeFrom, after: clock) : nil
    }

    func continueSweep(_ budget: inout Int) {
        guard var sweep else { return }
        while budget > 0 && sweep.cursor < table.count {
            let row = table.row(sweep.cursor)
            if row.pointee.version != UInt8(truncatingIfNeeded: versionNumber) {
                preserveForSnapshot(sweep.cursor)
                // What is recalled is also written to the journal, whose records have a size limit.
                let recalledFacts = migrateToCurrentVersion(sweep.cursor, row)
                wheel.update(sweep.cursor, table.rows)
                budget -= min(budget, 1 + recalledFacts)
            }
            sweep.cursor += 1
        }
        self.sweep = sweep.cursor < table.count ? sweep : nil
    }

    /// Re-evaluates a customer under the current rules version if the sweep has not done so yet.
    @inline(__always)
    func catchUpVersion(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) {
        if row.pointee.version != UInt8(truncatingIfNeeded: versionNumber) { migrateToCurrentVersion(ordinal, row) }
    }

    /// Returns the number of facts that it recalled from the contact memory.
    @discardableResult
    private func migrateToCurrentVersion(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>) -> Int {
        guard let sweep else { preconditionFailure("a customer has an old rules version after the sweep") }
        row.pointee.version = UInt8(truncatingIfNeeded: versionNumber)
        let savedBlock = store.open(row)
        defer { store.close(row, savedBlock) }
        let verdictsToRestore = carryShadowVerdicts(ordinal, sweep)
        translateRungs(row, sweep)
        // Nobody has received the provisional rungs, so no grace period, margin or hold may keep a customer on one.
        for ladder in sweep.provisionalLadders { row.pointee.setRung(ladder, CustomerRow.noRung) }
        profileMarks?.insert(ordinal)
        customerCounters.addRungs(of: row)
        let entries = store.entries(of: row)
        for index in entries.indices where ![.warning, .downgrade, .paid, .orderState].contains(entries[index].kind) {
            entries[index].setTime(entries[index].time, zone: rules.constants.zone)
        }
        let mute: Mute = sweep.isSilentFit ? .backfill : self.mute(ofDeadline: sweep.clock)
        let removedTags = sweep.translation.map { translatePortrait(ordinal, $0, from: sweep.oldRules) } ?? []
        // The memory may hold refusals of a consent that the old rules did not declare.
        let addsConsent = rules.consentFields.contains {
            !sweep.oldRules.schema.attributes.contains(rules.schema.attributes[$0])
        }
        // The first edition ignores the memory. After a return to it, each of the two may know more than the other.
        let isUpgrade = rules.isUpgrade(of: sweep.oldRules)
        let recalledFacts = addsConsent || isUpgrade ? recall(ordinal) : 0
        if isUpgrade { remember(ordinal) }
        // The new rules may declare another attribute for the address, or none.
        settleGrants(ordinal)
        resolveRemovedWarnings(ordinal, row, sweep, mute)
        for tag in removedTags { emitTag(.tagLeft, name: sweep.oldNames.tags[tag], removal(ordinal, row, sweep, mute)) }
        dropObsoleteDowngrades(row)
        if sweep.isUndo {
            withdrawMistakenActions(ordinal, sweep, mute: mute) {
                if let verdictsToRestore { restore(verdictsToRestore, of: ordinal, at: sweep.clock, mute: mute) }
            }
        }
        isApplyingFirstFit = sweep.introducesFirstFit
        defer { isApplyingFirstFit = false }
        decide(ordinal, row, at: sweep.clock, cause: .version, mute: mute, event: nil)
        return recalledFacts
    }

    /// Maps the customer's rungs to the new ladders by name, because their indexes may have changed.
    private func translateRungs(_ row: UnsafeMutablePointer<CustomerRow>, _ sweep: Sweep) {
        let old = row.pointee.rungs
        let oldRungs = [old.0, old.1, old.2, old.3]
        for ladder in 0..<Limits.ladders {
            var rung = CustomerRow.noRung
            if ladder < rules.ladders.count,
                let oldIndex = sweep.oldRules.ladders.firstIndex(where: {
                    $0.source.name == rules.ladders[ladder].source.name
                }),
                oldRungs[oldIndex] != CustomerRow.noRung
            {
                let name = sweep.oldRules.ladders[oldIndex].source.rungs[Int(oldRungs[oldIndex])].name
                let newRung = rules.ladders[ladder].source.rungs.firstIndex { $0.name == name }
                rung = UInt8(newRung ?? Engine.firstRemovedRung + Int(oldRungs[oldIndex]))
            }
            row.pointee.setRung(ladder, rung)
        }
    }

    func removedRungName(_ ladder: Int, _ rung: UInt8) -> UnsafeRawBufferPointer? {
        guard let sweep,
            let oldIndex = sweep.oldRules.ladders.firstIndex(where: {
                $0.source.name == rules.ladders[ladder].source.name
            }
            )
        else { return nil }
        return sweep.oldNames.rung(Int(rung) - Engine.firstRemovedRung, of: oldIndex)
    }

    /// Returns the decision that ends a removed warning or tag. Also computes the values that its output event reports.
    private func removal(_ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ sweep: Sweep, _ mute: Mute)
        -> Decision
    {
        let features = features(ordinal, row, at: sweep.clock)
        return Decision(ordinal, features, at: sweep.clock, cause: .version, mute: mute)
    }

    private func resolveRemovedWarnings(
        _ ordinal: Int, _ row: UnsafeMutablePointer<CustomerRow>, _ sweep: Sweep, _ mute: Mute
    ) {
        var index = 0
        while index < Int(row.pointee.entryCount) {
            let entry = store.first(of: row)[index]
            guard entry.kind == .warning, !rules.warnings.contains(where: { $0.key == entry.key }) else {
                index += 1
                continue
            }
            if entry.flags.contains(.open), !entry.flags.contains(.muted), mute == .none,
                let old = sweep.oldRules.warnings.firstIndex(where: { $0.key == entry.key })
            {
                emit(
                    removal(ordinal, row, sweep, mute), .warningResolved, name: sweep.oldNames.warnings[old], from: nil,
                    to: sweep.oldNames.severities[old], rung: 0, raisedAt: entry.time)
            }
            remove(index, row)
        }
    }
}
