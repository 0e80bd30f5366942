// Starts, monitors and stops a real worker on an in-memory cluster, for use in benchmarks. A worker is a thread that
// consumes and processes input.
import Codec
import Engine
import Model
import Rules
import Synchronization
import Threads
import Worker

final class WorkerRun {
    let worker: Worker
    private let collector: EventCollector
    private let cluster: MemoryCluster
    private let partition: TopicPartition

    /// Collects the worker's snapshot results and problems. It is called from other threads.
    private final class EventCollector: WorkerObserver {
        let snapshots = Mutex<[(customers: Int, milliseconds: Int64)]>([])
        let problem = Mutex<String?>(nil)
        let installedVersion = Mutex<String?>(nil)

        func observe(_ event: WorkerEvent, worker: Int) {
            switch event {
            case .snapshotWritten(_, _, let customers, let milliseconds):
                snapshots.withLock { $0.append((customers, milliseconds)) }
            case .snapshotFailed(_, let reason), .snapshotUnusable(_, let reason): problem.withLock { $0 = reason }
            case .reset(let reason, _): problem.withLock { $0 = reason.text }
            case .rejected(let reasons): problem.withLock { $0 = "records were rejected: \(reasons)" }
            case .versionInstalled(_, let version): installedVersion.withLock { $0 = version }
            default: break
            }
        }
    }

    /// The time limit for one `wait`, in seconds.
    private static let timeoutSeconds = 900.0

    /// Skips the clean-up of old snapshots, because the whole folder is removed when the benchmark ends.
    private final class NoOpHousekeeper: Housekeeper {
        func cleanUp(_ request: CleanUp) {}
    }

    static let group = "bench"
    static let version = Version(
        engineNumber: Engine.revision, ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings,
        halfLives: [7 * CivilTime.millisecondsPerDay, 28 * CivilTime.millisecondsPerDay], zone: .utc, clockMode: .event,
        maxFuture: 600_000, money: MoneyRules(currency: "CNY", exponent: 2),
        mappings: [.native(topic: MemoryCluster.input)])

    /// The worker's `number` is also the partition that it reads. A snapshot is written every `snapshotEvery` ms.
    init(
        _ cluster: MemoryCluster, number: Int = 0, storage: any SnapshotStorage, snapshotEvery: Int64 = 3_600_000,
        bounds: BatchBounds = BatchBounds(), clock: TrustedClock = TrustedClock(),
        probe: @escaping RecordProbe = { _ in }
    ) {
        let collector = EventCollector()
        self.collector = collector
        self.cluster = cluster
        partition = TopicPartition(topic: MemoryCluster.input, partition: Int32(number))
        var options = WorkerOptions(
            number: number, group: WorkerRun.group, partitions: 2, topics: MemoryCluster.outputs, format: .structured,
            source: "/rfmd/bench/bench", version: WorkerRun.version, emitFrom: .min, snapshotInterval: snapshotEvery,
            snapshotsKept: 1, allowsRebuild: false)
        options.bounds = bounds
        worker = Worker(
            options,
            WorkerPorts(
                source: { MemorySource(cluster, worker: number, probe: probe) }, sink: { MemorySink(cluster) },
                reader: { MemoryReader(cluster) }, executors: ThreadExecutorFactory(), storage: storage,
                housekeeper: NoOpHousekeeper(),
                clock: clock, randomID: { Digest(high: 0xBE7C, low: UInt64(number)) }, observer: collector))
    }

    func start() { worker.start() }

    /// Returns once the shard has installed the rules.
    func reload(_ version: Version) throws(TextFailure) {
        let name = version.digest.short
        worker.reload(version)
        try wait(for: "the rules \(name)") { collector.installedVersion.withLock { $0 } == name }
    }

    /// The committed offset, which is the number of the first uncommitted record.
    var committedOffset: Int { Int(cluster.positions([partition])[partition] ?? 0) }

    /// The last snapshot that was written, if there is one.
    var snapshot: (customers: Int, milliseconds: Int64)? { collector.snapshots.withLock { $0.last } }

    var snapshotCount: Int { collector.snapshots.withLock { $0.count } }

    func wait(for condition: String, until isDone: () -> Bool) throws(TextFailure) {
        let until = Machine.seconds() + WorkerRun.timeoutSeconds
        while !isDone() {
            if Machine.seconds() > until {
                throw TextFailure(
                    text: "timed out after \(Int(WorkerRun.timeoutSeconds)) s waiting for \(condition)")
            }
            if let problem = collector.problem.withLock({ $0 }) { throw TextFailure(text: problem) }
            if let ending = worker.ending {
                throw TextFailure(text: "the worker exited while waiting for \(condition): \(ending)")
            }
            Machine.pause(milliseconds: 1)
        }
    }

    func stop() throws(TextFailure) {
        worker.requestStop()
        while worker.ending == nil { Machine.pause(milliseconds: 1) }
        guard case .stopped? = worker.ending else {
            throw TextFailure(text: "the worker did not shut down cleanly")
        }
    }
}
