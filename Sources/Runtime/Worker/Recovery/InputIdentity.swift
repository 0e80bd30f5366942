// Finds out whether an input is still the topic that was read. A topic that was deleted and recreated may have grown
// beyond the old offsets, so shards and the intake store a fingerprint of the last record that they have read in each
// partition, and compare it when they recover.
import Codec
import Model

extension RecordFingerprint {
    package init(_ record: RawRecord) {
        self.init(offset: record.offset, timestamp: record.timestamp, key: record.key, value: record.value)
    }

    package init(_ record: CopiedRecord) {
        self = record.withBytes { Self(offset: record.offset, timestamp: record.timestamp, key: $0, value: $1) }
    }
}

/// What a partition shows of the last record that was read in it.
package enum InputIdentity {
    /// It still has that record.
    case same
    /// It has another record at that offset, or at a later one at which the reader had found none.
    case replaced
    /// It has no record there. That proves nothing, because retention or compaction may have removed the record.
    case unknown
}

extension LogReader {
    package func firstRecord(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> RecordFingerprint? {
        let range = try range(of: partition)
        let (from, end) = (max(from, range.first), min(end, range.end))
        if from >= end { return nil }
        return try firstCommitted(in: partition, from: from, end: end, progress: progress).map(RecordFingerprint.init)
    }

    /// Compares a partition with `last`, the last record that was read below `offset`.
    package func identity(
        of partition: TopicPartition, readUpTo offset: Int64, last: RecordFingerprint?,
        progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> InputIdentity {
        guard let last, let found = try firstRecord(in: partition, from: last.offset, end: offset, progress: progress)
        else { return .unknown }
        return found == last ? .same : .replaced
    }
}

extension TopicPartition {
    /// Returns the message for a partition that was read up to `offset`, and has other records there now.
    func describeReplacement(readUpTo offset: Int64) -> String {
        "\(description) no longer has the records that were read before offset \(offset): it was deleted and recreated, or has lost records"
    }
}

extension WorkerFailure {
    /// The refusal to continue with an input that shards read, after `finding` has shown it to be another topic.
    static func replacedInput(_ finding: String) -> WorkerFailure {
        .refused("\(finding). Continuing would mix its new records with the old ones", .topic)
    }
}

extension RecoveryContext {
    /// Returns the log start offset of an input that was read up to `offset`. Refuses to continue if the partition is no
    /// longer the one from which the journal record `last` was made.
    func logStart(of partition: TopicPartition, readUpTo offset: Int64, by last: JournalRecord?) throws(RecoveryError)
        -> Int64
    {
        let first = try range(of: partition, readUpTo: offset).first
        guard let last, let next = last.offsets[partition.topic] else { return first }
        let identity: InputIdentity
        do throws(TransportFailure) {
            identity = try retrying(pause) { () throws(TransportFailure) in
                try reader.identity(
                    of: partition, readUpTo: next, last: last.lastRecords[partition.topic], progress: progress)
            }
        } catch { throw .failure(.transport(error)) }
        if identity == .replaced { throw .failure(.replacedInput(partition.describeReplacement(readUpTo: next))) }
        return first
    }
}

extension Shard {
    /// Describes an input that has given the replay of a batch another last record than it gave the committed batch.
    func replacedInput(inReplayOf committed: JournalRecord) -> String? {
        let replaced = committed.lastRecords.filter { lastRecords[$0.key] != $0.value }.min { $0.key < $1.key }
        return replaced.map { TopicPartition(topic: $0, partition: index).describeReplacement(readUpTo: $1.offset + 1) }
    }
}

extension IntakeState {
    /// Returns the partitions of a recreated source, each with the finding that proves it. `offsets` are the stored
    /// positions. One partition proves it for all that show nothing themselves, because Kafka recreates whole topics.
    func replacedPartitions(
        of source: String, readUpTo offsets: [Int64], _ reader: any LogReader, _ member: GroupMember
    )
        throws(WorkerFailure) -> [TopicPartition: String]
    {
        var finding: String?
        var unconfirmed: [TopicPartition] = []
        for (index, offset) in zip(Int32(0)..., offsets) {
            let partition = TopicPartition(topic: source, partition: index)
            do throws(TransportFailure) {
                let identity = try retrying(member.pauseWhileBusy) { () throws(TransportFailure) in
                    try reader.identity(
                        of: partition, readUpTo: offset, last: lastRecords[partition], progress: member.pollWhileBusy)
                }
                if identity == .replaced { finding = finding ?? partition.describeReplacement(readUpTo: offset) }
                if identity != .same { unconfirmed.append(partition) }
            } catch { throw .transport(error) }
        }
        guard let finding else { return [:] }
        return Dictionary(uniqueKeysWithValues: unconfirmed.map { ($0, finding) })
    }
}
