// Fetches the end offsets of the output topics. A downstream system can load a full customer export, and then use these
// offsets to consume the events that follow it.
import Cockpit
import Rules
import Worker

extension Brokers {
    /// Fetches the event topics' end offsets before the journal's. The journal is the topic that records each committed
    /// batch. This order guarantees that every event below the returned offsets belongs to a batch within the returned
    /// journal range. Each of `ladders` is a customer segmentation with an event topic of its own.
    func endOffsets(of topics: OutputTopics, _ ladders: [LadderSource]) throws(TransportFailure) -> TopicEndOffsets {
        let counts = try self.topics()
        let (reader, partitions) = (try reader("ends"), counts.partitions)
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
