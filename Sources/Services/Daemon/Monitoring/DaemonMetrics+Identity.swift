// The daemon's Prometheus metrics for merges and erasures. Each metric is exported only if its feature is configured.
import Intake
import Telemetry
import Worker

extension DaemonMetrics {
    /// Adds the merge and erasure metrics. The gauges are reported only by the process that runs the intake (the
    /// mapping and repartition stage).
    func addIdentity(to metrics: inout MetricsText) {
        let status = intake?.intake ?? IntakeStatus()
        let counts = status.identity ?? CustomerRouter.Counts()
        if settings.mergesCustomers {
            metrics.add("rfmd_identity_merges_total", .counter, "Merge requests carried out.", Double(counts.merges))
            metrics.add(
                "rfmd_identity_links_total", .counter, "Links from an additional id to a customer, by result.",
                [([("result", "made")], Double(counts.links)), ([("result", "refused")], Double(counts.refusedLinks))])
            metrics.add(
                "rfmd_identity_moved_orders_total", .counter, "Orders that moved to another customer.",
                Double(counts.movedOrders))
        }
        if settings.mergesCustomers && status.isLocal {
            metrics.add("rfmd_identity_aliases", .gauge, "Ids that are aliases of another id.", Double(status.aliases))
            metrics.add("rfmd_identity_open_merges", .gauge, "Merges in progress.", Double(status.openMerges))
            metrics.add(
                "rfmd_identity_oldest_open_merge_seconds", .gauge, "Age of the oldest open merge; 0 if there is none.",
                Double(max(0, now - (status.oldestOpenMerge ?? now))) / 1_000)
        }
        guard settings.erasesCustomers else { return }
        metrics.add("rfmd_erasures_total", .counter, "Erase requests carried out.", Double(counts.erasures))
        metrics.add(
            "rfmd_erasure_dropped_events_total", .counter, "Mapped events dropped because they refer to an erased id.",
            Double(counts.droppedEvents))
        if status.isLocal {
            metrics.add("rfmd_erased_ids", .gauge, "Ids that have been erased.", Double(status.erasedIDs))
        }
    }
}
