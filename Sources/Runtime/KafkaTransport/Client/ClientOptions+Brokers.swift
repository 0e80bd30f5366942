// Creates the Kafka clients behind the `Brokers` port.
import CRDKafka
import Model
import Threads
import Worker

extension ClientOptions: Brokers {
    package var address: String { bootstrap }
    package var terms: TransportTerms { .kafka }

    package mutating func expect(maxRecordBytes: Int, maxBatchBytes: Int) {
        (self.maxRecordBytes, self.maxBatchBytes) = (maxRecordBytes, maxBatchBytes)
    }

    package func admin(onNoBroker: ((String) -> Void)?) throws(TransportFailure) -> any TopicAdmin {
        try KafkaAdmin(self, onNoBroker: onNoBroker)
    }

    package func reader(_ role: String?, endsAtLastStableOffset: Bool) throws(TransportFailure) -> any TopicReader {
        let name = role.map { "\(instance)-\($0)" } ?? instance
        return try PartitionReader(self, name: name, endsAtLastStableOffset: endsAtLastStableOffset)
    }

    package func consumer(
        name: String, joining subscription: Subscription?, prefetch: PrefetchLimits, intake: (any IntakeWatch)?,
        clock: TrustedClock
    ) throws(TransportFailure) -> any RecordSource {
        try GroupConsumer(
            self, name: name, topics: subscription?.topics, prefetch: prefetch, intake: intake as? IntakeProgressReader,
            now: { clock.now() })
    }

    package func producer(name: String) throws(TransportFailure) -> any PlainSink {
        try PlainProducer(self, name: name)
    }

    package func confirmingProducer(timeout: Int64) throws(TransportFailure) -> any ConfirmingSink {
        try ConfirmingProducer(self, timeout: timeout)
    }

    package func transactionalProducer(name: String, messageBytes: Int) throws(TransportFailure) -> any TransactionSink
    {
        try TransactionalProducer(self, name: name, messageBytes: messageBytes)
    }

    package func watchIntake(_ topics: OutputTopics, isDormant: Bool) -> any IntakeWatch {
        IntakeProgressReader(self, topics: topics, isDormant: isDormant)
    }

    package func partitionCounter(of topics: [String]) -> @Sendable () throws(TransportFailure) -> [String: Int32] {
        let counter = SourcePartitionCounter(self, topics: topics)
        return { () throws(TransportFailure) in try counter.fetch() }
    }
}

extension ClientOptions {
    package func rawClient(_ kind: rd_kafka_type_t, _ properties: [(String, String)], onDelivery: RawClient.OnDelivery?)
        throws(TextFailure) -> RawClient
    {
        let address = bootstrap.isEmpty ? [] : [("bootstrap.servers", bootstrap)]
        do { return try RawClient(kind, address + properties, onDelivery: onDelivery) } catch {
            throw TextFailure(text: error.text)
        }
    }
}
