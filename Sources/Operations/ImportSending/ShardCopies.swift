// Loads private copies of the daemon's shards for an import, one at a time. It writes nothing, and the daemon need not
// be running.
import Backup
import Codec
import Config
import Engine
import Folders
import Model
import Offline
import Settings
import SnapshotStore
import Threads
import Topics
import Worker

struct ShardCopies {
    private let configuration: Configuration
    private let live: LiveTopics
    /// The input in which the shards find imported events.
    let topic: String?

    /// Waits for the intake to pass on an earlier import, whose orders the copies would otherwise lack.
    init(_ configuration: Configuration, _ live: LiveTopics) throws(TextFailure) {
        (self.configuration, self.live) = (configuration, live)
        topic = configuration.sources.isEmpty ? configuration.directNativeInput : live.outputs.events
        guard try Self.lackEarlierImport(configuration, live) else { return }
        throw TextFailure(
            text: "rfmd has not yet read all of '\(live.outputs.requests)'. Start it, and try again when `rfmd status` "
                + "shows no lag")
    }

    /// Returns true if the intake has yet to pass on an earlier import, even after a wait.
    static func lackEarlierImport(_ configuration: Configuration, _ live: LiveTopics) throws(TextFailure) -> Bool {
        guard configuration.settings.routesCustomers else { return false }
        return try !live.awaitIntake(in: live.outputs.requests)
    }

    /// Calls `body` with each shard that has a state. A `body` that leaves it unchanged may keep it for a later call.
    func forEachShard(
        from earlier: LoadedState? = nil, keepingIn later: LoadedState? = nil,
        _ body: (ShardCopy) throws(TextFailure) -> Void
    ) throws(TextFailure) {
        let journals = live.counts.partitions(of: live.outputs.journal)
        guard let topic, !journals.isEmpty else { return }
        let client = live.brokers
        let storage: FileSnapshotStorage
        do {
            storage = try .init(following: configuration.settings.snapshots.folder.value, diagnosticsFolder: "")
        } catch {
            throw TextFailure(text: error.text)
        }
        let shards = CommittedShards(live.outputs, client, live.reader, storage, copies: configuration.snapshotTopic) {}
        for journal in journals {
            let loaded: (ShardCopy, Int64)
            if let kept = earlier?.shard { loaded = kept } else { loaded = try load(journal, shards, topic) }
            earlier?.shard = nil
            let (copy, offset) = loaded
            let partition = TopicPartition(topic: topic, partition: journal.partition)
            do throws(TransportFailure) {
                // The shard may not have committed the end of an earlier import yet.
                let end = try live.reader.range(of: partition).end
                try live.reader.scan(partition, from: offset, end: end, onWait: live.reportWait) { record in
                    copy.apply(record.value, key: record.key, live.reader.headers(of: record), at: record.timestamp)
                }
                if journals.count == 1 { later?.shard = (copy, end) }
            } catch { throw client.failure(error) }
            try body(copy)
        }
    }

    /// Returns a shard, and the offset up to which it has read `topic`.
    private func load(_ journal: TopicPartition, _ shards: CommittedShards, _ topic: String) throws(TextFailure) -> (
        ShardCopy, Int64
    ) {
        if try live.brokers.ask(live.reader.range(of: journal)).end == 0 {
            let engine = Engine(rules: configuration.rules, hashKey: Genesis.fixedHashKey)
            return (try ShardCopy(engine, configuration.version, topic, live.outputs), 0)
        }
        let state = try live.brokers.ask(shards.load(journal.partition))
        guard let shard = BackupShard(record: state.record, version: state.version, previousVersion: nil) else {
            preconditionFailure("a shard that was loaded cannot be decoded")
        }
        return (try ShardCopy(state.engine, shard.version, topic, live.outputs), shard.record.offsets[topic] ?? 0)
    }
}

struct ShardCopy {
    private let applier: RecordApplier
    let customers: CustomerReader
    private let input: Int
    private let now = TrustedClock().now()

    fileprivate init(_ engine: Engine, _ version: Version, _ topic: String, _ outputs: OutputTopics) throws(TextFailure)
    {
        guard let index = version.mappings.firstIndex(where: { $0.topic == topic }) else {
            throw TextFailure(text: "rfmd does not read '\(topic)' yet: restart it with this configuration")
        }
        applier = RecordApplier(engine: engine, version: version, controlTopic: outputs.events)
        (input, customers) = (index, CustomerReader(engine))
    }

    var engine: Engine { applier.engine }
    /// It holds the record that was applied last.
    var decoder: RecordDecoder { applier.decoders[input] }

    func ordinal(of customer: String) -> Int? { Array(customer.utf8).withUnsafeBytes(customers.ordinal(of:)) }

    func key(ofOrder id: String) -> UInt64 { Array(id.utf8).withUnsafeBytes(engine.key(ofOrder:)) }

    func order(_ id: String, of customer: String) -> StoredOrder? {
        ordinal(of: customer).flatMap { engine.storedOrder(key(ofOrder: id), of: $0) }
    }

    /// Applies a record of the imports' topic, and discards the events that it causes.
    @discardableResult
    func apply(
        _ value: UnsafeRawBufferPointer?, key: UnsafeRawBufferPointer?, _ headers: [RecordHeader], at time: Int64? = nil
    ) -> Disposition {
        var context = RecordContext(input: input, key: key, timestamp: time, wallTime: now)
        context.readHeaders(headers, applier.version.mappings[input])
        defer { engine.takeEffects(nil) }
        return applier.apply(value, context)
    }
}

extension LiveTopics {
    /// Waits up to a minute for a running intake to read all of a topic. Returns false if it has not.
    func awaitIntake(in topic: String) throws(TextFailure) -> Bool {
        let timeout: Int64 = (try? brokers.groupHasMembers()) == true ? 60_000 : 1_000
        return try brokers.ask(brokers.ofIntake.reader().lag(in: counts.partitions(of: topic), timeout: timeout))
            .isEmpty
    }
}
