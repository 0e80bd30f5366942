// Writes snapshots of the running shards incrementally, between slices.

extension AssignedShards {
    var isWritingSnapshots: Bool { shards.contains { $0.snapshot != nil } }

    /// Starts a snapshot. The shard must have just been sealed, with nothing applied since.
    func beginSnapshot(_ active: ActiveShard) {
        active.planNextSnapshot()
        do throws(SnapshotFailure) {
            active.snapshot = try SnapshotProgress(
                active.shard, group: options.group, vault: ports.vault, clock: ports.clock)
        } catch { tellFailed(active, error) }
    }

    private func tellFailed(_ active: ActiveShard, _ failure: SnapshotFailure) {
        life.control.board.update { $0.totals.snapshotFailures += 1 }
        life.observe(.snapshotFailed(shard: active.shard.index, reason: failure.text))
    }

    func continueSnapshot(_ active: ActiveShard) {
        guard let snapshot = active.snapshot else { return }
        switch snapshot.step(active.shard.engine, isCommitted: active.committed >= snapshot.batch) {
        case .writing: return
        case .published(let written):
            active.noteSnapshot(snapshot.batch, written)
            life.observe(
                .snapshotWritten(
                    shard: active.shard.index, batch: snapshot.batch, customers: snapshot.customers,
                    milliseconds: written.milliseconds))
        case .failed(let failure):
            snapshot.drop(active.shard.engine)
            tellFailed(active, failure)
        }
        active.snapshot = nil
    }
}
