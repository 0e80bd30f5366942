// Adapts the simulated brokers and disk to the contract tests in Tests/PortContract. Each clause tests one guarantee,
// and runs as a fiber in a fault-free simulation.
import Model
import PortContract
import SnapshotStore
import Worker

@testable import Simulator

/// The `Sendable` conformance is unchecked because a simulation runs on a single thread.
final class SimulatedHarness: BrokerHarness, StorageHarness, @unchecked Sendable {
    private let world: World
    private var processes: [SimulatedProcess] = []

    init() {
        var options = Options(seed: 1)
        (options.topics, options.shards, options.slowness, options.latency) = (["in.a"], 2, 1, 10)
        (options.sessionMilliseconds, options.messageBytes) = (3_000, 2_000)
        world = World(options, mutation: nil, printTraceLine: nil)
    }

    /// Runs one clause in a new simulated world.
    static func run<Harness>(_ clause: Clause<Harness>, as harness: @escaping (SimulatedHarness) -> Harness) throws {
        let simulated = SimulatedHarness()
        var result: Result<Void, any Error>?
        simulated.world.scheduler.start("clause", nil) { result = Result { try clause.run(harness(simulated)) } }
        var steps = 0
        while result == nil && steps < 1_000_000 && simulated.world.scheduler.step() { steps += 1 }
        defer { simulated.world.dispose() }
        guard let result else { throw ContractViolation("the clause did not finish in \(steps) steps") }
        try result.get()
    }

    private func process(_ instance: String) -> SimulatedProcess {
        let process = SimulatedProcess(
            world, name: "\(instance)#\(processes.count)", instance: instance, version: 0, rebuilds: false, skew: 0)
        processes.append(process)
        return process
    }

    func pause() { world.scheduler.wait(15) }

    // MARK: Brokers

    let input = "in.a"
    let output = "rfm.tier-changes"
    let sizeLimited = World.outputs.deadLetters
    let hasTransactionMarkers = true
    var clock: Int64 { world.scheduler.now }

    func source(_ instance: String) -> any RecordSource {
        let source = SimulatedSource(world, process(instance), worker: 0, topics: [input])
        world.add(source)
        return source
    }

    func sink(_ instance: String) -> any TransactionSink { SimulatedSink(world, process(instance), worker: 0) }

    func reader() -> any LogReader { SimulatedReader(world, process("reader")) }

    private func append(_ records: [ContractRecord], to partition: TopicPartition, producer: Int) {
        let arena = world.cluster.arena
        for record in records {
            world.cluster.log(partition).append(
                LogEntry(
                    timestamp: record.timestamp ?? world.scheduler.now, key: record.key.map { arena.store($0) },
                    value: record.value.map { arena.store($0) }, headers: record.headers), producer: producer)
        }
    }

    func send(_ records: [ContractRecord], to partition: TopicPartition) {
        append(records, to: partition, producer: 0)
    }

    func sendInOpenTransaction(_ records: [ContractRecord], to partition: TopicPartition) -> (ContractOutcome) throws ->
        Void
    {
        let producer = world.cluster.newProducer()
        append(records, to: partition, producer: producer)
        return { [world] outcome in
            world.cluster.log(partition).writeMarker(
                producer, outcome == .committed ? .committed : .aborted, at: world.scheduler.now)
        }
    }

    func deleteRecords(before offset: Int64, of partition: TopicPartition) {
        world.cluster.log(partition).delete(before: offset)
    }

    func createIntakeTopics() -> OutputTopics {
        for topic in [World.outputs.events, World.outputs.intake] { world.cluster.create(topic, partitions: 1) }
        return World.outputs
    }

    func follower(watching topics: OutputTopics) -> any RecordSource {
        let process = process("follower")
        process.watermarkReader = SimulatedWatermarkReader(world, process)
        let source = SimulatedSource(world, process, nil, instance: "follower", topics: [])
        world.add(source)
        return source
    }

    // MARK: Disk

    func storage(_ name: String) throws -> any SnapshotStorage {
        let process = process(name)
        return try FileSnapshotStorage(
            folder: SimulatedDisk.folder, instance: name, writer: name, calls: world.disk.calls(process),
            executors: SimulatedExecutorFactory(world: world, process: process))
    }
}
