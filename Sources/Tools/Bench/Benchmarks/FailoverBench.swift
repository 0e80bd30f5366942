// Measures what it costs to keep the state in Kafka: a start from the copies, a handover, and the writing of a copy.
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
    private var written = 0

    /// The default of `session.timeout.ms`, for which a stopped instance would otherwise keep its shards.
    private static let sessionSeconds = 45.0
    /// Enough records of random customers to reach every shard.
    private static let probeRecords = 100
    private static let runs = 3

    init(customers: Int, broker: BenchBroker) throws(TextFailure) {
        workload = Workload(customers: customers, mixed: 100 * FailoverBench.probeRecords)
        self.broker = broker
        topic = try BenchDaemon.makeTopic(broker, ["copies"])
        producer = try WorkloadProducer(
            workload, to: topic, partitions: BenchDaemon.partitions, broker.bootstrap, compression: "lz4")
    }

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        try write(workload.firstMixedEvent)
        let loader = try start("a", folder: "a")
        try awaitCommit(loader)
        _ = loader.stop()
        return [try measureStarts(), try measureHandover(), try measureCopy()]
    }

    /// Every daemon is killed, so that it leaves no newer snapshot, and the next one takes its place in the group.
    private func measureStarts() throws(TextFailure) -> BenchMeasurement {
        func seconds(in folder: String) throws(TextFailure) -> Double {
            try write(FailoverBench.probeRecords)
            let startTime = Machine.seconds()
            let daemon = try start("a", folder: folder)
            try awaitCommit(daemon)
            defer { _ = daemon.process.wait(after: SIGKILL) }
            return Machine.seconds() - startTime
        }
        _ = try seconds(in: "a")
        var (local, copied) = ([Double](), [Double]())
        for run in 0..<FailoverBench.runs {
            local.append(try seconds(in: "a"))
            copied.append(try seconds(in: "empty-\(run)"))
        }
        return BenchMeasurement(
            "failover_start_time", median(copied), "s", over: median(local), "a start from the local snapshots")
    }

    /// The shards have changed before each stop, so the time includes their last snapshots and copies.
    private func measureHandover() throws(TextFailure) -> BenchMeasurement {
        let survivor = try start("a", folder: "a")
        var times: [Double] = []
        for run in 0..<FailoverBench.runs {
            let leaver = try start("b", folder: "b-\(run)")
            while try !leaver.isReady() { Machine.pause(milliseconds: 5) }
            try write(FailoverBench.probeRecords)
            try awaitCommit(survivor)
            let stopTime = Machine.seconds()
            _ = leaver.stop()
            try write(FailoverBench.probeRecords)
            try awaitCommit(survivor)
            times.append(Machine.seconds() - stopTime)
        }
        _ = survivor.stop()
        return BenchMeasurement(
            "failover_handover_time", median(times), "s", over: FailoverBench.sessionSeconds, "the session timeout")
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
        try BenchDaemon(topic, emitFrom: "first-start", host: .init(instance: instance, folder: folder), broker)
    }

    private func write(_ count: Int) throws(TextFailure) {
        for number in written..<written + count { try producer.write(number, by: .murmur2) }
        try producer.flush()
        written += count
    }

    /// Waits until every record is committed, which also publishes its events.
    private func awaitCommit(_ daemon: BenchDaemon) throws(TextFailure) {
        while try daemon.committedCount() < written { Machine.pause(milliseconds: 5) }
    }

    private func median(_ values: [Double]) -> Double { values.sorted()[values.count / 2] }
}
