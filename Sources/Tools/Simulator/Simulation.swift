// Runs one seed: a phase with fault injection, a phase without, a graceful shutdown, and the audit.
import CFiber
import Codec
import Model
import Worker

/// The result of one run.
public struct Outcome: Sendable {
    public var seed: UInt64
    /// The violations that were found. It is empty if every invariant held.
    public var problems: [String]
    /// The digest of the trace.
    public var digest: String
    public var statistics: Statistics

    public var passed: Bool { problems.isEmpty }
}

public enum Simulation {
    /// The limits on the steps of a run, and on the time after the last fault in ms. A run that exceeds them has failed
    /// to catch up.
    private static let mostSteps = 600_000
    private static let mostQuietMilliseconds: Int64 = 240_000

    /// Makes the allocator keep freed memory for the next run. Call this before running many seeds.
    public static func keepMemory() { rfmd_keep_memory() }

    /// Runs a seed, and passes each line of the trace to `show`.
    public static func run(_ seed: UInt64, mutation: Mutation? = nil, show: ((String) -> Void)? = nil) -> Outcome {
        var options = Options(seed: seed)
        if mutation?.isOfIntake ?? SourceOptions.areDrawn(seed) {
            options.topics[options.topics.count - 1] = World.outputs.events
            if SeededRandom(seed, 17).one(in: 3) { options.faults.append(.registryAway) }
            if SeededRandom(seed, 18).one(in: 3) { options.faults.append(.replayKilled) }
        }
        mutation?.focus(&options)
        let world = World(options, mutation: mutation, show: show)
        world.trace.note(world.schedule.now, "seed \(seed): \(world.options)")
        if options.hasIntake { world.trace.note(world.schedule.now, "the intake reads \(world.sourceOptions)") }
        let run = Run(world, hasCockpit: mutation?.isOfFollower ?? SimulatedCockpit.isDrawn(seed))
        run.go()
        world.trace.chain()
        var statistics = world.statistics
        statistics.seeds = 1
        statistics.steps = world.schedule.steps
        let outcome = Outcome(
            seed: seed, problems: world.problems, digest: world.trace.digest.description, statistics: statistics)
        run.dispose()
        return outcome
    }

    private final class Run {
        let world: World
        let workload: Workload
        let faults: Faults
        private let cockpit: SimulatedCockpit?
        private let began: Int64
        private static let silentMilliseconds: Int64 = 6_000

        init(_ world: World, hasCockpit: Bool) {
            self.world = world
            began = world.schedule.now
            workload = Workload(world, dice: SeededRandom(world.options.seed, 6))
            faults = Faults(world, dice: SeededRandom(world.options.seed, 7))
            cockpit = hasCockpit ? SimulatedCockpit(world) : nil
        }

        private var schedule: Schedule { world.schedule }

        /// Runs the scheduler until `isDone`, which is polled periodically, returns true. Returns false if a limit is
        /// reached or a violation is reported first.
        private func goOn(until limit: Int64, _ isDone: () -> Bool) -> Bool {
            while schedule.now < limit && schedule.steps < mostSteps && world.problems.isEmpty {
                for _ in 0..<32 where !schedule.step() { return isDone() }
                if isDone() { return true }
            }
            return false
        }

        func go() {
            _ = goOn(until: began + world.options.chaosMilliseconds) { false }
            faults.heal()
            cockpit?.heal()
            let healed = schedule.now
            _ = goOn(until: healed + schedule.dice.int64(0...4_000)) { false }
            workload.stop()
            let limit = healed + mostQuietMilliseconds
            let caughtUp = goOn(until: limit) { faults.hasRefused || !faults.mustRefuse && isCaughtUp }
            if faults.hasRefused { return finish(refused: true) }
            if !caughtUp {
                return report("not caught up \(schedule.now - healed) ms after the last fault: \(standing)")
            }
            guard beSilent(until: limit + 120_000) else { return }
            // After an idle period, recovery must not need any record from the inputs.
            if faults.keepsSnapshots && schedule.dice.one(in: 2) {
                let limit = schedule.now + 240_000
                // A process can recover from a kill only if a snapshot fell due during the idle period.
                if world.options.snapshotEvery > Run.silentMilliseconds || schedule.dice.one(in: 2) {
                    faults.stopUntilInputsAreEmpty()
                    if !goOn(until: limit, { faults.allAreDead }) {
                        return report("no graceful shutdown after an idle period")
                    }
                }
                faults.forgetInputs()
                cockpit?.kill()
                if !goOn(until: limit, { isCaughtUp }) {
                    return report("did not recover after the inputs were emptied following an idle period: \(standing)")
                }
                guard beSilent(until: limit + 120_000) else { return }
            }
            guard isFollowed() else { return }
            let silent = schedule.now
            faults.stopAll()
            if !goOn(until: silent + 120_000, { faults.allAreDead }) {
                return report("no graceful shutdown within \(schedule.now - silent) ms")
            }
            guard isFollowed() else { return }
            finish(refused: false, silent: silent)
        }

        /// Runs an idle period, during which timers must fire without any input. A worker may only now discover that it
        /// was fenced while it was paused, and start a new session. In that case the idle period is repeated. Returns
        /// false if the run has ended.
        private func beSilent(until limit: Int64) -> Bool {
            var began: Int64
            var silences = 0
            repeat {
                silences += 1
                began = schedule.now
                _ = goOn(until: began + world.options.agreement + Run.silentMilliseconds) { false }
                let isStill = goOn(until: limit) { faults.hasRefused || isCaughtUp }
                if faults.hasRefused {
                    finish(refused: true)
                    return false
                }
                if !isStill {
                    report("not caught up after an idle period: \(standing)")
                    return false
                }
            } while world.lastTrouble > began && silences < 4
            return true
        }

        /// Waits for the cockpit to reach the last batch of every journal, unless a snapshot was destroyed. Returns
        /// false if the run has ended.
        private func isFollowed() -> Bool {
            guard let cockpit, world.disk.wipes == 0, world.disk.rotten == 0 else { return true }
            let began = schedule.now
            if goOn(until: began + 120_000, { cockpit.hasSeenAll }) { return true }
            report("the cockpit did not catch up within \(schedule.now - began) ms: \(cockpit.standing)")
            return false
        }

        private func report(_ problem: String) { if world.problems.isEmpty { world.report(problem) } }

        private func finish(refused: Bool, silent: Int64 = .min) {
            world.statistics.milliseconds = schedule.now - began
            if !world.problems.isEmpty { return }
            // Let the brokers write the outstanding transaction markers.
            let until = schedule.now + 10_000
            for process in faults.processes where !process.isDead { process.kill() }
            cockpit?.end()
            while schedule.now < until && schedule.step() {}
            Auditor(
                world, isWhole: !refused, inputs: faults.inputs, silent: silent, sights: cockpit?.sights ?? []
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
            if workload.open > 0 || !faults.allRun { return false }
            return (!faults.inputs.contains(World.outputs.events) || world.hasReadSources)
                && inputs.allSatisfy { log in log.next(from: max(log.start, position(log.partition) ?? 0)) == nil }
        }

        /// Returns the group's committed offset, or the offset in the journal if the committed one has expired.
        private func position(_ partition: TopicPartition) -> Int64? {
            if let position = world.cluster.group.committed[partition] { return position }
            let journal = world.cluster.log(
                TopicPartition(topic: World.outputs.journal, partition: partition.partition))
            guard let last = journal.entries.last(where: { $0.isVisible })?.value, let record = JournalRecord(last)
            else { return nil }
            return record.positions[partition.topic]
        }

        private var standing: String {
            let sources = world.sourcePartitions.map {
                "\($0) \(world.position(ofSource: $0)) of \(world.cluster.log($0).stable)"
            }
            let read = inputs.map {
                "\($0.partition) \(world.cluster.group.committed[$0.partition] ?? -1) of \($0.start)...\($0.stable)/\($0.end)"
            }
            let phases = faults.processes.map {
                "\($0.name) \($0.isDead ? "dead" : $0.workers.map { $0.status.phase.rawValue }.description)"
            }
            return [sources + read, phases].map { $0.joined(separator: ", ") }.joined(separator: "; ")
        }

        /// Unwinds all fibers and breaks the reference cycles.
        func dispose() {
            world.onEnd = { _, _ in }
            world.onDeath = { _ in }
            world.dispose()
        }
    }
}
