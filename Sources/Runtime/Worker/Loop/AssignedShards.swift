// Runs the shards of one consumer group assignment. A shard is the customer state of one partition, and a slice is a
// group of records that it applies in one step.
//
// In each loop iteration, every shard takes its fetched records and applies at most one slice. The pending work of all
// shards is then submitted as one batch, provided that the committer is idle. The committer runs the Kafka transactions
// on another thread. Finally, each snapshot in progress advances by one step.
import Codec
import Engine
import Model
import Threads

final class AssignedShards {
    let session: SessionContext
    let options: WorkerOptions
    let ports: WorkerPorts
    let source: any RecordSource
    /// The group metadata of the generation that assigned these shards. Offsets are committed with it, so the broker
    /// rejects the commit once the partitions belong to another member.
    let membership: any Membership
    /// The shards, sorted by index.
    let shards: [ActiveShard]
    var pacer: BatchPacer
    /// When the last batch was submitted to the committer, in ms on the `TrustedClock.elapsed` clock.
    var submittedAt: Int64 = 0
    /// The Kafka timestamp of the oldest record in the in-flight batch, in ms.
    var oldestRecordTimestamp: Int64?
    /// When the in-flight batch's first slice was created, in wall-clock ms. It is nil if the batch has no records.
    var firstSliceAt: Int64?
    private let prefaulter: MemoryPrefaulter
    private var clockReminder = Reminder()

    init(_ session: SessionContext, _ membership: any Membership, _ recovered: [RecoveredShard]) {
        self.session = session
        (options, ports, source) = (session.options, session.ports, session.member.source)
        self.membership = membership
        shards = recovered.map { ActiveShard($0, session) }
        pacer = BatchPacer(session.options.bounds)
        prefaulter = MemoryPrefaulter(session.ports.executors, .background)
    }

    /// Runs one loop iteration. Returns false if there was nothing to do.
    func runIteration() throws(WorkerFailure) -> Bool {
        try pollCommit()
        var didWork = false
        pacer.beginIteration()
        for active in shards where try advance(active) { didWork = true }
        if !pacer.shouldLinger(at: ports.clock.elapsed()) { sealPending() }
        for active in shards {
            continueSnapshot(active)
            prefaulter.touch(aheadOf: active.shard.engine)
        }
        return didWork
    }

    /// Takes one shard's fetched records and applies at most one slice. Returns false if there was nothing to do.
    private func advance(_ active: ActiveShard) throws(WorkerFailure) -> Bool {
        let shard = active.shard
        // During replay, `Shard.read` does not limit the buffered bytes, so read only when the next slice is missing
        // records.
        if shard.isReplaying {
            if try replay(shard) { return true }
            return try read(shard)
        }
        active.profiles.followVersion()
        active.profiles.continueScan(
            committedBatch: active.committedBatch, mayRead: !shards.contains(where: \.profiles.isReading))
        // If records cannot be applied yet, leave them in the Kafka client, which limits their memory use.
        guard hasRoom(shard) else { return false }
        if let snapshot = active.snapshot, snapshot.isFull(shard.engine) {
            session.control.statusStore.update { $0.totals.snapshotWaits += 1 }
            return false
        }
        let didRead = try read(shard)
        try session.targets.checkTopics(of: shard)
        let target = session.targets.version(for: shard)
        guard var slice = try nextSlice(active, target) else { return didRead }
        slice.pausesActions = session.versions.pause?.isPaused == true
        // Subscribers may already have the results of the configured rules, so a catch-up must not end under older ones.
        if shard.versionDigest != target.digest { slice.hasReadGap = false }
        let wasCatchingUp = shard.engine.isCatchingUp
        pacer.noteSlice(at: ports.clock.elapsed())
        if slice.installsVersion {
            shard.install(target, slice: slice)
            active.profiles.noteInstall()
            if let until = shard.engine.windowsIncompleteUntil {
                session.observe(.windowIncomplete(shard: shard.index, until: until))
            }
        } else {
            let (before, overfullMerges) = (shard.pending.records, shard.engine.overfullMerges)
            shard.apply(slice, headers: source.headers, release: source.release)
            pacer.noteRecords(shard.pending.records - before)
            if shard.engine.overfullMerges > overfullMerges { session.observe(.mergeOverflowed(shard: shard.index)) }
        }
        if wasCatchingUp && !shard.engine.isCatchingUp { session.observe(.restoreCaughtUp(shard: shard.index)) }
        return true
    }

    private func read(_ shard: Shard) throws(WorkerFailure) -> Bool {
        do throws(TransportFailure) { return try shard.read(from: source) } catch { throw .transport(error) }
    }

    /// Returns true if the pending batch is still within its bounds. The bounds only matter while the previous batch is
    /// being committed or the worker is lagging. Otherwise a batch is submitted after every iteration.
    private func hasRoom(_ shard: Shard) -> Bool {
        if shard.pending.slices.count >= options.bounds.maxSlices { return false }
        if shard.pending.recalledBytes >= ShardBatch.maxRecalledBytes { return false }
        if pacer.hasReachedMaxAge(at: ports.clock.elapsed()) { return false }
        var records = 0
        var bytes = 0
        for other in shards where !other.shard.isReplaying {
            records += other.shard.pending.records
            bytes += other.shard.pendingBytes
        }
        return records < options.bounds.maxRecords && bytes < options.bounds.maxEffectBytes
    }

    private func nextSlice(_ active: ActiveShard, _ target: KnownVersion) throws(WorkerFailure) -> Slice? {
        let shard = active.shard
        shard.confirmOrderDates(to: ports.clock, headers: source.headers)
        let isSteady = ports.clock.isSteady
        let (wallTime, leaptTo) = ports.clock.read()
        if (shard.versionDigest != target.digest || active.profiles.needsSweep) && shard.engine.isSettled {
            try shard.checkCompatible(target, session.versions)
            return slice(of: active, towards: target, wallTime: wallTime)
        }
        // Either the records' timestamps or the local clock may be wrong, and the local clock may be corrected at any
        // moment. Wait for the clock to settle rather than rejecting the records.
        if !isSteady && shard.hasRecordTooFarAhead(of: leaptTo ?? wallTime) {
            if clockReminder.isDue(at: ports.clock.elapsed()) { session.observe(.waitingForClock(shard: shard.index)) }
            return nil
        }
        if var slice = cutSlice(active, wallTime: wallTime) {
            slice.leaptTo = leaptTo
            return slice
        }
        return active.needsIdleBatch || active.profiles.needsBatch ? shard.emptySlice(wallTime: wallTime) : nil
    }

    private func cutSlice(_ active: ActiveShard, wallTime: Int64) -> Slice? {
        let (shard, endOffsets) = (active.shard, endOffsets(of: active.shard))
        guard let wait = active.firstFitWait(session) else {
            return shard.cutSlice(wallTime: wallTime, endOffsets: endOffsets)
        }
        let counts = shard.recordCounts(before: wait, headers: source.headers)
        let isAtEnd = zip(shard.inputs, endOffsets).allSatisfy { $0.caughtUpAt($1, wallTime: wallTime) != nil }
        let holdsRecord = zip(shard.inputs, counts).contains { $1 < $0.bufferedCount }
        if isAtEnd || holdsRecord { active.awaitsFitSince = active.awaitsFitSince ?? ports.clock.elapsed() }
        return shard.cutSlice(wallTime: wallTime, endOffsets: endOffsets, history: (wait, counts))
    }

    private func slice(of active: ActiveShard, towards target: KnownVersion, wallTime: Int64) -> Slice? {
        let shard = active.shard
        let step =
            active.takesVersionSilently(session)
            ? .install : shard.step(towards: target.version, wallTime: wallTime, endOffsets: endOffsets(of: shard))
        switch step {
        case .wait:
            return nil
        case .advanceClock(let time):
            var slice = shard.emptySlice(wallTime: wallTime)
            slice.caughtUpAt = time
            return slice
        case .install:
            var slice = Slice(version: target.digest, wallTime: wallTime, caughtUpAt: nil, ranges: [])
            slice.installsVersion = true
            session.observe(.versionInstalled(shard: shard.index, version: target.digest.short))
            return slice
        }
    }

    private func endOffsets(of shard: Shard) -> [EndOffsetSample?] {
        shard.inputs.map { source.endOffset(of: $0.partition) }
    }

    /// Replays one slice. Returns false if its records have not been fetched yet.
    private func replay(_ shard: Shard) throws(WorkerFailure) -> Bool {
        switch shard.replayNextSlice(session.versions, headers: source.headers, release: source.release) {
        case .needsRecords: return false
        case .applied: return true
        case .mismatch(let committed, let replayed):
            throw .defect(
                MismatchReport.save(expected: committed, replayed: replayed, shard, ports.storage, group: options.group)
            )
        case .replacedInput(let finding): throw .replacedInput(finding)
        case .done:
            if let first = shard.differingBatches.first {
                session.observe(
                    .replayDiffered(shard: shard.index, batches: shard.differingBatches.count, first: first))
            }
            session.observe(.live(shard: shard.index, batch: shard.sealed.batch))
            return true
        }
    }
}
