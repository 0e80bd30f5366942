// The two occasions on which a destination gets only the most urgent messages. The others wait in its queue.
import Model

package enum Hold: Sendable {
    /// Until `rfmd resume`, a message may be about a person whose erasure or opt-out was lost.
    case restore
    /// While a leap of the clock is held, nobody knows whether a message is out of date.
    case leap

    var exemptTypes: [EventType] {
        [.alertRaised, .alertResolved] + (self == .restore ? [.erased, .actionWithdrawn] : [])
    }

    /// Returns nil if the message may be sent. The end of the hold makes the others due at once.
    func outcome(of claim: Claim, now: Int64) -> DeliveryOutcome? {
        if claim.type.map(exemptTypes.contains) == true { return nil }
        let reason = self == .restore ? Self.restoreReason : "it waits until the leap of the clock is settled"
        return .later(due: now + 3_600_000, attempts: claim.attempts, reason: reason)
    }

    static let restoreReason = "it waits for 'rfmd resume' after a restore"
}

/// What a sender knows about its hold.
package enum HoldState: Sendable, Equatable {
    /// The pause has not been read yet, so nothing is sent.
    case unknown
    case held(Hold)
    case free
}
