// Publishes a worker's status for other threads, and summarises recurring conditions, such as rejected records, in
// occasional log events.
import Codec
import Engine
import Model
import Threads

struct WorkerReporter {
    private static let statusIntervalMilliseconds: Int64 = 200
    private static let summaryIntervalMilliseconds: Int64 = 10_000
    /// How long the worker may wait for an assignment before the wait is reported, in ms.
    private static let assignmentGraceMilliseconds: Int64 = 5_000

    private var nextStatusAt: Int64 = 0
    private var nextSummaryAt: Int64 = 0
    private var unreportedRejections = [UInt64](repeating: 0, count: 32)
    private var jump: TrustedClock.Jump?
    private var unresponsiveInputDetector = UnresponsiveInputDetector()
    private var joiningSince: Int64?
    private var groupReminder = Reminder()
    /// When the current recovery started, in ms, or nil once all shards are processing new records. A shard is the
    /// customer state of one partition.
    private var recoveryStartedAt: Int64?

    mutating func noteRecovery(at now: Int64, _ options: WorkerOptions) {
        recoveryStartedAt = now
        // The daemon must learn of a wait for the first fit together with the end of the recovery.
        if options.firstFitPatience != nil { nextStatusAt = 0 }
    }

    /// Publishes the status and reports any events that are due. It is called on every loop iteration, but only acts a
    /// few times a second.
    mutating func report(_ session: WorkerSession) {
        let now = session.context.ports.clock.elapsed()
        guard now >= nextStatusAt else { return }
        nextStatusAt = now + WorkerReporter.statusIntervalMilliseconds
        session.context.reader.serveCallbacks()
        session.context.committer.serveCallbacks()
        publish(session)
        reportClockJump(session)
        reportGroupWait(session, now)
        reportUnresponsiveInputs(session, now)
        guard now >= nextSummaryAt else { return }
        nextSummaryAt = now + WorkerReporter.summaryIntervalMilliseconds
        reportRejected(session)
        reportSkipped(session)
        reportInputsRequiringIntake(session)
    }

    /// Publishes the remaining counts before the worker stops or starts over, so that they are not lost.
    mutating func reportFinal(_ session: WorkerSession) {
        publish(session)
        reportRejected(session)
        reportInputsRequiringIntake(session)
    }

    private mutating func publish(_ session: WorkerSession) {
        let source = session.context.member.source
        let shards = session.shards.map { active in
            let inputs = active.shard.inputs.lag(source)
            let lag = inputs.records.map { $0 + Int64(active.shard.pending.records) }
            return WorkerStatus.Shard(
                index: active.shard.index, batch: active.committedBatch, clock: active.shard.engine.clock,
                customers: active.shard.engine.customerCount, stateBytes: active.shard.engine.stateBytes,
                lag: lag, waitingSince: lag == 0 ? nil : active.shard.oldestPendingTimestamp,
                isReplaying: active.shard.isReplaying,
                snapshot: active.lastWrittenSnapshot, unsavedSince: active.unsavedSince,
                inputs: inputs.partitions,
                tiers: active.shard.engine.customers(on: WorkerStatus.tierLadder),
                deadlines: active.shard.engine.pendingDeadlines, visitors: active.shard.engine.visitorCount,
                droppedVisits: active.shard.engine.droppedVisits, isCatchingUp: active.shard.engine.isCatchingUp,
                isAwaitingImport: active.shard.engine.isAwaitingImport,
                ordersKnownUntil: active.shard.engine.ordersKnownUntil,
                awaitsFirstFit: active.firstFitWait(session.context) != nil, tails: active.shard.tails,
                emitFrom: active.shard.engine.emitFrom, createdAt: active.shard.genesis.createdAt,
                rulesNumber: session.context.targets.number(of: active.shard.versionDigest))
        }
        var recovery: Int64?
        if let since = recoveryStartedAt, case .running = session.stage, !shards.contains(where: \.isReplaying) {
            (recovery, recoveryStartedAt) = (session.context.ports.clock.elapsed() - since, nil)
        }
        var deadlines: UInt64 = 0
        var dropped: UInt64 = 0
        var lateOrders: UInt64 = 0
        var newCounts: [String: TopicRecordCounts] = [:]
        var lateness = DurationHistogram(bounds: DurationHistogram.long)
        reportLimits(session)
        for active in session.shards {
            newCounts.add(active.shard.counts)
            lateness.add(active.shard.lateness)
            (active.shard.counts, active.shard.lateness) = ([:], DurationHistogram(bounds: DurationHistogram.long))
            deadlines += active.shard.engine.firedDeadlines - active.shard.reportedDeadlines
            active.shard.reportedDeadlines = active.shard.engine.firedDeadlines
            dropped += exchange(&active.shard.droppedPortraitValues, with: 0)
            lateOrders += exchange(&active.shard.lateOrders, with: 0)
        }
        session.context.control.statusStore.update {
            $0.shards = shards
            $0.topics.add(newCounts)
            $0.totals.lateness.add(lateness)
            $0.totals.deadlines += deadlines
            $0.totals.droppedPortraitValues += dropped
            $0.totals.lateOrders += lateOrders
            $0.recoveryMilliseconds = recovery ?? $0.recoveryMilliseconds
        }
        for (reason, count) in newCounts.total.reasons.enumerated() { unreportedRejections[reason] += count }
    }

    private func reportLimits(_ session: WorkerSession) {
        for reason in RejectionReason.shardLimits {
            var affected = session.shards.filter { $0.shard.counts.values.contains { $0.records[reason] > 0 } }.map(
                \.shard.index)
            if affected.isEmpty { continue }
            session.context.control.statusStore.update { status in
                affected.removeAll { !status.limitsReached.insert(.init(shard: $0, reason: reason)).inserted }
            }
            if !affected.isEmpty { session.context.observe(.limitReached(reason, shards: affected)) }
        }
    }

    private mutating func reportRejected(_ session: WorkerSession) {
        var reasons: [RejectionReason: UInt64] = [:]
        for reason in RejectionReason.allCases where unreportedRejections[Int(reason.rawValue)] > 0 {
            reasons[reason] = unreportedRejections[Int(reason.rawValue)]
            unreportedRejections[Int(reason.rawValue)] = 0
        }
        if !reasons.isEmpty { session.context.observe(.rejected(reasons)) }
    }

    private func reportSkipped(_ session: WorkerSession) {
        for applier in session.shards.map(\.shard.applier) {
            for (mapping, decoder) in zip(applier.version.mappings, applier.decoders)
            where !decoder.skippedKinds.isEmpty {
                var new = decoder.skippedKinds
                session.context.control.statusStore.update { status in
                    new.removeAll { kind in
                        let reported = status.skippedKinds[mapping.topic, default: []]
                        if reported.count >= RecordDecoder.maxSkippedKinds || reported.contains(kind) { return true }
                        status.skippedKinds[mapping.topic] = reported.union([kind])
                        return false
                    }
                }
                if new.isEmpty { continue }
                session.context.observe(
                    .kindsSkipped(topic: mapping.topic, kinds: new.map { String(decoding: $0, as: UTF8.self) }))
            }
        }
    }

    private func reportInputsRequiringIntake(_ session: WorkerSession) {
        for applier in session.shards.map(\.shard.applier) {
            for (mapping, decoder) in zip(applier.version.mappings, applier.decoders) {
                for need in IntakeReason.allCases where decoder.intakeNeeds.contains(need) {
                    var isNew = false
                    session.context.control.statusStore.update {
                        isNew = $0.intakeNeeds[mapping.topic, default: []].insert(need).inserted
                    }
                    if isNew { session.context.observe(.needsIntake(topic: mapping.topic, need)) }
                }
            }
        }
    }

    private mutating func reportClockJump(_ session: WorkerSession) {
        let jump = session.context.ports.clock.jump
        if let jump, self.jump == nil { session.context.observe(.clockJumped(by: jump.by)) }
        self.jump = jump
    }

    private mutating func reportGroupWait(_ session: WorkerSession, _ now: Int64) {
        // Do not report the wait while the brokers are unreachable. The outage explains the missing assignment and has
        // already been reported.
        guard session.stage.isJoining, session.context.control.statusStore.status.connectionProblem == nil else {
            joiningSince = nil
            _ = groupReminder.end()
            return
        }
        let since = joiningSince ?? now
        joiningSince = since
        if now - since >= WorkerReporter.assignmentGraceMilliseconds && groupReminder.isDue(at: now) {
            session.context.observe(.waitingForGroup)
        }
    }

    /// Reports inputs whose end offsets are unavailable. The output topic of the intake, rfmd's repartitioning stage,
    /// is exempt while the intake is running. That topic normally has no end offset until the intake has caught up with
    /// its sources.
    private mutating func reportUnresponsiveInputs(_ session: WorkerSession, _ now: Int64) {
        let (source, clock) = (session.context.member.source, session.context.ports.clock)
        let partitions = session.shards.flatMap { $0.shard.inputs.map(\.partition) }.filter {
            !source.isBeingWritten($0)
        }
        if let event = unresponsiveInputDetector.event(
            of: partitions, at: now, wallTime: clock.now(), endOffset: source.endOffset)
        {
            session.context.observe(event)
        }
    }
}
