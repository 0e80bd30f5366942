// Computes and checks the topic settings that make Kafka delete all of an erased customer's records within the
// `erasure.within` deadline.
import Codec
import Intake
import Model
import Settings
import TextIO
import Worker

extension OutputTopics {
    /// The topics in which no customer id ever appears.
    var withoutIDs: [String] { [journal, versions, erased, health, deliveries] }
}

package struct ErasureRetention: Sendable {
    private let policy: ErasurePolicy
    private let outputs: OutputTopics
    private let bootstrap: String
    /// How long a record stays in the intake's output topic, or among the copies of snapshots, in ms. Those topics have
    /// unlimited retention, and rfmd trims them. This delay covers the time until rfmd has deleted the record and has
    /// written another, which lets the broker close the segment.
    private let trimDelay: Int64
    private let trimmedTopics: [String]

    /// Returns nil if `erasure` is not configured.
    package init?(_ configuration: Configuration) {
        guard let policy = configuration.erasure else { return nil }
        let snapshots = configuration.settings.snapshots
        self.policy = policy
        outputs = configuration.outputs
        bootstrap = configuration.settings.kafka.bootstrap
        trimmedTopics = [outputs.events] + (snapshots.isInKafka ? [outputs.snapshots] : [])
        trimDelay = Int64(snapshots.generations + 3) * max(policy.period, snapshots.interval)
    }

    /// How long a topic that is neither compacted nor trimmed keeps its records, in ms.
    private var recordRetention: Int64 { min(14 * CivilTime.millisecondsPerDay, policy.within / 2) }

    /// The name does not decide, because an input may have the name of the profiles while those are off.
    private func isCompacted(_ configuration: [String: String]) -> Bool { configuration["cleanup.policy"] == "compact" }

    /// Returns the settings for one of rfmd's own topics. The result is empty for topics that hold no ids.
    private func settings(of topic: String, _ configuration: [String: String]) -> [(String, String)] {
        if outputs.withoutIDs.contains(topic) { return [] }
        let (period, day) = (policy.period, CivilTime.millisecondsPerDay)
        var values: [(String, Int64)] = [("segment.ms", topic == outputs.intake ? min(period, 3_600_000) : period)]
        if isCompacted(configuration) {
            values.append(("max.compaction.lag.ms", period))
            values.append(("delete.retention.ms", min(period, day)))
        } else if !trimmedTopics.contains(topic) {
            values.append(("retention.ms", recordRetention))
        }
        values.append(("file.delete.delay.ms", min(period, 60_000)))
        return values.map { ($0.0, String($0.1)) }
    }

    package func applied(to topic: TopicSpecification) -> TopicSpecification {
        let added = settings(of: topic.name, Dictionary(topic.configuration) { $1 })
        var result = topic
        result.configuration = topic.configuration.filter { old in !added.contains { $0.0 == old.0 } } + added
        return result
    }

    /// Returns an error message if any existing topic would keep an erased id for too long. `configurations` maps topic
    /// names to their configurations.
    package func problem(_ configurations: [String: [String: String]]) -> String? {
        if let intake = configurations[outputs.intake], intake["max.compaction.lag.ms"] == nil {
            return "the brokers do not support max.compaction.lag.ms, so '\(outputs.intake)' could keep an erased id "
                + "for ever: erasure needs brokers that have this setting (docs/operate/kafka.md)"
        }
        let topics = configurations.filter { keepsTooLong($0.key, $0.value) }.keys.sorted()
        if topics.isEmpty { return nil }
        let commands = topics.map { topic -> String in
            // A managed service may reject the whole command for a setting that it fixes, even at the same value.
            let changed = settings(of: topic, configurations[topic] ?? [:])
                .filter { configurations[topic]?[$0.0] != $0.1 }
            let values = changed.map { "\($0.0)=\($0.1)" }.joined(separator: ",")
            return "kafka-configs.sh --bootstrap-server \(ShellText.word(bootstrap)) --alter --entity-type topics "
                + "--entity-name \(topic) --add-config \(values)"
        }
        let names = topics.map { "'\($0)'" }.joined(separator: ", ")
        return "\(names) would keep an erased id for longer than erasure.within. Raise that setting, or run: "
            + commands.joined(separator: " && ")
    }

    /// Returns a warning if Redpanda uploads a compacted topic that holds ids. This is no refusal, because the
    /// outcome depends on the version of Tiered Storage, and on whether the cluster has it enabled.
    package func tieringWarning(_ configurations: [String: [String: String]]) -> String? {
        let uploaded = configurations.filter { isCompacted($0.value) && $0.value["redpanda.remote.write"] == "true" }
        guard let topic = uploaded.keys.sorted().first(where: { !outputs.withoutIDs.contains($0) }) else { return nil }
        return "'\(topic)' has redpanda.remote.write=true, so erased ids can stay in object storage, where "
            + "compaction may not reach them: turn Tiered Storage off for this topic"
    }

    private func keepsTooLong(_ topic: String, _ configuration: [String: String]) -> Bool {
        if outputs.withoutIDs.contains(topic) { return false }
        func limit(_ key: String) -> Int64 {
            guard let value = Int64(configuration[key] ?? ""), value >= 0 else { return .max }
            return value
        }
        if topic == outputs.intake { return limit("max.compaction.lag.ms") > policy.within / 2 }
        if isCompacted(configuration) {
            // The tombstone names the id too, and only a second compaction removes it.
            return max(limit("max.compaction.lag.ms"), limit("delete.retention.ms")) > policy.within / 5
        }
        let kept = trimmedTopics.contains(topic) ? trimDelay : limit("retention.ms")
        return limit("segment.ms") > policy.within - kept
    }
}
