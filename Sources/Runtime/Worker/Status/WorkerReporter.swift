// Publishes a worker's status, and aggregates recurring conditions into occasional events.
import Codec
import Engine
import Model

struct WorkerReporter {
    private static let statusMilliseconds: Int64 = 200
    private static let summaryMilliseconds: Int64 = 10_000
    /// How long the worker may wait for an assignment before that is reported, in ms.
    private static let groupMilliseconds: Int64 = 5_000

    private var nextStatusAt: Int64 = 0
    private var nextSummaryAt: Int64 = 0
    private var told = [UInt64](repeating: 0, count: 32)
    private var jump: TrustedClock.Jump?
    private var silence = InputSilence()
    private var withoutGroupSince: Int64?
    private var groupWait = Reminder()
    /// When the current recovery started, in ms, or nil once all shards are processing new records.
    private var recoversSince: Int64?

    mutating func noteRecovery(at now: Int64) { recoversSince = now }

    /// Publishes the status and reports any events that are due. It is called in every loop iteration, but only acts a
    /// few times a second.
    mutating func tell(_ life: WorkerSession) {
        let now = life.context.ports.clock.elapsed()
        guard now >= nextStatusAt else { return }
        nextStatusAt = now + WorkerReporter.statusMilliseconds
        life.context.reader.serve()
        life.context.committer.serve()
        publish(life)
        tellJump(life)
        tellGroupWait(life, now)
        tellSilence(life, now)
        guard now >= nextSummaryAt else { return }
        nextSummaryAt = now + WorkerReporter.summaryMilliseconds
        tellRejected(life)
        tellSkipped(life)
        tellNeeds(life)
    }

    /// Publishes the remaining counts at the end of a session, so that they are not lost.
    mutating func tellLast(_ life: WorkerSession) {
        publish(life)
        tellRejected(life)
        tellNeeds(life)
    }

    private mutating func publish(_ life: WorkerSession) {
        let source = life.context.member.source
        let shards = life.shards.map { active in
            let inputs = active.shard.inputs.lag(source)
            let lag = inputs.records.map { $0 + Int64(active.shard.pending.records) }
            return WorkerStatus.Shard(
                index: active.shard.index, batch: active.committed, clock: active.shard.engine.clock,
                customers: active.shard.engine.customerCount, stateBytes: active.shard.engine.stateBytes,
                lag: lag, waitsSince: lag == 0 ? nil : active.shard.waitsSince, isRedoing: active.shard.isRedoing,
                snapshot: active.lastWritten, unsavedSince: active.unsavedSince,
                inputs: inputs.each,
                tiers: active.shard.engine.customers(on: WorkerStatus.tierLadder),
                deadlines: active.shard.engine.pendingDeadlines)
        }
        var recovery: Int64?
        if let since = recoversSince, case .running = life.stage, !shards.contains(where: \.isRedoing) {
            (recovery, recoversSince) = (life.context.ports.clock.elapsed() - since, nil)
        }
        var deadlines: UInt64 = 0
        var fresh: [String: TopicRecordCounts] = [:]
        var lateness = DurationHistogram(bounds: DurationHistogram.long)
        tellLimits(life)
        for active in life.shards {
            fresh.add(active.shard.counts)
            lateness.add(active.shard.lateness)
            (active.shard.counts, active.shard.lateness) = ([:], DurationHistogram(bounds: DurationHistogram.long))
            deadlines += active.shard.engine.firedDeadlines - active.shard.toldDeadlines
            active.shard.toldDeadlines = active.shard.engine.firedDeadlines
        }
        life.context.control.board.update {
            $0.shards = shards
            $0.topics.add(fresh)
            $0.totals.lateness.add(lateness)
            $0.totals.deadlines += deadlines
            $0.recoveryMilliseconds = recovery ?? $0.recoveryMilliseconds
        }
        for (reason, count) in fresh.total.reasons.enumerated() { told[reason] += count }
    }

    private func tellLimits(_ life: WorkerSession) {
        for reason in RejectionReason.ofTheState {
            var met = life.shards.filter { $0.shard.counts.values.contains { $0.records[reason] > 0 } }.map(
                \.shard.index)
            if met.isEmpty { continue }
            life.context.control.board.update { status in
                met.removeAll { !status.limitsReached.insert(.init(shard: $0, reason: reason)).inserted }
            }
            if !met.isEmpty { life.context.observe(.limitReached(reason, shards: met)) }
        }
    }

    private mutating func tellRejected(_ life: WorkerSession) {
        var reasons: [RejectionReason: UInt64] = [:]
        for reason in RejectionReason.allCases where told[Int(reason.rawValue)] > 0 {
            reasons[reason] = told[Int(reason.rawValue)]
            told[Int(reason.rawValue)] = 0
        }
        if !reasons.isEmpty { life.context.observe(.rejected(reasons)) }
    }

    private func tellSkipped(_ life: WorkerSession) {
        for applier in life.shards.map(\.shard.applier) {
            for (mapping, decoder) in zip(applier.version.mappings, applier.decoders)
            where !decoder.skippedKinds.isEmpty {
                var new = decoder.skippedKinds
                life.context.control.board.update { status in
                    new.removeAll { kind in
                        let told = status.skippedKinds[mapping.topic, default: []]
                        if told.count >= RecordDecoder.mostSkippedKinds || told.contains(kind) { return true }
                        status.skippedKinds[mapping.topic] = told.union([kind])
                        return false
                    }
                }
                if new.isEmpty { continue }
                life.context.observe(
                    .kindsSkipped(topic: mapping.topic, kinds: new.map { String(decoding: $0, as: UTF8.self) }))
            }
        }
    }

    private func tellNeeds(_ life: WorkerSession) {
        for applier in life.shards.map(\.shard.applier) {
            for (mapping, decoder) in zip(applier.version.mappings, applier.decoders) {
                for need in IntakeNeed.allCases where decoder.needs.contains(need) {
                    var isNew = false
                    life.context.control.board.update {
                        isNew = $0.intakeNeeds[mapping.topic, default: []].insert(need).inserted
                    }
                    if isNew { life.context.observe(.needsIntake(topic: mapping.topic, need)) }
                }
            }
        }
    }

    private mutating func tellJump(_ life: WorkerSession) {
        let jump = life.context.ports.clock.jump
        if let jump, self.jump == nil { life.context.observe(.clockJumped(by: jump.by)) }
        self.jump = jump
    }

    private mutating func tellGroupWait(_ life: WorkerSession, _ now: Int64) {
        // Stay quiet while the brokers are unreachable. That explains the missing assignment and has already been
        // reported.
        guard life.stage.isJoining, life.context.control.board.status.connectionProblem == nil else {
            withoutGroupSince = nil
            _ = groupWait.end()
            return
        }
        let since = withoutGroupSince ?? now
        withoutGroupSince = since
        if now - since >= WorkerReporter.groupMilliseconds && groupWait.isDue(at: now) {
            life.context.observe(.waitingForGroup)
        }
    }

    /// Reports inputs whose end offsets are unavailable. The intake's topic is exempt while the intake is running,
    /// because it is normal for it to have no end offset until the intake has caught up with its sources.
    private mutating func tellSilence(_ life: WorkerSession, _ now: Int64) {
        let (source, clock) = (life.context.member.source, life.context.ports.clock)
        let partitions = life.shards.flatMap { $0.shard.inputs.map(\.partition) }.filter { !source.isBeingWritten($0) }
        if let event = silence.event(of: partitions, at: now, reading: clock.now(), end: source.end) {
            life.context.observe(event)
        }
    }
}
