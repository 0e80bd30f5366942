// An idempotent producer that reports the outcome of each record, for an event loop that must never block.
import CRDKafka
import Threads
import Worker

package final class ConfirmingProducer: ConfirmingSink {
    private let client: Client
    private let queue: OpaquePointer
    private let wakeup = Wakeup()
    private var completions: [Int: (TransportFailure?) -> Void] = [:]
    private var lastID = 0

    /// The errors with which a broker rejects a batch because of its records. They are reported as `.denied`.
    private static let rejections = [
        RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE, RD_KAFKA_RESP_ERR_INVALID_RECORD,
    ]

    init(_ options: ClientOptions, timeout: Int64) throws(TransportFailure) {
        client = try Client(
            options, .producer(transactionalID: nil), clientID: "rfmd-\(options.instance)",
            extra: [
                ("enable.idempotence", "true"), ("message.timeout.ms", String(timeout)), ("linger.ms", "1"),
                ("message.max.bytes", String(OutputMessage.maxBytes)), ("allow.auto.create.topics", "false"),
                // Only a refresh shows that a missing topic or ACL has been added.
                ("topic.metadata.refresh.interval.ms", "5000"), ("metadata.max.age.ms", "900000"),
            ])
        queue = rd_kafka_queue_get_main(client.pointer)
        rd_kafka_queue_io_event_enable(queue, wakeup.writeDescriptor, "1", 1)
        client.callbacks.onDelivery = { [unowned self] message in
            let report = DeliveryReport(message)
            let isRejected = Self.rejections.contains(message.pointee.err)
            completions.removeValue(forKey: Int(bitPattern: message.pointee._private))?(
                report.isStored ? nil : isRejected ? .denied(report.failure.text) : report.failure)
        }
    }

    deinit {
        rd_kafka_queue_io_event_enable(queue, -1, nil, 0)
        rd_kafka_queue_destroy(queue)
        client.destroy()
    }

    package var hasFailed: Bool { rd_kafka_fatal_error(client.pointer, nil, 0) != RD_KAFKA_RESP_ERR_NO_ERROR }

    package func send(
        _ record: CopiedRecord, to partition: TopicPartition, completion: @escaping (TransportFailure?) -> Void
    ) {
        let (topic, key, value) = (partition.topic, record.key, record.value)
        let list = TransactionalProducer.headers(record.headers)
        lastID += 1
        let error = rfmd_produce(
            client.pointer, topic, partition.partition, key, key?.count ?? 0, value, value?.count ?? 0, list,
            record.timestamp ?? 0, UnsafeMutableRawPointer(bitPattern: lastID))
        guard error == RD_KAFKA_RESP_ERR_NO_ERROR else {
            rd_kafka_headers_destroy(list)
            return completion(TransportFailure(error, "produce to \(topic)"))
        }
        completions[lastID] = completion
    }

    package func poll(timeout: Int32, orReadable descriptor: Int32) {
        wakeup.wait(timeout: timeout, orReadable: descriptor)
        while rd_kafka_poll(client.pointer, 0) > 0 {}
    }
}
