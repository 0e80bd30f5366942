// Splits a configuration file into lines, and renders the snippets that error messages show.
import Model

package struct SourceText {
    /// The lines without their line endings. Lines are split according to YAML's definition of a line break.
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
    func clamped(_ location: FileLocation) -> FileLocation {
        var end = FileLocation(line: lines.count, column: (lines.last?.count ?? 0) + 1)
        end.file = location.file
        return (location.line, location.column) > (end.line, end.column) ? end : location
    }

    /// Returns the line and column of the byte at `offset` in a file.
    static func location(ofByte offset: Int, in bytes: [UInt8]) -> FileLocation {
        let precedingText = SourceText(String(decoding: bytes[..<min(offset, bytes.count)], as: UTF8.self))
        return FileLocation(line: precedingText.lines.count, column: (precedingText.lines.last?.count ?? 0) + 1)
    }

    // MARK: Snippets

    /// The maximum number of columns that a snippet shows before and after its caret.
    private static let columnsBeforeCaret = 80
    private static let columnsAfterCaret = 60

    /// Returns the line at `location`, shortened to fit a terminal, with a caret below it. Returns nil if the line is
    /// empty or outside the file. Also returns nil if the line may contain a secret, because error messages end up in
    /// logs. A line in `destinations` is shown with its secrets masked.
    func snippet(_ location: FileLocation) -> String? {
        guard location.line >= 1, location.line <= lines.count else { return nil }
        let masked = SecretMask.masked(lines, at: location.line - 1)
        if masked == nil && isSecret(location.line - 1) { return nil }
        let line = masked ?? lines[location.line - 1]
        if line.isEmpty { return nil }
        let caret = min(max(location.column - 1, 0), line.count)
        let from = caret > SourceText.columnsBeforeCaret ? caret - SourceText.columnsBeforeCaret : 0
        let to = min(line.count, caret + SourceText.columnsAfterCaret)
        var shown = from > 0 ? "…" : ""
        var caretIndent = from > 0 ? " " : ""
        for (index, scalar) in line[from..<to].enumerated() {
            shown.unicodeScalars.append(SourceText.isPrintable(scalar) ? scalar : "\u{FFFD}")
            if from + index < caret { caretIndent += SourceText.padding(scalar) }
        }
        return "    \(shown)\(to < line.count ? "…" : "")\n    \(caretIndent)^"
    }

    /// Returns false for characters that control a terminal or that a terminal cannot display.
    private static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        if scalar == "\t" { return true }
        if scalar.isTerminalControl { return false }
        switch scalar.properties.generalCategory {
        case .surrogate, .privateUse, .unassigned: return false
        default: return true
        }
    }

    /// Returns whitespace that is as wide as `scalar` is on a terminal.
    private static func padding(_ scalar: Unicode.Scalar) -> String {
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
    package static func sanitised(_ text: String, maxLength: Int) -> String {
        var result = ""
        for scalar in text.unicodeScalars.prefix(maxLength) {
            result.unicodeScalars.append(isPrintable(scalar) && scalar != "\t" ? scalar : "\u{FFFD}")
        }
        return text.unicodeScalars.count > maxLength ? result + "…" : result
    }

    // MARK: Secrets

    /// Substrings that mark a key as secret. The list also covers the librdkafka properties that hold secrets.
    private static let secretWords = [
        "password", "passwd", "passphrase", "passcode", "pwd", "secret", "token", "credential", "sasl.", "ssl.key",
        "jaas",
        "api_key", "api-key", "apikey", "private",
    ]

    /// Returns whether the line at `index` may contain a secret, judging by whether it mentions one or is nested under
    /// a line that does.
    private func isSecret(_ index: Int) -> Bool {
        var childIndent = Int.max
        for line in lines[...index].reversed() {
            guard let indent = line.firstIndex(where: { $0 != " " && $0 != "\t" }), indent < childIndent else {
                continue
            }
            let text = String(String.UnicodeScalarView(line)).lowercased()
            if SourceText.secretWords.contains(where: text.contains) { return true }
            // Matches a URL that contains a password.
            if text.contains(/:\/\/[^\/\s]*@/) { return true }
            childIndent = indent
            if indent == 0 { return false }
        }
        return false
    }
}
