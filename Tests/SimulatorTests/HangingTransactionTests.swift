// Scripted simulations of a start while transactions are open, and while the brokers write no markers for aborts.
import Codec
import Testing

@testable import Simulator
@testable import Worker

@Suite final class HangingTransactionTests {
    private static let (worker, intake) = ("p-0", SimulatedIntake.transactionalID)
    private let world: World
    private let process: SimulatedProcess

    init() {
        var options = Options(seed: 1)
        (options.topics, options.shards, options.workers) = ([World.outputs.events], 1, 1)
        (options.faults, options.variesInputs, options.slowness, options.latency) = ([], false, 1, 2)
        // With these, the intake also keeps the erased ids and the contact ledger.
        (options.hasIdentity, options.hasPortraits, options.disasters) = (true, true, [.outputs])
        world = World(options, mutation: nil, printTraceLine: nil)
        process = SimulatedProcess(world, name: "p#0", instance: "p", version: 0, rebuilds: false, skew: 0)
    }

    deinit { world.dispose() }

    private var isRunning: Bool {
        process.workers.map(\.status.phase) == [.running] && process.intake?.status.phase == .running
    }

    private var record: LogEntry { LogEntry(timestamp: world.scheduler.now, key: nil, value: nil) }

    private func run(seconds: Int64, until isDone: () -> Bool = { false }) {
        let end = world.scheduler.now + seconds * 1_000
        while !isDone() && world.scheduler.now < end && world.scheduler.step() {}
    }

    /// Leaves a transaction open, as a crashed process does. Its record has the offset 0.
    private func leaveOpen(by producer: String, in topic: String) -> PartitionLog {
        let partition = TopicPartition(topic: topic, partition: 0)
        _ = world.cluster.produce(producer, 0, partition, [record])
        #expect(world.cluster.log(partition).hasOpenTransactions)
        return world.cluster.log(partition)
    }

    /// Half a minute is enough for more than three aborts.
    private func startWhileMarkersAreLost() {
        world.cluster.skipsMarkers = true
        process.start()
        run(seconds: 30)
        #expect(!isRunning)
        world.cluster.skipsMarkers = false
        run(seconds: 30) { isRunning }
    }

    @Test(arguments: [
        (worker, World.outputs.journal), (worker, World.outputs.versions), (intake, World.outputs.intake),
        (intake, World.outputs.erased), (intake, World.outputs.versions),
    ])
    func aStartOutlastsLostMarkers(of producer: String, in topic: String) {
        let log = leaveOpen(by: producer, in: topic)
        startWhileMarkersAreLost()
        #expect(isRunning && log.lastStableOffset > 0 && log.committed(below: 1).isEmpty)
    }

    @Test func aStartOutlastsLostMarkersOfItsOffsets() {
        let producer = leaveOpen(by: Self.worker, in: World.outputs.warnings).entries[0].producer
        world.cluster.group.addPendingOffsets([(world.eventLogs[0].partition, 1)], producer: producer)
        startWhileMarkersAreLost()
        #expect(isRunning)
    }

    @Test func aStartAbortsInAProfilesTopicThatItStillEmpties() {
        world.cluster.create(World.outputs.profiles, partitions: 1)
        let marker = VersionsRecord(.profileMarker(shard: 0), text: "purge \(World.outputs.profiles) nobody")
        world.publish(marker.encoded(group: World.group))
        let log = leaveOpen(by: Self.worker, in: World.outputs.profiles)
        world.cluster.skipsMarkers = true
        process.start()
        run(seconds: 2)
        world.cluster.skipsMarkers = false
        run(seconds: 60) { ProfileAudit(world: world).isRepaired }
        #expect(ProfileAudit(world: world).isRepaired && log.committed(below: 1).isEmpty)
    }

    @Test func theIntakeAbortsAfterAnOutageDuringItsCheck() {
        let log = leaveOpen(by: Self.intake, in: World.outputs.erased)
        world.cluster.skipsMarkers = true
        process.start()
        run(seconds: 30) { process.intake?.status.phase == .recovering }
        run(seconds: 2)
        (world.cluster.isDown, world.cluster.skipsMarkers) = (true, false)
        run(seconds: 12)
        for group in world.cluster.groups { group.renewSessions() }
        world.cluster.isDown = false
        run(seconds: 30) { isRunning }
        #expect(isRunning && log.lastStableOffset > 0)
    }

    @Test func anotherProducersTransactionInAnOutputOnlyDelaysTheStart() {
        let log = world.cluster.logs(of: World.outputs.deadLetters)[0]
        log.append(record, producer: world.cluster.newProducer())
        process.start()
        run(seconds: 60) { isRunning }
        #expect(isRunning && log.lastStableOffset == 0)
    }

    /// Other workers' transactions overlap, so that one is open at every check.
    @Test func aBusyStateTopicOnlyDelaysTheStart() {
        let log = world.cluster.logs(of: World.outputs.versions)[0]
        process.start()
        for _ in 1...60 where !isRunning {
            let (producer, scheduler) = (world.cluster.newProducer(), world.scheduler)
            log.append(record, producer: producer)
            scheduler.after(2_000) { log.writeMarker(producer, .aborted, at: scheduler.now) }
            run(seconds: 1)
        }
        #expect(isRunning && log.hasOpenTransactions)
    }
}
