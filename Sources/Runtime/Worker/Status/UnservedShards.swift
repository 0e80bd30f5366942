// Notices the shards that nobody serves, as seen from an instance that does not run them. The consumer group cannot
// tell, because an instance that has died or stopped may keep its shards until its session times out. The journal
// can: a shard that is served commits a batch soon after a record arrives.
import Codec
import Model

package struct UnservedShards {
    package struct Finding: Equatable, Sendable {
        /// The shards whose records have been waiting for too long.
        package var shards: [Int32] = []
        /// The offsets that those shards have yet to read, including transaction markers.
        package var records: Int64 = 0
        /// True if another instance has the intake, and has stopped committing. No shard then gets its records.
        package var lacksIntake = false
        /// The longest of those waits so far.
        package var milliseconds: Int64 = 0

        package init() {}

        package var isEmpty: Bool { shards.isEmpty && !lacksIntake }
    }

    /// A partition that has not grown since the previous check.
    private struct Standstill {
        var end: Int64
        /// When work was first seen waiting for it, in monotonic ms.
        var waitingSince: Int64?
        /// For a journal, the next offset in each input. Nil until it has been read.
        var offsets: [String: Int64]?
    }

    /// Several times what a commit or an ordinary rebalance takes.
    package static let patienceMilliseconds: Int64 = 10_000

    private let topics: OutputTopics
    private let inputs: [String]
    private var standstills: [TopicPartition: Standstill] = [:]

    /// `inputs` are the topics that the shards read.
    package init(_ topics: OutputTopics, inputs: [String]) { (self.topics, self.inputs) = (topics, inputs) }

    /// Checks the `shards` of other instances, and with `watchesIntake` the intake. Call it every few seconds, with the
    /// monotonic time. The ranges of `reader` must end at the last stable offset.
    package mutating func check(_ shards: [Int32], watchesIntake: Bool, at now: Int64, _ reader: any WatermarkReader)
        throws(TransportFailure) -> Finding
    {
        let intake = TopicPartition(topic: topics.intake, partition: 0)
        let watched = shards.map(journal) + (watchesIntake ? [intake] : [])
        let read = shards.flatMap { shard in inputs.map { TopicPartition(topic: $0, partition: shard) } }
        let ends = try reader.lastStableOffsets(of: watched + read)
        standstills = standstills.filter { watched.contains($0.key) && ends[$0.key] == $0.value.end }
        var finding = Finding()
        for partition in watched {
            guard var standstill = standstills[partition] else {
                standstills[partition] = ends[partition].map { Standstill(end: $0) }
                continue
            }
            // The intake commits twice a second even without records.
            let records = partition == intake ? 0 : try unread(of: partition.partition, &standstill, ends, reader)
            if partition == intake || records > 0 { standstill.waitingSince = standstill.waitingSince ?? now }
            standstills[partition] = standstill
            guard let since = standstill.waitingSince, now - since >= Self.patienceMilliseconds else { continue }
            if partition == intake { finding.lacksIntake = true } else { finding.shards.append(partition.partition) }
            finding.records += records
            finding.milliseconds = max(finding.milliseconds, now - since)
        }
        return finding
    }

    private func journal(of shard: Int32) -> TopicPartition { TopicPartition(topic: topics.journal, partition: shard) }

    /// Returns the number of offsets that a shard has yet to read, or 0 if none of them holds a record.
    private func unread(
        of shard: Int32, _ standstill: inout Standstill, _ ends: [TopicPartition: Int64], _ reader: any LogReader
    ) throws(TransportFailure) -> Int64 {
        if standstill.offsets == nil {
            standstill.offsets = try reader.lastJournalRecord(in: journal(of: shard))?.offsets
        }
        var offsets = standstill.offsets ?? [:]
        defer { standstill.offsets = offsets }
        var count: Int64 = 0
        for topic in inputs {
            let partition = TopicPartition(topic: topic, partition: shard)
            let (next, end) = (offsets[topic] ?? 0, ends[partition] ?? 0)
            guard next < end else { continue }
            // An idle shard commits no batch for transaction markers or aborted records.
            if standstill.waitingSince == nil, try reader.firstCommitted(in: partition, from: next, end: end) == nil {
                offsets[topic] = end
            } else {
                count += end - next
            }
        }
        return count
    }
}
