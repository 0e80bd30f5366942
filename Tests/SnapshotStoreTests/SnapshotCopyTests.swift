// Tests the copies of snapshots in a topic: which of them count, what trimming keeps, and when one is due.
import Codec
import Foundation
import Model
import TestSupport
import Testing

@testable import SnapshotStore
@testable import Worker

/// One partition, which a test can change behind its writer's back.
private final class Partition: LogReader, PlainSink {
    var records: [CopiedRecord] = []
    var start: Int64 = 0
    /// Changes a record on its way to the log, or drops it.
    var alter: (CopiedRecord) -> CopiedRecord? = { $0 }
    private(set) var recordsRead = 0

    func send(
        to partition: TopicPartition, key: [UInt8]?, value: UnsafeRawBufferPointer, headers: [RecordHeader],
        timestamp: Int64?
    ) {
        if let record = alter(CopiedRecord(key: key, value: Array(value))) { records.append(record) }
    }

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (start, Int64(records.count)) }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for offset in stride(from: max(from, start), to: end, by: 1) {
            recordsRead += 1
            let result = records[Int(offset)].withBytes { key, value in
                Result { () throws(TransportFailure) in
                    try body(RawRecord(offset: offset, timestamp: nil, key: key, value: value, message: nil))
                }
            }
            try result.get()
        }
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func flush() {}
    func close() {}
}

@Suite struct SnapshotCopyTests {
    private static let hour: Int64 = 3_600_000
    private let folder: TemporaryFolder
    private let storage: FileSnapshotStorage
    private let log = Partition()
    private let topic = SnapshotTopic("copies", group: "g")
    private let schedule = CopySchedule(erasurePeriod: nil)

    init() throws {
        folder = try TemporaryFolder()
        storage = try FileSnapshotStorage(folder: folder.url.path, instance: "a")
    }

    private func identity(_ batch: UInt64, genesis: UInt64 = 1, offset: Int64 = 0, group: String = "g")
        -> SnapshotIdentity
    {
        let genesis = Genesis(
            id: Digest(high: genesis, low: 0), group: group, createdAt: 0, emitFrom: .min, startOffsets: ["in": 0])
        var record = JournalRecord(
            genesis: genesis, shard: 0, batch: batch, slices: [], offsets: ["in": offset], version: .zero, clock: nil,
            effects: .zero)
        let bytes = record.seal(after: .zero)
        return SnapshotIdentity(
            group: group, topics: ["in"], shard: 0, batch: batch, chain: record.chain, journalRecord: bytes)
    }

    /// The second chunk does not compress, and so takes many records.
    private func chunks(_ batch: UInt64) -> [[UInt8]] {
        var random = SplitMix64(seed: batch)
        return [[1], (0..<5_000).map { _ in UInt8(truncatingIfNeeded: random.next()) }, Array("ann ann ann".utf8)]
    }

    private func publish(_ identity: SnapshotIdentity) throws {
        try storage.publish(identity, chunks(identity.batch))
    }

    private func copy(_ identity: SnapshotIdentity, now: Int64 = 0, to other: Partition? = nil) throws {
        try publish(identity)
        let writer = CopyWriter(
            SnapshotTopic("copies", group: identity.group), sink: other ?? log, reader: other ?? log,
            maxMessageBytes: 1_000)
        try writer.copy(identity, from: storage, id: .random(in: 0 ... .max), now: now)
    }

    /// Copies a snapshot whose writer dies before the seal.
    private func abandon(_ identity: SnapshotIdentity, now: Int64 = 0) throws {
        try copy(identity, now: now)
        log.records.removeLast()
    }

    private func listed() throws -> [SnapshotCopy] { try topic.list(shard: 0, log, progress: {}) }

    private func load(_ copy: SnapshotCopy) throws -> [[UInt8]] {
        var loaded: [[UInt8]] = []
        if let failure = try topic.load(copy, log, progress: {}, body: { loaded.append(Array($0)) }) { throw failure }
        return loaded
    }

    private func cleanUp(keep: Int = 2, offsets: [UInt64: Int64] = [:]) -> CleanUp {
        CleanUp(
            group: "g", shard: 0, genesis: Digest(high: 1, low: 0), keep: keep,
            journal: TopicPartition(topic: "journal", partition: 0), offsets: offsets)
    }

    /// Returns the batch of the oldest copy that is kept, and the offset from which records are.
    private func kept(now: Int64 = 0) throws -> [Int64]? {
        guard case .oldest(let copy, let from) = try topic.limit(of: cleanUp(), schedule, now: now, log) else {
            return nil
        }
        return [Int64(copy.batch), from.1]
    }

    @Test func aCopyIsTheFileInRecordsThatFitTheTopic() throws {
        try copy(identity(7))
        let file = try #require(try storage.open(identity(7)))
        var bytes: [UInt8] = []
        try StreamFile.copy(file.path) { bytes += $0 }
        #expect(log.records.dropLast().flatMap { $0.value ?? [] } == bytes)
        #expect(log.records.allSatisfy { ($0.key ?? []).count + ($0.value ?? []).count < 1_000 })
        #expect(try listed().map(\.identity) == [identity(7)])
        #expect(try load(listed()[0]) == chunks(7))
    }

    @Test func listingReadsOneRecordOfEachCopyAndCountsOnlyCompleteOnes() throws {
        for batch: UInt64 in 1...3 { try copy(identity(batch)) }
        try abandon(identity(4))
        log.start = 1
        let before = log.recordsRead
        #expect(try listed().map(\.identity.batch) == [3, 2])
        #expect(log.recordsRead - before == 4)
    }

    @Test func aFencedWriterNeitherHidesNorOutranksANewerCopy() throws {
        let zombie = Partition()
        try copy(identity(5), to: zombie)
        var late = zombie.records[...]
        log.alter = { [log] record in
            if late.count > 2 { log.records.append(late.removeFirst()) }
            return record
        }
        try copy(identity(9))
        log.alter = { $0 }
        log.records += late
        #expect(try listed().map(\.identity.batch) == [9, 5])
        #expect(try listed().map(load) == [chunks(9), chunks(5)])
    }

    @Test(arguments: 0..<15, [false, true]) func aCopyWithABadRecordIsNeverSealed(index: Int, isLost: Bool) throws {
        var count = 0
        log.alter = { record in
            defer { count += 1 }
            var record = record
            if count == index { record.value?[0] ^= 1 }
            return count == index && isLost ? nil : record
        }
        #expect(throws: SnapshotFailure.self) { try copy(identity(1)) }
        #expect(count == 15 && (try? listed()) == [])
    }

    @Test func damageAfterTheSealIsFoundByTheReader() throws {
        try copy(identity(1))
        log.records[5].value?[100] ^= 1
        #expect(throws: SnapshotFailure.self) { try load(listed()[0]) }
    }

    @Test func aCopyThatIsDeletedWhileItIsReadIsNotCalledDamaged() throws {
        try copy(identity(1))
        let found = try listed()[0]
        log.start = 3
        #expect(throws: TransportFailure.self) { try load(found) }
    }

    @Test func trimmingKeepsTheCopiesOfTwoBatches() throws {
        try copy(identity(1))
        try copy(identity(1))
        #expect(try kept() == nil)
        let second = Int64(log.records.count)
        try copy(identity(2))
        try copy(identity(3))
        #expect(try kept() == [2, second])
    }

    @Test func aFencedInstanceKeepsWhatItsSuccessorHasBegun() throws {
        try abandon(identity(9))
        try copy(identity(4))
        try copy(identity(5))
        #expect(try kept() == [4, 0])
    }

    @Test func theCopyOfAnotherStateIsKeptOnlyWhileItIsRecent() throws {
        try copy(identity(1, genesis: 2))
        let own = Int64(log.records.count)
        try copy(identity(4))
        try copy(identity(5))
        #expect(try kept(now: Self.hour - 1) == [4, 0])
        #expect(try kept(now: Self.hour) == [4, own])
    }

    @Test func aTopicThatAnotherGroupUsesIsNeverTrimmed() throws {
        try copy(identity(1, group: "other"))
        try copy(identity(4))
        try copy(identity(5))
        #expect(try listed().map(\.identity.batch) == [5, 4])
        #expect(throws: TransportFailure.self) { try kept() }
    }

    @Test func theJournalIsTrimmedToTheOlderCopyOrAnOlderFile() throws {
        func deletions(keep: Int) throws -> [String] {
            try cleanUp(keep: keep, offsets: [2: 20, 3: 30, 4: 40, 5: 50, 6: 60])
                .prune(storage, trimmedInput: "in") { () throws(TransportFailure) in
                    try topic.limit(of: cleanUp(), schedule, now: 0, log)
                }.map { "\($0.0.topic) \($0.1)" }
        }
        try publish(identity(2, offset: 200))
        try copy(identity(3, offset: 300))
        for batch: UInt64 in 5...6 { try publish(identity(batch, offset: 100 * Int64(batch))) }
        #expect(try deletions(keep: 9) == [])
        try copy(identity(4, offset: 400))
        #expect(try deletions(keep: 9) == ["journal 20", "in 200", "copies 0"])
        #expect(try deletions(keep: 2) == ["journal 30", "in 300", "copies 0"])
    }

    @Test func aCopyIsDueOnceTheRecordsOutweighItOrAnHourHasPassed() {
        let newest = SnapshotCopy(identity: identity(1, offset: 50), offsets: 0..<1, id: 0, writtenAt: 10 * Self.hour)
        func delay(records: Int64, minutes: Int64) -> Int64 {
            schedule.delay(
                of: identity(2, offset: 50 + records), bytes: 1_000_000, after: newest,
                now: newest.writtenAt + minutes * 60_000)
        }
        #expect(schedule.delay(of: identity(1), bytes: 1_000_000, after: nil, now: 0) == 0)
        #expect([delay(records: 9_999, minutes: 15), delay(records: 10_000, minutes: 15)] == [45 * 60_000, 0])
        #expect([delay(records: 1, minutes: 60), delay(records: 1, minutes: -120)] == [0, 0])
        #expect(CopySchedule(erasurePeriod: 2_000).interval == 1_000)
    }

    @Test func theSearchUnpacksWhatIsLeftOfACopy() throws {
        try abandon(identity(1))
        var (search, found) = (CopySearch(), [[UInt8]]())
        for record in log.records.dropFirst(2) {
            record.withBytes { search.add(key: $0, value: $1) { found.append(Array($0)) } }
        }
        #expect(found == Array(chunks(1).dropFirst()))
    }
}
