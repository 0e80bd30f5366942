// Commits the work of a worker's shards, one batch per Kafka transaction. A shard is the customer state of one
// partition. A batch consists of slices, which are groups of records that were applied in one step. Once a batch is
// sealed, no more slices can be added to it, and the committer commits it on another thread.
import Codec
import Model
import Threads

extension AssignedShards {
    /// True if a shard has applied slices that have not been submitted to the committer.
    var hasPendingWork: Bool { shards.contains { !$0.shard.isReplaying && !$0.shard.pending.isEmpty } }

    /// Seals the pending batch and submits it, if the committer is idle.
    func sealPending() {
        let ready = shards.filter { !$0.shard.isReplaying && !$0.shard.pending.isEmpty }
        guard !ready.isEmpty, session.committer.isIdle else { return }
        oldestRecordTimestamp = ready.compactMap(\.shard.pending.oldestRecordTimestamp).min()
        firstSliceAt = ready.filter { $0.shard.pending.records > 0 }.compactMap(\.shard.pending.slices.first?.wallTime)
            .min()
        commit(ready) { $0.profiles.seal() }
        pacer.noteSubmitted()
        for active in ready where active.isSnapshotDue { beginSnapshot(active) }
    }

    /// Submits one batch for the `ready` shards. `makePart` returns each shard's part of it.
    private func commit(_ ready: [ActiveShard], _ makePart: (ActiveShard) -> SealedBatch.Part) {
        var digests: Set<Digest> = []
        for active in ready {
            digests.insert(active.shard.versionDigest)
            digests.formUnion(active.shard.pending.slices.map(\.version))
        }
        var encoders: [Digest: EventEncoder] = [:]
        for digest in digests { encoders[digest] = session.versions[digest]?.encoder }
        let unwrittenVersions = session.versions.takeUnwritten(digests).map { (digest: $0.digest, bytes: $0.bytes) }
        submittedAt = ports.clock.elapsed()
        session.committer.commit(
            SealedBatch(
                parts: ready.map(makePart), membership: membership, versions: unwrittenVersions,
                encoders: encoders, origins: session.targets.takeUnwritten(digests)))
    }

    /// Checks whether the batch in flight has been committed, and if so updates the metrics and the shards. Throws if
    /// the commit failed.
    func pollCommit() throws(WorkerFailure) {
        let report: CommitReport
        do throws(TransportFailure) {
            guard let taken = try session.committer.takeReport() else { return }
            report = taken
        } catch {
            session.control.statusStore.update { $0.totals.failures[error.kind, default: 0] += 1 }
            throw .transport(error)
        }
        session.control.statusStore.update {
            $0.totals.batches += 1
            $0.totals.events += UInt64(report.events)
            $0.totals.deadLetters += UInt64(report.deadLetters)
            $0.totals.sent.add(report.sent)
            if let firstSliceAt { $0.totals.processing.add(max(0, ports.clock.now() - firstSliceAt)) }
            $0.totals.commits.add(ports.clock.elapsed() - submittedAt)
            if let oldestRecordTimestamp, report.events > 0 {
                $0.totals.emissions.add(max(0, ports.clock.now() - oldestRecordTimestamp))
            }
        }
        if report.truncated > 0 { session.observe(.truncated(deadLetters: report.truncated)) }
        for active in shards {
            guard let offset = report.journalOffsets[active.shard.index] else { continue }
            active.noteCommitted(offset: offset)
            if active.takeCleanupDue() {
                let request = CleanUp(
                    group: options.group, shard: active.shard.index, genesis: active.shard.genesis.id,
                    keep: options.snapshotsKept, journal: session.journal(of: active.shard.index),
                    offsets: active.journalOffsets)
                ports.housekeeper.cleanUp(request)
            }
        }
    }

    /// Commits everything that has been applied and waits for the result. Throws if that takes longer than
    /// `Limits.drainMilliseconds`.
    func drain() throws(WorkerFailure) {
        let until = ports.clock.elapsed() + Limits.drainMilliseconds
        while true {
            session.control.statusStore.feedWatchdog()
            try pollCommit()
            sealPending()
            if session.committer.isIdle && !hasPendingWork { return }
            if ports.clock.elapsed() > until {
                throw .transport(
                    .abort("the pending work could not be committed within \(Limits.drainMilliseconds / 1_000) s"))
            }
            source.wait(timeout: 20)
        }
    }

    /// Commits each new shard's genesis in a separate transaction, before any input is read. The genesis is
    /// the first journal record.
    func commitGeneses(_ newShards: [ActiveShard]) throws(WorkerFailure) {
        if newShards.isEmpty { return }
        commit(newShards) { $0.shard.takeGenesisPart() }
        try drain()
        // Another consumer group may have written a genesis to the same journal at the same time. Read the journal
        // back, so that the group that lost the race refuses to start.
        for active in newShards {
            _ = try JournalHistory.read(session.journal(of: active.shard.index), of: options.group, session.reader) {
                () throws(TransportFailure) in try session.member.pollWhileBusy()
            }
        }
    }
}
