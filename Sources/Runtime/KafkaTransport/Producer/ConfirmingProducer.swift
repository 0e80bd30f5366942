// An idempotent producer that reports the outcome of each record, for an event loop that must never block.
import CRDKafka
import Worker

package final class ConfirmingProducer {
    private let client: Client
    private let queue: OpaquePointer
    private let wakeup = Wakeup()
    private var completions: [Int: (TransportFailure?) -> Void] = [:]
    private var lastID = 0
    private let keyPrefix = Array("webhook-\(UInt64.random(in: 0...UInt64.max))-".utf8)

    init(_ options: ClientOptions, timeout: Int64) throws(TransportFailure) {
        client = try Client(
            options, .producer(transactionalID: nil), clientID: "rfmd-\(options.instance)",
            extra: [
                ("enable.idempotence", "true"), ("message.timeout.ms", String(timeout)), ("linger.ms", "1"),
                ("message.max.bytes", String(ClientOptions.maxMessageBytes)), ("allow.auto.create.topics", "false"),
                // Only a refresh shows that a missing topic or ACL has been added.
                ("topic.metadata.refresh.interval.ms", "5000"), ("metadata.max.age.ms", "900000"),
            ])
        queue = rd_kafka_queue_get_main(client.pointer)
        rd_kafka_queue_io_event_enable(queue, wakeup.writeDescriptor, "1", 1)
        client.callbacks.onDelivery = { [unowned self] message in
            let report = DeliveryReport(message)
            completions.removeValue(forKey: Int(bitPattern: message.pointee._private))?(
                report.isStored ? nil : report.failure)
        }
    }

    deinit {
        rd_kafka_queue_io_event_enable(queue, -1, nil, 0)
        rd_kafka_queue_destroy(queue)
        client.destroy()
    }

    /// Whether librdkafka has given up, so that only a new producer can write.
    package var hasFailed: Bool { rd_kafka_fatal_error(client.pointer, nil, 0) != RD_KAFKA_RESP_ERR_NO_ERROR }

    /// Enqueues a record. `completion` gets nil once all in-sync replicas have it.
    ///
    /// All records go to partition 0. That keeps a refund behind its order and an erasure behind the customer's records,
    /// although they share no id. Each has a unique key, so that compaction deletes none.
    package func send(
        _ value: [UInt8], headers: [(name: String, value: String)], to topic: String,
        completion: @escaping (TransportFailure?) -> Void
    ) {
        let list = rd_kafka_headers_new(headers.count)
        for (name, value) in headers { rd_kafka_header_add(list, name, -1, value, value.utf8.count) }
        lastID += 1
        let key = keyPrefix + String(lastID).utf8
        let id = UnsafeMutableRawPointer(bitPattern: lastID)
        let error = rfmd_produce(client.pointer, topic, 0, key, key.count, value, value.count, list, 0, id)
        guard error == RD_KAFKA_RESP_ERR_NO_ERROR else {
            rd_kafka_headers_destroy(list)
            return completion(TransportFailure(error, "produce to \(topic)"))
        }
        completions[lastID] = completion
    }

    /// Waits up to `timeout` ms for a report, or for `descriptor` to become readable. Then calls the due completions.
    package func poll(timeout: Int32, orReadable descriptor: Int32) {
        wakeup.wait(timeout: timeout, orReadable: descriptor)
        while rd_kafka_poll(client.pointer, 0) > 0 {}
    }
}
