// `rfmd topic`: checks the command line, and runs `append` or `read`.
import Options
import TextIO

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
            return try TopicAppender.run(topic, invocation.configuration(), invocation)
        }
        guard let start = TopicPrinter.Start(invocation.value("from") ?? "earliest") else {
            throw invocation.misuse("--from takes earliest, latest, or one offset for each partition, such as 12,0,7")
        }
        try TopicPrinter.run(topic, from: start, invocation.configuration(), invocation)
    }
}
