// Fuzzes the command-line parser. Any input must yield either a known command with only the options that it supports,
// or a help or usage message.
import Model
import Options

extension FuzzTarget {
    /// The input is a list of arguments, each terminated by a line feed.
    static let arguments = FuzzTarget(
        "arguments",
        tokens: OptionTable.commands.flatMap { [$0.name] + $0.options.map { "--\($0.name)" } }
            + ["--", "-h", "--help", "--version", "=", "-", "20s", "1:2"],
        maxLength: 512,
        check: { bytes throws(Finding) in
            let arguments = bytes.split(separator: 0x0A, omittingEmptySubsequences: false).dropLast().map {
                String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
            }
            switch CommandLineParser.parse(arguments) {
            case .help(let text), .usage(let text):
                try Finding.require(text.hasSuffix("\n") && text.count > 10, "incomplete help or usage text: \(text)")
            case .run(let invocation): try ArgumentsCheck.check(invocation)
            }
            for argument in arguments {
                if let time = CommandLineParser.duration(argument) {
                    try Finding.require(time > 0, "\(argument) parses as \(time) ms, which is not positive")
                }
                if let id = DeadLetterIDText.read(argument) {
                    try Finding.require(
                        DeadLetterIDText.read(id) == id, "the id \(id) from \(argument) does not round-trip")
                }
            }
        })
}

private enum ArgumentsCheck {
    static func check(_ invocation: Invocation) throws(Finding) {
        guard let command = OptionTable.commands.first(where: { $0.name == invocation.command }) else {
            throw Finding("unknown command \(invocation.command)")
        }
        for name in invocation.values.keys {
            try Finding.require(
                command.options.contains { $0.name == name && $0.argument != nil },
                "\(command.name) has no --\(name) VALUE")
        }
        for name in invocation.flags {
            try Finding.require(
                command.options.contains { $0.name == name && $0.argument == nil }, "\(command.name) has no --\(name)")
        }
        try Finding.require(
            command.operandCount.contains(invocation.operands.count),
            "unexpected operand count \(invocation.operands.count)")
    }
}
