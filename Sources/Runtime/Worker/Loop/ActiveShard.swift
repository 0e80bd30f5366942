// Tracks a shard's commits and snapshots while it is assigned to this worker. A shard is the customer state of one
// partition. Each committed batch is numbered and has one record in the shard's journal topic. Recovery replays those
// records, starting from the last snapshot.
import Codec
import Model
import Threads

final class ActiveShard {
    let shard: Shard
    let profiles: ProfileRepair
    /// The last batch that is known to be committed.
    private(set) var committedBatch: UInt64
    /// Maps batch numbers to journal offsets. It includes every batch that recovery read, plus any later batch that
    /// started a snapshot.
    private(set) var journalOffsets: [UInt64: Int64]
    var snapshot: SnapshotProgress?
    private var nextSnapshotAt: Int64
    private let snapshotInterval: Int64
    private let clock: TrustedClock
    private var isCleanupDue = false
    /// When the shard had read its history and began to wait for the first fit, on the `TrustedClock.elapsed` clock.
    var awaitsFitSince: Int64?
    private(set) var lastWrittenSnapshot: WorkerStatus.Snapshot?
    /// The commit time of the oldest batch that is not in a snapshot yet.
    private(set) var unsavedSince: Int64?
    /// The commit time of the first batch after the snapshot in progress. It replaces `unsavedSince` once that snapshot
    /// is published.
    private var nextUnsavedSince: Int64?
    /// If a shard starts with batches that are not in any snapshot, its first snapshot is due after at most this many
    /// ms.
    private static let earlySnapshotMilliseconds: Int64 = 30_000

    init(_ recovered: RecoveredShard, _ session: SessionContext) {
        shard = recovered.shard
        profiles = ProfileRepair(shard, session)
        // Batches that still have to be replayed are already committed.
        committedBatch = recovered.shard.replayQueue.last?.batch ?? recovered.shard.sealed.batch
        journalOffsets = recovered.journalOffsets
        if case .snapshot(let batch) = recovered.point { shard.lastSnapshotBatch = batch }
        snapshotInterval = session.options.snapshotInterval
        clock = session.ports.clock
        if session.options.pullsHistory { awaitsFitSince = clock.elapsed() }
        // Take the first snapshot early if the newest one is out of date. Otherwise a shard that keeps moving between
        // workers before a snapshot is due would never get one, and each recovery would have more to replay.
        let hasUnsavedBatches =
            shard.isReplaying || shard.sealed.batch > 0 && shard.lastSnapshotBatch != shard.sealed.batch
        nextSnapshotAt =
            clock.elapsed()
            + (hasUnsavedBatches ? min(snapshotInterval, ActiveShard.earlySnapshotMilliseconds) : snapshotInterval)
        if hasUnsavedBatches { unsavedSince = clock.elapsed() }
    }

    /// Notes that the batch in flight has been committed and that its journal record is at `offset`.
    func noteCommitted(offset: Int64) {
        committedBatch = shard.sealed.batch
        unsavedSince = unsavedSince ?? clock.elapsed()
        if let snapshot, snapshot.batch < committedBatch { nextUnsavedSince = nextUnsavedSince ?? clock.elapsed() }
        // A snapshot can only start when its batch is submitted for commit. A batch without a snapshot by now will
        // never get one, so its journal offset is not needed for trimming the journal.
        if snapshot?.batch == committedBatch { journalOffsets[committedBatch] = offset }
    }

    var isSnapshotDue: Bool { snapshot == nil && clock.elapsed() >= nextSnapshotAt }

    /// True if the shard is idle, its newest snapshot is out of date, and it needs an empty batch to trigger a new one.
    /// Snapshots only start with a batch, and waiting for the next record is unsafe: by then, retention may have
    /// deleted the input records that recovery would need (docs/development/decisions/0025).
    var needsIdleBatch: Bool {
        guard isSnapshotDue, shard.pending.isEmpty else { return false }
        return shard.sealed.batch > 0 && shard.lastSnapshotBatch != shard.sealed.batch || shard.hasTrailingMarkers
    }

    /// Schedules the next snapshot. This is called when a snapshot starts, so a failed snapshot is not retried until
    /// the next one is due.
    func scheduleNextSnapshot() {
        nextSnapshotAt = clock.elapsed() + snapshotInterval
        nextUnsavedSince = nil
    }

    func noteSnapshot(_ batch: UInt64, _ written: WorkerStatus.Snapshot) {
        shard.lastSnapshotBatch = batch
        (lastWrittenSnapshot, unsavedSince) = (written, nextUnsavedSince)
        isCleanupDue = true
    }

    /// Returns true once after each published snapshot. The worker calls this after a commit, so old snapshots and
    /// journal records are deleted only once a later commit has succeeded in the same group generation.
    func takeCleanupDue() -> Bool {
        defer { isCleanupDue = false }
        return isCleanupDue
    }
}
