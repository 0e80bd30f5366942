// What commands and backups ask about partitions, beyond the reading that a worker needs.
import Glibc
import Threads

package protocol WatermarkReader: LogReader {
    /// Returns the headers of the record that `read` is passing to its `body`.
    func headers(of record: RawRecord) -> [RecordHeader]
    /// Returns the last stable offsets. Every transaction below them has ended, so a consumer can read that far.
    func lastStableOffsets(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64]
    /// Returns the high watermarks, which also count the records of open transactions.
    func highWatermarks(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64]
}

package protocol TopicReader: WatermarkReader {
    /// Returns the group's committed offsets. Partitions without a committed offset are omitted.
    func committed(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64]
    /// Returns the offset of the first record with this timestamp or a later one, if there is any.
    func offset(in partition: TopicPartition, at time: Int64) throws(TransportFailure) -> Int64?
}

extension TopicReader {
    /// Waits up to `timeout` ms for the group to read what the partitions hold now. Returns the offsets still unread.
    package func lag(in partitions: [TopicPartition], timeout: Int64) throws(TransportFailure) -> [TopicPartition:
        Range<Int64>]
    {
        if partitions.isEmpty { return [:] }
        var offsets: [TopicPartition: Range<Int64>] = [:]
        for (partition, end) in try lastStableOffsets(of: partitions) {
            let first = try range(of: partition).first
            if first < end { offsets[partition] = first..<end }
        }
        return try unread(of: offsets, timeout: timeout)
    }

    /// Waits up to `timeout` ms for the group to commit past the offsets, and returns those that remain.
    package func unread(of offsets: [TopicPartition: Range<Int64>], timeout: Int64) throws(TransportFailure)
        -> [TopicPartition: Range<Int64>]
    {
        let deadline = TrustedClock.monotonic() + timeout
        var unread = offsets
        while true {
            for (partition, next) in try committed(Array(unread.keys)) {
                unread[partition] = unread[partition]?.clamped(to: next..<Int64.max)
            }
            unread = unread.filter { !$0.value.isEmpty }
            if unread.isEmpty || TrustedClock.monotonic() > deadline { return unread }
            usleep(200_000)
        }
    }
}
