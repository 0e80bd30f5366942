// Identifies the characters in untrusted text that must not reach a terminal or a log line.

extension Unicode.Scalar {
    /// True if the character ends a line or controls a terminal. This covers control characters, format characters such
    /// as direction overrides, and line and paragraph separators.
    package var isTerminalControl: Bool {
        switch properties.generalCategory {
        case .control, .format, .lineSeparator, .paragraphSeparator: true
        default: false
        }
    }
}
