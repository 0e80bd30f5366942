// What other rules would change, if they came into force at this instant: worked out on each customer's memory, one after the other.
import Model
import Rules

extension CustomerReader {
    /// Of one customer, under the rules of the question.
    package struct Change {
        /// Per ladder, numbers of the texts of his rung before and after; -1: a rung that is not in these rules, or none.
        package var rungs: [(before: Int32, after: Int32)]
        /// Warnings that would be raised or resolved.
        package var warnings: Int
    }

    /// Why these rules cannot come into force here; nil: they can.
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
            // Ladders behind it may ask for it.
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
                // It is over when its rule is gone.
                openOfOthers += 1
            }
        }
        change.warnings = openOfOthers
        for (place, warning) in rules.warnings.enumerated() {
            let isOpen = features.openWarnings & 1 << UInt32(place) != 0
            let holds = warning.compiled.holds(features, constants)
            // A raise that history muted has no resolve, and starts no cooldown.
            let told = raises[place].flatMap { $0.flags.contains(.muted) ? nil : $0.time }
            let hasCooled = told.map { $0 + warning.source.cooldown <= instant } ?? true
            if isOpen != holds && (isOpen ? told != nil : hasCooled) { change.warnings += 1 }
        }
        return change
    }
}
