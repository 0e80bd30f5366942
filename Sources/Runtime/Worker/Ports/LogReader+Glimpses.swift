// Answers small questions about a partition without reading all of it.
import Codec

extension LogReader {
    /// Returns the last committed record of a shard's journal, or nil if it has none.
    package func lastJournalRecord(in journal: TopicPartition) throws(TransportFailure) -> JournalRecord? {
        let (first, end) = try range(of: journal)
        return try lastCommitted(in: journal, from: first, end: end) { $0.value.flatMap { JournalRecord($0) } }
    }

    /// Returns the value of the last committed record in `from..<end` for which `decode` returns one. It searches
    /// backwards in growing steps, because transaction markers and aborted records take up offsets too.
    package func lastCommitted<Value>(
        in partition: TopicPartition, from first: Int64, end: Int64, decode: (RawRecord) -> Value?
    ) throws(TransportFailure) -> Value? {
        var last: Value?
        var from = end
        while last == nil && from > first {
            from = max(first, end - 16 * (end - from + 1))
            try readSkippingDeleted(partition, from: from, end: end, progress: {}, body: { last = decode($0) ?? last })
        }
        return last
    }

    /// Returns the first committed record in `from..<end`, and reads no further.
    package func firstCommitted(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void = {}
    ) throws(TransportFailure) -> CopiedRecord? {
        try firstCommitted(in: partition, from: from, end: end, progress: progress, decode: { CopiedRecord($0) })
    }

    package func firstCommitted<Value>(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void = {},
        decode: (RawRecord) -> Value
    ) throws(TransportFailure) -> Value? {
        var first: Value?
        do throws(TransportFailure) {
            try readSkippingDeleted(partition, from: from, end: end, progress: progress) {
                record throws(TransportFailure) in
                first = decode(record)
                throw .abort("one record is enough")
            }
        } catch { if first == nil { throw error } }
        return first
    }
}
