// Generates the help texts and the man page from the option table.

package enum Help {
    /// The maximum line length for help text.
    private static let width = 100

    package static var overview: String {
        var text = wrapped(
            "rfmd tracks each customer's recency, frequency and monetary value, and emits changes exactly once.")
        text += "\nUsage: rfmd COMMAND [OPTIONS]\n"
        let nameWidth = OptionTable.commands.map(\.name.count).max() ?? 0
        for group in CommandGroup.allCases {
            text += "\n\(group.heading):\n"
            for command in group.commands { text += row(command.name, command.summary, labelWidth: nameWidth) }
        }
        return text + "\nRun 'rfmd COMMAND --help' for details about a command.\n"
    }

    static func usageLine(_ command: CommandSpec) -> String {
        wrapped("Usage: rfmd \(command.name) \(synopsis(command))", indent: "Usage: ".count)
    }

    /// Returns a command's options and operands as shown in its usage line. If they do not fit on one line, the options
    /// are summarised as `[OPTIONS]`.
    private static func synopsis(_ command: CommandSpec) -> String {
        let operands: [String] = command.operands.isEmpty ? [] : [command.operands]
        let options: [String] = command.options.map { "[\(label($0, separator: "|"))]" }
        let full = (options + operands).joined(separator: " ")
        if "Usage: rfmd \(command.name) \(full)".count <= width { return full }
        return (["[OPTIONS]"] + operands).joined(separator: " ")
    }

    package static func text(_ command: CommandSpec) -> String {
        var text = usageLine(command) + "\n" + wrapped("\(capitalized(command.summary)).")
        if !command.details.isEmpty {
            text += "\n"
            for line in lines(of: command.details) { text += wrapped(line) }
        }
        text += "\nOptions:\n"
        let options = command.options + [Option("help", letter: "h", help: "print this help")]
        let labelWidth = options.map { label($0, separator: ", ").count }.max() ?? 0
        for option in options {
            let defaultText = option.defaultText.map { " (default: \($0))" } ?? ""
            text += row(label(option, separator: ", "), option.help + defaultText, labelWidth: labelWidth)
        }
        return text
    }

    /// Returns the spellings of an option followed by its placeholder, such as `-c, --config FILE`.
    private static func label(_ option: Option, separator: String) -> String {
        let short = option.letter.map { "-\($0)\(separator)" } ?? ""
        let argument = option.argument.map { " \($0)" } ?? ""
        return "\(short)--\(option.name)\(argument)"
    }

    /// Returns one row of a two-column list. The description wraps within its own column.
    private static func row(_ label: String, _ description: String, labelWidth: Int) -> String {
        let prefix = "  " + label + String(repeating: " ", count: labelWidth - label.count + 2)
        return wrapped(description, after: prefix, indent: prefix.count)
    }

    /// Word-wraps `text` and appends a newline. The first line starts with `prefix`, and the others with `indent`
    /// spaces.
    private static func wrapped(_ text: String, after prefix: String = "", indent: Int = 0) -> String {
        var result = ""
        var line = prefix
        for (index, word) in text.split(separator: " ").enumerated() {
            if index > 0 && line.count + 1 + word.count > width {
                result += line + "\n"
                line = String(repeating: " ", count: indent)
            } else if index > 0 {
                line += " "
            }
            line += word
        }
        return result + line + "\n"
    }

    private static func lines(of text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { String($0) }
    }

    private static func capitalized(_ text: String) -> String { text.prefix(1).uppercased() + text.dropFirst() }

    // MARK: Man page

    /// Returns the man page in roff. `date` is the release date, such as 2026-11-30.
    package static func manual(version: String, date: String) -> String {
        var text = """
            .TH RFMD 8 "\(date)" "rfmd \(version)" "System Administration"
            .SH NAME
            rfmd \\- track customers' RFM state from Kafka and emit changes exactly once
            .SH SYNOPSIS

            """
        for group in CommandGroup.allCases {
            for command in group.commands {
                let arguments = synopsis(command)
                text += ".B rfmd \(command.name)\n"
                if !arguments.isEmpty { text += "\(roff(arguments))\n" }
                text += ".br\n"
            }
        }
        for group in CommandGroup.allCases {
            text += ".SH COMMANDS: \(group.heading.uppercased())\n"
            for command in group.commands { text += manualSection(command) }
        }
        return text + """
            .SH EXIT STATUS
            0 on success, 1 on failure, 64 on a usage error, 78 on an invalid configuration.
            .SH FILES
            .TP
            .I \(OptionTable.defaultConfig)
            The configuration file that commands try first.
            .TP
            .I /var/lib/rfmd/snapshots
            The default folder for snapshots.

            """
    }

    /// Returns the subsection of the man page that describes one command.
    private static func manualSection(_ command: CommandSpec) -> String {
        var text = ".SS \(command.name)\n\(roff(capitalized(command.summary))).\n"
        var startsParagraph = true
        for line in lines(of: command.details) {
            if !line.isEmpty {
                text += startsParagraph ? ".PP\n" : ".br\n"
                text += "\(roff(line))\n"
            }
            startsParagraph = line.isEmpty
        }
        for option in command.options {
            let short = option.letter.map { ", \\-\($0)" } ?? ""
            let argument = option.argument.map { " \($0)" } ?? ""
            text += ".TP\n.B \\-\\-\(option.name)\(short)\(argument)\n\(roff(capitalized(option.help))).\n"
            if let defaultText = option.defaultText { text += "Default: \(roff(defaultText)).\n" }
        }
        return text
    }

    private static func roff(_ text: String) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            var escaped = ""
            for character in line {
                switch character {
                case "\\": escaped += "\\e"
                case "-": escaped += "\\-"
                default: escaped.append(character)
                }
            }
            return escaped.hasPrefix(".") || escaped.hasPrefix("'") ? "\\&" + escaped : escaped
        }.joined(separator: "\n")
    }
}
