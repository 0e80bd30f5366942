// The options, dependencies (ports) and status of the intake. The intake is the stage that maps records from source
// topics to rfmd's events and repartitions them by customer, for the workers' shards to consume. A shard is the
// customer state of one partition.
import Codec
import Intake
import Model
import Threads

package struct IntakeOptions: Sendable {
    package var sources: [SourceMapping]
    /// The workers' consumer group. The intake's topics belong to this group alone.
    package var group: String
    /// The topics that shards read directly, besides the intake's events. They must all be co-partitioned by customer.
    package var directInputs: [String]
    /// How far an event's time may be ahead of its record's timestamp, in ms.
    package var maxFuture: Int64
    /// Whether shards use the wall clock. If so, events that are far ahead of the wall clock are also rejected.
    package var usesWallClock = true
    package var topics: OutputTopics
    /// The partition count of the events topic.
    package var partitions: Int32
    /// Whether to continue when source records have been lost (`--rebuild`).
    package var allowsRebuild: Bool
    /// The settings for merging and for erasing customers. If either is set, `sources` must include `rfm.requests`,
    /// where commands write their requests, and `directInputs` is empty.
    package var identity: IdentityPolicy?
    package var erasure: ErasurePolicy?
    /// The shards' rules, which declare the consents.
    package var rules: Version?
    package var watch = SourceWatch.Options()
    /// Whether the intake leaves its group when it ends, as the workers do if the state is kept in Kafka.
    package var leavesGroup = false
    /// The time limit for committing a transaction, in ms.
    package var commitMilliseconds = Limits.commitMilliseconds

    package init(
        sources: [SourceMapping], group: String, directInputs: [String], maxFuture: Int64, topics: OutputTopics,
        partitions: Int32,
        allowsRebuild: Bool
    ) {
        (self.sources, self.group, self.directInputs) = (sources, group, directInputs)
        self.maxFuture = maxFuture
        (self.topics, self.partitions, self.allowsRebuild) = (topics, partitions, allowsRebuild)
    }
}

/// The intake's external dependencies. The consumers are created once per session, which lasts until the intake fails
/// or stops. The sink is created each time the intake is assigned to this process.
package struct IntakePorts: Sendable {
    /// Creates a member of the intake's own consumer group. That group assigns only the single partition of
    /// `OutputTopics.intake`, and the member that gets it runs the intake.
    package var source: @Sendable () throws(TransportFailure) -> any RecordSource
    /// Creates the producer. All processes of the group use the same `transactional.id`, so the newest producer fences
    /// the others.
    package var sink: @Sendable () throws(TransportFailure) -> any TransactionSink
    package var reader: @Sendable () throws(TransportFailure) -> any LogReader
    /// Returns the partition count of each source.
    package var partitionCounts: @Sendable () throws(TransportFailure) -> [String: Int32]
    /// Returns the committed offsets of the workers' group. Offsets that were never committed or have expired are
    /// omitted.
    package var committedWorkerOffsets: @Sendable ([TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64]
    package var schemas: (@Sendable () -> any SchemaSource)?
    package var executors: any ExecutorFactory
    package var clock: TrustedClock
    package var observer: any WorkerObserver
    package var pulls: PullExchange?
    /// Returns true while another instance should run the intake, because it has newer mappings for the same sources.
    package var standsBack: @Sendable () -> Bool = { false }
    /// Returns the sources whose records have been waiting for minutes.
    package var unreadSources: @Sendable () -> Set<String> = { [] }

    package init(
        source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
        sink: @escaping @Sendable () throws(TransportFailure) -> any TransactionSink,
        reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader,
        partitionCounts: @escaping @Sendable () throws(TransportFailure) -> [String: Int32],
        committedWorkerOffsets:
            @escaping @Sendable ([TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64],
        schemas: (@Sendable () -> any SchemaSource)? = nil, executors: any ExecutorFactory, clock: TrustedClock,
        observer: any WorkerObserver, pulls: PullExchange? = nil
    ) {
        (self.source, self.sink, self.reader) = (source, sink, reader)
        (self.partitionCounts, self.committedWorkerOffsets, self.schemas) = (
            partitionCounts, committedWorkerOffsets, schemas
        )
        (self.executors, self.clock, self.observer, self.pulls) = (executors, clock, observer, pulls)
    }
}

/// The intake's status, for other threads to read.
package struct IntakeStatus: Sendable, Equatable {
    /// Whether this process runs the intake, rather than another process of the group.
    package var isLocal = false
    /// The number of unprocessed records in the sources, or nil while that is unknown.
    package var lag: Int64?
    /// The timestamp of the oldest unprocessed record, in ms. Nil if there is no such record or its timestamp is
    /// unknown.
    package var oldestPendingTimestamp: Int64?
    /// A time, in ms, at which every source had been read to its end.
    package var readUntil: Int64?
    /// The lag of each partition whose end offset is known.
    package var sources: [PartitionLag] = []
    /// The number of records that produced events since the process started.
    package var used: UInt64 = 0
    /// The counts of skipped and rejected records, by topic.
    package var unused: [String: TopicRecordCounts] = [:]
    package var skipped: UInt64 { unused.total.skipped }
    package var rejected: UInt64 { unused.total.rejected }
    /// The number of events produced since the process started.
    package var events: UInt64 = 0
    /// The counts of merges and erasures since the process started, or nil if neither feature is configured.
    package var identity: CustomerRouter.Counts?
    /// The number of customer ids that have been merged into another.
    package var aliases = 0
    package var erasedIDs = 0
    /// The number of merges that are under way.
    package var openMerges = 0
    /// When the oldest of those merges began, in ms.
    package var oldestOpenMerge: Int64?
    /// Why the next record is blocked, for example because the schema registry does not respond.
    package var problem: String?
    /// When each source last delivered, and which of them have stopped.
    package var flows: [Flow.Status] = []
    /// Whether actions wait because orders may be missing.
    package var areActionsHeld = false
    package var guessedStatuses: [GuessedStatus] = []
    /// The latest records that gave no event, by topic.
    package var latestUnused: [String: UnusedRecords] = [:]
    /// For each partition of a Debezium source, the latest row of a snapshot that followed live records. By topic.
    package var lateSnapshotRows: [String: [SnapshotOrder.Row]] = [:]
    /// When the latest poll of each pull ended, by topic. The rest of this status includes the orders of that poll.
    package var polledAt: [String: Int64] = [:]

    package init() {}
}
