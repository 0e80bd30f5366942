// Kafka clients for tests. They produce records as a shop would, read or set a group's offsets, and join a group.
import CRDKafka
import Foundation
import KafkaTransport
import TestSupport
import Worker

/// A record that a test produces.
struct NewRecord {
    var key: [UInt8]?
    var value: [UInt8]?
    /// The timestamp in ms, or nil to use the client's clock.
    var timestamp: Int64?
    var headers: [RecordHeader] = []

    init(key: [UInt8]?, value: [UInt8]?, timestamp: Int64? = nil, headers: [RecordHeader] = []) {
        self.key = key
        self.value = value
        self.timestamp = timestamp
        self.headers = headers
    }

    init(_ customer: String, _ json: String, timestamp: Int64? = nil, headers: [RecordHeader] = []) {
        self.init(key: Array(customer.utf8), value: Array(json.utf8), timestamp: timestamp, headers: headers)
    }
}

/// Collects the errors of a producer's failed deliveries. librdkafka reports them on the thread that polls or flushes.
private final class FailedDeliveries {
    var errors: [rd_kafka_resp_err_t] = []

    func installCallback(_ conf: OpaquePointer?) {
        rd_kafka_conf_set_opaque(conf, Unmanaged.passUnretained(self).toOpaque())
        rd_kafka_conf_set_dr_msg_cb(conf) { _, message, opaque in
            guard let message, let opaque, message.pointee.err != RD_KAFKA_RESP_ERR_NO_ERROR else { return }
            Unmanaged<FailedDeliveries>.fromOpaque(opaque).takeUnretainedValue().errors.append(message.pointee.err)
        }
    }
}

private func makeClient(_ kind: rd_kafka_type_t, _ settings: [(String, String)], failures: FailedDeliveries? = nil)
    throws -> OpaquePointer
{
    let conf = rd_kafka_conf_new()
    var text = [CChar](repeating: 0, count: 512)
    for (name, value) in settings where rd_kafka_conf_set(conf, name, value, &text, text.count) != RD_KAFKA_CONF_OK {
        throw UnmetExpectation(
            "cannot set \(name)=\(value): \(text.withUnsafeBufferPointer { String(cString: $0.baseAddress!) })")
    }
    failures?.installCallback(conf)
    guard let client = rd_kafka_new(kind, conf, &text, text.count) else {
        throw UnmetExpectation("cannot create a Kafka client")
    }
    return client
}

/// An idempotent producer that partitions by key like the Java client (murmur2).
final class TestProducer: RecordProducer, @unchecked Sendable {
    private let client: OpaquePointer
    private let failures = FailedDeliveries()

    init(_ bootstrap: String, transactionalID: String? = nil, compression: String = "none") throws {
        var settings = [
            ("bootstrap.servers", bootstrap), ("enable.idempotence", "true"), ("partitioner", "murmur2_random"),
            ("linger.ms", "2"), ("compression.codec", compression), ("delivery.report.only.error", "true"),
            ("message.max.bytes", "20000000"), ("log_level", "0"), ("topic.metadata.refresh.interval.ms", "5000"),
        ]
        if let transactionalID { settings.append(("transactional.id", transactionalID)) }
        client = try makeClient(RD_KAFKA_PRODUCER, settings, failures: failures)
        if transactionalID != nil, let error = rd_kafka_init_transactions(client, 30_000) { throw failure(error) }
    }

    deinit { ClientHandle.destroy(client) }

    private func failure(_ error: OpaquePointer) -> UnmetExpectation {
        defer { rd_kafka_error_destroy(error) }
        return UnmetExpectation("transaction failed: \(String(cString: rd_kafka_error_string(error)))")
    }

    func send(_ record: NewRecord, to topic: String, partition: Int32?) throws {
        let headers = record.headers.isEmpty ? nil : rd_kafka_headers_new(record.headers.count)
        for header in record.headers {
            guard let value = header.value else {
                rd_kafka_header_add(headers, header.name, -1, nil, 0)
                continue
            }
            value.withUnsafeBytes {
                // Pass a non-null pointer for an empty value, to distinguish it from a null value.
                _ = rd_kafka_header_add(
                    headers, header.name, -1, $0.baseAddress ?? UnsafeRawPointer(bitPattern: 1), $0.count)
            }
        }
        while true {
            let error = produce(record, topic, partition, headers)
            if error == RD_KAFKA_RESP_ERR_NO_ERROR { return }
            guard error == RD_KAFKA_RESP_ERR__QUEUE_FULL else {
                throw UnmetExpectation(
                    "cannot produce to \(topic): \(String(cString: rd_kafka_err2str(error))) \(fatalReason)")
            }
            rd_kafka_poll(client, 20)
        }
    }

    var fatalReason: String {
        var text = [CChar](repeating: 0, count: 512)
        if rd_kafka_fatal_error(client, &text, text.count) == RD_KAFKA_RESP_ERR_NO_ERROR { return "" }
        return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private func produce(_ record: NewRecord, _ topic: String, _ partition: Int32?, _ headers: OpaquePointer?)
        -> rd_kafka_resp_err_t
    {
        (record.key ?? []).withUnsafeBytes { key in
            (record.value ?? []).withUnsafeBytes { value in
                // Pass a non-null pointer for an empty key or value, to distinguish it from null.
                let nonNullPointer = UnsafeRawPointer(bitPattern: 1)
                return rfmd_produce(
                    client, topic, partition ?? RD_KAFKA_PARTITION_UA,
                    record.key == nil ? nil : key.baseAddress ?? nonNullPointer, key.count,
                    record.value == nil ? nil : value.baseAddress ?? nonNullPointer, value.count, headers,
                    record.timestamp ?? 0,
                    nil)
            }
        }
    }

    func flush(allowsLoss: Bool) throws {
        let result = rd_kafka_flush(client, 120_000)
        defer { failures.errors = [] }
        if !allowsLoss, let error = failures.errors.first {
            let reason = String(cString: rd_kafka_err2str(error))
            throw UnmetExpectation("\(failures.errors.count) of the records could not be delivered: \(reason)")
        }
        if result != RD_KAFKA_RESP_ERR_NO_ERROR {
            throw UnmetExpectation("the brokers did not acknowledge all records in time")
        }
    }

    func begin() throws { if let error = rd_kafka_begin_transaction(client) { throw failure(error) } }
    func commit() throws { if let error = rd_kafka_commit_transaction(client, -1) { throw failure(error) } }

    func abort() throws {
        if let error = rd_kafka_abort_transaction(client, -1) { throw failure(error) }
        // An abort discards the queued records on purpose, but librdkafka reports them as failed.
        failures.errors = []
    }
}

/// Reads and sets the committed offsets of a consumer group without joining it.
final class GroupOffsetClient {
    private let client: OpaquePointer

    init(_ bootstrap: String, group: String) throws {
        client = try makeClient(
            RD_KAFKA_CONSUMER,
            [
                ("bootstrap.servers", bootstrap), ("group.id", group), ("log_level", "0"),
                ("enable.auto.commit", "false"),
            ])
    }

    deinit { rd_kafka_destroy(client) }

    /// Returns the committed offsets. Returns nil if an open transaction has pending offsets, or if no broker responds.
    func committed(_ partitions: [TopicPartition]) -> [TopicPartition: Int64]? {
        let list = rd_kafka_topic_partition_list_new(Int32(partitions.count))
        defer { rd_kafka_topic_partition_list_destroy(list) }
        for partition in partitions { rd_kafka_topic_partition_list_add(list, partition.topic, partition.partition) }
        guard rd_kafka_committed(client, list, 5_000) == RD_KAFKA_RESP_ERR_NO_ERROR, let list else { return nil }
        var offsets: [TopicPartition: Int64] = [:]
        for index in 0..<Int(list.pointee.cnt) where list.pointee.elems[index].offset >= 0 {
            let element = list.pointee.elems[index]
            offsets[TopicPartition(topic: String(cString: element.topic), partition: element.partition)] =
                element.offset
        }
        return offsets
    }

    /// Commits an offset. Returns false while the group has members.
    func set(_ partition: TopicPartition, to offset: Int64) -> Bool {
        let list = rd_kafka_topic_partition_list_new(1)
        defer { rd_kafka_topic_partition_list_destroy(list) }
        rd_kafka_topic_partition_list_add(list, partition.topic, partition.partition).pointee.offset = offset
        return rd_kafka_commit(client, list, 0) == RD_KAFKA_RESP_ERR_NO_ERROR
    }
}

/// A consumer group member that is assigned partitions but processes no records. It does not use static membership, so
/// `leave()` takes effect immediately.
final class GroupMember {
    private let client: OpaquePointer

    init(_ bootstrap: String, group: String, topics: [String]) throws {
        client = try makeClient(
            RD_KAFKA_CONSUMER,
            [
                ("bootstrap.servers", bootstrap), ("group.id", group), ("log_level", "0"),
                ("enable.auto.commit", "false"), ("partition.assignment.strategy", "range"),
                ("session.timeout.ms", "6000"), ("heartbeat.interval.ms", "300"),
            ])
        rd_kafka_poll_set_consumer(client)
        let list = rd_kafka_topic_partition_list_new(Int32(topics.count))
        defer { rd_kafka_topic_partition_list_destroy(list) }
        for topic in topics { rd_kafka_topic_partition_list_add(list, topic, RD_KAFKA_PARTITION_UA) }
        let error = rd_kafka_subscribe(client, list)
        if error != RD_KAFKA_RESP_ERR_NO_ERROR {
            throw UnmetExpectation("cannot join \(group): \(String(cString: rd_kafka_err2str(error)))")
        }
    }

    deinit { rd_kafka_destroy(client) }

    func awaitAssignment() throws {
        try wait(for: "an assignment", seconds: 30) {
            if let message = rd_kafka_consumer_poll(client, 20) { rd_kafka_message_destroy(message) }
            var list: UnsafeMutablePointer<rd_kafka_topic_partition_list_t>?
            guard rd_kafka_assignment(client, &list) == RD_KAFKA_RESP_ERR_NO_ERROR, let list else { return false }
            defer { rd_kafka_topic_partition_list_destroy(list) }
            return list.pointee.cnt > 0
        }
    }

    func leave() { rd_kafka_consumer_close(client) }
}

/// Returns the lowest in-sync replica count across all partitions, or nil if no broker responds.
func minInSyncReplicas(_ bootstrap: String) throws -> Int? {
    let client = try makeClient(RD_KAFKA_PRODUCER, [("bootstrap.servers", bootstrap), ("log_level", "0")])
    defer { rd_kafka_destroy(client) }
    var response: UnsafePointer<rd_kafka_metadata>?
    guard rd_kafka_metadata(client, 1, nil, &response, 5_000) == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata = response
    else {
        return nil
    }
    defer { rd_kafka_metadata_destroy(metadata) }
    var minimum: Int32?
    for topic in UnsafeBufferPointer(start: metadata.pointee.topics, count: Int(metadata.pointee.topic_cnt)) {
        for partition in UnsafeBufferPointer(start: topic.partitions, count: Int(topic.partition_cnt)) {
            minimum = min(minimum ?? .max, partition.isr_cnt)
        }
    }
    return minimum.map(Int.init)
}
