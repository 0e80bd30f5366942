// In-memory topics for recovery tests. They can be read both as whole logs (`LogReader`) and through a consumer
// (`RecordSource`).
import Codec
import Model
import Testing

@testable import Worker

final class MemoryLog: LogReader, RecordSource {
    private var records: [TopicPartition: [RawRecord]] = [:]
    /// Owns the bytes that the records point to.
    private var buffers: [ByteBuffer] = []
    private var positions: [TopicPartition: Int] = [:]
    /// The log start offset of each partition. The default is 0.
    var startOffsets: [TopicPartition: Int64] = [:]
    /// The partitions that `read` was called for.
    private(set) var partitionsRead: Set<TopicPartition> = []

    @discardableResult
    func append(_ value: [UInt8], key: String = "", timestamp: Int64? = nil, to partition: TopicPartition) -> RawRecord
    {
        let record = RawRecord(
            offset: range(of: partition).end, timestamp: timestamp, key: keep(Array(key.utf8)), value: keep(value),
            message: nil)
        records[partition, default: []].append(record)
        return record
    }

    private func keep(_ bytes: [UInt8]) -> UnsafeRawBufferPointer {
        let buffer = ByteBuffer()
        buffer.append(contentsOf: bytes)
        buffers.append(buffer)
        return buffer.bytes
    }

    /// Replays all of a shard's queued batches, as a worker does.
    func replay(_ shard: Shard, _ versions: VersionCache) throws {
        assign(shard.fetchOffsets([], versions))
        while shard.isReplaying {
            switch shard.replayNextSlice(versions, headers: headers, release: release) {
            case .needsRecords: try #require(try shard.read(from: self))
            case .mismatch(let committed, _): throw WorkerFailure.defect("batch \(committed.batch) differs")
            case .replacedInput(let finding): throw WorkerFailure.replacedInput(finding)
            case .applied, .done: break
            }
        }
    }

    // MARK: LogReader

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
        (startOffsets[partition] ?? 0, Int64(records[partition]?.count ?? 0))
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        partitionsRead.insert(partition)
        for record in records[partition, default: []][Int(from)..<Int(end)] { try body(record) }
    }

    // MARK: RecordSource

    func assign(_ offsets: [TopicPartition: Int64]) { positions = offsets.mapValues { Int($0) } }

    func take(_ partition: TopicPartition, limit: Int, into taken: inout [RawRecord]) -> Int64? {
        guard let position = positions[partition] else { return nil }
        let next = records[partition, default: []].dropFirst(position).prefix(limit)
        taken += next
        positions[partition] = position + next.count
        return nil
    }

    var wake: @Sendable () -> Void { {} }
    func poll(timeout: Int32) -> GroupEvent? { nil }
    func unassign() {}
    func close() {}
    func wait(timeout: Int32) {}
    func release(_ records: ArraySlice<RawRecord>) {}
    func headers(of record: RawRecord) -> [RecordHeader] { [] }
    func isBeingWritten(_ partition: TopicPartition) -> Bool { false }
    func endOffset(of partition: TopicPartition) -> EndOffsetSample? { nil }
    func committedOffsets(_ partitions: [TopicPartition]) -> [TopicPartition: Int64] { [:] }
}
