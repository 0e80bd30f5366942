// Scans the customers for the change in revenue that opens the overview and the monthly report.
import Engine
import Reporting
import Rules
import Worker

extension Cockpit {
    /// Returns the change among the customers of `aggregates`, or nil unless every order of both periods is known.
    func revenueChange(_ aggregates: CustomerAggregates, _ days: DayRange, earlier: DayRange) throws(Problem)
        -> RevenueChange?
    {
        guard let now = aggregates.days.totals(days), let before = aggregates.days.totals(earlier), before.revenue > 0,
            aggregates.metadata.respondingShards == aggregates.metadata.shardCount
        else { return nil }
        // Both periods are over, so a new scan is needed at once only if a late order or a refund changed their totals.
        let key = "\(aggregates.today) \(days) \(earlier) \(now) \(before) \(aggregates.filter?.condition ?? "")"
        return try aggregatesCache.changes.value(key, requiresFresh: false) { () throws(Problem) in
            try breakdown(aggregates, days, earlier: earlier).flatMap { RevenueChange($0, aggregates) }
        }
    }

    /// Returns nil if a shard is missing, or has just changed to rules that do not fit `aggregates`.
    private func breakdown(_ aggregates: CustomerAggregates, _ days: DayRange, earlier: DayRange) throws(Problem)
        -> OrderBreakdown?
    {
        let (schema, display) = (aggregates.rules.schema, try displayFit())
        let criteria = CustomerQuery(["where": aggregates.filter?.condition ?? ""])
        let empty = OrderBreakdown(days, earlier: earlier, region: schema.regionField, schema)
        let result = try? shards.reduce { shard throws(Problem) -> OrderBreakdown in
            guard shard.engine.rules.schema == schema else { throw .rulesAreChanging }
            let selection = try Selection(criteria, shard, display)
            var partial = empty
            for ordinal in 0..<selection.reader.customerCount where selection.contains(ordinal) {
                partial.count(ordinal, selection.reader)
            }
            return partial
        } merge: {
            $0.add($1)
        }
        return result?.metadata.unavailableShards == nil ? result?.total : nil
    }
}
