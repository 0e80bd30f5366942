// What a configuration needs in Kafka, by its own names: the topics that rfmd makes, and the rights that its user must have.
import Codec
import KafkaTransport
import Model
import Rules
import Settings
import Worker

struct KafkaNeeds {
    private let configuration: Configuration
    private let topics: OwnTopics

    init(_ configuration: Configuration) {
        self.configuration = configuration
        topics = OwnTopics(
            outputs: configuration.outputs, ladders: configuration.version.ladders.map(\.name),
            hasIntake: !configuration.sources.isEmpty)
    }

    var text: String {
        """

        Topics that rfmd makes at its start, where they are missing:

        \(topicLines.map { "  \($0)\n" }.joined())
        Rights that its user needs, where the brokers have ACLs (docs/operating.md has those for rfmd dlq):

        \(commands.map { "  \($0)\n" }.joined())
        """
    }

    // MARK: Topics

    private var topicLines: [String] {
        // What only a broker can tell is not shown.
        let wanted = topics.specifications(partitions: 0, largestInput: 0, [:])
        let own = configuration.eventPartitions ?? TopicPreparation.usualPartitions
        let like = configuration.directInputs.first.map { "as \($0)" } ?? String(own)
        let rows = wanted.map { topic in
            let settings = topic.configuration.filter { ["cleanup.policy", "retention.ms"].contains($0.0) }
            return [
                topic.name, topic.partitions == 0 ? like : String(topic.partitions),
                settings.map { "\($0.0)=\($0.1)" }.joined(separator: " "),
            ]
        }
        return TextTable.lines([["topic", "partitions", "settings"]] + rows)
    }

    // MARK: Rights

    private var commands: [String] {
        let kafka = configuration.settings.kafka
        let user = kafka.properties.first { $0.name == "sasl.username" }?.value.value ?? "rfmd"
        let server = ShellText.word(kafka.bootstrap)
        let principal = ShellText.word("User:\(user)")
        let outputs = topics.outputs
        let own = topics.specifications(partitions: 0, largestInput: 0, [:]).map(\.name)
        let ofIntake = topics.hasIntake ? [outputs.events, outputs.intake] : []
        // A function, for quotes would be no quotes in what a variable holds.
        let program = "kafka-acls.sh --bootstrap-server \(server) --add --allow-principal \(principal)"
        var commands = KafkaNeeds.broken(["acls() {", program, "\"$@\"; }"])
        func add(_ operations: [String], _ resource: String, _ names: [String], _ more: String = "") {
            let words = operations.map { "--operation \($0)" } + names.map { "--\(resource) \(ShellText.word($0))" }
            commands += KafkaNeeds.broken(["acls"] + words + (more.isEmpty ? [] : [more]))
        }
        add(["Read", "DescribeConfigs"], "topic", configuration.inputTopics)
        add(["Create", "Write", "DescribeConfigs"], "topic", own)
        add(["Read"], "topic", [outputs.journal, outputs.versions] + ofIntake)
        add(["Delete"], "topic", [outputs.journal])
        add(["Read"], "group", [kafka.group] + (topics.hasIntake ? [Service.intakeGroup(kafka.group)] : []))
        add(["Write"], "transactional-id", ["\(kafka.group)/"], "--resource-pattern-type prefixed")
        commands += KafkaNeeds.broken(["acls", "--operation DescribeConfigs", "--cluster", "  # optional"])
        return commands
    }

    /// A command over several lines, if one is too short for it.
    private static func broken(_ words: [String]) -> [String] {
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

/// Text from a configuration that is to be one word of a shell's command.
enum ShellText {
    static func word(_ text: String) -> String {
        let isPlain = text.unicodeScalars.allSatisfy { scalar in
            switch scalar {
            case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-", "/", ":", ",", "@", "=", "+": true
            default: false
            }
        }
        if isPlain && !text.isEmpty { return text }
        return "'\(DeadLetterText.escaped(text).replacing("'", with: "'\\''"))'"
    }
}
