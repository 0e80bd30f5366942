// The process's logger. It writes one line or journal entry per message and can be called from any thread.
import CSystemd
import Glibc
import Synchronization

/// The logger's clocks, in milliseconds. Tests supply their own.
package struct LogClock: Sendable {
    package var wall: @Sendable () -> Int64
    package var monotonic: @Sendable () -> Int64

    package init(wall: @escaping @Sendable () -> Int64, monotonic: @escaping @Sendable () -> Int64) {
        self.wall = wall
        self.monotonic = monotonic
    }

    package static let system = LogClock(
        wall: { LogClock.read(CLOCK_REALTIME) }, monotonic: { LogClock.read(CLOCK_MONOTONIC) })

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
    }
}

/// A logger that rate-limits warnings and errors. A healthy daemon logs nothing while it runs. A repeated warning or
/// error is written at most once every 10 s with the number of suppressed repeats, and once more at shutdown.
package final class Logger: Sendable {
    /// The minimum time between two lines of a repeated message, in milliseconds.
    package static let repeatInterval: Int64 = 10_000
    /// The maximum number of messages tracked for suppression. At this limit, the least recently logged message is
    /// evicted.
    static let maxTrackedMessages = 256

    /// What the configuration says, for every logger of the process that was given no format or level of its own.
    private static let configured = Mutex<(format: LogFormat, minimum: LogLevel)>((.forStandardError(), .info))

    private let ownFormat: LogFormat?
    private let ownMinimum: LogLevel?
    private let demoted: Set<LogCode>
    private let descriptor: Int32
    private let clock: LogClock
    private let repeats = Mutex<[String: Repeat]>([:])

    private struct Repeat {
        var loggedAt: Int64
        var suppressed: Int
        /// The most recently suppressed entry.
        var lastSuppressed: LogEntry?
    }

    /// Messages with a code in `demoted` count as debug messages, unless they are warnings or errors.
    package init(
        format: LogFormat? = nil, minimum: LogLevel? = nil, demoting demoted: Set<LogCode> = [],
        descriptor: Int32 = STDERR_FILENO,
        clock: LogClock = .system
    ) {
        (ownFormat, ownMinimum) = (format, minimum)
        self.demoted = demoted
        self.descriptor = descriptor
        self.clock = clock
    }

    package static func configure(format: LogFormat, minimum: LogLevel) {
        configured.withLock { $0 = (format, minimum) }
    }

    private var format: LogFormat { ownFormat ?? Self.configured.withLock { $0.format } }
    private var minimum: LogLevel { ownMinimum ?? Self.configured.withLock { $0.minimum } }

    /// Logs a message. `message` should be constant, with variable data in `fields`. Errors and warnings with the same
    /// `id` (by default the message) are written at most once per `repeatInterval`.
    package func log(
        _ level: LogLevel, _ code: LogCode, _ message: String, _ fields: [(String, String)] = [], id: String? = nil,
        file: String = #fileID, line: Int = #line
    ) {
        let level = demoted.contains(code) && level < .warning ? .debug : level
        // What a user has done to people and settings stays on record at any level.
        if level < minimum && code != .cockpitAction { return }
        var entry = LogEntry(
            level: level, code: code, message: message, fields: fields.map { (name: $0.0, value: $0.1) },
            timestamp: clock.wall(), file: file, line: line)
        if level >= .warning {
            guard let suppressed = admit(id ?? message, entry) else { return }
            entry.annotate(suppressed: suppressed)
        }
        write(entry)
    }

    /// Writes the last suppressed entry of each message, so that suppression cannot hide why the process exits.
    package func flush() {
        let pending = repeats.withLock { repeats in
            let pending = repeats.values.compactMap { repeated in
                repeated.lastSuppressed.map { (entry: $0, suppressed: repeated.suppressed - 1) }
            }
            for id in repeats.keys {
                repeats[id]?.lastSuppressed = nil
                repeats[id]?.suppressed = 0
            }
            return pending
        }
        for (var entry, suppressed) in pending.sorted(by: { $0.entry.timestamp < $1.entry.timestamp }) {
            entry.annotate(suppressed: suppressed)
            write(entry)
        }
    }

    package func error(
        _ code: LogCode, _ message: String, _ fields: [(String, String)] = [], file: String = #fileID, line: Int = #line
    ) {
        log(.error, code, message, fields, file: file, line: line)
    }

    package func warning(
        _ code: LogCode, _ message: String, _ fields: [(String, String)] = [], file: String = #fileID, line: Int = #line
    ) {
        log(.warning, code, message, fields, file: file, line: line)
    }

    package func notice(
        _ code: LogCode, _ message: String, _ fields: [(String, String)] = [], file: String = #fileID, line: Int = #line
    ) {
        log(.notice, code, message, fields, file: file, line: line)
    }

    package func info(
        _ code: LogCode, _ message: String, _ fields: [(String, String)] = [], file: String = #fileID, line: Int = #line
    ) {
        log(.info, code, message, fields, file: file, line: line)
    }

    package func debug(
        _ code: LogCode, _ message: String, _ fields: [(String, String)] = [], file: String = #fileID, line: Int = #line
    ) {
        log(.debug, code, message, fields, file: file, line: line)
    }

    /// Returns the number of repeats suppressed since the message `id` was last written, or nil if `entry` must be
    /// suppressed too.
    private func admit(_ id: String, _ entry: LogEntry) -> Int? {
        let now = clock.monotonic()
        return repeats.withLock { repeats in
            if let known = repeats[id] {
                if now - known.loggedAt < Logger.repeatInterval {
                    repeats[id]?.suppressed += 1
                    repeats[id]?.lastSuppressed = entry
                    return nil
                }
            } else if repeats.count >= Logger.maxTrackedMessages,
                let oldest = repeats.min(by: { $0.value.loggedAt < $1.value.loggedAt })
            {
                repeats[oldest.key] = nil
            }
            let suppressed = repeats[id]?.suppressed ?? 0
            repeats[id] = Repeat(loggedAt: now, suppressed: 0)
            return suppressed
        }
    }

    private func write(_ entry: LogEntry) {
        if format == .journal && sendToJournal(entry.journalFields) { return }
        // This is also the fallback if the journal's socket rejects the entry, because systemd reads standard error
        // too.
        var line = entry.line(format)
        line.withUTF8 { bytes in
            var written = 0
            while written < bytes.count, let base = bytes.baseAddress {
                let count = Glibc.write(descriptor, base + written, bytes.count - written)
                if count > 0 { written += count } else if errno != EINTR { return }
            }
        }
    }

    private func sendToJournal(_ fields: [[UInt8]]) -> Bool {
        let bytes = UnsafeMutableRawBufferPointer.allocate(byteCount: fields.reduce(0) { $0 + $1.count }, alignment: 1)
        defer { bytes.deallocate() }
        var offset = 0
        let vectors = fields.map { field in
            defer { offset += field.count }
            let part = UnsafeMutableRawBufferPointer(rebasing: bytes[offset..<offset + field.count])
            part.copyBytes(from: field)
            return iovec(iov_base: part.baseAddress, iov_len: field.count)
        }
        return sd_journal_sendv(vectors, Int32(vectors.count)) == 0
    }
}
