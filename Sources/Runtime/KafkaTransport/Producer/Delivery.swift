// What a delivery report says of a message: whether a broker has stored it.
import CRDKafka
import Worker

struct Delivery {
    private let message: UnsafePointer<rd_kafka_message_t>

    init(_ message: UnsafePointer<rd_kafka_message_t>) { self.message = message }

    /// That a report has no error is not enough. librdkafka takes a refused batch for stored when a later one was, and brokers do store a later
    /// one of a producer that is new to a partition. Only an offset is a broker's own word (docs/development/decisions/0038).
    var isStored: Bool { message.pointee.err == RD_KAFKA_RESP_ERR_NO_ERROR && message.pointee.offset >= 0 }

    /// Of one that is not known to be stored.
    var failure: TransportFailure {
        let topic = message.pointee.rkt.map { String(cString: rd_kafka_topic_name($0)) } ?? "a topic"
        let what = "a message to \(TopicPartition(topic: topic, partition: message.pointee.partition))"
        if message.pointee.err != RD_KAFKA_RESP_ERR_NO_ERROR { return TransportFailure(message.pointee.err, what) }
        return .abort("\(what): no broker has confirmed it, as when a partition gets a new leader")
    }
}
