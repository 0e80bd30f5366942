// Log levels, log formats, and the choice of a format for standard error.
import Glibc

/// The syslog priorities, which the systemd journal also uses.
package enum LogLevel: Int32, Sendable, CaseIterable, Comparable {
    case error = 3
    case warning = 4
    case notice = 5
    case info = 6
    case debug = 7

    /// Returns true if `left` is less urgent than `right`.
    package static func < (left: LogLevel, right: LogLevel) -> Bool { left.rawValue > right.rawValue }

    /// The level's name in the text format.
    var label: String {
        switch self {
        case .error: "ERROR"
        case .warning: "WARN"
        case .notice: "NOTICE"
        case .info: "INFO"
        case .debug: "DEBUG"
        }
    }
}

package enum LogFormat: Sendable, Equatable {
    /// Structured fields, sent to the systemd journal with sd_journal_sendv.
    case journal
    /// `<4>message code=name key=value`, the format that systemd reads from a pipe.
    case priority
    /// `2026-11-25T10:00:00.123Z WARN message code=name key=value`.
    case text
    /// One JSON object per line.
    case json

    /// The properties of standard error that determine the format.
    package struct Sink: Sendable {
        package var device: UInt64
        package var inode: UInt64
        package var isTerminal: Bool

        package init(device: UInt64, inode: UInt64, isTerminal: Bool) {
            self.device = device
            self.inode = inode
            self.isTerminal = isTerminal
        }
    }

    /// Chooses the format for `sink`. `journalStream` is `$JOURNAL_STREAM`, and `invocation` is `$INVOCATION_ID`. Child
    /// processes inherit `$JOURNAL_STREAM`, so it only counts if its device and inode match the sink.
    package static func choose(journalStream: String?, invocation: String?, sink: Sink) -> LogFormat {
        if let journalStream {
            let parts = journalStream.split(separator: ":", omittingEmptySubsequences: false)
            if parts.count == 2, UInt64(parts[0]) == sink.device, UInt64(parts[1]) == sink.inode { return .journal }
        }
        return invocation != nil && !sink.isTerminal ? .priority : .text
    }

    /// Returns the format for this process's standard error.
    package static func forStandardError() -> LogFormat {
        var status = stat()
        guard fstat(STDERR_FILENO, &status) == 0 else { return .text }
        let sink = Sink(
            device: UInt64(status.st_dev), inode: UInt64(status.st_ino), isTerminal: isatty(STDERR_FILENO) == 1)
        return choose(
            journalStream: environment("JOURNAL_STREAM"), invocation: environment("INVOCATION_ID"), sink: sink)
    }

    private static func environment(_ name: String) -> String? { getenv(name).map { String(cString: $0) } }
}
