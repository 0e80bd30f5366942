// The producer for `rfmd demo`. It sends the simulated shop's records to librdkafka's in-process mock cluster.
import CRDKafka
import KafkaTransport
import Model

/// Counts of the records sent. The demo uses them for its summary and to wait until rfmd has read everything.
package struct DemoSentCounts: Equatable, Sendable {
    package var events = 0
    package var purchases = 0
    package var refunds = 0
    package var clicks = 0
    package var feedback = 0
    package var duplicates = 0
    package var bad = 0
    /// The number of customers with at least one valid record.
    package var customers = 0
    /// The end offset of each partition.
    package var endOffsets: [Int64]
}

package final class DemoProducer {
    private final class Delivery {
        var delivered = 0
        var failure: TextFailure?

        func receive(_ message: UnsafePointer<rd_kafka_message_t>) {
            let code = message.pointee.err
            if code == RD_KAFKA_RESP_ERR_NO_ERROR { delivered += 1 } else { failure = TextFailure(code, "send") }
        }
    }

    private let topic: String
    private let partitions: Int32
    private let delivery = Delivery()
    private let handle: RawClient
    private var customers: Set<[UInt8]> = []
    private var counts: DemoSentCounts

    /// Creates a producer for `topic`, which must be empty and have no other producers.
    package init(_ cluster: MockCluster, topic: String, partitions: Int32) throws(TextFailure) {
        self.topic = topic
        self.partitions = partitions
        counts = DemoSentCounts(endOffsets: [Int64](repeating: 0, count: Int(partitions)))
        // Compression keeps each partition far below the mock cluster's size limits.
        handle = try cluster.client(
            RD_KAFKA_PRODUCER,
            [
                ("client.id", "rfmd-demo-shop"), ("linger.ms", "20"),
                ("compression.codec", "lz4"), ("acks", "all"), ("max.in.flight", "1"),
            ], onDelivery: delivery.receive)
    }

    package var sent: DemoSentCounts {
        var sent = counts
        sent.customers = customers.count
        return sent
    }

    /// Queues the records for sending, without waiting for their delivery.
    package func send(_ records: [DemoRecord]) throws(TextFailure) {
        for record in records {
            let partition = record.partition(of: partitions)
            try produce(record, partition)
            counts.endOffsets[Int(partition)] += 1
            counts.events += 1
            switch record.kind {
            case .purchase: counts.purchases += 1
            case .refund: counts.refunds += 1
            case .click: counts.clicks += 1
            case .feedback: counts.feedback += 1
            case .duplicate: counts.duplicates += 1
            case .bad: counts.bad += 1
            }
            if record.kind != .bad { customers.insert(record.key) }
        }
        rd_kafka_poll(handle.pointer, 0)
        if let failure = delivery.failure { throw failure }
    }

    private func produce(_ record: DemoRecord, _ partition: Int32) throws(TextFailure) {
        while true {
            let error = record.key.withUnsafeBytes { key in
                record.value.withUnsafeBytes { value in
                    rfmd_produce(
                        handle.pointer, topic, partition, key.baseAddress, key.count, value.baseAddress, value.count,
                        nil,
                        record.occurredAt, nil)
                }
            }
            switch error {
            case RD_KAFKA_RESP_ERR_NO_ERROR: return
            case RD_KAFKA_RESP_ERR__QUEUE_FULL: rd_kafka_poll(handle.pointer, 50)
            default: throw TextFailure(error, "send to \(topic)")
            }
        }
    }

    /// Waits until all records have been delivered.
    package func finish() throws(TextFailure) {
        let error = rd_kafka_flush(handle.pointer, 10_000)
        if let failure = delivery.failure { throw failure }
        if error != RD_KAFKA_RESP_ERR_NO_ERROR { throw TextFailure(error, "send to \(topic)") }
        if delivery.delivered != counts.events {
            throw TextFailure(text: "\(counts.events - delivery.delivered) of \(counts.events) records did not arrive")
        }
    }
}
