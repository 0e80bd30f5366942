// Lets `--rebuild` continue from the newest snapshot or backup of a lost shard, even if the journal or the inputs no
// longer reach it. A rebuild that is killed before its journal record is committed has changed nothing.
import Codec
import Engine
import Model

/// A shard in the newest backup. `load` returns nil if the file is damaged.
package typealias BackedUpShard = (path: String, record: JournalRecord, version: Version, load: () -> Engine?)

extension ShardRecovery {
    /// Returns the shard that takes the place of `empty`, and the journal record of the state that it continues from.
    /// Returns nil if the inputs still hold everything, or if there is no state. `previous` is the last known record.
    mutating func salvage(for empty: Shard, after previous: JournalRecord?) throws(RecoveryError)
        -> (shard: Shard, source: JournalRecord)?
    {
        // Offset 0 proves nothing by itself, because the inputs begin there again after a move.
        let holdsEverything =
            previous.map { !$0.genesis.beginsWithState && $0.offsets.keys.allSatisfy { empty.offsets[$0] == 0 } }
            ?? (empty.offsets.values.allSatisfy { $0 == 0 } && options.backedUpShard(empty.index) == nil)
        if holdsEverything { return nil }
        guard let (source, record, identity) = try publishNewestState(for: empty, genesis: previous?.genesis.id)
        else { return nil }
        guard let shard = try restore.load(.file(identity), record)
        else { throw refusal("the snapshot of the rebuilt state cannot be read") }
        shard.lastSnapshotBatch = record.batch
        shard.contacts.records = empty.contacts.records
        return (shard, source)
    }

    private func refusal(_ reason: String, _ loss: Loss? = nil) -> RecoveryError {
        .failure(.refused("shard \(restore.index) cannot be recovered: \(reason)", loss))
    }

    private typealias Published = (source: JournalRecord, first: JournalRecord, snapshot: SnapshotIdentity)

    /// Only a state of the lost genesis will do. An earlier one may have other partitions, or offsets in deleted topics.
    private mutating func publishNewestState(for empty: Shard, genesis: Digest?) throws(RecoveryError) -> Published? {
        let backup = options.backedUpShard(empty.index)
        var candidates: [(record: JournalRecord, snapshot: StoredSnapshot?)] = restore.listing.usable.compactMap {
            snapshot in snapshot.identity.record.map { ($0, snapshot) }
        }
        if let backup { candidates.append((backup.record, nil)) }
        for (record, snapshot) in candidates.sorted(by: { $0.record.batch > $1.record.batch })
        where record.genesis.id == genesis {
            if let snapshot, let shard = try loadIfUsable(snapshot, record) {
                return try publish(shard.engine, shard.applier.version, at: record, for: empty)
            }
            if restore.transientFailure != nil { throw .failure(restore.refusal(lost: "it needs an older state")) }
            if snapshot == nil, let backup, let engine = backup.load() {
                return try publish(engine, backup.version, at: record, for: empty)
            }
        }
        guard let backup else { return nil }
        throw refusal("it would start from nothing, because --rebuild cannot use the backup \(backup.path)", .topic)
    }

    /// Throws only if the brokers cannot be read, so that an outage never makes a rebuild take an older state.
    private mutating func loadIfUsable(_ snapshot: StoredSnapshot, _ record: JournalRecord) throws(RecoveryError)
        -> Shard?
    {
        do { return try restore.load(snapshot, record) } catch {
            if case .failure(.transport) = error { throw error }
            return nil
        }
    }

    /// Brings a state up to date as far as possible, and publishes it as batch 1. All effects on the way are discarded.
    private func publish(_ engine: Engine, _ version: Version, at source: JournalRecord, for empty: Shard)
        throws(RecoveryError) -> Published
    {
        let configured = context.versions.configured
        if let problem = VersionCompatibility.problem(
            of: (configured.version, configured.rules), after: (version, engine.rules))
            ?? (configured.version.mergesCustomers && !source.genesis.hasFixedHashKey
                ? VersionCompatibility.identityNeedsRecount : nil)
        {
            throw .failure(.misconfigured(problem))
        }
        // Such a state cannot know which of its corrections have been emitted since.
        if engine.isCatchingUp || engine.isAwaitingImport {
            throw refusal("it has no state from after its restore: run 'rfmd restore FILE' again")
        }
        let offsets = source.offsets.merging(empty.offsets, uniquingKeysWith: max)
        var genesis = empty.genesis
        genesis.startOffsets = offsets
        func settle() {
            while !engine.isSettled {
                context.feedWatchdog()
                engine.finishSlice(advancingTo: nil)
                engine.takeEffects(nil)
            }
        }
        empty.contacts.begin(empty.emptySlice(wallTime: genesis.createdAt), engine, ledger: ledger)
        settle()
        if source.version != configured.digest { engine.install(configured.rules, limits: configured.version.limits) }
        settle()
        if offsets != source.offsets || !empty.removedTopics(readAfter: source).isEmpty {
            do {
                try context.applyLostControlRecords(engine, genesis, shard: empty.index, of: options.partitions)
            } catch {
                throw .failure(error)
            }
            engine.recallEveryone()
        }
        _ = engine.rememberEveryone()
        do {
            let first = try context.storage.publishFirstBatch(
                engine, of: genesis, after: source.genesis, shard: empty.index, offsets: offsets,
                version: (configured.digest, nil, empty.inputs.map(\.partition.topic)), pause: context.pause)
            try copier?.copy(first.snapshot, pause: context.pause)
            return (source, first.record, first.snapshot)
        } catch {
            if let failure = error as? TransportFailure { throw .failure(.transport(failure)) }
            throw refusal("it cannot save its rebuilt state: \(failureText(error))")
        }
    }
}

extension Shard {
    /// Returns the topics that this new shard does not read, and of which the lost one had read more than `state` holds.
    func removedTopics(readAfter state: JournalRecord?) -> [String] {
        genesis.rebuiltOffsets.filter { offsets[$0.key] == nil && $0.value > state?.offsets[$0.key] ?? 0 }.keys.sorted()
    }
}

extension Genesis {
    /// True if the state holds more than the inputs gave it since `startOffsets`. No topic has the empty name.
    package var beginsWithState: Bool { startOffsets[""] != nil }

    /// True if that state was counted from inputs that have since been replaced, so that a recount would lose it.
    package var outlivesInputs: Bool {
        get { startOffsets[""] == 1 }
        set { startOffsets[""] = newValue ? 1 : 0 }
    }
}
