// What can be read about a worker from outside, published by its thread a few times a second: never the live state itself.
import Codec
import Model
import Synchronization

/// Records of a partition that wait to be read.
package struct PartitionLag: Sendable, Equatable {
    package var partition: TopicPartition
    package var records: Int64
    /// The timestamp of the oldest, ms; nil if it is not in hand.
    package var since: Int64?
}

package struct WorkerStatus: Sendable, Equatable {
    /// The ladder whose rungs are told.
    package static let tierLadder = "tier"

    package enum Phase: String, Sendable {
        case starting = "starting"
        case joining = "waiting for the consumer group"
        case recovering = "recovering"
        case running = "running"
        case stopping = "stopping"
        case ended = "ended"
    }

    package struct Shard: Sendable, Equatable {
        package var index: Int32
        /// The last committed batch.
        package var batch: UInt64
        /// ms; nil before the first accepted record.
        package var clock: Int64?
        package var customers: Int
        package var stateBytes: Int
        /// Records between what is committed and the end of the inputs; nil when an end is not known.
        package var lag: Int64?
        /// Kafka's timestamp of the oldest record that is not committed, ms; nil if none waits, or that is not known.
        package var waitsSince: Int64?
        package var isRedoing: Bool
        /// The last one that this process wrote of it.
        package var snapshot: Snapshot?
        /// When the first batch was committed that no snapshot holds, in ms of `TrustedClock.elapsed`; nil if the newest holds everything.
        package var unsavedSince: Int64?
        /// Those of which it is known where they end.
        package var inputs: [PartitionLag] = []
        /// Customers by their tier; nil while that is not known.
        package var tiers: [String: Int]?
        /// Customers who have one.
        package var deadlines = 0
    }

    package struct Snapshot: Sendable, Equatable {
        /// ms of `TrustedClock.elapsed`.
        package var writtenAt: Int64
        package var milliseconds: Int64
        package var bytes: Int
    }

    /// Since the process began.
    package struct Totals: Sendable, Equatable {
        package var batches: UInt64 = 0
        /// Events and dead letters that were committed.
        package var events: UInt64 = 0
        package var letters: UInt64 = 0
        /// How often the worker began a new life.
        package var recoveries: UInt64 = 0
        /// How often it waited for a slow snapshot before it applied more.
        package var snapshotWaits: UInt64 = 0
        package var snapshotFailures: UInt64 = 0
        /// Customers who were judged anew because time alone had passed.
        package var deadlines: UInt64 = 0
        /// From the end of a batch to the certainty that it is committed.
        package var commits = DurationHistogram()
        /// From the Kafka timestamp of a batch's oldest record to the certainty that its events are sent.
        package var emissions = DurationHistogram()
        /// From when a batch's first slice was fixed to the certainty that its records are committed.
        package var processing = DurationHistogram()
        /// From when an event happened to the Kafka timestamp of its record.
        package var lateness = DurationHistogram(bounds: DurationHistogram.long)
        package var sent = SentCounts()
        /// Transactions that failed, by `TransportFailure.kind`.
        package var failures: [String: UInt64] = [:]
        /// How often the group dealt out shards.
        package var rebalances: UInt64 = 0

        package init() {}

        package mutating func add(_ other: Totals) {
            batches += other.batches
            events += other.events
            letters += other.letters
            recoveries += other.recoveries
            snapshotWaits += other.snapshotWaits
            snapshotFailures += other.snapshotFailures
            deadlines += other.deadlines
            commits.add(other.commits)
            emissions.add(other.emissions)
            processing.add(other.processing)
            lateness.add(other.lateness)
            sent.add(other.sent)
            failures.merge(other.failures, uniquingKeysWith: +)
            rebalances += other.rebalances
        }
    }

    package var phase = Phase.starting
    package var shards: [Shard] = []
    /// Since the process began; what is applied again after a recovery counts again.
    package var topics: [String: TopicRecordCounts] = [:]
    package var counts: RecordCounts { topics.total }
    package var totals = Totals()
    package var connectionProblem: String?
    /// How long the last recovery took, until every shard worked on new records, ms.
    package var recoveryMilliseconds: Int64?
    /// Limits of the state at which a record was refused, since the process began.
    package var limitsReached: Set<LimitReached> = []

    /// Kinds of records that no mapping names, by topic, as they were told: the first few.
    package var skippedKinds: [String: Set<[UInt8]>] = [:]

    /// Inputs whose records need the intake, and why, as it was told.
    package var intakeNeeds: [String: Set<IntakeNeed>] = [:]

    package struct LimitReached: Sendable, Hashable {
        package var shard: Int32
        package var reason: RejectionReason
    }

    /// Of the intake alone.
    package var intake: IntakeStatus?

    package init() {}
}

/// Written by one worker's thread, read by any.
package final class StatusBoard: Sendable {
    private let state = Mutex(WorkerStatus())
    private let tickedAt = Atomic<Int64>(0)
    private let clock: TrustedClock

    package init(clock: TrustedClock) {
        self.clock = clock
        tick()
    }

    package var status: WorkerStatus { state.withLock { $0 } }

    func update(_ body: (inout WorkerStatus) -> Void) { state.withLock { body(&$0) } }

    /// The worker's loop went round.
    func tick() { tickedAt.store(clock.elapsed(), ordering: .relaxed) }

    /// ms since the loop last went round.
    package var sinceTick: Int64 { clock.elapsed() - tickedAt.load(ordering: .relaxed) }
}
