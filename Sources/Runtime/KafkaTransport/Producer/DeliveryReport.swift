// Interprets a delivery report to decide whether a broker has stored the message.
import CRDKafka
import Worker

struct DeliveryReport {
    private let message: UnsafePointer<rd_kafka_message_t>

    init(_ message: UnsafePointer<rd_kafka_message_t>) { self.message = message }

    /// True if a broker has stored the message. A report without an error does not prove that. librdkafka treats a
    /// rejected batch as delivered once a later batch succeeds, and a broker does accept that later batch if it has no
    /// state for the producer in that partition. Only an offset shows that the broker acknowledged this message
    /// (docs/development/decisions/0038).
    var isStored: Bool { message.pointee.err == RD_KAFKA_RESP_ERR_NO_ERROR && message.pointee.offset >= 0 }

    /// The failure to report when `isStored` is false.
    var failure: TransportFailure {
        let topic = message.pointee.rkt.map { String(cString: rd_kafka_topic_name($0)) } ?? "a topic"
        let subject = "a message to \(TopicPartition(topic: topic, partition: message.pointee.partition))"
        if message.pointee.err != RD_KAFKA_RESP_ERR_NO_ERROR { return TransportFailure(message.pointee.err, subject) }
        return .abort("\(subject): no broker acknowledged it, which can happen when a partition gets a new leader")
    }
}
