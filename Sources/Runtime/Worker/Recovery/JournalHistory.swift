// Reads and validates a shard's journal for recovery. A shard is the customer state of one partition, and its journal
// is a topic partition with one record per committed batch. Every new or rebuilt state begins with a genesis, which is
// the record for batch 0.
import Codec
import Model

/// The journal records that belong to a shard's latest genesis, in order and with their offsets.
struct JournalHistory {
    struct Entry {
        var record: JournalRecord
        var bytes: [UInt8]
        var offset: Int64
    }

    /// True if nothing was ever committed to this journal: it has no committed record, and no record has been deleted
    /// from it.
    private(set) var wasNeverCommitted = false
    private(set) var entries: [Entry] = []
    /// The high watermark up to which the journal was read.
    private(set) var end: Int64 = 0

    var last: Entry? { entries.last }

    /// Maps batch numbers to journal offsets.
    var offsets: [UInt64: Int64] { Dictionary(entries.map { ($0.record.batch, $0.offset) }) { $1 } }

    /// Returns the optional output topics that these batches may have used, according to the rules version that was
    /// active at the end of each batch. `versions` holds the encoded rules versions by digest.
    func optionalOutputs(in versions: [Digest: [UInt8]]) -> OptionalOutputs {
        Set(entries.lazy.map(\.record.version)).reduce([]) { outputs, digest in
            outputs.union(versions[digest]?.withUnsafeBytes { Version(encoded: $0) }?.optionalOutputs ?? [])
        }
    }

    /// Reads the journal up to its high watermark. That includes everything ever committed, even a transaction whose
    /// markers are still being written.
    ///
    /// Refuses a journal that belongs to another consumer group. If two groups start at the same time, both write a
    /// genesis. The group that writes first owns the journal, and the other group's genesis is ignored.
    static func read(
        _ partition: TopicPartition, of group: String, _ reader: any LogReader,
        progress: () throws(TransportFailure) -> Void
    ) throws(WorkerFailure) -> JournalHistory {
        var history = JournalHistory()
        var firstDamagedOffset: Int64?
        var otherGroup: String?
        do throws(TransportFailure) {
            let (first, end) = try reader.range(of: partition)
            history.end = end
            var isEmpty = true
            try reader.read(partition, from: first, end: end, progress: progress) {
                (raw: RawRecord) throws(TransportFailure) in
                isEmpty = false
                guard let value = raw.value, let record = JournalRecord(value), record.shard == partition.partition
                else {
                    firstDamagedOffset = firstDamagedOffset ?? raw.offset
                    return
                }
                if record.genesis.group != group {
                    if record.batch > 0 || history.entries.isEmpty { otherGroup = record.genesis.group }
                    return
                }
                if record.genesis.id != history.last?.record.genesis.id { history.entries = [] }
                history.entries.append(Entry(record: record, bytes: [UInt8](value), offset: raw.offset))
            }
            // The high watermark need not be 0. If the first genesis was aborted, its record and marker take up offsets
            // but cannot be read.
            history.wasNeverCommitted = isEmpty && first == 0
        } catch { throw .transport(error) }
        if let firstDamagedOffset {
            throw .refused(
                "\(partition), offset \(firstDamagedOffset): not a valid journal record for this version of rfmd; only rfmd may write to this topic"
            )
        }
        if let otherGroup {
            throw .refused(
                "\(partition) is the journal of the group '\(otherGroup)', but this rfmd uses the group '\(group)': give each group its own journal "
                    + "(outputs.topics.journal), or set kafka.group to '\(otherGroup)' to continue with that group's state"
            )
        }
        try history.checkChain(partition)
        return history
    }

    private func checkChain(_ partition: TopicPartition) throws(WorkerFailure) {
        for (previous, entry) in zip(entries, entries.dropFirst()) {
            if entry.record.batch == previous.record.batch + 1 && entry.record.follows(previous.record.chain) {
                continue
            }
            throw .refused(
                "\(partition), offset \(entry.offset): batch \(entry.record.batch) does not follow batch \(previous.record.batch): "
                    + "another client wrote to the journal or deleted records from it", .topic
            )
        }
    }

    /// Returns the index of the entry that matches a snapshot exactly, or nil if the committed journal has no such
    /// entry.
    func index(of identity: SnapshotIdentity) -> Int? {
        entries.firstIndex {
            $0.record.batch == identity.batch && $0.record.chain == identity.chain && $0.bytes == identity.journalRecord
        }
    }
}

extension JournalHistory {
    /// Creates a journal that has only a snapshot's own batch.
    init(only snapshot: SnapshotIdentity) {
        guard let record = snapshot.record else { return }
        entries = [Entry(record: record, bytes: snapshot.journalRecord, offset: 0)]
    }
}
