// Answers small questions about a partition without reading all of it.
import Codec

extension LogReader {
    /// Returns the last committed record of a shard's journal, or nil if it has none.
    package func lastJournalRecord(in journal: TopicPartition) throws(TransportFailure) -> JournalRecord? {
        let (first, end) = try range(of: journal)
        var (last, unread, step): (JournalRecord?, Int64, Int64) = (nil, end, 16)
        // Markers and aborted records take up offsets too.
        while last == nil && unread > first {
            let from = max(first, unread - step)
            try readSkippingDeleted(
                journal, from: from, end: unread, progress: {},
                body: { last = $0.value.flatMap { JournalRecord($0) } ?? last })
            (unread, step) = (from, 4 * step)
        }
        return last
    }

    /// Returns the first committed record in `from..<end`, and reads no further.
    package func firstCommitted(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void = {}
    ) throws(TransportFailure) -> CopiedRecord? {
        var first: CopiedRecord?
        do throws(TransportFailure) {
            try readSkippingDeleted(partition, from: from, end: end, progress: progress) {
                record throws(TransportFailure) in
                first = CopiedRecord(record)
                throw .abort("one record is enough")
            }
        } catch { if first == nil { throw error } }
        return first
    }
}
