// Identifies characters that must be kept out of terminals and log lines when printing untrusted text.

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
