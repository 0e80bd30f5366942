// Consumes the journal and the rules versions while a test runs. The journal is the topic that describes each committed
// batch. The daemon trims it after snapshots, so it must be read as it is written.
import CRDKafka
import Codec
import Foundation
import KafkaTransport
import Model
import Synchronization
import TestSupport
import Threads
import Worker

/// Reads committed records from the first offset onwards, on its own thread, until it is stopped or released.
final class JournalCollector: Sendable {
    struct Entry: Sendable {
        var offset: Int64
        var record: JournalRecord
    }

    private struct State {
        let versionsTopic: String
        let mappedTopic: String?
        var entries: [Int32: [Entry]] = [:]
        var versions: [Digest: [UInt8]] = [:]
        var nextOffsets: [TopicPartition: Int64] = [:]
        var mapped: [StoredRecord] = []
        var problem: String?
        var shouldStop = false
        var hasStopped = false

        mutating func add(_ record: CopiedRecord, of partition: TopicPartition) {
            let (offset, value) = (record.offset, record.value ?? [])
            nextOffsets[partition] = offset + 1
            if partition.topic == versionsTopic {
                let key = String(decoding: record.key ?? [], as: UTF8.self)
                let otherKinds = [
                    "fit:", "refit:", "contacts:", "profiles:", "restore:", "shop:", "number:", "origin:", "sender:",
                ]
                if otherKinds.contains(where: key.hasPrefix) { return }
                guard let digest = Digest(hex: key.split(separator: ":").last ?? "") else {
                    return fail("\(partition), offset \(offset): invalid key '\(key)'")
                }
                versions[digest] = value
            } else if partition.topic == mappedTopic {
                mapped.append(
                    StoredRecord(
                        partition: partition, offset: offset, timestamp: record.timestamp, key: record.key ?? [],
                        value: value, headers: []))
            } else if let decoded = value.withUnsafeBytes({ JournalRecord($0) }) {
                entries[partition.partition, default: []].append(Entry(offset: offset, record: decoded))
            } else {
                fail("\(partition), offset \(offset): not a journal record")
            }
        }

        mutating func fail(_ text: String) { problem = problem ?? text }
    }

    /// The state that the polling thread shares with the collector. The thread must not hold the collector itself,
    /// because releasing the collector is what stops the thread.
    private final class Shared: Sendable {
        let state: Mutex<State>

        init(_ state: State) { self.state = Mutex(state) }
    }

    private let shared: Shared
    private let partitions: [TopicPartition]
    /// The topic to which the intake (the mapping and repartition stage) writes its events, or nil unless the test uses
    /// `erasure`. With `erasure`, this topic is trimmed like the journal, so its records must be collected too.
    let mappedTopic: String?

    /// The records of `mappedTopic`, without their headers. Call `catchUp` first.
    var mappedRecords: [StoredRecord] { shared.state.withLock { $0.mapped } }

    /// Starts consuming. The topics must already exist.
    init(_ fixture: DaemonFixture) throws {
        let outputs = fixture.outputs
        mappedTopic = fixture.hasErasure ? outputs.events : nil
        shared = Shared(State(versionsTopic: outputs.versions, mappedTopic: mappedTopic))
        let counts = [outputs.journal: fixture.partitions, outputs.events: fixture.partitions, outputs.versions: 1]
        partitions = [outputs.journal, outputs.versions, mappedTopic].compactMap { $0 }.flatMap(counts.partitions)
        if fixture.brokers.isEmbedded { follow(fixture.brokers) } else { try consume(fixture.cluster.bootstrap) }
    }

    private func follow(_ log: any Brokers) {
        Thread.detachNewThread { [shared, partitions] in
            do throws(TransportFailure) {
                let source = try log.consumer(
                    name: "collector", prefetch: PrefetchLimits(partitions: partitions.count), clock: TrustedClock())
                defer { source.close() }
                try source.assign(Dictionary(uniqueKeysWithValues: partitions.map { ($0, 0) }))
                while !shared.state.withLock({ $0.shouldStop }) {
                    var isIdle = true
                    for partition in partitions {
                        var records: [RawRecord] = []
                        _ = try source.take(partition, limit: .max, into: &records)
                        let copies = records.map { CopiedRecord($0) }
                        source.release(records[...])
                        shared.state.withLock { for copy in copies { $0.add(copy, of: partition) } }
                        if !copies.isEmpty { isIdle = false }
                    }
                    if isIdle { source.wait(timeout: 50) }
                }
            } catch { shared.state.withLock { $0.fail(error.text) } }
            shared.state.withLock { $0.hasStopped = true }
        }
    }

    private func consume(_ bootstrap: String) throws {
        let client = try JournalCollector.consumer(bootstrap)
        let list = rd_kafka_topic_partition_list_new(Int32(partitions.count))
        for each in partitions {
            rd_kafka_topic_partition_list_add(list, each.topic, each.partition).pointee.offset = 0
        }
        rd_kafka_assign(client, list)
        rd_kafka_topic_partition_list_destroy(list)
        let address = Int(bitPattern: client)
        Thread.detachNewThread { [shared] in
            let client = OpaquePointer(bitPattern: address)
            while !shared.state.withLock({ $0.shouldStop }) {
                guard let message = rd_kafka_consumer_poll(client, 100) else { continue }
                JournalCollector.handle(message, shared)
                rd_kafka_message_destroy(message)
            }
            rd_kafka_destroy_flags(client, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE)
            shared.state.withLock { $0.hasStopped = true }
        }
    }

    private static func consumer(_ bootstrap: String) throws -> OpaquePointer {
        let conf = rd_kafka_conf_new()
        let settings = [
            ("bootstrap.servers", bootstrap), ("group.id", "collector"), ("isolation.level", "read_committed"),
            ("enable.auto.commit", "false"),
            ("enable.partition.eof", "true"), ("auto.offset.reset", "error"), ("log_level", "0"),
            ("fetch.wait.max.ms", "50"), ("reconnect.backoff.max.ms", "200"),
        ]
        for (name, value) in settings { rd_kafka_conf_set(conf, name, value, nil, 0) }
        guard let client = rd_kafka_new(RD_KAFKA_CONSUMER, conf, nil, 0) else {
            throw UnmetExpectation("cannot create a consumer for the journal")
        }
        rd_kafka_poll_set_consumer(client)
        return client
    }

    private static func handle(_ message: UnsafeMutablePointer<rd_kafka_message_t>, _ shared: Shared) {
        guard let topic = message.pointee.rkt else { return }
        let partition = TopicPartition(
            topic: String(cString: rd_kafka_topic_name(topic)), partition: message.pointee.partition)
        let offset = message.pointee.offset
        shared.state.withLock { state in
            switch message.pointee.err {
            case RD_KAFKA_RESP_ERR_NO_ERROR:
                var record = CopiedRecord(
                    key: Array(UnsafeRawBufferPointer(start: message.pointee.key, count: message.pointee.key_len)),
                    value: Array(UnsafeRawBufferPointer(start: message.pointee.payload, count: message.pointee.len)))
                (record.offset, record.timestamp) = (offset, rd_kafka_message_timestamp(message, nil))
                state.add(record, of: partition)
            case RD_KAFKA_RESP_ERR__PARTITION_EOF: state.nextOffsets[partition] = offset
            case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET, RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE:
                state.fail("\(partition) was trimmed before it was read")
            default: break
            }
        }
    }

    /// Waits until everything committed so far has been read. Returns the journal records by shard, and the rules
    /// versions.
    func catchUp(_ fixture: DaemonFixture) throws -> (entries: [Int32: [Entry]], versions: [Digest: [UInt8]]) {
        let reader = try fixture.brokers.reader()
        defer { reader.close() }
        var endOffsets: [TopicPartition: Int64] = [:]
        for partition in partitions { endOffsets[partition] = try reader.rangeAwaitingLeader(of: partition).end }
        try wait(
            for: "the journal to be read", seconds: 90,
            context: "end offsets \(endOffsets), \(shared.state.withLock { $0.nextOffsets })"
        ) {
            shared.state.withLock { state in
                state.problem != nil || endOffsets.allSatisfy { (state.nextOffsets[$0] ?? 0) >= $1 }
            }
        }
        return try shared.state.withLock { state in
            if let problem = state.problem { throw UnmetExpectation("cannot read the journal: \(problem)") }
            return (state.entries, state.versions)
        }
    }

    func stop() throws {
        shared.state.withLock { $0.shouldStop = true }
        try wait(for: "the journal consumer to stop") { shared.state.withLock { $0.hasStopped } }
    }

    deinit { shared.state.withLock { $0.shouldStop = true } }
}
