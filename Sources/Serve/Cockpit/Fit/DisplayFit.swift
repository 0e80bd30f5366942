// The fit with which the cockpit shows risks and scores: the one in force or, if the daemon has none, a private one.
import Analysis
import Rules

/// A fit for display. A private one says nothing about what the daemon decides: predict rungs and warnings with the
/// shard's own rules.
struct DisplayFit: Sendable {
    /// The running rules, compiled with `fit`.
    let rules: Ruleset
    /// True if the daemon's rules have no fit.
    let isPrivate: Bool

    /// The fit. It is nil only until the cockpit's first private fit has finished.
    var fit: Fit? { rules.fit }
    var isProvisional: Bool { fit?.isProvisional ?? false }
    /// The reason why there is no model, in plain words, or nil if there is one.
    var missingModelReason: String? { fit.map(\.missingModelReason) ?? "the cockpit has not finished its first fit" }
}
