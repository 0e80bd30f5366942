// Consumes the journal and the rules versions while a test runs. The journal is the topic that describes each committed
// batch. The daemon trims it after snapshots, so it must be read as it is written.
import CRDKafka
import Codec
import Foundation
import KafkaTransport
import Model
import Synchronization
import TestSupport
import Worker

/// Reads committed records from the first offset onwards, on its own thread, until it is stopped or released.
final class JournalCollector: Sendable {
    struct Entry: Sendable {
        var offset: Int64
        var record: JournalRecord
    }

    private struct State {
        var entries: [Int32: [Entry]] = [:]
        var versions: [Digest: [UInt8]] = [:]
        var nextOffsets: [TopicPartition: Int64] = [:]
        var mapped: [StoredRecord] = []
        var problem: String?
        var shouldStop = false
        var hasStopped = false
    }

    /// The state that the polling thread shares with the collector. The thread must not hold the collector itself,
    /// because releasing the collector is what stops the thread.
    private final class Shared: Sendable {
        let state = Mutex(State())
    }

    private let shared = Shared()
    private let journal: String
    private let versionsTopic: String
    private let partitions: Int32
    /// The topic to which the intake (the mapping and repartition stage) writes its events, or nil unless the test uses
    /// `erasure`. With `erasure`, this topic is trimmed like the journal, so its records must be collected too.
    let mappedTopic: String?

    /// The records of `mappedTopic`, without their headers. Call `catchUp` first.
    var mappedRecords: [StoredRecord] { shared.state.withLock { $0.mapped } }

    /// Starts consuming. The topics must already exist.
    init(_ fixture: DaemonFixture) throws {
        journal = fixture.outputs.journal
        versionsTopic = fixture.outputs.versions
        partitions = fixture.partitions
        mappedTopic = fixture.hasErasure ? fixture.outputs.events : nil
        let client = try JournalCollector.consumer(fixture.cluster.bootstrap)
        let list = rd_kafka_topic_partition_list_new(partitions + 1)
        for index in 0..<partitions { rd_kafka_topic_partition_list_add(list, journal, index).pointee.offset = 0 }
        rd_kafka_topic_partition_list_add(list, versionsTopic, 0).pointee.offset = 0
        if let mappedTopic {
            for index in 0..<partitions {
                rd_kafka_topic_partition_list_add(list, mappedTopic, index).pointee.offset = 0
            }
        }
        rd_kafka_assign(client, list)
        rd_kafka_topic_partition_list_destroy(list)
        let address = Int(bitPattern: client)
        Thread.detachNewThread { [shared, versionsTopic, mappedTopic] in
            let client = OpaquePointer(bitPattern: address)
            while !shared.state.withLock({ $0.shouldStop }) {
                guard let message = rd_kafka_consumer_poll(client, 100) else { continue }
                JournalCollector.handle(message, shared, versionsTopic: versionsTopic, mappedTopic: mappedTopic)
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

    private static func handle(
        _ message: UnsafeMutablePointer<rd_kafka_message_t>, _ shared: Shared, versionsTopic: String,
        mappedTopic: String?
    ) {
        guard let topic = message.pointee.rkt else { return }
        let partition = TopicPartition(
            topic: String(cString: rd_kafka_topic_name(topic)), partition: message.pointee.partition)
        let offset = message.pointee.offset
        shared.state.withLock { state in
            switch message.pointee.err {
            case RD_KAFKA_RESP_ERR_NO_ERROR:
                state.nextOffsets[partition] = offset + 1
                let value = UnsafeRawBufferPointer(start: message.pointee.payload, count: message.pointee.len)
                if partition.topic == versionsTopic {
                    let key = String(
                        decoding: UnsafeRawBufferPointer(start: message.pointee.key, count: message.pointee.key_len),
                        as: UTF8.self)
                    if ["fit:", "contacts:", "profiles:", "restore:"].contains(where: key.hasPrefix) { return }
                    guard let digest = Digest(hex: key.split(separator: ":").last ?? "") else {
                        state.problem = state.problem ?? "\(partition), offset \(offset): invalid key '\(key)'"
                        return
                    }
                    state.versions[digest] = [UInt8](value)
                } else if partition.topic == mappedTopic {
                    let key = UnsafeRawBufferPointer(start: message.pointee.key, count: message.pointee.key_len)
                    state.mapped.append(
                        StoredRecord(
                            partition: partition, offset: offset, timestamp: rd_kafka_message_timestamp(message, nil),
                            key: [UInt8](key), value: [UInt8](value), headers: []))
                } else if let record = JournalRecord(value) {
                    state.entries[partition.partition, default: []].append(Entry(offset: offset, record: record))
                } else {
                    state.problem = state.problem ?? "\(partition), offset \(offset): not a journal record"
                }
            case RD_KAFKA_RESP_ERR__PARTITION_EOF: state.nextOffsets[partition] = offset
            case RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET, RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE:
                state.problem = state.problem ?? "\(partition) was trimmed before it was read"
            default: break
            }
        }
    }

    /// Waits until everything committed so far has been read. Returns the journal records by shard, and the rules
    /// versions.
    func catchUp(_ fixture: DaemonFixture) throws -> (entries: [Int32: [Entry]], versions: [Digest: [UInt8]]) {
        let reader = try fixture.cluster.reader()
        defer { reader.close() }
        var endOffsets: [TopicPartition: Int64] = [:]
        for index in 0..<partitions {
            for case let topic? in [journal, mappedTopic] as [String?] {
                let partition = TopicPartition(topic: topic, partition: index)
                endOffsets[partition] = try reader.rangeAwaitingLeader(of: partition).end
            }
        }
        let versions = TopicPartition(topic: versionsTopic, partition: 0)
        endOffsets[versions] = try reader.rangeAwaitingLeader(of: versions).end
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
