// Simulates the cockpit, the process behind rfmd's web UI, and queries it continuously. Its followers keep read-only
// replicas of the shards (the customer state of each partition) by replaying the daemon's journal of committed batches.
// Like the other processes, the cockpit is killed, paused and cut off from the brokers.
import Codec
import Engine
import Model
import Rules
import SnapshotStore
import Worker

/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedCockpit: @unchecked Sendable {
    /// The state of a followed shard at the time of a query.
    struct ShardObservation {
        var shard: Int32
        /// The hash of the journal up to the last batch that the follower had applied.
        var chain: Digest
        /// The digest of the shard's state.
        var state: Digest
        /// The time as of which the query was evaluated, or nil while the shard has no customers.
        var asOf: Int64?
    }

    private let world: World
    private let random: SeededRandom
    private var process: SimulatedProcess?
    private var startCount = 0
    private var isHealed = false
    private var hasEnded = false
    var isStopped = false { didSet { kill() } }
    private(set) var observations: [ShardObservation] = []
    /// The rule sets that a what-if query may evaluate on all customers.
    private let rules: [Ruleset]

    /// Returns true if this seed's run has a cockpit, which is the case for one seed in three. The random stream number
    /// was chosen so that regression seeds that found a bug without a cockpit still run without one
    /// (Tests/SimulatorTests/SeedTests.swift).
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 48).one(in: 3) }

    init(_ world: World) {
        self.world = world
        random = SeededRandom(world.options.seed, 49)
        rules = world.versions.compactMap { try? $0.ruleset() }
        scheduleNextAction(after: random.int64(0...world.options.chaosMilliseconds / 2))
    }

    // MARK: Fault injection

    private func scheduleNextAction(after milliseconds: Int64) {
        world.scheduler.after(milliseconds) { [unowned self] in
            if hasEnded { return }
            if !isStopped { performAction() }
            scheduleNextAction(after: random.int64(20...(isHealed ? 200 : 800)))
        }
    }

    private func performAction() {
        guard let process, !process.isDead else { return start() }
        let milliseconds = random.delay(6_000)
        switch isHealed ? 99 : random.int(0...99) {
        case 0..<4: kill()
        case 4..<7: process.crashPointsLeft = random.int(0...300)
        case 7..<10:
            process.pause()
            world.scheduler.after(milliseconds) { if !process.isDead { process.resume() } }
        case 10..<13:
            process.isCutOff = true
            world.scheduler.after(milliseconds) { process.isCutOff = false }
        default:
            for follower in process.followers {
                follower.queryShards { [self, unowned follower] in
                    checkStatus(of: follower, describes: $0)
                    recordObservation($0, process.name)
                } finally: { _ in
                }
            }
        }
    }

    private func start() {
        startCount += 1
        let process = SimulatedProcess(
            world, name: "cockpit#\(startCount)", instance: "cockpit", version: 0, rebuilds: false,
            skew: random.int64(-50...50))
        self.process = process
        if !isHealed && random.one(in: 3) {
            process.crashPointsLeft = random.int(0...random.pick([100, 1_000, 6_000]))
        }
        process.follow(random) { [self] in handle($0, from: process.name) }
    }

    func kill() { process?.kill() }

    /// Stops injecting faults into the cockpit, and repairs those that are still active.
    func heal() {
        isHealed = true
        process?.crashPointsLeft = nil
        process?.isCutOff = false
        if process?.isPaused == true { process?.resume() }
    }

    /// Kills the cockpit for good at the end of the run.
    func end() {
        hasEnded = true
        kill()
    }

    private func handle(_ event: FollowerEvent, from name: String) {
        world.trace.record(world.scheduler.now, "\(name): \(event)")
        switch event {
        case .unavailable: world.statistics.droppedShards += 1
        case .mismatch(_, let reason): world.report("the follower: \(reason)")
        case .following, .snapshotUnusable, .connection: break
        }
    }

    // MARK: Queries

    private func checkStatus(of follower: Follower, describes shard: ShardView) {
        let status = follower.status.shards.first { $0.index == shard.index }
        if status?.problem == nil && status?.batch == shard.batch { return }
        world.report("the follower's status of shard \(shard.index) is older than its answer to a query")
    }

    private func recordObservation(_ shard: ShardView, _ name: String) {
        guard let chain = shard.chain else { preconditionFailure("a followed shard must have a chain digest") }
        world.statistics.followerQueries += 1
        let ahead = (shard.asOf ?? 0) - (shard.engine.clock ?? 0)
        world.trace.record(
            world.scheduler.now,
            "\(name): shard \(shard.index) is queried at \(chain.short), \(ahead) ms after its clock")
        runQueries(shard)
        if world.mutation == .queryMovesClock {
            shard.engine.finishSlice(advancingTo: shard.engine.clock.map { $0 + 1_000 })
        }
        observations.append(
            ShardObservation(shard: shard.index, chain: chain, state: shard.engine.stateDigest(), asOf: shard.asOf))
        if let asOf = shard.asOf, asOf > shard.engine.clock ?? .max, shard.engine.hasDue(at: asOf) {
            world.report(
                "the follower served a query as of \(asOf), but timers of shard \(shard.index) were due by then")
        }
    }

    /// Reads a sample of the customers in the ways that the web UI's queries do, with either the current rules or
    /// another rule set.
    private func runQueries(_ shard: ShardView) {
        let asOf = shard.asOf ?? 0
        var reader = CustomerReader(shard.engine, Query(against: random.pick([shard.engine.rules] + rules)), at: asOf)
        if reader.refusal != nil {
            reader = CustomerReader(shard.engine, Query(against: shard.engine.rules), at: asOf)
        }
        for ordinal in 0..<reader.customerCount where random.one(in: 4) {
            reader.withCustomer(ordinal) { _ in }
            for ladder in reader.query.rules.ladders.indices {
                _ = reader.nextRungChange(of: ordinal, on: ladder, before: asOf + 10 * CivilTime.millisecondsPerDay)
            }
            _ = (reader.orders(of: ordinal), reader.raiseTimes(of: ordinal), reader.change(of: ordinal))
            let singleCustomer = shard.engine.isolatedCopy(ordinal)
            for _ in 0..<4 where singleCustomer.advanceToNextChange(before: .max) {}
        }
    }

    /// True if the last batch of every journal has been observed.
    var hasCaughtUp: Bool {
        (0..<world.options.shards).allSatisfy { shard in
            let journal = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: shard))
            guard let value = journal.entries.last(where: \.isVisible)?.value else { return true }
            return JournalRecord(value)?.chain == observations.last { $0.shard == shard }?.chain
        }
    }

    /// The progress of each followed shard, for use in a violation message.
    var progressSummary: String {
        guard let process, !process.isDead else { return "its process is dead" }
        return process.followers.flatMap(\.status.shards).map {
            "shard \($0.index): \($0.problem ?? "batch \($0.batch)")"
        }.joined(separator: "; ")
    }
}

extension SimulatedProcess {
    /// Starts following the daemon, as `rfmd cockpit` does.
    func follow(_ random: SeededRandom, observe: @escaping @Sendable (FollowerEvent) -> Void) {
        let (world, process) = (world, self)
        if world.options.hasIntake { watermarkReader = SimulatedWatermarkReader(world, self) }
        let executors = SimulatedExecutorFactory(world: world, process: self)
        let disk: SimulatedDisk = world.disk
        var calls = disk.calls(self)
        calls.unlink = { _ in preconditionFailure("a follower must not delete snapshots") }
        let storage: FileSnapshotStorage
        do throws(SnapshotFailure) {
            storage = try FileSnapshotStorage(
                following: SimulatedDisk.folder, diagnosticsFolder: SimulatedDisk.folder, calls: calls,
                executors: executors)
        } catch { preconditionFailure("the simulated folder cannot be used: \(error.text)") }
        let threads = min(Int32(random.int(1...2)), world.options.shards)
        followers = (0..<threads).map { number in
            var options = FollowerOptions(
                number: Int(number),
                shards: stride(from: number, to: world.options.shards, by: Int(threads)).map { $0 },
                group: World.group, topics: World.outputs)
            options.bounds = world.options.bounds
            options.bounds.maxBufferedBytes = random.pick([300, 64 << 10])
            var ports = FollowerPorts(
                source: { () throws(TransportFailure) in try process.makeSourceWithoutGroup() },
                reader: { () throws(TransportFailure) in SimulatedReader(world, process) }, executors: executors,
                storage: storage, clock: clock, observe: observe)
            ports.copies = copies
            return Follower(options, ports)
        }
        for follower in followers {
            world.scheduler.start("\(name) follower \(follower.options.number)", self) { follower.run() }
        }
    }
}
