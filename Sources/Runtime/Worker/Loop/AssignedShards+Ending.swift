// Starts the shards of an assignment, and ends them after a revocation, a graceful shutdown or a failure.
import Model

extension AssignedShards {
    /// Commits any new geneses and starts fetching at the recovered offsets.
    func begin(_ recovered: [RecoveredShard]) throws(WorkerFailure) {
        try commitGeneses(zip(recovered, shards).filter { $0.0.point == .newGenesis }.map(\.1))
        var positions: [TopicPartition: Int64] = [:]
        for active in shards {
            let read = active.shard.readPositions(Set(life.topics), life.versions)
            active.shard.topicsRead = Set(read.keys.map(\.topic))
            positions.merge(read) { $1 }
        }
        do throws(TransportFailure) { try source.assign(positions) } catch { throw .transport(error) }
        // Reject an incompatible rules version now, before the worker reports that it is running.
        for active in shards where active.shard.versionToFollow != life.current.digest {
            try active.shard.check(life.current, life.versions)
        }
    }

    /// Handles a revocation. Commits all applied work and returns the shards that can resume from memory if they are
    /// assigned to this worker again.
    func giveBack() throws(WorkerFailure) -> [Int32: Shard] {
        try drain()
        letGo()
        return Dictionary(
            uniqueKeysWithValues: shards.map(\.shard).filter { !$0.isRedoing }.map { ($0.index, $0) })
    }

    /// Shuts down gracefully. Commits all applied work and writes a final snapshot of every shard that has changed
    /// since its last one.
    func finish() throws(WorkerFailure) {
        // Commit offsets past any trailing transaction markers, because retention may delete those while rfmd is
        // stopped. Skip this if the brokers are unreachable: a batch that cannot be committed would prevent the final
        // snapshots.
        let hasBrokers = life.control.board.status.connectionProblem == nil
        for active in shards where hasBrokers && !active.shard.isRedoing && active.shard.hasPassedMarkers {
            let slice = active.shard.emptySlice(reading: ports.clock.now())
            active.shard.apply(slice, headers: source.headers, release: source.release)
        }
        try drain()
        let until = ports.clock.elapsed() + Limits.lastSnapshotMilliseconds
        for active in shards where !active.shard.isRedoing && active.shard.lastSnapshot != active.shard.sealed.batch {
            if let snapshot = active.snapshot, snapshot.batch != active.shard.sealed.batch {
                snapshot.drop(active.shard.engine)
                active.snapshot = nil
            }
            if active.snapshot == nil { beginSnapshot(active) }
        }
        while isWritingSnapshots && ports.clock.elapsed() < until {
            life.control.board.tick()
            for active in shards { continueSnapshot(active) }
            source.wait(timeout: 5)
        }
    }

    /// Abandons the snapshots in progress and releases the records that were fetched but not applied.
    func letGo() {
        for active in shards {
            active.snapshot?.drop(active.shard.engine)
            active.snapshot = nil
            active.shard.forgetRecords(release: source.release)
        }
    }
}
