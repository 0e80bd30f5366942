// Makes text safe to print at a terminal or to paste into a shell.
import Model

package enum ShellText {
    /// Quotes a configuration string so that a shell reads it as a single word.
    package static func word(_ text: String) -> String {
        let isPlain = text.unicodeScalars.allSatisfy { scalar in
            switch scalar {
            case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-", "/", ":", ",", "@", "=", "+": true
            default: false
            }
        }
        if isPlain && !text.isEmpty { return text }
        return "'\(escaped(text).replacing("'", with: "'\\''"))'"
    }

    /// Quotes each word, and joins them into a command line.
    package static func line(_ words: [String]) -> String { words.map(word).joined(separator: " ") }

    /// Replaces terminal control characters with \u{…} escapes.
    package static func escaped(_ text: String) -> String {
        var result = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            if scalar.isTerminalControl {
                result.append(contentsOf: "\\u{\(String(scalar.value, radix: 16))}".unicodeScalars)
            } else {
                result.append(scalar)
            }
        }
        return String(result)
    }
}
