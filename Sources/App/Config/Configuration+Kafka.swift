// Derives client options, consumer groups and topic names from the configuration.
import KafkaTransport
import Settings
import TextIO
import Worker

extension ClientOptions {
    /// Creates the client options for a command that runs alongside the daemon. `instance` distinguishes its clients
    /// from the daemon's.
    package init(_ configuration: Configuration, instance: String) {
        let kafka = configuration.settings.kafka
        self.init(
            bootstrap: kafka.bootstrap, group: kafka.group, instance: instance,
            properties: kafka.properties.map { ($0.name, $0.value.value) },
            onLog: { level, _, text in if level <= 3 { printError("librdkafka: \(text)\n") } })
        // Use the highest client limit, so that the topic's own limit decides whether a record is too large.
        maxRecordBytes = ClientOptions.maxMessageBytes
    }
}

extension Brokers {
    /// Returns the intake's consumer group. It is separate, so that its rebalances do not disturb the workers.
    package static func intakeGroup(_ group: String) -> String { "\(group)-intake" }

    /// The same brokers, as the intake's consumer group sees them.
    package var ofIntake: Self {
        var brokers = self
        brokers.group = Self.intakeGroup(group)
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
