// A log entry and its rendering in each format. Values are escaped, so that they can never introduce a line break.
import Model

package struct LogEntry: Sendable {
    package var level: LogLevel
    package var code: LogCode
    package var message: String
    package var fields: [(name: String, value: String)]
    /// Milliseconds since the Unix epoch.
    package var timestamp: Int64
    package var file: String
    package var line: Int

    package init(
        level: LogLevel, code: LogCode, message: String, fields: [(name: String, value: String)], timestamp: Int64,
        file: String = "", line: Int = 0
    ) {
        self.level = level
        self.code = code
        self.message = message
        self.fields = fields
        self.timestamp = timestamp
        self.file = file
        self.line = line
    }

    /// Adds a field with the number of repeats that were suppressed before this entry.
    mutating func annotate(suppressed count: Int) {
        if count > 0 { fields.append((name: "suppressed", value: String(count))) }
    }

    /// Returns the line in `format`, including its line feed. The systemd journal takes `journalFields` instead.
    package func line(_ format: LogFormat) -> String {
        switch format {
        case .json: return json
        case .priority, .journal: return "<\(level.rawValue)>\(messageWithFields)\n"
        case .text: return "\(CivilTime.text(timestamp)) \(level.label) \(messageWithFields)\n"
        }
    }

    /// The fields as they are written: the code first, and then the others with sanitised names. A field that is itself
    /// named `code` becomes `field_code`, so that it cannot be mistaken for the message's code.
    private var outputFields: [(name: String, value: String)] {
        var result: [(name: String, value: String)] = [(name: "code", value: code.rawValue)]
        for field in fields {
            let key = LogEntry.sanitisedName(field.name)
            result.append((name: key == "code" ? "field_code" : key, value: field.value))
        }
        return result
    }

    /// The message, followed by its fields in logfmt.
    private var messageWithFields: String {
        outputFields.reduce(LogEntry.escaped(message, quotes: false)) {
            "\($0) \($1.name)=\(LogEntry.logfmt($1.value))"
        }
    }

    private var json: String {
        var text =
            "{\"time\":\"\(CivilTime.text(timestamp))\",\"level\":\"\(level)\",\"message\":\"\(LogEntry.escaped(message, quotes: true))\""
        for (name, value) in outputFields {
            // A field with a reserved name would appear twice in the object, and parsers keep the last one.
            let key = ["time", "level", "message"].contains(name) ? "field_\(name)" : name
            text += ",\"\(key)\":\"\(LogEntry.escaped(value, quotes: true))\""
        }
        return text + "}\n"
    }

    /// The entry as `NAME=value` fields for the systemd journal. A value may contain any byte, because the journal
    /// frames fields by length.
    package var journalFields: [[UInt8]] {
        var all = [
            "MESSAGE=\(messageWithFields)", "PRIORITY=\(level.rawValue)", "SYSLOG_IDENTIFIER=rfmd",
            "MESSAGE_ID=\(code.messageID)",
        ]
        if !file.isEmpty { all += ["CODE_FILE=\(file)", "CODE_LINE=\(line)"] }
        all += outputFields.map {
            "RFMD_\(String($0.name.uppercased().map { $0 == "." || $0 == "-" ? "_" : $0 }))=\($0.value)"
        }
        return all.map { Array($0.utf8) }
    }

    /// Sanitises a field name. Names come from rfmd's own code, but even a bad name must not be able to inject a field.
    private static func sanitisedName(_ name: String) -> String {
        let allowed = name.unicodeScalars.prefix(48).map { scalar -> Character in
            let isPlain = scalar.isASCII && (scalar.properties.isAlphabetic || scalar.properties.numericType != nil)
            return isPlain || scalar == "." || scalar == "-" || scalar == "_" ? Character(scalar) : "_"
        }
        return allowed.isEmpty ? "_" : String(allowed)
    }

    private static func logfmt(_ value: String) -> String {
        let isPlain =
            !value.isEmpty
            && value.unicodeScalars.allSatisfy {
                $0 != " " && $0 != "=" && $0 != "\"" && $0 != "\\" && !$0.isTerminalControl
            }
        return isPlain ? value : "\"\(escaped(value, quotes: true))\""
    }

    /// Escapes `text` as in a JSON string. `quotes` is true if the result will be enclosed in quotes.
    private static func escaped(_ text: String, quotes: Bool) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            case "\"" where quotes: result += "\\\""
            case "\\" where quotes: result += "\\\\"
            case _ where scalar.isTerminalControl:
                for unit in String(scalar).utf16 {
                    let digits = String(unit, radix: 16)
                    result += "\\u" + String(repeating: "0", count: 4 - digits.count) + digits
                }
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
