// The CloudEvents types of everything that rfmd emits (docs/events/subscribe.md). Writers and readers take the names
// from here.

package enum EventType: String, Sendable {
    /// Each ladder has its own name for this type, which `name(ofLadder:)` returns.
    case rungChanged = "rfm.LADDER.changed.v1"
    case warningRaised = "rfm.churn.warning.raised.v1"
    case warningResolved = "rfm.churn.warning.resolved.v1"
    case downgradePending = "rfm.downgrade.pending.v1"
    case downgradeWithdrawn = "rfm.downgrade.withdrawn.v1"
    case tagEntered = "rfm.tag.entered.v1"
    case tagLeft = "rfm.tag.left.v1"
    case alertRaised = "rfm.alert.raised.v1"
    case alertResolved = "rfm.alert.resolved.v1"
    case actionDue = "rfm.action.due.v1"
    case actionWithdrawn = "rfm.action.withdrawn.v1"
    case trialEntered = "rfm.trial.entered.v1"
    case trialSkipped = "rfm.trial.skipped.v1"
    case feedback = "rfm.trial.feedback.v1"
    case merged = "rfm.customer.merged.v1"
    case erased = "rfm.customer.erased.v1"
    /// A customer's current state, from `rfmd deliver sync`. Its data is a line of `rfmd query --json`.
    case profile = "rfm.customer.profile.v1"
    /// The sample event that `rfmd deliver test` sends.
    case test = "rfm.test.v1"

    package init?(name: String) {
        if name.hasPrefix("rfm.") && name.hasSuffix(".changed.v1") {
            self = .rungChanged
        } else {
            self.init(rawValue: name)
        }
    }

    package static func name(ofLadder ladder: String) -> String { "rfm.\(ladder).changed.v1" }
}
