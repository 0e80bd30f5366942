// Splits a configuration file into lines, and renders the snippets that error messages show.
import Model

struct SourceText {
    /// The lines without their line endings. Line breaks are those that YAML defines.
    let lines: [[Unicode.Scalar]]

    init(_ text: String) {
        var lines: [[Unicode.Scalar]] = [[]]
        var last: Unicode.Scalar?
        for scalar in text.unicodeScalars {
            if scalar == "\n" && last == "\r" {
                // This is CRLF, and the carriage return has already ended the line.
            } else if SourceText.endsLine(scalar) {
                lines.append([])
            } else {
                lines[lines.count - 1].append(scalar)
            }
            last = scalar
        }
        self.lines = lines
    }

    static func endsLine(_ scalar: Unicode.Scalar) -> Bool {
        ["\n", "\r", "\u{85}", "\u{2028}", "\u{2029}"].contains(scalar)
    }

    /// Returns `location`, or the end of the text if `location` is beyond it.
    func inside(_ place: FileLocation) -> FileLocation {
        var end = FileLocation(line: lines.count, column: (lines.last?.count ?? 0) + 1)
        end.file = place.file
        return (place.line, place.column) > (end.line, end.column) ? end : place
    }

    /// Returns the line and column of the byte at `offset` in a file.
    static func place(ofByte offset: Int, in bytes: [UInt8]) -> FileLocation {
        let before = SourceText(String(decoding: bytes[..<min(offset, bytes.count)], as: UTF8.self))
        return FileLocation(line: before.lines.count, column: (before.lines.last?.count ?? 0) + 1)
    }

    // MARK: Snippets

    /// The maximum number of columns that a snippet shows before and after its caret.
    private static let before = 80
    private static let behind = 60

    /// Returns the line at `location`, shortened to fit a terminal, with a caret below it. Returns nil if the line is
    /// empty or outside the file. Also returns nil if the line may contain a secret, because error messages end up in
    /// logs.
    func snippet(_ place: FileLocation) -> String? {
        guard place.line >= 1, place.line <= lines.count, !isSecret(place.line - 1) else { return nil }
        let line = lines[place.line - 1]
        if line.isEmpty { return nil }
        let caret = min(max(place.column - 1, 0), line.count)
        let from = caret > SourceText.before ? caret - SourceText.before : 0
        let to = min(line.count, caret + SourceText.behind)
        var shown = from > 0 ? "…" : ""
        var below = from > 0 ? " " : ""
        for (index, scalar) in line[from..<to].enumerated() {
            shown.unicodeScalars.append(SourceText.isPlain(scalar) ? scalar : "\u{FFFD}")
            if from + index < caret { below += SourceText.blank(scalar) }
        }
        return "    \(shown)\(to < line.count ? "…" : "")\n    \(below)^"
    }

    /// Returns false for characters that control a terminal or that a terminal cannot display.
    private static func isPlain(_ scalar: Unicode.Scalar) -> Bool {
        if scalar == "\t" { return true }
        if scalar.steersTerminal { return false }
        switch scalar.properties.generalCategory {
        case .surrogate, .privateUse, .unassigned: return false
        default: return true
        }
    }

    /// Returns whitespace that is as wide as `scalar` is on a terminal.
    private static func blank(_ scalar: Unicode.Scalar) -> String {
        if scalar == "\t" { return "\t" }
        switch scalar.properties.generalCategory {
        case .nonspacingMark, .enclosingMark: return ""
        default: break
        }
        switch scalar.value {
        case 0x1100...0x115F, 0x2E80...0xA4CF, 0xAC00...0xD7A3, 0xF900...0xFAFF, 0xFE30...0xFE6F, 0xFF00...0xFF60,
            0xFFE0...0xFFE6, 0x1F300...0x1FAFF, 0x20000...0x3FFFD:
            return "  "
        default: return " "
        }
    }

    /// Returns `text` on one line, with terminal control characters replaced, and truncated to `maxLength` Unicode
    /// scalars.
    static func plain(_ text: String, most: Int) -> String {
        var result = ""
        for scalar in text.unicodeScalars.prefix(most) {
            result.unicodeScalars.append(isPlain(scalar) && scalar != "\t" ? scalar : "\u{FFFD}")
        }
        return text.unicodeScalars.count > most ? result + "…" : result
    }

    // MARK: Secrets

    /// Substrings that mark a key as secret. The list also covers the librdkafka properties that hold secrets.
    private static let secretWords = [
        "password", "passwd", "passphrase", "passcode", "pwd", "secret", "token", "credential", "sasl.", "ssl.key",
        "jaas",
        "api_key", "api-key", "apikey", "private",
    ]

    /// Returns whether the line at `index` may contain a secret, because it mentions one or is nested under a line that
    /// does.
    private func isSecret(_ index: Int) -> Bool {
        var inner = Int.max
        for line in lines[...index].reversed() {
            guard let indent = line.firstIndex(where: { $0 != " " && $0 != "\t" }), indent < inner else { continue }
            let text = String(String.UnicodeScalarView(line)).lowercased()
            if SourceText.secretWords.contains(where: text.contains) { return true }
            // Matches a URL that contains a password.
            if text.contains(/:\/\/[^\/\s]*@/) { return true }
            inner = indent
            if indent == 0 { return false }
        }
        return false
    }
}
