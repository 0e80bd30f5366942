// Computes, one customer at a time, how their segments and warnings would change if different rules took effect now. A
// segmentation is called a ladder, and its segments are called rungs.
import Model
import Rules

extension CustomerReader {
    /// How one customer would change under the query's rules.
    package struct Change {
        /// For each ladder, the customer's rung before and after, as indexes into `Ruleset.texts`. -1 means no rung, or
        /// a rung that the query's rules do not have.
        ///
        /// A downgrade counts as a change even if it would have to wait out a grace period. A downgrade that is already
        /// pending does not count.
        ///
        /// `selected` is the rung that the rules alone select, ignoring the ladder's settings that delay a downgrade
        /// (`margin`, `hold` and `grace`).
        package var rungs: [(before: Int32, after: Int32, selected: Int32)]
        /// The number of warnings that would be raised or resolved.
        package var warnings: Int
        /// The new value of `Features.openWarnings`.
        package var openWarnings: UInt32 = 0
        package var hasOrder = false
        /// The number of warnings that would be raised without an event, because the query's rules are the first to
        /// have a fitted churn model or statistic.
        package var mutedWarnings = 0
    }

    /// The reason why this engine could not install the query's rules, or nil if it could.
    package var refusal: Engine.VersionRefusal? {
        do throws(Engine.VersionRefusal) {
            try engine.check(query.rules)
            return nil
        } catch { return error }
    }

    package func change(of ordinal: Int) -> Change {
        let features = features(ordinal)
        let (rules, constants) = (query.rules, query.constants)
        var change = Change(rungs: [], warnings: 0)
        for (index, ladder) in rules.ladders.enumerated() {
            let before = features.rungStringIDs[index]
            let code = ladder.code
            var placement = code.decide(features, constants)
            let selected = code.stringID(ofRung: placement.rung)
            if code.delaysDowngrades, selected != before,
                let current = code.rung(withStringID: before)
            {
                placement = self.placement(of: ordinal, on: index, from: current, features).placement
                if code.isDowngrade(from: current, to: placement.rung), pendingDowngrade(of: ordinal, on: index) != nil
                {
                    placement.rung = current
                }
            }
            let after = code.stringID(ofRung: placement.rung)
            // Later ladders may refer to this rung.
            features.rungStringIDs[index] = after
            change.rungs.append((before, after, selected))
        }
        change.hasOrder = features.ordersTotal > 0
        var warningEntries = [Entry?](repeating: nil, count: rules.warnings.count)
        var openRemovedWarnings = 0
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            guard entry.kind == .warning else { return }
            if let index = rules.warnings.firstIndex(where: { $0.key == entry.key }) {
                warningEntries[index] = entry
            } else if entry.flags.contains(.open), !entry.flags.contains(.muted) {
                // An open warning is resolved when its rule is removed.
                openRemovedWarnings += 1
            }
        }
        change.warnings = openRemovedWarnings
        for (index, warning) in rules.warnings.enumerated() {
            let isOpen = features.openWarnings & 1 << UInt32(index) != 0
            let holds = warning.compiled.holds(features, constants)
            // A warning that was raised without an event, for example by backfill, emits no resolution and starts no
            // cooldown.
            let emittedAt = warningEntries[index].flatMap { $0.flags.contains(.muted) ? nil : $0.time }
            let isCooldownOver = emittedAt.map { $0 + warning.source.cooldown <= timestamp } ?? true
            if isOpen && !holds && emittedAt != nil { change.warnings += 1 }
            if isOpen && holds { change.openWarnings |= 1 << index }
            guard !isOpen, holds, isCooldownOver else { continue }
            if holdEnd(of: ordinal, warning: index, features) != nil { continue }
            let marker = engine.lastOrderMarker(engine.table.row(ordinal), features)
            if warning.isOncePerSilence && warningEntries[index]?.wasRaised(since: marker, features) == true {
                continue
            }
            change.openWarnings |= 1 << index
            if warning.beginsQuietly && rules.hasFirstFit(after: engine.rules) {
                change.mutedWarnings += 1
            } else {
                change.warnings += 1
            }
        }
        return change
    }
}
