// Derives the clients, consumer groups and topic names from the configuration.
import KafkaTransport
import OAuth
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
            properties: signIn.libraryProperties,
            onLog: onLog ?? { level, _, text in if level <= 3 { printError("librdkafka: \(text)\n") } })
        options.oauth = signIn.source.map { (TokenKeeper.shared($0), signIn.extensions) }
        options.maxRecordBytes = OutputMessage.maxBytes
        return options
    }
}

extension KafkaSettings {
    /// The intake's consumer group. It is separate, so that its rebalances do not disturb the workers.
    package var intakeGroup: String { group + intakeGroupSuffix }
    /// The consumer group in which the senders elect the active one.
    package var senderGroup: String { group + "-deliver" }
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
    package init(_ settings: OutputSettings, ladders: [String]) {
        func prefixed(_ name: String) -> String { settings.prefix.map { "\($0).\(name)" } ?? name }
        func name(_ key: String, or standard: String) -> String { settings.topics[key]?.value ?? prefixed(standard) }
        self.init(
            ladders: [:], warnings: name("warnings", or: "rfm.churn-warnings"),
            deadLetters: name("dead_letters", or: "rfm.dead-letters"), journal: name("journal", or: "rfm.journal"),
            versions: name("versions", or: "rfm.versions"))
        ladderPrefix = prefixed("")
        for ladder in ladders { self.ladders[ladder] = settings.topics[ladder]?.value }
        downgrades = name("downgrades", or: downgrades)
        events = name("events", or: events)
        intake = name("intake", or: intake)
        // If a ladder has one of these names, the key belongs to the ladder.
        let others: [String: WritableKeyPath<OutputTopics, String>] = [
            "tags": \.tags, "actions": \.actions, "trials": \.trials, "identity": \.identity, "requests": \.requests,
            "relay": \.relay, "erased": \.erased, "profiles": \.profiles, "alerts": \.alerts, "snapshots": \.snapshots,
            "health": \.health, "deliveries": \.deliveries,
        ]
        for (key, output) in others {
            let standard = self[keyPath: output]
            self[keyPath: output] = ladders.contains(key) ? prefixed(standard) : name(key, or: standard)
        }
    }
}
