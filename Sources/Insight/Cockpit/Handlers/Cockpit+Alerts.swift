// Measures the alerts for the thread that publishes them.
import History
import Reporting

extension Cockpit {
    /// Measures the alerts about sources, which need neither the shards nor the history.
    package func sourceReadings() -> AlertReadings {
        AlertReadings(readings: options.sources()?.readings(now: options.now()) ?? [])
    }

    /// Measures the alerts. Returns nil while the shards or the history are incomplete, because missing data could
    /// lower a value and wrongly resolve an alert. One alert reports that a newly fitted churn model is being held
    /// back. That alert has no reading until the published models have been read, which `hasLoadedFits` indicates.
    package func alertReadings(hasLoadedFits: Bool) throws(DatabaseFailure) -> AlertReadings? {
        guard let history, shards.isCaughtUp(within: 5_000), history.hasEvents(before: options.now() - 10_000),
            !reconstructor.isRunning, let aggregates = try? aggregatesCache.current(),
            aggregates.metadata.respondingShards == aggregates.metadata.shardCount,
            history.hasSavedCounts(on: aggregates.today)
        else { return nil }
        let recorded = try DailyAggregates(aggregates, history)
        guard let daily = try? alertAggregates(recorded) else { return nil }
        let readings = try Alerts(daily).readings
        // A reconstruction of the earlier history may have begun, or even ended, during the queries.
        guard !reconstructor.isRunning, history.hasSavedCounts(on: aggregates.today) else { return nil }
        return AlertReadings(
            readings: readings + (hasLoadedFits ? [Alerts.refit(heldBack: options.heldBackRefit())] : []))
    }
}
