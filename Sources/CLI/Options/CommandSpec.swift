// The types that describe a command and its options.

package struct Option: Sendable {
    package var name: String
    /// The short form of the option, such as `-c` for `--config`.
    package var letter: Character?
    /// The placeholder for the option's value, such as `FILE`. It is nil for a flag.
    package var argument: String?
    /// The default value as shown in the help text. The parser does not apply it.
    package var defaultText: String?
    package var help: String

    init(
        _ name: String, _ argument: String? = nil, letter: Character? = nil, defaultText: String? = nil,
        help: String
    ) {
        self.name = name
        self.letter = letter
        self.argument = argument
        self.defaultText = defaultText
        self.help = help
    }

    var takesFile: Bool { argument == "FILE" }
}

/// A group of related commands, listed under one heading in the help text and the man page. Groups appear in
/// declaration order.
package enum CommandGroup: CaseIterable, Sendable {
    case service, data, customers, operations, other

    package var heading: String {
        switch self {
        case .service: "Run the service"
        case .data: "Try it and load data"
        case .customers: "Query customers"
        case .operations: "Operate"
        case .other: "Other"
        }
    }

    /// The commands in this group, in `OptionTable` order.
    var commands: [CommandSpec] { OptionTable.commands.filter { $0.group == self } }
}

package struct CommandSpec: Sendable {
    package var name: String
    package var summary: String
    package var group: CommandGroup
    /// The long description. Each line is wrapped separately, and an empty line starts a new paragraph.
    package var details: String
    package var options: [Option]
    /// The operands as shown in the usage line. Empty if the command takes none.
    package var operands: String
    package var operandCount: ClosedRange<Int>
    /// The valid operands, if they are too many to list in `operands`.
    var operandChoices: [String]
    /// Whether the operand is another way to name the configuration file. The parser stores it as `--config`.
    var operandIsConfig: Bool

    init(
        _ name: String, _ summary: String, group: CommandGroup, details: String = "", options: [Option] = [],
        operands: String = "", operandCount: ClosedRange<Int> = 0...0, operandChoices: [String] = [],
        operandIsConfig: Bool = false
    ) {
        self.name = name
        self.summary = summary
        self.group = group
        self.details = details
        self.options = options
        self.operands = operands
        self.operandCount = operandCount
        self.operandChoices = operandChoices
        self.operandIsConfig = operandIsConfig
    }

    var takesFiles: Bool { operands.hasPrefix("FILE") || operands.hasPrefix("[FILE") }

    /// The words to offer when completing the first operand. Only an operand with a fixed set of choices has any.
    var operandWords: [String] {
        if !operandChoices.isEmpty { return operandChoices }
        if operands == "[COMMAND]" { return OptionTable.commands.map(\.name) }
        if operands.hasPrefix("[") { return [] }
        let words = operands.prefix { $0 != " " && $0 != "." }
        // A single word, such as ID, is a placeholder.
        return takesFiles || !words.contains("|") ? [] : words.split(separator: "|").map(String.init)
    }
}
