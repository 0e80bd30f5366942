// Scans the customers for the change in revenue that opens the overview and the monthly report.
import Engine
import Reporting
import Rules
import Worker

extension Cockpit {
    /// Returns the change in sales before refunds, or nil unless it takes the place of the change in revenue.
    func salesChange(_ aggregates: CustomerAggregates, _ periods: PeriodPair, _ guests: GuestRevenue? = nil)
        throws(Problem) -> RevenueChange?
    {
        guard aggregates.days.awaitsRefunds(periods.days), aggregates.days.sales(periods.earlier) != nil else {
            return nil
        }
        var periods = periods
        periods.isBeforeRefunds = true
        return try revenueChange(aggregates, periods, guests)
    }

    /// Returns the change among the customers of `aggregates`, or nil unless every order of both periods is known.
    func revenueChange(_ aggregates: CustomerAggregates, _ periods: PeriodPair, _ guests: GuestRevenue? = nil)
        throws(Problem) -> RevenueChange?
    {
        guard let now = aggregates.days.totals(periods.days), let before = aggregates.days.totals(periods.earlier),
            before.revenue > 0 || periods.isBeforeRefunds,
            aggregates.metadata.respondingShards == aggregates.metadata.shardCount
        else { return nil }
        // Both periods are over, so a new scan is needed at once only if a late order or a refund changed their totals.
        let refunds = [periods.days, periods.earlier].map(aggregates.days.refunds)
        let key =
            "\(aggregates.today) \(periods) \(now) \(before) \(refunds) \(aggregates.days.hasManyRefunds) \(aggregates.filter?.condition ?? "")"
        // A customer who has since been erased or merged must not be named.
        func isCurrent(_ cached: RevenueChange?) -> Bool {
            let ids = cached?.customerIDs ?? []
            return shards.existing(ids, onlyContactable: false).count == ids.count
        }
        var change = try aggregatesCache.changes.value(key, requiresFresh: true, isCurrent: isCurrent) {
            () throws(Problem) in
            let display = try displayFit()
            return RevenueChange(aggregates, periods) { count(into: $0, aggregates, display) }
        }
        change?.guests = guests
        return change
    }

    /// Returns nil if a shard is missing, or has just changed to rules that do not fit `aggregates`.
    private func count(into empty: [OrderBreakdown], _ aggregates: CustomerAggregates, _ display: DisplayFit)
        -> [OrderBreakdown]?
    {
        let schema = aggregates.rules.schema
        let criteria = CustomerQuery(["where": aggregates.filter?.condition ?? ""])
        let result = try? shards.reduce { shard throws(Problem) -> [OrderBreakdown] in
            guard shard.engine.rules.schema == schema else { throw .rulesAreChanging }
            let selection = try Selection(criteria, shard, display)
            var partial = empty
            for ordinal in 0..<selection.reader.customerCount where selection.contains(ordinal) {
                for index in partial.indices { partial[index].count(ordinal, selection.reader) }
            }
            return partial
        } merge: { total, part in
            for index in total.indices { total[index].add(part[index]) }
        }
        return result?.metadata.unavailableShards == nil ? result?.total : nil
    }
}
