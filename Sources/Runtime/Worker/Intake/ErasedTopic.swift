// Reads the topic that lists erased customer ids (`rfm.erased`), for every part of rfmd that must not store or send
// such an id.
import Intake

package struct ErasedTopic: Sendable {
    private let partition: TopicPartition
    private var next: Int64 = 0
    package private(set) var list = ErasedList()

    package init(_ topic: String) { partition = TopicPartition(topic: topic, partition: 0) }

    /// Reads what has been committed since the last call. Returns true if there was anything.
    @discardableResult
    package mutating func refresh(_ reader: any LogReader, progress: () throws(TransportFailure) -> Void = {})
        throws(TransportFailure) -> Bool
    {
        let end = try reader.range(of: partition).end
        if end <= next { return false }
        try reader.read(partition, from: next, end: end, progress: progress) { list.load(key: $0.key, value: $0.value) }
        next = end
        return true
    }
}
