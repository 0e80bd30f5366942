// The names that rules in tests can refer to.
import Rules

/// Returns a new scope with the two default half-lives, amounts in euros, and two ladders. A ladder is a customer
/// segmentation. A rule may read the earlier ladder, `tier`, but not the later one, `lifecycle`.
package func scope() -> RuleScope {
    RuleScope(
        halfLives: [7 * 86_400_000, 28 * 86_400_000], currencyExponent: 2,
        ladders: [("tier", ["high_value", "potential", "lost", "ordinary"])], laterLadders: ["lifecycle"])
}
