// In-memory replacements for a worker's Kafka clients, so that a benchmark needs no broker. Records are generated on
// demand or before timing starts. Only the parts of a transaction that recovery needs are stored.
import Codec
import Glibc
import Model
import Synchronization
import Worker

/// One input topic whose partitions all hold the same workload, with one worker per partition. Committed offsets and
/// records survive worker restarts.
///
/// It is `Sendable` because all mutable state is accessed under the lock.
final class MemoryCluster: Sendable {
    static let input = "shop.events"
    static let outputs = OutputTopics(
        ladders: ["tier": "tier", "lifecycle": "lifecycle"], warnings: "warnings", deadLetters: "letters",
        journal: "journal", versions: "versions")

    let workload: Workload
    private struct Committed {
        var positions: [TopicPartition: Int64] = [:]
        var records: [TopicPartition: [(key: [UInt8]?, value: [UInt8]?)]] = [:]
        /// The end offset of the input. Records at or beyond this offset have not arrived yet.
        var limit: Int
    }
    private let committed: Mutex<Committed>
    fileprivate let prepared: PreparedRecords?

    /// `limit` is the initial end offset of the input. Records whose offsets are in `prepared` are generated now
    /// instead of when they are consumed.
    init(_ workload: Workload, limit: Int, prepared numbers: Range<Int>? = nil) {
        self.workload = workload
        prepared = numbers.map { PreparedRecords(workload, $0) }
        committed = Mutex(Committed(limit: limit))
    }

    /// Makes the records below `limit` available.
    func makeAvailable(upTo limit: Int) { committed.withLock { $0.limit = limit } }

    var limit: Int { committed.withLock { $0.limit } }

    func positions(_ partitions: [TopicPartition]) -> [TopicPartition: Int64] {
        committed.withLock { committed in committed.positions.filter { partitions.contains($0.key) } }
    }

    func records(_ partition: TopicPartition) -> [(key: [UInt8]?, value: [UInt8]?)] {
        committed.withLock { $0.records[partition] ?? [] }
    }

    /// A transactional record that the cluster retains.
    struct RetainedRecord {
        var partition: TopicPartition
        var key: [UInt8]?
        var value: [UInt8]?
        var isTracked: Bool
    }

    /// Filters a chunk down to the records that recovery needs. Recovery reads two topics: the one that stores each
    /// version of the rules, and the journal, which describes each committed batch.
    static func retainedRecords(_ chunk: MessageChunk) -> [RetainedRecord] {
        chunk.messages.compactMap { message in
            let topic = chunk.topics[message.topic]
            guard topic == outputs.journal || topic == outputs.versions else { return nil }
            return RetainedRecord(
                partition: TopicPartition(topic: topic, partition: message.partition),
                key: message.key.map { [UInt8](chunk.bytes[$0]) },
                value: message.value.map { [UInt8](chunk.bytes[$0]) },
                isTracked: message.isTracked)
        }
    }

    /// Stores the records and the input offsets. Returns the offsets of the records that have `isTracked` set.
    func commit(_ records: [RetainedRecord], _ inputs: InputOffsets) -> [Int64] {
        committed.withLock { committed in
            var offsets: [Int64] = []
            for record in records {
                if record.isTracked { offsets.append(Int64(committed.records[record.partition]?.count ?? 0)) }
                committed.records[record.partition, default: []].append((record.key, record.value))
            }
            for (partition, position) in inputs.offsets { committed.positions[partition] = position }
            return offsets
        }
    }
}

/// Pregenerated records. It is `Sendable` because they never change after initialisation.
private final class PreparedRecords: @unchecked Sendable {
    let numbers: Range<Int>
    private let bytes: UnsafeMutableRawPointer

    init(_ workload: Workload, _ numbers: Range<Int>) {
        self.numbers = numbers
        bytes = .allocate(byteCount: max(1, numbers.count) * Workload.recordBytes, alignment: 64)
        let writer = RecordWriter()
        for number in numbers { writer.write(workload.event(number), number: number, to: record(number)) }
    }

    deinit { bytes.deallocate() }

    func record(_ number: Int) -> UnsafeMutableRawPointer {
        bytes + (number - numbers.lowerBound) * Workload.recordBytes
    }
}

private final class MemoryMembership: Membership {}

/// Called on the worker's thread with each record's number, before the record is applied.
typealias RecordProbe = @Sendable (Int64) -> Void

final class MemorySource: RecordSource {
    private let cluster: MemoryCluster
    private let partition: TopicPartition
    private let probe: RecordProbe
    private let writer = RecordWriter()
    private var isAssigned = false
    private var position: Int64 = 0
    private let woken = WakeFlag()

    private final class WakeFlag: Sendable {
        let flag = Atomic<Bool>(false)
    }

    /// The maximum number of records that one `take` returns.
    private static let maxRecordsPerTake = 4_096

    /// The records returned by one `take`. Their memory is reused once the last of them is released. `bytes` is nil for
    /// pregenerated records, which stay in memory.
    private struct Chunk {
        let bytes: UnsafeMutableRawPointer?
        var remaining: Int
    }

    /// Records are released in the order in which they were taken.
    private var chunks: [Chunk] = []
    private var freeBuffers: [UnsafeMutableRawPointer] = []

    init(_ cluster: MemoryCluster, worker: Int, probe: @escaping RecordProbe) {
        self.cluster = cluster
        partition = TopicPartition(topic: MemoryCluster.input, partition: Int32(worker))
        self.probe = probe
    }

    func poll(timeout: Int32) -> GroupEvent? {
        if isAssigned { return nil }
        isAssigned = true
        return .assigned([partition], membership: MemoryMembership())
    }

    func assign(_ positions: [TopicPartition: Int64]) { position = positions[partition] ?? 0 }

    func unassign() {
        for chunk in chunks { chunk.bytes?.deallocate() }
        for bytes in freeBuffers { bytes.deallocate() }
        (chunks, freeBuffers) = ([], [])
    }

    func close() { unassign() }

    func wait(timeout: Int32) {
        var remaining = Int(timeout) * 5
        while remaining > 0 && position >= cluster.limit && !woken.flag.exchange(false, ordering: .acquiring) {
            usleep(200)
            remaining -= 1
        }
    }

    var wake: @Sendable () -> Void {
        { [woken] in woken.flag.store(true, ordering: .releasing) }
    }

    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) -> Int64? {
        var count = min(limit, cluster.limit - Int(position), MemorySource.maxRecordsPerTake)
        if count <= 0 { return position }
        let first = Int(position)
        if let prepared = cluster.prepared {
            if prepared.numbers.contains(first) {
                count = min(count, prepared.numbers.upperBound - first)
                chunks.append(Chunk(bytes: nil, remaining: count))
                for number in first..<first + count { add(number, prepared.record(number), to: &records) }
                return nil
            }
            if first < prepared.numbers.lowerBound { count = min(count, prepared.numbers.lowerBound - first) }
        }
        let bytes =
            freeBuffers.popLast()
            ?? UnsafeMutableRawPointer.allocate(
                byteCount: MemorySource.maxRecordsPerTake * Workload.recordBytes, alignment: 64)
        chunks.append(Chunk(bytes: bytes, remaining: count))
        for index in 0..<count {
            let record = bytes + index * Workload.recordBytes
            writer.write(cluster.workload.event(first + index), number: first + index, to: record)
            add(first + index, record, to: &records)
        }
        return nil
    }

    private func add(_ number: Int, _ record: UnsafeMutableRawPointer, to records: inout [RawRecord]) {
        records.append(
            RawRecord(
                offset: Int64(number), timestamp: cluster.workload.event(number).time,
                key: UnsafeRawBufferPointer(start: record + RecordWriter.idRange.lowerBound, count: Workload.idBytes),
                value: UnsafeRawBufferPointer(start: record, count: Workload.recordBytes), message: nil))
        position = Int64(number) + 1
    }

    func release(_ records: ArraySlice<RawRecord>) {
        var released = records.count
        while released > 0 {
            let count = min(released, chunks[0].remaining)
            chunks[0].remaining -= count
            released -= count
            if chunks[0].remaining == 0, let bytes = chunks.removeFirst().bytes { freeBuffers.append(bytes) }
        }
    }

    func headers(of record: RawRecord) -> [RecordHeader] {
        probe(record.offset)
        return []
    }

    func endOffset(of partition: TopicPartition) -> EndOffsetSample? { nil }

    func committedOffsets(_ partitions: [TopicPartition]) -> [TopicPartition: Int64] { cluster.positions(partitions) }
}

final class MemorySink: TransactionSink {
    private let cluster: MemoryCluster

    private var records: [MemoryCluster.RetainedRecord] = []

    init(_ cluster: MemoryCluster) { self.cluster = cluster }

    func initialize(cancelled: @escaping () -> Bool) {}
    func produce(_ chunk: MessageChunk) { records += MemoryCluster.retainedRecords(chunk) }
    func commit(_ inputs: InputOffsets) -> CommitOutcome {
        defer { records = [] }
        return .committed(offsets: cluster.commit(records, inputs))
    }
    func abort(_ inputs: InputOffsets) { records = [] }
    func waitForMarkers() {}

    func serveCallbacks() {}
    func close() {}
}

final class MemoryReader: LogReader {
    private let cluster: MemoryCluster

    init(_ cluster: MemoryCluster) { self.cluster = cluster }

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
        if partition.topic == MemoryCluster.input { return (0, Int64(cluster.limit)) }
        return (0, Int64(cluster.records(partition).count))
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        let records = cluster.records(partition)
        for offset in max(0, from)..<min(end, Int64(records.count)) {
            try progress()
            let (key, value) = records[Int(offset)]
            let bytes = (key ?? []) + (value ?? [])
            let split = key?.count ?? 0
            let buffer = ByteBuffer(capacity: bytes.count)
            buffer.append(contentsOf: bytes)
            try body(
                RawRecord(
                    offset: offset, timestamp: nil,
                    key: key == nil ? nil : UnsafeRawBufferPointer(rebasing: buffer.bytes[..<split]),
                    value: value == nil ? nil : UnsafeRawBufferPointer(rebasing: buffer.bytes[split...]), message: nil))
            withExtendedLifetime(buffer) {}
        }
    }

    /// Generates the record as a consumer does, because `read` finds only stored records, and the input is not stored.
    func firstRecord(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void
    ) -> RecordFingerprint? {
        let source = MemorySource(cluster, worker: Int(partition.partition)) { _ in }
        defer { source.close() }
        source.assign([partition: from])
        var records: [RawRecord] = []
        _ = source.take(partition, limit: from < end ? 1 : 0, into: &records)
        return records.first.map { RecordFingerprint($0) }
    }

    func close() {}
}
