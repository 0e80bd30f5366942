// The counts and sums from which a marketing campaign's results are computed (docs/cockpit/campaigns.md). A customer
// who enters a campaign is assigned to either an arm or the holdout. An arm is one variant of the campaign, and the
// holdout is a control group that is not contacted. Money is in minor units.
import Model

/// One phase of a playbook, or an entire one-off or external campaign. A playbook is a campaign that rfmd runs whenever
/// a trigger fires.
package struct Campaign: Sendable {
    package enum Kind: String, Sendable {
        case playbook
        case oneOff = "one_off"
        case external
    }

    package var name: String
    package var kind: Kind
    package var phase: String?
    /// The length of the measurement window in ms. A customer's orders count for this long after they enter the
    /// campaign.
    package var window: Int64
    /// The planned share of each group, including the holdout. It is empty if rfmd did not assign the customers to the
    /// groups.
    package var shares: [String: Double] = [:]
    package var economics = CampaignEconomics()
    /// True if the costs are unknown, because the process that measures the results has never seen the playbook in its
    /// configuration.
    package var lacksCosts = false
    /// The groups, keyed by arm name. The holdout's key is `Assignment.holdoutName`.
    package var groups: [String: CampaignGroup] = [:]
    /// The number of times the playbook skipped a customer, by reason.
    package var skipped: [String: Int] = [:]
    /// When the first customer entered, in ms.
    package var firstEntryAt: Int64?
    /// When the most recent customer entered, in ms.
    package var lastEntryAt: Int64?
    /// When the next customer will be measured, in ms.
    package var nextResultAt: Int64?

    /// A customer is measured this long after their window has ended, so that late records count.
    package static let measuringDelay = CivilTime.millisecondsPerDay

    package init(name: String, kind: Kind, phase: String? = nil, window: Int64) {
        (self.name, self.kind, self.phase, self.window) = (name, kind, phase, window)
    }
}

package struct CampaignGroup: Sendable {
    package var entered = 0
    /// The number of delivered messages. It is nil until delivery is reported for this group, either by `rfmd deliver`
    /// or by feedback events from another system.
    package var delivered: Int?
    /// True if `delivered` comes from feedback alone, which may cover only some of the recipients.
    package var isDeliveredPartial = false
    package var opened = 0
    package var clicked = 0
    package var unsubscribed = 0
    /// The outcomes of the measured customers, keyed by the segment that each customer was in at entry. The segment
    /// comes from the first configured segmentation. An empty key means that the segment is unknown.
    package var outcomes: [String: OutcomeSums] = [:]
    /// The same customers' outcomes over an equally long window just before they entered.
    package var before = OutcomeSums()

    package init() {}
}

/// The sums needed to compute the mean and variance of conversion, revenue and profit per customer.
package struct OutcomeSums: Sendable, Equatable {
    package var customers = 0
    package var buyers = 0
    package var orders = 0.0
    package var ordersSquared = 0.0
    package var spend = 0.0
    package var spendSquared = 0.0
    package var spendTimesOrders = 0.0
    /// The spend above `CampaignEconomics.spendLimit`, which is excluded from the other sums.
    package var spendAboveLimit = 0.0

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
        spendAboveLimit += Double(amount) - counted
    }

    package mutating func add(_ other: OutcomeSums) {
        customers += other.customers
        buyers += other.buyers
        orders += other.orders
        ordersSquared += other.ordersSquared
        spend += other.spend
        spendSquared += other.spendSquared
        spendTimesOrders += other.spendTimesOrders
        spendAboveLimit += other.spendAboveLimit
    }
}

/// The margin and the costs from which profit is computed. They are applied only when results are computed, so a change
/// affects past results too.
package struct CampaignEconomics: Sendable, Equatable {
    package struct Costs: Sendable, Equatable {
        /// The cost per customer and the cost per order. Both may be fractions of a minor unit.
        package var perCustomer: Double
        package var perOrder: Double

        package init(perCustomer: Double = 0, perOrder: Double = 0) {
            (self.perCustomer, self.perOrder) = (perCustomer, perOrder)
        }
    }

    /// The share of revenue that is profit before the campaign's costs.
    package var margin = 1.0
    /// The maximum spend that is counted per customer.
    package var spendLimit: Int64?
    /// The costs by arm. `defaultCosts` applies to any arm that is not listed. The holdout has no costs.
    package var costs: [String: Costs] = [:]
    package var defaultCosts = Costs()

    package init() {}
}

/// The configured settings for measuring campaigns.
package struct CampaignSettings: Sendable, Equatable {
    package var playbooks: [String: CampaignEconomics] = [:]
    /// The defaults for one-off and external campaigns. The window is in ms.
    package var margin = 1.0
    package var window = 30 * CivilTime.millisecondsPerDay

    package init() {}
}
