// Turns a marketing campaign's sums into uplift, profit and a verdict (docs/cockpit/campaigns.md). Each arm, or variant
// of the campaign, is compared with the holdout, a control group that is not contacted. If there is no holdout, each
// arm is compared with its own customers before the campaign. Money is in minor units.
import Model

package struct CampaignResult: Sendable {
    package enum Comparison: String, Sendable {
        case holdout
        case beforeAfter = "before_after"
    }
    /// Whether a campaign or an arm makes a profit (`pays`) or a loss (`costs`). The verdict is `broken` if there is a
    /// `Problem`.
    package enum Verdict: String, Sendable {
        case pays, costs
        case tooEarly = "too_early"
        case broken
    }
    /// Why waiting is unlikely to turn the verdict `tooEarly` into a useful one.
    package enum Outlook: String, Sendable {
        /// Even the upper end of the interval adds less than `usefulGain` to the holdout's profit.
        case noUsefulEffect = "no_useful_effect"
        /// The difference is too small to prove with the customers whom the campaign can still measure.
        case inconclusive
    }
    package enum Problem: String, Sendable {
        case sampleRatio = "sample_ratio"
        case notDelivered = "not_delivered"
        case unknownCosts = "unknown_costs"
    }

    package struct Group: Sendable {
        package let name: String
        /// The entry, delivery and feedback counts. They are only available for a whole group, so this is nil in the
        /// breakdown by customer segment.
        package let counts: CampaignGroup?
        /// The outcomes of the customers who have been measured.
        package let sums: OutcomeSums

        package var conversion: Double? { sums.customers > 0 ? sums.conversion.mean : nil }
        package var revenuePerCustomer: Double? { sums.customers > 0 ? sums.revenue.mean : nil }
    }

    /// The per-customer difference between an arm and the baseline.
    package struct Uplift: Sendable {
        package let value: Double
        /// The confidence interval of `value`. It is set only if there is a holdout and enough data (see
        /// `Experiment.minBuyers`).
        package let interval: ClosedRange<Double>?
    }

    package struct Arm: Sendable {
        package let group: Group
        /// The uplifts in conversion, revenue and profit. All three are nil until both the arm and the baseline have a
        /// measured customer.
        package fileprivate(set) var conversionUplift: Uplift?
        package fileprivate(set) var revenueUplift: Uplift?
        package fileprivate(set) var profit: Uplift?
        /// The total campaign cost for the measured customers.
        package let cost: Double
        package fileprivate(set) var verdict: Verdict?
        package fileprivate(set) var outlook: Outlook?
        /// How many more customers the whole campaign must measure before this arm is likely to get a verdict.
        package fileprivate(set) var customersNeeded: Int?

        package var totalProfit: Double? { profit.map { $0.value * Double(group.sums.customers) } }
        package var roi: Double? { cost > 0 ? totalProfit.map { $0 / cost } : nil }
    }

    /// The results for one rung, which is a customer segment such as a tier. They are exploratory, because the
    /// significance level is not corrected for the number of rungs.
    package struct Rung: Sendable {
        /// The rung's name, or nil for the customers whose rung at entry is unknown.
        package let name: String?
        package let baseline: Group
        package let arms: [Arm]
    }

    /// An arm counts as undelivered if at least `entries` customers have entered it, and the message was delivered to
    /// fewer than `share` of them.
    private static let deliveryCheck = (entries: 100, share: 0.05)
    /// The smallest extra profit that is worth a campaign, as a share of the holdout's profit.
    private static let usefulGain = 0.05

    package let campaign: Campaign
    package let comparison: Comparison
    /// The holdout. If there is none, the baseline is all recipients' outcomes in the window before they entered.
    package let baseline: Group
    package private(set) var arms: [Arm] = []
    package private(set) var byRung: [Rung] = []
    /// The verdict on the whole campaign, or nil for a before-and-after comparison.
    package private(set) var verdict: Verdict?
    package private(set) var outlook: Outlook?
    package private(set) var problem: Problem?
    /// How many more customers must be measured before a verdict is likely, assuming that the observed difference is
    /// the true effect.
    package private(set) var customersNeeded: Int?
    /// The smallest relative lift in conversion that could be detected in the largest arm at the current sample size.
    package private(set) var detectableLift: Double?

    package var entered: Int { campaign.groups.values.reduce(0) { $0 + $1.entered } }
    package var measured: Int { campaign.groups.values.reduce(0) { $0 + $1.total.customers } }

    package init(_ campaign: Campaign) {
        self.campaign = campaign
        let holdoutName = Assignment.holdoutName
        let names = Set(campaign.groups.keys).union(campaign.shares.keys).subtracting([holdoutName]).sorted()
        let groups = names.map { (name: $0, counts: campaign.groups[$0] ?? CampaignGroup()) }
        let holdout = campaign.groups[holdoutName] ?? CampaignGroup()

        guard holdout.entered > 0 || campaign.shares[holdoutName, default: 0] > 0 else {
            comparison = .beforeAfter
            var recipients = CampaignGroup()
            for group in groups {
                recipients.entered += group.counts.entered
                recipients.before.add(group.counts.before)
            }
            baseline = Group(name: "before", counts: recipients, sums: recipients.before)
            arms = groups.map { name, counts in
                Arm(
                    Group(name: name, counts: counts, sums: counts.total), counts.before, campaign.economics, alpha: nil
                )
            }
            return
        }

        comparison = .holdout
        baseline = Group(name: holdoutName, counts: holdout, sums: holdout.total)
        // Divide the significance level among the arms. An arm with no customers and no planned share is not counted.
        let compared = groups.count { $0.counts.entered > 0 || campaign.shares[$0.name, default: 0] > 0 }
        let alpha = Experiment.alpha / Double(max(1, compared))
        arms = groups.map { name, counts in
            Arm(Group(name: name, counts: counts, sums: counts.total), holdout.total, campaign.economics, alpha: alpha)
        }
        breakDownByRung(alpha: alpha)
        judge(alpha: alpha)
    }

    private mutating func breakDownByRung(alpha: Double) {
        let rungs = Set(campaign.groups.values.flatMap(\.outcomes.keys))
        guard rungs != [""] else { return }
        byRung = rungs.sorted { ($0.isEmpty ? 1 : 0, $0) < ($1.isEmpty ? 1 : 0, $1) }.map { rung in
            func part(_ group: Group) -> Group {
                Group(name: group.name, counts: nil, sums: group.counts?.outcomes[rung] ?? OutcomeSums())
            }
            return Rung(
                name: rung.isEmpty ? nil : rung, baseline: part(baseline),
                arms: arms.map { Arm(part($0.group), part(baseline).sums, campaign.economics, alpha: alpha) })
        }
    }

    private mutating func judge(alpha: Double) {
        let planned = campaign.shares.map { (customers: campaign.groups[$0.key]?.entered ?? 0, share: $0.value) }
        if Experiment.hasSampleRatioMismatch(planned) { problem = .sampleRatio }
        if campaign.lacksCosts { problem = problem ?? .unknownCosts }
        let breaksAllArms = problem != nil
        for index in arms.indices {
            let arm = arms[index]
            if breaksAllArms || isUndelivered(arm.group) {
                problem = problem ?? .notDelivered
                arms[index].verdict = .broken
            } else if let interval = arm.profit?.interval, !interval.contains(0) {
                arms[index].verdict = interval.lowerBound > 0 ? .pays : .costs
            } else {
                arms[index].verdict = .tooEarly
                arms[index].customersNeeded = moreCustomers(for: arm.group, alpha: alpha)
                arms[index].outlook = outlook(of: arms[index])
            }
        }

        if problem != nil {
            verdict = .broken
        } else if arms.contains(where: { $0.verdict == .pays }) {
            verdict = .pays
        } else if !arms.isEmpty, arms.allSatisfy({ $0.verdict == .costs }) {
            verdict = .costs
        } else {
            verdict = .tooEarly
            // The verdict `pays` needs only one profitable arm, but `costs` needs every arm to lose money.
            let open = arms.filter { $0.verdict == .tooEarly }
            let promising = open.filter { ($0.profit?.value ?? 0) > 0 }.compactMap(\.customersNeeded)
            let all = open.compactMap(\.customersNeeded)
            customersNeeded = promising.min() ?? (all.count == open.count ? all.max() : nil)
            if !open.isEmpty, open.allSatisfy({ $0.outlook == .noUsefulEffect }) {
                outlook = .noUsefulEffect
            } else if customersNeeded.map(isOutOfReach) ?? open.contains(where: { $0.outlook != nil }) {
                outlook = .inconclusive
            }
        }

        if let largest = arms.map(\.group.sums.customers).max(), let conversion = baseline.conversion {
            let customers = largest + baseline.sums.customers
            detectableLift = Experiment.detectableLift(
                customers: customers, holdout: Double(baseline.sums.customers) / Double(customers),
                conversion: conversion, alpha: alpha)
        }
    }

    private func outlook(of arm: Arm) -> Outlook? {
        let interval = arm.profit?.interval
        let usualProfit = (baseline.revenuePerCustomer ?? 0) * campaign.economics.margin
        if let interval, interval.upperBound < Self.usefulGain * usualProfit { return .noUsefulEffect }
        return arm.customersNeeded.map(isOutOfReach) ?? (interval != nil) ? .inconclusive : nil
    }

    /// Returns true if the campaign cannot measure so many more customers. It can count on those who are waiting to be
    /// measured, and a playbook also on a year of entries at its pace so far.
    private func isOutOfReach(_ needed: Int) -> Bool {
        let span = (campaign.lastEntryAt ?? 0) - (campaign.firstEntryAt ?? 0)
        let days = max(1, Double(max(span, campaign.window)) / Double(CivilTime.millisecondsPerDay))
        let entries = campaign.kind == .playbook ? Double(entered) * 365 / days : 0
        return Double(needed) > Double(entered - measured) + entries
    }

    /// Returns true if almost none of an arm's messages were delivered. It relies only on the count from `rfmd
    /// deliver`, because feedback events may cover just a few recipients. Only a playbook, a campaign that rfmd runs
    /// itself, has that count. The result is false on the playbook's first day, when messages may still be waiting to
    /// be retried or to be sent in a summary.
    private func isUndelivered(_ group: Group) -> Bool {
        guard campaign.kind == .playbook, let counts = group.counts, !counts.isDeliveredPartial,
            let delivered = counts.delivered
        else {
            return false
        }
        let age = (campaign.lastEntryAt ?? 0) - (campaign.firstEntryAt ?? 0)
        return (age >= CivilTime.millisecondsPerDay || group.sums.customers > 0)
            && counts.entered >= Self.deliveryCheck.entries
            && Double(delivered) < Self.deliveryCheck.share * Double(counts.entered)
    }

    private func moreCustomers(for arm: Group, alpha: Double) -> Int? {
        let (holdout, economics) = (baseline.sums, campaign.economics)
        guard arm.sums.customers > 0, holdout.customers > 0,
            let growth = Experiment.growthNeeded(
                arm: arm.sums.profit(margin: economics.margin, economics.costs(of: arm.name)),
                holdout: holdout.profit(margin: economics.margin), alpha: alpha)
        else { return nil }
        return max(1, Int(((growth - 1) * Double(measured)).rounded(.up)))
    }
}

extension CampaignResult.Arm {
    /// Compares a group with a baseline. Without `alpha`, no confidence intervals are computed.
    fileprivate init(
        _ group: CampaignResult.Group, _ baseline: OutcomeSums, _ economics: CampaignEconomics, alpha: Double?
    ) {
        let (sums, costs) = (group.sums, economics.costs(of: group.name))
        self.group = group
        cost = costs.perCustomer * Double(sums.customers) + costs.perOrder * sums.orders
        guard sums.customers > 0, baseline.customers > 0 else { return }
        func uplift(_ arm: Experiment.Moments, _ other: Experiment.Moments, limit: Double = .infinity)
            -> CampaignResult.Uplift
        {
            CampaignResult.Uplift(
                value: arm.mean - other.mean,
                interval: alpha.flatMap { Experiment.interval(arm: arm, holdout: other, alpha: $0) }?.clamped(
                    to: -limit...limit))
        }
        conversionUplift = uplift(sums.conversion, baseline.conversion, limit: 1)
        revenueUplift = uplift(sums.revenue, baseline.revenue)
        profit = uplift(sums.profit(margin: economics.margin, costs), baseline.profit(margin: economics.margin))
    }
}

extension CampaignEconomics {
    fileprivate func costs(of arm: String) -> Costs { costs[arm] ?? defaultCosts }
}

extension CampaignGroup {
    /// The combined outcomes of all rungs. They are summed in a fixed order, so that rounding is the same in every run.
    fileprivate var total: OutcomeSums {
        outcomes.sorted { $0.key < $1.key }.reduce(into: OutcomeSums()) { $0.add($1.value) }
    }
}

extension OutcomeSums {
    fileprivate var conversion: Experiment.Moments {
        Experiment.Moments(count: customers, buyers: buyers, sum: Double(buyers), sumOfSquares: Double(buyers))
    }

    fileprivate var revenue: Experiment.Moments {
        Experiment.Moments(count: customers, buyers: buyers, sum: spend, sumOfSquares: spendSquared)
    }

    /// A customer's profit is margin × spend − cost per order × orders − cost per customer.
    fileprivate func profit(margin: Double, _ costs: CampaignEconomics.Costs = .init()) -> Experiment.Moments {
        let perOrder = costs.perOrder
        let sum = margin * spend - perOrder * orders
        let mixed = 2 * margin * perOrder * spendTimesOrders
        let squares = margin * margin * spendSquared - mixed + perOrder * perOrder * ordersSquared
        return Experiment.Moments(
            count: customers, buyers: buyers, sum: sum, sumOfSquares: squares, cost: costs.perCustomer)
    }
}
