// Tests recovery in difficult cases: unusable snapshots, state from another build of rfmd, deleted input records, and
// another group's journal. No problem may be skipped silently.
//
// Recovery loads a snapshot and replays the later batches from the journal, which is the topic that records each
// committed batch. The journal's first record is called the genesis.
import Codec
import Engine
import Foundation
import Glibc
import Model
import Rules
import Synchronization
import Testing
import Threads

@testable import SnapshotStore
@testable import Worker

@Suite struct RecoveryTests {
    @Test func snapshotWithoutStateIsReported() throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let version = RecoveryTests.version(["t"])
        // The journal was trimmed and now starts at batch 1, which has a snapshot.
        let genesis = Genesis(
            id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
        var record = JournalRecord(
            genesis: genesis, shard: 0, batch: 1, slices: [], offsets: ["t": 5], version: version.digest, clock: 7,
            effects: .zero)
        let bytes = record.seal(after: .zero)
        try storage.publish(
            SnapshotIdentity(
                group: "rfmd", topics: ["t"], shard: 0, batch: 1, chain: record.chain, journalRecord: bytes), [])
        let log = FixedLog([bytes])
        let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
        let cache = VersionCache(source: "/rfmd/test")
        try cache.setConfigured(version)
        let observer = RecordingObserver()
        var recovery = RecoveryTests.recovery(version, storage, log, observer, history, cache)
        #expect(throws: WorkerFailure.self) {
            _ = try recovery.recover()
        }
        #expect(observer.events == [.snapshotUnusable(shard: 0, reason: "batch 1: the snapshot contains no state")])
    }

    @Test func aShardDoesNotStartEmptyWhileItsCopiesCannotBeListed() throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let (version, log, cache) = (RecoveryTests.version(["t"]), FixedLog([]), VersionCache(source: "/rfmd/test"))
        let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
        try cache.setConfigured(version)
        var recovery = RecoveryTests.recovery(version, storage, log, RecordingObserver(), history, cache)
        #expect(try recovery.recover().point == .newGenesis)
        recovery = RecoveryTests.recovery(
            version, storage, log, RecordingObserver(), history, cache, topicFailure: .retriable("timed out"))
        #expect(throws: WorkerFailure.self) { _ = try recovery.recover() }
    }

    /// `--rebuild` lets the operator accept that state is lost. A read error may be transient, so the error message
    /// must not suggest that option.
    @Test func unreadableSnapshotIsNotALoss() throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let version = RecoveryTests.version(["t"])
        let bytes = RecoveryTests.journal(of: "rfmd", 1)[1]
        let record = try #require(bytes.withUnsafeBytes { JournalRecord($0) })
        try storage.publish(
            SnapshotIdentity(
                group: "rfmd", topics: ["t"], shard: 0, batch: 1, chain: record.chain, journalRecord: bytes), [])
        var calls = FileCalls.system
        calls.pread = { _, _, _, _ in
            errno = EIO
            return -1
        }
        let failingStorage = try FileSnapshotStorage(folder: folder.path, instance: "one", calls: calls)
        let log = FixedLog([bytes])
        let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
        let cache = VersionCache(source: "/rfmd/test")
        try cache.setConfigured(version)
        var recovery = RecoveryTests.recovery(version, failingStorage, log, RecordingObserver(), history, cache)
        do throws(WorkerFailure) {
            _ = try recovery.recover()
            Issue.record("recovery succeeded, but should have been refused")
        } catch {
            guard case .refused(let text, let loss) = error else {
                Issue.record("expected a refusal, got \(error)")
                return
            }
            #expect(text.contains("cannot be read") && loss == nil, "\(text)")
        }
    }

    /// An older rfmd was stopped with a backlog of due timers. The timers stay due, so that this build fires them.
    @Test(arguments: [true, false], [true, false])
    func dueTimersOfAnOlderEngineAreTakenOver(isSettled: Bool, hasOtherLimits: Bool) throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        var (old, new) = (RecoveryTests.version(["t"]), RecoveryTests.version(["t"]))
        if hasOtherLimits { old.programLimits[9] += 1 } else { old.engineNumber -= 1 }
        let cache = VersionCache(source: "/rfmd/test")
        try cache.setConfigured(new)
        cache.stored = [old.digest: old.encoded]
        let genesis = Genesis(
            id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
        let engine = Engine(rules: try old.ruleset(), hashKey: genesis.hashKey)
        RecoveryTests.createTimerBacklog(engine)
        while isSettled && !engine.isSettled { engine.finishSlice(advancingTo: nil) }
        try #require(engine.isSettled == isSettled)
        var record = JournalRecord(
            genesis: genesis, shard: 0, batch: 1, slices: [], offsets: ["t": 5], version: old.digest,
            clock: engine.clock, effects: .zero)
        let bytes = record.seal(after: .zero)
        let shard = Shard(
            index: 0, genesis: genesis, applier: RecordApplier(engine: engine, version: old), bounds: BatchBounds(),
            versionDigest: old.digest, previousVersion: nil, offsets: ["t": 5],
            sealed: JournalPosition(batch: 1, chain: record.chain, record: bytes))
        let progress = try SnapshotProgress(shard, group: "rfmd", storage: storage, clock: TrustedClock())
        while case .writing = progress.step(engine, isCommitted: true) { usleep(1_000) }
        let log = FixedLog([bytes])
        let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
        var recovery = RecoveryTests.recovery(new, storage, log, RecordingObserver(), history, cache)
        #expect(try recovery.recover().shard.engine.isSettled == isSettled)
    }

    /// After a downgrade without a snapshot, this build refuses to replay the newer build's batches. The message
    /// advises starting the newer build again, unless this build has committed a batch since. In either case,
    /// `--rebuild` overrides the refusal.
    @Test(arguments: [false, true]) func batchesOfANewerEngineAreRefused(thisEngineHasCommitted: Bool) throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let (newer, current) = (RecoveryTests.version(["t"], engine: Engine.revision + 1), RecoveryTests.version(["t"]))
        let genesis = Genesis(
            id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
        var (records, chain) = ([[UInt8]](), Digest.zero)
        for (batch, version) in [newer, newer, current].prefix(thisEngineHasCommitted ? 3 : 2).enumerated() {
            var slice = Slice(version: version.digest, wallTime: 5, caughtUpAt: nil, ranges: [0..<0])
            slice.installsVersion = batch == 2
            var record = JournalRecord(
                genesis: genesis, shard: 0, batch: UInt64(batch), slices: batch == 0 ? [] : [slice],
                offsets: ["t": 0], version: version.digest, clock: nil, effects: .zero)
            records.append(record.seal(after: chain))
            chain = record.chain
        }
        let log = FixedLog(records)
        let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
        let cache = VersionCache(source: "/rfmd/test")
        try cache.setConfigured(current)
        cache.stored = [newer.digest: newer.encoded]
        var recovery = RecoveryTests.recovery(current, storage, log, RecordingObserver(), history, cache)
        do throws(WorkerFailure) {
            _ = try recovery.recover()
            Issue.record("recovery succeeded, but should have been refused")
        } catch {
            guard case .refused(let text, let loss) = error else {
                Issue.record("expected a refusal, got \(error)")
                return
            }
            #expect(thisEngineHasCommitted ? loss == .shard : text.contains("--rebuild"), "\(text)")
            #expect(text.contains("start it again and stop it") != thisEngineHasCommitted, "\(text)")
        }
        recovery = RecoveryTests.recovery(
            current, storage, log, RecordingObserver(), history, cache, allowsRebuild: true)
        #expect(try recovery.recover().point == .newGenesis)
    }

    /// The snapshot has read `u` up to 5, and the lost shard up to 14. The group keeps 14 while `u` is no input.
    @Test func inputThatWasRemovedDuringARebuildIsReportedAndCanReturn() throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let (both, one) = (RecoveryTests.version(["t", "u"]), RecoveryTests.version(["t"]))
        let genesis = Genesis(
            id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: [:])
        var last = try storage.publishFirstBatch(
            Engine(rules: try both.ruleset(), hashKey: genesis.hashKey), of: genesis, after: genesis, shard: 0,
            offsets: ["t": 5, "u": 5], version: (both.digest, nil, ["t", "u"]), pause: {}
        ).record
        (last.batch, last.offsets["u"]) = (9, 14)
        func recover(_ version: Version, _ record: [UInt8], committed: Int64?) throws -> RecoveredShard {
            let log = FixedLog([record])
            let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
            let cache = VersionCache(source: "/rfmd/test")
            try cache.setConfigured(version)
            cache.stored = [both.digest: both.encoded, one.digest: one.encoded]
            var recovery = RecoveryTests.recovery(
                version, storage, log, RecordingObserver(), history, cache, allowsRebuild: true,
                committed: committed.map { [TopicPartition(topic: "u", partition: 0): $0] } ?? [:])
            return try recovery.recover()
        }
        let rebuilt = try recover(one, last.seal(after: .zero), committed: nil)
        #expect(rebuilt.rebuildReason?.hasSuffix("It lacks records of u[0], which is no longer an input") == true)
        let returned = try recover(both, rebuilt.shard.sealed.record, committed: 14)
        #expect(returned.rebuildReason == nil && returned.shard.offsets["u"] == 5)
        #expect(throws: WorkerFailure.self) { _ = try recover(both, rebuilt.shard.sealed.record, committed: 15) }
    }

    /// Adds so many customers that the engine cannot fire all their timers in one step, then advances the clock past
    /// every customer's first timer.
    static func createTimerBacklog(_ engine: Engine) {
        let day: Int64 = 86_400_000
        for number in 0..<Limits.deadlinesPerSlice + 100 {
            var id = UInt64(number)
            withUnsafeBytes(of: &id) { id in
                let outcome = engine.apply(
                    EngineInput(kind: .purchase, customer: id, event: id, order: id, occurredAt: day, amount: 100),
                    at: day)
                #expect(outcome == .accepted)
            }
        }
        engine.finishSlice(advancingTo: 40 * day)
    }

    #if SLOW_TESTS
    /// A rules version added an input, and records that were read from that input have since been deleted. Without a
    /// later snapshot, the state cannot be recovered.
    @Test func deletedRecordsOfAnAddedInputAreReported() throws {
        let folder = try TestFolder()
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let (old, new) = (RecoveryTests.version(["t"]), RecoveryTests.version(["t", "u"]))
        let genesis = Genesis(
            id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
        var first = JournalRecord(
            genesis: genesis, shard: 0, batch: 0, slices: [], offsets: ["t": 0], version: old.digest, clock: nil,
            effects: .zero)
        var records = [first.seal(after: .zero)]
        var install = Slice(version: new.digest, wallTime: 5, caughtUpAt: nil, ranges: [])
        install.installsVersion = true
        let slice = Slice(version: new.digest, wallTime: 6, caughtUpAt: nil, ranges: [0..<0, 3..<7])
        var second = JournalRecord(
            genesis: genesis, shard: 0, batch: 1, slices: [install, slice], offsets: ["t": 0, "u": 7],
            version: new.digest, clock: nil, effects: .zero)
        records.append(second.seal(after: first.chain))
        for (startOffset, end, expectedMessage) in [
            (Int64(3), Int64(7), nil), (4, 100, "record 3 of u[0] was deleted"),
            (0, 2, "u[0] ends at offset 2, but was read up to 7: it was deleted and recreated"),
        ] {
            let log = FixedLog(records, startOffsets: ["u": startOffset], endOffsets: ["u": end])
            let history = try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", log) {}
            let cache = VersionCache(source: "/rfmd/test")
            for version in [old, new] { try cache.setConfigured(version) }
            // The current configuration no longer has that input.
            var recovery = RecoveryTests.recovery(old, storage, log, RecordingObserver(), history, cache)
            var text: String?
            do throws(WorkerFailure) {
                _ = try recovery.recover()
            } catch { if case .refused(let refusal, _) = error { text = refusal } }
            #expect((text != nil) == (expectedMessage != nil), "\(text ?? "recovered")")
            if let expectedMessage { #expect(text?.contains(expectedMessage) == true, "\(text ?? "")") }
        }
    }
    #endif

    /// A journal belongs to one consumer group. If two groups start writing to it at once, the first genesis wins.
    @Test func theJournalOfAnotherGroupIsRefused() throws {
        let (ours, theirs) = (RecoveryTests.journal(of: "rfmd", 1), RecoveryTests.journal(of: "other", 2))
        let valid: [[[UInt8]]] = [[], ours, ours + [theirs[0]], [ours[0], theirs[0], ours[1]]]
        let otherGroupJournals = [
            theirs, [theirs[0]], [theirs[0], ours[0]], [ours[0], theirs[0], theirs[1]], [theirs[1], ours[0]],
        ]
        func read(_ records: [[UInt8]]) throws(WorkerFailure) -> JournalHistory {
            try JournalHistory.read(TopicPartition(topic: "journal", partition: 0), of: "rfmd", FixedLog(records)) {}
        }
        for records in valid {
            #expect(try read(records).entries.map(\.bytes) == records.filter(ours.contains))
        }
        for records in otherGroupJournals {
            do throws(WorkerFailure) {
                _ = try read(records)
                Issue.record("another group's journal was accepted")
            } catch {
                guard case .refused(let text, nil) = error else {
                    Issue.record("expected a refusal, got \(error)")
                    continue
                }
                #expect(
                    text.hasPrefix(
                        "journal[0] is the journal of the group 'other', but this rfmd uses the group 'rfmd'"),
                    "\(text)")
            }
        }
    }

    /// Returns a journal with a genesis and one batch.
    private static func journal(of group: String, _ id: UInt64) -> [[UInt8]] {
        let genesis = Genesis(
            id: Digest(high: id, low: id), group: group, createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
        var chain = Digest.zero
        return (0...1).map { batch in
            var record = JournalRecord(
                genesis: genesis, shard: 0, batch: UInt64(batch), slices: [], offsets: ["t": Int64(batch)],
                version: .zero, clock: nil, effects: .zero)
            let bytes = record.seal(after: chain)
            chain = record.chain
            return bytes
        }
    }

    static func version(_ topics: [String], engine: UInt32 = Engine.revision) -> Version {
        Version(
            engineNumber: engine, ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings,
            halfLives: [7 * 86_400_000, 28 * 86_400_000], zone: .utc, clockMode: .event, maxFuture: 600_000,
            money: MoneyRules(currency: "EUR", exponent: 2), mappings: topics.map { .native(topic: $0) })
    }

    /// Returns a `ShardRecovery` for a shard whose journal has already been read.
    static func recovery(
        _ version: Version, _ storage: FileSnapshotStorage, _ log: any LogReader, _ journal: JournalHistory,
        _ versions: VersionCache
    ) -> ShardRecovery {
        recovery(version, storage, log, RecordingObserver(), journal, versions)
    }

    private static func recovery(
        _ version: Version, _ storage: FileSnapshotStorage, _ log: any LogReader, _ observer: RecordingObserver,
        _ journal: JournalHistory, _ versions: VersionCache, allowsRebuild: Bool = false,
        committed: [TopicPartition: Int64] = [:], topicFailure: TransportFailure? = nil
    ) -> ShardRecovery {
        let options = WorkerOptions(
            number: 0, group: "rfmd", partitions: 1,
            topics: OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "journal", versions: "v"),
            format: .structured, source: "/rfmd/test", version: version, emitFrom: .min, snapshotInterval: 60_000,
            snapshotsKept: 2, allowsRebuild: allowsRebuild)
        let context = RecoveryContext(
            group: options.group, topics: options.topics, bounds: options.bounds,
            inputs: Set(version.mappings.map(\.topic)), clock: TrustedClock(), storage: storage,
            executors: ThreadExecutorFactory(),
            observe: { observer.observe($0, worker: 0) }, reader: log, versions: versions, progress: {}, pause: {},
            feedWatchdog: {}, replaysOlderEngines: true)
        let files = storage.list(group: options.group, shard: 0)
        let listing = SnapshotListing(
            usable: files.usable.map(StoredSnapshot.file), damaged: files.damaged, topicFailure: topicFailure)
        let recoveryInputs = ShardRecoveryInputs(
            index: 0, committed: committed, journal: journal, retained: nil, listing: listing)
        return ShardRecovery(context, options, recoveryInputs, randomID: { Digest(high: 3, low: 4) })
    }
}

/// Serves a fixed list of journal records. By default, every input appears to have 100 records.
private final class FixedLog: LogReader {
    private let records: [[UInt8]]
    /// The log start offset of each topic. The default is 0.
    private let startOffsets: [String: Int64]
    /// The end offset of each input. The default is 100.
    private let endOffsets: [String: Int64]

    init(_ records: [[UInt8]], startOffsets: [String: Int64] = [:], endOffsets: [String: Int64] = [:]) {
        self.records = records
        self.endOffsets = endOffsets
        self.startOffsets = startOffsets
    }

    func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64) {
        (
            startOffsets[partition.topic] ?? 0,
            partition.topic == "journal" ? Int64(records.count) : endOffsets[partition.topic] ?? 100
        )
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for (offset, record) in records.enumerated() {
            var failure: TransportFailure?
            record.withUnsafeBytes { value in
                do throws(TransportFailure) {
                    try body(RawRecord(offset: Int64(offset), timestamp: nil, key: nil, value: value, message: nil))
                } catch { failure = error }
            }
            if let failure { throw failure }
        }
    }

    func close() {}
}

private final class RecordingObserver: WorkerObserver {
    private let list = Mutex<[WorkerEvent]>([])

    var events: [WorkerEvent] { list.withLock { $0 } }

    func observe(_ event: WorkerEvent, worker: Int) { list.withLock { $0.append(event) } }
}
