// Tests which snapshot a follower starts from while the daemon keeps committing. A follower is a thread that replays
// the journal to keep a copy of the daemon's state. The journal is the topic that records each committed batch.
import Codec
import Engine
import Glibc
import Model
import Synchronization
import Testing
import Threads

@testable import SnapshotStore
@testable import Worker

@Suite struct FollowedShardTests {
    /// A fake daemon that commits empty batches and writes a snapshot after each one. It commits another batch after
    /// every read of its journal.
    private final class FakeDaemon: LogReader {
        let version: Version
        private let storage: FileSnapshotStorage
        private let shard: Shard
        private var journal: [[UInt8]] = []

        init(_ version: Version, _ storage: FileSnapshotStorage) throws {
            (self.version, self.storage) = (version, storage)
            let genesis = Genesis(
                id: Digest(high: 1, low: 2), group: "rfmd", createdAt: 0, emitFrom: .min, startOffsets: ["t": 0])
            var record = JournalRecord(
                genesis: genesis, shard: 0, batch: 0, slices: [], offsets: ["t": 0], version: version.digest,
                clock: nil, effects: .zero)
            journal = [record.seal(after: .zero)]
            shard = Shard(
                index: 0, genesis: genesis,
                applier: RecordApplier(
                    engine: Engine(rules: try version.ruleset(), hashKey: genesis.hashKey), version: version),
                bounds: BatchBounds(), versionDigest: version.digest, previousVersion: nil, offsets: ["t": 0],
                sealed: JournalPosition(batch: 0, chain: record.chain, record: journal[0]))
        }

        func commit() throws(SnapshotFailure) {
            shard.apply(
                Slice(version: version.digest, wallTime: 5, caughtUpAt: nil, ranges: [0..<0]), headers: { _ in [] },
                release: { _ in })
            _ = shard.seal()
            journal.append(shard.sealed.record)
            let progress = try SnapshotProgress(shard, group: "rfmd", storage: storage, clock: TrustedClock())
            while case .writing = progress.step(shard.engine, isCommitted: true) { usleep(1_000) }
        }

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
            (0, partition.topic == "journal" ? Int64(journal.count) : 1)
        }

        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            let key = ByteBuffer()
            key.append(text: "rules:\(version.digest)")
            for (offset, value) in (partition.topic == "journal" ? journal : [version.encoded]).enumerated() {
                let bytes = ByteBuffer()
                bytes.append(contentsOf: value)
                try body(
                    RawRecord(offset: Int64(offset), timestamp: nil, key: key.bytes, value: bytes.bytes, message: nil))
            }
            if partition.topic != "journal" { return }
            do throws(SnapshotFailure) { try commit() } catch { throw .fatal(error.text) }
        }

        func close() {}
    }

    /// Wraps snapshot storage and counts how many snapshots are loaded.
    private final class CountingStorage: SnapshotStorage {
        private let storage: FileSnapshotStorage
        let loads = Mutex(0)

        init(_ storage: FileSnapshotStorage) { self.storage = storage }

        func begin(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> any SnapshotSink {
            try storage.begin(identity)
        }

        func list(group: String, shard: Int32) -> (usable: [SnapshotIdentity], damaged: [SnapshotFailure]) {
            storage.list(group: group, shard: shard)
        }

        func load(_ identity: SnapshotIdentity, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void)
            throws(SnapshotFailure)
        {
            loads.withLock { $0 += 1 }
            try storage.load(identity, body: body)
        }

        func prune(group: String, shard: Int32, keep: Int, isCurrent: (SnapshotIdentity) -> Bool) -> UInt64? { nil }

        func saveDiagnostics(group: String, shard: Int32, batch: UInt64, bytes: [UInt8]) -> String { "" }
    }

    /// Runs `body` with a follower of a daemon that has committed two batches. Returns the snapshot events that the
    /// follower reported.
    private func follow(
        daemonEngineRevision: UInt32 = Engine.revision, snapshotsToKeep: Int = .max,
        _ body: (FollowedShard, CountingStorage) throws -> Void
    ) throws -> [WorkerEvent] {
        let folder = try TestFolder()
        let files = try FileSnapshotStorage(folder: folder.path, instance: "one")
        let daemon = try FakeDaemon(RecoveryTests.version(["t"], engine: daemonEngineRevision), files)
        for _ in 0..<2 { try daemon.commit() }
        for name in folder.snapshots.dropFirst(snapshotsToKeep) { unlink(folder.file(name)) }
        let events = Mutex<[WorkerEvent]>([])
        let storage = CountingStorage(files)
        let context = RecoveryContext(
            group: "rfmd",
            topics: OutputTopics(ladders: [:], warnings: "w", deadLetters: "d", journal: "journal", versions: "v"),
            bounds: BatchBounds(), inputs: [], clock: TrustedClock(), storage: storage,
            executors: ThreadExecutorFactory(),
            observe: { event in events.withLock { $0.append(event) } }, reader: daemon,
            versions: VersionCache(source: ""), progress: {}, pause: {}, feedWatchdog: {})
        try body(FollowedShard(0, context), storage)
        return events.withLock { $0 }
    }

    /// The newest snapshot belongs to a batch that was committed after the journal was read, so the follower uses the
    /// previous snapshot.
    @Test func followerStartsWhileTheDaemonWritesSnapshots() throws {
        let events = try follow { shard, _ in
            let recoveryPoint = try shard.load()
            #expect(recoveryPoint == .snapshot(batch: 2))
        }
        #expect(events == [])
    }

    /// With one snapshot, a batch remains to be replayed, which the fake daemon has dated 5 ms after the epoch.
    @Test(arguments: [1, 2]) func theLagWhileLoadingIsTheAgeOfTheNextBatch(snapshots: Int) throws {
        _ = try follow(snapshotsToKeep: snapshots) { shard, _ in
            _ = try shard.load()
            let lag = try #require(shard.replayLagMilliseconds)
            #expect(snapshots == 1 ? abs(TrustedClock().now() - lag) < 60_000 : lag == 0)
        }
    }

    /// Either the daemon or the follower has been upgraded, but not both, so their `Engine.revision` values differ. The
    /// follower retries until the other process is upgraded too, so each attempt must fail without the cost of loading
    /// a snapshot.
    @Test func batchesOfAnotherEngineRevisionFailWithoutLoading() throws {
        _ = try follow(daemonEngineRevision: Engine.revision - 1, snapshotsToKeep: 1) { shard, storage in
            do throws(FollowedShard.FollowError) {
                _ = try shard.load()
                Issue.record("the follower accepted batches written by a different engine revision")
            } catch {
                #expect(!error.isMismatch && error.reason.hasSuffix("restart the older one"), "\(error.reason)")
            }
            #expect(storage.loads.withLock { $0 } == 0)
        }
        // Even with different engine revisions, a snapshot of the last batch is usable, because nothing is replayed.
        _ = try follow(daemonEngineRevision: Engine.revision - 1) { shard, _ in
            let recoveryPoint = try shard.load()
            #expect(recoveryPoint == .snapshot(batch: 2))
        }
    }
}
