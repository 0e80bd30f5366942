// Writes snapshots of a worker's shards in small steps, so that record processing can continue in between. A shard is
// the customer state of one partition.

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

    func continueSnapshot(_ active: ActiveShard) {
        guard let snapshot = active.snapshot else { return }
        switch snapshot.step(active.shard.engine, isCommitted: active.committedBatch >= snapshot.batch) {
        case .writing: return
        case .published(let written):
            active.noteSnapshot(snapshot.batch, written)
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
