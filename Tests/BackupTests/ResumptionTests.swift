// Tests where a restore resumes an input on another cluster, and what it says may be missing.
import Codec
import Engine
import Model
import Testing
import Threads
import Worker

@testable import Backup

/// A cluster with one input, whose records consist of a timestamp in seconds.
private final class InputCluster: RestoreCluster, LogReader {
    var (id, clock) = ("new", TrustedClock())
    var reader: any LogReader { self }
    private let times: [[Int64]]
    private let start: Int64
    /// The number of offsets without a record before `start`.
    private let hole: Int64

    init(_ times: [[Int64]], start: Int64 = 0, hole: Int64 = 0) {
        (self.times, self.start, self.hole) = (times, start, hole)
    }

    private func records(_ partition: TopicPartition) -> [RawRecord] {
        zip(start..., times[Int(partition.partition)]).map {
            RawRecord(offset: $0, timestamp: $1 * 1_000, key: nil, value: nil, message: nil)
        }
    }

    func topics() -> [String: Int32] { ["shop": Int32(times.count)] }
    func offset(in partition: TopicPartition, at time: Int64) -> Int64? {
        records(partition).first { $0.timestamp ?? 0 >= time }?.offset
    }
    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
        (start - hole, start + Int64(records(partition).count))
    }
    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for record in records(partition) where record.offset >= from && record.offset < end { try body(record) }
    }
    func headers(of record: RawRecord) -> [RecordHeader] { [] }
    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func close() {}

    /// Plans for a backup that had read nothing in partition 0, and up to the second 500 at offset 1 in partition 1.
    func plan(knowsInput: Bool = true, requestsFrom origin: InputCluster? = nil, isAddedOutput: Bool = false) throws
        -> RestorePlan
    {
        let last = CopiedRecord(
            RawRecord(offset: 1, timestamp: 500_000, key: nil, value: nil, message: nil), headers: [])
        var backup = BackupManifest()
        if knowsInput { backup.sources["shop"] = [.init(offset: 0), .init(offset: 2, previous: .init(last))] }
        var names = OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v")
        if isAddedOutput { (names.tags, backup.time) = ("shop", 500_000) }
        if let origin {
            (origin.id, backup.clusterID, backup.time) = ("old", "old", 500_000)
            (names.requests, backup.topics["requests"]) = ("shop", "shop")
        }
        let version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [], zone: .utc, clockMode: .event,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2), mappings: [.native(topic: names.events)])
        var options = RestoreOptions(group: "g", topics: names, version: version, sources: ["shop"])
        options.partitions = 1
        if isAddedOutput { options.optionalOutputs = .tags }
        return try RestorePlan(backup, ShardSurvey(), placement: nil, options, self, origin: origin ?? self)
    }
}

/// A cluster whose journal has one record, and whose empty `rfm.events` is trimmed to offset 8.
private final class TrimmedCluster: RestoreCluster, LogReader {
    let (id, clock) = ("same", TrustedClock())
    var reader: any LogReader { self }
    private let journalRecord: [UInt8]

    init(journalRecord: [UInt8]) { self.journalRecord = journalRecord }

    func topics() -> [String: Int32] { ["j": 1, "rfm.events": 1] }
    func offset(in partition: TopicPartition, at time: Int64) -> Int64? { nil }
    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { partition.topic == "j" ? (0, 1) : (8, 8) }
    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        guard partition.topic == "j" else { return }
        let value = ByteBuffer()
        value.append(contentsOf: journalRecord)
        try body(RawRecord(offset: 0, timestamp: 1, key: nil, value: value.bytes, message: nil))
        withExtendedLifetime(value) {}
    }
    func headers(of record: RawRecord) -> [RecordHeader] { [] }
    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func close() {}
}

@Suite struct ResumptionTests {
    /// An earlier restore may have recreated the topic, whose offsets then match the backup's only by chance.
    @Test(arguments: [false, true]) func importsAreInDoubtAfterAnotherRestore(wasRestored: Bool) throws {
        let names = OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "j", versions: "v")
        let version = Version(
            engineNumber: Engine.revision, ladders: [], warnings: [], halfLives: [1, 2], zone: .utc, clockMode: .event,
            maxFuture: 0, money: MoneyRules(currency: "EUR", exponent: 2), mappings: [.native(topic: names.events)])
        func journalRecord(genesis id: UInt64) -> [UInt8] {
            let genesis = Genesis(
                id: Digest(high: 0, low: id), group: "g", createdAt: 1, emitFrom: 0, startOffsets: ["": 0])
            var record = JournalRecord(
                genesis: genesis, shard: 0, batch: 1, slices: [], offsets: [names.events: 8], version: version.digest,
                clock: nil, effects: .zero)
            return record.seal(after: .zero)
        }
        var backup = BackupManifest()
        let shard = BackupShard(record: journalRecord(genesis: 1), version: version.encoded, previousVersion: nil)
        (backup.clusterID, backup.shards) = ("same", [try #require(shard)])
        (backup.topics["events"], backup.outputs[names.events]) = (names.events, [.init(offset: 8)])
        let cluster = TrimmedCluster(journalRecord: journalRecord(genesis: wasRestored ? 2 : 1))
        let options = RestoreOptions(group: "g", topics: names, version: version, sources: ["shop"])
        let plan = try RestorePlan(backup, ShardSurvey(), placement: nil, options, cluster, origin: cluster)
        #expect(plan.doubts.contains { $0.contains("import --send") } == wasRestored)
    }

    @Test func aMirrorThatHasGrownResumesExactly() throws {
        let plan = try InputCluster([[100], [499, 500, 200], [300]]).plan()
        #expect(plan.offsets["shop"] == [0, 2, 0] && plan.renumbered.isEmpty)
    }

    @Test func aMirrorWithOtherOffsetsIsRenumbered() throws {
        let plan = try InputCluster([[100], [500, 200]]).plan()
        #expect(plan.offsets["shop"] == [0, 1] && plan.renumbered == ["shop"])
    }

    @Test(arguments: [0, 5] as [Int64]) func requestsThatExpiredAfterAMoveAreReported(start: Int64) throws {
        let plan = try InputCluster([[600]], start: start).plan(requestsFrom: InputCluster([[], [499, 500]]))
        #expect(plan.doubts.contains { $0.contains("'erase'") } == (start > 0))
    }

    @Test(arguments: [400, 600] as [Int64]) func anOffsetWithoutARecordHidesNoLoss(oldest: Int64) throws {
        let cluster = InputCluster([[oldest, 700]], start: 5, hole: 1)
        #expect(try cluster.plan().losses.isEmpty == (oldest < 500))
        let plan = try cluster.plan(requestsFrom: InputCluster([[], [499, 500]]))
        #expect(plan.doubts.contains { $0.contains("'erase'") } == (oldest > 500))
    }

    /// The second partition has the backup's last record, or lacks it.
    @Test(arguments: [0, 5] as [Int64], [500, 501] as [Int64])
    func deletedRecordsOfAnUnreadPartitionAreReported(start: Int64, last: Int64) throws {
        let plan = try InputCluster([[100], [499, last]], start: start).plan()
        #expect(plan.doubts.contains { $0.contains("had not read") } == (start > 0))
    }

    /// Tags were configured only after the backup of second 500. Their topic is complete if it has deleted nothing, or
    /// still has an event from before the backup.
    @Test(arguments: [0, 5] as [Int64], [400, 600] as [Int64])
    func expiredEventsOfAnAddedOutputAreReported(start: Int64, oldest: Int64) throws {
        let plan = try InputCluster([[oldest]], start: start).plan(knowsInput: false, isAddedOutput: true)
        let isLost = start > 0 && oldest > 500
        #expect(plan.unreadable == (isLost ? ["shop"] : []))
        #expect(plan.cannotRead("tags") == isLost)
    }

    @Test func resumingByTimeAllowsForSlowClocksAndUnreadPartitions() throws {
        #expect(try InputCluster([[100, 501], [300, 497, 502], [300, 500]]).plan().offsets["shop"] == [0, 1, 1])
    }

    @Test(arguments: [0, 5] as [Int64]) func deletedRecordsOfAnUnreadInputAreReported(start: Int64) throws {
        let plan = try InputCluster([[100]], start: start).plan(knowsInput: false)
        #expect(plan.doubts.contains { $0.hasPrefix("shop") } == (start > 0))
    }
}
