// Commits the work that the shards have applied, one batch at a time.
import Codec
import Model

extension AssignedShards {
    /// True if a shard has applied slices that have not been submitted to the committer.
    var holdsWork: Bool { shards.contains { !$0.shard.isRedoing && !$0.shard.pending.isEmpty } }

    /// Seals the pending batch and submits it, if the committer is idle.
    func sealPending() {
        let ready = shards.filter { !$0.shard.isRedoing && !$0.shard.pending.isEmpty }
        guard !ready.isEmpty, life.committer.isIdle else { return }
        oldestRecord = ready.compactMap(\.shard.pending.oldestRecord).min()
        takenUpAt = ready.filter { $0.shard.pending.records > 0 }.compactMap(\.shard.pending.slices.first?.reading)
            .min()
        commit(ready) { $0.seal() }
        pace.noteHandedOver()
        for active in ready where active.isSnapshotDue { beginSnapshot(active) }
    }

    /// Submits one batch for the `ready` shards. `makePart` returns each shard's part of it.
    private func commit(_ ready: [ActiveShard], _ part: (Shard) -> SealedBatch.Part) {
        var digests: Set<Digest> = []
        for active in ready {
            digests.insert(active.shard.versionDigest)
            digests.formUnion(active.shard.pending.slices.map(\.version))
        }
        var encoders: [Digest: EventEncoder] = [:]
        for digest in digests { encoders[digest] = life.versions[digest]?.encoder }
        let new = life.versions.takeUnwritten(digests).map { (digest: $0.digest, bytes: $0.bytes) }
        handedOverAt = ports.clock.elapsed()
        life.committer.commit(
            SealedBatch(parts: ready.map { part($0.shard) }, membership: membership, versions: new, encoders: encoders))
    }

    /// Checks whether the batch in flight has been committed, and if so updates the metrics and the shards. Throws if
    /// the commit failed.
    func takeCommit() throws(WorkerFailure) {
        let report: CommitReport
        do throws(TransportFailure) {
            guard let taken = try life.committer.takeReport() else { return }
            report = taken
        } catch {
            life.control.board.update { $0.totals.failures[error.kind, default: 0] += 1 }
            throw .transport(error)
        }
        life.control.board.update {
            $0.totals.batches += 1
            $0.totals.events += UInt64(report.events)
            $0.totals.letters += UInt64(report.letters)
            $0.totals.sent.add(report.sent)
            if let takenUpAt { $0.totals.processing.add(max(0, ports.clock.now() - takenUpAt)) }
            $0.totals.commits.add(ports.clock.elapsed() - handedOverAt)
            if let oldestRecord, report.events > 0 { $0.totals.emissions.add(max(0, ports.clock.now() - oldestRecord)) }
        }
        if report.truncated > 0 { life.observe(.truncated(letters: report.truncated)) }
        for active in shards {
            guard let offset = report.journalOffsets[active.shard.index] else { continue }
            active.noteCommitted(offset: offset)
            if active.takeTidying() {
                ports.housekeeper.tidy(
                    group: options.group, shard: active.shard.index, genesis: active.shard.genesis.id,
                    keep: options.snapshotsKept, journal: life.journal(of: active.shard.index),
                    offsets: active.journalOffsets)
            }
        }
    }

    /// Commits everything that has been applied and waits for the result. Throws if that takes longer than
    /// `Limits.drainMilliseconds`.
    func drain() throws(WorkerFailure) {
        let until = ports.clock.elapsed() + Limits.drainMilliseconds
        while true {
            life.control.board.tick()
            try takeCommit()
            sealPending()
            if life.committer.isIdle && !holdsWork { return }
            if ports.clock.elapsed() > until {
                throw .transport(
                    .abort("the pending work could not be committed within \(Limits.drainMilliseconds / 1_000) s"))
            }
            source.wait(timeout: 20)
        }
    }

    /// Commits the genesis (batch 0) of each new shard in a separate transaction, before any input is read.
    func commitGeneses(_ new: [ActiveShard]) throws(WorkerFailure) {
        if new.isEmpty { return }
        commit(new) { $0.genesisPart }
        try drain()
        // Another consumer group may have written a genesis to the same journal at the same time. Reading the journal
        // back makes the group that came second refuse to start.
        for active in new {
            _ = try JournalHistory.read(life.journal(of: active.shard.index), of: options.group, life.reader) {
                () throws(TransportFailure) in try life.member.serveWhileBusy()
            }
        }
    }
}
