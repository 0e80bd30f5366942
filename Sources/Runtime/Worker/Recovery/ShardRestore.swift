// Makes a shard's state again from what was committed: the newest usable snapshot, or else the genesis, and what the journal holds behind it.
//
// Nothing here asks the consumer group or commits anything: whoever can read the journal, the inputs and the folder of snapshots can do this.
import Codec
import Engine
import Model

struct ShardRestore {
    let context: RecoveryContext
    let index: Int32
    let journal: JournalHistory
    /// Snapshots of this shard that look whole, the newest first.
    let snapshots: [SnapshotIdentity]
    /// A snapshot that the disk does not give now, and may give the next time. As long as there is one, nothing counts as lost.
    private(set) var unread: SnapshotFailure?

    /// `found` is what lies in the folder of this shard.
    init(
        _ context: RecoveryContext, shard index: Int32, _ journal: JournalHistory,
        _ found: (usable: [SnapshotIdentity], damaged: [SnapshotFailure])
    ) {
        (self.context, self.index, self.journal) = (context, index, journal)
        snapshots = found.usable
        unread = found.damaged.first(where: \.mayPass)
        for failure in found.damaged { tellUnusable(failure.text) }
    }

    private func tellUnusable(_ reason: String) { context.observe(.snapshotUnusable(shard: index, reason: reason)) }

    /// The shard as of its newest usable snapshot, or of its genesis, with all that is to be redone up to `last`, the journal's last record.
    mutating func restore(upTo last: JournalRecord) throws(RecoveryError) -> (Shard, RecoveryPoint) {
        for identity in snapshots {
            guard let place = journal.index(of: identity) else {
                tellUnusable("batch \(identity.batch): the committed journal does not hold this batch")
                continue
            }
            let record = journal.entries[place].record
            // Before the file is read, which takes its time: whoever follows tries again and again.
            try checkRetained(record.positions, after: record.batch, to: last)
            try context.checkMaker(of: ArraySlice(journal.entries[(place + 1)...].map(\.record)), upTo: last)
            guard let shard = try load(identity, record) else { continue }
            try planRedo(shard, journal.entries[(place + 1)...], upTo: last)
            return (shard, .snapshot(batch: identity.batch))
        }
        guard let first = journal.entries.first, first.record.batch == 0 else {
            throw .lost("there is no usable snapshot, and its journal does not begin with its genesis any more")
        }
        try checkRetained(first.record.positions, after: 0, to: last)
        let version = try context.version(first.record.version)
        let shard = context.shard(
            first.record, version, sealed: JournalPosition(batch: 0, chain: first.record.chain, record: first.bytes))
        try planRedo(shard, journal.entries.dropFirst(), upTo: last)
        return (shard, .genesis)
    }

    // MARK: What is to be redone

    /// Gives the shard the batches of the journal that it is to redo.
    func planRedo(
        _ shard: Shard, _ entries: ArraySlice<JournalHistory.Entry>, upTo last: JournalRecord
    ) throws(RecoveryError) {
        let added = try context.planRedo(shard, ArraySlice(entries.map(\.record)), upTo: last)
        try checkSettled(shard)
        try checkRetained(added, after: shard.sealed.batch, to: last)
    }

    /// What another engine left undone comes before any new version, and would be done by this one in the name of the other's.
    private func checkSettled(_ shard: Shard) throws(RecoveryError) {
        guard let other = context.versions[shard.versionDigest]?.version, !other.isDecidedAlike,
            !shard.engine.isSettled
        else { return }
        throw .otherEngine(
            "shard \(index): an rfmd with \(other.engine) was stopped while deadlines were due, and this one has engine \(Engine.number)",
            wayOut: "start that one once more, let it work them off, and stop it in order, so that it leaves a snapshot"
        )
    }

    /// Records that must be read again, from `positions` to those of `last`, are there.
    private func checkRetained(
        _ positions: [String: Int64], after batch: UInt64, to last: JournalRecord
    ) throws(RecoveryError) {
        for (topic, position) in positions.sorted(by: { $0.key < $1.key }) where last.positions[topic] != position {
            let partition = TopicPartition(topic: topic, partition: index)
            // Also of an input that the rules of today do not name.
            let first = try context.range(of: partition, readUpTo: last.positions[topic] ?? position).first
            if first > position {
                throw .lost(
                    "records \(position) to \(first - 1) of \(partition) were deleted, and the batches after \(batch) need them"
                )
            }
        }
    }

    // MARK: From a snapshot

    /// nil if the file turns out to be of no use: then the next one is tried.
    private mutating func load(_ identity: SnapshotIdentity, _ record: JournalRecord) throws(RecoveryError) -> Shard? {
        let context = context
        let version = try context.version(record.version)
        var shard: Shard?
        var obstacle: RecoveryError?
        let place = JournalPosition(batch: identity.batch, chain: identity.chain, record: identity.journalRecord)
        let file = "batch \(identity.batch)"
        let memory = MemoryToucher(context.lanes, .normal)
        let index = BackgroundIndexer(context.lanes)
        do throws(SnapshotFailure) {
            try context.vault.load(identity) { (chunk: UnsafeRawBufferPointer) throws(SnapshotFailure) in
                context.tick()
                do throws(Engine.DamagedState) {
                    if let shard {
                        try shard.engine.restoreCustomers(chunk)
                        index.index(shard.engine)
                        return memory.touch(aheadOf: shard.engine)
                    }
                    let (digest, header) = try SnapshotProgress.split(header: chunk)
                    var before: KnownVersion?
                    if let digest {
                        do throws(RecoveryError) { before = try context.version(digest) } catch {
                            obstacle = error
                            throw Engine.DamagedState(reason: "the version before is not known")
                        }
                    }
                    let new = context.shard(record, version, sealed: place, versionBefore: before?.digest)
                    try new.engine.restoreHeader(header, oldRules: before?.rules)
                    shard = new
                } catch { throw .damaged(file: file, reason: error.reason) }
            }
            guard let shard else { throw .damaged(file: file, reason: "there is no state in it") }
            guard index.wait() else { throw .io(file: file, reason: "the load was given up") }
            do throws(Engine.DamagedState) { try shard.engine.finishRestore() } catch {
                throw .damaged(file: file, reason: error.reason)
            }
        } catch {
            // The lane may still be at work for this state, and would keep its memory while the next snapshot is loaded.
            _ = index.wait()
            if let obstacle { throw obstacle }
            tellUnusable(error.text)
            if error.mayPass { unread = error }
            return nil
        }
        return shard
    }
}
