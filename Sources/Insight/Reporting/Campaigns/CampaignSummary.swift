// Aggregates a campaign's stored members into the counts and sums from which its results are computed. An arm is one
// variant of a campaign, and the holdout is the control group. A playbook (an automated campaign) is measured in
// phases. A new phase begins whenever the experiment settings change.
import Analysis
import History
import Model
import Rules

package struct CampaignSummary: Sendable {
    package var campaign: Campaign
    /// The number of members who can never be measured, because the orders in their window were already rolled up into
    /// totals.
    package var unmeasurable = 0
    /// See `CampaignRecord.selection`.
    package var selection: [String: String] = [:]
    package var sent: SentCampaign?
    /// The playbook's name in events and edits, if `campaign.name` is its label.
    package var playbook: String?

    package var storedName: String { playbook ?? campaign.name }

    /// Summarises every stored campaign.
    static func all(in store: CampaignStore, defaultMargin: Double) throws(DatabaseFailure) -> [CampaignSummary] {
        var summaries: [CampaignSummary] = []
        for record in try store.campaigns() {
            summaries.append(try CampaignSummary(record, store, defaultMargin: defaultMargin))
        }
        // A skip records that a customer triggered a playbook but did not enter it. Skips are stored without a phase,
        // so assign each one to the latest phase that had begun at the time, or to the first phase if none had.
        let playbooks = summaries.indices.filter { summaries[$0].campaign.kind == .playbook }
        for phases in Dictionary(grouping: playbooks, by: { summaries[$0].campaign.name }).values {
            let starts = phases.map { (summaries[$0].campaign.firstEntryAt ?? Int64.min, $0) }.sorted(by: <)
            let laterStarts: [Int64] = starts.dropFirst().map { $0.0 }
            let bounds = [Int64.min] + laterStarts + [Int64.max]
            for (number, (_, index)) in starts.enumerated() {
                let name = summaries[index].campaign.name
                summaries[index].campaign.skipped = try store.skips(of: name, in: bounds[number]..<bounds[number + 1])
            }
        }
        return summaries
    }

    /// Creates an empty summary for a playbook phase that no customer has entered yet.
    package init(_ playbook: PlaybookSource, _ economics: CampaignEconomics) {
        campaign = Campaign(name: playbook.name, kind: .playbook, phase: playbook.phase, window: playbook.window)
        campaign.shares = Assignment.shares(
            holdout: Double(playbook.holdout) / Double(Assignment.buckets),
            weights: playbook.arms.map { ($0.name, Double($0.weight)) })
        campaign.groups = campaign.shares.mapValues { _ in CampaignGroup() }
        campaign.economics = economics
    }

    private init(_ record: CampaignRecord, _ store: CampaignStore, defaultMargin: Double) throws(DatabaseFailure) {
        func costs(_ stored: CampaignRecord.Costs) -> CampaignEconomics.Costs {
            .init(perCustomer: stored.perCustomer, perOrder: stored.perOrder)
        }
        var campaign = Campaign(
            name: record.name, kind: .init(rawValue: record.kind.rawValue) ?? .external,
            phase: record.phase.isEmpty ? nil : record.phase, window: record.window)
        campaign.shares = record.shares
        campaign.economics.margin = record.margin ?? defaultMargin
        campaign.lacksCosts = record.kind == .playbook && record.margin == nil
        campaign.economics.spendLimit = record.spendLimit
        campaign.economics.costs = record.armCosts.mapValues(costs)
        campaign.economics.defaultCosts = costs(record.costs)

        var tallies = record.shares.mapValues { _ in Tally() }
        try store.forEachMember(of: record) { member in
            tallies[member.arm, default: Tally()].add(member, limit: record.spendLimit)
            campaign.firstEntryAt = min(campaign.firstEntryAt ?? .max, member.enteredAt)
            campaign.lastEntryAt = max(campaign.lastEntryAt ?? .min, member.enteredAt)
            guard member.outcome == nil else { return }
            let dueAt = member.enteredAt + record.window + Campaign.measuringDelay
            campaign.nextResultAt = min(campaign.nextResultAt ?? .max, dueAt)
        }

        let hasHoldout = tallies[Assignment.holdoutName] != nil
        var unmeasurable = 0
        for (arm, tally) in tallies {
            var group = tally.group
            unmeasurable += tally.withoutOutcome
            // A before-and-after comparison needs each customer's orders from both before and after they entered. A
            // holdout comparison needs only the later orders.
            for (rung, sums) in tally.withoutBefore {
                if hasHoldout {
                    group.outcomes[rung, default: OutcomeSums()].add(sums)
                } else {
                    unmeasurable += sums.customers
                }
            }
            // `rfmd deliver` counts a delivery each time a customer enters, but the results count only a customer's
            // first entry. So its count is capped at the number of members.
            let reported = [record.delivered[arm].map { min($0, group.entered) }, tally.sent > 0 ? tally.sent : nil]
            if arm != Assignment.holdoutName { group.delivered = reported.compactMap(\.self).max() }
            group.isDeliveredPartial = record.delivered[arm] == nil
            campaign.groups[arm] = group
        }
        (self.campaign, self.unmeasurable) = (campaign, unmeasurable)
        selection = record.selection
    }

    /// The running totals for one group.
    private struct Tally {
        var group = CampaignGroup()
        var sent = 0
        var withoutOutcome = 0
        /// The outcomes of members whose pre-entry orders are unknown, keyed by the rung (segment) that they had when
        /// they entered.
        var withoutBefore: [String: OutcomeSums] = [:]

        mutating func add(_ member: CampaignStore.MemberRow, limit: Int64?) {
            group.entered += 1
            if member.has(.sent) { sent += 1 }
            if member.has(.opened) { group.opened += 1 }
            if member.has(.clicked) { group.clicked += 1 }
            if member.has(.unsubscribed) { group.unsubscribed += 1 }
            guard let outcome = member.outcome else { return }
            guard let after = outcome.after else {
                withoutOutcome += 1
                return
            }
            guard let before = outcome.before else {
                return withoutBefore[member.rung, default: OutcomeSums()]
                    .add(orders: after.orders, spend: after.spend, limit: limit)
            }
            group.outcomes[member.rung, default: OutcomeSums()]
                .add(orders: after.orders, spend: after.spend, limit: limit)
            group.before.add(orders: before.orders, spend: before.spend, limit: limit)
        }
    }
}
