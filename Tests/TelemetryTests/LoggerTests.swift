// Tests each log format, the escaping of values that could forge a log line, and repeat suppression.
import Foundation
import Synchronization
import Telemetry
import Testing

@Suite struct LoggerTests {
    /// Captures a logger's output.
    private final class Pipe {
        let reading: Int32
        let writing: Int32

        init() {
            var ends: [Int32] = [0, 0]
            precondition(pipe(&ends) == 0 && fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0)
            (reading, writing) = (ends[0], ends[1])
        }

        deinit {
            close(reading)
            close(writing)
        }

        func text() -> String {
            var bytes = [UInt8](repeating: 0, count: 65_536)
            let count = read(reading, &bytes, bytes.count)
            return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
        }
    }

    private final class Clock: Sendable {
        let now = Mutex<Int64>(1_795_428_000_123)
        var clock: LogClock { LogClock(wall: { self.now.withLock { $0 } }, monotonic: { self.now.withLock { $0 } }) }
        func advance(_ milliseconds: Int64) { now.withLock { $0 += milliseconds } }
    }

    private static let forged = "c1\n<3>forged level=error\r\u{1B}[2J\u{2028}\u{85}\"=\\ end"

    @Test func writesOneLineInTheTextFormat() {
        let pipe = Pipe()
        let logger = Logger(format: .text, descriptor: pipe.writing, clock: Clock().clock)
        logger.warning(
            .recordsRejected, "a record was rejected",
            [("topic", "shop.events"), ("customer", "Ann Lee"), ("reason", "")])
        #expect(
            pipe.text()
                == "2026-11-23T10:00:00.123Z WARN a record was rejected code=records_rejected topic=shop.events customer=\"Ann Lee\" reason=\"\"\n"
        )
    }

    @Test(arguments: [LogFormat.text, .priority, .json])
    func aValueDoesNotForgeALine(format: LogFormat) throws {
        let pipe = Pipe()
        Logger(format: format, descriptor: pipe.writing, clock: Clock().clock).error(
            .fatalError, "two\nlines", [("customer", LoggerTests.forged), ("bad name\n", "x")])
        let text = pipe.text()
        #expect(text.utf8.filter { $0 == 0x0A }.count == 1 && text.hasSuffix("\n"))
        #expect(
            !text.unicodeScalars.contains {
                $0 != "\n" && ($0.value < 0x20 || (0x7F...0x9F).contains($0.value) || $0.value == 0x2028)
            })
        #expect(text.contains("bad_name_"))
        if format == .json {
            let object = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: String])
            #expect(object["customer"] == LoggerTests.forged)
            #expect(object["message"] == "two\nlines")
            #expect(object["level"] == "error")
            #expect(object["code"] == "fatal_error")
        } else {
            #expect(text.contains("customer=\"c1\\n<3>forged level=error\\r\\u001b[2J\\u2028\\u0085\\\"=\\\\ end\""))
        }
    }

    @Test func aFieldCannotReplaceTheCode() {
        let entry = LogEntry(level: .notice, code: .ready, message: "m", fields: [("code", "7")], timestamp: 0)
        #expect(entry.line(.priority) == "<5>m code=ready field_code=7\n")
        #expect(entry.line(.json).hasSuffix(#""message":"m","code":"ready","field_code":"7"}"# + "\n"))
        let fields = entry.journalFields.map { String(decoding: $0, as: UTF8.self) }
        #expect(fields.filter { $0.hasPrefix("RFMD_") } == ["RFMD_CODE=ready", "RFMD_FIELD_CODE=7"])
    }

    @Test func usesSyslogPriorities() {
        let pipe = Pipe()
        let logger = Logger(format: .priority, minimum: .debug, descriptor: pipe.writing, clock: Clock().clock)
        for level in LogLevel.allCases { logger.log(level, .ready, "m\(level.rawValue)") }
        #expect(
            pipe.text() == "<3>m3 code=ready\n<4>m4 code=ready\n<5>m5 code=ready\n<6>m6 code=ready\n<7>m7 code=ready\n")
    }

    @Test func dropsMessagesBelowTheMinimumLevel() {
        let pipe = Pipe()
        let logger = Logger(format: .priority, minimum: .notice, descriptor: pipe.writing, clock: Clock().clock)
        for level in LogLevel.allCases { logger.log(level, .ready, "m\(level.rawValue)") }
        #expect(pipe.text() == "<3>m3 code=ready\n<4>m4 code=ready\n<5>m5 code=ready\n")
    }

    @Test func logsARepeatedWarningOnceEveryTenSeconds() {
        let pipe = Pipe()
        let clock = Clock()
        let logger = Logger(format: .priority, descriptor: pipe.writing, clock: clock.clock)
        for attempt in 0..<1_000 { logger.warning(.brokersUnreachable, "no broker", [("attempt", String(attempt))]) }
        logger.log(.warning, .brokersUnreachable, "no broker", id: "another")
        logger.info(.shardRecovered, "never suppressed")
        logger.info(.shardRecovered, "never suppressed")
        let warning = "<4>no broker code=brokers_unreachable"
        let info = "<6>never suppressed code=shard_recovered"
        #expect(pipe.text() == "\(warning) attempt=0\n\(warning)\n\(info)\n\(info)\n")
        clock.advance(9_999)
        logger.warning(.brokersUnreachable, "no broker")
        #expect(pipe.text() == "")
        clock.advance(1)
        logger.warning(.brokersUnreachable, "no broker")
        #expect(pipe.text() == "\(warning) suppressed=1000\n")
        clock.advance(10_000)
        logger.warning(.brokersUnreachable, "no broker")
        #expect(pipe.text() == "\(warning)\n")
    }

    @Test func flushWritesTheLastSuppressedEntries() {
        let pipe = Pipe()
        let clock = Clock()
        let logger = Logger(format: .priority, descriptor: pipe.writing, clock: clock.clock)
        for number in 0..<5 {
            logger.error(.snapshotWriteFailed, "write failed", [("shard", String(number))])
            clock.advance(1)
            logger.warning(.journalTrimFailed, "trim failed")
            clock.advance(1)
            if number == 0 { logger.flush() }
        }
        let error = "<3>write failed code=snapshot_write_failed"
        let warning = "<4>trim failed code=journal_trim_failed"
        #expect(pipe.text() == "\(error) shard=0\n\(warning)\n")
        logger.flush()
        #expect(pipe.text() == "\(error) shard=4 suppressed=3\n\(warning) suppressed=3\n")
        logger.flush()
        #expect(pipe.text() == "")
    }

    /// Suppression is keyed on the text, so different messages with the same code do not suppress each other.
    @Test func doesNotSuppressDistinctWarnings() {
        let pipe = Pipe()
        let logger = Logger(format: .priority, descriptor: pipe.writing, clock: Clock().clock)
        for number in 0..<1_000 { logger.warning(.configWarning, "w\(number)") }
        #expect(pipe.text().split(separator: "\n").count == 1_000)
    }

    @Test func journaldFieldsAreFramedAndNotEscaped() {
        let entry = LogEntry(
            level: .warning, code: .recordsRejected, message: "rejected", fields: [("customer.id", LoggerTests.forged)],
            timestamp: 0, file: "A/B.swift", line: 7)
        let fields = entry.journalFields.map { String(decoding: $0, as: UTF8.self) }
        #expect(fields.contains("PRIORITY=4"))
        #expect(fields.contains("RFMD_CODE=records_rejected"))
        #expect(fields.contains("SYSLOG_IDENTIFIER=rfmd"))
        #expect(fields.contains("CODE_FILE=A/B.swift") && fields.contains("CODE_LINE=7"))
        #expect(fields.contains("RFMD_CUSTOMER_ID=\(LoggerTests.forged)"))
        let message = fields.first { $0.hasPrefix("MESSAGE=") }
        #expect(message?.hasPrefix("MESSAGE=rejected code=records_rejected customer.id=\"c1\\n<3>forged") == true)
        #expect(message?.contains("\n") == false)
        let id = fields.first { $0.hasPrefix("MESSAGE_ID=") }
        #expect(id?.count == "MESSAGE_ID=".count + 32)
        for field in fields {
            #expect(field.prefix { $0 != "=" }.allSatisfy { $0.isUppercase || $0 == "_" }, "\(field)")
        }
    }

    @Test func concurrentLinesDoNotInterleave() {
        let pipe = Pipe()
        let logger = Logger(format: .priority, descriptor: pipe.writing, clock: Clock().clock)
        DispatchQueue.concurrentPerform(iterations: 8) { thread in
            for number in 0..<50 {
                logger.info(.ready, "line", [("thread", String(thread)), ("number", String(number))])
            }
        }
        let lines = Set(pipe.text().split(separator: "\n").map(String.init))
        let expected = Set(
            (0..<8).flatMap { thread in (0..<50).map { "<6>line code=ready thread=\(thread) number=\($0)" } })
        #expect(lines == expected)
    }
}
