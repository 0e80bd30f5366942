// What the intake is told when it is made: its sources, where it writes, and its ports.
import Codec
import Intake
import Model

package struct IntakeOptions: Sendable {
    package var sources: [SourceMapping]
    /// That of the workers: what the intake writes belongs to it alone.
    package var group: String
    /// Inputs that shards read beside the events of the intake: a customer must have the same partition in all of them.
    package var directInputs: [String]
    /// How far an event may lie ahead of its record, ms.
    package var maxFuture: Int64
    /// The clock of shards is the machine's: what is far ahead of it is rejected too.
    package var followsTheWall = true
    package var topics: OutputTopics
    /// Of the topic of events.
    package var partitions: Int32
    /// What is lost of the sources is accepted.
    package var rebuilds: Bool
    /// Time in which a transaction must be committed, ms.
    package var commitMilliseconds = Limits.commitMilliseconds

    package init(
        sources: [SourceMapping], group: String, directInputs: [String], maxFuture: Int64, topics: OutputTopics,
        partitions: Int32,
        rebuilds: Bool
    ) {
        (self.sources, self.group, self.directInputs) = (sources, group, directInputs)
        self.maxFuture = maxFuture
        (self.topics, self.partitions, self.rebuilds) = (topics, partitions, rebuilds)
    }
}

/// Clients are made anew for every life, the sink each time that this process is given the intake.
package struct IntakePorts: Sendable {
    /// A member of the intake's own group, which deals out one partition: that of `OutputTopics.intake`.
    package var source: @Sendable () throws(TransportFailure) -> any RecordSource
    /// Its name is the group's, not the process's: the last one to begin fences all others.
    package var sink: @Sendable () throws(TransportFailure) -> any TransactionSink
    package var reader: @Sendable () throws(TransportFailure) -> any LogReader
    /// How many partitions each source has.
    package var partitionCounts: @Sendable () throws(TransportFailure) -> [String: Int32]
    /// Where the group of the shards goes on in these partitions, as far as it ever read them and Kafka has not forgotten it.
    package var directPositions: @Sendable ([TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64]
    package var schemas: (@Sendable () -> any SchemaSource)?
    package var lanes: any ExecutorFactory
    package var clock: TrustedClock
    package var observer: any WorkerObserver

    package init(
        source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
        sink: @escaping @Sendable () throws(TransportFailure) -> any TransactionSink,
        reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader,
        partitionCounts: @escaping @Sendable () throws(TransportFailure) -> [String: Int32],
        directPositions: @escaping @Sendable ([TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64],
        schemas: (@Sendable () -> any SchemaSource)? = nil, lanes: any ExecutorFactory, clock: TrustedClock,
        observer: any WorkerObserver
    ) {
        (self.source, self.sink, self.reader) = (source, sink, reader)
        (self.partitionCounts, self.directPositions, self.schemas) = (partitionCounts, directPositions, schemas)
        (self.lanes, self.clock, self.observer) = (lanes, clock, observer)
    }
}

/// What can be read about the intake from outside.
package struct IntakeStatus: Sendable, Equatable {
    /// This process has it; otherwise another one of the group.
    package var isHere = false
    /// Records that wait in the sources; nil while that is not known.
    package var lag: Int64?
    /// The timestamp of the oldest of them, ms; nil if none waits, or that is not known.
    package var waitsSince: Int64?
    /// Every source was read to its end at this instant, ms.
    package var readUntil: Int64?
    /// What waits in each partition of which it is known where it ends.
    package var sources: [PartitionLag] = []
    /// Records since the process began: those that became events, and by topic those that were skipped or rejected.
    package var used: UInt64 = 0
    package var unused: [String: TopicRecordCounts] = [:]
    package var skipped: UInt64 { unused.total.skipped }
    package var rejected: UInt64 { unused.total.rejected }
    /// Events that were made of them.
    package var events: UInt64 = 0
    /// Why a record waits to be read, as when a schema registry does not answer.
    package var problem: String?

    package init() {}
}
