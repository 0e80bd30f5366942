// Buffers the records of one input partition between the Kafka client and the rules engine. They leave the buffer in
// slices, which are groups of records that are applied in one step.
import Model

/// The records of one input partition that have been fetched but not applied yet.
struct InputBuffer {
    let partition: TopicPartition
    var records: [RawRecord] = []
    /// The index in `records` of the first record that has not been applied.
    var head = 0
    /// The next offset to apply.
    var nextOffset: Int64
    /// The offset just past everything that has been fetched, including transaction markers.
    var readUpTo: Int64

    init(_ partition: TopicPartition, from nextOffset: Int64) {
        self.partition = partition
        self.nextOffset = nextOffset
        readUpTo = nextOffset
    }

    var bufferedCount: Int { records.count - head }

    /// The timestamp of the next buffered record in ms, or nil if the buffer is empty.
    var oldestTimestamp: Int64? { bufferedCount > 0 ? records[head].timestamp : nil }

    /// Returns the lag between the applied offset and the end of the partition, or nil if the end offset is unknown.
    func lag(_ source: any RecordSource) -> PartitionLag? {
        guard let end = source.endOffset(of: partition) else { return nil }
        // Transaction markers after the last data record would otherwise look like a permanent lag.
        let isDone = readUpTo >= end.offset && bufferedCount == 0
        return PartitionLag(
            partition: partition, records: isDone ? 0 : max(0, end.offset - nextOffset), since: oldestTimestamp)
    }

    /// The total size of the buffered keys and values.
    var bufferedBytes: Int { records[head...].reduce(0) { $0 + $1.bytes } }

    /// Returns how many of the next records fit into one slice. Counting stops at `maxRecords`, or after the record
    /// that brings the total size to `maxBytes` or more.
    func count(maxRecords: Int, maxBytes: Int) -> Int {
        var (count, bytesLeft) = (0, maxBytes)
        while count < min(maxRecords, bufferedCount) && bytesLeft > 0 {
            bytesLeft -= records[head + count].bytes
            count += 1
        }
        return count
    }

    /// Returns the end offset of a slice that takes the next `taken` records.
    ///
    /// A slice that empties the buffer also covers the transaction markers after its last record. If the offset stopped
    /// short of a marker and retention deleted that marker, it would look as if a record had been lost.
    ///
    /// A slice of `maxRecords` records is the exception. On replay, such a slice may fill the buffer. There would then
    /// be no room for the next record, which is the only evidence that the markers have been passed.
    func end(taking taken: Int, maxRecords: Int) -> Int64 {
        if taken == bufferedCount && taken < maxRecords { return readUpTo }
        return taken == 0 ? nextOffset : records[head + taken - 1].offset + 1
    }

    /// Updates `readUpTo` after records were appended. `end` is the partition's end offset, if the read reached it.
    mutating func noteRead(end: Int64?) {
        if bufferedCount > 0, let last = records.last { readUpTo = max(readUpTo, last.offset + 1) }
        if let end { readUpTo = max(readUpTo, end) }
    }

    /// Releases the records that have not been applied. Fetching must resume at `nextOffset`.
    mutating func discardRecords(_ release: (ArraySlice<RawRecord>) -> Void) {
        release(records[head...])
        self = InputBuffer(partition, from: nextOffset)
    }

    /// Returns the time up to which this input is known to be fully fetched. Returns nil if fetching has not reached
    /// the sampled end offset, or if the sample is stale at `wallTime`. For the output topic of the intake, rfmd's
    /// repartitioning stage, the result is capped at the time up to which the intake has read its sources.
    func caughtUpAt(_ sample: EndOffsetSample?, wallTime: Int64) -> Int64? {
        guard let sample, readUpTo >= sample.offset, wallTime - sample.requestedAt <= Limits.endOffsetMaxAgeMilliseconds
        else {
            return nil
        }
        return min(sample.requestedAt, sample.sourceWatermark ?? .max)
    }
}

extension [InputBuffer] {
    /// Returns the lag of each input that has a known end offset, and the total lag in records. The total is nil if any
    /// end offset is unknown.
    func lag(_ source: any RecordSource) -> (partitions: [PartitionLag], records: Int64?) {
        let known = compactMap { $0.lag(source) }
        return (known, known.count == count ? known.reduce(0) { $0 + $1.records } : nil)
    }
}
