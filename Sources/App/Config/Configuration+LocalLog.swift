// The embedded log of a configuration. Its inputs are rfmd's own topics too, so rfmd creates them and sets their retention.
import Codec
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
        resolvedPath(settings.file).map { ShellText.line(["rfmd", "restore", "--config", $0]) }
    }

    /// The setting that keeps retention away from the records that the intake has not read.
    package var awaitsIntake: (String, String) { (TopicSetting.awaitedGroup, settings.kafka.intakeGroup) }

    /// The partition count of a new log. More partitions than workers would only cost memory.
    package var defaultLocalPartitions: Int32 { Int32(settings.partitions ?? settings.workers) }

    /// Creates the log and its inputs, unless they exist. Does nothing on Kafka.
    ///
    /// An input keeps its records for ever, so that a recount can read them again. With erasure it must not, and neither
    /// must a former input, which nothing will read any more.
    package func prepareDataFolder() throws(TransportFailure) {
        guard let log = localLog() else { return }
        try log.create()
        let retention = ("retention.ms", String(ErasureRetention(self)?.recordRetention ?? -1))
        let inputSettings = [retention, awaitsIntake, ("max.message.bytes", String(Self.maxLocalRecordBytes))]
        let counts = try log.topics()
        let shards = (directInputs + [outputs.journal]).compactMap { counts[$0] }.first ?? defaultLocalPartitions
        var topics = directInputs.map { TopicSpecification(name: $0, partitions: shards, configuration: inputSettings) }
        topics += inputSources.map { TopicSpecification(name: $0.topic, partitions: 1, configuration: inputSettings) }
        if erasure != nil {
            let current = topics.map(\.name) + [outputs.requests, outputs.relay]
            let former = try log.settings().filter { $0.value[awaitsIntake.0] != nil && !current.contains($0.key) }
            topics += former.keys.map { TopicSpecification(name: $0, partitions: 1, configuration: [retention]) }
        }
        try log.declare(topics)
    }

    /// The largest record that an input accepts, in bytes. It leaves room around the largest webhook.
    package static let maxLocalRecordBytes = 4 << 20
}
