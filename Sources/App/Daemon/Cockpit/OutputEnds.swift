// Where the topics end that the daemon writes: for a system that loads all customers, and then goes on with the events.
import Cockpit
import KafkaTransport
import Worker

struct OutputEnds {
    let client: ClientOptions
    let topics: OutputTopics

    /// The events first, and then the journal: so it holds the batch of every event before those ends.
    func ask(_ ladders: [String]) throws(TransportFailure) -> TopicEnds {
        let counts = try TopicCounts(client).ask()
        let reader = try PartitionReader(client, name: "\(client.instance)-ends")
        defer { reader.close() }
        func partitions(_ topic: String) -> [TopicPartition] {
            (0..<(counts[topic] ?? 0)).map { TopicPartition(topic: topic, partition: $0) }
        }
        let names = topics.eventTopics(ladders: ladders).filter { counts[$0] != nil }
        let events = try reader.stableEnds(of: names.flatMap(partitions))
        let journal = try reader.highWatermarks(of: partitions(topics.journal))
        return TopicEnds(
            events: names.map { name in (name, partitions(name).map { events[$0] ?? 0 }) },
            journal: partitions(topics.journal).map { journal[$0] ?? 0 })
    }
}
