// Scripted simulations in which retention deletes records after a restore's plan has found them.
import Backup
import Codec
import Model
import Testing
import Worker

@testable import Simulator

@Suite struct RestoreExpiryTests {
    enum Moment: CaseIterable { case afterThePlan, afterThePlanOfAMove, afterTheMarker }

    /// Runs a command in a process of its own, and returns its error, if any.
    private func run(_ name: String, in world: World, _ body: @escaping (SimulatedCommand) throws -> Void) -> String? {
        let process = SimulatedProcess(world, name: name, instance: name, version: 0, rebuilds: false, skew: 0)
        var problem: String? = "the \(name) did not end"
        world.scheduler.start(name, process) {
            do {
                try body(SimulatedCommand(process))
                problem = nil
            } catch { problem = "\(error)" }
            process.kill()
        }
        let end = world.scheduler.now + 120_000
        while !process.isDead && world.scheduler.now < end && world.scheduler.step() {}
        return problem
    }

    @Test(arguments: [World.outputs.requests, World.outputs.events, World.outputs.warnings], Moment.allCases)
    func aRestoreStopsOnceIfItsGapExpires(topic: String, moment: Moment) throws {
        var options = Options(seed: 1)
        (options.topics, options.shards, options.workers) = ([World.outputs.events], 1, 1)
        (options.faults, options.variesInputs, options.slowness, options.latency) = ([], false, 1, 2)
        // Without `identity`, imports go straight to `rfm.events`.
        (options.hasIdentity, options.disasters) = (topic == World.outputs.requests, [.move])
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        let (cluster, now) = (world.cluster, world.scheduler.now)
        let click = CustomerAction(kind: .click, eventID: "e", customer: "a", time: now)
        cluster.log(world.sourcePartitions[0]).append(
            LogEntry(timestamp: now, key: nil, value: cluster.arena.store(Array(click.json.utf8))))
        let daemon = SimulatedProcess(world, name: "p#0", instance: "p", version: 0, rebuilds: false, skew: 0)
        daemon.start()
        while world.scheduler.now < now + 10_000 && world.scheduler.step() {}
        var file: [UInt8] = []
        let backupProblem = run("backup", in: world) { file = try $0.backUp() }
        try #require(backupProblem == nil)
        daemon.kill()

        let log = cluster.log(TopicPartition(topic: topic, partition: 0))
        log.append(LogEntry(timestamp: world.scheduler.now, key: nil, value: nil))
        let former = moment == .afterThePlanOfAMove ? cluster.copy() : nil
        if former != nil {
            cluster.number += 1
            world.ownTopics.map(\.name).forEach(cluster.delete)
        }
        let problem = run("restore", in: world) { command in
            let restore = try command.plan(file, former: former)
            var ports = command
            let expire = { log.delete(before: log.end) }
            if moment == .afterTheMarker { ports.onDeletion = expire } else { expire() }
            try restore.run(ports)
        }
        let message = try #require(problem)
        #expect(message.contains("\(topic) lost records during the restore"))
        #expect(message.contains("import --send") == (topic == World.outputs.events))
        #expect(world.published.isRestoring == (moment == .afterTheMarker))

        var warnings = ""
        let secondProblem = run("restore", in: world) { command in
            let restore = try command.plan(file, former: former)
            warnings = (restore.plan.doubts + restore.plan.notes).joined()
            try restore.run(command)
        }
        #expect(secondProblem == nil)
        if topic == World.outputs.events { #expect(warnings.contains("import --send")) }
    }
}
