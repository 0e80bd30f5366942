// A broker's log of one partition: records, transaction markers and the last stable offset.
import Model
import Worker

/// A record or a transaction marker.
struct LogEntry {
    enum Fate: UInt8 { case open, committed, aborted }

    var isMarker = false
    /// The producer id, or 0 for a non-transactional record.
    var producer = 0
    var fate = Fate.committed
    /// The Kafka timestamp, ms.
    var timestamp: Int64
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

    var isVisible: Bool { !isMarker && fate == .committed }
}

/// The log of one partition. It keeps all records for the auditor: those that retention deleted lie below `start`, and
/// those from before the topic was recreated are in `previousLogs`.
final class PartitionLog {
    let partition: TopicPartition
    private(set) var entries: [LogEntry] = []
    /// The contents of the log at each time that the topic was deleted and recreated.
    private(set) var past: [[LogEntry]] = []
    /// The log start offset.
    private(set) var start: Int64 = 0
    /// Every value that `start` has had.
    private(set) var starts: Set<Int64> = [0]
    /// The first offset of each open transaction, by producer.
    private var open: [Int: Int64] = [:]
    /// The last stable offset, up to which a `read_committed` consumer can read.
    private(set) var stable: Int64 = 0
    /// Called when `lastStableOffset` advances.
    var onStable: () -> Void = {}

    init(_ partition: TopicPartition) { self.partition = partition }

    /// The high watermark.
    var end: Int64 { Int64(entries.count) }

    /// Appends a record and returns its offset. Producer 0 writes without a transaction.
    @discardableResult
    func append(_ entry: LogEntry, producer: Int = 0) -> Int64 {
        var entry = entry
        entry.producer = producer
        if producer != 0 {
            entry.fate = .open
            if open[producer] == nil { open[producer] = end }
        }
        entries.append(entry)
        updateStable()
        return end - 1
    }

    /// Writes the marker that commits or aborts the open transaction of `producer` in this partition.
    func mark(_ producer: Int, _ fate: LogEntry.Fate, at now: Int64) {
        guard let first = open.removeValue(forKey: producer) else { return }
        for offset in Int(first)..<entries.count
        where entries[offset].producer == producer && entries[offset].fate == .open {
            entries[offset].fate = fate
        }
        var marker = LogEntry(timestamp: now, key: nil, value: nil)
        marker.isMarker = true
        marker.producer = producer
        marker.fate = fate
        entries.append(marker)
        updateStable()
    }

    private func updateStable() {
        let stable = open.values.min() ?? end
        if stable == self.stable { return }
        self.stable = stable
        onStable()
    }

    /// Deletes and recreates the partition, so that offsets start at 0 again.
    func renew() {
        past.append(entries)
        (entries, open, start, stable) = ([], [:], 0, 0)
        starts.insert(0)
    }

    var hasOpenTransactions: Bool { !open.isEmpty }

    /// The entries from before the first recreation, or the current entries if there was none.
    var original: [LogEntry] { past.first ?? entries }

    /// Deletes the records before `offset`, but at most up to the high watermark.
    func delete(before offset: Int64) {
        start = max(start, min(offset, end))
        starts.insert(start)
    }

    /// Returns the committed records from `offset` up to `limit`, including those that retention has deleted.
    func committed(from offset: Int64 = 0, below limit: Int64 = .max) -> [(offset: Int64, entry: LogEntry)] {
        PartitionLog.committed(entries, from: offset, below: limit)
    }

    /// Like `committed(from:below:)`, but reads the log as it was before the first recreation.
    func originallyCommitted(from offset: Int64, below limit: Int64) -> [(offset: Int64, entry: LogEntry)] {
        PartitionLog.committed(original, from: offset, below: limit)
    }

    /// Returns every record that was ever committed, including those from before a recreation.
    func everCommitted() -> [(offset: Int64, entry: LogEntry)] {
        (past + [entries]).flatMap { PartitionLog.committed($0, from: 0, below: .max) }
    }

    private static func committed(_ entries: [LogEntry], from offset: Int64, below limit: Int64)
        -> [(offset: Int64, entry: LogEntry)]
    {
        var found: [(offset: Int64, entry: LogEntry)] = []
        let end = Int(min(limit, Int64(entries.count)))
        for at in Int(offset)..<max(Int(offset), end) where entries[at].isVisible {
            found.append((Int64(at), entries[at]))
        }
        return found
    }

    /// Returns the offset of the first committed record at or after `offset`, or nil if there is none.
    func next(from offset: Int64) -> Int64? {
        var at = Int(offset)
        while at < entries.count {
            if entries[at].isVisible { return Int64(at) }
            at += 1
        }
        return nil
    }
}

/// Holds the bytes of all records until the run ends.
final class Arena {
    private var blocks: [UnsafeMutableRawPointer] = []
    private var used = 0
    private var room = 0

    deinit { for block in blocks { block.deallocate() } }

    func keep(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        if bytes.count > room - used {
            room = max(1 << 16, bytes.count)
            blocks.append(.allocate(byteCount: room, alignment: 16))
            used = 0
        }
        let start = blocks[blocks.count - 1] + used
        if let from = bytes.baseAddress { start.copyMemory(from: from, byteCount: bytes.count) }
        used += bytes.count
        return UnsafeRawBufferPointer(start: start, count: bytes.count)
    }

    func keep(_ bytes: [UInt8]) -> UnsafeRawBufferPointer { bytes.withUnsafeBytes { keep($0) } }
}
