// The topics that rfmd creates for itself, and their settings. Besides the output and dead-letter topics, these are the
// journal, the rules versions topic, the intake's two topics, and the topics that `identity` and `erasure` need. The
// journal records each committed batch. The intake is the mapping and repartition stage.
import Codec
import Model
import Rules
import Settings
import Worker

extension Configuration {
    /// The ladders whose topics must exist. An edit can add a preset's ladder, and give any ladder a grace period.
    package var possibleLadders: [LadderSource] {
        guard settings.cockpit.allowsEditing else { return version.ladders }
        return editableLadders.map { LadderSource(name: $0, rungs: [], grace: 1) }
    }
}

extension Settings {
    /// The optional outputs through which the instances share their state, their health and their deliveries.
    var sharedOutputs: OptionalOutputs {
        [snapshots.isInKafka ? .snapshots : [], group == nil ? [] : .health, deliver.failsOver ? .deliveries : []]
    }
}

package struct OwnTopics {
    package let outputs: OutputTopics
    package let ladders: [LadderSource]
    package let optionalOutputs: OptionalOutputs
    /// Whether any input goes through the intake.
    package let hasIntake: Bool
    package var retention: ErasureRetention?

    /// The settings of a topic whose keys are overwritten every few seconds. They make compaction run frequently.
    private static let oftenCompacted = [
        ("message.timestamp.type", "LogAppendTime"), ("cleanup.policy", "compact"), ("segment.ms", "3600000"),
        ("segment.bytes", "16777216"), ("min.cleanable.dirty.ratio", "0.1"),
    ]

    package init(
        outputs: OutputTopics, ladders: [LadderSource], optionalOutputs: OptionalOutputs, hasIntake: Bool,
        retention: ErasureRetention?
    ) {
        self.outputs = outputs
        self.ladders = ladders
        self.optionalOutputs = optionalOutputs
        self.hasIntake = hasIntake
        self.retention = retention
    }

    /// Returns the topics to create. Every setting that `TopicPreparation.ownTopicProblem` checks is set explicitly, so
    /// that it does not depend on the brokers' defaults.
    package func specifications(
        partitions: Int32, maxInputMessageBytes: Int, _ brokers: [String: String]
    ) -> [TopicSpecification] {
        let baseSettings = [("message.timestamp.type", "LogAppendTime"), ("cleanup.policy", "delete")]
        let events = outputs.eventTopics(ladders: ladders, using: optionalOutputs).sorted()
        var topics = events.map { TopicSpecification(name: $0, partitions: partitions, configuration: baseSettings) }
        let unlimited = baseSettings + [("retention.ms", "-1"), ("retention.bytes", "-1")]
        let compacted = [baseSettings[0], ("cleanup.policy", "compact")]
        topics += [
            TopicSpecification(
                name: outputs.deadLetters, partitions: partitions,
                configuration: baseSettings + [
                    ("max.message.bytes", String(maxInputMessageBytes + Limits.deadLetterMarginBytes))
                ]),
            TopicSpecification(name: outputs.journal, partitions: partitions, configuration: unlimited),
            TopicSpecification(name: outputs.versions, partitions: 1, configuration: compacted),
        ]
        if hasIntake { topics += intakeTopics(partitions, brokers) }
        if !optionalOutputs.isDisjoint(with: [.identity, .erasure]) {
            topics.append(TopicSpecification(name: outputs.requests, partitions: 1, configuration: baseSettings))
        }
        if optionalOutputs.contains(.identity) {
            topics.append(TopicSpecification(name: outputs.relay, partitions: partitions, configuration: baseSettings))
        }
        if optionalOutputs.contains(.erasure) {
            topics.append(TopicSpecification(name: outputs.erased, partitions: 1, configuration: compacted))
        }
        if optionalOutputs.contains(.profiles) {
            topics.append(TopicSpecification(name: outputs.profiles, partitions: partitions, configuration: compacted))
        }
        if optionalOutputs.contains(.snapshots) {
            // Only whole segments leave the brokers' disks, and the default size is many times that of a copy.
            let settings = unlimited + [("segment.bytes", String(64 << 20))]
            topics.append(TopicSpecification(name: outputs.snapshots, partitions: partitions, configuration: settings))
        }
        if optionalOutputs.contains(.health) {
            topics.append(TopicSpecification(name: outputs.health, partitions: 1, configuration: Self.oftenCompacted))
        }
        if optionalOutputs.contains(.deliveries) { topics.append(Self.specification(ofDeliveries: outputs.deliveries)) }
        return topics.map { retention?.applied(to: $0) ?? $0 }
    }

    /// A sender creates this topic too, so that it need not wait for a daemon's restart.
    package static func specification(ofDeliveries topic: String) -> TopicSpecification {
        TopicSpecification(name: topic, partitions: 1, configuration: oftenCompacted)
    }

    private func intakeTopics(_ partitions: Int32, _ brokers: [String: String]) -> [TopicSpecification] {
        // Events keep the timestamps of their source records, which may be years old, so the timestamp bounds are
        // lifted. Brokers before 3.6 have a single bound for both directions, which is unlimited by default.
        let bounds = ["message.timestamp.before.max.ms", "message.timestamp.after.max.ms"].filter {
            brokers["log.\($0)"] != nil
        }
        return [
            TopicSpecification(
                name: outputs.events, partitions: partitions,
                configuration: [
                    ("message.timestamp.type", "CreateTime"), ("cleanup.policy", "delete"), ("retention.ms", "-1"),
                    ("retention.bytes", "-1"),
                ] + bounds.map { ($0, String(Int64.max)) }),
            TopicSpecification(name: outputs.intake, partitions: 1, configuration: Self.oftenCompacted),
        ]
    }
}
