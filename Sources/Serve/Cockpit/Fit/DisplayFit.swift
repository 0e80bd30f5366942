// The fit (churn model and statistics) with which the dashboard shows risks and scores. It is the daemon's fit or, if
// the daemon has none, one that the query server makes only for display.
import Analysis
import Rules

/// A fit and the rules compiled with it. A display-only fit does not affect the daemon's decisions, so predict segments
/// and warnings with the shard's own rules.
struct DisplayFit: Sendable {
    /// The running rules, compiled with `fit`.
    let rules: Ruleset
    /// True if the daemon's rules have no fit.
    let isDisplayOnly: Bool

    /// The fit. It is nil only until the first display-only fit has finished.
    var fit: Fit? { rules.fit }
    var isProvisional: Bool { fit?.isProvisional ?? false }
    /// The reason why there is no model, in plain words, or nil if there is one.
    var missingModelReason: String? { fit.map(\.missingModelReason) ?? "the cockpit has not finished its first fit" }
}
