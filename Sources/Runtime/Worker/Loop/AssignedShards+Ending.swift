// How the shards of an assignment begin to work, and how they end: given back, stopped in order, or let go of.
import Model

extension AssignedShards {
    /// Begins to read behind what was recovered.
    func begin(_ recovered: [RecoveredShard]) throws(WorkerFailure) {
        try commitGeneses(zip(recovered, shards).filter { $0.0.point == .newGenesis }.map(\.1))
        var positions: [TopicPartition: Int64] = [:]
        for active in shards {
            let read = active.shard.readPositions(Set(life.topics), life.versions)
            active.shard.topicsRead = Set(read.keys.map(\.topic))
            positions.merge(read) { $1 }
        }
        do throws(TransportFailure) { try source.assign(positions) } catch { throw .transport(error) }
        // A version that cannot be taken over is refused before anybody hears that all is well.
        for active in shards where active.shard.versionToFollow != life.current.digest {
            try active.shard.check(life.current, life.versions)
        }
    }

    /// The group takes them away: commits what is in hand, and returns those that can go on where they stand if they come back.
    func giveBack() throws(WorkerFailure) -> [Int32: Shard] {
        try drain()
        letGo()
        return Dictionary(
            uniqueKeysWithValues: shards.map(\.shard).filter { !$0.isRedoing }.map { ($0.index, $0) })
    }

    /// Commits what is in hand and writes a last snapshot of every shard that changed since its last one.
    func finish() throws(WorkerFailure) {
        // While it is stopped, the inputs may delete the markers that were passed. Without a broker they stay: a batch that nobody takes would
        // keep the last snapshots from being written.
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

    /// Gives up the snapshots that are on their way, and the records that were read and not applied.
    func letGo() {
        for active in shards {
            active.snapshot?.drop(active.shard.engine)
            active.snapshot = nil
            active.shard.forgetRecords(release: source.release)
        }
    }
}
