// Fetches the end offsets of the output topics, for a system that loads all customers and then continues with the
// events.
import Cockpit
import KafkaTransport
import Rules
import Worker

struct OutputEndOffsets {
    let client: ClientOptions
    let topics: OutputTopics

    /// Fetches the end offsets of the event topics first and those of the journal second. This order guarantees that
    /// the journal range contains the batch of every event below those offsets.
    func fetch(_ ladders: [LadderSource]) throws(TransportFailure) -> TopicEndOffsets {
        let counts = try TopicPartitionCounter(client).fetch()
        let reader = try PartitionReader(client, name: "\(client.instance)-ends")
        defer { reader.close() }
        func partitions(_ topic: String) -> [TopicPartition] {
            (0..<(counts[topic] ?? 0)).map { TopicPartition(topic: topic, partition: $0) }
        }
        let names = topics.eventTopics(ladders: ladders).filter { counts[$0] != nil }
        let events = try reader.lastStableOffsets(of: names.flatMap(partitions))
        let journal = try reader.highWatermarks(of: partitions(topics.journal))
        return TopicEndOffsets(
            events: names.map { name in (name, partitions(name).map { events[$0] ?? 0 }) },
            journal: partitions(topics.journal).map { journal[$0] ?? 0 })
    }
}
