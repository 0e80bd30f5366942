// Scripted simulations of intake scenarios that a random seed is unlikely to produce. The intake is the stage that maps
// source records to events and repartitions them by customer id.
import Testing
import Worker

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
