// Counts the portraits (attributes, tags and purchases) of a selection of customers in a single scan of all shards.
import Codec
import Engine
import History
import Model
import Rules
import Worker

package struct PortraitScan {
    let criteria: CustomerQuery
    let candidates: Candidates
    let display: DisplayFit
    let parameters: [String: String]
    let isDisconnected: @Sendable () -> Bool
    let shop: CustomerAggregates

    package init(
        criteria: CustomerQuery, candidates: Candidates, display: DisplayFit, parameters: [String: String],
        isDisconnected: @escaping @Sendable () -> Bool, shop: CustomerAggregates
    ) {
        (self.criteria, self.candidates, self.display) = (criteria, candidates, display)
        (self.parameters, self.isDisconnected, self.shop) = (parameters, isDisconnected, shop)
    }

    private typealias Part = (counts: PortraitCounts, incomplete: Int, currency: String)

    package func run(_ shards: FollowedShards) throws(Problem) -> PortraitsReport {
        let (total, metadata) = try shards.reduce(scan) { total, part throws(Problem) in
            guard total.counts.layout == part.counts.layout else { throw .rulesAreChanging }
            total.counts.add(part.counts)
            total.incomplete += part.incomplete
        }
        return PortraitsReport(
            metadata: metadata, caveats: Caveats(display, readsModel: true, incompleteCustomers: total.incomplete),
            counts: total.counts, currency: total.currency, filter: criteria.source.condition,
            selectsOnBehaviour: criteria.source.condition.map(shop.rules.selectsOnBehaviour) == true)
    }

    /// Returns the days of the sales and of their comparison, if the request has a `period`.
    private func chosenPeriods() throws(Problem) -> PeriodPair? {
        let comparison = try Period.Comparison(parameter: parameters["compare"])
        guard let text = parameters["period"], !text.isEmpty else { return nil }
        let period = try Period(parameter: text, firstDay: shop.days.first, lastWholeDay: shop.lastWholeDay)
        guard shop.days.covers(period.days) else {
            throw .invalidParameter("period", text, "its orders are not all known")
        }
        // The report compares plain sums, so both periods need the same length.
        let end = period.days(comparedBy: comparison).upperBound
        return PeriodPair(period.days, earlier: DayRange(length: period.days.length, until: end))
    }

    private func scan(_ shard: ShardView) throws(Problem) -> Part {
        let layout = try PortraitLayout(parameters, shard.engine.rules, shop: shop)
        var criteria = criteria
        // Adding this window to the query lets the reader detect customers whose orders in the window are incomplete.
        criteria.source.values = ["orders(\(layout.days)d)"]
        let selection = try Selection(criteria, shard, display)
        let (reader, query) = (selection.reader, selection.reader.query)
        let scoringRules = display.rules(for: shard)
        let needsScorer = layout.region != nil && display.model != nil && scoringRules !== query.rules
        let scorer = needsScorer ? CustomerReader(shard, Query(against: scoringRules)) : nil
        let rungIndices = layout.ladder.map(query.rules.rungIndices) ?? []
        let onlyBuyers = layout.ladder.map(query.rules.basis) == .buyers
        var partial = PortraitCounts(layout, shop: shop, chosen: try chosenPeriods())
        let incomplete = try selection.forEach(of: candidates, isDisconnected) { ordinal, features in
            let isLeftOut = onlyBuyers && features.ordersTotal == 0
            if isLeftOut { partial.omitsProspects = true }
            let rungStringID = isLeftOut ? -1 : layout.ladder.map { Int(features.rungStringIDs[$0]) } ?? -1
            let risk = layout.region == nil ? nil : (scorer?.features(ordinal) ?? features).score(.churnRisk)
            partial.count(ordinal, reader, rung: rungStringID < 0 ? nil : rungIndices[rungStringID], risk: risk)
        }
        return (partial, incomplete, shard.version.money.currency)
    }
}
