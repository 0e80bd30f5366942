// The records of one input of a shard, between the client that read them and the engine.
import Model

/// Records of one input that were read and not yet applied.
struct InputBuffer {
    let partition: TopicPartition
    var records: [RawRecord] = []
    /// Records before it are applied.
    var head = 0
    /// The next offset to apply.
    var position: Int64
    /// Where reading has come to, control records included.
    var readUpTo: Int64

    init(_ partition: TopicPartition, from position: Int64) {
        self.partition = partition
        self.position = position
        readUpTo = position
    }

    var waiting: Int { records.count - head }

    /// The timestamp of the next record, if one is in hand; ms.
    var waitsSince: Int64? { waiting > 0 ? records[head].timestamp : nil }

    /// What is not applied yet; nil if it is not known where the partition ends.
    func lag(_ source: any RecordSource) -> PartitionLag? {
        guard let end = source.end(of: partition) else { return nil }
        // Behind the last record there may be control records, which would look like a lag for ever.
        let isDone = readUpTo >= end.offset && waiting == 0
        return PartitionLag(
            partition: partition, records: isDone ? 0 : max(0, end.offset - position), since: waitsSince)
    }

    /// Keys and values of what waits.
    var waitingBytes: Int { records[head...].reduce(0) { $0 + $1.bytes } }

    /// How many of the next records go into one slice: at most `most`, and none behind those that have `bytes`.
    func count(most: Int, bytes: Int) -> Int {
        var (count, left) = (0, bytes)
        while count < min(most, waiting) && left > 0 {
            left -= records[head + count].bytes
            count += 1
        }
        return count
    }

    /// Where a slice ends that takes the next `taken` records. With all of them it also takes the markers of transactions behind the last one: a
    /// position before a marker that was deleted looks as if a record had been lost. Not so a slice of `most` records: whoever applies it again
    /// has no room for the next record, which shows that the markers are passed.
    func end(taking taken: Int, most: Int) -> Int64 {
        if taken == waiting && taken < most { return readUpTo }
        return taken == 0 ? position : records[head + taken - 1].offset + 1
    }

    /// After more was read: `end` is the end of the partition if that was reached.
    mutating func noteRead(end: Int64?) {
        if waiting > 0, let last = records.last { readUpTo = max(readUpTo, last.offset + 1) }
        if let end { readUpTo = max(readUpTo, end) }
    }

    /// Forgets what was read and not applied: reading is to go on from `position`.
    mutating func forgetRecords(_ release: (ArraySlice<RawRecord>) -> Void) {
        release(records[head...])
        self = InputBuffer(partition, from: position)
    }

    /// Everything that was read is applied, and that is all there was when the broker was last asked, shortly before `reading`. nil: not so.
    /// Of what the intake writes: all that there was in its sources.
    func endedAt(_ answer: EndAnswer?, reading: Int64) -> Int64? {
        guard let answer, readUpTo >= answer.offset, reading - answer.askedAt <= Limits.endAnswerMilliseconds else {
            return nil
        }
        return min(answer.askedAt, answer.readUntil ?? .max)
    }
}

extension [InputBuffer] {
    /// What is not applied yet: of each whose end is known, and the records of all; nil if it is not known where one ends.
    func lag(_ source: any RecordSource) -> (each: [PartitionLag], records: Int64?) {
        let known = compactMap { $0.lag(source) }
        return (known, known.count == count ? known.reduce(0) { $0 + $1.records } : nil)
    }
}
