// Decides what may be deleted after a shard's snapshot. The daemon and the simulator both use it.
import Codec
import Model

/// A worker's request to its `Housekeeper`.
package struct CleanUp: Sendable {
    package enum CopyLimit {
        /// The shard has no copies in Kafka, so the local snapshots alone decide.
        case none
        /// Nothing may be trimmed, for example because there are not two copies yet.
        case keepEverything
        /// The oldest copy that is kept, and the offset before which the topic holds nothing that is needed.
        case oldest(SnapshotIdentity, neededFrom: (TopicPartition, Int64))
    }

    package let group: String
    package let shard: Int32
    /// The id of the record that began the current state. Snapshots from before a rebuild have a different id, and do
    /// not count towards `keep`.
    package let genesis: Digest
    /// How many of the newest snapshot files are kept.
    let keep: Int
    package let journal: TopicPartition
    /// Maps batch numbers to offsets in `journal`, for the batches that the worker knows.
    package let offsets: [UInt64: Int64]

    package init(
        group: String, shard: Int32, genesis: Digest, keep: Int, journal: TopicPartition, offsets: [UInt64: Int64]
    ) {
        (self.group, self.shard, self.genesis) = (group, shard, genesis)
        (self.keep, self.journal, self.offsets) = (keep, journal, offsets)
    }

    /// Deletes the shard's old snapshot files. Returns the offsets before which the records can be deleted too: in the
    /// journal, in `trimmedInput` and in the topic of copies.
    ///
    /// Recovery must stay possible from every file that is kept, and from two copies. A new machine need not have
    /// `keep` files for that, because the copies take their place.
    package func prune(
        _ storage: any SnapshotStorage, trimmedInput: String?, copyLimit: () throws(TransportFailure) -> CopyLimit
    ) throws(TransportFailure) -> [(TopicPartition, Int64)] {
        let oldestFile = storage.prune(group: group, shard: shard, keep: keep, isCurrent: isCurrent)
        func files() -> [SnapshotIdentity] { storage.list(group: group, shard: shard).usable.filter(isCurrent) }
        func deletions(before batch: UInt64, _ snapshot: () -> SnapshotIdentity?) -> [(TopicPartition, Int64)] {
            guard let offset = offsets[batch] else { return [] }
            guard let trimmedInput, let next = snapshot()?.offset(in: trimmedInput) else { return [(journal, offset)] }
            return [(journal, offset), (TopicPartition(topic: trimmedInput, partition: shard), next)]
        }
        switch try copyLimit() {
        case .keepEverything: return []
        case .none:
            guard let oldestFile else { return [] }
            return deletions(before: oldestFile) { files().first { $0.batch == oldestFile } }
        case .oldest(let copy, let neededFrom):
            // A file that the journal no longer reaches is from an earlier time at which this machine had the shard.
            let older = files().last { $0.batch < copy.batch && offsets[$0.batch] != nil }
            let oldest = older ?? copy
            return deletions(before: oldest.batch) { oldest } + [neededFrom]
        }
    }

    private func isCurrent(_ snapshot: SnapshotIdentity) -> Bool { snapshot.record?.genesis.id == genesis }
}
