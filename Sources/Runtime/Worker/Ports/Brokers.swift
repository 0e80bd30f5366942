// The only way for rfmd to reach its topics, whether Kafka (KafkaTransport) or the embedded log (LocalLog) holds them.
import Threads

/// The topics, as one instance of a consumer group sees them. Admin clients, readers and plain producers close when they
/// are released. On Kafka, a client's id is `rfmd-NAME`, or `rfmd-INSTANCE-ROLE`.
package protocol Brokers: Sendable {
    /// The bootstrap servers, or the folder of the embedded log.
    var address: String { get }
    var terms: TransportTerms { get }
    var group: String { get set }
    var instance: String { get }
    /// How long a transaction may stay open, in ms.
    var transactionTimeoutMilliseconds: Int64 { get }
    /// How long a group member may take to learn that it was replaced, in ms.
    var heartbeatMilliseconds: Int64 { get }

    /// Sizes the clients' buffers for the largest record of the inputs, and the largest batch that all outputs accept.
    mutating func expect(maxRecordBytes: Int, maxBatchBytes: Int)

    /// `TopicAdmin.poll` calls `onNoBroker` when all brokers are down.
    func admin(onNoBroker: ((String) -> Void)?) throws(TransportFailure) -> any TopicAdmin
    /// With `endsAtLastStableOffset`, a range ends before any open transaction, so that reading it never waits for one.
    func reader(_ role: String?, endsAtLastStableOffset: Bool) throws(TransportFailure) -> any TopicReader
    /// Without a `subscription`, the consumer joins no group, and reads only the partitions that are passed to `assign`.
    func consumer(
        name: String, joining subscription: Subscription?, prefetch: PrefetchLimits, intake: (any IntakeWatch)?,
        clock: TrustedClock
    ) throws(TransportFailure) -> any RecordSource
    func producer(name: String) throws(TransportFailure) -> any PlainSink
    /// This producer may use up the reserve that the embedded log keeps on its disk, because an alert may be about that.
    func alertProducer() throws(TransportFailure) -> any PlainSink
    /// The producer gives up on a record after `timeout` ms.
    func confirmingProducer(timeout: Int64) throws(TransportFailure) -> any ConfirmingSink
    /// A later producer with the same group and name fences this one, also from another process. `messageBytes` is the
    /// largest expected message size, including headers.
    func transactionalProducer(name: String, messageBytes: Int) throws(TransportFailure) -> any TransactionSink

    /// Starts following the intake's progress. A dormant watch leaves the intake's topic alone until a consumer is
    /// assigned the intake's events, because a Kafka user without an intake has no ACL for it.
    func watchIntake(_ topics: OutputTopics, isDormant: Bool) -> any IntakeWatch
    /// Returns a function that gives the partition count of those of `topics` that exist. It is cheap enough to call
    /// twice a second.
    func partitionCounter(of topics: [String]) -> @Sendable () throws(TransportFailure) -> [String: Int32]
    /// On Kafka, a stopped daemon remains a member until its session times out.
    func groupHasMembers() throws(TransportFailure) -> Bool
    /// Returns the instances that are in the group, or have committed its offsets in these input partitions.
    func instances(reading inputs: [TopicPartition]) throws(TransportFailure) -> GroupInstances
}

/// What the brokers know about the names of a group's instances.
package struct GroupInstances: Sendable {
    package var members: [String] = []
    /// The instance that has committed each shard's latest batch. Releases up to 0.6.0 did not record that.
    package var lastCommitters: [Int32: String] = [:]
    /// The committed offsets, where there are any.
    package var offsets: [TopicPartition: Int64] = [:]

    package init() {}
}

/// The topics whose partitions a group divides among its members.
package struct Subscription: Sendable {
    package var topics: [String]
    /// Which of this process's members subscribes. The embedded log has no other members, and divides by this.
    package var member: (index: Int, count: Int)

    package init(_ topics: [String], member: (index: Int, count: Int) = (0, 1)) {
        (self.topics, self.member) = (topics, member)
    }
}

/// Follows the `IntakeProgress`, from which consumers take `EndOffsetSample.sourceWatermark`.
package protocol IntakeWatch: AnyObject, Sendable {
    func stop()
}

/// A producer without transactions. If it dies midway, some of its records may be stored, but no reader has to wait.
package protocol PlainSink: AnyObject {
    /// Enqueues a copy of the record. If `timestamp` is nil, the record gets the current time.
    func send(
        to partition: TopicPartition, key: [UInt8]?, value: UnsafeRawBufferPointer, headers: [RecordHeader],
        timestamp: Int64?
    ) throws(TransportFailure)
    /// Waits until all records are stored, and throws if any is not.
    func flush() throws(TransportFailure)
    func close()
}

/// A producer that reports the outcome of each record, for an event loop that must never block.
package protocol ConfirmingSink: AnyObject {
    /// Whether only a new producer can write.
    var hasFailed: Bool { get }
    /// Enqueues a record. `completion` gets nil once all in-sync replicas have it, or once it is on the disk.
    func send(_ record: CopiedRecord, to partition: TopicPartition, completion: @escaping (TransportFailure?) -> Void)
    /// Waits up to `timeout` ms for an outcome, or for `descriptor` to become readable. Then calls the due completions.
    func poll(timeout: Int32, orReadable descriptor: Int32)
}

extension Brokers {
    /// Returns none, for topics that only one instance can use.
    package func instances(reading inputs: [TopicPartition]) throws(TransportFailure) -> GroupInstances {
        GroupInstances()
    }

    package func admin() throws(TransportFailure) -> any TopicAdmin { try admin(onNoBroker: nil) }

    package func reader(_ role: String? = nil) throws(TransportFailure) -> any TopicReader {
        try reader(role, endsAtLastStableOffset: false)
    }

    /// Returns a consumer that joins no group.
    package func consumer(name: String, prefetch: PrefetchLimits, intake: (any IntakeWatch)? = nil, clock: TrustedClock)
        throws(TransportFailure) -> any RecordSource
    {
        try consumer(name: name, joining: nil, prefetch: prefetch, intake: intake, clock: clock)
    }

    /// Returns the partition count of every visible topic. The request names no topic, so it cannot auto-create one.
    package func topics() throws(TransportFailure) -> [String: Int32] { try admin().topics() }

    package func alertProducer() throws(TransportFailure) -> any PlainSink { try producer(name: instance) }

    /// Writes records to a topic's first partition, and returns once they are stored.
    package func write(
        _ records: [(key: [UInt8], value: [UInt8])], to topic: String, headers: [RecordHeader] = [],
        isAlert: Bool = false
    ) throws(TransportFailure) {
        let producer = try isAlert ? alertProducer() : producer(name: instance)
        let partition = TopicPartition(topic: topic, partition: 0)
        for (key, value) in records {
            try value.withUnsafeBufferPointer { bytes throws(TransportFailure) in
                try producer.send(to: partition, key: key, value: .init(bytes), headers: headers, timestamp: nil)
            }
        }
        try producer.flush()
    }
}
