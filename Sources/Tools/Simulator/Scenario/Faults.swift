// Injects the faults of a run, repairs them later, and restarts dead processes.
import Worker

/// Acts as both the fault injector and the process supervisor. No fault is injected after `heal`.
final class Faults {
    private let world: World
    private let dice: SeededRandom
    private let clocks: SeededRandom
    private let reloads: SeededRandom
    private var isOver = false
    private(set) var processes: [SimulatedProcess] = []
    private var started = 0
    private var version = 0
    /// True if, from the operator's point of view, state was lost permanently. A process may then refuse to start.
    private(set) var mayRefuse = false
    private var accepts = false
    /// True if an input was deleted and recreated. `--rebuild` cannot accept that, so a process must refuse to start.
    private(set) var mustRefuse = false
    private var hasRenewed = false
    /// While this is true, no process is started.
    private var isHeld = false
    private let skews: ClockSkews
    /// True if a process refused to start and the operator does not use `--rebuild` or cannot. This ends the run.
    private(set) var hasRefused = false
    /// The instance names that a second process took while the first was still alive.
    private(set) var takenOver: Set<String> = []
    /// The instance names for which the supervisor keeps one process running.
    private var wanted: [String]

    init(_ world: World, dice: SeededRandom) {
        self.world = world
        self.dice = dice
        clocks = SeededRandom(world.options.seed, 13)
        reloads = SeededRandom(world.options.seed, 29)
        skews = ClockSkews(world)
        wanted = (0..<world.options.processes).map { "p\($0)" }
        world.onEnd = { [unowned self] in ended($0, $1) }
        world.onDeath = { [unowned self] process in
            world.statistics.kills += 1
            startLater(process.instance)
        }
        for name in wanted { startLater(name) }
        next()
    }

    private var schedule: Schedule { world.schedule }
    private var options: Options { world.options }

    private func note(_ text: String) { world.trace.note(schedule.now, "fault: \(text)") }

    // MARK: Supervision

    private func isAlive(_ instance: String) -> Bool { processes.contains { $0.instance == instance && !$0.isDead } }

    private func startLater(_ instance: String) {
        schedule.after(isOver ? 50 : dice.delay(4_000)) { [unowned self] in
            if isHeld { return startLater(instance) }
            if wanted.contains(instance) && !isAlive(instance) && !hasRefused { start(instance) }
        }
    }

    private func start(_ instance: String) {
        started += 1
        let hasLateClock = !isOver && options.faults.contains(.lateClock) && clocks.one(in: 2)
        let behind = hasLateClock ? clocks.pick([3_600_000, 3 * 86_400_000] as [Int64]) : 0
        let process = SimulatedProcess(
            world, name: "\(instance)#\(started)", instance: instance, version: options.rules[version],
            rebuilds: accepts,
            skew: dice.int64(-50...50) - behind)
        processes.removeAll { $0.isDead && $0.fibers.isEmpty }
        processes.append(process)
        if hasLateClock {
            note("the clock of \(process.name) is \(behind) ms behind at start-up")
            schedule.after(clocks.int64(0...options.agreement)) { [unowned self] in
                if !isOver { skews.tell(process, behind: behind) }
            }
        }
        world.trace.note(
            schedule.now, "\(process.name): starts with rules \(options.rules[version])\(accepts ? ", --rebuild" : "")")
        process.start()
        if !isOver && options.faults.contains(.killAtPoint) && dice.one(in: 2) {
            process.pointsLeft = dice.int(0...dice.pick([100, 1_000, 6_000]))
        }
    }

    private func ended(_ process: SimulatedProcess, _ endings: [WorkerEnding]) {
        for ending in endings {
            switch ending {
            case .stopped, .stoppedUncommitted: break
            case .defect(let text): world.report("a worker detected a bug: \(text)")
            case .misconfigured(let text): world.report("the rules of the run were unexpectedly rejected: \(text)")
            case .fenced(let text):
                let mayLookSo = options.faults.contains(.lateRequest) && options.faults.count > 1
                if !takenOver.contains(process.instance) && !mayLookSo {
                    world.report("\(process.name) was fenced although no other process took its name: \(text)")
                }
            case .refused(let text):
                world.statistics.refusals += 1
                let isRenewed = mustRefuse && text.contains("was deleted and recreated")
                let isLoss =
                    text.contains("cannot be recovered")
                    || text.contains("were deleted before the intake had read them")
                if !isRenewed && (!mayRefuse || !isLoss) {
                    world.report("\(process.name) refused to start although no fault justifies it: \(text)")
                }
                if options.rebuilds && !isRenewed { accepts = true } else { hasRefused = true }
            }
        }
        startLater(process.instance)
    }

    private var alive: [SimulatedProcess] { processes.filter { !$0.isDead } }

    func stopAll() {
        wanted = []
        for process in alive { process.requestStop() }
    }

    var allAreDead: Bool { alive.isEmpty }
    var allRun: Bool {
        wanted.allSatisfy { name in
            processes.contains { $0.instance == name && !$0.isDead && !$0.isPaused && $0.isReady }
        }
    }

    /// Stops injecting faults, and repairs those that are still active.
    func heal() {
        isOver = true
        note("injection ends, and active faults are repaired")
        let cluster = world.cluster
        if cluster.isAway { for group in cluster.groups { group.renewSessions() } }
        cluster.isAway = false
        cluster.markerMilliseconds = 20
        cluster.skipsMarkers = false
        (world.lostAnswers, world.doubtfulCommits, world.isRegistryAway) = (0, 0, false)
        (world.disk.isFull, world.disk.isBroken, world.disk.isUnreadable) = (false, false, false)
        world.disk.syncMilliseconds = 3
        for process in alive {
            process.isCutOff = false
            process.hasSilentClient = false
            process.pointsLeft = nil
            process.skew = 0
            if process.isPaused { process.goOn() }
        }
        // A change of inputs takes effect only when every process has been restarted with it.
        for process in alive where inputs != options.topics(process.version) {
            process.requestStop()
        }
        for name in wanted { startLater(name) }
    }

    /// The input topics of a process that starts now.
    var inputs: [String] { options.topics(options.rules[version]) }

    // MARK: Fault injection

    private func next() {
        schedule.after(dice.int64(1...2 * options.faultMilliseconds)) { [unowned self] in
            if isOver { return }
            if !options.faults.isEmpty { doOne(dice.pick(options.faults)) }
            next()
        }
    }

    /// Runs `action`, which usually repairs a fault, after a delay. Does nothing if `heal` is called first.
    private func later(_ milliseconds: Int64, _ action: @escaping () -> Void) {
        schedule.after(milliseconds) { [unowned self] in if !isOver { action() } }
    }

    private func doOne(_ fault: Fault) {
        switch fault {
        case .kill, .killAtPoint, .powerLoss, .pause, .restart, .scale, .takeOver: doToProcesses(fault)
        case .diskFull, .diskBroken, .diskUnreadable, .slowDisk, .bitRot, .misnamedFile, .wipe: doToDisk(fault)
        case .retention, .unreadLost: retain(beyond: fault == .unreadLost)
        case .journalRenewed, .inputRenewed: if dice.one(in: 6) { renew(isInput: fault == .inputRenewed) }
        default: doToBrokers(fault)
        }
    }

    private func doToProcesses(_ fault: Fault) {
        guard let victim = alive.isEmpty ? nil : dice.pick(alive) else { return }
        switch fault {
        case .kill:
            note("kill \(victim.name)")
            victim.kill()
            world.processDied(victim)
        case .killAtPoint: victim.pointsLeft = dice.int(0...300)
        case .powerLoss:
            note("power loss")
            let victims = alive
            for victim in victims { victim.kill() }
            world.disk.losePower()
            for victim in victims { world.processDied(victim) }
        case .pause, .takeOver:
            note("pause \(victim.name)")
            victim.pause()
            let milliseconds = dice.one(in: 2) ? dice.delay(1_000) : options.sessionMilliseconds * 2
            later(milliseconds) { if !victim.isDead { victim.goOn() } }
            if fault == .takeOver {
                later(dice.int64(0...milliseconds)) { [self] in
                    if isHeld { return }
                    note("start a second process with the name \(victim.instance)")
                    takenOver.insert(victim.instance)
                    start(victim.instance)
                }
            }
        case .restart:
            note("restart \(victim.name)")
            victim.requestStop()
        default:
            if wanted.count > options.processes {
                note("remove a process")
                let name = wanted.removeLast()
                for process in alive where process.instance == name { process.requestStop() }
            } else {
                note("add a process")
                wanted.append("q\(started)")
                startLater("q\(started)")
            }
        }
    }

    private func doToDisk(_ fault: Fault) {
        let disk: SimulatedDisk = world.disk
        let milliseconds = dice.delay(6_000)
        switch fault {
        case .diskFull:
            disk.isFull = true
            later(milliseconds) { disk.isFull = false }
        case .diskBroken:
            disk.isBroken = true
            later(milliseconds) { disk.isBroken = false }
        case .diskUnreadable:
            disk.isUnreadable = true
            mayRefuse = true
            later(milliseconds) { disk.isUnreadable = false }
        case .misnamedFile: if disk.misname() { note("a snapshot is copied to a wrong name") }
        case .slowDisk:
            disk.syncMilliseconds = 4_000
            later(milliseconds) { disk.syncMilliseconds = 3 }
        case .bitRot:
            if disk.rot() {
                note("a bit of a snapshot is flipped")
                mayRefuse = true
            }
        default:
            if !dice.one(in: 4) { return }
            note("every snapshot is deleted")
            disk.wipe()
            mayRefuse = true
        }
    }

    private func doToBrokers(_ fault: Fault) {
        let cluster = world.cluster
        let milliseconds = dice.delay(2 * options.sessionMilliseconds)
        switch fault {
        case .cutOff:
            guard let victim = alive.isEmpty ? nil : dice.pick(alive) else { return }
            note("\(victim.name) is cut off")
            victim.isCutOff = true
            later(milliseconds) { victim.isCutOff = false }
        case .brokersAway:
            note("the brokers are unreachable")
            cluster.isAway = true
            later(milliseconds) {
                cluster.isAway = false
                for group in cluster.groups { group.renewSessions() }
            }
        case .silentClient:
            guard let victim = alive.isEmpty ? nil : dice.pick(alive) else { return }
            note("a producer of \(victim.name) will hang in its next commit")
            victim.hasSilentClient = true
        case .lostAnswers:
            world.lostAnswers = dice.pick([40, 95])
            later(milliseconds) { [self] in world.lostAnswers = 0 }
        case .doubtfulCommits:
            world.doubtfulCommits = 30
            later(milliseconds) { [self] in world.doubtfulCommits = 0 }
        case .slowMarkers:
            cluster.markerMilliseconds = 2_000
            later(milliseconds) { cluster.markerMilliseconds = 20 }
        case .skippedMarkers:
            note("aborts are completed without markers")
            cluster.skipsMarkers = true
            later(milliseconds) { cluster.skipsMarkers = false }
        case .lateRequest:
            guard let victim = alive.isEmpty ? nil : dice.pick(alive) else { return }
            if options.hasIntake && dice.one(in: 3) {
                note("a delayed duplicate request from the intake arrives")
                if dice.one(in: 2) {
                    _ = cluster.initialize(SimulatedIntake.transactionalID)
                } else {
                    cluster.intakeGroup.joinAgain(victim.instance)
                }
                return
            }
            let worker = "\(victim.instance)-\(dice.int(0...options.workers - 1))"
            note("a delayed duplicate request from \(worker) arrives")
            if options.seed.isMultiple(of: 2) {
                _ = cluster.initialize(worker)
            } else {
                cluster.group.joinAgain(worker)
            }
        case .expiredPositions:
            note("the group's committed offsets expire")
            for group in cluster.groups { group.forgetPositions() }
        case .registryAway:
            note("the schema registry is unreachable")
            world.isRegistryAway = true
            later(dice.int64(500...5_000)) { [self] in world.isRegistryAway = false }
        case .replayKilled:
            let shard = Int32(dice.int(0...Int(options.shards) - 1))
            let log = cluster.log(TopicPartition(topic: World.outputs.events, partition: shard))
            let producer = cluster.newProducer()
            note("a replay of dead letters is killed, and a transaction stays open in \(log.partition)")
            log.append(LogEntry(timestamp: schedule.now, key: nil, value: nil), producer: producer)
            // Abort the transaction even after `heal`, because only the broker's timeout can end it.
            schedule.after(dice.int64(0...options.transactionMilliseconds)) { [self] in
                log.mark(producer, .aborted, at: schedule.now)
            }
        case .lateClock: break
        case .clockJump:
            guard let victim = alive.isEmpty ? nil : dice.pick(alive) else { return }
            let jump = dice.pick([3_600_000, -3_600_000, 86_400_000, -86_400_000, 10_000, -10_000, 800])
            // A clock that stays wrong by more than a day causes records to be rejected
            // (docs/development/decisions/0026).
            if abs(victim.skew + Int64(jump)) > 86_900_000 { return }
            note("the clock of \(victim.name) jumps by \(jump) ms")
            skews.move(victim, by: Int64(jump))
            if dice.one(in: 2) { later(milliseconds) { [self] in skews.move(victim, by: -Int64(jump)) } }
        default:
            if version + 1 < options.rules.count {
                version += 1
                note("rules \(options.rules[version]) apply to every process that starts from now on")
                guard let victim = alive.isEmpty ? nil : dice.pick(alive) else { return }
                victim.requestStop()
                // Some processes reload the rules, as with `systemctl reload`. A reload cannot change the inputs.
                for process in alive where process !== victim && reloads.one(in: 2) {
                    if options.topics(process.version) != inputs { continue }
                    note("\(process.name) reloads the rules")
                    process.take(version: options.rules[version])
                }
            }
        }
    }

    /// Deletes consumed records from the inputs and sources, as retention does. If `includingUnread` is true, it may
    /// also delete a few unread records.
    private func retain(beyond: Bool) {
        let cluster = world.cluster
        for partition in cluster.logs.keys.sorted(by: { $0.description < $1.description })
        where options.topics.contains(partition.topic) {
            guard let position = cluster.group.committed[partition], dice.one(in: 2) else { continue }
            let log = cluster.log(partition)
            let before = log.start
            log.delete(before: dice.int64(min(before, position)...position) + (beyond ? dice.int64(0...3) : 0))
            if log.start > before {
                note("\(partition): records before \(log.start) are deleted")
                mayRefuse = true
            }
        }
        for partition in world.sourcePartitions where dice.one(in: 2) {
            let (log, position) = (cluster.log(partition), world.position(ofSource: partition))
            log.delete(before: dice.int64(log.start...max(log.start, position)) + (beyond ? dice.int64(0...3) : 0))
            if log.start <= position { continue }
            note(
                "\(partition): records from \(position) to \(log.start) are deleted, which the intake may not have read"
            )
            world.noteLoss(partition, position..<log.start)
            mayRefuse = true
        }
    }

    /// True if none of this run's faults can destroy a snapshot that was written.
    var keepsSnapshots: Bool { options.faults.allSatisfy { ![.wipe, .bitRot, .misnamedFile].contains($0) } }

    /// Stops every process gracefully, and starts no new one until `emptyInputs` is called.
    func stopUntilInputsAreEmpty() {
        isHeld = true
        for process in alive { process.requestStop() }
    }

    /// Deletes all records from the inputs and sources, and kills every live process. This follows an idle period, so
    /// snapshots must cover everything that was consumed.
    func forgetInputs() {
        note("the inputs are emptied, and every process is killed")
        isHeld = false
        for (partition, log) in world.cluster.logs where options.topics.contains(partition.topic) {
            log.delete(before: log.stable)
        }
        for partition in world.sourcePartitions {
            let log = world.cluster.log(partition)
            log.delete(before: log.stable)
        }
        (mayRefuse, accepts) = (false, false)
        let victims = alive
        for victim in victims { victim.kill() }
        for victim in victims { world.processDied(victim) }
    }

    /// Kills all processes, and then deletes and recreates one partition of an input or of the journal.
    private func renew(isInput: Bool) {
        if isHeld || hasRenewed { return }
        isHeld = true
        for victim in alive {
            victim.kill()
            world.processDied(victim)
        }
        // Wait until every open transaction has ended.
        schedule.after(options.transactionMilliseconds + 3_000) { [self] in
            isHeld = false
            // Pick an input that all rules versions read. Otherwise a process with other rules could start and
            // correctly notice nothing.
            let topics = options.topics(0).filter { $0 != World.outputs.events }
            if isInput && topics.isEmpty { return }
            let topic = isInput ? dice.pick(topics) : World.outputs.journal
            let shard = Int32(dice.int(0...Int(options.shards) - 1))
            let log = world.cluster.log(TopicPartition(topic: topic, partition: shard))
            let wasUsed = isInput ? world.cluster.group.committed[log.partition] ?? 0 > 1 : log.end > 0
            if isOver || !alive.isEmpty || log.hasOpenTransactions || !wasUsed { return }
            note("\(log.partition) is deleted and recreated")
            log.renew()
            hasRenewed = true
            if isInput {
                world.cluster.group.forgetPositions(of: topic)
                mustRefuse = true
            } else {
                mayRefuse = true
            }
        }
    }
}
