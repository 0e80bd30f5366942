// The two occasions on which a destination gets only the most urgent messages, and how many rfmd holds for any reason.
import Model
import SQLite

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
        let reason = self == .restore ? Self.restoreReason : Self.leapReason
        return .later(due: now + 3_600_000, attempts: claim.attempts, reason: reason)
    }

    static let restoreReason = "it waits for 'rfmd resume' after a restore"
    static let leapReason = "it waits until the leap of the clock is settled"
}

/// What a sender knows about its hold.
package enum HoldState: Sendable, Equatable {
    /// The pause has not been read yet, so nothing is sent.
    case unknown
    case held(Hold)
    case free
}

/// The waiting messages that rfmd itself keeps back.
package struct HeldMessages: Sendable, Equatable {
    package enum Cause: String, Sendable {
        case restore, clock
        case quietHours = "quiet_hours"

        package var reason: String {
            switch self {
            case .restore: Hold.restoreReason
            case .clock: Hold.leapReason
            case .quietHours: ActionHold.quietReason
            }
        }
    }

    package let count: Int64
    package let cause: Cause

    package init(count: Int64, cause: Cause) { (self.count, self.cause) = (count, cause) }
}

extension DeliveryQueue {
    /// Under a `hold`, a chat's messages do not record why they wait.
    func heldMessages(under hold: Hold?, now: Int64) throws(DatabaseFailure) -> HeldMessages? {
        if let hold, case let waiting = try counts().waiting, waiting > 0 {
            return HeldMessages(count: waiting, cause: hold == .restore ? .restore : .clock)
        }
        for cause in [HeldMessages.Cause.restore, .quietHours] {
            let sql = "SELECT count(*) FROM messages INDEXED BY ready WHERE state = 0 AND due > ? AND reason = ?"
            if let count = try number(sql, .number(now), .text(cause.reason)), count > 0 {
                return HeldMessages(count: count, cause: cause)
            }
        }
        return nil
    }

    /// Whether a message is being tried. One that is blocked shares the fate of the one before it.
    func hasUnheldMessage() throws(DatabaseFailure) -> Bool {
        try number(
            "SELECT 1 FROM messages INDEXED BY open WHERE state < 3 AND state != 1 AND coalesce(reason, '') NOT IN (?, ?) LIMIT 1",
            .text(Hold.restoreReason), .text(ActionHold.quietReason)) != nil
    }
}
