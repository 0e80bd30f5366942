// The counts and sums from which a campaign's results are computed (docs/campaigns.md). Money is in minor units.
import Model

/// One phase of a playbook, or a campaign that has only one.
package struct Campaign: Sendable {
    package enum Kind: String, Sendable {
        case playbook
        case oneOff = "one_off"
        case external
    }

    package var name: String
    package var kind: Kind
    package var phase: String?
    /// How long after their entry a customer's orders count, in ms.
    package var window: Int64
    /// The planned share of each group, including the holdout. It is empty if rfmd did not draw the groups.
    package var shares: [String: Double] = [:]
    package var economics = CampaignEconomics()
    /// True for a playbook that has never been in the cockpit's configuration.
    package var lacksCosts = false
    /// The groups by the name of their arm, or by `Assignment.holdoutName`.
    package var groups: [String: CampaignGroup] = [:]
    /// The number of skips by reason.
    package var skipped: [String: Int] = [:]
    /// The first and the latest entry, and when the next customer will be measured, in ms.
    package var firstEntryAt: Int64?
    package var lastEntryAt: Int64?
    package var nextResultAt: Int64?

    /// A customer is measured this long after their window has ended, so that late records count.
    package static let measuringDelay = CivilTime.millisecondsPerDay

    package init(name: String, kind: Kind, phase: String? = nil, window: Int64) {
        (self.name, self.kind, self.phase, self.window) = (name, kind, phase, window)
    }
}

package struct CampaignGroup: Sendable {
    package var entered = 0
    /// It is nil if neither the sender nor feedback has reported on this group.
    package var delivered: Int?
    /// True if `delivered` comes from feedback alone, which may cover only some of the recipients.
    package var isDeliveredPartial = false
    package var opened = 0
    package var clicked = 0
    package var unsubscribed = 0
    /// The measured customers by their rung on the first ladder at entry. The empty name stands for an unknown rung.
    package var outcomes: [String: OutcomeSums] = [:]
    /// The same customers in a window of the same length that ends at their entry.
    package var before = OutcomeSums()

    package init() {}
}

/// The sums that give the mean and the variance of conversion, revenue and profit per customer.
package struct OutcomeSums: Sendable, Equatable {
    package var customers = 0
    package var buyers = 0
    package var orders = 0.0
    package var ordersSquared = 0.0
    package var spend = 0.0
    package var spendSquared = 0.0
    package var spendTimesOrders = 0.0
    /// The spend above the limit, which is in no other sum.
    package var hiddenSpend = 0.0

    package init() {}

    package mutating func add(orders count: Int, spend amount: Int64, limit: Int64? = nil) {
        let (count, counted) = (Double(count), Double(min(amount, limit ?? .max)))
        customers += 1
        buyers += count > 0 ? 1 : 0
        orders += count
        ordersSquared += count * count
        spend += counted
        spendSquared += counted * counted
        spendTimesOrders += counted * count
        hiddenSpend += Double(amount) - counted
    }

    package mutating func add(_ other: OutcomeSums) {
        customers += other.customers
        buyers += other.buyers
        orders += other.orders
        ordersSquared += other.ordersSquared
        spend += other.spend
        spendSquared += other.spendSquared
        spendTimesOrders += other.spendTimesOrders
        hiddenSpend += other.hiddenSpend
    }
}

/// What turns revenue into profit. It is not part of the rules version, and a change applies to past results too.
package struct CampaignEconomics: Sendable, Equatable {
    package struct Costs: Sendable, Equatable {
        /// These may be fractions of a minor unit.
        package var perCustomer: Double
        package var perOrder: Double

        package init(perCustomer: Double = 0, perOrder: Double = 0) {
            (self.perCustomer, self.perOrder) = (perCustomer, perOrder)
        }
    }

    /// The share of revenue that is profit before the campaign's costs.
    package var margin = 1.0
    /// The most that one customer's spend counts.
    package var spendLimit: Int64?
    /// The costs by arm, and those of any other arm. The holdout has none.
    package var costs: [String: Costs] = [:]
    package var defaultCosts = Costs()

    package init() {}
}

/// What the configuration says about measuring.
package struct CampaignSettings: Sendable, Equatable {
    package var playbooks: [String: CampaignEconomics] = [:]
    /// The defaults for one-off and external campaigns. The window is in ms.
    package var margin = 1.0
    package var window = 30 * CivilTime.millisecondsPerDay

    package init() {}
}
