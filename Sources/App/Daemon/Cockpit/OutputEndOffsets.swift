// Fetches the end offsets of the output topics. A downstream system uses them to load an export of all customers and
// then consume the events from the matching offsets.
import Cockpit
import KafkaTransport
import Rules
import Worker

struct OutputEndOffsets {
    let client: ClientOptions
    let topics: OutputTopics

    /// Fetches the end offsets of the event topics first, and then those of the journal (the topic that records each
    /// committed batch). This order guarantees that the journal range contains the batch of every event below those
    /// offsets.
    func fetch(_ ladders: [LadderSource]) throws(TransportFailure) -> TopicEndOffsets {
        let counts = try TopicPartitionCounter(client).fetch()
        let reader = try PartitionReader(client, name: "\(client.instance)-ends")
        defer { reader.close() }
        func partitions(_ topic: String) -> [TopicPartition] {
            (0..<(counts[topic] ?? 0)).map { TopicPartition(topic: topic, partition: $0) }
        }
        // Include every optional topic that exists, even if the current rules do not need it. Removing the last rule
        // that uses such a topic still emits events to it.
        let names = topics.eventTopics(ladders: ladders, using: .all).filter { counts[$0] != nil }
        let events = try reader.lastStableOffsets(of: names.flatMap(partitions))
        let journal = try reader.highWatermarks(of: partitions(topics.journal))
        return TopicEndOffsets(
            events: names.map { name in (name, partitions(name).map { events[$0] ?? 0 }) },
            journal: partitions(topics.journal).map { journal[$0] ?? 0 })
    }
}
