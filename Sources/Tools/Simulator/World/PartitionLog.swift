// A partition log on a simulated broker: records, transaction markers and the last stable offset.
import Codec
import Model
import Worker

/// A record or a transaction marker.
struct LogEntry {
    enum TransactionOutcome: UInt8 { case open, committed, aborted }

    var isMarker = false
    /// The producer id, or 0 for a non-transactional record.
    var producer = 0
    var outcome = TransactionOutcome.committed
    /// The Kafka timestamp, in ms.
    var timestamp: Int64
    /// The timestamp before the intake capped it.
    var sourceTimestamp: Int64 { headers.sourceTimestamp ?? timestamp }
    /// The key and the value point into the run's arena.
    var key: UnsafeRawBufferPointer?
    var value: UnsafeRawBufferPointer?
    var headers: [RecordHeader] = []

    init(timestamp: Int64, key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?, headers: [RecordHeader] = []) {
        self.timestamp = timestamp
        self.key = key
        self.value = value
        self.headers = headers
    }

    var isVisible: Bool { !isMarker && outcome == .committed }

    /// The record as one line of a trace.
    var traceText: String {
        var words = ["timestamp=\(timestamp)", "producer=\(producer)", "key=\(Self.text(key.map { Array($0) }))"]
        for header in headers { words.append("\(header.name)=\(Self.text(header.value))") }
        if let control = ControlRecord(value) {
            words.append("control=\(control.kind) merge=\(control.merge) survivor=\(Self.text(control.survivor))")
            if let time = control.time { words.append("time=\(time)") }
        } else {
            words.append("value=\(Self.text(value.map { Array($0) }))")
        }
        return words.joined(separator: " ")
    }

    /// Escapes all but printable ASCII, so that `grep` finds an id in a binary record too.
    private static func text(_ bytes: [UInt8]?) -> String {
        guard let bytes else { return "null" }
        var text = ""
        for byte in bytes {
            if byte >= 32 && byte < 127 {
                text.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                text += (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16)
            }
        }
        return text
    }
}

/// The log of one partition. It keeps every record for the post-run checks. Records deleted by retention lie below
/// `start`, and records from before the topic was recreated are in `previousLogs`.
final class PartitionLog {
    let partition: TopicPartition
    private(set) var entries: [LogEntry] = []
    /// The log's earlier contents, one element for each time the topic was deleted and recreated.
    private(set) var previousLogs: [[LogEntry]] = []
    /// The log start offset.
    private(set) var start: Int64 = 0
    /// Every value that `start` has had.
    private(set) var startOffsets: Set<Int64> = [0]
    /// The first offset of each open transaction, by producer.
    private var openTransactions: [Int: Int64] = [:]
    /// The last stable offset, up to which a `read_committed` consumer can read.
    private(set) var lastStableOffset: Int64 = 0
    /// Called when `lastStableOffset` advances.
    var onStableOffsetAdvanced: () -> Void = {}
    private weak var scheduler: Scheduler?

    init(_ partition: TopicPartition, _ scheduler: Scheduler) {
        self.partition = partition
        self.scheduler = scheduler
    }

    private func show(at offset: Int64, _ text: @autoclosure () -> String) {
        guard let scheduler else { return }
        scheduler.trace.show(scheduler.now, "log: \(partition)@\(offset) \(text())")
    }

    /// The high watermark.
    var end: Int64 { Int64(entries.count) }

    /// Appends a record and returns its offset. Producer 0 writes without a transaction.
    @discardableResult
    func append(_ entry: LogEntry, producer: Int = 0) -> Int64 {
        var entry = entry
        entry.producer = producer
        if producer != 0 {
            entry.outcome = .open
            if openTransactions[producer] == nil { openTransactions[producer] = end }
        }
        show(at: end, entry.traceText)
        entries.append(entry)
        updateLastStableOffset()
        return end - 1
    }

    /// Writes the marker that commits or aborts the open transaction of `producer` in this partition.
    func writeMarker(_ producer: Int, _ outcome: LogEntry.TransactionOutcome, at now: Int64) {
        guard let first = openTransactions.removeValue(forKey: producer) else { return }
        for offset in Int(first)..<entries.count
        where entries[offset].producer == producer && entries[offset].outcome == .open {
            entries[offset].outcome = outcome
        }
        var marker = LogEntry(timestamp: now, key: nil, value: nil)
        marker.isMarker = true
        marker.producer = producer
        marker.outcome = outcome
        show(at: end, "producer=\(producer) \(outcome)")
        entries.append(marker)
        updateLastStableOffset()
    }

    private func updateLastStableOffset() {
        let lastStableOffset = openTransactions.values.min() ?? end
        if lastStableOffset == self.lastStableOffset { return }
        self.lastStableOffset = lastStableOffset
        onStableOffsetAdvanced()
    }

    /// Deletes and recreates the partition, so that offsets start at 0 again.
    func recreate() {
        previousLogs.append(entries)
        (entries, openTransactions, start, lastStableOffset) = ([], [:], 0, 0)
        startOffsets.insert(0)
    }

    var hasOpenTransactions: Bool { !openTransactions.isEmpty }

    /// The entries from before the first recreation, or the current entries if there was none.
    var originalEntries: [LogEntry] { previousLogs.first ?? entries }

    /// Deletes the records before `offset`, but never beyond the high watermark.
    func delete(before offset: Int64) {
        start = max(start, min(offset, end))
        startOffsets.insert(start)
        show(at: start, "is the log start offset")
    }

    /// Returns the committed records from `offset` up to `limit`, including those that retention has deleted.
    func committed(from offset: Int64 = 0, below limit: Int64 = .max) -> [(offset: Int64, entry: LogEntry)] {
        PartitionLog.committed(entries, from: offset, below: limit)
    }

    /// Like `committed(from:below:)`, but reads the log as it was before the first recreation.
    func originallyCommitted(from offset: Int64, below limit: Int64) -> [(offset: Int64, entry: LogEntry)] {
        PartitionLog.committed(originalEntries, from: offset, below: limit)
    }

    /// Returns every record that was ever committed, including those from before a recreation.
    func everCommitted() -> [(offset: Int64, entry: LogEntry)] {
        (previousLogs + [entries]).flatMap { PartitionLog.committed($0, from: 0, below: .max) }
    }

    private static func committed(_ entries: [LogEntry], from offset: Int64, below limit: Int64)
        -> [(offset: Int64, entry: LogEntry)]
    {
        var found: [(offset: Int64, entry: LogEntry)] = []
        let end = Int(min(limit, Int64(entries.count)))
        for index in Int(offset)..<max(Int(offset), end) where entries[index].isVisible {
            found.append((Int64(index), entries[index]))
        }
        return found
    }

    /// Returns the offset of the first committed record at or after `offset`, or nil if there is none.
    func nextCommittedOffset(from offset: Int64) -> Int64? {
        var index = Int(offset)
        while index < entries.count {
            if entries[index].isVisible { return Int64(index) }
            index += 1
        }
        return nil
    }
}

/// Holds the bytes of all records until the run ends.
final class Arena {
    private var blocks: [UnsafeMutableRawPointer] = []
    private var used = 0
    private var capacity = 0

    deinit { for block in blocks { block.deallocate() } }

    func store(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        if bytes.count > capacity - used {
            capacity = max(1 << 16, bytes.count)
            blocks.append(.allocate(byteCount: capacity, alignment: 16))
            used = 0
        }
        let start = blocks[blocks.count - 1] + used
        if let from = bytes.baseAddress { start.copyMemory(from: from, byteCount: bytes.count) }
        used += bytes.count
        return UnsafeRawBufferPointer(start: start, count: bytes.count)
    }

    func store(_ bytes: [UInt8]) -> UnsafeRawBufferPointer { bytes.withUnsafeBytes { store($0) } }
}
