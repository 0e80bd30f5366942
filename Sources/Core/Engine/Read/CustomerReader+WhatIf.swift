// What-if analysis: computes, one customer at a time, what would change if different rules took effect now.
import Model
import Rules

extension CustomerReader {
    /// How one customer would change under the query's rules.
    package struct Change {
        /// For each ladder, the string ids of the customer's rung before and after. -1 means no rung, or a rung that
        /// the query's rules do not have.
        package var rungs: [(before: Int32, after: Int32)]
        /// The number of warnings that would be raised or resolved.
        package var warnings: Int
    }

    /// The reason why this engine could not install the query's rules, or nil if it could.
    package var refusal: Engine.VersionRefusal? {
        do throws(Engine.VersionRefusal) {
            try engine.check(question.rules)
            return nil
        } catch { return error }
    }

    package func change(of ordinal: Int) -> Change {
        let features = features(ordinal)
        let (rules, constants) = (question.rules, question.constants)
        var change = Change(rungs: [], warnings: 0)
        for (place, ladder) in rules.ladders.enumerated() {
            let before = features.ladderTexts[place]
            let after = ladder.code.text(ofRung: ladder.code.decide(features, constants).rung)
            // Later ladders may refer to this rung.
            features.ladderTexts[place] = after
            change.rungs.append((before, after))
        }
        var raises = [Entry?](repeating: nil, count: rules.warnings.count)
        var openOfOthers = 0
        engine.store.forEach(of: engine.table.row(ordinal)) { entry in
            guard entry.kind == .warning else { return }
            if let place = rules.warnings.firstIndex(where: { $0.key == entry.key }) {
                raises[place] = entry
            } else if entry.flags.contains(.open), !entry.flags.contains(.muted) {
                // An open warning is resolved when its rule is removed.
                openOfOthers += 1
            }
        }
        change.warnings = openOfOthers
        for (place, warning) in rules.warnings.enumerated() {
            let isOpen = features.openWarnings & 1 << UInt32(place) != 0
            let holds = warning.compiled.holds(features, constants)
            // A warning that backfill raised emits no resolution and starts no cooldown.
            let told = raises[place].flatMap { $0.flags.contains(.muted) ? nil : $0.time }
            let hasCooled = told.map { $0 + warning.source.cooldown <= instant } ?? true
            if isOpen != holds && (isOpen ? told != nil : hasCooled) { change.warnings += 1 }
        }
        return change
    }
}
