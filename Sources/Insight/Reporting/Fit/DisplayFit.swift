// The fit (churn model and statistics) behind the dashboard's risks and scores. It is the daemon's fit if there is one.
// Otherwise the query server makes a display-only fit.
import Analysis
import Rules

/// A fit and the rules compiled with it. A display-only fit does not affect the daemon's decisions, so use the shard's
/// own rules to predict segments and warnings.
package struct DisplayFit: Sendable {
    /// The running rules, compiled with `fit`.
    let rules: Ruleset
    /// True if the daemon's rules have no fit.
    let isDisplayOnly: Bool

    package init(rules: Ruleset, isDisplayOnly: Bool) {
        (self.rules, self.isDisplayOnly) = (rules, isDisplayOnly)
    }

    /// The fit. It is nil until the query server has finished a display-only fit in the current currency.
    var fit: Fit? { rules.fit }
    var isProvisional: Bool { fit?.isProvisional ?? false }
    /// A human-readable reason why there is no model, or nil if there is one.
    var missingModelReason: String? { fit.map(\.missingModelReason) ?? "the cockpit has not finished its first fit" }
}
