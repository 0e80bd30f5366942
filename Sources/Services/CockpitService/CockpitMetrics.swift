// The Prometheus metrics of the cockpit (rfmd's web UI and query server), as in docs/reference/metrics.md. The
// names are a public interface that alerts rely on. Most values come from the followers, the threads that keep a
// read-only copy of the daemon's state.
import Hosting
import Processes
import Telemetry
import Worker

struct CockpitMetrics {
    var followers: [FollowerStatus]
    var requestDurations: DurationHistogram
    /// The memory limit of this process, in bytes.
    var memoryLimit: Int

    var text: String {
        let shards = followers.flatMap(\.shards).sorted { $0.index < $1.index }
        func perShard(_ value: (FollowerStatus.Shard) -> Double?) -> [(labels: [(String, String)], value: Double)] {
            shards.compactMap { shard in value(shard).map { ([("shard", String(shard.index))], $0) } }
        }
        var metrics = MetricsText()
        metrics.add(
            "rfmd_cockpit_build_info", .gauge, "The version of this program.", [([("version", programVersion)], 1)])
        metrics.add(
            "rfmd_cockpit_shards", .gauge, "Number of daemon shards known to the cockpit.", Double(shards.count)
        )
        metrics.add(
            "rfmd_cockpit_shards_away", .gauge,
            "Shards that are unavailable. Their customers are missing from query results.",
            Double(shards.count { $0.problem != nil }))
        metrics.add(
            "rfmd_cockpit_behind_seconds", .gauge,
            "How far a shard is behind the daemon; absent while it is unavailable.",
            perShard { $0.lagMilliseconds.map { Double($0) / 1_000 } })
        metrics.add(
            "rfmd_cockpit_customers", .gauge, "Customers that can be queried in a shard.",
            perShard { Double($0.customers) })
        metrics.add(
            "rfmd_cockpit_batches_compared_total", .counter, "Replayed batches whose digest matched the daemon's.",
            Double(followers.reduce(0) { $0 + $1.verifiedBatches }))
        metrics.add(
            "rfmd_cockpit_defects_total", .counter, "Replayed batches whose digest did not match the daemon's.",
            Double(followers.reduce(0) { $0 + $1.mismatches }))
        metrics.add(
            "rfmd_cockpit_brokers_reachable", .gauge, "1 if the brokers can be reached.",
            !followers.isEmpty && followers.allSatisfy { $0.connectionProblem == nil } ? 1 : 0)
        metrics.add(
            "rfmd_cockpit_question_duration_seconds",
            "Time to respond to an API request. For a streamed response, the time until it starts.",
            requestDurations)
        metrics.add(
            "rfmd_cockpit_memory_limit_bytes", .gauge, "Memory limit of this process.", Double(memoryLimit))
        ProcessMetrics.now().add(to: &metrics)
        return metrics.text
    }
}
