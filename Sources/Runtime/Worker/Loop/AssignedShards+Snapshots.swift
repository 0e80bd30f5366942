// Writes snapshots of a worker's shards in small steps, so that record processing can continue in between. A shard is
// the customer state of one partition.
import Model
import Threads

extension AssignedShards {
    var isWritingSnapshots: Bool { shards.contains { $0.snapshot != nil } }

    /// Starts a snapshot. The shard's batch must have just been sealed for commit, with nothing applied since.
    func beginSnapshot(_ active: ActiveShard) {
        active.scheduleNextSnapshot()
        do throws(SnapshotFailure) {
            active.snapshot = try SnapshotProgress(
                active.shard, group: options.group, storage: ports.storage, clock: ports.clock)
        } catch { reportSnapshotFailure(active, error) }
    }

    private func reportSnapshotFailure(_ active: ActiveShard, _ failure: SnapshotFailure) {
        session.control.statusStore.update { $0.totals.snapshotFailures += 1 }
        session.observe(.snapshotFailed(shard: active.shard.index, reason: failure.text))
    }

    func offerForCopying(_ snapshot: SnapshotIdentity, of active: ActiveShard) {
        ports.copier?.offer(snapshot, journalStart: active.journalOffsets.keys.min() ?? 0)
    }

    /// Has the newest snapshot of every shard copied to Kafka, so that the next owner has nothing to replay. A failure
    /// loses nothing, because the earlier copies and the journal remain.
    func writeLastCopies(until deadline: Int64) {
        guard let copier = ports.copier else { return }
        for active in shards { copier.hurry(shard: active.shard.index) }
        while shards.contains(where: { copier.isHurrying(shard: $0.shard.index) }) && ports.clock.elapsed() < deadline {
            session.control.statusStore.feedWatchdog()
            source.wait(timeout: 5)
        }
    }

    func continueSnapshot(_ active: ActiveShard) {
        guard let snapshot = active.snapshot else { return }
        switch snapshot.step(active.shard.engine, isCommitted: active.committedBatch >= snapshot.batch) {
        case .writing: return
        case .published(let written):
            active.noteSnapshot(snapshot.batch, written)
            offerForCopying(snapshot.identity, of: active)
            session.observe(
                .snapshotWritten(
                    shard: active.shard.index, batch: snapshot.batch, customers: snapshot.customers,
                    milliseconds: written.milliseconds))
        case .failed(let failure):
            snapshot.drop(active.shard.engine)
            reportSnapshotFailure(active, failure)
        }
        active.snapshot = nil
    }
}
