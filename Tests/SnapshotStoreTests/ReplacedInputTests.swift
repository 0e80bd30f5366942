// Tests the replay of a batch whose input has been replaced. Recovery compares only the journal's last record with the
// input, so the replay itself must tell an earlier batch's other records from a bug.
import Codec
import Engine
import Model
import Testing

@testable import Worker

@Suite struct ReplacedInputTests {
    private let version = RecoveryTests.version(["t"])
    private let input = TopicPartition(topic: "t", partition: 0)

    private func emptyShard() throws -> Shard {
        let genesis = Genesis(id: .zero, group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
        let engine = Engine(rules: try version.ruleset(), hashKey: genesis.hashKey)
        return Shard(
            index: 0, genesis: genesis, applier: RecordApplier(engine: engine, version: version), bounds: BatchBounds(),
            versionDigest: version.digest, previousVersion: nil, offsets: ["t": 0],
            sealed: JournalPosition(batch: 0, chain: .zero, record: []))
    }

    private func log(_ value: String) -> MemoryLog {
        let log = MemoryLog()
        log.append(Array(value.utf8), key: "ann", timestamp: 5, to: input)
        return log
    }

    private func commit(_ log: MemoryLog) throws -> JournalRecord {
        let shard = try emptyShard()
        log.assign([input: 0])
        _ = try shard.read(from: log)
        let slice = Slice(version: version.digest, wallTime: 5, caughtUpAt: nil, ranges: [0..<1])
        shard.apply(slice, headers: log.headers, release: log.release)
        return shard.journalRecord().record
    }

    private func replay(_ record: JournalRecord, from log: MemoryLog) throws -> Shard {
        let (shard, versions) = (try emptyShard(), VersionCache(source: ""))
        try versions.setConfigured(version)
        shard.replayQueue = [record]
        try log.replay(shard, versions)
        return shard
    }

    @Test func anotherRecordInAReplayIsARecreatedInput() throws {
        let record = try commit(log("former"))
        #expect(try replay(record, from: log("former")).sealed.chain == record.chain)
        let failure = #expect(throws: WorkerFailure.self) { _ = try replay(record, from: log("new")) }
        guard case .refused(let text, .topic)? = failure else { throw try #require(failure) }
        #expect(text.hasPrefix("t[0] ") && text.contains("deleted and recreated"))
    }

    @Test func aBatchWithoutFingerprintsReplaysToTheSameBytes() throws {
        var record = try commit(log("former"))
        record.lastRecords = [:]
        let bytes = record.seal(after: .zero)
        #expect(try replay(record, from: log("former")).sealed.record == bytes)
    }
}
