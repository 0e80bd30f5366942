// The only way for other targets to create a Kafka client, and the requests that need a client only briefly.
import CRDKafka
import Model
import Worker

/// A cluster, as one instance of a consumer group sees it. Admin clients, readers and plain producers close when they are
/// released. A client's id is `rfmd-NAME`, or `rfmd-INSTANCE-ROLE`.
package protocol Brokers: Sendable {
    var bootstrap: String { get }
    var group: String { get set }
    var instance: String { get }

    func admin(onNoBroker: ((String) -> Void)?) throws(TransportFailure) -> KafkaAdmin
    func reader(_ role: String?, endsAtLastStableOffset: Bool) throws(TransportFailure) -> PartitionReader
    func consumer(
        name: String, joining topics: [String]?, prefetch: PrefetchLimits, intake: IntakeInput?, clock: TrustedClock
    ) throws(TransportFailure) -> GroupConsumer
    func producer(name: String) throws(TransportFailure) -> PlainProducer
    func confirmingProducer(timeout: Int64) throws(TransportFailure) -> ConfirmingProducer
    func transactionalProducer(name: String, messageBytes: Int) throws(TransportFailure) -> TransactionalProducer
    func rawClient(_ kind: rd_kafka_type_t, _ properties: [(String, String)], onDelivery: RawClient.OnDelivery?)
        throws(TextFailure) -> RawClient
    /// A stopped daemon remains a member until its session times out.
    func groupHasMembers() throws(TransportFailure) -> Bool
}

extension Brokers {
    package func admin() throws(TransportFailure) -> KafkaAdmin { try admin(onNoBroker: nil) }

    package func reader(_ role: String? = nil) throws(TransportFailure) -> PartitionReader {
        try reader(role, endsAtLastStableOffset: false)
    }

    /// Returns the partition count of every visible topic. The request names no topic, so it cannot auto-create one.
    package func topics() throws(TransportFailure) -> [String: Int32] { try admin().topics() }

    /// Writes records to a topic's first partition, and returns once the brokers have stored them.
    package func write(
        _ records: [(key: [UInt8], value: [UInt8])], to topic: String, header: (name: String, value: String)? = nil
    ) throws(TransportFailure) {
        let producer = try producer(name: instance)
        let partition = TopicPartition(topic: topic, partition: 0)
        for (key, value) in records {
            try value.withUnsafeBufferPointer { bytes throws(TransportFailure) in
                try producer.send(to: partition, key: key, value: .init(bytes), header: header, timestamp: nil)
            }
        }
        try producer.flush()
    }
}

extension ClientOptions: Brokers {
    package func admin(onNoBroker: ((String) -> Void)?) throws(TransportFailure) -> KafkaAdmin {
        try KafkaAdmin(self, onNoBroker: onNoBroker)
    }

    package func reader(_ role: String?, endsAtLastStableOffset: Bool) throws(TransportFailure) -> PartitionReader {
        let name = role.map { "\(instance)-\($0)" } ?? instance
        return try PartitionReader(self, name: name, endsAtLastStableOffset: endsAtLastStableOffset)
    }

    package func consumer(
        name: String, joining topics: [String]? = nil, prefetch: PrefetchLimits, intake: IntakeInput? = nil,
        clock: TrustedClock
    ) throws(TransportFailure) -> GroupConsumer {
        try GroupConsumer(self, name: name, topics: topics, prefetch: prefetch, intake: intake, now: { clock.now() })
    }

    package func producer(name: String) throws(TransportFailure) -> PlainProducer {
        try PlainProducer(self, name: name)
    }

    package func confirmingProducer(timeout: Int64) throws(TransportFailure) -> ConfirmingProducer {
        try ConfirmingProducer(self, timeout: timeout)
    }

    package func transactionalProducer(name: String, messageBytes: Int) throws(TransportFailure)
        -> TransactionalProducer
    {
        try TransactionalProducer(self, name: name, messageBytes: messageBytes)
    }

    package func rawClient(_ kind: rd_kafka_type_t, _ properties: [(String, String)], onDelivery: RawClient.OnDelivery?)
        throws(TextFailure) -> RawClient
    {
        let address = bootstrap.isEmpty ? [] : [("bootstrap.servers", bootstrap)]
        do { return try RawClient(kind, address + properties, onDelivery: onDelivery) } catch {
            throw TextFailure(text: error.text)
        }
    }
}
