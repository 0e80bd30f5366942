// Plays an operator's bad day while faults are injected: backups, a disaster, and a restore that is run until it finishes.
// Some days end with a recount, and on others the restore takes back a wrong file.
import Backup
import Codec
import Model
import Worker

final class RestoreDrill {
    /// What is lost besides the snapshots. After a `move`, the former cluster can still be read.
    enum Disaster: CaseIterable { case disks, stateTopics, outputs, cluster, move }

    private let world: World
    private let faults: FaultInjector
    private let random: SeededRandom
    /// Runs the scheduler for at most the given time in ms, and returns whether the condition became true.
    private let run: (Int64, () -> Bool) -> Bool
    private var backup: [UInt8]?
    /// When the backup began, the number of imports before it, and whether a rebuild has affected its state.
    private var atBackup = (time: Int64.max, imports: 0, isRebuilt: false)
    private var former: SimulatedCluster?
    private var hasLostOutputs = false
    /// Unlike `hasLostOutputs`, this outlasts a new backup.
    private var hasEverDeletedEvents = false
    /// The index in `restores` at which the attempts of the recount begin.
    private var firstRecount = Int.max
    /// Whether the snapshots survive a lost cluster, and whether the day ends with a recount.
    private let keepsSnapshots: Bool
    private let recounts: Bool
    private(set) var restores: [RestoreAttempt] = []

    /// Returns true for one seed in six. The random stream was chosen so that no older regression seed is among them.
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 1111).one(in: 6) }

    /// Adds the disasters. Whatever exempts a run from some checks becomes rarer.
    static func adapt(_ options: inout Options) {
        let random = SeededRandom(options.seed, 71)
        options.hasPortraits = random.chance(60)
        (options.isEventClock, options.hasIdentity) = (random.chance(50), random.chance(50))
        if options.hasIdentity || random.one(in: 3) { options.topics = [World.outputs.events] }
        if !random.one(in: 4) { options.faults.removeAll(where: [Fault.retention, .unreadDeleted].contains) }
        // A restore refuses a configuration that has dropped the intake.
        if options.hasIntake && options.topics(0).last != World.outputs.events { options.variesInputs = false }
        options.records = options.hasIdentity ? 200 : 120
        options.disasters = (0..<random.pick([1, 2, 3])).map { _ in random.pick(Disaster.allCases) }
        (options.rebuilds, options.hasVisitors) = (random.one(in: 4), random.one(in: 3))
        (options.hasBackfill, options.hasImports) = (random.one(in: 5), random.one(in: 2))
        if options.hasImports && (2...3).contains(options.seed % 5) { options.importPatience = 20_000 }
        if options.isEventClock { options.emitFrom = .min }
        if random.one(in: 2) { options.limits = options.limits.map { _ in StateLimits() } }
        if options.hasPortraits { options.rules[0] %= 2 }
        // Some runs gain an input or the intake, and keep it.
        guard options.topics.count > 1 && random.one(in: 3) else { return }
        (options.variesInputs, options.rules, options.hasImports) = (true, [0, 1], false)
        options.faults =
            options.faults.filter { ![.newVersion, .takeOver, .unreadDeleted].contains($0) } + [.newVersion]
    }

    /// Returns true for one seed in thirty, none of which has the ordinary drill or is an older regression seed.
    static func undoesImport(_ seed: UInt64) -> Bool { !isEnabled(seed) && SeededRandom(seed, 1308).one(in: 25) }

    /// An undo refuses if records are lost, so these runs have only faults that destroy nothing.
    static func adaptForUndo(_ options: inout Options) {
        let kept: [Fault] = [
            .kill, .killAtPoint, .powerLoss, .pause, .cutOff, .brokersDown, .lostResponses, .inDoubtCommits,
            .slowMarkers,
            .restart, .scale,
        ]
        (options.faults, options.disasters) = (options.faults.filter(kept.contains), [.disks])
        (options.undoesImport, options.hasIdentity, options.hasPortraits) = (true, true, true)
        (options.topics, options.variesInputs, options.isTransactionalUpstream) = ([World.outputs.events], false, false)
        (options.rules, options.limits[0], options.emitFrom, options.records) = ([0], StateLimits(), .min, 200)
        (options.hasFits, options.hasEdits, options.hasVisitors, options.waitsForOrders) = (false, false, false, false)
        (options.hasBackfill, options.hasImports, options.importPatience) = (false, false, nil)
    }

    init(_ world: World, _ faults: FaultInjector, run: @escaping (Int64, () -> Bool) -> Bool) {
        (self.world, self.faults, self.run) = (world, faults, run)
        random = SeededRandom(world.options.seed, 72)
        keepsSnapshots = world.mutation == nil && SeededRandom(world.options.seed, 73).one(in: 2)
        recounts = world.mutation?.needsRecount ?? SeededRandom(world.options.seed, 74).one(in: 3)
    }

    private func wait(_ range: ClosedRange<Int64>) { _ = run(random.int64(range)) { false } }
    private func trace(_ text: String) { world.trace.record(world.scheduler.now, text) }

    func execute(_ cockpit: SimulatedCockpit?) throws(Violation) {
        wait(2_000...8_000)
        for disaster in world.options.disasters {
            // A later disaster is mostly repaired with the same backup.
            if backup == nil || random.one(in: 3) { try backUp() }
            guard var backup else { return }
            if world.options.undoesImport { sendWrongFile() }
            let trials = world.cluster.committed(in: World.outputs.trials).count
            wait(0...8_000)
            let losesTrials = disaster == .outputs && world.cluster.committed(in: World.outputs.trials).count > trials
            cockpit?.isStopped = true
            if disaster == .cluster && keepsSnapshots { backup = try addSnapshots(to: backup) }
            strike(disaster)
            wait(0...8_000)
            try restore(backup)
            cockpit?.isStopped = false
            wait(1_000...10_000)
            let hasActions = world.options.hasPortraits && !world.options.rules.contains(2)
            try resume(mustBePaused: hasActions && (disaster == .cluster || losesTrials))
        }
        if let backup, faults.hasRefusedToStart || faults.mustRefuseToStart {
            faults.heal()
            cockpit?.isStopped = true
            try restore(backup)
            cockpit?.isStopped = false
        } else if recounts && !world.options.undoesImport {
            try recount(cockpit)
        }
    }

    /// Returns once the intake has read the file, because an undo refuses until then.
    private func sendWrongFile() {
        world.isSendingWrongFile = true
        wait(2_000...8_000)
        world.isSendingWrongFile = false
        let requests = TopicPartition(topic: World.outputs.requests, partition: 0)
        let end = world.cluster.log(requests).end
        func isRead() -> Bool { world.committedOffset(ofSource: requests) >= end }
        if !run(30_000, isRead) { faults.heal() }
        _ = run(120_000, isRead)
    }

    /// Kills the daemons, and returns what a restore makes of the backup and of what they have left on the disk. Their
    /// copy of the topics is up to a second old.
    private func addSnapshots(to backup: [UInt8]) throws(Violation) -> [UInt8] {
        guard let copy = try repeatCommand("copy", { try $0.copyTopics() }) else { return backup }
        wait(0...1_000)
        faults.stopForRestore()
        self.backup = try repeatCommand("compose") { try $0.compose(backup, copy: copy) }
        atBackup.isRebuilt = isRebuilt
        world.statistics.salvages += 1
        return self.backup ?? backup
    }

    private func recount(_ cockpit: SimulatedCockpit?) throws(Violation) {
        let mayBeDamaged = faults.mayRefuseToStart
        faults.stopForRestore()
        world.editPublisher.stop()
        defer { faults.startDaemons() }
        wait(200...200)
        guard let file = try repeatCommand("reduce", mayFail: true, { try $0.reduceState() }) else {
            faults.mayRefuseToStart = faults.mayRefuseToStart || mayBeDamaged
            return
        }
        cockpit?.isStopped = true
        (atBackup.isRebuilt, firstRecount) = (isRebuilt, restores.count)
        var hasPlanned = false
        try repeatCommand("recount") { [self] command in
            // A run whose last commit got no response has finished. The command never uses its file after that.
            if hasPlanned && !world.published.isRestoring { return }
            faults.stopForRestore()
            // A recount knows what subscribers were told, so deleted inputs do not make it lossy.
            restores.append(RestoreAttempt(world, isBlind: false, isLossy: false))
            var ports = command
            if random.one(in: 2) { ports.onDeletion = { [self] in faults.startDaemons() } }
            try ports.recount(from: file) { [self] in
                (hasPlanned, restores[restores.count - 1].lostIDs) = (true, world.customersOfDeletedRecords)
            }
        }
        importAgain()
        cockpit?.isStopped = false
        world.statistics.recounts += 1
    }

    /// If the recount waits, the orders come in two overlapping imports, of which the second may be too late.
    private func importAgain() {
        let imports = world.imports
        guard let patience = world.options.importPatience else { return imports.forEach(world.sendImport) }
        faults.startDaemons()
        for count in [imports.count / 2, imports.count] {
            wait(0...patience)
            imports.prefix(count).forEach(world.sendImport)
        }
        wait(0...patience)
        faults.heal()
        _ = run(3 * patience) { false }
    }

    /// True if the current state descends from one that `--rebuild` made.
    private var isRebuilt: Bool {
        atBackup.isRebuilt || world.rebuildTimes.contains { $0 > restores.last?.beganAt ?? .min }
    }

    func audit(isComplete: Bool) throws(Violation) {
        let readsAllInputs = world.options.rules == [0, 1] && faults.inputs == world.options.topics
        // Before its first commit, the intake begins at the oldest record, and no restore has reported that loss.
        let neverRead = world.producedLogs.flatMap { log in
            world.lostSourceRecords[log.partition, default: []].flatMap {
                log.committed(from: $0.lowerBound, below: $0.upperBound)
            }
        }
        let lost = restores.isEmpty ? neverRead.map { world.customer(of: $0.entry) } : restores.flatMap(\.lostIDs)
        let exemptions = Exemptions(
            world, lost: lost + world.customersLostBeforeIntake, readsAllInputs: readsAllInputs,
            recounts: restores.dropFirst(firstRecount))
        let audit = try RestoreAudit(world, restores, exemptions, isRebuilt: isRebuilt)
        guard isComplete else { return }
        let count = world.options.shards
        let states = try repeatCommand("audit", mayFail: faults.mayRefuseToStart) { command in
            try (0..<count).map { try command.shards.load($0) }
        }
        guard let states else {
            world.waives(.refusedStart, if: true)
            return
        }
        try audit.check(states.map(\.engine))
        for (shard, state) in zip(0..<count, states) {
            let version = state.version.withUnsafeBytes { Version(encoded: $0) }
            try world.editPublisher.checkFinal(version)
            try ProfileAudit(world: world).check(state.engine, version, shard: shard)
        }
    }

    /// Runs a command in a new process until it succeeds. The faults end if they keep preventing that.
    private func repeatCommand<Value>(
        _ name: String, mayFail: @autoclosure () -> Bool = false, _ body: @escaping (SimulatedCommand) throws -> Value
    ) throws(Violation) -> Value? {
        var problem = ""
        for attempt in 1...32 where world.violations.isEmpty {
            if attempt == 8 { faults.heal() }
            let process = faults.startCommand(name)
            var value: Value?
            world.scheduler.start(name, process) {
                do { value = try body(SimulatedCommand(process)) } catch { problem = "\(error)" }
                process.kill()
            }
            // No daemon ends a hanging transaction during a restore, which asks the operator to do so.
            for _ in 1...6
            where !process.isDead && !run(10_000, { process.isDead })
                && ["restore", "reduce", "recount", "copy"].contains(name)
            {
                world.cluster.abortHangingTransactions()
            }
            process.kill()
            trace("\(process.name): \(value == nil ? problem : "done")")
            if value != nil || attempt >= 4 && mayFail() { return value }
            wait(500...3_000)
        }
        throw Violation("the \(name) keeps failing: \(problem)")
    }

    private func backUp() throws(Violation) {
        let (time, imports) = (world.scheduler.now, world.imports.count)
        world.editPublisher.noteBackup()
        guard
            let file = try repeatCommand(
                "backup", mayFail: faults.mayRefuseToStart || faults.mustRefuseToStart, { try $0.backUp() })
        else { return }
        atBackup = (time, imports, isRebuilt)
        (backup, former, hasLostOutputs) = (file, nil, false)
    }

    private func strike(_ disaster: Disaster) {
        let (cluster, topics) = (world.cluster, World.outputs)
        faults.stopForRestore()
        world.editPublisher.stop()
        // Requests that are in flight still arrive.
        wait(200...200)
        world.disk.wipe()
        switch disaster {
        case .disks: break
        case .stateTopics: [topics.journal, topics.intake, topics.events, topics.relay].forEach(cluster.delete)
        case .outputs: for log in World.eventTopics.flatMap(cluster.logs) { log.delete(before: log.end) }
        case .cluster, .move:
            // Only the cluster on which the backup was taken can serve as the former one.
            former = disaster == .move && former == nil && !hasLostOutputs ? cluster.copy() : nil
            hasLostOutputs = former == nil
            cluster.number += 1
            world.ownTopics.map(\.name).forEach(cluster.delete)
        }
        if disaster == .outputs { (hasLostOutputs, hasEverDeletedEvents) = (true, true) }
        if world.options.topics == [topics.events] && random.one(in: 2) {
            // A restore refuses to overfill fewer shards.
            let least = world.options.hasLimits ? world.options.shards : cluster.topics[topics.warnings] ?? 1
            world.resize(to: least + Int32(random.int(0...2)))
        }
        trace("disaster: \(disaster); the restore will have \(world.options.shards) partitions")
    }

    private func restore(_ file: [UInt8]) throws(Violation) {
        var lacksImports = false
        try repeatCommand("restore") { [self] command in
            faults.stopForRestore()
            let starts = world.producedLogs.map { ($0, $0.start) }
            let restore = try command.plan(file, former: former)
            let plan = restore.plan
            trace("the plan: \(plan.resumptions + plan.losses + plan.doubts), unreadable: \(plan.unreadable)")
            lacksImports = lacksImports || plan.doubts.contains { $0.contains("import --send") }
            let recreated = world.producedLogs.filter { !$0.previousLogs.isEmpty }.map(\.partition)
            // Nothing shows that a partition was recreated if the backup had read none of it.
            let isUnnoticeable = recreated.contains { plan.backup.sources[$0.topic]?[Int($0.partition)].offset == 0 }
            let mayLose = world.producedLogs.contains { $0.start > 0 } || !recreated.isEmpty
            var attempt = RestoreAttempt(
                world, isBlind: !plan.unreadable.isEmpty,
                isLossy: isUnnoticeable || mayLose && !(plan.losses + plan.doubts).isEmpty)
            // If the backup has no position in a topic, nothing shows whether its events were deleted before the backup.
            let hasCause =
                hasLostOutputs
                || plan.unreadable.allSatisfy { plan.backup.outputs[$0] == nil && hasEverDeletedEvents }
            if !hasCause || !plan.losses.isEmpty && !mayLose && !world.options.variesInputs {
                world.report("the restore reports a loss that did not happen: \(plan.losses + plan.unreadable)")
            }
            if plan.lacksPlaybookEntries && plan.cannotRead("versions") { attempt.losesEntriesSince = atBackup.time }
            restores.append(attempt)
            var ports = command
            if random.one(in: 2) { ports.onDeletion = { [self] in faults.startDaemons() } }
            try restore.run(ports)
            // Until now, retention went by what the former state had read.
            let isOvertaken = starts.contains { log, startBefore in
                let offset = plan.offsets[log.partition.topic]?.dropFirst(Int(log.partition.partition)).first ?? .max
                return startBefore <= offset && offset < log.start
            }
            if isOvertaken { faults.mayRefuseToStart = true }
        }
        if lacksImports { world.imports[atBackup.imports...].forEach(world.sendImport) }
        faults.startDaemons()
        world.statistics.restores += 1
    }

    /// Acts as `rfmd resume`.
    private func resume(mustBePaused: Bool) throws(Violation) {
        let pause = world.published.pause
        if mustBePaused { restores[restores.count - 1].pausedUntil = world.scheduler.now }
        guard pause.isPaused else { return }
        world.publish(pause.confirmation)
    }
}
