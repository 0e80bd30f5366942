// A read-only copy of one of the daemon's shards (the customer state of one partition). The copy is restored from a
// snapshot or from the genesis, the first record in the shard's journal topic. It then stays current by replaying each
// batch that the daemon commits to that journal. No error is fatal: the state is discarded and restored again later.
// The copy belongs to a follower, a thread that serves queries.
import Codec
import Engine
import Model
import Threads

final class FollowedShard {
    /// The reason why a shard cannot be followed at the moment.
    struct FollowError: Error {
        var reason: String
        /// Whether a replayed batch differs from the one that the daemon committed.
        var isMismatch = false
    }

    let index: Int32
    private let context: RecoveryContext
    private let journal: TopicPartition
    /// The shard's state, or nil while it is not loaded.
    private(set) var shard: Shard?
    /// The journal records that have been read but not yet scheduled for replay.
    private var pendingRecords: [JournalRecord] = []
    /// The last journal record that was read.
    private var last: JournalRecord?
    /// The next offset to read in the journal.
    private var nextJournalOffset: Int64 = 0
    /// The journal offsets of the batches that have not been applied yet.
    private var pendingOffsets: [(batch: UInt64, offset: Int64)] = []
    /// The batch that had a replay mismatch. The state is never restored from before that batch, because the mismatch
    /// would be reported again each time.
    private var mismatch: (genesis: Digest, batch: UInt64)?
    private(set) var problem: String? = FollowerStatus.Shard.notLoadedYet
    private var nextAttemptAt: Int64 = 0
    private var retryMilliseconds = FollowedShard.minRetryMilliseconds
    /// When replay last caught up with the journal, in monotonic ms.
    private(set) var caughtUpAt: Int64 = .min
    /// Every batch that was committed before this wall-clock time has been replayed, as the broker has confirmed.
    /// `caughtUpAt` says only that no fetched batch is left, which is also true while fetches are stalled.
    private(set) var confirmedAt: Int64?
    /// The number of replayed batches that matched the journal.
    private(set) var verifiedBatches: UInt64 = 0
    /// Set when the consumer's assignment must be updated for this shard.
    var needsAssignment = false

    /// The shortest and the longest delay between two restore attempts, in ms.
    private static let minRetryMilliseconds: Int64 = 500
    private static let maxRetryMilliseconds: Int64 = 15_000

    init(_ index: Int32, _ context: RecoveryContext) {
        (self.index, self.context) = (index, context)
        journal = TopicPartition(topic: context.topics.journal, partition: index)
    }

    var isRestoreDue: Bool { shard == nil && context.clock.elapsed() >= nextAttemptAt }
    var awaitsFirstRestore: Bool { shard == nil && nextAttemptAt == 0 }

    // MARK: Restoring

    /// Restores the state from the newest snapshot whose batch is in the journal, or else from the genesis.
    func load() throws(FollowError) -> RecoveryPoint {
        // List the snapshots before reading the journal. The daemon keeps running, so a later listing could include a
        // snapshot that is newer than the last journal record we read.
        let listing: SnapshotListing
        let history: JournalHistory
        do throws(WorkerFailure) {
            listing = try context.listSnapshots(of: index)
            history = try JournalHistory.read(
                journal, of: context.group, context.reader, progress: context.progress)
        } catch { throw FollowedShard.followError(error) }
        guard let last = history.last?.record else {
            throw FollowError(
                reason: "its journal is empty: rfmd has not yet run with the consumer group '\(context.group)'")
        }
        var restore = ShardRestore(context, shard: index, history, listing)
        if let mismatch, last.genesis.id == mismatch.genesis,
            !listing.usable.map(\.identity).contains(where: {
                $0.batch >= mismatch.batch && history.index(of: $0) != nil
            })
        {
            throw FollowedShard.waitingForSnapshot(mismatch.batch)
        }
        let (restored, point): (Shard, RecoveryPoint)
        do throws(RecoveryError) { (restored, point) = try restore.restore(upTo: last) } catch {
            throw FollowedShard.followError(error)
        }
        // The snapshot that was found above may have turned out to be unusable.
        if let mismatch, last.genesis.id == mismatch.genesis, restored.sealed.batch < mismatch.batch {
            throw FollowedShard.waitingForSnapshot(mismatch.batch)
        }
        (shard, problem, pendingRecords) = (restored, nil, [])
        (self.last, nextJournalOffset) = (last, history.end)
        // The offsets of the earlier batches are unknown, so report offset 0 until the last batch has been replayed.
        pendingOffsets = [(last.batch, 0)]
        retryMilliseconds = FollowedShard.minRetryMilliseconds
        needsAssignment = true
        return point
    }

    private static func waitingForSnapshot(_ batch: UInt64) -> FollowError {
        FollowError(reason: "replay mismatch in batch \(batch): waiting for a snapshot of that batch or a later one")
    }

    private static func followError(_ failure: WorkerFailure) -> FollowError {
        switch failure {
        case .transport(let failure): FollowError(reason: failure.text)
        case .refused(let text, _), .misconfigured(let text), .defect(let text): FollowError(reason: text)
        }
    }

    private static func followError(_ error: RecoveryError) -> FollowError {
        switch error {
        case .lost(let reason): FollowError(reason: reason)
        case .otherEngine(let reason):
            FollowError(
                reason:
                    "\(reason): the daemon and its followers must run the same version of rfmd; restart the older one")
        case .failure(let failure): followError(failure)
        }
    }

    /// Discards the state and schedules the next restore attempt, with exponential backoff.
    func discard(_ error: FollowError, release: (ArraySlice<RawRecord>) -> Void) {
        if error.isMismatch, let shard { mismatch = (shard.genesis.id, shard.sealed.batch + 1) }
        if shard != nil { needsAssignment = true }
        shard?.discardRecords(release: release)
        (shard, problem, pendingRecords) = (nil, error.reason, [])
        confirmedAt = nil
        nextAttemptAt = context.clock.elapsed() + retryMilliseconds
        retryMilliseconds = min(2 * retryMilliseconds, FollowedShard.maxRetryMilliseconds)
    }

    // MARK: Reading

    /// The next offset to read in the journal and in each required input.
    var fetchOffsets: [TopicPartition: Int64] {
        guard let shard, let last else { return [:] }
        let topics = context.versions[last.version]?.version.mappings.map(\.topic) ?? []
        var fetchOffsets = shard.fetchOffsets(Set(topics), context.versions)
        fetchOffsets[journal] = nextJournalOffset
        return fetchOffsets
    }

    /// Reads new journal records. Returns false if there were none.
    private func readJournal(_ source: any RecordSource) throws(FollowError) -> Bool {
        var records: [RawRecord] = []
        defer { source.release(records[...]) }
        let end: Int64?
        do throws(TransportFailure) {
            end = try source.take(journal, limit: FollowedShard.maxJournalRecordsPerRead, into: &records)
        } catch { throw FollowError(reason: "cannot read its journal: \(error.text)") }
        for raw in records {
            try accept(raw)
            if let last { pendingOffsets.append((last.batch, raw.offset)) }
            nextJournalOffset = raw.offset + 1
        }
        if let end { nextJournalOffset = max(nextJournalOffset, end) }
        return !records.isEmpty
    }

    private static let maxJournalRecordsPerRead = 1_000

    private func accept(_ raw: RawRecord) throws(FollowError) {
        guard let value = raw.value, let record = JournalRecord(value), record.shard == index, let last else {
            throw FollowError(
                reason:
                    "\(journal), offset \(raw.offset): this version of rfmd cannot read the record as a journal record")
        }
        // Two groups that start at the same time both write a genesis. Skip the other group's genesis.
        if record.genesis.group != context.group && record.batch == 0 { return }
        guard record.genesis.id == last.genesis.id else {
            throw FollowError(reason: "the daemon reset the shard with a new genesis")
        }
        guard record.batch == last.batch + 1, record.follows(last.chain) else {
            throw FollowError(
                reason: "\(journal), offset \(raw.offset): batch \(record.batch) does not follow batch \(last.batch)")
        }
        pendingRecords.append(record)
        self.last = record
    }

    // MARK: Replaying

    /// Replays the next slice or reads more records. A slice is a group of records that is applied in one step. Returns
    /// false if there was nothing to do.
    func advance(_ source: any RecordSource) throws(FollowError) -> Bool {
        guard let shard else { return false }
        let didReadJournal = try readJournal(source)
        if !shard.isReplaying && !pendingRecords.isEmpty { try scheduleReplay(shard) }
        if !shard.isReplaying {
            caughtUpAt = context.clock.elapsed()
            if let end = source.endOffset(of: journal), end.offset <= nextJournalOffset {
                // The cockpit compares this with the system time, and would take a held time for a lag of months.
                confirmedAt = context.clock.isHeld ? context.clock.unconfirmedNow() : end.requestedAt
            }
            return try read(shard, source) || didReadJournal
        }
        switch shard.replayNextSlice(context.versions, headers: source.headers, release: source.release) {
        case .needsRecords: return try read(shard, source) || didReadJournal
        case .applied, .done:
            if shard.pending.isEmpty { verifiedBatches += 1 }
            return true
        case .mismatch(let committed, let replayed): throw try diagnoseMismatch(committed, replayed, shard)
        case .replacedInput(let finding): throw FollowError(reason: finding)
        }
    }

    private func read(_ shard: Shard, _ source: any RecordSource) throws(FollowError) -> Bool {
        do throws(TransportFailure) { return try shard.read(from: source) } catch {
            throw FollowError(reason: error.text)
        }
    }

    private func scheduleReplay(_ shard: Shard) throws(FollowError) {
        guard let last = pendingRecords.last else { return }
        do throws(RecoveryError) { _ = try context.planReplay(shard, pendingRecords[...], upTo: last) } catch {
            throw FollowedShard.followError(error)
        }
        // A new rules version may change the set of inputs.
        if pendingRecords.contains(where: { $0.slices.contains(where: \.installsVersion) }) { needsAssignment = true }
        pendingRecords = []
    }

    /// Diagnoses a batch that replayed differently. The difference counts as a mismatch only if all of the batch's
    /// input records were still available. A mismatch indicates a bug in the daemon or the follower.
    private func diagnoseMismatch(_ committed: JournalRecord, _ replayed: JournalRecord, _ shard: Shard)
        throws(FollowError) -> FollowError
    {
        for (slice, number) in zip(committed.slices, 0...) {
            guard let version = context.versions[slice.version]?.version else { continue }
            for (mapping, range) in zip(version.mappings, slice.ranges) where !range.isEmpty {
                let partition = TopicPartition(topic: mapping.topic, partition: index)
                let first: Int64
                // Detect a recreated topic, which ends before the offset that the daemon had reached.
                let readUpTo = last?.offsets[mapping.topic] ?? range.upperBound
                do throws(RecoveryError) { first = try context.range(of: partition, readUpTo: readUpTo).first } catch {
                    throw FollowedShard.followError(error)
                }
                if first > range.lowerBound {
                    return FollowError(
                        reason:
                            "batch \(committed.batch), slice \(number): the records before offset \(first) in \(partition) were deleted"
                    )
                }
            }
        }
        let text = MismatchReport.save(
            expected: committed, replayed: replayed, shard, context.storage, group: context.group)
        return FollowError(reason: text, isMismatch: true)
    }

    /// Returns the journal offset below which every batch has been applied. It also removes replayed batches from
    /// `pendingOffsets`, so call it regularly.
    func appliedJournalOffset() -> Int64 {
        guard let shard else { return 0 }
        pendingOffsets.removeFirst(pendingOffsets.prefix { $0.batch <= shard.sealed.batch }.count)
        return pendingOffsets.first?.offset ?? nextJournalOffset
    }

    // MARK: Queries

    /// Why the shard answers no queries, or nil. A restored state lacks orders and refusals until it has caught up.
    var unavailability: String? {
        shard?.engine.isCatchingUp == true
            ? "the daemon has not caught up since the restore: start it, or wait" : problem
    }

    var storedVersions: [Digest: [UInt8]] { context.versions.stored }

    /// Whether the state is at a batch boundary, with no batch partly applied.
    var isBetweenBatches: Bool { shard?.pending.isEmpty ?? true }

    /// Returns the latest time at which this state is known to equal the daemon's. Returns nil if the state is not
    /// loaded or has not accepted a record yet.
    ///
    /// This is normally the shard's clock. If the shard is idle and no timer is due, it is the last time that the
    /// journal was known to cover all input records.
    func asOf(_ source: any RecordSource) -> Int64? {
        guard let shard, let clock = shard.engine.clock else { return nil }
        guard shard.applier.version.clockMode == .wall, pendingRecords.isEmpty, !shard.isReplaying else { return clock }
        let now = context.clock.now()
        var idleUntil = Int64.max
        for input in shard.inputs {
            guard input.bufferedCount == 0,
                let inputCaughtUpAt = input.caughtUpAt(source.endOffset(of: input.partition), wallTime: now)
            else {
                return clock
            }
            idleUntil = min(idleUntil, inputCaughtUpAt)
        }
        return idleUntil <= clock || shard.engine.hasDue(at: idleUntil) ? clock : idleUntil
    }

    /// Returns how far the state lags behind the daemon's, in ms, or nil if it is not loaded.
    func lagMilliseconds(_ source: any RecordSource) -> Int64? {
        guard let shard else { return nil }
        if shard.applier.version.clockMode == .wall, let asOf = asOf(source) {
            return max(0, context.clock.now() - asOf)
        }
        return replayLagMilliseconds
    }

    /// The lag of a shard whose own clock does not show it. Until replay has caught up for the first time, it is the age
    /// of the oldest batch that is still to be applied.
    var replayLagMilliseconds: Int64? {
        guard let shard, caughtUpAt == .min else { return millisecondsSinceCaughtUp }
        guard let slice = (shard.replayQueue.first ?? pendingRecords.first)?.slices.first else { return 0 }
        return max(0, context.clock.now() - slice.wallTime)
    }

    /// The time since replay last caught up with the journal, in ms, or nil if the state is not loaded.
    var millisecondsSinceCaughtUp: Int64? { shard == nil ? nil : max(0, context.clock.elapsed() - max(caughtUpAt, 0)) }
}
