// The status that a worker publishes a few times a second, for itself and for each shard (the customer state of one
// partition). Other threads read this copy and never the live state.
import Codec
import Model
import Synchronization
import Threads

/// The consumer lag of one partition.
package struct PartitionLag: Sendable, Equatable {
    package var partition: TopicPartition
    package var records: Int64
    /// The timestamp of the oldest waiting record in ms, or nil if it has not been fetched.
    package var since: Int64?
}

package struct WorkerStatus: Sendable, Equatable {
    /// The name of the ladder, or customer segmentation, whose segments are the tiers that the status counts.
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
        /// The shard's clock in ms, or nil before the first accepted record.
        package var clock: Int64?
        package var customers: Int
        package var stateBytes: Int
        /// The number of input records that have not been applied or are still in the pending batch. It is nil if any
        /// end offset is unknown.
        package var lag: Int64?
        /// The Kafka timestamp of the oldest waiting record in ms, or the shard's clock if none is buffered. It is nil
        /// if there is no lag or the time is unknown.
        package var waitingSince: Int64?
        package var isReplaying: Bool
        /// The last snapshot that this worker wrote for the shard.
        package var snapshot: Snapshot?
        /// The commit time of the oldest batch that is not in a snapshot yet, in ms on the `TrustedClock.elapsed`
        /// clock. It is nil if the newest snapshot covers everything.
        package var unsavedSince: Int64?
        /// The lag of each input whose end offset is known.
        package var inputs: [PartitionLag] = []
        /// The number of customers in each tier, or nil while that is unknown.
        package var tiers: [String: Int]?
        /// The number of customers who have a pending timer. A timer, also called a deadline, re-evaluates a customer
        /// purely because time has passed.
        package var deadlines = 0
        package var visitors = 0
        package var droppedVisits: UInt64 = 0
        /// True from a restore until the shard emits events as usual again.
        package var isCatchingUp = false
        /// True while some customers wait for the import after a recount.
        package var isAwaitingImport = false
        /// The time at which the files end in ms, or nil unless the shop lives on files.
        package var ordersKnownUntil: Int64?
        /// True while a new shard reads only its history.
        package var awaitsFirstFit = false
        /// What became of the latest records of each direct input, by topic.
        package var tails: [String: InputTail] = [:]
        /// Records with an earlier timestamp are backfill.
        package var emitFrom = Int64.max
        /// When this state began or was restored, in ms.
        package var createdAt = Int64.min
        /// The number of the shard's rules, or nil if the group does not number them.
        package var rulesNumber: Int?
    }

    package struct Snapshot: Sendable, Equatable {
        /// When the snapshot was published, in ms on the `TrustedClock.elapsed` clock.
        package var writtenAt: Int64
        package var milliseconds: Int64
        package var bytes: Int
    }

    /// Counters and histograms that accumulate from the start of the process.
    package struct Totals: Sendable, Equatable {
        package var batches: UInt64 = 0
        /// The number of committed events.
        package var events: UInt64 = 0
        /// The number of committed dead letters.
        package var deadLetters: UInt64 = 0
        /// The number of times the worker started over with new Kafka clients after a failure.
        package var recoveries: UInt64 = 0
        /// The number of times a shard had to wait for a slow snapshot before applying more records.
        package var snapshotWaits: UInt64 = 0
        package var snapshotFailures: UInt64 = 0
        /// The number of timers that fired.
        package var deadlines: UInt64 = 0
        /// The number of customer attributes and order details, such as categories, that could not be used or stored.
        package var droppedPortraitValues: UInt64 = 0
        /// The number of orders and refunds that were accepted long after their date, and so changed the history.
        package var lateOrders: UInt64 = 0
        /// The time from submitting a batch until its commit is confirmed.
        package var commits = DurationHistogram()
        /// The time from a batch's oldest Kafka timestamp until its events are confirmed as committed.
        package var emissions = DurationHistogram()
        /// The time from starting to apply a batch's first records until the batch is confirmed as committed.
        package var processing = DurationHistogram()
        /// The delay between an event's occurrence and its Kafka timestamp.
        package var lateness = DurationHistogram(bounds: DurationHistogram.long)
        package var sent = SentCounts()
        /// The number of failed transactions, by `TransportFailure.kind`.
        package var failures: [String: UInt64] = [:]
        /// The number of assignments received from the group.
        package var rebalances: UInt64 = 0

        package init() {}

        package mutating func add(_ other: Totals) {
            batches += other.batches
            events += other.events
            deadLetters += other.deadLetters
            recoveries += other.recoveries
            snapshotWaits += other.snapshotWaits
            snapshotFailures += other.snapshotFailures
            deadlines += other.deadlines
            droppedPortraitValues += other.droppedPortraitValues
            lateOrders += other.lateOrders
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
    /// How much of its state the intake has loaded, or nil unless it is loading.
    package var loadedPercent: Int?
    package var phaseAndProgress: String { phase.rawValue + (loadedPercent.map { " (\($0) %)" } ?? "") }
    package var shards: [Shard] = []
    /// The record counts since the process started, by topic. Records that are replayed after a recovery count again.
    package var topics: [String: TopicRecordCounts] = [:]
    package var counts: RecordCounts { topics.total }
    package var totals = Totals()
    package var connectionProblem: String?
    /// True while the worker waits for the brokers to initialise its transactional producer.
    package var awaitsTransactions = false
    /// The duration of the last recovery in ms, measured until every shard was processing new records.
    package var recoveryMilliseconds: Int64?
    /// The state limits that have caused a record to be rejected since the process started.
    package var limitsReached: Set<LimitReached> = []

    /// The unmapped record kinds that have already been reported, by topic. Only the first few are kept.
    package var skippedKinds: [String: Set<[UInt8]>] = [:]

    /// The reasons why each input should go through the intake, the stage that maps and repartitions source records.
    /// Only the reasons that have already been reported are included.
    package var intakeNeeds: [String: Set<IntakeReason>] = [:]

    package struct LimitReached: Sendable, Hashable {
        package var shard: Int32
        package var reason: RejectionReason
    }

    /// The status of the intake. It is set only in the status that the intake's own thread publishes.
    package var intake: IntakeStatus?

    package init() {}
}

/// Holds a worker's published status. Only the worker's thread writes it, and any thread may read it.
package final class StatusStore: Sendable {
    private let state = Mutex(WorkerStatus())
    private let lastProgressAt = Atomic<Int64>(0)
    private let clock: TrustedClock

    package init(clock: TrustedClock) {
        self.clock = clock
        feedWatchdog()
    }

    package var status: WorkerStatus { state.withLock { $0 } }

    func update(_ body: (inout WorkerStatus) -> Void) { state.withLock { body(&$0) } }

    /// Tells the watchdog that the worker's thread is still making progress.
    func feedWatchdog() { lastProgressAt.store(clock.elapsed(), ordering: .relaxed) }

    /// The time since the last call to `feedWatchdog`, in ms.
    package var millisecondsSinceProgress: Int64 { clock.elapsed() - lastProgressAt.load(ordering: .relaxed) }
}
