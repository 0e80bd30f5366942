// The interfaces through which a worker stores and loads snapshots. A snapshot is a file that holds a shard's state as
// of a given batch, and a shard holds the customers of one partition. Recovery loads the snapshot and replays the later
// batches from the journal topic.
import Codec
import Model

/// Identifies the shard and the batch that a snapshot captures. `journalRecord` is that batch's complete journal
/// record, so that recovery can compare it with the committed journal.
package struct SnapshotIdentity: Equatable, Sendable {
    package var group: String
    /// The shard's input topics, sorted by name.
    package var topics: [String]
    package var shard: Int32
    package var batch: UInt64
    /// The hash chain over all journal records up to and including this one.
    package var chain: Digest
    package var journalRecord: [UInt8]

    package init(
        group: String, topics: [String], shard: Int32, batch: UInt64, chain: Digest, journalRecord: [UInt8]
    ) {
        self.group = group
        self.topics = topics
        self.shard = shard
        self.batch = batch
        self.chain = chain
        self.journalRecord = journalRecord
    }

    package var record: JournalRecord? { journalRecord.withUnsafeBytes { JournalRecord($0) } }

    /// When the snapshot's genesis was created, in ms.
    package var genesisTime: Int64? { record?.genesis.createdAt }

    /// Returns the offset at which an input resumes when recovering from this snapshot.
    package func offset(in topic: String) -> Int64? { record?.offsets[topic] }
}

package enum SnapshotFailure: Error, Equatable, Sendable {
    /// The file is corrupt. `reason` says what is wrong and where.
    case damaged(file: String, reason: String)
    /// The file was written by a newer rfmd, in a format version that this one cannot read.
    case tooNew(file: String, version: UInt32)
    /// A file system call failed.
    case io(file: String, reason: String)

    /// True if the file itself may be intact, so that a later attempt could read it.
    var mayBeTransient: Bool {
        switch self {
        case .damaged: false
        case .tooNew, .io: true
        }
    }

    package var text: String {
        switch self {
        case .damaged(let file, let reason), .io(let file, let reason): "\(file): \(reason)"
        case .tooNew(let file, let version): "\(file): its format version \(version) is newer than this rfmd supports"
        }
    }
}

/// A snapshot that is being written. A background thread writes it to a temporary file.
package protocol SnapshotSink: AnyObject, Sendable {
    /// The number of bytes that are queued and not yet written.
    var pending: Int { get }
    /// The first failure, if any. After a failure the snapshot is unusable and the caller should drop it.
    var failure: SnapshotFailure? { get }
    /// Queues one chunk without blocking. The background thread compresses, checksums and writes the chunks in order.
    /// After a failure or `drop`, the chunk is discarded.
    ///
    /// A chunk must not exceed `Limits.snapshotChunkBytes`. The caller must not touch the buffer afterwards, and is
    /// responsible for limiting `pending`.
    func write(_ chunk: ByteBuffer)
    /// Signals that there are no more chunks, without blocking. `isDurable` becomes true once the file is on disk.
    func finish()
    /// True once the temporary file is complete and synced.
    var isDurable: Bool { get }
    /// The size of the file, which is known once it is durable.
    var bytes: Int { get }
    /// Gives the file its final name. Call it only when `isDurable` is true and the snapshot's batch is committed.
    ///
    /// It does not block. The background thread renames the file, syncs the directory, and sets `isPublished` or
    /// `failure`. Calling `drop` or releasing the sink does not cancel the rename.
    func publish()
    /// True once the final name is durable.
    var isPublished: Bool { get }
    /// Abandons the temporary file, which the background thread then deletes. Releasing the sink has the same effect.
    func drop()
}

package protocol SnapshotStorage: AnyObject, Sendable {
    func begin(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> any SnapshotSink
    /// Returns the identities of a shard's complete snapshots, newest batch first. Unreadable files are listed in
    /// `damaged` instead of being skipped.
    func list(group: String, shard: Int32) -> (usable: [SnapshotIdentity], damaged: [SnapshotFailure])
    /// Calls `body` with each chunk in order, after verifying the chunk's checksum. A later chunk may still be corrupt,
    /// so if this throws, the caller must discard whatever it built from the earlier ones.
    func load(_ identity: SnapshotIdentity, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void)
        throws(SnapshotFailure)
    /// Keeps the shard's newest `keep` snapshots that satisfy `isCurrent`. Once there are that many, deletes the
    /// shard's older files, except those that cannot be read at the moment or come from a newer rfmd.
    ///
    /// Returns the batch number of the oldest remaining snapshot. The journal may be trimmed up to that batch. Returns
    /// nil while there are fewer than `keep` snapshots, so that trimming always leaves `keep` recovery points.
    ///
    /// `isCurrent` says whether a snapshot belongs to the current journal. Batch numbers restart after a rebuild, and
    /// snapshots from before the rebuild must not displace the new ones.
    func prune(group: String, shard: Int32, keep: Int, isCurrent: (SnapshotIdentity) -> Bool) -> UInt64?
    /// Saves diagnostic data about a bug next to the snapshots, in a file named after `shard` and `batch`. Returns the
    /// file's path.
    func saveDiagnostics(group: String, shard: Int32, batch: UInt64, bytes: [UInt8]) throws(SnapshotFailure) -> String
}
