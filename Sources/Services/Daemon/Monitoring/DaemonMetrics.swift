// The daemon's Prometheus metrics, as listed in docs/reference/metrics.md. The names are a public interface that
// dashboards and alerts rely on. A shard is the customer state of one partition, and the intake is the stage that maps
// source records and repartitions them by customer.
import Codec
import Config
import Engine
import Folders
import Hosting
import LocalLog
import Model
import Processes
import Reporting
import Rules
import Settings
import SnapshotStore
import Telemetry
import Threads
import Worker

struct DaemonMetrics {
    /// Values from the active configuration. Most are limits that other metrics are compared with.
    struct Settings: Sendable {
        /// The memory limit of this process, in bytes.
        var memoryLimit: Int
        /// `limits.bytes_per_shard`, or nil if it is not set.
        var bytesPerShard: Int?
        /// The snapshot interval in milliseconds.
        var snapshotIntervalMilliseconds: Int64
        var schema = PortraitSchema()
        var playbooks: [PlaybookSource] = []
        var readsFeedback = false
        var mergesCustomers = false
        var erasesCustomers = false
        var backups: BackupWatch?
        /// When the configuration was loaded, in milliseconds since the Unix epoch.
        var loadedAt = TrustedClock.systemClocks().real
        /// Whether a newer configuration was rejected.
        var lastReloadFailed = false
    }

    var workers: [WorkerStatus]
    var intake: WorkerStatus?
    /// The checks of /readyz that fail.
    var failedChecks: [String] = []
    var settings: Settings
    /// The status of the published fits, or nil if the rules do not need one. A fit is a churn model with population
    /// statistics.
    var fits: FitStatus?
    /// Nil if there are no playbooks.
    var areActionsPaused: Bool?
    var holdsEverything = false
    var edits: EditStatus?
    /// Nil on Kafka.
    var log: Sweeper.Status?
    var backups: BackupWatch.Status?
    /// Nil unless the state is kept in Kafka.
    var copies: TopicCopier.Status?
    /// The number of shards of all instances. It is nil on the embedded log, and until the brokers have responded.
    var groupShards: Int32?
    var unserved = UnservedShards.Finding()
    /// These two are nil without the key `services`, and until the brokers have responded.
    var rulesNumbers: (own: Int, newest: Int)?
    var group: GroupHealth?
    /// The problems that do not follow from the values above.
    var otherProblems: [HealthProblem] = []
    /// The wall-clock time in milliseconds since the Unix epoch. Intervals use the monotonic time below.
    var now = TrustedClock.systemClocks().real
    var monotonicNow = TrustedClock.monotonic()
    var usesWallClock = false

    var text: String {
        var metrics = MetricsText()
        metrics.add(
            "rfmd_build_info", .gauge, "The version of this program, and its engine number.",
            [([("version", programVersion), ("engine", String(Engine.revision))], 1)])
        metrics.add(
            "rfmd_ready", .gauge, "1 if /readyz reports that records are being processed.", failedChecks.isEmpty ? 1 : 0
        )
        status.problems.add(to: &metrics)
        metrics.add(
            "rfmd_config_last_reload_successful", .gauge, "0 if the last configuration reload was rejected.",
            settings.lastReloadFailed ? 0 : 1)
        metrics.add(
            "rfmd_config_last_reload_success_timestamp_seconds", .gauge,
            "When the active configuration was loaded.", Double(settings.loadedAt) / 1_000)
        addRecords(to: &metrics)
        addInputs(to: &metrics)
        addOutputs(to: &metrics)
        addRecoveries(to: &metrics)
        addShards(to: &metrics)
        addSnapshots(to: &metrics)
        addGroup(to: &metrics)
        backups?.add(to: &metrics)
        if let log {
            metrics.add("rfmd_log_bytes", .gauge, "Size of the embedded log's files.", Double(log.bytes))
            if let free = log.freeDiskBytes {
                metrics.add("rfmd_log_free_disk_bytes", .gauge, "Free space on the embedded log's disk.", Double(free))
            }
        }
        edits?.add(to: &metrics)
        fits?.add(to: &metrics)
        if let areActionsPaused {
            metrics.add("rfmd_actions_paused", .gauge, "1 if actions wait for 'rfmd resume'.", areActionsPaused ? 1 : 0)
        }
        if let intake { addIntake(intake, to: &metrics) }
        addIdentity(to: &metrics)
        metrics.add("rfmd_memory_limit_bytes", .gauge, "Memory limit of this process.", Double(settings.memoryLimit))
        ProcessMetrics.now().add(to: &metrics)
        return metrics.text
    }

    // MARK: Counts

    /// Returns a sample for every rejection reason, including those that have not occurred, so that the set of series
    /// never grows.
    func byReason(_ count: (RejectionReason) -> UInt64) -> [(labels: [(String, String)], value: Double)] {
        RejectionReason.allCases.map { ([("reason", $0.name)], Double(count($0))) }
    }

    private func addRecords(to metrics: inout MetricsText) {
        let (counts, totals) = StatusLine.sum(workers)
        metrics.add(
            "rfmd_records_total", .counter, "Records that shards have read, by result.",
            counts.byResult.map { ([("result", $0.result)], $0.count) })
        metrics.add(
            "rfmd_records_rejected_total", .counter, "Records that shards rejected, by reason.", byReason { counts[$0] }
        )
        metrics.add("rfmd_events_total", .counter, "Events that were emitted.", Double(totals.events))
        metrics.add("rfmd_dead_letters_total", .counter, "Dead letters that shards wrote.", Double(totals.deadLetters))
        metrics.add(
            "rfmd_deadlines_fired_total", .counter, "Customer re-evaluations triggered by a timer.",
            Double(totals.deadlines))
        metrics.add("rfmd_batches_total", .counter, "Batches that were committed.", Double(totals.batches))
        metrics.add(
            "rfmd_commit_duration_seconds", "Time from sealing a batch until its commit is confirmed.",
            totals.commits)
        metrics.add(
            "rfmd_event_lateness_seconds", "Delay between an event's time and the storing of its record.",
            totals.lateness)
        metrics.add(
            "rfmd_event_processing_duration_seconds",
            "Time from processing a batch's first record until its commit is confirmed.", totals.processing)
        metrics.add(
            "rfmd_emission_latency_seconds",
            "Time from storing a batch's oldest record until its events are committed.",
            totals.emissions)
    }

    private func addRecoveries(to metrics: inout MetricsText) {
        let totals = StatusLine.sum(workers).1
        metrics.add(
            "rfmd_recoveries_total", .counter, "Worker restarts from the last commit.",
            Double(totals.recoveries))
        if let longest = workers.compactMap(\.recoveryMilliseconds).max() {
            for name in ["rfmd_restore_duration_seconds", "rfmd_recovery_duration_seconds"] {
                metrics.add(
                    name, .gauge, "How long the last recovery took, until every shard was processing new records.",
                    Double(longest) / 1_000)
            }
        }
        metrics.add(
            "rfmd_kafka_rebalances_total", .counter, "Rebalances in which a worker received an assignment.",
            Double(totals.rebalances))
        metrics.add(
            "rfmd_snapshot_waits_total", .counter, "How often a worker waited for a slow snapshot.",
            Double(totals.snapshotWaits))
        metrics.add(
            "rfmd_brokers_reachable", .gauge, "1 if every worker can reach its brokers.",
            !workers.isEmpty && workers.allSatisfy { $0.connectionProblem == nil } ? 1 : 0)
    }

    // MARK: Shards

    private func add(
        _ name: String, _ help: String, to metrics: inout MetricsText, _ value: (WorkerStatus.Shard) -> Double?
    ) {
        let samples = workers.flatMap(\.shards).sorted { $0.index < $1.index }.compactMap { shard in
            value(shard).map { (labels: [("shard", String(shard.index))], value: $0) }
        }
        metrics.add(name, name.hasSuffix("_total") ? .counter : .gauge, help, samples)
    }

    private func addShards(to metrics: inout MetricsText) {
        metrics.add(
            "rfmd_shards", .gauge, "Shards assigned to this process.", Double(workers.flatMap(\.shards).count))
        if let groupShards {
            metrics.add("rfmd_group_shards", .gauge, "Shards of all instances together.", Double(groupShards))
            metrics.add(
                "rfmd_unserved_shards", .gauge, "Shards of other instances whose records are waiting in vain.",
                Double(unserved.shards.count))
            metrics.add(
                "rfmd_unserved_lag_records", .gauge,
                "Input records that wait for those shards; absent while nobody serves the intake.",
                unserved.lacksIntake ? [] : [([], Double(unserved.records))])
        }
        add("rfmd_customers", "Customers in a shard.", to: &metrics) { Double($0.customers) }
        add("rfmd_visitors", "Anonymous visitors in a shard.", to: &metrics) { Double($0.visitors) }
        add("rfmd_dropped_visits_total", "Visitors' events that a full shard dropped.", to: &metrics) {
            Double($0.droppedVisits)
        }
        add("rfmd_timers_pending", "Customers in a shard with a pending timer.", to: &metrics) { Double($0.deadlines) }
        add("rfmd_state_bytes", "Memory used by a shard's state.", to: &metrics) { Double($0.stateBytes) }
        if let limit = settings.bytesPerShard {
            metrics.add(
                "rfmd_state_limit_bytes", .gauge, "Memory limit for a shard's state (limits.bytes_per_shard).",
                Double(limit))
        }
        add(
            "rfmd_lag_records",
            "Input records that a shard has not committed yet; absent while unknown.", to: &metrics
        ) { $0.lag.map { Double($0) } }
        add(
            "rfmd_lag_seconds", "Age of a shard's oldest uncommitted record; 0 if there is none, absent while unknown.",
            to: &metrics
        ) { shard in shard.lag.flatMap { seconds(lag: $0, since: shard.waitingSince) } }
        add("rfmd_clock_timestamp_seconds", "Time up to which a shard has evaluated its customers.", to: &metrics) {
            $0.clock.map { Double($0) / 1_000 }
        }
        add(
            "rfmd_orders_known_until_timestamp_seconds",
            "Time at which the order files end; absent unless orders come only from files.", to: &metrics
        ) { $0.ordersKnownUntil.map { Double($0) / 1_000 } }
    }

    func seconds(lag: Int64, since: Int64?) -> Double? {
        lag == 0 ? 0 : since.map { Double(max(0, now - $0)) / 1_000 }
    }

    private func addSnapshots(to metrics: inout MetricsText) {
        add(
            "rfmd_snapshot_last_success_timestamp_seconds",
            "When this process wrote the last snapshot of a shard; absent before the first.", to: &metrics
        ) { $0.snapshot.map { Double(now - (monotonicNow - $0.writtenAt)) / 1_000 } }
        add("rfmd_snapshot_size_bytes", "Size of a shard's last snapshot.", to: &metrics) {
            $0.snapshot.map { Double($0.bytes) }
        }
        add("rfmd_snapshot_duration_seconds", "Time taken to write a shard's last snapshot.", to: &metrics) {
            $0.snapshot.map { Double($0.milliseconds) / 1_000 }
        }
        add(
            "rfmd_snapshot_unsaved_seconds",
            "Age of a shard's oldest commit that is not in a snapshot; 0 if the newest snapshot is up to date.",
            to: &metrics
        ) { Double($0.unsavedSince.map { max(0, monotonicNow - $0) } ?? 0) / 1_000 }
        metrics.add(
            "rfmd_snapshot_interval_seconds", .gauge, "How often snapshots are written (snapshots.every).",
            Double(settings.snapshotIntervalMilliseconds) / 1_000)
        metrics.add(
            "rfmd_snapshot_failures_total", .counter, "Snapshots that could not be written.",
            Double(StatusLine.sum(workers).1.snapshotFailures))
        guard let copies else { return }
        metrics.add(
            "rfmd_snapshot_copies_total", .counter, "Snapshots that were copied to Kafka.", Double(copies.copies))
        metrics.add(
            "rfmd_snapshot_copy_failures_total", .counter, "Attempts to copy a snapshot to Kafka that failed.",
            Double(copies.failures))
    }

    // MARK: The group

    private func addGroup(to metrics: inout MetricsText) {
        if let group {
            metrics.add(
                "rfmd_group_problems", .gauge,
                "The problems of the group as such, which no service reports about itself.",
                group.problems.countsByKind)
        }
        guard let rulesNumbers else { return }
        add("rfmd_rules_number", "The number of the rules that are in force in a shard.", to: &metrics) {
            $0.rulesNumber.map(Double.init)
        }
        metrics.add(
            "rfmd_file_rules_number", .gauge, "The number of the rules in this instance's file.",
            Double(rulesNumbers.own))
        metrics.add(
            "rfmd_newest_rules_number", .gauge, "The highest number that the group has given to any rules.",
            Double(rulesNumbers.newest))
    }

    // MARK: The intake

    private func addIntake(_ status: WorkerStatus, to metrics: inout MetricsText) {
        let intake = status.intake ?? IntakeStatus()
        let unused = intake.unused.total
        metrics.add("rfmd_intake_here", .gauge, "1 if this process runs the intake.", intake.isLocal ? 1 : 0)
        metrics.add(
            "rfmd_intake_records_total", .counter, "Source records that the intake has read, by result.",
            [
                ([("result", "used")], Double(intake.used)), ([("result", "skipped")], Double(unused.skipped)),
                ([("result", "rejected")], Double(unused.rejected)),
            ])
        metrics.add(
            "rfmd_intake_records_rejected_total", .counter, "Source records that the intake rejected, by reason.",
            byReason { unused[$0] })
        metrics.add(
            "rfmd_intake_events_total", .counter, "Events that the intake produced from source records.",
            Double(intake.events))
        guard intake.isLocal else { return }
        SourcesReport(intake)?.add(to: &metrics)
        metrics.add(
            "rfmd_intake_waits", .gauge, "1 if the intake is blocked by a record that it cannot read yet.",
            intake.problem == nil ? 0 : 1)
        if let lag = intake.lag {
            metrics.add("rfmd_intake_lag_records", .gauge, "Unprocessed records in the sources.", Double(lag))
            if let seconds = seconds(lag: lag, since: intake.oldestPendingTimestamp) {
                metrics.add("rfmd_intake_lag_seconds", .gauge, "Age of the oldest unprocessed source record.", seconds)
            }
        }
        if let watermark = intake.readUntil {
            metrics.add(
                "rfmd_intake_read_until_timestamp_seconds", .gauge, "When every source was last read to its end.",
                Double(watermark) / 1_000)
        }
    }
}

extension DaemonMetrics.Settings {
    init(_ configuration: Configuration) {
        self.init(
            memoryLimit: MemoryLimit.bytes(), bytesPerShard: configuration.version.limits.bytes,
            snapshotIntervalMilliseconds: configuration.settings.snapshots.interval,
            schema: configuration.version.schema, playbooks: configuration.version.playbooks,
            readsFeedback: configuration.version.contact.readsFeedback,
            mergesCustomers: configuration.version.mergesCustomers,
            erasesCustomers: configuration.version.erasesCustomers, backups: BackupWatch(configuration.settings))
    }
}
