// Tests how this build takes over a consumer group after an older build has crashed. The older build's last batches are
// not in any snapshot, so this build must replay them from the journal, the topic that records each committed batch. If
// the two builds have different engine revisions, the replay may give different results. The tests cover the upgrade
// check that runs before start-up, and the replay that follows.
import Codec
import Engine
import Glibc
import Model
import Rules
import Testing
import Threads

@testable import SnapshotStore
@testable import Worker

@Suite struct UpgradeTests {
    /// A two-shard group run by an older engine. Each shard starts with one batch and a snapshot of that batch.
    private final class Group {
        let log = MemoryLog()
        let folder: TestFolder
        let storage: FileSnapshotStorage
        let old: Version
        let new = RecoveryTests.version(["t"])
        private(set) var shards: [Shard] = []

        init(old: Version = RecoveryTests.version(["t"], engine: Engine.revision - 1)) throws {
            self.old = old
            folder = try TestFolder()
            storage = try FileSnapshotStorage(folder: folder.path, instance: "one")
            publish(old)
            let genesis = Genesis(
                id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
            for index in Int32(0)..<2 {
                var record = JournalRecord(
                    genesis: genesis, shard: index, batch: 0, slices: [], offsets: ["t": 0], version: old.digest,
                    clock: nil, effects: .zero)
                let bytes = record.seal(after: .zero)
                log.append(bytes, to: journal(index))
                let engine = Engine(rules: try old.ruleset(), hashKey: genesis.hashKey)
                let shard = Shard(
                    index: index, genesis: genesis, applier: RecordApplier(engine: engine, version: old),
                    bounds: BatchBounds(), versionDigest: old.digest, previousVersion: nil, offsets: ["t": 0],
                    sealed: JournalPosition(batch: 0, chain: record.chain, record: bytes))
                shards.append(shard)
                purchase(shard)
                try snapshot(shard)
            }
        }

        func journal(_ index: Int32) -> TopicPartition { TopicPartition(topic: "journal", partition: index) }

        private func publish(_ version: Version) {
            log.append(
                version.encoded, key: "rules:\(version.digest)", to: TopicPartition(topic: "v", partition: 0))
        }

        /// Commits a batch with a new customer's purchase. If `differently` is true, the batch has no output event for
        /// the purchase, so a replay gives a different result.
        func purchase(_ shard: Shard, differently: Bool = false) {
            let offset = shard.inputs[0].nextOffset
            let json = """
                {"type":"purchase","event_id":"e","customer_id":"c\(offset)","order_id":"o","amount":"5.00",\
                "occurred_at":"2025-01-01T00:00:00Z"}
                """
            let time: Int64 = 1_735_689_600_000
            let record = log.append(Array(json.utf8), key: "c\(offset)", timestamp: time, to: shard.inputs[0].partition)
            shard.inputs[0].records.append(record)
            shard.apply(
                Slice(version: shard.versionDigest, wallTime: time, caughtUpAt: nil, ranges: [offset..<offset + 1]),
                headers: { _ in differently ? [RecordHeader(name: "rfm-backfill", value: nil)] : [] }, release: { _ in }
            )
            log.append(shard.seal().journal, to: journal(shard.index))
        }

        /// Commits a batch that installs a rules version.
        func install(_ version: Version, on shard: Shard) throws {
            publish(version)
            var slice = Slice(version: version.digest, wallTime: 5, caughtUpAt: nil, ranges: [])
            slice.installsVersion = true
            shard.install(try VersionCache(source: "").add(version, bytes: version.encoded), slice: slice)
            log.append(shard.seal().journal, to: journal(shard.index))
        }

        func snapshot(_ shard: Shard) throws {
            let progress = try SnapshotProgress(shard, group: "rfmd", storage: storage, clock: TrustedClock())
            while case .writing = progress.step(shard.engine, isCommitted: true) { usleep(1_000) }
        }

        /// Runs the upgrade check. Returns the refusal message, or nil if the check passes.
        func refusal(configured: Version? = nil) -> String? {
            let check = UpgradeCheck(
                group: "rfmd",
                topics: OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "journal", versions: "v"),
                configured: configured ?? new, storage: storage, reader: log, makeSource: { [log] in log },
                observe: { _ in })
            do throws(WorkerFailure) { try check.run(shards: 2) } catch { return "\(error)" }
            return nil
        }

        /// Recovers shard 0 and replays its journal, as a worker in this build does.
        func takeOver() throws -> Shard {
            let versions = VersionCache(source: "")
            try versions.setConfigured(new)
            try versions.readStored("v", group: "rfmd", log) {}
            let history = try JournalHistory.read(journal(0), of: "rfmd", log) {}
            var recovery = RecoveryTests.recovery(new, storage, log, history, versions)
            let shard = try recovery.recover().shard
            try log.replay(shard, versions)
            return shard
        }
    }

    /// Release 0.2.0 has the same engine revision, and is recognised by its edition. The check must
    /// run anyway, because 0.2.0 cannot start again once this build has committed a batch.
    @Test func anUpgradeWithTheSameEngineIsCheckedToo() throws {
        var (old, changed) = (RecoveryTests.version(["t"]), RecoveryTests.version(["t"]))
        (old.readsSignsOfLife, old.edition) = (false, .first)
        changed.halfLives[0] += 1
        let group = try Group(old: old)
        group.purchase(group.shards[0])
        #expect(group.refusal() == nil)
        #expect(group.refusal(configured: changed)?.contains("half_lives") == true)
    }

    /// An edit and its undo have come and gone. Only the snapshot still names the edit's version, as its previous one.
    @Test func aReaderThatHasMissedAVersionLoadsALaterSnapshot() throws {
        let group = try Group(old: RecoveryTests.version(["t"]))
        let reader = CommittedShards(
            group: "rfmd",
            topics: OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "journal", versions: "v"),
            storage: group.storage, reader: group.log, makeSource: { group.log }, executors: ThreadExecutorFactory(),
            clock: TrustedClock(), progress: {})
        #expect(try reader.load(0).engine.customerCount == 1)
        var edited = group.old
        edited.warnings = []
        for version in [edited, group.old] {
            try group.install(version, on: group.shards[0])
            group.purchase(group.shards[0])
        }
        try group.snapshot(group.shards[0])
        group.log.startOffsets[group.journal(0)] = group.log.range(of: group.journal(0)).end - 1
        #expect(try reader.load(0).engine.customerCount == 3)
    }

    @Test func batchesWithIdenticalResultsAreTakenOver() throws {
        let group = try Group()
        for _ in 0..<3 { group.purchase(group.shards[0]) }
        #expect(group.refusal() == nil)
        let shard = try group.takeOver()
        #expect(shard.differingBatches.isEmpty && shard.engine.stateDigest() == group.shards[0].engine.stateDigest())
    }

    @Test(arguments: [0, 1]) func differentResultsInAnyShardAreRefusedUntilASnapshotCoversThem(index: Int) throws {
        let group = try Group()
        for differently in [false, true, false] { group.purchase(group.shards[index], differently: differently) }
        let text = try #require(group.refusal())
        #expect(text.contains("shard \(index): no snapshot covers batch 3") && text.contains("--rebuild"), "\(text)")
        try group.snapshot(group.shards[index])
        #expect(group.refusal() == nil)
    }

    /// Shard 1 already has a batch written by this engine, so the older build can no longer start.
    @Test func aPartlyUpgradedGroupContinuesDespiteDifferences() throws {
        let group = try Group()
        for differently in [true, false] { group.purchase(group.shards[0], differently: differently) }
        try group.install(group.new, on: group.shards[1])
        #expect(group.refusal() == nil)
        let shard = try group.takeOver()
        #expect(shard.differingBatches == [2] && shard.engine.customerCount == 3)
        #expect(shard.sealed.record == group.shards[0].sealed.record)

        // The new build commits and crashes before its first snapshot. The next recovery reaches the same state.
        try group.install(group.new, on: shard)
        group.purchase(shard)
        let again = try group.takeOver()
        #expect(again.differingBatches == [2] && again.engine.stateDigest() == shard.engine.stateDigest())
    }

    /// Release 0.2.0 committed to shard 1 and then refused shard 0. Neither 0.2.0 nor its predecessor can start now, so
    /// this build must accept the group.
    @Test func groupThatNoEarlierReleaseCanRunIsTakenOver() throws {
        let group = try Group()
        group.purchase(group.shards[0], differently: true)
        var released = group.new
        (released.readsSignsOfLife, released.edition) = (false, .first)
        try group.install(released, on: group.shards[1])
        #expect(group.refusal() == nil)
    }

    @Test func replayMismatchWithoutAnUpgradeIsStillABug() throws {
        let group = try Group()
        try group.install(group.new, on: group.shards[0])
        try group.snapshot(group.shards[0])
        group.purchase(group.shards[0], differently: true)
        #expect(throws: WorkerFailure.self) { _ = try group.takeOver() }
        #expect(group.refusal() == nil && !group.log.partitionsRead.contains(group.journal(1)))
    }

    /// The older engine had no timers due when it installed new rules, but this engine has a backlog at that point.
    @Test func timersThatAreDueFireBeforeAReplayedChangeOfRules() throws {
        let group = try Group()
        let original = group.shards[0]
        let engine = Engine(rules: try group.old.ruleset(), hashKey: original.genesis.hashKey)
        RecoveryTests.createTimerBacklog(engine)
        try #require(!engine.isSettled)
        try group.snapshot(
            Shard(
                index: 0, genesis: original.genesis, applier: RecordApplier(engine: engine, version: group.old),
                bounds: BatchBounds(), versionDigest: group.old.digest, previousVersion: nil, offsets: original.offsets,
                sealed: original.sealed))
        var changed = group.old
        changed.warnings = []
        try group.install(changed, on: original)
        let shard = try group.takeOver()
        #expect(shard.versionDigest == changed.digest && shard.differingBatches == [2])
    }

    @Test func aShardWhoseSnapshotsAreOnAnotherHostIsLeftToThatHost() throws {
        let group = try Group()
        for name in group.folder.snapshots { unlink(group.folder.file(name)) }
        try group.snapshot(group.shards[0])
        group.purchase(group.shards[1], differently: true)
        #expect(group.refusal() != nil, "the journal still reaches back to the genesis")
        group.log.startOffsets[group.journal(1)] = 1
        #expect(group.refusal() == nil)
    }

    @Test func upgradeCheckRefusesAnotherCurrencyAndDeletedRecords() throws {
        let group = try Group()
        var otherCurrency = group.new
        otherCurrency.money = MoneyRules(currency: "USD", exponent: 2)
        #expect(group.refusal(configured: otherCurrency)?.hasPrefix("misconfigured") == true)
        group.purchase(group.shards[1])
        group.log.startOffsets[TopicPartition(topic: "t", partition: 1)] = 2
        #expect(group.refusal()?.contains("shard 1 cannot be recovered: record 1 of t[1] was deleted") == true)
    }
}
