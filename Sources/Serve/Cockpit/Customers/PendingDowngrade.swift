// Describes a customer's move to a lower rung (segment) that is delayed by a grace period, and the rule that could
// still prevent it.
import Engine
import Rules

/// A pending downgrade on one ladder (segmentation). It is valid for the lifetime of the reader's rules.
struct PendingDowngrade {
    /// When the grace period ends, in ms, and the rung that the customer would move to if it ended now.
    let effectiveAt: Int64
    let to: String
    /// The rung whose rule decides. If `mustHold` is true, it is the customer's own rung, and its rule must hold again
    /// within the margin. Otherwise it is the lower rung, and its rule must stop holding.
    let decidingRung: LadderSource.Rung
    let mustHold: Bool
    let code: RuleCode
    let conditionTexts: [String]

    /// Returns nil if no downgrade is pending. `features` must be the reader's most recent result, for this customer.
    init?(_ ordinal: Int, on index: Int, _ reader: CustomerReader, _ features: Features) {
        let ladder = reader.query.rules.ladders[index]
        guard let effectiveAt = reader.pendingDowngrade(of: ordinal, on: index),
            let current = ladder.code.rung(withStringID: features.rungStringIDs[index])
        else { return nil }
        let placement = reader.placement(of: ordinal, on: index, from: current, features).placement
        // The engine may not have reached this customer yet after a timer or a new rules version.
        guard ladder.code.isDowngrade(from: current, to: placement.rung) else { return nil }
        let (rung, code) = ladder.code.rule(preventingMoveFrom: current, to: placement.rung)
        (self.effectiveAt, to) = (effectiveAt, ladder.source.rungs[placement.rung].name)
        (decidingRung, mustHold, self.code) = (ladder.source.rungs[rung], rung == current, code)
        conditionTexts = ladder.rule(of: rung)?.conditionTexts ?? []
    }
}
