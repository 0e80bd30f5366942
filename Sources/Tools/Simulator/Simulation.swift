// Runs the deterministic simulation of rfmd for one random seed: a fault injection phase, a fault-free phase, a
// graceful shutdown, and invariant checks. Some runs include a cockpit, the query process that replicates the daemon's
// state by replaying its journal of committed batches.
import CFiber
import Codec
import Model
import SnapshotStore
import Worker

/// The result of one run.
public struct Outcome: Sendable {
    public var seed: UInt64
    /// The violations that were found. It is empty if every invariant held.
    public var violations: [String]
    /// The digest of the trace.
    public var digest: String
    public var statistics: Statistics

    public var passed: Bool { violations.isEmpty }
}

public enum Simulation {
    /// A run fails if it takes more than this many steps in total, or if it has not caught up `maxCatchUpMilliseconds`
    /// after the last fault.
    private static let maxSteps = 600_000
    private static let maxCatchUpMilliseconds: Int64 = 240_000

    /// Makes the allocator keep freed memory for the next run. Call this before running many seeds.
    public static func keepMemory() { rfmd_keep_memory() }

    /// Runs a seed, and passes each line of the trace to `printTraceLine`.
    public static func run(_ seed: UInt64, mutation: Mutation? = nil, printTraceLine: ((String) -> Void)? = nil)
        -> Outcome
    {
        var options = Options(seed: seed)
        options.hasIdentity = mutation?.needsIdentity ?? IdentityWorkload.isEnabled(seed)
        if options.hasIdentity { (options.topics, options.variesInputs) = ([World.outputs.events], false) }
        let hasIntake = mutation?.needsIntake ?? SourceOptions.isEnabled(seed)
        if hasIntake || options.hasIdentity {
            options.topics[options.topics.count - 1] = World.outputs.events
            if SeededRandom(seed, 17).one(in: 3) { options.faults.append(.registryDown) }
            if SeededRandom(seed, 18).one(in: 3) { options.faults.append(.replayKilled) }
        }
        options.hasFits = mutation?.needsFits ?? FitPublisher.isEnabled(seed)
        options.hasEdits = mutation == nil && EditPublisher.isEnabled(seed)
        options.hasPortraits = mutation == nil && SimulatedPortraits.isEnabled(seed)
        options.hasVisitors = mutation == nil && !options.hasIdentity && SeededRandom(seed, 61).one(in: 4)
        if mutation?.needsRestore ?? RestoreDrill.isEnabled(seed) { RestoreDrill.adapt(&options) }
        options.waitsForOrders =
            hasIntake && options.hasPortraits && !options.hasIdentity && !options.hasRestores
            && SeededRandom(seed, 83).chance(70)
        if mutation == nil { options.profileRules = ProfileAudit.rules(of: seed) }
        mutation?.bias(&options)
        if mutation?.needsUndo ?? RestoreDrill.undoesImport(seed) { RestoreDrill.adaptForUndo(&options) }
        if mutation?.needsOwnFits ?? OwnFits.isEnabled(options) { OwnFits.adapt(&options) }
        if mutation?.needsCopies ?? CopyOptions.isEnabled(seed) { CopyOptions.adapt(&options) }
        if mutation.map({ $0 == .shardGoesBack }) ?? RuleFiles.isEnabled(options) { RuleFiles.adapt(&options) }
        let world = World(options, mutation: mutation, printTraceLine: printTraceLine)
        world.trace.record(world.scheduler.now, "seed \(seed): \(world.options)")
        if options.hasIntake { world.trace.record(world.scheduler.now, "the intake reads \(world.sourceOptions)") }
        let run = Run(world, hasCockpit: mutation?.needsFollower ?? SimulatedCockpit.isEnabled(seed))
        run.execute()
        world.trace.updateDigest()
        var statistics = world.statistics
        statistics.seeds = 1
        statistics.steps = world.scheduler.steps
        let outcome = Outcome(
            seed: seed, violations: world.violations, digest: world.trace.digest.description, statistics: statistics)
        run.dispose()
        return outcome
    }

    private final class Run {
        let world: World
        let workload: Workload
        let faults: FaultInjector
        private let cockpit: SimulatedCockpit?
        private lazy var drill = RestoreDrill(world, faults) { [unowned self] in
            runScheduler(until: scheduler.now + $0, $1)
        }
        private let startedAt: Int64
        private var stepLimit = maxSteps
        private static let idleMilliseconds: Int64 = 6_000

        init(_ world: World, hasCockpit: Bool) {
            self.world = world
            startedAt = world.scheduler.now
            workload = Workload(world, random: SeededRandom(world.options.seed, 6))
            faults = FaultInjector(world, random: SeededRandom(world.options.seed, 7))
            cockpit = hasCockpit ? SimulatedCockpit(world) : nil
        }

        private var scheduler: Scheduler { world.scheduler }

        /// Runs the scheduler, polling `isDone` periodically, until it returns true. Returns false if a limit is
        /// reached or a violation is reported first.
        private func runScheduler(until limit: Int64, _ isDone: () -> Bool) -> Bool {
            while scheduler.now < limit && scheduler.steps < stepLimit && world.violations.isEmpty {
                for _ in 0..<32 where !scheduler.step() { return isDone() }
                if isDone() { return true }
            }
            return false
        }

        func execute() {
            do { if world.options.hasRestores { try drill.execute(cockpit) } } catch { return report(error.text) }
            _ = runScheduler(until: startedAt + world.options.chaosMilliseconds) { false }
            faults.heal()
            cockpit?.heal()
            world.fitPublisher.stop()
            world.editPublisher.stop()
            let healedAt = scheduler.now
            _ = runScheduler(until: healedAt + scheduler.random.int64(0...4_000)) { false }
            workload.stop()
            let limit = healedAt + maxCatchUpMilliseconds
            let caughtUp = runScheduler(until: limit) {
                faults.hasRefusedToStart || !faults.mustRefuseToStart && isCaughtUp
            }
            if faults.hasRefusedToStart { return finish(refused: true) }
            if !caughtUp {
                return report("not caught up \(scheduler.now - healedAt) ms after the last fault: \(progressSummary)")
            }
            guard runIdlePeriod(until: limit + 120_000) else { return }
            // After an idle period, recovery must not need any record from the inputs.
            if faults.keepsSnapshots && scheduler.random.one(in: 2) {
                // A shard that has just moved may have replayed throughout that period.
                if faults.isAnyShardReplaying {
                    guard runScheduler(until: scheduler.now + 120_000, { !faults.isAnyShardReplaying }) else {
                        return report("a replay did not end: \(progressSummary)")
                    }
                    guard runIdlePeriod(until: scheduler.now + 120_000) else { return }
                }
                let limit = scheduler.now + 240_000
                // Once the inputs are empty, recovery needs a snapshot of the final state. If no snapshot or copy
                // fell due during the idle period, the processes must stop gracefully, which writes one.
                let saving = world.options.snapshotEvery + 2 * (world.options.copies?.schedule.interval ?? 0)
                if saving > Run.idleMilliseconds || scheduler.random.one(in: 2) {
                    faults.stopUntilInputsAreEmpty()
                    if !runScheduler(until: limit, { faults.allAreDead }) {
                        return report("no graceful shutdown after an idle period")
                    }
                }
                faults.emptyInputs()
                cockpit?.kill()
                if !runScheduler(until: limit, { isCaughtUp }) {
                    return report(
                        "did not recover after the inputs were emptied following an idle period: \(progressSummary)")
                }
                guard runIdlePeriod(until: limit + 120_000) else { return }
            }
            guard waitForCockpit() else { return }
            let idleEndedAt = scheduler.now
            faults.stopAll()
            if !runScheduler(until: idleEndedAt + 120_000, { faults.allAreDead }) {
                return report("no graceful shutdown within \(scheduler.now - idleEndedAt) ms")
            }
            guard waitForCockpit() else { return }
            finish(refused: false, idleEndedAt: idleEndedAt)
        }

        /// Runs an idle period, during which timers must fire without any input. A worker that was fenced while paused
        /// may not find out until now, and then starts a new session. In that case the idle period is repeated. Returns
        /// false if the run has ended.
        private func runIdlePeriod(until limit: Int64) -> Bool {
            var startedAt: Int64
            var idlePeriods = 0
            repeat {
                idlePeriods += 1
                startedAt = scheduler.now
                _ = runScheduler(until: startedAt + world.options.agreement + Run.idleMilliseconds) { false }
                let hasSettled = runScheduler(until: limit) { faults.hasRefusedToStart || isCaughtUp }
                if faults.hasRefusedToStart {
                    finish(refused: true)
                    return false
                }
                if !hasSettled {
                    report("not caught up after an idle period: \(progressSummary)")
                    return false
                }
            } while world.lastDisruption > startedAt && idlePeriods < 4
            return true
        }

        /// Waits for the cockpit to reach the last batch of every journal. It does not wait if a snapshot was
        /// destroyed, because the cockpit may then be unable to catch up. Returns false if the run has ended.
        private func waitForCockpit() -> Bool {
            let isDamaged = world.options.copies == nil && world.disk.wipes + world.disk.flippedBits > 0
            guard let cockpit, !world.waives(.damagedSnapshot, if: isDamaged) else { return true }
            let startedAt = scheduler.now
            // If retention has deleted records after the newest copy, a cockpit on another machine needs the next one.
            let hasRetention = world.options.faults.contains { $0 == .retention || $0 == .unreadDeleted }
            let untilNextCopy = hasRetention ? world.options.copies?.schedule.interval ?? 0 : 0
            // Idle processes take less than one step for each ms.
            stepLimit += Int(untilNextCopy)
            let patience = 120_000 + untilNextCopy
            if runScheduler(until: startedAt + patience, { cockpit.hasCaughtUp }) { return true }
            report("the cockpit did not catch up within \(scheduler.now - startedAt) ms: \(cockpit.progressSummary)")
            return false
        }

        private func report(_ violation: String) { if world.violations.isEmpty { world.report(violation) } }

        private func finish(refused: Bool, idleEndedAt: Int64 = .min) {
            world.statistics.milliseconds = scheduler.now - startedAt
            if !world.violations.isEmpty { return }
            world.waives(.refusedStart, if: refused)
            // Let the brokers write the outstanding transaction markers.
            let until = scheduler.now + 10_000
            for process in faults.processes where !process.isDead { process.kill() }
            cockpit?.end()
            while scheduler.now < until && scheduler.step() {}
            if world.options.hasRestores {
                do { try drill.audit(isComplete: !refused) } catch { report(error.text) }
                return
            }
            Auditor(
                world, isComplete: !refused, rules: faults.currentRules, idleEndedAt: idleEndedAt,
                observations: cockpit?.observations ?? []
            ).run()
        }

        private var inputs: [PartitionLog] {
            faults.inputs.flatMap { topic in
                (0..<world.options.shards).map { world.cluster.log(TopicPartition(topic: topic, partition: $0)) }
            }
        }

        /// True if all processes are running and have recovered, and every committed record has been consumed and its
        /// offset committed.
        private var isCaughtUp: Bool {
            if workload.openTransactions > 0 || !faults.allAreRunning { return false }
            return (!faults.inputs.contains(World.outputs.events) || world.hasReadSources)
                && inputs.allSatisfy { log in
                    log.nextCommittedOffset(from: max(log.start, committedOffset(log.partition) ?? 0)) == nil
                } && world.openMergeCount == 0 && (!world.options.hasProfiles || ProfileAudit(world: world).isRepaired)
        }

        /// Returns the group's committed offset, or, if that has expired, the offset in the journal.
        private func committedOffset(_ partition: TopicPartition) -> Int64? {
            if let committedOffset = world.cluster.group.committed[partition] { return committedOffset }
            let journal = world.cluster.log(
                TopicPartition(topic: World.outputs.journal, partition: partition.partition))
            guard let last = journal.entries.last(where: { $0.isVisible })?.value, let record = JournalRecord(last)
            else { return nil }
            return record.offsets[partition.topic]
        }

        private var progressSummary: String {
            let sources = (world.sourcePartitions + world.relayPartitions).map {
                "\($0) \(world.committedOffset(ofSource: $0)) of \(world.cluster.log($0).lastStableOffset)"
            }
            let read = inputs.map {
                "\($0.partition) \(world.cluster.group.committed[$0.partition] ?? -1) of \($0.start)...\($0.lastStableOffset)/\($0.end)"
            }
            let phases = faults.processes.map {
                "\($0.name) \($0.isDead ? "dead" : $0.workers.map { $0.status.phase.rawValue }.description)"
            }
            let merges = world.openMergeCount > 0 ? "; \(world.openMergeCount) merges are still open" : ""
            return [sources + read, phases].map { $0.joined(separator: ", ") }.joined(separator: "; ") + merges
        }

        /// Unwinds all fibers and breaks the reference cycles.
        func dispose() {
            world.onEnd = { _, _ in }
            world.onDeath = { _ in }
            world.dispose()
        }
    }
}
