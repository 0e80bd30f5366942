// One simulated rfmd process: its clock, its snapshot storage, its workers, and the ways in which it can die.
import Codec
import Model
import SnapshotStore
import Synchronization
import Worker

/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedProcess: @unchecked Sendable {
    let world: World
    let name: String
    /// The instance name. It is unique within the group, unless the operator makes a mistake.
    let instance: String
    private(set) var version: Int
    let rebuilds: Bool

    var fibers: [Fiber] = []
    private(set) var isDead = false
    /// True if the process is paused, as by SIGSTOP. Its runnable fibers then wait in `pausedFibers`.
    private(set) var isPaused = false
    var held: [Fiber] = []
    /// True if this process alone cannot reach the brokers.
    var isCutOff = false
    /// If true, the next commit by one of this process's producers hangs.
    var hasSilentClient = false
    /// The number of crash points that the process still passes before it is killed.
    var pointsLeft: Int?

    /// The offset of the wall clock from true time, in ms. `uptime` is the same for the monotonic clock.
    var skew: Int64
    private let uptime: Int64
    private var unwound: Int64 = 0

    private(set) var clock: TrustedClock
    private(set) var workers: [Worker] = []
    /// The intake. It is nil in runs without sources, and so is `intakeFollower`.
    private(set) var intake: IntakeStage?
    var intakeFollower: SimulatedIntakeFollower?
    /// The followers of a cockpit process, which has no workers.
    var followers: [Follower] = []
    private var hasEnded = 0
    private var observer: Observer
    private var lastLink: Link?

    init(_ world: World, name: String, instance: String, version: Int, rebuilds: Bool, skew: Int64) {
        self.world = world
        self.name = name
        self.instance = instance
        self.version = version
        self.rebuilds = rebuilds
        self.skew = skew
        uptime = world.dice.int64(1_000_000...9_000_000)
        clock = TrustedClock(sources: { (0, 0) })
        observer = Observer(world: world, name: name)
        clock = makeClock()
        lastLink = Link(world, self)
        world.add(self)
    }

    var link: Link {
        guard let lastLink else { preconditionFailure("the process has already been disposed of") }
        return lastLink
    }

    var cannotReachBrokers: Bool { isCutOff || world.cluster.isAway }

    private func makeClock() -> TrustedClock {
        // Time races ahead for a dead process, so that its workers run into their timeouts and unwind.
        let elapsed: @Sendable () -> Int64 = { [unowned self] in
            if isDead { unwound += 20_000 }
            if world.dice.one(in: 32) { world.schedule.pass(1) }
            return world.schedule.now + uptime + unwound
        }
        return TrustedClock(
            agreement: world.mutation == .jumpBelieved ? 0 : world.options.agreement,
            sources: { [unowned self] in (world.schedule.now + skew, world.schedule.now + uptime) }, interval: elapsed,
            pause: { [unowned self] in world.schedule.wait($0) })
    }

    // MARK: Lifecycle

    func start() {
        let vault: FileSnapshotStorage
        let disk: SimulatedDisk = world.disk
        let calls = world.mutation?.calls(disk.calls(self), disk) ?? disk.calls(self)
        do throws(SnapshotFailure) {
            vault = try FileSnapshotStorage(
                folder: SimulatedDisk.folder, instance: instance, writer: name, calls: calls,
                lanes: SimulatedExecutorFactory(world: world, process: self))
        } catch { preconditionFailure("the simulated folder cannot be used: \(error.text)") }
        let mutated = world.mutation?.vault(vault, world) ?? vault
        let housekeeper = SimulatedHousekeeper(world, self, vault: vault)
        for number in 0..<world.options.workers {
            let worker = Worker(
                options(number),
                ports(number, mutated, world.mutation?.housekeeper(housekeeper, world, self) ?? housekeeper))
            workers.append(worker)
            world.schedule.start("\(name) worker \(number)", self) { [unowned self] in
                worker.live()
                ended()
            }
        }
        if !world.options.topics(version).contains(World.outputs.events) { return }
        intakeFollower = SimulatedIntakeFollower(world, self)
        let stage = SimulatedIntake.stage(self, world, observer)
        intake = stage
        world.schedule.start("\(name) intake", self) { [unowned self] in
            stage.live()
            ended()
        }
    }

    func take(version number: Int) {
        version = number
        for worker in workers { worker.take(world.versions[number]) }
    }

    private func options(_ number: Int) -> WorkerOptions {
        let options = world.options
        var made = WorkerOptions(
            number: number, group: World.group, partitions: options.shards, topics: World.outputs, format: .structured,
            source: World.source,
            version: world.versions[version], emitFrom: options.emitFrom, snapshotEvery: options.snapshotEvery,
            snapshotsKept: options.snapshotsKept, rebuilds: rebuilds)
        made.bounds = options.bounds
        return made
    }

    private func ports(_ number: Int, _ vault: any SnapshotStorage, _ housekeeper: any Housekeeper) -> WorkerPorts {
        let (world, process) = (world, self)
        let topics = world.versions[version].mappings.map(\.topic)
        return WorkerPorts(
            source: { () throws(TransportFailure) in
                process.point("client")
                if process.isDead { throw .fatal("killed") }
                let source = SimulatedSource(world, process, worker: number, topics: topics)
                world.add(source)
                return world.mutation?.source(source, world, process) ?? source
            },
            sink: { () throws(TransportFailure) in
                let sink = SimulatedSink(world, process, worker: number)
                return world.mutation?.sink(sink, world) ?? sink
            },
            reader: { () throws(TransportFailure) in
                let reader = SimulatedReader(world, process)
                return world.mutation?.reader(reader, world) ?? reader
            },
            lanes: SimulatedExecutorFactory(world: world, process: process), vault: vault, housekeeper: housekeeper,
            clock: clock,
            randomID: { Digest(high: world.dice.next(), low: world.dice.next()) }, observer: observer)
    }

    private func ended() {
        hasEnded += 1
        if isDead { return }
        // As in `rfmd run`, when one worker or the intake ends, the others are stopped.
        requestStop()
        guard hasEnded == workers.count + (intake == nil ? 0 : 1) else { return }
        let endings = workers.compactMap(\.ending) + [intake?.ending].compactMap { $0 }
        isDead = true
        world.disk.forget(self)
        world.schedule.after(0) { [self] in world.processEnded(self, endings) }
    }

    /// True if every worker has recovered its shards and is consuming.
    var isReady: Bool { workers.allSatisfy { $0.status.phase == .running } }

    func requestStop() {
        for worker in workers { worker.requestStop() }
        intake?.requestStop()
        for follower in followers { follower.requestStop() }
    }

    /// Marks a point at which the process may be killed. Every port call is such a point.
    func point(_ what: @autoclosure () -> String) {
        guard let left = pointsLeft, !isDead else { return }
        if left > 0 {
            pointsLeft = left - 1
            return
        }
        world.schedule.trace.note(world.schedule.now, "\(name): killed at '\(what())'")
        kill()
        world.processDied(self)
    }

    /// Kills the process, as SIGKILL does. Its fibers are unwound before any other fiber runs.
    func kill() {
        if isDead { return }
        isDead = true
        isPaused = false
        held = []
        requestStop()
        world.disk.forget(self)
        world.schedule.after(0) { [self] in world.schedule.unwind(self) }
    }

    /// Breaks the reference cycles at the end of a run.
    func dispose() {
        workers = []
        (intake, intakeFollower, followers) = (nil, nil, [])
        fibers = []
        held = []
        lastLink = nil
    }

    func pause() { isPaused = true }

    func goOn() {
        isPaused = false
        world.schedule.goOn(held)
        held = []
    }
}

/// Records worker events in the trace and the statistics.
private struct Observer: WorkerObserver, @unchecked Sendable {
    let world: World
    let name: String

    /// Describes an event without reflection, which would cost more than all the rest of a run's trace.
    private static func text(_ event: WorkerEvent) -> String {
        switch event {
        case .assigned(let shards): "is assigned shards " + shards.map { String($0) }.joined(separator: ", ")
        case .revoked(let lost): lost ? "lost its shards" : "gave up its shards"
        case .assignmentUnusable(let missing): "cannot use an assignment without \(missing)"
        case .waitingForGroup: "waits for the group"
        case .recovered(let shard, let point, let batches):
            "shard \(shard) recovered from \(text(point)), \(batches) batches to replay"
        case .live(let shard, let batch): "shard \(shard) is live after batch \(batch)"
        case .rebuilt(let shard, let lost): "shard \(shard) is rebuilt: \(lost)"
        case .versionInForce(let shard, let version): "shard \(shard) uses rules version \(version)"
        case .snapshotUnusable(let shard, let reason): "shard \(shard): a snapshot cannot be used: \(reason)"
        case .snapshotFailed(let shard, let reason): "shard \(shard): a snapshot failed: \(reason)"
        case .snapshotWritten(let shard, let batch, _, _): "shard \(shard): wrote a snapshot of batch \(batch)"
        case .leftOpen(let partitions): "aborts possibly hanging transactions in \(partitions)"
        case .connection(let problem): problem ?? "the brokers are reachable again"
        case .reset(let reason, _): "starts a new session: \(reason)"
        case .rejected(let reasons): "\(reasons.values.reduce(0, +)) records rejected"
        case .kindsSkipped(let topic, let kinds): "\(topic): skips \(kinds.joined(separator: ", "))"
        case .needsIntake(let topic, let need): "\(topic) needs the intake: \(need.rawValue)"
        case .limitReached(let reason, let shards): "\(reason.name) in \(shards.count) shards"
        case .truncated(let letters): "\(letters) dead letters truncated"
        case .clockJumped(let by): "the clock jumped by \(by) ms"
        case .waitingForClock(let shard): "shard \(shard) waits for the clock to be corrected"
        case .inputsSilent(let partitions, _): "\(partitions) do not respond"
        case .inputsAnswer: "all inputs respond again"
        case .intakeBegun: "is assigned the intake"
        case .sourceWithoutEvents(let topic, let records): "none of \(records) records of \(topic) is an event"
        case .sourceTakenOver(let topic): "takes \(topic) over from the shards"
        case .intakeWaits(let partition, let offset, let reason): "waits at \(partition), offset \(offset): \(reason)"
        case .sourceLost(let partition, let from, let to): "\(partition) continues at offset \(to) instead of \(from)"
        }
    }

    private static func text(_ point: RecoveryPoint) -> String {
        switch point {
        case .newGenesis: "a new genesis"
        case .genesis: "its genesis"
        case .snapshot(let batch): "the snapshot of batch \(batch)"
        case .memory(let batch): "memory, batch \(batch)"
        }
    }

    func observe(_ event: WorkerEvent, worker: Int) {
        world.schedule.trace.note(world.schedule.now, "\(name)/\(worker): \(Observer.text(event))")
        world.noteEvent(event)
    }
}
