// The options, dependencies (ports), log events and status of a follower. A follower is a thread that keeps a read-only
// copy of the daemon's per-partition state (shards) by replaying the journal topic.
import Codec
import Model
import Threads

package struct FollowerOptions: Sendable {
    /// The follower's zero-based index within the process.
    package var number: Int
    /// The partition indexes of the shards to follow.
    package var shards: [Int32]
    /// The daemon's consumer group.
    package var group: String
    package var topics: OutputTopics
    package var bounds = BatchBounds()

    package init(number: Int, shards: [Int32], group: String, topics: OutputTopics) {
        (self.number, self.shards, self.group, self.topics) = (number, shards, group, topics)
    }
}

package struct FollowerPorts: Sendable {
    /// Creates a consumer that joins no group and commits nothing.
    package var source: @Sendable () throws(TransportFailure) -> any RecordSource
    package var reader: @Sendable () throws(TransportFailure) -> any LogReader
    package var executors: any ExecutorFactory
    /// The daemon's snapshots, which the follower only reads. Mismatch reports are written to a different folder.
    package var storage: any SnapshotStorage
    /// Nil unless the state is kept in Kafka.
    package var copies: (any SnapshotCopies)?
    package var clock: TrustedClock
    package var observe: @Sendable (FollowerEvent) -> Void

    package init(
        source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
        reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader, executors: any ExecutorFactory,
        storage: any SnapshotStorage, clock: TrustedClock, observe: @escaping @Sendable (FollowerEvent) -> Void
    ) {
        (self.source, self.reader, self.executors, self.storage) = (source, reader, executors, storage)
        (self.clock, self.observe) = (clock, observe)
    }
}

package enum FollowerEvent: Sendable, Equatable {
    /// The shard was restored from the given point, and now replays the journal.
    case following(shard: Int32, from: RecoveryPoint, batches: Int)
    /// The shard's state was discarded or cannot be restored yet. This does not indicate a bug in the daemon.
    case unavailable(shard: Int32, reason: String)
    /// A replayed batch differs from the one that the daemon committed, even though all of the batch's records were
    /// read.
    case mismatch(shard: Int32, reason: String)
    case snapshotUnusable(shard: Int32, reason: String)
    /// The brokers are unreachable, or are reachable again if `problem` is nil.
    case connection(problem: String?)
}

/// A follower's status, which its thread publishes a few times a second for other threads.
package struct FollowerStatus: Sendable, Equatable {
    package struct Shard: Sendable, Equatable {
        /// The `problem` of every shard before its first restore.
        package static let notLoadedYet = "its state is not loaded yet"

        package var index: Int32
        /// Why the shard is unavailable, or nil if it can be queried.
        package var problem: String?
        package var customers = 0
        /// The last batch that was replayed and verified.
        package var batch: UInt64 = 0
        /// The latest time at which the state is known to equal the daemon's, in ms. It is nil before the first
        /// accepted record.
        package var asOf: Int64?
        /// How far the state lags behind the daemon's, in ms, or nil if the shard is unavailable.
        package var lagMilliseconds: Int64?
        /// The journal offset below which every batch has been applied.
        package var appliedJournalOffset: Int64 = 0
        /// The time since replay last caught up with the journal, in ms, or nil if the shard is unavailable.
        package var millisecondsSinceCaughtUp: Int64?
        /// Every batch that was committed before this wall-clock time has been applied. Unlike the durations above,
        /// this stays true if the follower stalls and the status grows old.
        package var confirmedAt: Int64?
        /// The time at which the files end, or nil unless the shop lives on files.
        package var ordersKnownUntil: Int64?
        /// True while customers wait for the orders that a recount has deleted.
        package var isAwaitingImport: Bool
        /// When this state began or was restored, in ms.
        package var createdAt: Int64?

        package init(
            index: Int32, problem: String? = nil, customers: Int = 0, batch: UInt64 = 0, asOf: Int64? = nil,
            lagMilliseconds: Int64? = nil, appliedJournalOffset: Int64 = 0, millisecondsSinceCaughtUp: Int64? = nil,
            confirmedAt: Int64? = nil, ordersKnownUntil: Int64? = nil, isAwaitingImport: Bool = false,
            createdAt: Int64? = nil
        ) {
            (self.index, self.problem, self.customers, self.batch) = (index, problem, customers, batch)
            (self.asOf, self.lagMilliseconds) = (asOf, lagMilliseconds)
            self.appliedJournalOffset = appliedJournalOffset
            self.millisecondsSinceCaughtUp = millisecondsSinceCaughtUp
            (self.confirmedAt, self.ordersKnownUntil) = (confirmedAt, ordersKnownUntil)
            (self.isAwaitingImport, self.createdAt) = (isAwaitingImport, createdAt)
        }

        /// Returns how long ago the whole journal was last known to be applied, in ms, or nil if it never was.
        package func journalLag(at now: Int64) -> Int64? {
            guard problem == nil else { return nil }
            let followsJournal = millisecondsSinceCaughtUp != nil
            return followsJournal ? confirmedAt.map { max(0, now - $0) } : lagMilliseconds
        }
    }

    package var shards: [Shard] = []
    /// The number of replayed batches that matched what the daemon committed.
    package var verifiedBatches: UInt64 = 0
    package var mismatches: UInt64 = 0
    package var connectionProblem: String?

    package init() {}
}
