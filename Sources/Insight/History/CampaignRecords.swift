// The value types that the campaign store reads and writes. Times and durations are in ms, and money is in minor units.
//
// A playbook is an automated campaign. A campaign's members are split into arms (variants) and a holdout (the control
// group). Each member's orders are measured over a time window that starts when the member enters.

/// A campaign, or one phase of a playbook. A playbook starts a new phase when its experiment is changed.
package struct CampaignRecord: Sendable, Equatable {
    package enum Kind: String, Sendable {
        case playbook
        case oneOff = "one_off"
        case external
    }

    package struct Costs: Sendable, Equatable {
        package var perCustomer: Double
        package var perOrder: Double

        package init(perCustomer: Double = 0, perOrder: Double = 0) {
            (self.perCustomer, self.perOrder) = (perCustomer, perOrder)
        }
    }

    package var name: String
    package var kind: Kind
    /// The phase id for a playbook. It is empty for other kinds of campaign.
    package var phase: String
    package var window: Int64
    /// The planned share of each group, if rfmd assigned the members at random.
    package var shares: [String: Double]
    /// Profit as a share of revenue, or nil to use the configured default.
    package var margin: Double?
    package var spendLimit: Int64?
    /// The default costs, used for arms that have no entry in `armCosts`.
    package var costs = Costs()
    package var armCosts: [String: Costs] = [:]
    /// The number of requests to contact a member that `rfmd deliver` has delivered, keyed by arm.
    package var delivered: [String: Int] = [:]
    /// The request parameters that selected the customers of a one-off campaign. It is empty if they are unknown.
    package var selection: [String: String] = [:]

    package init(name: String, kind: Kind, phase: String = "", window: Int64, shares: [String: Double] = [:]) {
        (self.name, self.kind, self.phase, self.window, self.shares) = (name, kind, phase, window, shares)
    }
}

/// A user's changes to the settings of a one-off or external campaign. Nil leaves a setting unchanged.
package struct CampaignChanges: Sendable {
    package var window: Int64?
    package var margin: Double?
    package var costPerCustomer: Double?
    package var costPerOrder: Double?

    package init() {}
}

package struct CampaignMember: Sendable, Equatable {
    package var customer: [UInt8]
    package var arm: String
    /// The member's rung (segment) at entry, or empty if it is unknown. It refers to the first ladder (segmentation).
    package var rung: String
    package var enteredAt: Int64

    package init(customer: [UInt8], arm: String, rung: String = "", enteredAt: Int64) {
        (self.customer, self.arm, self.rung, self.enteredAt) = (customer, arm, rung, enteredAt)
    }
}

/// What a member did or received, according to feedback from a marketing system.
package enum CampaignMark: Int64, Sendable, CaseIterable {
    case sent = 1
    case opened = 2
    case clicked = 4
    case unsubscribed = 8
    /// Reported by rfmd itself, when it withdraws the action.
    case withdrawn = 16
}

/// A customer's order count and net spend in one window. Fully refunded orders are not included.
package struct WindowTotals: Sendable, Equatable {
    package var orders: Int
    package var spend: Int64

    package init(orders: Int = 0, spend: Int64 = 0) { (self.orders, self.spend) = (orders, spend) }
}

/// A member's totals for the windows after and before they entered. A value is nil if the orders in that window had
/// already been rolled up into totals, and so could not be measured.
package struct MemberOutcome: Sendable, Equatable {
    package var after: WindowTotals?
    package var before: WindowTotals?

    package init(after: WindowTotals?, before: WindowTotals?) { (self.after, self.before) = (after, before) }
}

/// A member to measure.
package struct MemberMeasurement: Sendable {
    package let campaign: Int64
    package let customer: [UInt8]
    package let enteredAt: Int64
    package let window: Int64
    /// The outcome, or nil if the member has not been measured yet.
    package var outcome: MemberOutcome?
}

/// An event from the trials topic, which records playbook entries, skipped customers and feedback.
package enum TrialEvent: Sendable, Equatable {
    case entered(CampaignRecord, CampaignMember)
    case skipped(playbook: String, customer: [UInt8], reason: String, triggeredAt: Int64, at: Int64)
    /// `joins` is true if the feedback makes the customer a member of an external campaign. The member's `enteredAt`
    /// holds the time of the feedback.
    case feedback(campaign: String, CampaignMember, mark: CampaignMark?, joins: Bool)
}
