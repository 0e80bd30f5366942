// Recovers one shard (the customer state of one partition). It either restores the last state that was committed to the
// journal topic, or starts a new genesis, which is the first journal record. Workers always obtain
// their shards this way.
//
// For correctness, the caller must first perform these steps in order:
//
// 1. Initialise the producer. This completes any transaction that an older producer with the same transactional id left
//    open.
// 2. Read the committed offsets, waiting until they are stable.
// 3. Read the journal, up to a high watermark that is requested after step 2.
// 4. Read the rules versions and the published fits, which hold the statistics that rules use.
//
// These reads cannot miss a commit by the shard's previous owner, because the broker rejects offsets from an older
// group generation.
import Codec
import Engine
import Intake
import Model
import Rules
import Threads

/// The inputs to one attempt at recovering a shard, read in the order described above.
struct ShardRecoveryInputs {
    let index: Int32
    /// The group's committed offsets for the shard's inputs. An input is absent if its offset was never committed or
    /// has expired.
    let committed: [TopicPartition: Int64]
    let journal: JournalHistory
    /// The shard's in-memory state, if it was revoked from this worker and has now been assigned to it again.
    let retained: Shard?
    let listing: SnapshotListing

    init(
        index: Int32, committed: [TopicPartition: Int64], journal: JournalHistory, retained: Shard?,
        listing: SnapshotListing
    ) {
        self.index = index
        self.committed = committed.filter { $0.key.partition == index }
        self.journal = journal
        self.retained = retained
        self.listing = listing
    }
}

struct RecoveredShard {
    var shard: Shard
    var point: RecoveryPoint
    /// Maps batch numbers to journal offsets.
    var journalOffsets: [UInt64: Int64] = [:]
    /// The reason why the previous state was discarded, if the shard was rebuilt.
    var rebuildReason: String?
}

struct ShardRecovery {
    let context: RecoveryContext
    let options: WorkerOptions
    /// Generates the id of a new genesis.
    private let randomID: () -> Digest
    private let recoveryInputs: ShardRecoveryInputs
    var restore: ShardRestore
    var ledger: ContactLedger?
    /// Nil unless the state is kept in Kafka.
    var copier: (any SnapshotCopier)?

    init(
        _ context: RecoveryContext, _ options: WorkerOptions, _ recoveryInputs: ShardRecoveryInputs,
        randomID: @escaping () -> Digest
    ) {
        (self.context, self.options, self.recoveryInputs, self.randomID) = (context, options, recoveryInputs, randomID)
        restore = ShardRestore(context, shard: recoveryInputs.index, recoveryInputs.journal, recoveryInputs.listing)
    }

    mutating func recover() throws(WorkerFailure) -> RecoveredShard {
        let journal = recoveryInputs.journal
        do throws(RecoveryError) {
            if journal.wasNeverCommitted && restore.listing.usable.isEmpty && recoveryInputs.committed.isEmpty {
                try restore.listing.requireComplete()
                return RecoveredShard(shard: try newShard(after: nil), point: .newGenesis)
            }
            let (shard, point) = try restoreCommittedState()
            return RecoveredShard(shard: shard, point: point, journalOffsets: journal.offsets)
        } catch {
            switch error {
            case .failure(let failure): throw failure
            case .otherEngine(let reason) where !options.allowsRebuild:
                throw .refused("\(reason). \(Worker.otherBuildInstructions)")
            case .lost(let reason), .otherEngine(let reason): return try rebuild(reason)
            }
        }
    }

    // MARK: Restoring committed state

    private mutating func restoreCommittedState() throws(RecoveryError) -> (Shard, RecoveryPoint) {
        guard let last = recoveryInputs.journal.last?.record else {
            throw .lost(
                recoveryInputs.journal.wasNeverCommitted
                    ? "its journal is empty, although the shard has run before (there are committed offsets or snapshots)"
                    : "its journal no longer contains any records")
        }
        try checkCommittedOffsets(last)
        try restore.checkUnreadRecords(last)
        let (shard, point): (Shard, RecoveryPoint)
        if let retained = recoveryInputs.retained, retained.genesis == last.genesis, retained.sealed.chain == last.chain
        {
            try restore.planReplay(retained, [], upTo: last)
            (shard, point) = (retained, .memory(batch: retained.sealed.batch))
        } else {
            (shard, point) = try restore.restore(upTo: last)
        }
        // Inputs that the configured rules version adds are read from their log start offset.
        for topic in context.versions.configured.version.mappings.map(\.topic)
        where last.offsets[topic] == nil && shard.startOffsets[topic] == nil {
            shard.startOffsets[topic] = try context.range(of: input(topic)).first
        }
        return (shard, point)
    }

    private func input(_ topic: String) -> TopicPartition {
        TopicPartition(topic: topic, partition: recoveryInputs.index)
    }

    /// Refuses to continue if a committed offset differs from the last journal record. The journal is the source of
    /// truth, so a different offset means that something other than rfmd changed it.
    private func checkCommittedOffsets(_ last: JournalRecord) throws(RecoveryError) {
        for (topic, offset) in last.offsets.sorted(by: { $0.key < $1.key }) {
            let partition = input(topic)
            guard let committedOffset = recoveryInputs.committed[partition], committedOffset != offset else { continue }
            // A rebuild from an older state also rewinds the removed inputs, for which it cannot commit an offset.
            if last.genesis.beginsWithState && offset == last.genesis.startOffsets[topic]
                && committedOffset <= last.genesis.rebuiltOffsets[topic] ?? .min
            {
                continue
            }
            throw .failure(
                .refused(
                    "\(partition): the group's committed offset is \(committedOffset), but the journal's is \(offset) (batch \(last.batch)). Someone "
                        + "may have changed the offset. If it is ahead of the journal, the brokers may instead have lost the latest journal records, and the output "
                        + "for the records in between will be sent again", .committedOffsets))
        }
    }

    // MARK: Starting from a new genesis

    /// Starts the shard from a new genesis if the operator has accepted the loss with `--rebuild`. Otherwise refuses to
    /// continue.
    private mutating func rebuild(_ reason: String) throws(WorkerFailure) -> RecoveredShard {
        if let failure = restore.listing.topicFailure { throw .transport(failure) }
        // Without a journal, use the newest snapshot. Compare by genesis first, because batch numbers restart with each
        // genesis.
        let saved = restore.listing.usable.compactMap(\.identity.record)
        let previous =
            recoveryInputs.journal.last?.record
            ?? saved.max { ($0.genesis.createdAt, $0.batch) < ($1.genesis.createdAt, $1.batch) }
        // A snapshot that is unreadable now may be readable on the next attempt, so the state does not count as lost
        // yet.
        guard options.allowsRebuild, restore.transientFailure == nil else {
            throw restore.refusal(lost: reason + gap(after: saved.first { $0.genesis == previous?.genesis }, previous))
        }
        do throws(RecoveryError) {
            // Without a journal, only the output topics show how far the shard's clock had advanced. Even the newest
            // snapshot is older than the last events.
            let latestSentAt =
                try recoveryInputs.journal.last == nil
                ? context.latestSentAt(
                    recoveryInputs.index, of: context.versions.configured.version)
                : nil
            let empty = try newShard(after: previous, latestSentAt: latestSentAt)
            let salvaged = try salvage(for: empty, after: previous)
            let start = salvaged.map { "the \($0.shard.engine.customerCount.counted("customer")) of its newest state" }
            let removed = empty.removedTopics(readAfter: salvaged?.source).map {
                ". It lacks records of \(input($0)), which is no longer an input"
            }
            let losses = gap(after: salvaged?.source, previous) + removed.joined()
            return RecoveredShard(
                shard: salvaged?.shard ?? empty, point: .newGenesis,
                rebuildReason: "\(reason). It starts from \(start ?? "nothing")\(losses)")
        } catch {
            guard case .failure(let failure) = error else {
                preconditionFailure("creating a new genesis failed with an unexpected error")
            }
            throw failure
        }
    }

    /// Returns the sentence to append about the records that neither `state` nor the inputs hold, if there are any.
    private func gap(after state: JournalRecord?, _ last: JournalRecord?) -> String {
        let lacksStart = state == nil && last?.genesis.beginsWithState == true
        let truncated = context.inputs.sorted().map(input).filter {
            lacksStart || ((try? context.reader.range(of: $0).first) ?? 0) > state?.offsets[$0.topic] ?? 0
        }
        if truncated.isEmpty { return "" }
        let (since, now) = (state?.clock, context.clock.unconfirmedNow())
        return ". " + context.reader.describeLoss(in: truncated, since: since, now: now, progress: context.progress)
    }

    /// Creates a shard with a new genesis. For a rebuild, `previous` is the last known journal record of the discarded
    /// state. `latestSentAt` is the latest decision time found in the output topics, and is only given when the journal
    /// is lost.
    private func newShard(after previous: JournalRecord?, latestSentAt: Int64? = nil) throws(RecoveryError) -> Shard {
        let version = context.versions.configured
        var startOffsets: [String: Int64] = [:]
        for mapping in version.version.mappings {
            startOffsets[mapping.topic] = try context.range(of: input(mapping.topic)).first
        }
        let now = context.clock.now()
        var genesis = Genesis(
            id: randomID(), group: options.group, createdAt: now,
            emitFrom: previous?.genesis.emitFrom ?? options.emitFrom ?? now, startOffsets: startOffsets)
        for (partition, offset) in recoveryInputs.committed { genesis.rebuiltOffsets[partition.topic] = offset }
        if let previous {
            genesis.rebuiltOffsets.merge(previous.offsets) { max($0, $1) }
            genesis.rebuiltOffsets.merge(previous.genesis.rebuiltOffsets) { max($0, $1) }
            genesis.rebuiltUpTo = max(previous.clock ?? .min, previous.genesis.rebuiltUpTo)
        }
        if let latestSentAt { genesis.rebuiltUpTo = max(genesis.rebuiltUpTo, latestSentAt) }
        // Refuse a topic that was recreated. A rebuild emits no events for the records below these offsets, because it
        // assumes that they were processed before. That would be wrong for the records of a recreated topic.
        for (topic, offset) in genesis.rebuiltOffsets.sorted(by: { $0.key < $1.key }) where startOffsets[topic] != nil {
            _ = try context.logStart(of: input(topic), readUpTo: offset, by: previous)
        }
        var record = JournalRecord(
            genesis: genesis, shard: recoveryInputs.index, batch: 0, slices: [], offsets: startOffsets,
            version: version.digest,
            clock: nil, effects: ShardBatch().digest)
        let bytes = record.seal(after: .zero)
        return context.shard(record, version, sealed: JournalPosition(batch: 0, chain: record.chain, record: bytes))
    }
}
