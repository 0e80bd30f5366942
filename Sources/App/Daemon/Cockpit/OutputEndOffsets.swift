// Fetches the end offsets of the output topics. A downstream system can load a full customer export, and then use these
// offsets to consume the events that follow it.
import Cockpit
import KafkaTransport
import Rules
import Worker

struct OutputEndOffsets {
    let client: ClientOptions
    let topics: OutputTopics

    /// Fetches the event topics' end offsets before the journal's. The journal is the topic that records each committed
    /// batch. This order guarantees that every event below the returned offsets belongs to a batch within the returned
    /// journal range. Each of `ladders` is a customer segmentation with an event topic of its own.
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
