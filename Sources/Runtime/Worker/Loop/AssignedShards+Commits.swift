// How what the shards have applied is committed, batch by batch.
import Codec
import Model

extension AssignedShards {
    /// Something was applied and not handed over.
    var holdsWork: Bool { shards.contains { !$0.shard.isRedoing && !$0.shard.pending.isEmpty } }

    /// Hands the pending batch over if the committer is free.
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

    /// `part` makes what is to be committed of each shard.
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

    /// Learns that the batch in flight is committed, if it is.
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

    /// Commits everything in hand. Gives up after `Limits.drainMilliseconds`.
    func drain() throws(WorkerFailure) {
        let until = ports.clock.elapsed() + Limits.drainMilliseconds
        while true {
            life.control.board.tick()
            try takeCommit()
            sealPending()
            if life.committer.isIdle && !holdsWork { return }
            if ports.clock.elapsed() > until {
                throw .transport(
                    .abort("what is in hand could not be committed in \(Limits.drainMilliseconds / 1_000) s"))
            }
            source.wait(timeout: 20)
        }
    }

    /// Batch 0 of each new shard, committed by itself before anything is read.
    func commitGeneses(_ new: [ActiveShard]) throws(WorkerFailure) {
        if new.isEmpty { return }
        commit(new) { $0.genesisPart }
        try drain()
        // Another group may have begun in the same journal at the same time: it is refused to whoever came second.
        for active in new {
            _ = try JournalHistory.read(life.journal(of: active.shard.index), of: options.group, life.reader) {
                () throws(TransportFailure) in try life.member.serveWhileBusy()
            }
        }
    }
}
