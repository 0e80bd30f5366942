// A shard at work, with what this assignment knows about its commits and snapshots.
import Codec
import Model

final class ActiveShard {
    let shard: Shard
    /// The last batch that is known to be committed.
    private(set) var committed: UInt64
    /// Where the journal's records lie: of every batch that the recovery read, and of those since that may have a snapshot.
    private(set) var journalOffsets: [UInt64: Int64]
    var snapshot: SnapshotProgress?
    private var nextSnapshotAt: Int64
    private let snapshotEvery: Int64
    private let clock: TrustedClock
    private var isTidyingDue = false
    private(set) var lastWritten: WorkerStatus.Snapshot?
    /// When the first batch was committed that no snapshot holds, and the first behind the snapshot that is being written.
    private(set) var unsavedSince: Int64?
    private var unsavedBehind: Int64?
    /// ms.
    private static let soon: Int64 = 30_000

    init(_ recovered: RecoveredShard, snapshotEvery: Int64, clock: TrustedClock) {
        shard = recovered.shard
        // Batches that are still to be redone are committed, too.
        committed = recovered.shard.toRedo.last?.batch ?? recovered.shard.sealed.batch
        journalOffsets = recovered.journalOffsets
        if case .snapshot(let batch) = recovered.point { shard.lastSnapshot = batch }
        self.snapshotEvery = snapshotEvery
        self.clock = clock
        // If the shard moves on before its first snapshot is due, and does so again and again, nobody ever writes one, and each recovery begins
        // further back.
        let isBehind = shard.isRedoing || shard.sealed.batch > 0 && shard.lastSnapshot != shard.sealed.batch
        nextSnapshotAt = clock.elapsed() + (isBehind ? min(snapshotEvery, ActiveShard.soon) : snapshotEvery)
        if isBehind { unsavedSince = clock.elapsed() }
    }

    /// The batch that was in flight is committed, and its journal record lies at `offset`.
    func noteCommitted(offset: Int64) {
        committed = shard.sealed.batch
        unsavedSince = unsavedSince ?? clock.elapsed()
        if let snapshot, snapshot.batch < committed { unsavedBehind = unsavedBehind ?? clock.elapsed() }
        // A snapshot is begun when its batch is sealed, so no other batch can get one.
        if snapshot?.batch == committed { journalOffsets[committed] = offset }
    }

    var isSnapshotDue: Bool { snapshot == nil && clock.elapsed() >= nextSnapshotAt }

    /// The shard has fallen silent, and its newest snapshot does not hold all that it read. Snapshots come with batches, and by the time of the
    /// next one the inputs may have deleted what it would take to make the state again (docs/development/decisions/0025).
    var needsLastBatch: Bool {
        guard isSnapshotDue, shard.pending.isEmpty else { return false }
        return shard.sealed.batch > 0 && shard.lastSnapshot != shard.sealed.batch || shard.hasPassedMarkers
    }

    /// When one is begun: also one that fails is not tried again before.
    func planNextSnapshot() {
        nextSnapshotAt = clock.elapsed() + snapshotEvery
        unsavedBehind = nil
    }

    func noteSnapshot(_ batch: UInt64, _ written: WorkerStatus.Snapshot) {
        shard.lastSnapshot = batch
        (lastWritten, unsavedSince) = (written, unsavedBehind)
        isTidyingDue = true
    }

    /// True once after a snapshot got its name: the owner tidies up after a later commit of the same generation.
    func takeTidying() -> Bool {
        defer { isTidyingDue = false }
        return isTidyingDue
    }
}
