// Notices the records that nobody reads, whatever the cause. It compares each input's committed offsets with the high
// watermarks of five minutes ago. Unlike the lag of a consumer, that includes the records behind an open transaction,
// and the inputs that no consumer has been assigned.
import Model

package struct UnreadInputs {
    package struct Finding: Equatable, Sendable {
        package var partition: TopicPartition
        /// The first offset of the open transaction that hides the records, if one does.
        package var openTransaction: Int64?

        package init(_ partition: TopicPartition, openTransaction: Int64? = nil) {
            (self.partition, self.openTransaction) = (partition, openTransaction)
        }
    }

    private struct Sample {
        var takenAt: Int64
        var ends: [TopicPartition: Int64]
        /// The offsets that were still to be read in all inputs together.
        var lag: Int64
    }

    package static let patienceMilliseconds: Int64 = 300_000

    /// The samples of the last five minutes and the one before them, oldest first.
    private var samples: [Sample] = []
    /// The offset below which each partition has no unread record.
    private var positions: [TopicPartition: Int64] = [:]

    package init() {}

    /// Returns at most one finding for each topic. Call it every few seconds, with the monotonic time.
    ///
    /// `committed` has the offsets of the consumer groups. Kafka deletes the offsets of a source that has been quiet for
    /// a week, so in a partition without one, only new records count. Records with a timestamp before `stateBeganAt` are
    /// the first load, which does not count while it shrinks.
    package mutating func check(
        _ partitions: [TopicPartition], committed: [TopicPartition: Int64], stateBeganAt: Int64, at now: Int64,
        _ reader: any WatermarkReader
    ) throws(TransportFailure) -> [Finding] {
        let ends = try reader.highWatermarks(of: partitions)
        for (partition, end) in ends {
            positions[partition] = max(positions[partition] ?? committed[partition] ?? end, committed[partition] ?? 0)
        }
        let lag = ends.reduce(0) { $0 + max(0, $1.value - (positions[$1.key] ?? 0)) }
        samples.append(Sample(takenAt: now, ends: ends, lag: lag))
        guard let index = samples.lastIndex(where: { now - $0.takenAt >= Self.patienceMilliseconds }) else { return [] }
        samples.removeFirst(index)
        let old = samples[0]
        let behind = partitions.filter { positions[$0] ?? 0 < old.ends[$0] ?? 0 }
        if behind.isEmpty { return [] }

        let stableOffsets = try reader.lastStableOffsets(of: behind)
        var (findings, isFirstLoad) = ([Finding](), false)
        for partition in behind where !findings.contains(where: { $0.partition.topic == partition.topic }) {
            let (position, oldEnd) = (positions[partition] ?? 0, old.ends[partition] ?? 0)
            let readable = min(stableOffsets[partition] ?? oldEnd, oldEnd)
            if position < readable,
                let timestamp = try reader.firstCommitted(
                    in: partition, from: position, end: readable, decode: \.timestamp)
            {
                findings.append(Finding(partition))
                isFirstLoad = isFirstLoad || timestamp ?? .min < stateBeganAt
                continue
            }
            // Nobody commits an offset just for transaction markers and aborted records.
            positions[partition] = max(position, readable)
            if readable < oldEnd { findings.append(Finding(partition, openTransaction: readable)) }
        }
        return isFirstLoad && lag < old.lag ? findings.filter { $0.openTransaction != nil } : findings
    }
}
