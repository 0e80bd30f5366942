// Emits the two events that have a `distance`: a move to another segment, which is called a rung, and a pending
// downgrade. The distance shows how close the customer is to moving again. For each comparison in the rules that decide
// that, it gives the customer's value and the threshold (docs/development/decisions/0015).
//
// The distance is appended to the effect, so it must be left out whenever `emit` withholds that.
import Model
import Rules

extension Engine {
    /// The distance covers the rules of the new rung and of the rung listed before it.
    @inline(__always)
    func emitMove(
        _ decision: Decision, on ladder: Int, from: UnsafeRawBufferPointer?, to rung: Int, _ features: Features
    ) {
        let (name, to) = (names.ladders[ladder], names.rung(rung, of: ladder))
        guard emit(decision, .rungChanged, name: name, from: from, to: to, rung: rung, raisedAt: 0) else { return }
        let code = rules.decisions.ladders[ladder]
        appendConditions(of: code.rule(above: rung), features)
        appendConditions(of: code.rule(of: rung), features)
    }

    /// The distance covers the rule that would prevent the downgrade.
    func emitPendingDowngrade(
        _ decision: Decision, on ladder: Int, from current: Int, to rung: Int, at time: Int64, _ features: Features
    ) {
        let prevention = rules.decisions.ladders[ladder].rule(preventingMoveFrom: current, to: rung)
        guard
            emit(
                decision, .downgradePending, name: names.ladders[ladder], from: names.rung(current, of: ladder),
                to: names.rung(rung, of: ladder), rung: prevention.rung, raisedAt: time)
        else { return }
        appendConditions(of: prevention.rule, features)
        appendConditions(of: nil, features)
    }

    private func appendConditions(of rule: RuleCode?, _ features: Features) {
        guard let rule else { return effects.appendConditionCount(0) }
        let constants = rules.constants
        effects.appendConditionCount(rule.conditions.count)
        for condition in rule.conditions { effects.append(condition.measure(rule, features, constants)) }
    }
}
