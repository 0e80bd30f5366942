// Describes a pending downgrade and the rule that could still prevent it. A downgrade is a move to a lower rung
// (segment), and it is pending while a grace period delays it.
import Engine
import Rules

/// A pending downgrade on one ladder (segmentation). It is valid for the lifetime of the reader's rules.
struct PendingDowngrade {
    /// When the grace period ends, in ms.
    let effectiveAt: Int64
    /// The rung that the customer would move to if the grace period ended now.
    let to: String
    /// The rung whose rule decides whether the downgrade happens. If `mustHold` is true, this is the customer's current
    /// rung, and the downgrade is cancelled if its rule holds again, with the thresholds loosened by the ladder's
    /// margin. Otherwise this is the lower rung, and the downgrade is cancelled if its rule stops holding.
    let decidingRung: LadderSource.Rung
    let mustHold: Bool
    let code: RuleCode
    let conditionTexts: [String]

    /// Returns nil if no downgrade is pending. `features` must belong to this customer and be the reader's most recent
    /// result.
    init?(_ ordinal: Int, on index: Int, _ reader: CustomerReader, _ features: Features) {
        let ladder = reader.query.rules.ladders[index]
        guard let effectiveAt = reader.pendingDowngrade(of: ordinal, on: index),
            let current = ladder.code.rung(withStringID: features.rungStringIDs[index])
        else { return nil }
        let placement = reader.placement(of: ordinal, on: index, from: current, features).placement
        // A timer may have fired, or a new rules version taken effect, without the engine having re-evaluated this
        // customer yet.
        guard ladder.code.isDowngrade(from: current, to: placement.rung) else { return nil }
        let (rung, code) = ladder.code.rule(preventingMoveFrom: current, to: placement.rung)
        (self.effectiveAt, to) = (effectiveAt, ladder.source.rungs[placement.rung].name)
        (decidingRung, mustHold, self.code) = (ladder.source.rungs[rung], rung == current, code)
        conditionTexts = ladder.rule(of: rung)?.conditionTexts ?? []
    }
}
