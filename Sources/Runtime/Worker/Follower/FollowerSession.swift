// The main loop of a follower, the thread that keeps read-only copies of the daemon's per-partition state (shards). A
// session owns the Kafka clients and those copies, and lasts until a client fails or the follower stops. Everything
// here runs on the follower's thread.
import Codec
import Engine
import Model
import Threads

final class FollowerSession {
    private let follower: Follower
    private let ports: FollowerPorts
    private let source: any RecordSource
    private let reader: any LogReader
    private var shards: [FollowedShard] = []
    private var nextStatusAt: Int64 = 0
    private var previouslyVerified: UInt64 = 0

    private static let statusIntervalMilliseconds: Int64 = 200

    init(_ follower: Follower, _ options: FollowerOptions, _ ports: FollowerPorts) throws(TransportFailure) {
        (self.follower, self.ports) = (follower, ports)
        source = try ports.source()
        do throws(TransportFailure) { reader = try ports.reader() } catch {
            source.close()
            throw error
        }
        let context = RecoveryContext(
            group: options.group, topics: options.topics, bounds: options.bounds, inputs: [], clock: ports.clock,
            storage: ports.storage, executors: ports.executors,
            observe: { event in
                guard case .snapshotUnusable(let shard, let reason) = event else { return }
                ports.observe(.snapshotUnusable(shard: shard, reason: reason))
            }, reader: reader, versions: VersionCache(source: ""),
            progress: { [unowned self] () throws(TransportFailure) in try serveWhileBusy() },
            pause: { [unowned self] () throws(TransportFailure) in
                source.wait(timeout: 100)
                try serveWhileBusy()
            }, feedWatchdog: { [unowned self] in serveQueriesAndStatus() }, copies: ports.copies)
        shards = options.shards.map { FollowedShard($0, context) }
        previouslyVerified = follower.status.verifiedBatches
    }

    var wake: @Sendable () -> Void { source.wake }

    func close() {
        for shard in shards { shard.discard(.init(reason: "the follower is restarting"), release: source.release) }
        source.close()
        reader.close()
    }

    func run() throws(TransportFailure) {
        while !follower.stopRequested {
            try pollClient()
            // Restore at most one shard per iteration, so that the others keep advancing.
            if let due = shards.first(where: \.isRestoreDue) { load(due) }
            // Each assignment restarts fetching for all shards, so at startup wait until every shard has had one
            // restore attempt.
            if shards.contains(where: \.needsAssignment) && !shards.contains(where: \.awaitsFirstRestore) {
                try assign()
            }
            var didWork = false
            for shard in shards where advance(shard) { didWork = true }
            follower.rest(shards, source) {
                serveQueriesAndStatus()
                // Never serve callbacks during a read, because that would discard the reader's records.
                reader.serveCallbacks()
                if !didWork { source.idle(timeout: 50) }
            }
        }
    }

    // MARK: Shards

    private func load(_ shard: FollowedShard) {
        do throws(FollowedShard.FollowError) {
            let point = try shard.load()
            ports.observe(.following(shard: shard.index, from: point, batches: shard.shard?.replayQueue.count ?? 0))
        } catch { discard(shard, error) }
    }

    private func advance(_ shard: FollowedShard) -> Bool {
        do throws(FollowedShard.FollowError) { return try shard.advance(source) } catch {
            discard(shard, error)
            return true
        }
    }

    private func discard(_ shard: FollowedShard, _ error: FollowedShard.FollowError) {
        // Do not log the same reason twice in a row.
        let hasChanged = shard.problem != error.reason
        shard.discard(error, release: source.release)
        if follower.stopRequested { return }
        if error.isMismatch {
            follower.update { $0.mismatches += 1 }
            ports.observe(.mismatch(shard: shard.index, reason: error.reason))
        } else if hasChanged {
            ports.observe(.unavailable(shard: shard.index, reason: error.reason))
        }
    }

    /// Assigns each shard's partitions at its current offsets.
    private func assign() throws(TransportFailure) {
        source.unassign()
        var offsets: [TopicPartition: Int64] = [:]
        for shard in shards {
            offsets.merge(shard.fetchOffsets) { $1 }
            shard.needsAssignment = false
        }
        if !offsets.isEmpty { try source.assign(offsets) }
    }

    // MARK: Client events, queries and status

    private func pollClient() throws(TransportFailure) {
        while let event = source.poll(timeout: 0) {
            switch event {
            case .connection(let problem):
                if follower.status.connectionProblem == problem { continue }
                follower.update { $0.connectionProblem = problem }
                ports.observe(.connection(problem: problem))
            case .failed(let failure): throw failure
            case .assigned, .revoked: break
            }
        }
    }

    private func serveWhileBusy() throws(TransportFailure) {
        if follower.stopRequested { throw .abort("stopping") }
        try pollClient()
        serveQueriesAndStatus()
    }

    /// Runs the pending queries and publishes the status of the shards.
    private func serveQueriesAndStatus() {
        let now = ports.clock.elapsed()
        // Whoever has a result may ask the status what it lacks, so the status must not be the older of the two.
        follower.runQueries(shards, source, first: { publishStatus(at: now) })
        if now >= nextStatusAt { publishStatus(at: now) }
    }

    private func publishStatus(at now: Int64) {
        nextStatusAt = now + FollowerSession.statusIntervalMilliseconds
        let status = shards.map { followed in
            FollowerStatus.Shard(
                index: followed.index, problem: followed.unavailability,
                customers: followed.shard?.engine.customerCount ?? 0,
                batch: followed.shard?.sealed.batch ?? 0, asOf: followed.asOf(source),
                lagMilliseconds: followed.lagMilliseconds(source),
                appliedJournalOffset: followed.appliedJournalOffset(),
                millisecondsSinceCaughtUp: followed.millisecondsSinceCaughtUp, confirmedAt: followed.confirmedAt,
                ordersKnownUntil: followed.shard?.engine.ordersKnownUntil,
                isAwaitingImport: followed.shard?.engine.isAwaitingImport == true,
                createdAt: followed.shard?.genesis.createdAt)
        }
        let verified = shards.reduce(previouslyVerified) { $0 + $1.verifiedBatches }
        follower.update { ($0.shards, $0.verifiedBatches) = (status, verified) }
    }
}
