// The simulated cockpit: a process that follows the daemon and is queried continuously. Like the other processes, it is
// killed, paused and cut off from the brokers.
import Codec
import Engine
import Model
import Rules
import SnapshotStore
import Worker

/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedCockpit: @unchecked Sendable {
    /// The state of a followed shard at the time of a query.
    struct Sight {
        var shard: Int32
        /// The chain digest of the last batch that the follower had applied.
        var chain: Digest
        /// The digest of the shard's state.
        var state: Digest
        /// The time for which the query was evaluated, or nil before the first customer.
        var instant: Int64?
    }

    private let world: World
    private let dice: SeededRandom
    private var process: SimulatedProcess?
    private var started = 0
    private var isSound = false
    private var hasEnded = false
    private(set) var sights: [Sight] = []
    /// The rule sets that the page may try out on all customers.
    private let rules: [Ruleset]

    /// Returns true for the third of all seeds that have a cockpit. The stream number is chosen to exclude the
    /// regression seeds that found a bug without a cockpit (Tests/SimulatorTests/SeedTests.swift).
    static func isDrawn(_ seed: UInt64) -> Bool { SeededRandom(seed, 48).one(in: 3) }

    init(_ world: World) {
        self.world = world
        dice = SeededRandom(world.options.seed, 49)
        rules = world.versions.compactMap { try? $0.ruleset() }
        next(after: dice.int64(0...world.options.chaosMilliseconds / 2))
    }

    // MARK: Fault injection

    private func next(after milliseconds: Int64) {
        world.schedule.after(milliseconds) { [unowned self] in
            if hasEnded { return }
            goOn()
            next(after: dice.int64(20...(isSound ? 200 : 800)))
        }
    }

    private func goOn() {
        guard let process, !process.isDead else { return start() }
        let milliseconds = dice.delay(6_000)
        switch isSound ? 99 : dice.int(0...99) {
        case 0..<4: kill()
        case 4..<7: process.pointsLeft = dice.int(0...300)
        case 7..<10:
            process.pause()
            world.schedule.after(milliseconds) { if !process.isDead { process.goOn() } }
        case 10..<13:
            process.isCutOff = true
            world.schedule.after(milliseconds) { process.isCutOff = false }
        default:
            for follower in process.followers { follower.ask({ [self] in look($0, process.name) }, finally: { _ in }) }
        }
    }

    private func start() {
        started += 1
        let process = SimulatedProcess(
            world, name: "cockpit#\(started)", instance: "cockpit", version: 0, rebuilds: false,
            skew: dice.int64(-50...50))
        self.process = process
        if !isSound && dice.one(in: 3) { process.pointsLeft = dice.int(0...dice.pick([100, 1_000, 6_000])) }
        process.follow(dice) { [self] in hear($0, from: process.name) }
    }

    func kill() { process?.kill() }

    /// Stops injecting faults into the cockpit, and repairs those that are still active.
    func heal() {
        isSound = true
        process?.pointsLeft = nil
        process?.isCutOff = false
        if process?.isPaused == true { process?.goOn() }
    }

    /// Kills the cockpit for good at the end of the run.
    func end() {
        hasEnded = true
        kill()
    }

    private func hear(_ event: FollowerEvent, from name: String) {
        world.trace.note(world.schedule.now, "\(name): \(event)")
        switch event {
        case .away: world.statistics.letGo += 1
        case .differs(_, let reason): world.report("the follower: \(reason)")
        case .follows, .snapshotUnusable, .connection: break
        }
    }

    // MARK: Queries

    private func look(_ shard: AskedShard, _ name: String) {
        guard let chain = shard.chain else { preconditionFailure("a followed shard must have a chain digest") }
        world.statistics.asked += 1
        let ahead = (shard.instant ?? 0) - (shard.engine.clock ?? 0)
        world.trace.note(
            world.schedule.now,
            "\(name): shard \(shard.index) is queried at \(chain.short), \(ahead) ms after its clock")
        ask(shard)
        if world.mutation == .answerMovesClock {
            shard.engine.finishSlice(advancingTo: shard.engine.clock.map { $0 + 1_000 })
        }
        sights.append(
            Sight(shard: shard.index, chain: chain, state: shard.engine.stateDigest(), instant: shard.instant))
        if let instant = shard.instant, instant > shard.engine.clock ?? .max, shard.engine.hasDue(at: instant) {
            world.report(
                "the follower served a query as of \(instant), but timers of shard \(shard.index) were due by then")
        }
    }

    /// Runs all of the page's queries on a sample of the customers, with either the current rules or another rule set.
    private func ask(_ shard: AskedShard) {
        let instant = shard.instant ?? 0
        var reader = CustomerReader(shard.engine, Query(to: dice.pick([shard.engine.rules] + rules)), at: instant)
        if reader.refusal != nil {
            reader = CustomerReader(shard.engine, Query(to: shard.engine.rules), at: instant)
        }
        for ordinal in 0..<reader.customerCount where dice.one(in: 4) {
            reader.withCustomer(ordinal) { _ in }
            for ladder in reader.question.rules.ladders.indices {
                _ = reader.fall(of: ordinal, on: ladder, before: instant + 10 * CivilTime.millisecondsPerDay)
            }
            _ = (reader.orders(of: ordinal), reader.episodes(of: ordinal), reader.change(of: ordinal))
            let alone = shard.engine.alone(ordinal)
            for _ in 0..<4 where alone.goToNextChange(before: .max) {}
        }
    }

    /// True if the last batch of every journal has been observed.
    var hasSeenAll: Bool {
        (0..<world.options.shards).allSatisfy { shard in
            let journal = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: shard))
            guard let value = journal.entries.last(where: \.isVisible)?.value else { return true }
            return JournalRecord(value)?.chain == sights.last { $0.shard == shard }?.chain
        }
    }

    /// The progress of each followed shard, for use in a violation message.
    var standing: String {
        guard let process, !process.isDead else { return "its process is dead" }
        return process.followers.flatMap(\.status.shards).map {
            "shard \($0.index): \($0.problem ?? "batch \($0.batch)")"
        }.joined(separator: "; ")
    }
}

extension SimulatedProcess {
    /// Starts following the daemon, as `rfmd cockpit` does.
    func follow(_ dice: SeededRandom, observe: @escaping @Sendable (FollowerEvent) -> Void) {
        let (world, process) = (world, self)
        if world.options.hasIntake { intakeFollower = SimulatedIntakeFollower(world, self) }
        let lanes = SimulatedExecutorFactory(world: world, process: self)
        let disk: SimulatedDisk = world.disk
        var calls = disk.calls(self)
        calls.unlink = { _ in preconditionFailure("a follower must not delete snapshots") }
        let vault: FileSnapshotStorage
        do throws(SnapshotFailure) {
            vault = try FileSnapshotStorage(
                following: SimulatedDisk.folder, evidence: SimulatedDisk.folder, calls: calls, lanes: lanes)
        } catch { preconditionFailure("the simulated folder cannot be used: \(error.text)") }
        let threads = min(Int32(dice.int(1...2)), world.options.shards)
        followers = (0..<threads).map { number in
            var options = FollowerOptions(
                number: Int(number),
                shards: stride(from: number, to: world.options.shards, by: Int(threads)).map { $0 },
                group: World.group, topics: World.outputs)
            options.bounds = world.options.bounds
            options.bounds.recordBytesWaiting = dice.pick([300, 64 << 10])
            return Follower(
                options,
                FollowerPorts(
                    source: { () throws(TransportFailure) in
                        process.point("client")
                        if process.isDead { throw .fatal("killed") }
                        let source = SimulatedSource(world, process, nil, instance: process.name, topics: [])
                        world.add(source)
                        return source
                    }, reader: { () throws(TransportFailure) in SimulatedReader(world, process) }, lanes: lanes,
                    vault: vault, clock: clock, observe: observe))
        }
        for follower in followers {
            world.schedule.start("\(name) follower \(follower.options.number)", self) { follower.live() }
        }
    }
}
