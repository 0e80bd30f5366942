// How a worker gets each of its shards: made again as it was last committed, or begun with a new genesis. Nothing else makes one.
//
// The order matters. The producer was initialized before (it ends what an older producer of this name had open). Then: committed
// positions, until they are stable; the journal up to a high watermark taken after that; then the versions. Whoever owned the shard
// before can commit nothing any more that this does not see: the broker refuses positions of an older generation.
import Codec
import Model
import Rules

/// What one attempt to recover a shard knows when it begins, read in the order above.
struct ShardFacts {
    let index: Int32
    /// The group's committed positions of its inputs; none of what was never committed, or has expired.
    let committed: [TopicPartition: Int64]
    let journal: JournalHistory
    /// The shard itself, if it was taken from this worker and has come back.
    let kept: Shard?

    init(index: Int32, committed: [TopicPartition: Int64], journal: JournalHistory, kept: Shard?) {
        self.index = index
        self.committed = committed.filter { $0.key.partition == index }
        self.journal = journal
        self.kept = kept
    }
}

struct RecoveredShard {
    var shard: Shard
    var point: RecoveryPoint
    /// Offsets of the journal's records, by batch.
    var journalOffsets: [UInt64: Int64] = [:]
    /// Why state was given up, if it was.
    var lost: String?
}

struct ShardRecovery {
    private let context: RecoveryContext
    private let options: WorkerOptions
    /// Names a genesis.
    private let randomID: () -> Digest
    private let facts: ShardFacts
    private var restore: ShardRestore

    init(
        _ context: RecoveryContext, _ options: WorkerOptions, _ facts: ShardFacts, randomID: @escaping () -> Digest
    ) {
        (self.context, self.options, self.facts, self.randomID) = (context, options, facts, randomID)
        restore = ShardRestore(
            context, shard: facts.index, facts.journal,
            context.vault.list(group: context.group, shard: facts.index))
    }

    mutating func recover() throws(WorkerFailure) -> RecoveredShard {
        let journal = facts.journal
        do throws(RecoveryError) {
            if journal.wasNeverCommitted && restore.snapshots.isEmpty && facts.committed.isEmpty {
                return RecoveredShard(shard: try newShard(after: nil), point: .newGenesis)
            }
            let (shard, point) = try fromWhatWasCommitted()
            return RecoveredShard(shard: shard, point: point, journalOffsets: journal.offsets)
        } catch {
            switch error {
            case .failure(let failure): throw failure
            case .otherEngine(let reason, let wayOut): throw .refused("\(reason): \(wayOut)")
            case .lost(let reason): return try rebuild(reason)
            }
        }
    }

    // MARK: From what was committed

    private mutating func fromWhatWasCommitted() throws(RecoveryError) -> (Shard, RecoveryPoint) {
        guard let last = facts.journal.last?.record else {
            throw .lost(
                facts.journal.wasNeverCommitted
                    ? "its journal is empty, and yet it was at work before (there are committed positions or snapshots)"
                    : "its journal holds no record any more")
        }
        try comparePositions(last)
        try checkUnread(last)
        let (shard, point): (Shard, RecoveryPoint)
        if let kept = facts.kept, kept.genesis == last.genesis, kept.sealed.chain == last.chain {
            try restore.planRedo(kept, [], upTo: last)
            (shard, point) = (kept, .memory(batch: kept.sealed.batch))
        } else {
            (shard, point) = try restore.restore(upTo: last)
        }
        // Inputs that the configured version adds begin at their log start.
        for topic in context.versions.current.version.mappings.map(\.topic)
        where last.positions[topic] == nil && shard.starts[topic] == nil {
            shard.starts[topic] = try context.range(of: input(topic)).first
        }
        return (shard, point)
    }

    private func input(_ topic: String) -> TopicPartition { TopicPartition(topic: topic, partition: facts.index) }

    /// The last journal record is the truth. A position that differs was set by somebody else.
    private func comparePositions(_ last: JournalRecord) throws(RecoveryError) {
        for (topic, position) in last.positions.sorted(by: { $0.key < $1.key }) {
            let partition = input(topic)
            guard let other = facts.committed[partition], other != position else { continue }
            throw .failure(
                .refused(
                    "\(partition): the group's committed position is \(other), but the journal's is \(position) (batch \(last.batch)): somebody "
                        + "moved it, or, if it is ahead, the brokers lost the end of the journal, and what came of the records in between is sent once "
                        + "more. Stop every rfmd of this group, wait until its members are gone (session.timeout.ms, 45 s by default), and set it back: "
                        + "kafka-consumer-groups.sh --bootstrap-server \(options.bootstrap) --group \(options.group) "
                        + "--topic \(topic):\(last.shard) --reset-offsets --to-offset \(position) --execute"))
        }
    }

    /// Every input is still the topic that was read, and the records that were not read yet are there.
    private func checkUnread(_ last: JournalRecord) throws(RecoveryError) {
        var lost: String?
        for topic in context.versions.current.version.mappings.map(\.topic) {
            guard let position = last.positions[topic] else { continue }
            let first = try context.range(of: input(topic), readUpTo: position).first
            if first > position && lost == nil {
                lost = "records \(position) to \(first - 1) of \(input(topic)) were deleted before they were read"
            }
        }
        if let lost { throw .lost(lost) }
    }

    // MARK: A new genesis

    /// Begins anew after a loss that was accepted, and refuses otherwise.
    private func rebuild(_ reason: String) throws(WorkerFailure) -> RecoveredShard {
        // What a disk does not give now it may give the next time: there is no loss to accept yet.
        if let unread = restore.unread {
            throw .refused(
                "shard \(facts.index) cannot be recovered: \(reason). A snapshot that may hold what is missing cannot be read: \(unread.text). "
                    + "Mend that, or delete the file, and start again")
        }
        guard options.rebuilds else {
            throw .refused("shard \(facts.index) cannot be recovered: \(reason). \(Worker.howToAcceptALoss)")
        }
        // Of several snapshots the one of the latest genesis tells most: batches are counted anew by each.
        let before =
            facts.journal.last?.record
            ?? restore.snapshots.compactMap { $0.journalRecord.withUnsafeBytes { JournalRecord($0) } }
            .max { ($0.genesis.at, $0.batch) < ($1.genesis.at, $1.batch) }
        do throws(RecoveryError) {
            // A journal that is lost does not tell how far the clock had come, and the newest snapshot is older than the last events.
            let sentUpTo =
                try facts.journal.last == nil
                ? context.sentUpTo(facts.index, ladders: context.versions.current.version.ladders.map(\.name)) : nil
            return RecoveredShard(
                shard: try newShard(after: before, sentUpTo: sentUpTo), point: .newGenesis, lost: reason)
        } catch {
            guard case .failure(let failure) = error else { preconditionFailure("a new genesis loses nothing more") }
            throw failure
        }
    }

    /// `before` is the last that is known of a state that was given up, and `sentUpTo` the latest instant that its events tell, where it is not known
    /// otherwise.
    private func newShard(after before: JournalRecord?, sentUpTo: Int64? = nil) throws(RecoveryError) -> Shard {
        let version = context.versions.current
        var starts: [String: Int64] = [:]
        for mapping in version.version.mappings {
            starts[mapping.topic] = try context.range(of: input(mapping.topic)).first
        }
        let now = context.clock.now()
        var genesis = Genesis(
            id: randomID(), group: options.group, at: now,
            emitFrom: before?.genesis.emitFrom ?? options.emitFrom ?? now, starts: starts)
        for (partition, position) in facts.committed { genesis.rebuiltPositions[partition.topic] = position }
        if let before {
            genesis.rebuiltPositions.merge(before.positions) { max($0, $1) }
            genesis.rebuiltPositions.merge(before.genesis.rebuiltPositions) { max($0, $1) }
            genesis.rebuiltUpTo = max(before.clock ?? .min, before.genesis.rebuiltUpTo)
        }
        if let sentUpTo { genesis.rebuiltUpTo = max(genesis.rebuiltUpTo, sentUpTo) }
        // A topic that was made anew ends before these positions: its records were never sent, and must not be muted as if they had been.
        for (topic, position) in genesis.rebuiltPositions.sorted(by: { $0.key < $1.key }) where starts[topic] != nil {
            _ = try context.range(of: input(topic), readUpTo: position)
        }
        var record = JournalRecord(
            genesis: genesis, shard: facts.index, batch: 0, slices: [], positions: starts, version: version.digest,
            clock: nil, effects: ShardBatch().digest)
        let bytes = record.seal(after: .zero)
        return context.shard(record, version, sealed: JournalPosition(batch: 0, chain: record.chain, record: bytes))
    }
}
