// Injects faults into a simulated run, repairs them later, and restarts dead processes.
import Worker

/// Acts as both the fault injector and the process supervisor. No fault is injected after `heal`.
final class FaultInjector {
    private let world: World
    private let random: SeededRandom
    private let clockRandom: SeededRandom
    private let reloadRandom: SeededRandom
    private var isHealed = false
    private(set) var processes: [SimulatedProcess] = []
    private var startCount = 0
    private var rulesIndex = 0
    /// True if a fault may have made data unavailable that recovery needs. A process may then refuse to start.
    var mayRefuseToStart = false
    /// True if a worker learnt only in its final commit that it was fenced. It then leaves no snapshot, as if killed.
    private var hasFailedToStop = false
    private var usesRebuild = false
    /// True if an input was deleted and recreated. `--rebuild` cannot recover from that, so a process must refuse to
    /// start.
    private(set) var mustRefuseToStart = false
    private var hasRecreatedTopic = false
    /// While this is true, no process is started.
    private var areStartsBlocked = false
    private var isRestoring = false
    private let skews: ClockSkews
    /// True if a process refused to start and the operator cannot or will not use `--rebuild`. This ends the run.
    private(set) var hasRefusedToStart = false
    /// The instance names that were taken by a second process while the first was still alive.
    private(set) var duplicatedInstances: Set<String> = []
    /// The instance names for which the supervisor keeps one process running.
    private var desiredInstances: [String]

    init(_ world: World, random: SeededRandom) {
        self.world = world
        self.random = random
        clockRandom = SeededRandom(world.options.seed, 13)
        reloadRandom = SeededRandom(world.options.seed, 29)
        skews = ClockSkews(world)
        desiredInstances = (0..<world.options.processes).map { "p\($0)" }
        world.onEnd = { [unowned self] in handleExit($0, $1) }
        world.onDeath = { [unowned self] process in
            world.statistics.kills += 1
            startLater(process.instance)
        }
        for name in desiredInstances { startLater(name) }
        scheduleNextFault()
    }

    private var scheduler: Scheduler { world.scheduler }
    private var options: Options { world.options }

    private func traceFault(_ text: String) { world.trace.record(scheduler.now, "fault: \(text)") }

    // MARK: Supervision

    private func isAlive(_ instance: String) -> Bool { processes.contains { $0.instance == instance && !$0.isDead } }

    private func startLater(_ instance: String) {
        scheduler.after(isHealed ? 50 : random.delay(4_000)) { [unowned self] in
            if areStartsBlocked || isRestoring { return startLater(instance) }
            if desiredInstances.contains(instance) && !isAlive(instance) && !hasRefusedToStart { start(instance) }
        }
    }

    private func start(_ instance: String) {
        startCount += 1
        let hasLateClock = !isHealed && options.faults.contains(.lateClock) && clockRandom.one(in: 2)
        let behind = hasLateClock ? clockRandom.pick([3_600_000, 3 * 86_400_000] as [Int64]) : 0
        let rules = world.ruleFiles.file(of: instance, current: currentRules)
        let process = SimulatedProcess(
            world, name: "\(instance)#\(startCount)", instance: instance, version: rules,
            rebuilds: usesRebuild,
            skew: random.int64(-50...50) - behind)
        processes.removeAll { $0.isDead && $0.fibers.isEmpty }
        processes.append(process)
        if hasLateClock {
            traceFault("the clock of \(process.name) is \(behind) ms behind at start-up")
            scheduler.after(clockRandom.int64(0...options.agreement)) { [unowned self] in
                if !isHealed { skews.correct(process, behind: behind) }
            }
        }
        world.trace.record(
            scheduler.now,
            "\(process.name): starts with rules \(rules)\(usesRebuild ? ", --rebuild" : "")")
        process.start()
        if !isHealed && options.faults.contains(.killAtPoint) && random.one(in: 2) {
            process.crashPointsLeft = random.int(0...random.pick([100, 1_000, 6_000]))
        }
    }

    private func handleExit(_ process: SimulatedProcess, _ endings: [WorkerEnding]) {
        for ending in endings {
            switch ending {
            case .stopped: break
            case .stoppedUncommitted: if isHealed && areStartsBlocked { hasFailedToStop = true }
            case .defect(let text): world.report("a worker detected a bug: \(text)")
            case .misconfigured(let text): world.report("the rules of the run were unexpectedly rejected: \(text)")
            case .fenced(let text):
                let mayBeLateRequest = options.faults.contains(.lateRequest) && options.faults.count > 1
                if !duplicatedInstances.contains(process.instance) && !mayBeLateRequest {
                    world.report("\(process.name) was fenced although no other process took its name: \(text)")
                }
            case .refused(let text, _) where options.hasRestores && text.contains("a restore of this group has not"):
                break
            // It is restarted until its file has been updated, or another instance has rebuilt the shard.
            case .refused(let text, _) where usesRebuild && text.contains("cannot be rebuilt, because it has rules"):
                break
            case .refused(let text, _):
                world.statistics.refusals += 1
                let isRecreatedInput = mustRefuseToStart && text.contains("was deleted and recreated")
                let isLoss =
                    text.contains("cannot be recovered")
                    || text.contains("deleted before the intake had read")
                if !isRecreatedInput && (!mayRefuseToStart || !isLoss) {
                    world.report("\(process.name) refused to start although no fault justifies it: \(text)")
                }
                let needsRestore = isRecreatedInput || text.contains("no state from after its restore")
                if options.rebuilds && !needsRestore { usesRebuild = true } else { hasRefusedToStart = true }
            }
        }
        startLater(process.instance)
    }

    private var alive: [SimulatedProcess] { processes.filter { !$0.isDead } }

    /// Creates the process of a command, which suffers the same faults as a daemon.
    func startCommand(_ name: String) -> SimulatedProcess {
        startCount += 1
        world.disk.replaceMachine(of: name)
        let process = SimulatedProcess(
            world, name: "\(name)#\(startCount)", instance: name, version: options.rules[rulesIndex], rebuilds: false,
            skew: random.int64(-50...50))
        if !isHealed && random.one(in: 2) { process.crashPointsLeft = random.int(0...random.pick([200, 600])) }
        processes.append(process)
        return process
    }

    /// Kills the daemons, and starts none until `startDaemons`. No earlier loss excuses a refusal after a restore.
    func stopForRestore() {
        // A process that has just refused to start is judged by the faults that came before it.
        for process in processes { process.reportExit() }
        (isRestoring, hasRefusedToStart, mayRefuseToStart) = (
            true, false, world.disk.failsReads && options.copies == nil
        )
        (mustRefuseToStart, usesRebuild) = (false, false)
        for process in alive where !process.workers.isEmpty { process.kill() }
    }

    func startDaemons() {
        isRestoring = false
        for name in desiredInstances { startLater(name) }
    }

    func stopAll() {
        desiredInstances = []
        for process in alive { process.requestStop() }
    }

    var allAreDead: Bool { alive.isEmpty }
    var allAreRunning: Bool {
        desiredInstances.allSatisfy { name in
            processes.contains { $0.instance == name && !$0.isDead && !$0.isPaused && $0.isReady }
        }
    }

    /// Stops injecting faults, and repairs those that are still active.
    func heal() {
        isHealed = true
        traceFault("injection ends, and active faults are repaired")
        let cluster = world.cluster
        if cluster.isDown { for group in cluster.groups { group.renewSessions() } }
        cluster.isDown = false
        cluster.markerMilliseconds = 20
        cluster.skipsMarkers = false
        (world.lostResponsePercent, world.inDoubtCommitPercent, world.isRegistryDown) = (0, 0, false)
        (world.disk.isFull, world.disk.failsSync, world.disk.failsReads) = (false, false, false)
        world.disk.syncMilliseconds = 3
        for process in alive {
            process.isCutOff = false
            process.hasHungProducer = false
            process.crashPointsLeft = nil
            process.skew = 0
            if process.isPaused { process.resume() }
        }
        // A change of inputs takes effect only when every process has been restarted with it.
        // Numbered rules may be a rollback, which takes the same.
        world.ruleFiles.updateAll()
        for process in alive where inputs != options.topics(process.version) || options.numbersRules {
            process.requestStop()
        }
        for name in desiredInstances { startLater(name) }
    }

    /// The input topics that a process would read if it started now.
    var inputs: [String] { options.topics(currentRules) }
    /// The rule set of the latest file.
    var currentRules: Int { options.rules[rulesIndex] }

    // MARK: Fault injection

    private func scheduleNextFault() {
        scheduler.after(random.int64(1...2 * options.faultMilliseconds)) { [unowned self] in
            if isHealed { return }
            if !options.faults.isEmpty { inject(random.pick(options.faults)) }
            scheduleNextFault()
        }
    }

    /// Runs `action`, which usually repairs a fault, after a delay. Does nothing if `heal` is called first.
    private func afterUnlessHealed(_ milliseconds: Int64, _ action: @escaping () -> Void) {
        scheduler.after(milliseconds) { [unowned self] in if !isHealed { action() } }
    }

    private func inject(_ fault: Fault) {
        switch fault {
        case .kill, .killAtPoint, .powerLoss, .pause, .restart, .scale, .takeOver, .diskLost, .staleFile:
            injectProcessFault(fault)
        case .diskFull, .diskBroken, .diskUnreadable, .slowDisk, .bitRot, .misnamedFile, .wipe: injectDiskFault(fault)
        case .retention, .unreadDeleted:
            if world.applyRetention(includingUnread: fault == .unreadDeleted, random) { mayRefuseToStart = true }
        case .journalRecreated, .inputRecreated:
            if random.one(in: 6) { recreatePartition(isInput: fault == .inputRecreated) }
        default: injectClusterFault(fault)
        }
    }

    private func injectProcessFault(_ fault: Fault) {
        guard let victim = alive.isEmpty ? nil : random.pick(alive) else { return }
        switch fault {
        case .kill:
            traceFault("kill \(victim.name)")
            victim.kill()
            world.processDied(victim)
        case .diskLost:
            traceFault("kill \(victim.name), whose disk is lost for good")
            for process in alive where process.instance == victim.instance { process.kill() }
            world.disk.replaceMachine(of: victim.instance)
            world.statistics.lostDisks += 1
            world.processDied(victim)
        case .killAtPoint: victim.crashPointsLeft = random.int(0...300)
        case .powerLoss:
            traceFault("power loss")
            let victims = alive
            for victim in victims { victim.kill() }
            world.disk.losePower()
            for victim in victims { world.processDied(victim) }
        case .pause, .takeOver:
            traceFault("pause \(victim.name)")
            victim.pause()
            let milliseconds = random.one(in: 2) ? random.delay(1_000) : options.sessionMilliseconds * 2
            afterUnlessHealed(milliseconds) { if !victim.isDead { victim.resume() } }
            if fault == .takeOver && !victim.workers.isEmpty {
                afterUnlessHealed(random.int64(0...milliseconds)) { [self] in
                    if areStartsBlocked || isRestoring { return }
                    traceFault("start a second process with the name \(victim.instance)")
                    duplicatedInstances.insert(victim.instance)
                    start(victim.instance)
                }
            }
        case .staleFile:
            traceFault("\(victim.name) restarts from an old image")
            world.ruleFiles.restoreImage(of: victim.instance, from: options.rules[...rulesIndex])
            victim.requestStop()
        case .restart:
            traceFault("restart \(victim.name)")
            victim.requestStop()
        default:
            if desiredInstances.count > options.processes {
                traceFault("remove a process")
                let name = desiredInstances.removeLast()
                world.ruleFiles.remove(name)
                for process in alive where process.instance == name { process.requestStop() }
            } else {
                traceFault("add a process")
                desiredInstances.append("q\(startCount)")
                startLater("q\(startCount)")
            }
        }
    }

    private func injectDiskFault(_ fault: Fault) {
        let disk: SimulatedDisk = world.disk
        let milliseconds = random.delay(6_000)
        switch fault {
        case .diskFull:
            disk.isFull = true
            afterUnlessHealed(milliseconds) { disk.isFull = false }
        case .diskBroken:
            disk.failsSync = true
            afterUnlessHealed(milliseconds) { disk.failsSync = false }
        case .diskUnreadable:
            disk.failsReads = true
            noteLostSnapshots()
            afterUnlessHealed(milliseconds) { disk.failsReads = false }
        case .misnamedFile: if disk.copyToWrongName() { traceFault("a snapshot is copied to a wrong name") }
        case .slowDisk:
            disk.syncMilliseconds = 4_000
            afterUnlessHealed(milliseconds) { disk.syncMilliseconds = 3 }
        case .bitRot:
            if disk.flipBit() {
                traceFault("a bit of a snapshot is flipped")
                noteLostSnapshots()
            }
        default:
            if !random.one(in: 4) { return }
            traceFault("every snapshot is deleted")
            disk.wipe()
            noteLostSnapshots()
        }
    }

    /// With the state in Kafka, no fault of a disk excuses a refusal.
    private func noteLostSnapshots() { if options.copies == nil { mayRefuseToStart = true } }

    private func injectClusterFault(_ fault: Fault) {
        let cluster = world.cluster
        let milliseconds = random.delay(2 * options.sessionMilliseconds)
        switch fault {
        case .cutOff:
            guard let victim = alive.isEmpty ? nil : random.pick(alive) else { return }
            traceFault("\(victim.name) is cut off")
            victim.isCutOff = true
            afterUnlessHealed(milliseconds) { victim.isCutOff = false }
        case .brokersDown:
            traceFault("the brokers are unreachable")
            cluster.isDown = true
            afterUnlessHealed(milliseconds) {
                cluster.isDown = false
                for group in cluster.groups { group.renewSessions() }
            }
        case .hungProducer:
            guard let victim = alive.isEmpty ? nil : random.pick(alive) else { return }
            traceFault("a producer of \(victim.name) will hang in its next commit")
            victim.hasHungProducer = true
        case .lostResponses:
            world.lostResponsePercent = random.pick([40, 95])
            afterUnlessHealed(milliseconds) { [self] in world.lostResponsePercent = 0 }
        case .inDoubtCommits:
            world.inDoubtCommitPercent = 30
            afterUnlessHealed(milliseconds) { [self] in world.inDoubtCommitPercent = 0 }
        case .slowMarkers:
            cluster.markerMilliseconds = 2_000
            afterUnlessHealed(milliseconds) { cluster.markerMilliseconds = 20 }
        case .skippedMarkers:
            traceFault("aborts are completed without markers")
            cluster.skipsMarkers = true
            afterUnlessHealed(milliseconds) { cluster.skipsMarkers = false }
        case .lateRequest:
            guard let victim = alive.isEmpty ? nil : random.pick(alive) else { return }
            if options.hasIntake && random.one(in: 3) {
                traceFault("a delayed duplicate request from the intake arrives")
                if random.one(in: 2) {
                    _ = cluster.initProducer(SimulatedIntake.transactionalID)
                } else {
                    cluster.intakeGroup.deliverLateJoin(victim.instance)
                }
                return
            }
            let worker = "\(victim.instance)-\(random.int(0...options.workers - 1))"
            traceFault("a delayed duplicate request from \(worker) arrives")
            if options.seed.isMultiple(of: 2) {
                _ = cluster.initProducer(worker)
            } else {
                cluster.group.deliverLateJoin(worker)
            }
        case .expiredOffsets:
            traceFault("the group's committed offsets expire")
            for group in cluster.groups { group.removeOffsets() }
        case .registryDown:
            traceFault("the schema registry is unreachable")
            world.isRegistryDown = true
            afterUnlessHealed(random.int64(500...5_000)) { [self] in world.isRegistryDown = false }
        case .replayKilled:
            let shard = Int32(random.int(0...Int(options.shards) - 1))
            let log = cluster.log(TopicPartition(topic: World.outputs.events, partition: shard))
            let producer = cluster.newProducer()
            traceFault("a replay of dead letters is killed, and a transaction stays open in \(log.partition)")
            log.append(LogEntry(timestamp: scheduler.now, key: nil, value: nil), producer: producer)
            // Abort the transaction even after `heal`, because only the broker's timeout can end it.
            scheduler.after(random.int64(0...options.transactionMilliseconds)) { [self] in
                log.writeMarker(producer, .aborted, at: scheduler.now)
            }
        case .lateClock: break
        case .clockJump:
            guard let victim = alive.isEmpty ? nil : random.pick(alive) else { return }
            let jump = random.pick([3_600_000, -3_600_000, 86_400_000, -86_400_000, 10_000, -10_000, 800])
            // A clock that stays off by more than a day causes records to be rejected
            // (docs/development/decisions/0026).
            func isTolerated(_ jump: Int) -> Bool { abs(victim.skew + Int64(jump)) <= 86_900_000 }
            guard isTolerated(jump) else { return }
            traceFault("the clock of \(victim.name) jumps by \(jump) ms")
            skews.applyJump(victim, by: Int64(jump))
            if random.one(in: 2) {
                afterUnlessHealed(milliseconds) { [self] in
                    if isTolerated(-jump) { skews.applyJump(victim, by: -Int64(jump)) }
                }
            }
        default:
            if rulesIndex + 1 < options.rules.count {
                rulesIndex += 1
                world.fitPublisher.extend(for: options.rules[rulesIndex], after: options.rules[rulesIndex - 1])
                traceFault("rules \(options.rules[rulesIndex]) apply to every process that starts from now on")
                world.ruleFiles.forgetSome(of: desiredInstances, former: options.rules[rulesIndex - 1])
                guard let victim = alive.isEmpty ? nil : random.pick(alive) else { return }
                victim.requestStop()
                // Some processes reload the rules, as with `systemctl reload`. A reload cannot change the inputs.
                for process in alive where process !== victim && reloadRandom.one(in: 2) {
                    if options.topics(process.version) != inputs { continue }
                    traceFault("\(process.name) reloads the rules")
                    process.reload(version: world.ruleFiles.file(of: process.instance, current: currentRules))
                }
            }
        }
    }

    /// True if none of this run's faults can destroy a completed snapshot.
    var keepsSnapshots: Bool { options.faults.allSatisfy { ![.wipe, .bitRot, .misnamedFile].contains($0) } }

    var isAnyShardReplaying: Bool {
        alive.flatMap(\.workers).contains { $0.status.shards.contains(where: \.isReplaying) }
    }

    /// Stops every process gracefully, and starts no new one until `emptyInputs` is called.
    func stopUntilInputsAreEmpty() {
        areStartsBlocked = true
        for process in alive { process.requestStop() }
    }

    /// Deletes the records from the inputs and sources, and kills every live process. This follows an idle period, so
    /// snapshots must cover everything that was consumed.
    func emptyInputs() {
        traceFault("the inputs are emptied, and every process is killed")
        areStartsBlocked = false
        // In runs with erasure, leave the intake's events topic alone. The intake may write a no-op filler record to it
        // at any time, and only the workers may trim it.
        for log in options.topics.flatMap(world.cluster.logs(of:)) where !options.hasIdentity && !hasFailedToStop {
            log.delete(before: log.lastStableOffset)
        }
        for partition in world.sourcePartitions {
            let log = world.cluster.log(partition)
            log.delete(before: log.lastStableOffset)
        }
        (mayRefuseToStart, usesRebuild) = (false, false)
        let victims = alive
        for victim in victims { victim.kill() }
        for instance in desiredInstances { world.disk.replaceMachine(of: instance) }
        for victim in victims { world.processDied(victim) }
    }

    /// Kills all processes, and then deletes and recreates one partition of an input or of the journal, the topic that
    /// describes each committed batch.
    private func recreatePartition(isInput: Bool) {
        if areStartsBlocked || isRestoring || hasRecreatedTopic { return }
        areStartsBlocked = true
        for victim in alive {
            victim.kill()
            world.processDied(victim)
        }
        // Wait until every open transaction has ended.
        scheduler.after(options.transactionMilliseconds + 3_000) { [self] in
            areStartsBlocked = false
            // Pick an input that all rules versions read. Otherwise a process with other rules could start and,
            // correctly, detect no problem.
            let topics = options.topics(0).filter { $0 != World.outputs.events }
            if isInput && topics.isEmpty { return }
            let topic = isInput ? random.pick(topics) : World.outputs.journal
            let shard = Int32(random.int(0...Int(options.shards) - 1))
            let log = world.cluster.log(TopicPartition(topic: topic, partition: shard))
            let wasUsed = isInput ? world.cluster.group.committed[log.partition] ?? 0 > 1 : log.end > 0
            if isHealed || !alive.isEmpty || log.hasOpenTransactions || !wasUsed { return }
            traceFault("\(log.partition) is deleted and recreated")
            log.recreate()
            hasRecreatedTopic = true
            if isInput {
                world.cluster.group.removeOffsets(of: topic)
                mustRefuseToStart = true
            } else {
                mayRefuseToStart = true
            }
        }
    }
}
