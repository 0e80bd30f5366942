// Describes a configuration's Kafka requirements, using the configured names: the topics that rfmd creates, and the
// ACLs that rfmd's Kafka user needs.
import Codec
import Config
import Delivery
import Offline
import Settings
import TextIO
import Topics
import Worker

package struct KafkaRequirements {
    private let configuration: Configuration
    private let topics: OwnTopics

    package init(_ configuration: Configuration) {
        self.configuration = configuration
        topics = OwnTopics(
            outputs: configuration.outputs, ladders: configuration.possibleLadders,
            optionalOutputs: configuration.optionalOutputs, hasIntake: !configuration.sources.isEmpty,
            retention: ErasureRetention(configuration))
    }

    package var text: String {
        """

        Topics that rfmd creates at startup if they are missing:

        \(topicLines.map { "  \($0)\n" }.joined())
        ACLs that rfmd's Kafka user needs, if ACLs are enabled (see also docs/operate/secure.md):

        \(commands.map { "  \($0)\n" }.joined())
        """
    }

    // MARK: Topics

    private var topicLines: [String] {
        // Settings that depend on the brokers' version are not shown, and the inputs are assumed to have Kafka's defaults.
        let specifications = topics.specifications(
            partitions: 0, maxInputMessageBytes: TopicPreparation.defaultMessageBytes, [:])
        let defaultPartitions = configuration.eventPartitions ?? TopicPreparation.defaultPartitions
        let partitionsText = configuration.directInputs.first.map { "same as \($0)" } ?? String(defaultPartitions)
        let rows = specifications.map { topic in
            let settings = topic.configuration.sorted { $0.0 < $1.0 }
            return [
                topic.name, topic.partitions == 0 ? partitionsText : String(topic.partitions),
                settings.map { "\($0.0)=\($0.1)" }.joined(separator: " "),
            ]
        }
        return TextTable.lines([["topic", "partitions", "settings"]] + rows)
    }

    // MARK: ACLs

    private var commands: [String] {
        let kafka = configuration.settings.kafka
        let user = kafka[property: "sasl.username"]?.value ?? "rfmd"
        let server = ShellText.word(kafka.bootstrap)
        let principal = ShellText.word("User:\(user)")
        let outputs = topics.outputs
        let ownTopics = topics.specifications(partitions: 0, maxInputMessageBytes: 0, [:]).map(\.name)
        var intakeTopics = topics.hasIntake ? [outputs.events, outputs.intake] : []
        if configuration.settings.routesCustomers { intakeTopics.append(outputs.requests) }
        if configuration.identity != nil { intakeTopics.append(outputs.relay) }
        let erased = configuration.erasure == nil ? [] : [outputs.erased]
        let profiles = configuration.version.writesProfiles ? [outputs.profiles] : []
        let copies = configuration.settings.snapshots.isInKafka ? [outputs.snapshots] : []
        let health = configuration.settings.group == nil ? [] : [outputs.health]
        // Define a shell function rather than a variable, because the shell does not interpret quotes in a variable's
        // value.
        let program = "kafka-acls.sh --bootstrap-server \(server) --add --allow-principal \(principal)"
        var commands = KafkaRequirements.wrapped(["acls() {", program, "\"$@\"; }"])
        func add(_ operations: [String], _ resource: String, _ names: [String], _ extraArguments: String = "") {
            let words = operations.map { "--operation \($0)" } + names.map { "--\(resource) \(ShellText.word($0))" }
            commands += KafkaRequirements.wrapped(["acls"] + words + (extraArguments.isEmpty ? [] : [extraArguments]))
        }
        add(["Read", "DescribeConfigs"], "topic", configuration.inputTopics)
        add(["Create", "Write", "DescribeConfigs"], "topic", ownTopics)
        add(
            ["Read"], "topic", [outputs.journal, outputs.versions] + intakeTopics + erased + profiles + copies + health)
        add(["Delete"], "topic", [outputs.journal] + (configuration.erasure == nil ? [] : [outputs.events]) + copies)
        add(["Read"], "group", [kafka.group] + (topics.hasIntake ? [kafka.intakeGroup] : []))
        add(["Write"], "transactional-id", ["\(kafka.group)/"], "--resource-pattern-type prefixed")
        commands += KafkaRequirements.wrapped(["acls", "--operation DescribeConfigs", "--cluster", "  # optional"])
        if !configuration.settings.pulls.isEmpty {
            commands.append("# the daemon writes the orders that it fetches")
            add(["Write"], "topic", configuration.settings.pulls.map(\.topic.value))
        }
        var recorded = configuration.historyTopics + [outputs.deadLetters]
        if topics.optionalOutputs.contains(.trials) { recorded.append(outputs.trials) }
        if configuration.settings.cockpit.allowsEditing { recorded.append(outputs.actions) }
        commands.append("# rfmd cockpit reads the events and dead letters that it records")
        add(["Read"], "topic", Set(recorded).sorted())
        if configuration.settings.routesCustomers {
            commands.append("# rfmd cockpit and rfmd deliver read the merged and erased customer ids")
            add(["Read"], "topic", [outputs.identity] + erased)
        }
        if configuration.settings.cockpit.uploads {
            commands.append(
                "# rfmd cockpit imports uploads, which the ACLs above allow (docs/orders/import.md#kafka-acls)")
        }
        if configuration.settings.offersRights {
            commands.append("# rfmd cockpit requests opt-outs and erasures, and waits for the intake")
            add(["Write"], "topic", [outputs.requests])
            add(["Read"], "topic", [outputs.intake])
        }
        if configuration.settings.cockpit.publishesAlerts {
            commands.append("# rfmd cockpit creates the alerts topic and publishes to it")
            add(["Create", "Write", "DescribeConfigs"], "topic", [outputs.alerts])
        }
        // After `rfmd deliver sync`, a destination may read the topic of every ladder (customer segmentation). Chats
        // cannot be synced.
        let delivered = configuration.settings.destinations.flatMap { destination -> [String] in
            let topics = configuration.topics(of: destination)
            var names = topics.events + (destination.kind.isChat ? [] : topics.ladders)
            if let actions = topics.actions { names.append(actions) }
            return names
        }
        if !delivered.isEmpty {
            commands.append("# rfmd deliver reads the destinations' events")
            add(["Read"], "topic", Set(delivered).sorted())
        }
        if configuration.settings.deliver.failsOver {
            commands.append("# the senders elect one of them, which continues from the positions of the last")
            add(["Read"], "topic", [outputs.deliveries])
            add(["Read"], "group", [kafka.senderGroup])
        }
        return commands
    }

    /// Wraps a shell command over several lines if it does not fit on one.
    private static func wrapped(_ words: [String]) -> [String] {
        var lines: [String] = []
        var line = ""
        for word in words {
            if line.count + 1 + word.count > TextTable.width - 4 {
                lines.append("\(line) \\")
                line = "    \(word)"
            } else {
                line += line.isEmpty ? word : " \(word)"
            }
        }
        return lines + [line]
    }
}
