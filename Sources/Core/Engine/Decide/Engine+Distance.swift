// Adds `distance` to the output event for a customer who has moved to another segment, which is called a rung. The
// distance shows how close the customer is to moving again. For each comparison in the rules of the new rung and of the
// rung listed before it, it gives the customer's value and the threshold (docs/development/decisions/0015).
import Model
import Rules

extension Engine {
    /// Appends the distance to the output event that was just emitted for a customer who moved to `rung`. Only rung
    /// changes have a distance.
    func appendDistance(_ ladder: LadderCode, rung: Int, _ features: Features, _ constants: RuleConstants) {
        appendConditions(of: ladder.rule(above: rung), features, constants)
        appendConditions(of: ladder.rule(of: rung), features, constants)
    }

    func appendConditions(of rule: RuleCode?, _ features: Features, _ constants: RuleConstants) {
        guard let rule else { return effects.appendConditionCount(0) }
        effects.appendConditionCount(rule.conditions.count)
        for condition in rule.conditions { effects.append(condition.measure(rule, features, constants)) }
    }
}
