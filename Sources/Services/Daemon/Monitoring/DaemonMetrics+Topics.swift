// The daemon's Prometheus metrics for records read and events emitted. Record metrics are labelled by topic, and event
// metrics by type, tier or severity (docs/development/decisions/0039).
import Codec
import Model
import Rules
import Telemetry
import Worker

/// Sums grouped by label values.
private struct Series {
    private let labels: [String]
    private var sums: [[String]: Double] = [:]

    /// Creates the series in `known` with a value of 0, because Prometheus does not count the first value of a series
    /// as an increase.
    init(_ labels: String..., known: [[String]] = []) {
        self.labels = labels
        for values in known { sums[values] = 0 }
    }

    mutating func add(_ count: some BinaryInteger, to values: String...) { sums[values, default: 0] += Double(count) }

    var samples: [(labels: [(String, String)], value: Double)] {
        sums.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { (Array(zip(labels, $0.key)), $0.value) }
    }
}

extension DaemonMetrics {
    /// The label value for "not applicable". It is used as the type of a record that is not an event, and as a new
    /// customer's previous tier.
    private static let none = "none"
    private static let sink = "kafka"

    /// The intake is the mapping and repartition stage. Records that pass through it are counted only when a worker
    /// reads the intake's output, so that nothing is counted twice.
    var countsByTopic: [String: TopicRecordCounts] {
        var topics = Dictionary(lags.map { ($0.partition.topic, TopicRecordCounts()) }) { $1 }
        topics.add(intake?.intake?.unused ?? [:])
        for worker in workers { topics.add(worker.topics) }
        return topics
    }

    func addInputs(to metrics: inout MetricsText) {
        let lags = lags
        let topics = countsByTopic
        var (received, rejected) = (Series("topic", "type"), Series("topic", "reason"))
        let isRead: [Mapping.Kind: Bool] = [
            .profile: !settings.schema.attributes.isEmpty, .feedback: settings.readsFeedback, .erase: false,
        ]
        for (topic, counts) in topics {
            for kind in Mapping.Kind.allCases where isRead[kind] != false || counts[kind] > 0 {
                received.add(counts[kind], to: topic, kind.name)
            }
            received.add(counts.records.skipped + counts.records.rejected, to: topic, DaemonMetrics.none)
            for reason in RejectionReason.allCases { rejected.add(counts.records[reason], to: topic, reason.name) }
        }
        metrics.add("rfmd_events_received_total", .counter, "Records that were read.", received.samples)
        metrics.add("rfmd_events_rejected_total", .counter, "Records that were rejected.", rejected.samples)
        metrics.add(
            "rfmd_events_duplicate_total", .counter, "Records that were duplicates.", Double(topics.total.duplicates))
        metrics.add("rfmd_events_skipped_total", .counter, "Records that were skipped.", Double(topics.total.skipped))
        if !settings.schema.isEmpty {
            metrics.add(
                "rfmd_portrait_values_dropped_total", .counter,
                "Attribute and dimension values that could not be used or stored.",
                Double(workers.reduce(0) { $0 + $1.totals.droppedPortraitValues }))
        }

        func add(_ name: String, _ help: String, _ value: (PartitionLag) -> Double?) {
            let samples = lags.compactMap { lag in
                value(lag).map {
                    ([("topic", lag.partition.topic), ("partition", String(lag.partition.partition))], $0)
                }
            }
            metrics.add(name, .gauge, help, samples)
        }
        add("rfmd_kafka_consumer_lag", "Consumer lag of a partition in records; absent while unknown.") {
            Double($0.records)
        }
        add("rfmd_kafka_consumer_lag_seconds", "Age of the oldest unprocessed record in a partition.") {
            seconds(lag: $0.records, since: $0.since)
        }
    }

    /// The lag of every input partition. If no record has been fetched from a partition, the age of its oldest record
    /// is unknown, so the age reported by the partition's reader is used instead. That reader is the intake or a shard
    /// (one partition's customer state).
    private var lags: [PartitionLag] {
        var readers = workers.flatMap(\.shards).sorted { $0.index < $1.index }.map { ($0.inputs, $0.waitingSince) }
        if let intake = intake?.intake, intake.isLocal {
            readers.append((intake.sources, intake.oldestPendingTimestamp))
        }
        return readers.flatMap { lags, since in
            lags.map {
                var lag = $0
                lag.since = lag.since ?? since
                return lag
            }
        }
    }

    func addOutputs(to metrics: inout MetricsText) {
        let totals = StatusLine.sum(workers + [intake].compactMap(\.self)).1
        let shards = workers.flatMap(\.shards)
        var customers = Series("tier")
        for (tier, count) in shards.flatMap({ $0.tiers ?? [:] }) { customers.add(count, to: tier) }
        // Omit the metric until every shard has its counts, because a partial sum would look as if customers had left.
        if shards.allSatisfy({ $0.tiers != nil }) {
            metrics.add("rfmd_tier_customers", .gauge, "Customers in this process, by tier.", customers.samples)
        }

        let tiers = Set(shards.flatMap { ($0.tiers ?? [:]).keys })
        let moves = tiers.flatMap { to in (tiers.subtracting([to]) + [DaemonMetrics.none]).map { [$0, to] } }
        var changes = Series("from", "to", known: moves)
        var warnings = Series("level", known: WarningSource.Severity.allCases.map { [$0.rawValue] })
        var emitted = Series("sink", "type")
        for (change, count) in totals.sent.events {
            emitted.add(count, to: DaemonMetrics.sink, change.type)
            switch change.kind {
            case .rungChanged:
                guard change.name == WorkerStatus.tierLadder else { break }
                changes.add(count, to: change.from.isEmpty ? DaemonMetrics.none : change.from, change.to)
            case .warningRaised: warnings.add(count, to: change.to)
            case .warningResolved, .downgradePending, .downgradeWithdrawn, .tagEntered, .tagLeft: break
            case .actionDue, .actionWithdrawn, .trialEntered, .trialSkipped, .feedback, .customerMerged,
                .customerErased:
                break
            }
        }
        var errors = Series("sink", "reason")
        for kind in TransportFailure.kinds { errors.add(totals.failures[kind] ?? 0, to: DaemonMetrics.sink, kind) }
        metrics.add("rfmd_emitted_events_total", .counter, "Events that were emitted.", emitted.samples)
        metrics.add("rfmd_tier_changes_total", .counter, "Tier changes that were emitted.", changes.samples)
        metrics.add("rfmd_churn_warnings_total", .counter, "Raised warnings that were emitted.", warnings.samples)
        metrics.add("rfmd_emission_errors_total", .counter, "Failed worker transactions.", errors.samples)
        metrics.add(
            "rfmd_dlq_records_total", .counter, "Dead letters that were written, including the intake's.",
            byReason { totals.sent.deadLetters[$0] ?? 0 })
        addPlaybooks(totals.sent, to: &metrics)
    }

    /// Adds the metrics of the playbooks. A playbook is an automated campaign. It assigns each customer who enters it
    /// to one of its arms (variants) or to its holdout (control group).
    private func addPlaybooks(_ sent: SentCounts, to metrics: inout MetricsText) {
        func known(_ values: (PlaybookSource) -> [String]) -> [[String]] {
            settings.playbooks.flatMap { playbook in values(playbook).map { [playbook.name, $0] } }
        }
        let withdrawals: [PlaybookReason] = [.removed, .ordered, .ended, .consent]
        let groups = known { $0.arms.map(\.name) + ($0.holdout > 0 ? [Assignment.holdoutName] : []) }
        var entries = Series("playbook", "arm", known: groups)
        var skips = Series("playbook", "reason", known: known { _ in PlaybookReason.allCases.map(\.rawValue) })
        var due = Series("playbook", "arm", known: known { $0.arms.map(\.name) })
        var withdrawn = Series("playbook", "reason", known: known { _ in withdrawals.map(\.rawValue) })
        for (change, count) in sent.events {
            switch change.kind {
            case .trialEntered: entries.add(count, to: change.name, change.to)
            case .trialSkipped: skips.add(count, to: change.name, change.from)
            case .actionDue: due.add(count, to: change.name, change.to)
            case .actionWithdrawn: withdrawn.add(count, to: change.name, change.from)
            default: break
            }
        }
        metrics.add(
            "rfmd_playbook_entries_total", .counter, "Times that a customer entered a campaign.", entries.samples)
        metrics.add("rfmd_playbook_skips_total", .counter, "Triggers that led to no entry.", skips.samples)
        metrics.add("rfmd_actions_due_total", .counter, "Actions that were emitted.", due.samples)
        metrics.add("rfmd_actions_withdrawn_total", .counter, "Actions that were withdrawn.", withdrawn.samples)
    }
}
