// Starts the shards of a consumer group assignment, and stops them after a revocation, a graceful shutdown or a
// failure. A shard is the customer state of one partition.
import Codec
import Model
import Threads

extension AssignedShards {
    /// Commits each new shard's first journal record, the genesis, and starts fetching at the recovered offsets.
    func start(_ recovered: [RecoveredShard]) throws(WorkerFailure) {
        for active in shards { try session.targets.checkTopics(of: active.shard) }
        try commitGeneses(zip(recovered, shards).filter { $0.0.point == .newGenesis }.map(\.1))
        // A snapshot from before this start may have no copy yet, and a quiet shard writes no other.
        for (result, active) in zip(recovered, shards) {
            guard case .snapshot = result.point else { continue }
            offerForCopying(active.shard.snapshotIdentity(group: options.group), of: active)
        }
        var offsets: [TopicPartition: Int64] = [:]
        for active in shards {
            let shardOffsets = active.shard.fetchOffsets(Set(session.topics), session.versions)
            active.shard.fetchedTopics = Set(shardOffsets.keys.map(\.topic))
            offsets.merge(shardOffsets) { $1 }
        }
        do throws(TransportFailure) {
            for active in shards where session.targets.version(for: active.shard).version.writesProfiles {
                try active.profiles.checkWhetherEmpty()
            }
            try source.assign(offsets)
        } catch { throw .transport(error) }
        // Reject an incompatible rules version now, before the worker reports that it is running.
        for shard in shards.map(\.shard) {
            let target = session.targets.version(for: shard)
            if shard.lastVersion != target.digest { try shard.checkCompatible(target, session.versions) }
        }
    }

    /// Handles a revocation. Commits all applied work and returns the shards that can resume from memory if they are
    /// assigned to this worker again.
    func revoke() throws(WorkerFailure) -> [Int32: Shard] {
        try drain()
        releaseResources()
        return Dictionary(
            uniqueKeysWithValues: shards.map(\.shard).filter { !$0.isReplaying }.map { ($0.index, $0) })
    }

    private var hasBrokers: Bool { session.control.statusStore.status.connectionProblem == nil }

    /// Shuts down gracefully. Commits all applied work and writes a final snapshot of every shard that has changed
    /// since its last one. If the state is kept in Kafka, it also waits for their copies.
    func shutDown() throws(WorkerFailure) {
        // Commit offsets past any trailing transaction markers, because retention may delete the markers while rfmd is
        // stopped. Skip this if the brokers are unreachable: a batch that cannot be committed would prevent the final
        // snapshots.
        for active in shards where hasBrokers && !active.shard.isReplaying && active.shard.hasTrailingMarkers {
            let slice = active.shard.emptySlice(wallTime: ports.clock.now())
            active.shard.apply(slice, headers: source.headers, release: source.release)
        }
        try drain()
        writeLastSnapshots()
    }

    /// All applied work must be committed.
    func writeLastSnapshots() {
        let until = ports.clock.elapsed() + Limits.lastSnapshotMilliseconds
        for active in shards
        where !active.shard.isReplaying && active.shard.lastSnapshotBatch != active.shard.sealed.batch {
            if let snapshot = active.snapshot, snapshot.batch != active.shard.sealed.batch {
                snapshot.drop(active.shard.engine)
                active.snapshot = nil
            }
            if active.snapshot == nil { beginSnapshot(active) }
        }
        while isWritingSnapshots && ports.clock.elapsed() < until {
            session.control.statusStore.feedWatchdog()
            for active in shards { continueSnapshot(active) }
            source.wait(timeout: 5)
        }
        if hasBrokers { writeLastCopies(until: until) }
    }

    /// Abandons the snapshots in progress and releases the records that were fetched but not applied.
    func releaseResources() {
        for active in shards {
            active.snapshot?.drop(active.shard.engine)
            active.snapshot = nil
            active.shard.discardRecords(release: source.release)
        }
    }
}
