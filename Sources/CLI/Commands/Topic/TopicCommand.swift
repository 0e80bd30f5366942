// `rfmd topic`: checks the command line, and runs `append` or `read`.
import Config
import LocalLog
import Model
import Offline
import Options
import TextIO
import Topics
import Worker

enum TopicCommand {
    private static let options = ["append": ["backfill"], "read": ["follow", "from", "envelope"]]

    static func run(_ invocation: Invocation) throws {
        let (action, topic) = (invocation.operands[0], invocation.operands[1])
        guard let allowed = options[action] else {
            throw invocation.misuse("unknown subcommand '\(action)': expected append or read")
        }
        if let option = invocation.givenOptions.subtracting(allowed + ["config"]).min() {
            throw invocation.misuse("--\(option) does not apply to '\(action)'")
        }
        // Other commands name standard input as '-', so that is no mistake.
        if let extra = invocation.operands.dropFirst(2).first, action != "append" || extra != "-" {
            throw invocation.misuse(
                action == "append"
                    ? "'append' reads standard input: write < \(ShellText.word(extra))" : "'read' takes one topic")
        }
        if action == "append" {
            return try append(topic, invocation.configuration(), invocation)
        }
        guard let start = TopicPrinter.Start(invocation.value("from") ?? "earliest") else {
            throw invocation.misuse("--from takes earliest, latest, or one offset for each partition, such as 12,0,7")
        }
        try TopicPrinter.run(topic, from: start, invocation.configuration(), invocation)
    }

    private static func append(_ topic: String, _ configuration: Configuration, _ invocation: Invocation) throws {
        guard configuration.inputTopics.contains(topic), let input = configuration.input(topic) else {
            let inputs = configuration.inputTopics.joined(separator: ", ")
            throw invocation.usageError("'\(topic)' is not an input. The inputs are: \(inputs)")
        }
        if (try? configuration.localLog()?.topics())?[topic] == nil { try configuration.prepareDataFolder() }
        let live = try LiveTopics(configuration, .terminal)
        defer { live.close() }
        let placement = try RecordPlacement(input, configuration, live)
        let appender = try TopicAppender(
            topic, configuration, placement, isBackfill: invocation.flags.contains("backfill"))
        let lines = try LineReader(
            "-", allowsArrays: placement.allowsArrays,
            command: invocation.suggestedCommand(["topic", "append", topic], keeping: ["config", "backfill"]),
            config: invocation.value("config"))
        let count = try appender.append(lines)
        printOut("\(count.counted("record was", "records were")) stored in '\(topic)'\n")
    }
}
