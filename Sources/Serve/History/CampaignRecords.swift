// The values that go into and come out of the campaign store. Times and durations are in ms, and money is in minor
// units.
//
// A playbook is an automated campaign. A campaign's members are split into arms (variants) and a holdout (the control
// group), and their orders are measured for a window of time after they enter.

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
    /// The id of the phase, which is empty unless the campaign is a playbook.
    package var phase: String
    package var window: Int64
    /// The planned share of each group, if rfmd assigned the members at random.
    package var shares: [String: Double]
    /// The share of revenue that is profit, or nil while the configuration's default applies.
    package var margin: Double?
    package var spendLimit: Int64?
    /// The costs of every arm that is not in `armCosts`.
    package var costs = Costs()
    package var armCosts: [String: Costs] = [:]
    /// The number of actions of each arm that the sender has delivered.
    package var delivered: [String: Int] = [:]

    package init(name: String, kind: Kind, phase: String = "", window: Int64, shares: [String: Double] = [:]) {
        (self.name, self.kind, self.phase, self.window, self.shares) = (name, kind, phase, window, shares)
    }
}

/// The settings of a one-off or external campaign that a user changes. A nil value stays as it is.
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
    /// The member's rung (segment) on the first ladder (segmentation) when they entered, or empty if it is unknown.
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
}

/// The number of a customer's orders that count, and their net spend, in one window.
package struct WindowTotals: Sendable, Equatable {
    package var orders: Int
    package var spend: Int64

    package init(orders: Int = 0, spend: Int64 = 0) { (self.orders, self.spend) = (orders, spend) }
}

/// A member's totals from their entry on, and before it. A nil value means that those orders were already rolled up
/// into totals, and cannot be measured.
package struct MemberOutcome: Sendable, Equatable {
    package var after: WindowTotals?
    package var before: WindowTotals?

    package init(after: WindowTotals?, before: WindowTotals?) { (self.after, self.before) = (after, before) }
}

/// A member who is to be measured.
package struct MemberMeasurement: Sendable {
    package let campaign: Int64
    package let customer: [UInt8]
    package let enteredAt: Int64
    package let window: Int64
    /// The outcome, or nil if the member has not been measured yet.
    package var outcome: MemberOutcome?
}

/// An event of the trials topic, which records who entered a playbook, who was skipped, and feedback.
package enum TrialEvent: Sendable, Equatable {
    case entered(CampaignRecord, CampaignMember)
    case skipped(playbook: String, customer: [UInt8], reason: String, triggeredAt: Int64, at: Int64)
    /// `joins` is true if the feedback makes the customer a member of an external campaign. The time of the feedback is
    /// the member's `enteredAt`.
    case feedback(campaign: String, CampaignMember, mark: CampaignMark?, joins: Bool)
}
