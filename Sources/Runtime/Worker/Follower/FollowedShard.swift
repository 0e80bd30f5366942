// A follower's copy of one shard. It recovers the shard and then keeps replaying the journal as that grows. No error is
// fatal: the state is discarded and restored again later.
import Codec
import Engine
import Model

final class FollowedShard {
    /// The reason why a shard cannot be followed at the moment.
    struct Doubt: Error {
        var reason: String
        /// Whether a replayed batch differs from the one that the daemon committed.
        var isDifference = false
    }

    let index: Int32
    private let context: RecoveryContext
    private let journal: TopicPartition
    /// The shard's state, or nil while it is not loaded.
    private(set) var shard: Shard?
    /// The journal records that have been read but not yet scheduled for replay.
    private var heard: [JournalRecord] = []
    /// The last journal record that was read. `journalPosition` is the next offset to read.
    private var last: JournalRecord?
    private var journalPosition: Int64 = 0
    /// The journal offsets of the batches that are not in the state yet.
    private var awaited: [(batch: UInt64, offset: Int64)] = []
    /// The batch that had a replay mismatch. The state is never restored from a point before it, because the mismatch
    /// would be reported again each time.
    private var differedAt: (genesis: Digest, batch: UInt64)?
    private(set) var problem: String? = FollowerStatus.Shard.beginning
    private var nextTry: Int64 = 0
    private var delay = FollowedShard.shortestDelay
    /// When there was last nothing left to replay, in monotonic ms.
    private(set) var caughtUpAt: Int64 = .min
    private(set) var compared: UInt64 = 0
    /// Set when the consumer's assignment must be updated for this shard.
    var needsReading = false

    /// The shortest and the longest delay between two restore attempts, in ms.
    private static let shortestDelay: Int64 = 500
    private static let longestDelay: Int64 = 15_000

    init(_ index: Int32, _ context: RecoveryContext) {
        (self.index, self.context) = (index, context)
        journal = TopicPartition(topic: context.topics.journal, partition: index)
    }

    var isDue: Bool { shard == nil && context.clock.elapsed() >= nextTry }
    var isUntried: Bool { shard == nil && nextTry == 0 }

    // MARK: Restoring

    /// Restores the state from the newest snapshot whose batch is in the journal, or else from the genesis.
    func begin() throws(Doubt) -> RecoveryPoint {
        // List the snapshots before reading the journal. The daemon keeps running, so a later listing could contain a
        // snapshot of a batch that was not read.
        let found = context.vault.list(group: context.group, shard: index)
        let history: JournalHistory
        do throws(WorkerFailure) {
            history = try JournalHistory.read(
                journal, of: context.group, context.reader, progress: context.progress)
        } catch { throw FollowedShard.doubt(error) }
        guard let last = history.last?.record else {
            throw Doubt(reason: "its journal is empty: rfmd has not run in the group '\(context.group)' yet")
        }
        do throws(TransportFailure) { try readVersions() } catch { throw Doubt(reason: error.text) }
        var restore = ShardRestore(context, shard: index, history, found)
        if let differedAt, last.genesis.id == differedAt.genesis,
            !restore.snapshots.contains(where: { $0.batch >= differedAt.batch && history.index(of: $0) != nil })
        {
            throw FollowedShard.waitsBehind(differedAt.batch)
        }
        let (made, point): (Shard, RecoveryPoint)
        do throws(RecoveryError) { (made, point) = try restore.restore(upTo: last) } catch {
            throw FollowedShard.doubt(error)
        }
        // The snapshot that was found above may have turned out to be unusable.
        if let differedAt, last.genesis.id == differedAt.genesis, made.sealed.batch < differedAt.batch {
            throw FollowedShard.waitsBehind(differedAt.batch)
        }
        (shard, problem, heard) = (made, nil, [])
        (self.last, journalPosition) = (last, history.end)
        // The offsets of the earlier batches are unknown, so report offset 0 until the last batch has been replayed.
        awaited = [(last.batch, 0)]
        delay = FollowedShard.shortestDelay
        needsReading = true
        return point
    }

    private static func waitsBehind(_ batch: UInt64) -> Doubt {
        Doubt(reason: "replay mismatch in batch \(batch): waiting for a snapshot of that batch or a later one")
    }

    private static func doubt(_ failure: WorkerFailure) -> Doubt {
        switch failure {
        case .transport(let failure): Doubt(reason: failure.text)
        case .refused(let text), .misconfigured(let text), .defect(let text): Doubt(reason: text)
        }
    }

    private static func doubt(_ obstacle: RecoveryError) -> Doubt {
        switch obstacle {
        case .lost(let reason): Doubt(reason: reason)
        case .otherEngine(let reason, _):
            Doubt(
                reason:
                    "\(reason): the daemon and its followers must run the same version of rfmd; restart the older one")
        case .failure(let failure): doubt(failure)
        }
    }

    private func readVersions() throws(TransportFailure) {
        try context.versions.readStored(context.topics.versions, context.reader, progress: context.progress)
    }

    /// Discards the state and schedules the next restore attempt, with exponential backoff.
    func letGo(_ doubt: Doubt, release: (ArraySlice<RawRecord>) -> Void) {
        if doubt.isDifference, let shard { differedAt = (shard.genesis.id, shard.sealed.batch + 1) }
        if shard != nil { needsReading = true }
        shard?.forgetRecords(release: release)
        (shard, problem, heard) = (nil, doubt.reason, [])
        nextTry = context.clock.elapsed() + delay
        delay = min(2 * delay, FollowedShard.longestDelay)
    }

    // MARK: Reading

    /// The next offset to read in the journal and in every input that is needed.
    var positions: [TopicPartition: Int64] {
        guard let shard, let last else { return [:] }
        let topics = context.versions[last.version]?.version.mappings.map(\.topic) ?? []
        var positions = shard.readPositions(Set(topics), context.versions)
        positions[journal] = journalPosition
        return positions
    }

    /// Reads new journal records. Returns false if there were none.
    private func hear(_ source: any RecordSource) throws(Doubt) -> Bool {
        var records: [RawRecord] = []
        defer { source.release(records[...]) }
        let end: Int64?
        do throws(TransportFailure) {
            end = try source.take(journal, limit: FollowedShard.heardAtOnce, into: &records)
        } catch { throw Doubt(reason: "cannot read its journal: \(error.text)") }
        for raw in records {
            try take(raw)
            if let last { awaited.append((last.batch, raw.offset)) }
            journalPosition = raw.offset + 1
        }
        if let end { journalPosition = max(journalPosition, end) }
        return !records.isEmpty
    }

    private static let heardAtOnce = 1_000

    private func take(_ raw: RawRecord) throws(Doubt) {
        guard let value = raw.value, let record = JournalRecord(value), record.shard == index, let last else {
            throw Doubt(reason: "\(journal), offset \(raw.offset): not a journal record that this rfmd can read")
        }
        // Two groups that start at the same time both write a genesis. Skip that of the other group.
        if record.genesis.group != context.group && record.batch == 0 { return }
        guard record.genesis.id == last.genesis.id else {
            throw Doubt(reason: "the daemon reset the shard with a new genesis")
        }
        guard record.batch == last.batch + 1, record.follows(last.chain) else {
            throw Doubt(
                reason: "\(journal), offset \(raw.offset): batch \(record.batch) does not follow batch \(last.batch)")
        }
        heard.append(record)
        self.last = record
    }

    // MARK: Replaying

    /// Replays the next slice or reads more records. Returns false if there was nothing to do.
    func advance(_ source: any RecordSource) throws(Doubt) -> Bool {
        guard let shard else { return false }
        let didHear = try hear(source)
        if !shard.isRedoing && !heard.isEmpty { try plan(shard) }
        if !shard.isRedoing {
            caughtUpAt = context.clock.elapsed()
            return try read(shard, source) || didHear
        }
        switch shard.redo(context.versions, headers: source.headers, release: source.release) {
        case .waits: return try read(shard, source) || didHear
        case .applied, .done:
            if shard.pending.isEmpty { compared += 1 }
            return true
        case .differs(let committed, let made): throw try difference(committed, made, shard)
        }
    }

    private func read(_ shard: Shard, _ source: any RecordSource) throws(Doubt) -> Bool {
        do throws(TransportFailure) { return try shard.read(from: source) } catch {
            throw Doubt(reason: error.text)
        }
    }

    private func plan(_ shard: Shard) throws(Doubt) {
        guard let last = heard.last else { return }
        let named = Set(heard.flatMap { $0.slices.map(\.version) } + [last.version])
        do throws(TransportFailure) {
            // A rules version is committed no later than the journal record that refers to it, so reading the versions
            // now will find it.
            if named.contains(where: { context.versions[$0] == nil && context.versions.stored[$0] == nil }) {
                try readVersions()
            }
        } catch { throw Doubt(reason: error.text) }
        do throws(RecoveryError) { _ = try context.planRedo(shard, heard[...], upTo: last) } catch {
            throw FollowedShard.doubt(error)
        }
        // A new rules version may change the set of inputs.
        if heard.contains(where: { $0.slices.contains(where: \.installs) }) { needsReading = true }
        heard = []
    }

    /// Diagnoses a batch that replayed differently. It counts as a mismatch, and so as a bug in the daemon or the
    /// follower, only if all input records of the batch were still available.
    private func difference(_ committed: JournalRecord, _ made: JournalRecord, _ shard: Shard) throws(Doubt) -> Doubt {
        for (slice, number) in zip(committed.slices, 0...) {
            guard let version = context.versions[slice.version]?.version else { continue }
            for (mapping, range) in zip(version.mappings, slice.ranges) where !range.isEmpty {
                let partition = TopicPartition(topic: mapping.topic, partition: index)
                let first: Int64
                // Detect a recreated topic, which ends before the offset that the daemon had reached.
                let readUpTo = last?.positions[mapping.topic] ?? range.upperBound
                do throws(RecoveryError) { first = try context.range(of: partition, readUpTo: readUpTo).first } catch {
                    throw FollowedShard.doubt(error)
                }
                if first > range.lowerBound {
                    return Doubt(
                        reason:
                            "batch \(committed.batch), slice \(number): records before \(first) of \(partition) were deleted"
                    )
                }
            }
        }
        let text = MismatchReport.keep(expected: committed, made: made, shard, context.vault, group: context.group)
        return Doubt(reason: text, isDifference: true)
    }

    /// Returns the journal offset below which every batch is in the state. It also drops the entries of replayed
    /// batches, so call it regularly.
    func journalDone() -> Int64 {
        guard let shard else { return 0 }
        awaited.removeFirst(awaited.prefix { $0.batch <= shard.sealed.batch }.count)
        return awaited.first?.offset ?? journalPosition
    }

    // MARK: Queries

    /// Whether the state is at a batch boundary, with no batch partly applied.
    var isBetweenBatches: Bool { shard?.pending.isEmpty ?? true }

    /// Returns the latest time at which this state is known to equal the daemon's, or nil before the first accepted
    /// record.
    ///
    /// This is normally the shard's clock. If the shard is idle and no timer is due, it is the time at which the inputs
    /// were last known to have no records beyond those in the journal.
    func instant(_ source: any RecordSource) -> Int64? {
        guard let shard, let clock = shard.engine.clock else { return nil }
        guard shard.applier.version.clockMode == .wall, heard.isEmpty, !shard.isRedoing else { return clock }
        let now = context.clock.now()
        var quiet = Int64.max
        for input in shard.inputs {
            guard input.waiting == 0, let ended = input.endedAt(source.end(of: input.partition), reading: now) else {
                return clock
            }
            quiet = min(quiet, ended)
        }
        return quiet <= clock || shard.engine.hasDue(at: quiet) ? clock : quiet
    }

    /// Returns how far the state lags behind the daemon's, in ms, or nil if it is not loaded.
    func behind(_ source: any RecordSource) -> Int64? {
        guard let shard else { return nil }
        if shard.applier.version.clockMode == .wall, let instant = instant(source) {
            return max(0, context.clock.now() - instant)
        }
        return sinceJournal
    }

    /// The time since replay last caught up with the journal, in ms, or nil if the state is not loaded.
    var sinceJournal: Int64? { shard == nil ? nil : max(0, context.clock.elapsed() - max(caughtUpAt, 0)) }
}
