// Measures what it costs to keep the state in Kafka: a restart, a handover, a start from the copies, and the writing
// of a copy.
import Codec
import Glibc
import KafkaTransport
import Model
import SnapshotStore
import Worker

final class FailoverBench {
    private let workload: Workload
    /// It is declared first so that it closes before the broker stops.
    private let producer: WorkloadProducer
    private let broker: BenchBroker
    private let topic: String
    /// Whether the daemons have the settings of `rfmd init`. Otherwise they read the topic directly.
    private let hasIntake: Bool
    private var written = 0

    /// The default of `session.timeout.ms`, for which a stopped instance would otherwise keep its shards.
    private static let sessionSeconds = 45.0
    /// Enough records of random customers to reach every shard.
    private static let probeRecords = 100
    private static let runs = 3
    /// The number of shards that `rfmd init` leaves rfmd with.
    private static let intakeShards = 12

    /// `initRules` are the rules of `rfmd init`, or nil to measure a daemon without its settings.
    init(customers: Int, initRules: Version?, _ broker: BenchBroker) throws(TextFailure) {
        var workload = Workload(customers: customers, mixed: 100 * FailoverBench.probeRecords)
        workload.ordersPerCustomer = 5
        (self.workload, self.broker, hasIntake) = (workload, broker, initRules != nil)
        topic = try BenchDaemon.makeTopic(broker, ["copies"])
        producer = try WorkloadProducer(
            workload, to: topic, partitions: BenchDaemon.partitions, broker.bootstrap, compression: "lz4")
        if let initRules {
            try WorkloadFit(workload, events: workload.firstMixedEvent, initRules).publish(for: topic, broker)
        }
    }

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        try write(workload.firstMixedEvent)
        let loader = try start("b", folder: "b")
        try awaitCommit(loader)
        _ = loader.stop()
        if hasIntake { return try measureStops("failover_init") }
        return try [measureStarts()] + measureStops("failover") + [measureCopy()]
    }

    /// Every daemon is killed, so that it leaves no newer snapshot, and the next one takes its place in the group.
    private func measureStarts() throws(TextFailure) -> BenchMeasurement {
        func seconds(in folder: String) throws(TextFailure) -> Double {
            try write(FailoverBench.probeRecords)
            let startTime = Machine.seconds()
            let daemon = try start("b", folder: folder)
            try awaitCommit(daemon)
            defer { _ = daemon.process.wait(after: SIGKILL) }
            return Machine.seconds() - startTime
        }
        _ = try seconds(in: "b")
        var (local, copied) = ([Double](), [Double]())
        for run in 0..<FailoverBench.runs {
            local.append(try seconds(in: "b"))
            copied.append(try seconds(in: "empty-\(run)"))
        }
        return BenchMeasurement(
            "failover_start_time", median(copied), "s", over: median(local), "a start from the local snapshots")
    }

    /// The shards have changed before each stop, so the times include their last snapshots and copies.
    private func measureStops(_ name: String) throws(TextFailure) -> [BenchMeasurement] {
        var survivor = try start("b", folder: "b")
        func seconds(afterStopOf leaver: BenchDaemon, restarts: Bool) throws(TextFailure) -> Double {
            while try !leaver.isReady() { Machine.pause(milliseconds: 5) }
            while hasIntake, try !leaver.runsIntake() { Machine.pause(milliseconds: 5) }
            try write(FailoverBench.probeRecords)
            try awaitCommit(survivor)
            let stopTime = Machine.seconds()
            _ = leaver.stop()
            if restarts { survivor = try start("b", folder: "b") }
            try write(FailoverBench.probeRecords)
            try awaitCommit(survivor)
            return Machine.seconds() - stopTime
        }
        var (restarts, handovers) = ([Double](), [Double]())
        for _ in 0..<FailoverBench.runs { restarts.append(try seconds(afterStopOf: survivor, restarts: true)) }
        for run in 0..<FailoverBench.runs {
            // The instance with the first name gets the intake.
            handovers.append(try seconds(afterStopOf: start("a", folder: "a-\(run)"), restarts: false))
        }
        _ = survivor.stop()
        return [("restart", restarts), ("handover", handovers)].map { kind, times in
            BenchMeasurement(
                "\(name)_\(kind)_time", median(times), "s", over: FailoverBench.sessionSeconds, "the session timeout")
        }
    }

    /// Runs in this process, with all customers in one shard, so that nothing else uses processor time.
    private func measureCopy() throws(TextFailure) -> BenchMeasurement {
        let (cluster, scratch) = (MemoryCluster(workload, limit: workload.firstMixedEvent), try ScratchStorage())
        let worker = WorkerRun(cluster, storage: scratch.storage, snapshotEvery: 100)
        worker.start()
        func newest() -> SnapshotIdentity? { scratch.storage.list(group: WorkerRun.group, shard: 0).usable.first }
        var (snapshots, copies) = ([Double](), [Double]())
        // The first run loads the customers, and does not count.
        for run in 0...FailoverBench.runs {
            let (end, before, count) = (workload.firstMixedEvent + run, Machine.processCPUSeconds, worker.snapshotCount)
            cluster.makeAvailable(upTo: end)
            try worker.wait(for: "a snapshot") {
                worker.snapshotCount > count && newest()?.record?.offsets[MemoryCluster.input] == Int64(end)
            }
            guard run > 0, let snapshot = newest() else { continue }
            let between = Machine.processCPUSeconds
            do {
                let brokers = ClientOptions(bench: broker.bootstrap)
                let target = SnapshotTopic("\(topic).copies", group: WorkerRun.group)
                try CopyWriter(target, on: brokers, reader: brokers.reader())
                    .copy(snapshot, from: scratch.storage, id: UInt64(run), now: 0)
            } catch { throw TextFailure(text: failureText(error)) }
            snapshots.append(between - before)
            copies.append(Machine.processCPUSeconds - between)
        }
        try worker.stop()
        return BenchMeasurement(
            "failover_copy_cpu", median(copies), "s", over: median(snapshots), "writing the same snapshot")
    }

    private func start(_ instance: String, folder: String) throws(TextFailure) -> BenchDaemon {
        try BenchDaemon(
            topic, isAdaptive: hasIntake, intakeShards: hasIntake ? FailoverBench.intakeShards : nil,
            extraYAML: hasIntake ? BenchDaemon.initSettings : "", emitFrom: "first-start", writesProfiles: hasIntake,
            host: .init(instance: instance, folder: "\(topic)-\(folder)"), broker)
    }

    private func write(_ count: Int) throws(TextFailure) {
        for number in written..<written + count { try producer.write(number, by: .murmur2) }
        try producer.flush()
        written += count
    }

    /// Waits until every record is committed, which also publishes its events.
    private func awaitCommit(_ daemon: BenchDaemon) throws(TextFailure) {
        while try daemon.committedCount() < written || !daemon.isDrained() { Machine.pause(milliseconds: 5) }
    }

    private func median(_ values: [Double]) -> Double { values.sorted()[values.count / 2] }
}
