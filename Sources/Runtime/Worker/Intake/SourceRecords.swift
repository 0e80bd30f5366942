// Buffers the records of the source topics that rfmd maps and repartitions, and interleaves all their partitions in
// timestamp order. Each partition is one input.
import Codec
import Model

struct SourceRecords {
    /// The per-partition buffer limits. They are low because the source topics may have hundreds of partitions.
    private static let maxBufferedRecords = 2_000
    private static let maxBufferedBytes = 1 << 20

    private(set) var inputs: [InputBuffer]
    /// The number of source partitions, which come first in `inputs`. The rest belong to the relay topic, which carries
    /// a merged customer's state from the shard that held it to another shard. A shard is the customer state of one
    /// partition. Relay partitions are excluded from timestamp ordering and from `caughtUpAt`. This lets a customer
    /// merge complete quickly during a backlog, and keeps one shard's open transaction from holding up the other
    /// shards.
    private let sourceCount: Int
    /// The records that have been processed but not released, in order, and the last of them in each input. They are
    /// released together, because interleaved partitions would otherwise need a fingerprint of almost every record.
    private var processed: [RawRecord] = []
    private var lastProcessed: [RawRecord?]
    /// The last released record of each input that has advanced since `finishBatch`, by its index in `inputs`.
    private var lastRecords: [Int: RecordFingerprint] = [:]

    /// If it is set, the records of all other sources stay in their buffers.
    var onlyTopics: Set<String>?

    /// `positions` contains the next offset to read in each partition.
    init(_ positions: [(TopicPartition, Int64)], relay: [(TopicPartition, Int64)] = []) {
        inputs = (positions + relay).map { InputBuffer($0.0, from: $0.1) }
        sourceCount = positions.count
        lastProcessed = inputs.map { _ in nil }
    }

    /// The index in `inputs` of the first relay partition that has buffered records.
    var nextRelayInput: Int? { inputs[sourceCount...].firstIndex { $0.bufferedCount > 0 } }

    /// The next offset in each partition of each source.
    var offsets: [String: [Int64]] {
        inputs[..<sourceCount].reduce(into: [:]) { $0[$1.partition.topic, default: []].append($1.nextOffset) }
    }

    var hasBufferedRecords: Bool { inputs.contains { $0.bufferedCount > 0 } }

    /// The timestamp of the oldest buffered record, in ms.
    var oldestTimestamp: Int64? { inputs.compactMap(\.oldestTimestamp).min() }

    /// Moves fetched records into the buffers that have space. Returns false if no partition advanced.
    mutating func read(from source: any RecordSource) throws(TransportFailure) -> Bool {
        releaseProcessed(source.release)
        var didRead = false
        for index in inputs.indices {
            let capacity = SourceRecords.maxBufferedRecords - inputs[index].bufferedCount
            if capacity <= 0 || inputs[index].bufferedBytes >= SourceRecords.maxBufferedBytes { continue }
            let before = inputs[index].readUpTo
            let end = try source.take(inputs[index].partition, limit: capacity, into: &inputs[index].records)
            inputs[index].noteRead(end: end)
            if inputs[index].readUpTo != before { didRead = true }
        }
        return didRead
    }

    /// Returns the input whose next record has the earliest timestamp. Ties go to the first input. Returns nil if
    /// nothing is buffered. Also returns nil if an input has an empty buffer but is not known to be caught up, because
    /// it may still deliver an earlier record.
    func next(wallTime: Int64, _ source: any RecordSource) -> Int? {
        var first: Int?
        var earliest = Int64.max
        for index in 0..<sourceCount where isRead(index) {
            if inputs[index].bufferedCount == 0 {
                if inputs[index].caughtUpAt(source.endOffset(of: inputs[index].partition), wallTime: wallTime) == nil {
                    return nil
                }
                continue
            }
            let time = inputs[index].records[inputs[index].head].timestamp ?? wallTime
            if first == nil || time < earliest { (first, earliest) = (index, time) }
        }
        return first
    }

    private func isRead(_ index: Int) -> Bool { onlyTopics?.contains(inputs[index].partition.topic) != false }

    /// Returns up to `limit` records from this input, stopping as soon as another input has an earlier record.
    func nextRecords(of index: Int, wallTime: Int64, limit: Int) -> ArraySlice<RawRecord> {
        var until = Int64.max
        for other in 0..<sourceCount where other != index && inputs[other].bufferedCount > 0 && isRead(other) {
            until = min(until, inputs[other].records[inputs[other].head].timestamp ?? wallTime)
        }
        let waiting = inputs[index].records[inputs[index].head...].prefix(limit)
        var count = 1
        while count < waiting.count, (waiting[waiting.startIndex + count].timestamp ?? wallTime) <= until { count += 1 }
        return waiting.prefix(count)
    }

    /// Marks the next `count` records of an input as processed. The next `read` or `finishBatch` releases them.
    mutating func markProcessed(_ count: Int, of index: Int) {
        let head = inputs[index].head
        processed += inputs[index].records[head..<head + count]
        lastProcessed[index] = processed.last
        inputs[index].head += count
        inputs[index].nextOffset = inputs[index].records[head + count - 1].offset + 1
        if inputs[index].bufferedCount == 0 {
            inputs[index].records.removeAll(keepingCapacity: true)
            inputs[index].head = 0
            inputs[index].nextOffset = inputs[index].readUpTo
        } else if inputs[index].head > inputs[index].bufferedCount {
            inputs[index].records.removeSubrange(..<inputs[index].head)
            inputs[index].head = 0
        }
    }

    private mutating func releaseProcessed(_ release: (ArraySlice<RawRecord>) -> Void) {
        if processed.isEmpty { return }
        for index in inputs.indices {
            if let record = lastProcessed[index].take() { lastRecords[index] = RecordFingerprint(record) }
        }
        release(processed[...])
        processed.removeAll(keepingCapacity: true)
    }

    /// Releases the processed records. Returns the state records that identify the last one of each input, which must be
    /// committed together with the offsets.
    mutating func finishBatch(release: (ArraySlice<RawRecord>) -> Void) -> [IntakeStateRecord] {
        releaseProcessed(release)
        defer { lastRecords = [:] }
        return lastRecords.sorted { $0.key < $1.key }.map { .lastRecord(inputs[$0].partition, $1) }
    }

    /// Advances each drained input past the transaction markers that follow its last record, and returns the inputs
    /// that moved. If the offset stopped short of a marker and retention later deleted that marker, it would look as if
    /// a record had been lost.
    mutating func skipTransactionMarkers() -> Set<Int> {
        var moved: Set<Int> = []
        for index in inputs.indices
        where inputs[index].bufferedCount == 0 && inputs[index].nextOffset < inputs[index].readUpTo {
            inputs[index].nextOffset = inputs[index].readUpTo
            moved.insert(index)
        }
        return moved
    }

    mutating func discard(release: (ArraySlice<RawRecord>) -> Void) {
        releaseProcessed(release)
        for index in inputs.indices { inputs[index].discardRecords(release) }
    }

    /// Returns the time, in ms, of the oldest of the sources' end offsets, or nil if one of them is unknown.
    func answeredAt(_ source: any RecordSource) -> Int64? {
        let times = inputs[..<sourceCount].compactMap { source.endOffset(of: $0.partition)?.requestedAt }
        return times.count == sourceCount ? times.min() : nil
    }

    /// Returns a time, in ms, at which every source had been read to its end. Returns nil unless every input has been
    /// processed up to its last known end offset.
    func caughtUpAt(_ source: any RecordSource) -> Int64? {
        var earliest = Int64.max
        for input in inputs[..<sourceCount] {
            guard let endOffset = source.endOffset(of: input.partition),
                (input.bufferedCount == 0 ? input.readUpTo : input.nextOffset) >= endOffset.offset
            else { return nil }
            earliest = min(earliest, endOffset.requestedAt)
        }
        return inputs.isEmpty ? nil : earliest
    }
}
