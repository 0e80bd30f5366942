// Reads and publishes fits (churn model and population statistics) for `rfmd fit`. They are stored in a compacted Kafka
// topic, under keys that include the configuration's consumer group.
import Codec
import KafkaTransport
import Model
import Rules
import Worker

struct FitTopic {
    private let client: ClientOptions
    private let name: String

    /// Returns nil if the topic does not exist. Only the daemon creates it, because it must be compacted.
    init?(_ configuration: Configuration) throws(CommandFailure) {
        let (client, name) = (ClientOptions(configuration, instance: "fit"), configuration.outputs.versions)
        do throws(TransportFailure) {
            if try TopicPartitionCounter(client).fetch()[name] == nil { return nil }
        } catch { throw LiveTopics.failure(error, client.bootstrap) }
        (self.client, self.name) = (client, name)
    }

    func read() throws(CommandFailure) -> PublishedFits {
        var fits = PublishedFits(group: client.group)
        do throws(TransportFailure) {
            let reader = try PartitionReader(client, name: client.instance)
            defer { reader.close() }
            try fits.read(name, reader)
        } catch { throw LiveTopics.failure(error, client.bootstrap) }
        return fits
    }

    /// Publishes a fit, and returns once the brokers have stored it.
    func publish(_ fit: Fit, heldBackShare: UInt16? = nil) throws(CommandFailure) {
        let record = FitRecord(fit, publishedAt: TrustedClock.systemClocks().real, heldBackShare: heldBackShare)
        let value = ByteBuffer()
        value.append(contentsOf: record.encoded)
        defer { withExtendedLifetime(value) {} }
        do throws(TransportFailure) {
            let producer = try PlainProducer(client, name: client.instance)
            defer { producer.close() }
            try producer.send(
                to: TopicPartition(topic: name, partition: 0), key: Array(record.key(group: client.group).utf8),
                value: value.bytes, header: nil, timestamp: nil)
            try producer.flush()
        } catch { throw LiveTopics.failure(error, client.bootstrap) }
    }
}
