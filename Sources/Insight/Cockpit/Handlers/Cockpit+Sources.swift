// Chooses one source for all of a report's figures about a ladder, so that the report compares like with like.
import History
import Model
import Reporting
import Rules

extension Cockpit {
    /// Chooses each ladder's source for a report on `period` that looks back to the end of the day `first`. That is the
    /// record if the ladder had settled from its last break by then, and otherwise the restatement. Clicks and old
    /// orders cannot be replayed, so a report that needs them gets the record between two breaks.
    func comparable(
        _ daily: DailyAggregates, on period: DayRange, since first: Int64, waits: Bool = false
    ) throws(Problem) -> DailyAggregates {
        let aggregates = daily.aggregates
        // The history of files is one replay already.
        guard let history, !aggregates.days.hasArchive else { return daily }
        restater.forget(before: aggregates.today)
        let breaks = try Breaks(history.store, aggregates, AllShards(shards))
        var result = daily
        guard breaks.rules.rungNames == aggregates.rules.rungNames else {
            // The aggregates are from just before an edit.
            for ladder in aggregates.rules.ladders.indices { result.sources[ladder] = RungSource(log: nil) }
            return result
        }
        let oldestDay = aggregates.today - Int64(Limits.orderRetentionDays)
        let hasOrders = period.lowerBound > oldestDay && aggregates.days.opening <= aggregates.today
        var restated: RungSource?
        for ladder in aggregates.rules.ladders.indices {
            let canRestate = hasOrders && breaks.rules.basis(of: ladder) == .buyers
            var recorded = daily.recordedSource
            recorded.days = try readHistory { () throws(DatabaseFailure) in
                try breaks.settledDays(on: ladder, around: canRestate ? Int64.max : period.upperBound)
            }
            if canRestate, first < recorded.days.lowerBound {
                if restated == nil { restated = try restatedSource(of: aggregates, breaks.rules, waits: waits) }
                result.sources[ladder] = restated
            } else {
                result.sources[ladder] = recorded
            }
        }
        return result
    }

    /// Adds the sources of the alerts, which are about today whichever period is shown.
    func withAlertSources(_ daily: DailyAggregates) throws(Problem) -> DailyAggregates {
        guard daily.history != nil else { return daily }
        let (today, first) = (daily.aggregates.today, daily.aggregates.lastWholeDay - Alerts.lookbackDays)
        var result = daily
        result.alertSources = try comparable(daily, on: today...today, since: first).sources
        return result
    }

    private func restatedSource(
        of aggregates: CustomerAggregates, _ rules: Ruleset, waits: Bool
    ) throws(Problem) -> RungSource {
        guard let found = try restatement(under: rules, waits: waits) else { return RungSource(log: nil) }
        return RungSource(log: found.history, selection: try history(of: aggregates, in: found), restatement: found)
    }

    func restatement(under rules: Ruleset, waits: Bool) throws(Problem) -> Restatement? {
        guard let history else { return nil }
        let shop = try aggregatesCache.current()
        return restater.restatement(shop, rules, history, waits: waits || options.fitsOnDemand)
    }
}

extension Ruleset {
    fileprivate var rungNames: [[String]] { ladders.map { [$0.source.name] + $0.source.rungs.map(\.name) } }
}
