// Connects the copies of snapshots in Kafka to the simulated brokers. In such a run, each instance has a machine of its
// own, whose disk may be lost for good, and the cockpit and the commands begin with an empty one.
import Model
import SnapshotStore
import Threads
import Worker

/// How a run keeps its state in Kafka.
struct CopyOptions {
    static let topic = SnapshotTopic(World.outputs.snapshots, group: World.group)

    var schedule: CopySchedule
    var messageBytes: Int

    /// Returns true for one seed in four. The random stream was chosen so that no older regression seed is among them.
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 1_756_052).one(in: 4) }

    static func adapt(_ options: inout Options) {
        let random = SeededRandom(options.seed, 91)
        options.copies = CopyOptions(
            schedule: CopySchedule(erasurePeriod: random.pick([200, 2_000, nil])),
            messageBytes: random.pick([400, 1 << 20]))
        // A late request alone must not end any process, so such a run stays as it is.
        if options.faults != [.lateRequest] { options.faults += [.diskLost] }
    }
}

/// A producer without transactions. Other clients may write between its requests.
final class SimulatedPlainSink: PlainSink {
    private let process: SimulatedProcess
    private var queue: [(partition: TopicPartition, entry: LogEntry)] = []

    init(_ process: SimulatedProcess) { self.process = process }

    func send(
        to partition: TopicPartition, key: [UInt8]?, value: UnsafeRawBufferPointer, headers: [RecordHeader],
        timestamp: Int64?
    ) {
        let (arena, now) = (process.world.cluster.arena, process.world.scheduler.now)
        queue.append((partition, LogEntry(timestamp: now, key: key.map(arena.store), value: arena.store(value))))
    }

    func flush() throws(TransportFailure) {
        let cluster = process.world.cluster
        while !queue.isEmpty {
            let records = Array(queue.prefix(process.world.random.int(1...16)))
            queue.removeFirst(records.count)
            try process.request("produce a copy") {
                for (partition, entry) in records { cluster.log(partition).append(entry) }
            }
        }
    }

    func close() {}
}

extension SimulatedProcess {
    var copies: (any SnapshotCopies)? { world.options.copies.map { _ in CopyOptions.topic } }

    func makeCopyWriter(_ options: CopyOptions, _ reader: any LogReader) -> CopyWriter {
        let sink = SimulatedPlainSink(self)
        return CopyWriter(
            CopyOptions.topic, sink: world.mutation?.copySink(sink, world) ?? sink, reader: reader,
            maxMessageBytes: options.messageBytes)
    }

    /// Returns nil unless the run keeps its state in Kafka.
    func startCopier(_ storage: FileSnapshotStorage, _ observer: any WorkerObserver) -> TopicCopier? {
        guard let options = world.options.copies else { return nil }
        let sleeper = Sleeper(scheduler: world.scheduler)
        let ports = TopicCopier.Ports(
            reader: { [unowned self] in SimulatedReader(world, self) },
            writer: { [unowned self] in makeCopyWriter(options, $0) }, clock: clock,
            randomID: { [unowned self] in Digest(high: 0, low: world.random.next()) }, wait: { sleeper.wait($0) },
            wake: { sleeper.wake() }, observe: { observer.observe($0, worker: 0) })
        let copier = TopicCopier(CopyOptions.topic, storage: storage, schedule: options.schedule, ports)
        world.scheduler.start("\(name) copier", self) { copier.run() }
        return copier
    }
}

/// Lets a fiber wait until another wakes it. This class can be `Sendable` because a simulation is single-threaded.
private final class Sleeper: @unchecked Sendable {
    private unowned let scheduler: Scheduler
    private weak var fiber: Fiber?

    init(scheduler: Scheduler) { self.scheduler = scheduler }

    func wait(_ milliseconds: Int64) {
        fiber = scheduler.current
        scheduler.wait(milliseconds)
        fiber = nil
    }

    func wake() { if let fiber { scheduler.wake(fiber) } }
}
