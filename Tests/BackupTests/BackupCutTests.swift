// Tests which records of rfmd's own topics a backup takes, and where it cuts them.
import Codec
import Engine
import Model
import SnapshotStore
import Testing
import Threads
import Worker

@testable import Backup
@testable import Intake

/// Topics of one partition each, for a group without shards.
private final class CutTopics: WatermarkReader {
    let names = OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v")
    var records: [String: [(key: [UInt8], value: [UInt8]?)]] = [:]
    var firstOffsets: [String: Int64] = [:]
    /// How many more requests find the intake's last record in an open transaction.
    var openFor = 0

    func add(_ state: IntakeStateRecord...) { records[names.intake, default: []] += state.map { ($0.key, $0.value) } }
    func add(keys: String..., to topic: String) { records[topic] = keys.map { (Array($0.utf8), Array("1".utf8)) } }

    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
        (firstOffsets[partition.topic] ?? 0, Int64(records[partition.topic]?.count ?? 0))
    }
    func highWatermarks(of partitions: [TopicPartition]) -> [TopicPartition: Int64] {
        Dictionary(uniqueKeysWithValues: partitions.map { ($0, range(of: $0).end) })
    }
    func lastStableOffsets(of partitions: [TopicPartition]) -> [TopicPartition: Int64] {
        var ends = highWatermarks(of: partitions)
        if openFor > 0 { ends[TopicPartition(topic: names.intake, partition: 0)]? -= 1 }
        openFor -= 1
        return ends
    }
    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for (offset, record) in zip(Int64(0)..<end, records[partition.topic] ?? [])
        where offset >= max(from, range(of: partition).first) {
            let (key, value) = (ByteBuffer(), ByteBuffer())
            defer { withExtendedLifetime((key, value)) {} }
            key.append(contentsOf: record.key)
            value.append(contentsOf: record.value ?? [])
            try body(
                RawRecord(
                    offset: offset, timestamp: offset, key: key.bytes, value: record.value.map { _ in value.bytes },
                    message: nil))
        }
    }
    func headers(of record: RawRecord) -> [RecordHeader] { [] }
    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func close() {}

    /// Returns the records of a backup as `key=value`, and its manifest.
    func backUp(patience: Int64 = 600_000, isLenient: Bool = false) throws -> (
        lines: [String], manifest: BackupManifest
    ) {
        var version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [], zone: .utc, clockMode: .event,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2), mappings: [.native(topic: names.events)])
        version.erasesCustomers = true
        var options = BackupCut.Options(topics: names, version: version, partitions: records.mapValues { _ in 1 })
        (options.patience, options.isLenient) = (patience, isLenient)
        options.isSource = { $0 != "removed" }
        var file: ArraySlice<UInt8> = []
        let (writer, clock) = (try BackupWriter(time: 0, group: "shop") { file += $0 }, TrustedClock())
        let shards = CommittedShards(
            group: "shop", topics: names, storage: try FileSnapshotStorage(following: "unused", diagnosticsFolder: ""),
            reader: self, makeSource: { () throws(TransportFailure) in throw .fatal("there are no shards") },
            executors: ThreadExecutorFactory(), clock: clock, progress: {})
        try BackupCut(options, self, clock, writer).run(shards)
        // Reading stops at this file, before a manifest that lists no shards.
        try writer.write(file: "end") { _ in 0 }
        try writer.finish()
        let reader = try BackupReader(name: "backup") { buffer in
            let part = file.prefix(buffer.count)
            buffer.copyBytes(from: part)
            file.removeFirst(part.count)
            return part.count
        }
        var lines: [String] = []
        while case .records? = try reader.next() {
            try reader.records { record in
                lines.append(
                    [record.key, record.value].map { String(decoding: $0 ?? [], as: UTF8.self) }.joined(separator: "="))
            }
        }
        return (lines, writer.manifest)
    }
}

@Suite struct BackupCutTests {
    private let topics = CutTopics()

    @Test func onlyTheLastProgressIsKeptOnceNoTransactionIsOpen() throws {
        topics.add(.readUntil(1), .positions(source: "in", [1]), .readUntil(2), .positions(source: "in", [2]))
        topics.add(keys: "a", "b", "c", to: "in")
        topics.openFor = 6
        let (lines, manifest) = try topics.backUp()
        #expect(lines == ["read-until=2", "positions/in=2"])
        #expect(manifest.sources["in"]?.map { [$0.offset, $0.previous?.offset] } == [[2, 1]])
        topics.openFor = .max
        #expect(throws: TransportFailure.self) { try topics.backUp(patience: 0) }
        #expect(try topics.backUp(patience: 0, isLenient: true).manifest.omissions.count == 1)
    }

    @Test func aRemovedInputIsNotInTheManifest() throws {
        topics.add(.positions(source: "removed", [1]), .positions(source: "in", [2]))
        #expect(try topics.backUp().manifest.sources.keys.sorted() == ["in"])
    }

    @Test func erasedIDsAreLeftOutUnlessTheyHaveReturned() throws {
        let (gone, back) = (Array("gone".utf8), Array("back".utf8))
        var list = ErasedList()
        let erased =
            list.set(.init(cutoff: 3, erasedAt: 3), for: gone)
            + list.set(.init(cutoff: 3, erasedAt: 3, returnedAt: 4), for: back)
        topics.records[topics.names.erased] = erased.map { ($0.key, $0.value) }
        topics.add(
            .owner(source: "s", order: [49], customer: gone), .owner(source: "s", order: [50], customer: back),
            .alias(key: .zero, .init(id: gone, into: back, isExplicit: true, openMerge: 1)), .alias(key: .zero, nil),
            .owner(source: "s", order: [51], customer: back), .positions(source: topics.names.requests, [1]))
        topics.add(keys: "gone", "unread", to: topics.names.requests)
        let (lines, manifest) = try topics.backUp()
        #expect(!lines.joined().contains("gone"))
        #expect(Set(lines).isSuperset(of: ["owner/s/1=-", "owner/s/2=-", "owner/s/3=back", "unread=1"]))
        #expect([manifest.erased, manifest.aliases, manifest.openMerges] == [2, 0, 0])
    }

    @Test func deletedRecordsInFlightFailTheBackup() {
        topics.add(keys: "a", "b", to: topics.names.requests)
        topics.firstOffsets[topics.names.requests] = 1
        #expect(throws: TransportFailure.abort("records of rfm.requests[0] were deleted before they could be saved")) {
            try topics.backUp()
        }
    }

    @Test func otherGroupsAreLeftOutAndAHalfRestoredOneIsRefused() throws {
        topics.add(
            keys: "fit:shop:a", "fit:shop:eu:a", "contacts:shop:paused", "contacts:eu:paused", "restore:eu", to: "v")
        #expect(try topics.backUp().lines == ["fit:shop:a=1", "contacts:shop:paused=1"])
        topics.add(keys: "restore:shop", to: "v")
        #expect(throws: TransportFailure.denied(RestoreMarker.refusal)) { try topics.backUp() }
    }
}
