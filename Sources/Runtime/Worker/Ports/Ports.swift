// The interfaces through which a worker uses its topics: a group consumer, a log reader and a transactional producer.
//
// Each protocol is implemented for Kafka (KafkaTransport), for the embedded log (LocalLog) and by the simulator.
// Snapshot storage is in SnapshotPort.swift, and threads are in BackgroundExecutor.swift. A shard is the customer state
// of one partition. All times are in milliseconds. Unless a member says otherwise, it may only be called from the
// thread that owns the object.
import Codec
import Model

/// The reason why a transport call failed. The set of cases is deliberately closed, because the worker has a defined
/// response to each (docs/development/architecture.md).
package enum TransportFailure: Error, Equatable, Sendable {
    /// The call changed nothing and can be retried.
    case retriable(String)
    /// The transaction failed, or its outcome is unknown. The worker discards its shards and its producer, and then
    /// recovers. Despite the name of this case, the worker does not call Kafka's abort API.
    case abort(String)
    /// The producer or the static member was fenced. If another process with the same instance name has taken over, the
    /// worker reports this and exits. If the cause was a timeout or a delayed request, the worker recovers.
    case fenced(String)
    /// The brokers do not know the topic or partition. This can be temporary, because a broker's metadata can be stale.
    case missing(String)
    /// The client is unusable. The worker discards its shards and clients and recovers with new ones.
    case fatal(String)
    /// The brokers rejected the request and would reject it again. At startup this ends the process. The message says
    /// how to resolve the problem.
    case denied(String)

    /// The metric label for this failure. It omits the message, to keep cardinality low.
    package var kind: String {
        switch self {
        case .retriable, .abort: "aborted"
        case .fenced: "fenced"
        case .missing: "missing"
        case .fatal: "fatal"
        case .denied: "denied"
        }
    }

    package static let kinds = [abort, fenced, missing, fatal, denied].map { $0("").kind }

    package var text: String {
        switch self {
        case .retriable(let text), .abort(let text), .fenced(let text), .missing(let text), .fatal(let text),
            .denied(let text):
            text
        }
    }
}

/// Returns the message of an error whose type is not known.
package func failureText(_ error: any Error) -> String {
    (error as? TextFailure)?.text ?? (error as? TransportFailure)?.text ?? (error as? SnapshotFailure)?.text
        ?? "\(error)"
}

/// A view of one fetched record, valid until the record is released. `message` is the handle that
/// `RecordSource.headers` uses. The struct is kept to 48 bytes, because thousands of them are buffered.
public struct RawRecord {
    public let offset: Int64
    @usableFromInline let time: Int64
    @usableFromInline let keyStart: UnsafeRawPointer?
    @usableFromInline let valueStart: UnsafeRawPointer?
    @usableFromInline let keyCount: UInt32
    @usableFromInline let valueCount: UInt32
    public let message: OpaquePointer?

    /// `timestamp` must not be negative. The key and the value must each be smaller than 4 GiB, and must have a base
    /// address even when they are empty.
    @inlinable
    public init(
        offset: Int64, timestamp: Int64?, key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?,
        message: OpaquePointer?
    ) {
        assert((key == nil || key?.baseAddress != nil) && (value == nil || value?.baseAddress != nil))
        assert((timestamp ?? 0) >= 0)
        self.offset = offset
        time = timestamp ?? -1
        (keyStart, keyCount) = (key?.baseAddress, UInt32(key?.count ?? 0))
        (valueStart, valueCount) = (value?.baseAddress, UInt32(value?.count ?? 0))
        self.message = message
    }

    /// The Kafka timestamp, or nil if the broker supplied none.
    @inlinable
    public var timestamp: Int64? { time < 0 ? nil : time }

    /// The key, or nil if the record has none.
    @inlinable
    public var key: UnsafeRawBufferPointer? {
        keyStart.map { UnsafeRawBufferPointer(start: $0, count: Int(keyCount)) }
    }

    /// The value, or nil for a tombstone.
    @inlinable
    public var value: UnsafeRawBufferPointer? {
        valueStart.map { UnsafeRawBufferPointer(start: $0, count: Int(valueCount)) }
    }
}

extension RawRecord {
    /// The combined size of the key and the value.
    var bytes: Int { Int(keyCount) + Int(valueCount) }
}

package struct RecordHeader: Equatable, Sendable {
    package var name: String
    /// The value, or nil for a null header. A null value is different from an empty one.
    package var value: [UInt8]?

    package init(name: String, value: [UInt8]?) {
        self.name = name
        self.value = value
    }

    package init(_ name: String, _ text: String) { self.init(name: name, value: Array(text.utf8)) }
}

/// One partition of one topic.
package struct TopicPartition: Hashable, Sendable, CustomStringConvertible {
    package var topic: String
    package var partition: Int32

    package init(topic: String, partition: Int32) {
        self.topic = topic
        self.partition = partition
    }

    package var description: String { "\(topic)[\(partition)]" }

    /// Returns text such as "records 3 to 5 of shop[0] were deleted", for error messages.
    func describeDeletion(of offsets: Range<Int64>) -> String {
        offsets.count == 1
            ? "record \(offsets.lowerBound) of \(description) was deleted"
            : "records \(offsets.lowerBound) to \(offsets.upperBound - 1) of \(description) were deleted"
    }
}

extension [String: Int32] {
    /// Lists the partitions of a topic, given each topic's partition count. An unknown topic has none.
    package func partitions(of topic: String) -> [TopicPartition] {
        (0..<self[topic, default: 0]).map { TopicPartition(topic: topic, partition: $0) }
    }
}

/// An event from the consumer group. After `.assigned`, nothing is fetched until the worker calls `assign` with the
/// start offsets.
package enum GroupEvent: Sendable {
    /// This member's complete assignment (eager protocol). `membership` identifies the generation and is passed to
    /// `TransactionSink.commit`.
    case assigned([TopicPartition], membership: any Membership)
    /// All partitions are revoked. The worker stops its shards and calls `unassign`. If `lost` is true, the group has
    /// already rebalanced without this member, which can no longer commit.
    case revoked(lost: Bool)
    /// The brokers are unreachable, or reachable again if `problem` is nil. This is only used for logs and the status
    /// line.
    case connection(problem: String?)
    /// A failure that waiting will not fix.
    case failed(TransportFailure)
}

/// The consumer group metadata of one generation, which the broker uses to fence zombies. It is opaque and may be
/// passed between threads.
package protocol Membership: AnyObject, Sendable {}

/// The end offset of a partition, as returned by one request.
package struct EndOffsetSample: Sendable {
    /// The last stable offset, except on the output topic of the intake, rfmd's repartitioning stage. There it is the
    /// high watermark, because a shard must not move past records that are still hidden by an open transaction.
    package var offset: Int64
    /// The wall-clock time just before the request was sent.
    package var requestedAt: Int64
    /// A time in ms. Everything that the intake's sources contained at that time has been written below `offset`. It is
    /// set only for the intake's topic, and is nil for a partition that is read directly.
    package var sourceWatermark: Int64?

    package init(offset: Int64, requestedAt: Int64, sourceWatermark: Int64? = nil) {
        self.offset = offset
        self.requestedAt = requestedAt
        self.sourceWatermark = sourceWatermark
    }
}

/// A consumer group member that reads each assigned partition through a separate queue.
package protocol RecordSource: AnyObject {
    /// Polls the group for at most `timeout` ms and returns the next event, or nil if there is none.
    func poll(timeout: Int32) -> GroupEvent?

    /// Starts fetching each partition at the given offset. Call it in response to `.assigned`.
    func assign(_ offsets: [TopicPartition: Int64]) throws(TransportFailure)
    /// Gives up all partitions, in response to `.revoked` or during shutdown. Records that `take` returned must still
    /// be released.
    func unassign()
    /// Gives up all partitions and leaves the group, so that it rebalances without waiting for the session timeout.
    /// Gives up after a few seconds. Only `close` may follow.
    func leave()
    /// Destroys the client. A static member does not leave the group: it either rejoins or its group session times out.
    /// Idempotent.
    func close()

    /// Blocks for at most `timeout` ms, until a record or a group event arrives or `wake` is called.
    func wait(timeout: Int32)
    /// Like `wait`, for an owner that has nothing to do. If no record has arrived for a while, it may take up to 500 ms,
    /// because waking up is then all that the process spends processor time on.
    func idle(timeout: Int32)
    /// Interrupts the current `wait`, or the next one if none is in progress. It may be called from any thread, even
    /// after `close`.
    var wake: @Sendable () -> Void { get }
    /// Appends at most `limit` fetched records of `partition` to `records`, in offset order, without blocking. If the
    /// read reaches the end of the partition, returns the end offset, which is past any trailing transaction markers.
    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) throws(TransportFailure)
        -> Int64?
    /// Releases records that `take` returned. The caller must not read them again. Their memory may be freed later, and
    /// on another thread.
    func release(_ records: ArraySlice<RawRecord>)
    /// Returns the headers of a record that has not been released yet.
    func headers(of record: RawRecord) -> [RecordHeader]

    /// Returns true if this is a partition of the intake's topic and the intake is running. The intake may not have
    /// caught up with its sources yet.
    func isBeingWritten(_ partition: TopicPartition) -> Bool

    /// Returns the latest end offset of an assigned partition, or nil if none has been received since the assignment.
    /// End offsets are requested in the background at least twice a second. The intake's topic is not sampled while the
    /// intake is stalled.
    func endOffset(of partition: TopicPartition) -> EndOffsetSample?

    /// Returns the group's committed offsets, omitting partitions that have none. Waits up to 5 s for the offsets to
    /// become stable, meaning that no open transaction includes them. Throws `.retriable` on timeout.
    func committedOffsets(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64]
}

/// Reads whole partitions without a consumer group. It is used, for example, for rules versions, dead letters and the
/// journal, the topic that has a record for each committed batch.
package protocol LogReader: AnyObject {
    /// Returns the log start offset and the high watermark, which lies past any open transaction. A reader can also be
    /// created to return the last stable offset instead. Blocks for less than 20 s, and throws `.missing` if the
    /// partition does not exist.
    func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64)
    /// Returns the partitions that have an open transaction, meaning that their last stable offset is below the high
    /// watermark. Throws `.retriable` or `.missing` if any partition cannot be checked. Blocks for less than 20 s.
    func openTransactions(in partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition]
    /// Calls `body` for each committed record in `from..<end`, in order, and returns once the reader has reached `end`.
    /// Waits for open transactions below `end` to finish. If `from` is below the log start offset, reading starts at
    /// the log start offset instead. `progress` is called at least once a second.
    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure)
    /// Returns the first committed record in `from..<end`, if the partition has one. By default, it uses `read`.
    func firstRecord(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> RecordFingerprint?
    /// Serves the client's queued callbacks, which would otherwise accumulate. The owner calls it periodically between
    /// reads.
    func serveCallbacks()
    func close()
}

extension LogReader {
    /// Does nothing, because a reader without a Kafka client has no callbacks.
    package func serveCallbacks() {}
}

/// One message in a transaction. Its key and value are ranges of `MessageChunk.bytes`.
package struct OutputMessage: Sendable {
    /// The highest limit that a client can put on a message's size, in bytes. Under it, the topic's own limit decides.
    package static let maxBytes = 1_000_000_000

    package var topic: Int
    package var partition: Int32
    /// The key, or nil if the message has none.
    package var key: Range<Int>?
    /// The value, or nil for a tombstone.
    package var value: Range<Int>?
    /// An index into `MessageChunk.headers`.
    package var headers: Int
    /// The timestamp, or nil to let the client or the broker set it.
    package var timestamp: Int64?
    /// If true, `CommitOutcome.committed` includes this message's offset.
    package var isTracked: Bool

    package init(
        topic: Int, partition: Int32, key: Range<Int>?, value: Range<Int>?, headers: Int, timestamp: Int64? = nil,
        isTracked: Bool = false
    ) {
        self.topic = topic
        self.partition = partition
        self.key = key
        self.value = value
        self.headers = headers
        self.timestamp = timestamp
        self.isTracked = isTracked
    }
}

/// A group of consecutive messages in one transaction.
package struct MessageChunk {
    package var topics: [String]
    package var bytes: UnsafeRawBufferPointer
    package var messages: [OutputMessage]
    /// The header lists that the messages refer to. Several messages can share one.
    package var headers: [[RecordHeader]]

    package init(
        topics: [String], bytes: UnsafeRawBufferPointer, messages: [OutputMessage], headers: [[RecordHeader]]
    ) {
        self.topics = topics
        self.bytes = bytes
        self.messages = messages
        self.headers = headers
    }
}

/// The consumer offsets that a transaction commits together with its messages.
package struct InputOffsets: Sendable {
    /// The next offset to read from each input partition, for all shards in the batch. It is empty if the transaction
    /// does not consume on behalf of a group.
    package var offsets: [(TopicPartition, Int64)]
    /// The group metadata, or nil if there are no offsets.
    package var membership: (any Membership)?

    package init(offsets: [(TopicPartition, Int64)], membership: (any Membership)?) {
        self.offsets = offsets
        self.membership = membership
    }

    package static let none = InputOffsets(offsets: [], membership: nil)
}

/// A transactional producer, owned by a committer thread. The messages of a transaction become visible atomically, but
/// they are passed in chunks so that neither side has to hold all of them in memory.
package protocol TransactionSink: AnyObject {
    /// Fences older producers with the same transactional id and completes their transactions. While the broker is
    /// unreachable, it retries until `cancelled` returns true.
    ///
    /// The sink keeps `cancelled` for its whole lifetime and checks it whenever it has to initialise again. Otherwise
    /// an abandoned producer would fence its successor.
    func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure)
    /// Adds messages to the open transaction, beginning one if necessary. The messages are copied, so the caller can
    /// reuse the chunk's memory. They are indexed from 0 across all chunks of the transaction.
    ///
    /// A problem with a message may be reported here or by `commit`. If this throws, the transaction has failed.
    func produce(_ chunk: MessageChunk) throws(TransportFailure)
    /// Adds the offsets to the transaction and commits it. Returns `.committed` only when the commit is certain. If
    /// this throws, the outcome is unknown.
    ///
    /// If a message exceeds the broker's size limit, nothing is committed and the result is `.refused`. The caller then
    /// truncates the message and produces everything again.
    func commit(_ inputs: InputOffsets) throws(TransportFailure) -> CommitOutcome
    /// Sends the produced messages and the offsets, waits until all have arrived, and aborts the transaction. The abort
    /// markers also end any hanging transaction with the same transactional id in those partitions.
    func abort(_ inputs: InputOffsets) throws(TransportFailure)
    /// Ends what a `.refused` commit may have left open, which would block readers. The next transaction would do that
    /// too, so call this only if none follows.
    func abortAbandonedTransaction() throws(TransportFailure)
    /// Called after a commit. Waits until the brokers have probably written the markers, so that they accept the next
    /// transaction on the first attempt. It may return immediately.
    func waitForMarkers()
    /// Serves the client's queued callbacks, such as connection errors, which would otherwise accumulate. The owner
    /// calls it periodically while the producer is idle.
    func serveCallbacks()
    /// Destroys the producer without waiting for messages in flight. Idempotent.
    func close()
}

package enum CommitOutcome: Equatable, Sendable {
    /// The transaction was committed. `offsets` holds the offsets of the tracked messages, in the order they were
    /// produced.
    case committed(offsets: [Int64])
    /// Nothing was committed. The messages with these indexes exceed the broker's size limit, or were rejected together
    /// with one that does.
    case refused(tooLarge: [Int])
    /// Nothing was committed, but no message is known to be too large. The sink has adjusted its size limits, and the
    /// caller should produce the same messages again.
    case retry
}

/// Cleans up after a snapshot by deleting old snapshot files and then trimming the journal. Its methods never block,
/// because another thread does the work.
package protocol Housekeeper: AnyObject, Sendable {
    /// Deletes what `CleanUp.prune` finds to be no longer needed.
    func cleanUp(_ request: CleanUp)
}

extension TransactionSink {
    package func abortAbandonedTransaction() throws(TransportFailure) {}
}

extension RecordSource {
    package func idle(timeout: Int32) { wait(timeout: timeout) }

    package func isBeingWritten(_ partition: TopicPartition) -> Bool { false }

    /// Does nothing, for a source whose group has no other members.
    package func leave() {}
}
