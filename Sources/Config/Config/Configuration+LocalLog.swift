// The embedded log of a configuration. Its inputs are rfmd's own topics too, so rfmd creates them and sets their retention.
import Intake
import LocalLog
import Settings
import TextIO
import Worker

extension Configuration {
    /// Nil on Kafka.
    package func localLog(instance: String? = nil) -> LocalLog? {
        settings.data.map {
            LocalLog(
                folder: $0.value, group: settings.kafka.group, instance: instance ?? self.instance,
                restoreCommand: restoreCommand)
        }
    }

    /// It names the file, because the default file of `rfmd serve` is not that of the other commands.
    private var restoreCommand: String? {
        settings.files.location.map { ShellText.line(["rfmd", "restore", "--config", $0]) }
    }

    /// The setting that keeps retention away from the records that the intake has not read.
    private var awaitsIntake: (String, String) { (TopicSetting.awaitedGroup, settings.kafka.intakeGroup) }

    /// The partition count of a new log. More partitions than workers would only cost memory.
    package var defaultLocalPartitions: Int32 { Int32(settings.partitions ?? settings.workers) }

    /// Creates the log and its inputs, unless they exist. Does nothing on Kafka.
    package func prepareDataFolder() throws(TransportFailure) {
        guard let log = localLog() else { return }
        try log.create()
        let counts = try log.topics()
        let shards = (directInputs + [outputs.journal]).compactMap { counts[$0] }.first ?? defaultLocalPartitions
        try log.admin().create(localInputs(directPartitions: shards).filter { counts[$0.name] == nil })
    }

    /// Gives the log's existing topics the settings of this configuration. `own` are the topics that rfmd writes. The
    /// sweeper obeys at once, so only the process that holds the log may call this.
    package func applyTopicSettings(own: [TopicSpecification]) throws(TransportFailure) {
        guard let log = localLog() else { return }
        let stored = try log.settings()
        var topics = (localInputs(directPartitions: 1) + own).filter { stored[$0.name] != nil }
        if let retention = ErasureRetention(self) {
            let inUse = topics.map(\.name) + [outputs.alerts]
            // Nobody reads or overwrites the topics that are no longer in use, so only time can remove their ids.
            for (name, var settings) in stored
            where !inUse.contains(name) && settings[TopicSetting.holdsNoIDs] == nil {
                settings[TopicSetting.awaitedGroup] = nil
                if name != outputs.profiles { settings["cleanup.policy"] = "delete" }
                let former = TopicSpecification(name: name, partitions: 1, configuration: settings.map { ($0, $1) })
                topics.append(retention.applied(to: former))
            }
        }
        try log.declare(topics)
    }

    /// Adds the settings that only the embedded log has to a topic that rfmd writes.
    package func withLocalSettings(_ topic: TopicSpecification) -> TopicSpecification {
        var topic = topic
        if [outputs.requests, outputs.relay].contains(topic.name) { topic.configuration.append(awaitsIntake) }
        if outputs.withoutIDs.contains(topic.name) { topic.configuration.append((TopicSetting.holdsNoIDs, "true")) }
        return topic
    }

    private func localInputs(directPartitions: Int32) -> [TopicSpecification] {
        (directInputs.map { ($0, directPartitions) } + inputSources.map { ($0.topic, 1) }).map { name, partitions in
            var input = TopicSpecification(input: name, partitions: partitions, ErasureRetention(self))
            input.configuration.append(awaitsIntake)
            return input
        }
    }

    /// The largest record that an input accepts, in bytes. It leaves room around the largest webhook.
    package static let maxLocalRecordBytes = 4 << 20
}

extension TopicSpecification {
    /// An input that rfmd creates. It keeps its records for ever, so that a recount can read them again, unless erasure
    /// forbids that.
    package init(input name: String, partitions: Int32, _ retention: ErasureRetention?) {
        let settings = [
            ("cleanup.policy", "delete"), ("retention.ms", "-1"),
            ("max.message.bytes", String(Configuration.maxLocalRecordBytes)),
        ]
        self.init(name: name, partitions: partitions, configuration: settings)
        if let retention { self = retention.applied(to: self) }
    }
}
