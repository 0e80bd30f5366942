// Scripted simulations of intake scenarios that a random seed is unlikely to produce. The intake is the stage that maps
// source records to events and repartitions them by customer id.
import Testing
import Worker

@testable import Intake
@testable import Simulator

@Suite struct IntakeScenarioTests {
    /// Runs the processes in sequence, each for 8 simulated seconds without faults. Returns how their workers and
    /// intakes ended.
    private static func endings(of starts: [(rebuilds: Bool, before: (World) -> Void)]) -> [WorkerEnding] {
        var options = Options(seed: 1)
        (options.topics, options.shards, options.workers) = ([World.outputs.events], 1, 1)
        (options.slowness, options.latency, options.variesInputs) = (1, 2, false)
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        var all: [WorkerEnding] = []
        for (number, start) in starts.enumerated() {
            start.before(world)
            var hasEnded = false
            world.onEnd = { _, endings in
                all += endings
                hasEnded = true
            }
            let process = SimulatedProcess(
                world, name: "p#\(number)", instance: "p", version: 0, rebuilds: start.rebuilds, skew: 0)
            process.start()
            world.scheduler.after(8_000) { process.requestStop() }
            let until = world.scheduler.now + 60_000
            while !hasEnded && world.scheduler.now < until && world.scheduler.step() {}
        }
        return all
    }

    /// Sets up a source with three records and deletes them all, although the intake has only read the first.
    private static func loseRecords(_ world: World) {
        let source = world.sourcePartitions[0]
        let (arena, now) = (world.cluster.arena, world.scheduler.now)
        for _ in 0..<3 { world.cluster.log(source).append(LogEntry(timestamp: now, key: nil, value: nil)) }
        world.cluster.log(source).delete(before: 3)
        let key = arena.store(Array("positions/\(source.topic)".utf8))
        let value = arena.store(Array("1".utf8))
        world.cluster.log(World.intakeStatePartition).append(LogEntry(timestamp: now, key: key, value: value))
    }

    private static func isRefused(_ ending: WorkerEnding) -> Bool {
        if case .refused(let text, .unreadRecords?) = ending {
            text.contains("before the intake had read")
        } else {
            false
        }
    }

    @Test func intakeRefusesToStartAfterALoss() {
        let endings = Self.endings(of: [(false, Self.loseRecords)])
        #expect(endings.count == 2 && endings.contains(where: Self.isRefused), "\(endings)")
    }

    /// The first start accepts the loss with `--rebuild`. The second start omits that option, as the manual instructs,
    /// and no new records have arrived by then.
    @Test func acceptedLossStaysAcceptedAfterARestart() {
        let endings = Self.endings(of: [(true, Self.loseRecords), (false, { _ in })])
        #expect(endings.count == 4 && !endings.contains(where: Self.isRefused), "\(endings)")
    }

    /// Starts a process while a restore is running, and lets the restore write the rest `delay` ms later. Returns the
    /// customers of the events that the intake has written, unless the process refused to start.
    private static func customers(seed: UInt64, restoreEndsAfter delay: Int64) -> [String]? {
        var options = Options(seed: seed)
        (options.topics, options.shards, options.workers) = ([World.outputs.events], 1, 1)
        (options.hasIdentity, options.faults, options.variesInputs) = (true, [], false)
        (options.slowness, options.latency, options.isEventClock) = (1, 10, true)
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        let (source, now) = (world.sourcePartitions[0], world.scheduler.now)
        func append(_ key: [UInt8], _ value: [UInt8]?, to partition: TopicPartition) {
            let arena = world.cluster.arena
            world.cluster.log(partition).append(
                LogEntry(timestamp: now, key: arena.store(key), value: value.map { arena.store($0) }))
        }
        for id in ["read", "erased", "new"] {
            let click = CustomerAction(kind: .click, eventID: id, customer: id, time: now - 1_000)
            append(Array(id.utf8), Array(click.json.utf8), to: source)
        }
        world.publish(RestoreMarker.record(group: World.group, isSet: true))
        world.scheduler.after(delay) {
            var erased = ErasedList()
            for record in erased.set(.init(cutoff: now, erasedAt: now), for: Array("erased".utf8)) {
                append(record.key, record.value, to: TopicPartition(topic: World.outputs.erased, partition: 0))
            }
            for state in [IntakeStateRecord.positions(source: source.topic, [1]), .group(World.group)] {
                append(state.key, state.value, to: World.intakeStatePartition)
            }
            world.publish(RestoreMarker.record(group: World.group, isSet: false))
        }
        var hasEnded = false
        world.onEnd = { _, _ in hasEnded = true }
        SimulatedProcess(world, name: "p#0", instance: "p", version: 0, rebuilds: false, skew: 0).start()
        while !hasEnded && world.scheduler.now < now + 3_000 && world.scheduler.step() {}
        return hasEnded ? nil : world.eventLogs[0].committed().map(\.entry.keyText).filter { !$0.isEmpty }
    }

    /// The restore ends between any two requests of the start. It has read the first record and erased the second.
    @Test func anIntakeThatStartsAsARestoreEndsSeesAllThatItWrote() {
        let results = (1...8).flatMap { seed in (0..<30).map { Self.customers(seed: seed, restoreEndsAfter: $0) } }
        #expect(Set(results) == [nil, ["new"]])
    }

    /// The drill may begin between a process's exit and the moment at which the supervisor sees it.
    @Test(arguments: [true, false]) func aRefusalJustBeforeARestoreIsJudgedByTheEarlierFaults(isJustified: Bool) {
        var options = Options(seed: 1)
        (options.topics, options.shards, options.workers, options.processes) = ([World.outputs.events], 1, 1, 1)
        (options.faults, options.variesInputs) = ([], false)
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        Self.loseRecords(world)
        let faults = FaultInjector(world, random: SeededRandom(1, 7))
        faults.mayRefuseToStart = isJustified
        let until = world.scheduler.now + 60_000
        while !faults.processes.contains(where: \.isDead) && world.scheduler.now < until && world.scheduler.step() {}
        faults.stopForRestore()
        while world.scheduler.now < until && world.scheduler.step() {}
        #expect(world.statistics.refusals == 1 && world.violations.isEmpty == isJustified, "\(world.violations)")
    }

    /// The watermark is the time up to which the intake has read every source. It may reach the moment at which a
    /// partition was added, but must then wait until the intake has read that partition.
    @Test func auditDetectsAWatermarkPastARecordInANewPartition() throws {
        var options = Options(seed: 1)
        options.topics = [World.outputs.events]
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        let until = world.scheduler.now + 60_000
        while world.partitionCreationTimes.isEmpty && world.scheduler.now < until && world.scheduler.step() {}
        let added = try #require(world.partitionCreationTimes.first, "this seed must add a partition")
        world.cluster.log(added.key).append(LogEntry(timestamp: added.value + 1_000, key: nil, value: nil))
        func violation(afterWriting watermark: Int64) -> String {
            let key = world.cluster.arena.store(Array("read-until".utf8))
            let value = world.cluster.arena.store(Array(String(watermark).utf8))
            world.cluster.log(World.intakeStatePartition).append(LogEntry(timestamp: watermark, key: key, value: value))
            do throws(Violation) {
                try IntakeAudit(world, nil).run(isComplete: false, clockAdvances: [])
                return ""
            } catch { return error.text }
        }
        #expect(violation(afterWriting: added.value) == "")
        #expect(violation(afterWriting: added.value + 1_300).hasSuffix("offset 0 had not been read"))
    }
}
