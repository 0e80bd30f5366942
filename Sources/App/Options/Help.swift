// Generates the help texts and the man page from the option table.

package enum Help {
    package static var overview: String {
        var text =
            "rfmd tracks each customer's recency, frequency and monetary value, and emits changes exactly once.\n\nUsage: rfmd COMMAND [OPTIONS]\n\n"
        for verb in OptionTable.verbs { text += "  \(padded(verb.name, 12))\(verb.summary)\n" }
        return text + "\nRun 'rfmd COMMAND --help' for the details of a command.\n"
    }

    static func usageLine(_ verb: CommandSpec) -> String {
        var text = "Usage: rfmd \(verb.name)"
        for option in verb.options {
            let body =
                "\(option.letter.map { "-\($0)|" } ?? "")--\(option.name)\(option.argument.map { " \($0)" } ?? "")"
            text += option.isRequired ? " \(body)" : " [\(body)]"
        }
        return text + (verb.operands.isEmpty ? "" : " \(verb.operands)") + "\n"
    }

    package static func text(_ verb: CommandSpec) -> String {
        var text = usageLine(verb) + "\n\(capitalized(verb.summary)).\n"
        if !verb.details.isEmpty { text += "\n\(verb.details)\n" }
        text += "\nOptions:\n"
        for option in verb.options {
            let fallback = option.fallback.map { " (default: \($0))" } ?? ""
            text +=
                "  \(padded("\(option.letter.map { "-\($0), " } ?? "")--\(option.name)\(option.argument.map { " \($0)" } ?? "")", 20))\(option.help)\(fallback)\n"
        }
        return text + "  \(padded("--help", 20))print this help\n"
    }

    private static func padded(_ text: String, _ width: Int) -> String {
        text + String(repeating: " ", count: max(1, width - text.count))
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
        for verb in OptionTable.verbs {
            // roff starts a new output line at a leading space, so drop it.
            let operands = usageLine(verb).dropFirst("Usage: rfmd \(verb.name)".count).drop { $0 == " " }
            text += ".B rfmd \(verb.name)\n\(operands == "\n" ? "" : roff(String(operands))).br\n"
        }
        text += ".SH COMMANDS\n"
        for verb in OptionTable.verbs {
            text += ".SS \(verb.name)\n\(roff(capitalized(verb.summary))).\n"
            if !verb.details.isEmpty { text += "\(roff(verb.details))\n" }
            for option in verb.options {
                text +=
                    ".TP\n.B \\-\\-\(option.name)\(option.letter.map { ", \\-\($0)" } ?? "")\(option.argument.map { " " + $0 } ?? "")\n\(roff(capitalized(option.help))).\n"
                if let fallback = option.fallback { text += "Default: \(roff(fallback)).\n" }
            }
        }
        return text + """
            .SH EXIT STATUS
            0 on success, 1 on failure, 64 on a usage error, 78 on an invalid configuration.
            .SH FILES
            .TP
            .I \(OptionTable.defaultConfig)
            The default configuration file.
            .TP
            .I /var/lib/rfmd/snapshots
            The default folder for snapshots.

            """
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
