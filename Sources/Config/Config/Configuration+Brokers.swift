// Derives the clients, consumer groups and topic names from the configuration.
import KafkaTransport
import Settings
import TextIO
import Worker

extension Configuration {
    /// Receives librdkafka's log lines, each with its syslog level and facility.
    package typealias ClientLog = @Sendable (Int32, String, String) -> Void

    /// Returns the way to the topics. `instance` tells a command's clients from the daemon's. Without `onLog`, the
    /// clients print their errors.
    package func brokers(instance: String, onLog: ClientLog? = nil) -> any Brokers {
        if let log = localLog(instance: instance) { return log }
        let kafka = settings.kafka
        var options = ClientOptions(
            bootstrap: kafka.bootstrap, group: kafka.group, instance: instance,
            properties: kafka.properties.map { ($0.name, $0.value.value) },
            onLog: onLog ?? { level, _, text in if level <= 3 { printError("librdkafka: \(text)\n") } })
        options.maxRecordBytes = OutputMessage.maxBytes
        return options
    }
}

extension KafkaSettings {
    /// The intake's consumer group. It is separate, so that its rebalances do not disturb the workers.
    package var intakeGroup: String { group + intakeGroupSuffix }
}

private let intakeGroupSuffix = "-intake"

extension Brokers {
    /// The same brokers, as the intake's consumer group sees them.
    package var ofIntake: Self {
        var brokers = self
        brokers.group += intakeGroupSuffix
        return brokers
    }
}

extension OutputTopics {
    /// Takes the topic names from `settings`, and uses the default name for each one that is not set.
    package init(_ settings: [String: String], ladders: [String]) {
        var ladderTopics: [String: String] = [:]
        for ladder in ladders { ladderTopics[ladder] = settings[ladder] }
        self.init(
            ladders: ladderTopics, warnings: settings["warnings"] ?? "rfm.churn-warnings",
            deadLetters: settings["dead_letters"] ?? "rfm.dead-letters", journal: settings["journal"] ?? "rfm.journal",
            versions: settings["versions"] ?? "rfm.versions")
        if let name = settings["downgrades"] { downgrades = name }
        if let name = settings["tags"], !ladders.contains("tags") { tags = name }
        if let name = settings["actions"], !ladders.contains("actions") { actions = name }
        if let name = settings["trials"], !ladders.contains("trials") { trials = name }
        if let name = settings["identity"], !ladders.contains("identity") { identity = name }
        if let name = settings["requests"], !ladders.contains("requests") { requests = name }
        if let name = settings["relay"], !ladders.contains("relay") { relay = name }
        if let name = settings["erased"], !ladders.contains("erased") { erased = name }
        if let name = settings["profiles"], !ladders.contains("profiles") { profiles = name }
        if let name = settings["events"] { events = name }
        if let name = settings["intake"] { intake = name }
        if let name = settings["alerts"], !ladders.contains("alerts") { alerts = name }
    }
}
