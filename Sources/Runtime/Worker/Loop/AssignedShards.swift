// The shards of one assignment at work, in rounds: of each, what has arrived is read and at most one slice applied; then what is pending of all of
// them is handed to the committer if it is free, and snapshots go on a little.
import Codec
import Engine
import Model

final class AssignedShards {
    let life: SessionContext
    let options: WorkerOptions
    let ports: WorkerPorts
    let source: any RecordSource
    /// Of the generation in which the shards were dealt out: positions are committed with it, so that the broker refuses them once they belong to
    /// another member.
    let membership: any Membership
    /// In the order of their indexes.
    let shards: [ActiveShard]
    var pace: BatchPace
    /// When the committer was given its last batch, ms.
    var handedOverAt: Int64 = 0
    /// The Kafka timestamp of the oldest record of the batch that is on its way, ms.
    var oldestRecord: Int64?
    /// The machine's clock when its first slice was fixed, ms; nil if it has no record.
    var takenUpAt: Int64?
    private let memory: MemoryToucher
    private var clockWait = Reminder()

    init(_ life: SessionContext, _ membership: any Membership, _ recovered: [RecoveredShard]) {
        self.life = life
        (options, ports, source) = (life.options, life.ports, life.member.source)
        self.membership = membership
        shards = recovered.map { ActiveShard($0, snapshotEvery: life.options.snapshotEvery, clock: life.ports.clock) }
        pace = BatchPace(life.options.bounds)
        memory = MemoryToucher(life.ports.lanes, .background)
    }

    /// False if there was nothing to do.
    func goRound() throws(WorkerFailure) -> Bool {
        try takeCommit()
        var didWork = false
        pace.beginRound()
        for active in shards where try advance(active) { didWork = true }
        if !pace.letsGrow(at: ports.clock.elapsed()) { sealPending() }
        for active in shards {
            continueSnapshot(active)
            memory.touch(aheadOf: active.shard.engine)
        }
        return didWork
    }

    /// Reads and applies a little of one shard; false if there was nothing to do.
    private func advance(_ active: ActiveShard) throws(WorkerFailure) -> Bool {
        let shard = active.shard
        // While a shard redoes batches, `Shard.read` does not bound the bytes that wait. So more is read only when the next slice lacks records.
        if shard.isRedoing {
            if try redo(shard) { return true }
            return try read(shard)
        }
        // Records that cannot be applied now stay in the client, which bounds their bytes.
        guard hasRoom(shard) else { return false }
        if let snapshot = active.snapshot, snapshot.isFull(shard.engine) {
            life.control.board.update { $0.totals.snapshotWaits += 1 }
            return false
        }
        let didRead = try read(shard)
        guard let slice = try nextSlice(active) else { return didRead }
        pace.noteSlice(at: ports.clock.elapsed())
        if slice.installs {
            shard.install(life.current, slice: slice)
        } else {
            let before = shard.pending.records
            shard.apply(slice, headers: source.headers, release: source.release)
            pace.noteRecords(shard.pending.records - before)
        }
        return true
    }

    private func read(_ shard: Shard) throws(WorkerFailure) -> Bool {
        do throws(TransportFailure) { return try shard.read(from: source) } catch { throw .transport(error) }
    }

    /// The bounds of a batch. They matter while the one before commits, or the worker is behind: otherwise a batch is sealed after every round.
    private func hasRoom(_ shard: Shard) -> Bool {
        if shard.pending.slices.count >= options.bounds.slices { return false }
        if pace.isOld(at: ports.clock.elapsed()) { return false }
        var records = 0
        var bytes = 0
        for other in shards where !other.shard.isRedoing {
            records += other.shard.pending.records
            bytes += other.shard.pending.bytes
        }
        return records < options.bounds.records && bytes < options.bounds.effectBytes
    }

    private func nextSlice(_ active: ActiveShard) throws(WorkerFailure) -> Slice? {
        let (shard, reading, current) = (active.shard, ports.clock.now(), life.current)
        if shard.versionDigest != current.digest && shard.engine.isSettled {
            try shard.check(current, life.versions)
            if shard.isInHistory(reading: reading) {
                return shard.leaveHistory(reading: reading, answers: shard.inputs.map { source.end(of: $0.partition) })
            }
            var slice = Slice(version: current.digest, reading: reading, endedAt: nil, ranges: [])
            slice.installs = true
            life.observe(.versionInForce(shard: shard.index, version: current.digest.short))
            return slice
        }
        // Either clock may be wrong, and this one set right at any moment: the shard waits, and no record is rejected for it.
        if !ports.clock.isSteady && shard.isAhead(of: reading) {
            if clockWait.isDue(at: ports.clock.elapsed()) { life.observe(.waitingForClock(shard: shard.index)) }
            return nil
        }
        if let slice = shard.cut(reading: reading, answers: shard.inputs.map { source.end(of: $0.partition) }) {
            return slice
        }
        return active.needsLastBatch ? shard.emptySlice(reading: reading) : nil
    }

    /// False if the records of the next slice are not in hand yet.
    private func redo(_ shard: Shard) throws(WorkerFailure) -> Bool {
        switch shard.redo(life.versions, headers: source.headers, release: source.release) {
        case .waits: return false
        case .applied: return true
        case .differs(let committed, let made):
            throw .defect(
                MismatchReport.keep(expected: committed, made: made, shard, ports.vault, group: options.group))
        case .done:
            life.observe(.live(shard: shard.index, batch: shard.sealed.batch))
            return true
        }
    }
}
