// `rfmd topic append`: stores the lines of standard input in an input, and always says how far it got.
import Config
import Glibc
import Model
import Offline
import Processes
import Settings
import TextIO
import Worker

package final class TopicAppender {
    private let topic: String
    private let brokers: any Brokers
    private let hasRemoteTopics: Bool
    private let placement: RecordPlacement
    private let headers: [RecordHeader]
    private let signals = StopSignals()
    private let producer: any PlainSink
    /// How many records are stored, and the line of the last one.
    private var stored = (records: 0, line: 0)
    /// The records that the producer has, but has not confirmed.
    private var pending = (records: 0, bytes: 0, line: 0)
    /// Set once the producer has failed. It must not be used again.
    private var hasFailed = false

    /// A batch is far smaller than a transaction of the embedded log, so the log stores all of it or nothing.
    private static let maxBatch = (records: 5_000, bytes: 1 << 20)
    /// A line of this size is stored by itself, so that an error is exact if the topic finds it too large.
    private static let largeLineBytes = 256 << 10

    package init(_ topic: String, _ configuration: Configuration, _ placement: RecordPlacement, isBackfill: Bool)
        throws(TextFailure)
    {
        (self.topic, self.placement) = (topic, placement)
        brokers = configuration.brokers(instance: "append")
        hasRemoteTopics = configuration.settings.hasRemoteTopics
        headers = isBackfill ? [RecordHeader("rfm-backfill", "true")] : []
        producer = try brokers.ask(brokers.producer(name: "append"))
    }

    /// Returns the number of stored records.
    package func append(_ lines: LineReader) throws(TextFailure) -> Int {
        defer { producer.close() }
        lines.beforeReading = awaitInput
        do throws(TextFailure) {
            while let line = try lines.next() { if !line.isBlankLine { try send(line, number: lines.number) } }
            try flush()
        } catch {
            var reason = error.text
            // The lines before a bad one are stored, so that the user can go on with that line.
            do throws(TextFailure) { if !hasFailed { try flush() } } catch { reason += "\n\(error.text)" }
            throw TextFailure(text: "\(reason)\n\(outcome)")
        }
        return stored.records
    }

    /// Returns once standard input is readable. It stores the pending records first if it has to wait.
    private func awaitInput() throws(TextFailure) {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        var timeout: Int32 = 0
        while !signals.wait(milliseconds: 0) {
            if poll(&input, 1, timeout) > 0 { return }
            try flush()
            timeout = 200
        }
        throw TextFailure(text: "stopped by a signal before the end of the input")
    }

    private func send(_ line: UnsafeRawBufferPointer, number: Int) throws(TextFailure) {
        let (key, partition): ([UInt8]?, Int32)
        do { (key, partition) = try placement.place(line) } catch {
            throw TextFailure(text: "line \(number): \(ShellText.escaped(error.text))")
        }
        let isLarge = line.count >= Self.largeLineBytes
        if isLarge { try flush() }
        try produce(line: isLarge ? number : nil) { () throws(TransportFailure) in
            try producer.send(
                to: TopicPartition(topic: topic, partition: partition), key: key, value: line, headers: headers,
                timestamp: nil)
        }
        pending = (pending.records + 1, pending.bytes + line.count, number)
        if isLarge || pending.records >= Self.maxBatch.records || pending.bytes >= Self.maxBatch.bytes { try flush() }
    }

    private func flush() throws(TextFailure) {
        if pending.records == 0 { return }
        try produce(line: pending.records == 1 ? pending.line : nil, producer.flush)
        stored = (stored.records + pending.records, pending.line)
        pending = (0, 0, 0)
    }

    /// Calls the producer. `line` is the only line that a failure can be about, if there is such a line.
    private func produce(line: Int?, _ call: () throws(TransportFailure) -> Void) throws(TextFailure) {
        do { try call() } catch {
            hasFailed = true
            throw TextFailure(text: (line.map { "line \($0): " } ?? "") + brokers.failure(error).text)
        }
    }

    /// Says which lines were stored before an error.
    private var outcome: String {
        let next = stored.line + 1
        let certain =
            "\(Self.lines(1, stored.line, "was", "were")) stored in '\(topic)' (\(stored.records.counted("record")))"
        // Brokers may have stored records that they did not confirm.
        if pending.records > 0 && hasRemoteTopics {
            let doubtful = "\(Self.lines(next, pending.line, "is", "are")) in doubt, and no later line was stored."
            return stored.records == 0 ? doubtful : "\(certain). \(doubtful)"
        }
        return stored.records == 0
            ? "Nothing was stored."
            : "\(certain), and no later line. To go on, pipe the input through: tail -n +\(next)"
    }

    private static func lines(_ first: Int, _ last: Int, _ singular: String, _ plural: String) -> String {
        first >= last ? "Line \(last) \(singular)" : "Lines \(first) to \(last) \(plural)"
    }
}
