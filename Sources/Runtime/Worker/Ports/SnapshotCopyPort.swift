// The interfaces through which a worker uses the copies of snapshots that are kept in a topic (`snapshots.in_kafka`).
// With them, an instance with an empty disk can recover any shard.
import Model

/// A complete copy of a snapshot, in its shard's partition of the topic.
package struct SnapshotCopy: Equatable, Sendable {
    package var identity: SnapshotIdentity
    /// The offsets that hold the copy. Records of other copies may lie between its own.
    package var offsets: Range<Int64>
    /// Tells the copy's records from those of other copies.
    package var id: UInt64
    /// When the copy was begun, in wall-clock ms.
    package var writtenAt: Int64

    package init(identity: SnapshotIdentity, offsets: Range<Int64>, id: UInt64, writtenAt: Int64) {
        self.identity = identity
        self.offsets = offsets
        self.id = id
        self.writtenAt = writtenAt
    }
}

/// Reads the copies with the caller's client. `progress` is called at least once a second, and may cancel the read.
package protocol SnapshotCopies: Sendable {
    /// Returns a shard's complete copies, newest batch first.
    func list(shard: Int32, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void)
        throws(TransportFailure) -> [SnapshotCopy]
    /// Calls `body` with each chunk, like `SnapshotStorage.load`. Returns the failure if the copy is unusable, and
    /// throws only if the topic cannot be read.
    func load(
        _ copy: SnapshotCopy, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void,
        body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(TransportFailure) -> SnapshotFailure?
}

/// Copies published snapshots to the topic. Its methods never block, because another thread does the work.
package protocol SnapshotCopier: AnyObject, Sendable {
    /// Names a shard's newest snapshot, which is copied once that is worth it. A copy from before the batch
    /// `journalStart` does not count, because the journal no longer reaches it.
    func offer(_ snapshot: SnapshotIdentity, journalStart: UInt64)
    /// Copies the shard's newest snapshot at once, unless the topic has it already.
    func hurry(shard: Int32)
    /// True from `hurry` until the copy is complete, or one attempt has failed.
    func isHurrying(shard: Int32) -> Bool
    /// Why the latest attempt for the shard has failed, or nil if it has not.
    func failure(ofShard shard: Int32) -> String?
}

extension SnapshotCopier {
    /// Copies the snapshot with which a genesis begins, and calls `pause` until that is done.
    func copy(_ snapshot: SnapshotIdentity, pause: () throws -> Void) throws {
        offer(snapshot, journalStart: 0)
        hurry(shard: snapshot.shard)
        while isHurrying(shard: snapshot.shard) { try pause() }
        if let reason = failure(ofShard: snapshot.shard) { throw TextFailure(text: reason) }
    }
}
