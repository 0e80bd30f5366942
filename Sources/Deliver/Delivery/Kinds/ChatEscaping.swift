// Makes untrusted text safe to show in a chat, where even plain text can mention people or become a link.

extension String {
    /// The string escaped for use as a label, such as a name from the configuration or an event. The result is a single
    /// line with no mentions.
    var chatLabel: String {
        sanitized(bytes: 60) { scalar, _ in "<>@".unicodeScalars.contains(scalar) ? scalar.fullWidth : String(scalar) }
    }

    /// The string escaped for use as a customer's id or name. The result is a single line with no mentions, markup or
    /// links. Ordinary ids such as `cus_12-a` are unchanged.
    var chatID: String {
        sanitized(bytes: 96) { scalar, isInsideWord in
            switch scalar {
            // A host name may be written with any of these dots.
            case ".", "。", "．", "｡": "[.]"
            case "-", " ": String(scalar)
            case "_" where isInsideWord: "_"
            default: scalar.isASCII && !scalar.isLetterOrDigit ? scalar.fullWidth : String(scalar)
            }
        }
    }

    /// Replaces invisible scalars with U+FFFD and passes all others through `escape`. The second argument to `escape`
    /// is true if the scalar lies between two letters or digits. Output longer than `bytes` is truncated with an
    /// ellipsis.
    private func sanitized(bytes: Int, _ escape: (Unicode.Scalar, Bool) -> String) -> String {
        let scalars = Array(unicodeScalars.prefix(bytes + 1))
        var text = ""
        for (index, scalar) in scalars.enumerated() {
            let isInsideWord =
                index > 0 && index + 1 < scalars.count && scalars[index - 1].isLetterOrDigit
                && scalars[index + 1].isLetterOrDigit
            let next = scalar.isInvisible ? "\u{FFFD}" : escape(scalar, isInsideWord)
            if text.utf8.count + next.utf8.count > bytes { return text + "…" }
            text += next
        }
        return text
    }
}

extension Unicode.Scalar {
    fileprivate var isLetterOrDigit: Bool { properties.isAlphabetic || ("0"..."9").contains(self) }

    /// The full-width form of a printable ASCII character.
    fileprivate var fullWidth: String { String(Unicode.Scalar(value + 0xFEE0) ?? "\u{FFFD}") }

    fileprivate var isInvisible: Bool {
        switch properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator, .privateUse, .unassigned: true
        case .spaceSeparator: self != " "
        // U+2800 is the blank Braille pattern.
        default: properties.isDefaultIgnorableCodePoint || self == "\u{2800}"
        }
    }
}
