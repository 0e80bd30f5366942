// The names that rules in tests can refer to.
import Rules

/// Returns a new scope with the two default half-lives, euros, and two ladders (customer segmentations). A rule may
/// read `tier`, which comes before it, but not `lifecycle`, which comes after it.
package func scope() -> RuleScope {
    RuleScope(
        halfLives: [7 * 86_400_000, 28 * 86_400_000], currencyExponent: 2,
        ladders: [("tier", ["high_value", "potential", "lost", "ordinary"])], laterLadders: ["lifecycle"])
}
