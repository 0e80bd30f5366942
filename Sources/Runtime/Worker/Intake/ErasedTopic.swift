// Reads `rfm.erased`, the topic that lists erased customer ids. Every part of rfmd that must avoid storing or sending
// those ids uses this reader.
import Intake

package struct ErasedTopic: Sendable {
    private let partition: TopicPartition
    private var next: Int64 = 0
    package private(set) var list = ErasedList()

    package init(_ topic: String) { partition = TopicPartition(topic: topic, partition: 0) }

    /// Reads the records committed since the last call. Returns true if the topic has grown.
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
