// The options of a restore, and the interfaces through which it reaches Kafka and the disk.
import Codec
import Model
import Rules
import SnapshotStore
import Threads
import Worker

package struct RestoreOptions {
    let group: String
    let topics: OutputTopics
    let version: Version
    /// Applies the restored edits to `version`.
    package var editing: EditableRules?
    /// The ladders whose topics may hold events of the gap, including those that an edit could have added.
    package var ladders: [LadderSource]
    /// The optional topics to create. They include those that only the backup's rules use, because the restored shards
    /// still publish the end of their tags and actions there.
    package var optionalOutputs: OptionalOutputs
    /// The topics that the intake reads, including the requests.
    let sources: [String]
    /// The configured partition count, which applies unless an input is read directly.
    package var partitions: Int32?
    /// The time from which the operator wants the inputs read. `.min` is their start, and `.max` their end.
    package var from: Int64?
    /// The former cluster's configuration, which names the topics that were added after the backup.
    package var former: (topics: OutputTopics, ladders: [LadderSource], optional: OptionalOutputs)?
    /// Whether the restore copies the unread records of the former cluster's inputs, and creates missing inputs.
    package var movesInputs = false
    /// Whether the restored cluster is the embedded log, whose inputs only rfmd writes.
    package var ownsInputs = false
    package var acceptsLoss = false
    /// Whether rfmd may send messages to customers. Otherwise a restore that loses records need not pause actions.
    package var contactsCustomers: Bool
    /// A recount restores a reduced backup, and then reads all inputs as backfill. It has no gap to catch up with.
    package var isRecount = false
    /// Whether the imports since the backup are taken back.
    package var undoesImports = false
    /// Whether a pause also holds all other messages but alerts, erasures and withdrawals.
    package var holdsEverything = false

    package init(group: String, topics: OutputTopics, version: Version, sources: [String]) {
        (self.group, self.topics, self.version, self.sources) = (group, topics, version, sources)
        (ladders, optionalOutputs, contactsCustomers) = (
            version.ladders, version.optionalOutputs, version.keepsContacts
        )
    }

    var directInputs: [String] { version.mappings.map(\.topic).filter { sources.isEmpty || $0 != topics.events } }
    var ownTopics: [(key: String, topic: String)] {
        topics.allOutputs(ladders: ladders, using: optionalOutputs, hasIntake: !sources.isEmpty)
    }
}

/// A cluster that a restore reads.
package protocol RestoreCluster {
    var id: String { get }
    /// Its ranges should end at the last stable offset.
    var reader: any LogReader { get }
    var clock: TrustedClock { get }
    func topics() throws(TransportFailure) -> [String: Int32]
    func headers(of record: RawRecord) -> [RecordHeader]
    /// Returns the offset of the first record with this timestamp or a later one, if there is any.
    func offset(in partition: TopicPartition, at time: Int64) throws(TransportFailure) -> Int64?
    /// Returns the log start offset. By default, it comes from `reader`.
    func logStart(of partition: TopicPartition) throws -> Int64
}

/// The changes that a restore makes. Each can be repeated.
package protocol RestorePorts {
    func randomID() -> Digest
    /// Returns an initialised producer with the group's transactional id of this name.
    func sink(_ name: String) throws -> any TransactionSink
    /// Fails while a daemon runs.
    func deleteConsumerGroups() throws
    func deleteTopics(_ names: [String]) throws
    /// Creates rfmd's missing topics, and adds partitions to the others.
    func prepareTopics(partitions: Int32, using optional: OptionalOutputs) throws
    func deleteRecords(before offsets: [(TopicPartition, Int64)]) throws
    /// Deletes the group's snapshots, and returns the places for the new ones and their parts.
    func resetSnapshots() throws -> (any SnapshotStorage, ChunkSpool)
    /// Copies the new snapshots to Kafka, and returns once the copies are complete.
    func copy(_ snapshots: [SnapshotIdentity]) throws
    /// Durably adds bytes to those that interrupted runs have kept, and returns them all.
    func keep(_ bytes: [UInt8]) throws -> [UInt8]
}

/// Writes any number of records, in transactions of a bounded size.
package final class RecordWriter {
    private let sink: any TransactionSink
    private var pending: [(target: TopicPartition, record: CopiedRecord)] = []
    private var bytes = 0

    package init(_ sink: any TransactionSink) { self.sink = sink }

    package func add(_ record: CopiedRecord, to topic: String, _ partition: Int32 = 0) throws {
        pending.append((TopicPartition(topic: topic, partition: partition), record))
        bytes += 200 + (record.value?.count ?? 0)
        if bytes > 8 << 20 { try commit() }
    }

    func add(_ record: (key: [UInt8], value: [UInt8]?), to topic: String) throws {
        try add(CopiedRecord(key: record.key, value: record.value), to: topic)
    }

    package func commit() throws {
        if pending.isEmpty { return }
        if case .refused(let indexes) = try sink.commit(records: pending) {
            throw TextFailure(text: "raise max.message.bytes of '\(pending[indexes.first ?? 0].target.topic)'")
        }
        (pending, bytes) = ([], 0)
    }
}
