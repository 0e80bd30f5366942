// The snapshots of one state, read without its journal: those in the snapshot folder, or those that were set aside
// together.
import Codec
import Engine
import Model
import Worker

package struct SnapshotSet {
    struct Snapshot {
        let storage: any SnapshotStorage
        let identity: SnapshotIdentity
        let record: JournalRecord
    }

    /// Each shard's snapshots, newest first.
    let shards: [[Snapshot]]
    /// Why files of each shard could not be listed.
    let problems: [[String]]

    /// Lists the snapshots in all `storages`. A set that was only partly set aside is spread over two of them.
    package init(group: String, shards count: Int32, in storages: [any SnapshotStorage]) {
        let listings = (0..<count).map { shard in storages.map { ($0, $0.list(group: group, shard: shard)) } }
        problems = listings.map { $0.flatMap { _, listing in listing.damaged.map(\.text) } }
        shards = listings.map { listings in
            let snapshots = listings.flatMap { storage, listing in
                listing.usable.compactMap { identity in
                    identity.record.map { Snapshot(storage: storage, identity: identity, record: $0) }
                }
            }
            return snapshots.sorted { $0.record.follows(state: $1.record) }
        }
    }

    /// The record of the newest snapshot, or nil if there is none.
    package var newest: JournalRecord? { shards.joined().map(\.record).max { $0.recency < $1.recency } }

    /// The record of each shard's newest snapshot, if it has one.
    package var newestByShard: [JournalRecord?] { shards.map(\.first?.record) }

    /// Whether a snapshot is of the very state that the backup saved, at any batch.
    package func continues(_ backup: BackupManifest) -> Bool {
        zip(shards, backup.shards).contains { snapshots, saved in
            snapshots.contains { $0.record.genesis.id == saved.record.genesis.id }
        }
    }
}

extension SnapshotSet.Snapshot {
    /// `versions` holds the encoded rules versions by their digests.
    func load(versions: [Digest: [UInt8]]) throws(SnapshotFailure) -> (shard: BackupShard, engine: Engine) {
        func failure(_ reason: String) -> SnapshotFailure { .damaged(file: "batch \(record.batch)", reason: reason) }
        var loaded: (shard: BackupShard, engine: Engine)?
        func begin(_ header: UnsafeRawBufferPointer) throws(Engine.CorruptState) {
            var reader = ByteReader(header)
            guard let version = versions[record.version], let previous = try? reader.readDigest(),
                let shard = BackupShard(
                    record: identity.journalRecord, version: version, previousVersion: versions[previous]),
                let rules = try? shard.version.ruleset()
            else {
                throw .init(reason: "its rules version \(record.version.short) is lost, and is not the configured one")
            }
            let engine = record.genesis.makeEngine(rules: rules, limits: shard.version.limits)
            try engine.restoreHeader(
                .init(rebasing: header[reader.offset...]), oldRules: try? shard.previousVersion?.ruleset())
            loaded = (shard, engine)
        }
        try storage.load(identity) { (chunk) throws(SnapshotFailure) in
            do throws(Engine.CorruptState) {
                if let loaded { try loaded.engine.restoreCustomers(chunk) } else { try begin(chunk) }
            } catch { throw failure(error.reason) }
        }
        guard let loaded else { throw failure("the snapshot contains no state") }
        do { try loaded.engine.finishRestore() } catch { throw failure(error.reason) }
        return loaded
    }
}

extension JournalRecord {
    /// The wall-clock time of the batch in ms. For a batch without slices, only a lower bound is known.
    package var time: Int64 { max(genesis.createdAt, slices.last?.wallTime ?? .min) }

    /// False for the first batch of a restore, which the command wrote and not the daemon. Its snapshot holds nothing
    /// that the backup lacks, and a killed restore may have written it for only some shards.
    package var isDaemonsWork: Bool { !genesis.beginsWithState || batch > 1 }

    /// Ranks the snapshots of any shards by how new their contents are.
    package var recency: (Int, Int64) { (isDaemonsWork ? 1 : 0, time) }

    /// Returns true if this is a later state of the shard than `other`. Batch numbers begin again with each genesis.
    package func follows(state other: JournalRecord) -> Bool {
        genesis.id == other.genesis.id ? batch > other.batch : genesis.createdAt > other.genesis.createdAt
    }
}
