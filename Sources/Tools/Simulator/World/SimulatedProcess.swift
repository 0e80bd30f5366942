// One simulated rfmd process: its clock, its snapshot storage, its workers, and the ways in which it can die.
import Codec
import Model
import Rules
import SnapshotStore
import Threads
import Worker

/// This class can be `Sendable` because a simulation is single-threaded.
final class SimulatedProcess: @unchecked Sendable {
    let world: World
    let name: String
    /// The instance name. It is unique within the group, unless the operator makes a mistake.
    let instance: String
    /// The number of the rule set that the process uses.
    private(set) var version: Int
    /// True if the process was started with `--rebuild`.
    let rebuilds: Bool

    var fibers: [Fiber] = []
    private(set) var isDead = false
    /// True if the process is paused, as by SIGSTOP. Its runnable fibers then wait in `pausedFibers`.
    private(set) var isPaused = false
    var pausedFibers: [Fiber] = []
    /// True if this particular process is cut off from the brokers.
    var isCutOff = false
    /// If true, the next commit by one of this process's producers hangs.
    var hasHungProducer = false
    /// The number of crash points that the process will pass before it is killed.
    var crashPointsLeft: Int?

    /// The offset of the wall clock from true time, in ms.
    var skew: Int64
    /// The offset of the monotonic clock from true time, in ms.
    private let monotonicClockOffset: Int64
    private var unwindMilliseconds: Int64 = 0

    private(set) var clock: TrustedClock
    private(set) var workers: [Worker] = []
    private var unreportedEndings: [WorkerEnding]?
    /// The stage that maps and repartitions source topics. It is nil in runs without source topics.
    private(set) var intake: IntakeStage?
    /// The reader of the intake's watermark, the time up to which every source has been read. It is nil in runs without
    /// source topics.
    var watermarkReader: SimulatedWatermarkReader?
    /// The records that the intake's current producer has yet to commit. It is nil unless the run merges customer ids.
    var readOrder: ReadOrder?
    /// The number of customer removals that the workers have applied, by shard. A removal is an `erase` record, or a
    /// `leave` record in a merge.
    var removals: [Int32: Int] = [:]
    /// The read-only replicas of the workers' state. Only a cockpit (query) process has followers, and a cockpit has no
    /// workers.
    var followers: [Follower] = []
    /// The fitted churn models that have been published. `fitWatcher` reads them from Kafka.
    private let fits = FitCatalog()
    private var fitWatcher: FitWatcher?
    /// Each reload reads the fits with a watcher of its own, which must also end with the process.
    private var reloadWatchers: [FitWatcher] = []
    /// The claims for the rules of the start and of the latest reload, in a run that numbers its rules.
    private var claims: (start: RuleSetClaim?, reload: RuleSetClaim?)
    private var copier: TopicCopier?
    private var endedCount = 0
    private var observer: TraceObserver
    private var storedLink: NetworkLink?

    init(_ world: World, name: String, instance: String, version: Int, rebuilds: Bool, skew: Int64) {
        self.world = world
        self.name = name
        self.instance = instance
        self.version = version
        self.rebuilds = rebuilds
        self.skew = skew
        monotonicClockOffset = world.random.int64(1_000_000...9_000_000)
        clock = TrustedClock(sources: { (0, 0) })
        observer = TraceObserver(world: world, name: name)
        clock = makeClock()
        storedLink = NetworkLink(world, self)
        world.add(self)
    }

    var link: NetworkLink {
        guard let storedLink else { preconditionFailure("the process has already been disposed of") }
        return storedLink
    }

    var cannotReachBrokers: Bool { isCutOff || world.cluster.isDown }

    private func makeClock() -> TrustedClock {
        // Time races ahead for a dead process, so that its workers run into their timeouts and unwind.
        let elapsed: @Sendable () -> Int64 = { [unowned self] in
            if isDead { unwindMilliseconds += 20_000 }
            if world.random.one(in: 32) { world.scheduler.advanceTime(1) }
            return world.scheduler.now + monotonicClockOffset + unwindMilliseconds
        }
        return TrustedClock(
            settleMilliseconds: world.mutation == .clockJumpTrusted ? 0 : world.options.agreement,
            known: world.knownTime,
            sources: { [unowned self] in (world.scheduler.now + skew, world.scheduler.now + monotonicClockOffset) },
            interval: elapsed,
            pause: { [unowned self] in world.scheduler.wait($0) })
    }

    // MARK: Lifecycle

    /// Sends one request to the brokers.
    func request<Value>(_ operation: @autoclosure () -> String, _ body: @escaping () -> Value)
        throws(TransportFailure) -> Value
    {
        crashPoint(operation())
        let response = link.call(5_000, body)
        if isDead { throw .fatal("killed") }
        guard let response else { throw .retriable("\(operation()): no response") }
        return response
    }

    func makeSourceWithoutGroup() throws(TransportFailure) -> any RecordSource {
        crashPoint("client")
        if isDead { throw .fatal("killed") }
        let source = SimulatedSource(world, self, nil, instance: name, topics: [])
        world.add(source)
        return source
    }

    func makeStorage(on machine: String? = nil) -> FileSnapshotStorage {
        let disk: SimulatedDisk = world.disk
        let real = disk.calls(self, on: machine)
        let calls = world.mutation?.calls(real, disk) ?? real
        do throws(SnapshotFailure) {
            return try FileSnapshotStorage(
                folder: SimulatedDisk.folder, instance: instance, writer: name, calls: calls,
                executors: SimulatedExecutorFactory(world: world, process: self))
        } catch { preconditionFailure("the simulated folder cannot be used: \(error.text)") }
    }

    func start() {
        let storage = makeStorage()
        var mutated: any SnapshotStorage = world.mutation?.storage(storage, world) ?? storage
        mutated = SlowSnapshotStorage(mutated, world, self)
        let housekeeper = SimulatedHousekeeper(world, self, storage: storage)
        copier = startCopier(storage, observer)
        if world.options.numbersRules { claims.start = world.ruleFiles.claim(version, after: .start, self, fits) }
        for number in 0..<world.options.workers {
            var ports = ports(number, mutated, world.mutation?.housekeeper(housekeeper, world, self) ?? housekeeper)
            (ports.copies, ports.copier, ports.claim) = (copies, copier, claims.start)
            let worker = Worker(options(number), ports)
            workers.append(worker)
            world.scheduler.start("\(name) worker \(number)", self) { [unowned self] in
                worker.run()
                workerEnded()
            }
        }
        watchFitsIfNeeded()
        if !world.options.topics(version).contains(World.outputs.events) { return }
        watermarkReader = SimulatedWatermarkReader(world, self)
        let stage = SimulatedIntake.makeStage(self, world, observer)
        intake = stage
        world.scheduler.start("\(name) intake", self) { [unowned self] in
            stage.run()
            workerEnded()
        }
    }

    func reload(version number: Int) {
        if world.options.numbersRules { return numberAndApply(version: number) }
        guard world.options.ownFits != nil else { return apply(version: number) }
        // The daemon reads the extended fit before it gives its workers the rules that need it.
        let watcher = startFitWatcher()
        reloadWatchers.append(watcher)
        world.scheduler.start("\(name) reload", self) { [unowned self] in
            while !watcher.hasCaughtUp && !isDead { clock.sleep(50) }
            watcher.requestStop()
            if !isDead { apply(version: number) }
        }
    }

    /// The claim reads all that has been published before, which includes an extended fit.
    private func numberAndApply(version number: Int) {
        claims.reload?.requestStop()
        if number == version { return }
        let claim = world.ruleFiles.claim(number, after: .reload, self, fits)
        claims.reload = claim
        world.scheduler.start("\(name) reload", self) { [unowned self] in
            while claim.firstOutcome == nil && claims.reload === claim && !isDead { clock.sleep(50) }
            guard claim.firstOutcome == .numbered, claims.reload === claim, !isDead else { return }
            claims.start?.requestStop()
            world.ruleFiles.announce(number, as: instance)
            apply(version: number)
        }
    }

    private var ruleSet: Digest? { world.options.numbersRules ? RuleFiles.digest(ofSet: version) : nil }

    private func apply(version number: Int) {
        version = number
        for worker in workers {
            worker.reload(world.versions[number], editing: world.editPublisher.rules(number), ruleSet: ruleSet)
        }
        watchFitsIfNeeded()
    }

    private func watchFitsIfNeeded() {
        let needsFit = world.options.hasFits && (try? world.versions[version].ruleset().needsFit) == true
        guard fitWatcher == nil, needsFit || world.options.hasEdits || world.options.numbersRules else { return }
        fitWatcher = startFitWatcher()
    }

    private func startFitWatcher() -> FitWatcher {
        let watcher = FitWatcher(fits, group: World.group, topic: World.outputs.versions, clock: clock) {
            [unowned self] () throws(TransportFailure) in
            let reader = SimulatedReader(world, self)
            return world.mutation?.fitReader(reader, world) ?? reader
        }
        world.scheduler.start("\(name) fit watcher", self) { watcher.run() }
        return watcher
    }

    private func options(_ number: Int) -> WorkerOptions {
        let options = world.options
        var workerOptions = WorkerOptions(
            number: number, group: World.group, partitions: options.shards, topics: World.outputs, format: .structured,
            source: World.source,
            version: world.versions[version], emitFrom: options.emitFrom, snapshotInterval: options.snapshotEvery,
            snapshotsKept: options.snapshotsKept, allowsRebuild: rebuilds)
        workerOptions.bounds = options.bounds
        if world.mutation != .firstFitNotAwaited { workerOptions.firstFitPatience = options.ownFits?.patience }
        (workerOptions.editing, workerOptions.ruleSet) = (world.editPublisher.rules(version), ruleSet)
        if world.mutation == .holdoutByShardCount && world.statistics.restores > 0 {
            for index in workerOptions.version.playbooks.indices {
                workerOptions.version.playbooks[index].salt += String(options.shards)
            }
        }
        return workerOptions
    }

    private func ports(_ number: Int, _ storage: any SnapshotStorage, _ housekeeper: any Housekeeper) -> WorkerPorts {
        let (world, process) = (world, self)
        let topics = world.versions[version].mappings.map(\.topic)
        return WorkerPorts(
            source: { () throws(TransportFailure) in
                process.crashPoint("client")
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
            executors: SimulatedExecutorFactory(world: world, process: process), storage: storage,
            housekeeper: housekeeper,
            clock: clock,
            randomID: { Digest(high: world.random.next(), low: world.random.next()) }, observer: observer, fits: fits)
    }

    private func workerEnded() {
        endedCount += 1
        if isDead { return }
        // As in `rfmd run`, when one worker or the intake ends, the others are stopped.
        requestStop()
        guard endedCount == workers.count + (intake == nil ? 0 : 1) else { return }
        unreportedEndings = workers.compactMap(\.ending) + [intake?.ending].compactMap { $0 }
        isDead = true
        copier?.requestStop()
        world.disk.closeFiles(self)
        world.scheduler.after(0) { [self] in reportExit() }
    }

    /// Tells the supervisor how the process has ended, unless it still runs, was killed, or has been reported.
    func reportExit() {
        if let endings = unreportedEndings.take() { world.processEnded(self, endings) }
    }

    /// True if every worker has recovered its shards and is consuming.
    var isReady: Bool { workers.allSatisfy { $0.status.phase == .running } }

    func requestStop() {
        for worker in workers { worker.requestStop() }
        intake?.requestStop()
        fitWatcher?.requestStop()
        for watcher in reloadWatchers { watcher.requestStop() }
        for claim in [claims.start, claims.reload] { claim?.requestStop() }
        for follower in followers { follower.requestStop() }
    }

    /// Marks a point at which the process may be killed. Every Kafka or disk call is such a point.
    func crashPoint(_ operation: @autoclosure () -> String) {
        guard let remaining = crashPointsLeft, !isDead else { return }
        if remaining > 0 {
            crashPointsLeft = remaining - 1
            return
        }
        world.scheduler.trace.record(world.scheduler.now, "\(name): killed at '\(operation())'")
        kill()
        world.processDied(self)
    }

    /// Kills the process, as SIGKILL does. Its fibers are unwound before any other fiber runs.
    func kill() {
        if isDead { return }
        isDead = true
        isPaused = false
        pausedFibers = []
        requestStop()
        copier?.requestStop()
        world.disk.closeFiles(self)
        world.scheduler.after(0) { [self] in world.scheduler.unwind(self) }
    }

    /// Breaks the reference cycles at the end of a run.
    func dispose() {
        workers = []
        (fitWatcher, reloadWatchers, copier, claims) = (nil, [], nil, (nil, nil))
        (intake, watermarkReader, followers) = (nil, nil, [])
        fibers = []
        pausedFibers = []
        storedLink = nil
    }

    func pause() { isPaused = true }

    func resume() {
        isPaused = false
        world.scheduler.makeRunnable(pausedFibers)
        pausedFibers = []
    }
}

/// Records worker events in the trace and the statistics.
private struct TraceObserver: WorkerObserver, @unchecked Sendable {
    let world: World
    let name: String

    /// Describes an event without using reflection, which would cost more than the rest of the tracing combined.
    private static func describe(_ event: WorkerEvent) -> String {
        switch event {
        case .assigned(let shards): "is assigned shards " + shards.map { String($0) }.joined(separator: ", ")
        case .revoked(let lost): lost ? "lost its shards" : "gave up its shards"
        case .assignmentUnusable(let missing): "cannot use an assignment without \(missing)"
        case .waitingForGroup: "waits for the group"
        case .recovered(let shard, let point, let batches):
            "shard \(shard) recovered from \(describe(point)), \(batches) batches to replay"
        case .restoreCaughtUp(let shard): "shard \(shard) has caught up after the restore"
        case .profilesUnreadable(let shard, let reason): "shard \(shard) cannot read its profiles: \(reason)"
        case .live(let shard, let batch): "shard \(shard) is live after batch \(batch)"
        case .checkingUpgrade: "the upgrade is checked"
        case .replayDiffered(let shard, let batches, _): "shard \(shard): \(batches) replayed batches differ"
        case .rebuilt(let shard, let lost): "shard \(shard) is rebuilt: \(lost)"
        case .versionInstalled(let shard, let version): "shard \(shard) uses rules version \(version)"
        case .windowIncomplete(let shard, let until): "shard \(shard): a window is incomplete until \(until)"
        case .snapshotUnusable(let shard, let reason): "shard \(shard): a snapshot cannot be used: \(reason)"
        case .snapshotFailed(let shard, let reason): "shard \(shard): a snapshot failed: \(reason)"
        case .snapshotWritten(let shard, let batch, _, _): "shard \(shard): wrote a snapshot of batch \(batch)"
        case .snapshotCopied(let shard, let batch, _, _): "shard \(shard): copied the snapshot of batch \(batch)"
        case .snapshotCopyFailed(let shard, let reason): "shard \(shard): a copy failed: \(reason)"
        case .hangingTransactions(let partitions): "aborts possibly hanging transactions in \(partitions)"
        case .connection(let problem): problem ?? "the brokers are reachable again"
        case .reset(let reason, _): "starts a new session: \(reason.text)"
        case .rejected(let reasons): "\(reasons.values.reduce(0, +)) records rejected"
        case .kindsSkipped(let topic, let kinds): "\(topic): skips \(kinds.joined(separator: ", "))"
        case .needsIntake(let topic, let need): "\(topic) needs the intake: \(need.rawValue)"
        case .limitReached(let reason, let shards): "\(reason.name) in \(shards.count) shards"
        case .truncated(let count): "\(count) dead letters truncated"
        case .clockJumped(let by): "the clock jumped by \(by) ms"
        case .waitingForClock(let shard): "shard \(shard) waits for the clock to be corrected"
        case .inputsSilent(let partitions, _): "\(partitions) do not respond"
        case .inputsResponding: "all inputs respond again"
        case .intakeStarted: "is assigned the intake"
        case .sourceTakenOver(let topic): "takes \(topic) over from the shards"
        case .linkStopped: "stops a link"
        case .mergesStalled(let count, _): "has \(count) stalled merges"
        case .mergeOverflowed(let shard): "rolled up orders in a merge in shard \(shard)"
        case .intakeBlocked(let partition, let offset, let reason): "waits at \(partition), offset \(offset): \(reason)"
        case .sourceLost(let partition, let from, let to, _):
            "\(partition) continues at offset \(to) instead of \(from)"
        }
    }

    private static func describe(_ point: RecoveryPoint) -> String {
        switch point {
        case .newGenesis: "a new genesis"
        case .genesis: "its genesis"
        case .snapshot(let batch): "the snapshot of batch \(batch)"
        case .copy(let batch): "the copy of batch \(batch)"
        case .memory(let batch): "memory, batch \(batch)"
        }
    }

    func observe(_ event: WorkerEvent, worker: Int) {
        world.scheduler.trace.record(world.scheduler.now, "\(name)/\(worker): \(TraceObserver.describe(event))")
        world.recordEvent(event)
    }
}
