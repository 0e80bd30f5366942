// A worker's simulated dependencies, apart from its consumer: the network, the transactional producer, the log reader,
// the clean-up of old snapshots, and the background executors.
import Backup
import Codec
import Model
import SnapshotStore
import Threads
import Worker

/// The network between one process and the brokers. Requests and responses are delayed and may be lost.
final class NetworkLink {
    private let world: World
    private unowned let process: SimulatedProcess

    init(_ world: World, _ process: SimulatedProcess) {
        self.world = world
        self.process = process
    }

    /// The part of a call that is lost on every attempt.
    enum Loss { case none, request, response }

    private final class Call<Value> {
        var value: Value?
        var hasResponse = false
        let loss: Loss

        init(_ loss: Loss) { self.loss = loss }
    }

    /// Sends a request, and retries it for up to `timeout` ms, as the client library does. `body` runs at most once.
    ///
    /// Returns nil if no response arrives in time, although the request may still have been executed. A request that is
    /// in flight is delivered even if its sender dies.
    func call<Value>(_ timeout: Int64, loss: Loss = .none, _ body: @escaping () -> Value) -> Value? {
        if process.isDead { return nil }
        guard let fiber = world.scheduler.current else { preconditionFailure("a request must be sent from a fiber") }
        let call = Call<Value>(loss)
        let until = world.scheduler.now + timeout
        send(call, fiber, until, body)
        while !call.hasResponse && !process.isDead {
            let remaining = until - world.scheduler.now
            if remaining <= 0 { return nil }
            world.scheduler.wait(remaining)
        }
        return process.isDead ? nil : call.value
    }

    private func send<Value>(_ call: Call<Value>, _ fiber: Fiber, _ until: Int64, _ body: @escaping () -> Value) {
        let (scheduler, random, process, cluster) = (world.scheduler, world.random, process, world.cluster)
        let retry = { [self] in
            scheduler.after(random.int64(50...200)) { [self] in
                if !process.isDead && scheduler.now < until && !call.hasResponse { send(call, fiber, until, body) }
            }
        }
        if process.cannotReachBrokers || call.loss == .request { return retry() }
        scheduler.after(random.delay(world.options.latency)) {
            if cluster.isDown || process.isCutOff { return retry() }
            if call.value == nil { call.value = body() }
            scheduler.after(random.delay(self.world.options.latency)) {
                if process.cannotReachBrokers || call.loss == .response || random.chance(self.world.lostResponsePercent)
                {
                    return retry()
                }
                call.hasResponse = true
                scheduler.wake(fiber)
            }
        }
    }
}

/// A transactional producer. Like the other clients, it can be `Sendable` because a simulation is single-threaded.
final class SimulatedSink: TransactionSink, @unchecked Sendable {
    private let world: World
    private let process: SimulatedProcess
    private let id: String
    private var epoch = 0
    private var isCancelled: () -> Bool = { false }
    /// The messages of the open transaction. They are sent with the commit, because a real client may buffer them until
    /// then.
    private var messages: [Message] = []
    /// Records the order in which the intake processes its input. The intake is the stage that maps and repartitions
    /// records. This is set only on the intake's producer, in runs that merge customer ids.
    var readOrder: ReadOrder?

    convenience init(_ world: World, _ process: SimulatedProcess, worker: Int) {
        self.init(world, process, id: "\(process.instance)-\(worker)")
    }

    /// Creates a producer with the transactional id `id`.
    init(_ world: World, _ process: SimulatedProcess, id: String) {
        self.world = world
        self.process = process
        self.id = id
    }

    func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure) {
        isCancelled = cancelled
        try initProducer(cancelled: cancelled)
    }

    private func initProducer(cancelled: () -> Bool) throws(TransportFailure) {
        let (cluster, id) = (world.cluster, id)
        while true {
            process.crashPoint("initialize")
            let response = process.link.call(2_000) { cluster.initProducer(id) }
            if process.isDead { throw .fatal("killed") }
            if case .success(let epoch)? = response {
                self.epoch = epoch
                return
            }
            if cancelled() { throw .retriable("initialise the producer: cancelled") }
            world.scheduler.wait(world.random.int64(20...100))
        }
    }

    /// One request in a transaction. Other clients may run between steps.
    private enum Step {
        case produce(TopicPartition, [Int])
        case offsets
    }

    func produce(_ chunk: MessageChunk) {
        let arena = world.cluster.arena
        let part = { (range: Range<Int>?) in
            range.map { arena.store(UnsafeRawBufferPointer(rebasing: chunk.bytes[$0])) }
        }
        for message in chunk.messages {
            // A restore copies records to topics that have LogAppendTime. The audit needs the timestamps of requests.
            let keepsTime = [World.outputs.events, World.outputs.requests].contains(chunk.topics[message.topic])
            let timestamp = keepsTime || process.instance != "restore" ? message.timestamp : nil
            let entry = LogEntry(
                timestamp: timestamp ?? world.scheduler.now, key: part(message.key), value: part(message.value),
                headers: chunk.headers[message.headers])
            let partition = TopicPartition(topic: chunk.topics[message.topic], partition: message.partition)
            messages.append((partition, entry, message.isTracked))
        }
    }

    func commit(_ inputs: InputOffsets) throws(TransportFailure) -> CommitOutcome {
        if let note = readOrder?.note(for: inputs, world) {
            self.messages.append((World.intakeStatePartition, note, false))
        }
        let messages = self.messages
        self.messages = []
        let (offsets, tooLarge) = try send(messages, inputs)
        if let tooLarge { return try abortTooLarge(tooLarge) }
        if process.hasHungProducer {
            process.hasHungProducer = false
            // The worker abandons the batch after the commit timeout, and then waits 5 s for the executor. A run may
            // legitimately stall for that long.
            world.recordDisruption(for: world.options.bounds.commitMilliseconds + 6_000)
            // The call either never returns, or returns after the worker has stopped waiting.
            let until = world.random.one(in: 2) ? world.scheduler.now + world.random.int64(5_000...20_000) : .max
            while world.scheduler.now < until {
                if process.isDead { throw .fatal("killed") }
                world.scheduler.wait(1_000)
            }
        }
        let (cluster, id, epoch) = (world.cluster, id, epoch)
        let loss =
            world.random.chance(world.inDoubtCommitPercent)
            ? world.random.pick([NetworkLink.Loss.request, .response]) : .none
        _ = try sendRequest("commit", loss: loss) { cluster.endTransaction(id, epoch, .committed) }
        readOrder?.clear()
        return .committed(offsets: messages.indices.filter { messages[$0].isTracked }.map { offsets[$0] })
    }

    func abort(_ inputs: InputOffsets) throws(TransportFailure) {
        let messages = messages
        self.messages = []
        _ = try send(messages, inputs)
        let (cluster, id, epoch) = (world.cluster, id, epoch)
        _ = try sendRequest("abort") { cluster.endTransaction(id, epoch, .aborted) }
    }

    func waitForMarkers() { world.scheduler.wait(world.random.int64(0...5)) }

    func serveCallbacks() {}

    private typealias Message = (partition: TopicPartition, entry: LogEntry, isTracked: Bool)

    /// Sends the messages and the input offsets. Returns the offset of each message. If the broker rejects a
    /// partition's batch as too large, `tooLarge` holds the indexes of the messages in that batch.
    private func send(_ messages: [Message], _ inputs: InputOffsets) throws(TransportFailure) -> (
        offsets: [Int64], tooLarge: [Int]?
    ) {
        var offsets = [Int64](repeating: -1, count: messages.count)
        for step in steps(messages.map(\.partition), inputs) {
            switch step {
            case .produce(let partition, let indexes):
                let (cluster, id, epoch) = (world.cluster, id, epoch)
                let batch = indexes.map { messages[$0].entry }
                guard let produced = try sendRequest("produce", { cluster.produce(id, epoch, partition, batch) }) else {
                    return (offsets, indexes)
                }
                for (index, offset) in zip(indexes, produced) { offsets[index] = offset }
            case .offsets: try sendOffsets(inputs)
            }
        }
        return (offsets, nil)
    }

    /// Returns the steps of a transaction in random order. The messages of each partition keep their order.
    private func steps(_ partitions: [TopicPartition], _ inputs: InputOffsets) -> [Step] {
        var parts: [(TopicPartition, [Int])] = []
        for (index, partition) in partitions.enumerated() {
            if let slot = parts.firstIndex(where: { $0.0 == partition }) {
                parts[slot].1.append(index)
            } else {
                parts.append((partition, [index]))
            }
        }
        var steps = parts.map { Step.produce($0.0, $0.1) }
        if !inputs.offsets.isEmpty { steps.append(.offsets) }
        world.random.shuffle(&steps)
        return steps
    }

    private func sendOffsets(_ inputs: InputOffsets) throws(TransportFailure) {
        guard let membership = inputs.membership as? SimulatedMembership else {
            throw .fatal("expected a SimulatedMembership")
        }
        let (cluster, id, epoch) = (world.cluster, id, epoch)
        _ = try sendRequest("send offsets") { cluster.commitOffsets(id, epoch, inputs.offsets, membership) }
    }

    /// Sends one transactional request. Returns nil if the broker rejects a message as too large. After a timeout, it
    /// is unknown whether the request was executed.
    private func sendRequest<Value>(
        _ operation: String, loss: NetworkLink.Loss = .none, _ body: @escaping () -> SimulatedCluster.Response<Value>
    )
        throws(TransportFailure) -> Value?
    {
        let until = world.scheduler.now + world.cluster.transactionMilliseconds
        while true {
            process.crashPoint(operation)
            let response = process.link.call(until - world.scheduler.now, loss: loss, body)
            if process.isDead { throw .fatal("killed") }
            switch response {
            case nil: throw .abort("\(operation): no response")
            case .success(let value)?: return value
            case .fenced?:
                world.recordDisruption()
                throw .fenced("\(operation): a producer with a newer epoch has the transactional id \(id)")
            case .rejected(let text)?: throw .abort("\(operation): \(text)")
            case .tooLarge?: return nil
            case .concurrent?:
                if world.scheduler.now >= until {
                    throw .abort("\(operation): the previous transaction is still completing")
                }
                world.scheduler.wait(world.random.int64(5...50))
            }
        }
    }

    private func abortTooLarge(_ refused: [Int]) throws(TransportFailure) -> CommitOutcome {
        let until = world.scheduler.now + 30_000
        do throws(TransportFailure) { try initProducer { isCancelled() || world.scheduler.now > until } } catch {
            if case .retriable(let text) = error { throw .abort(text) }
            throw error
        }
        return .refused(tooLarge: refused)
    }

    func close() {}
}

final class SimulatedReader: WatermarkReader, @unchecked Sendable {
    private let world: World
    private let process: SimulatedProcess
    let cluster: SimulatedCluster
    private var lastHeaders: [RecordHeader] = []

    init(_ world: World, _ process: SimulatedProcess, cluster: SimulatedCluster? = nil) {
        (self.world, self.process, self.cluster) = (world, process, cluster ?? world.cluster)
    }

    func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64) {
        let log = cluster.log(partition)
        let isStable = process.instance == "restore"
        let skipsRecord =
            process.world.mutation == .recountSkipsRecord && process.instance == "recount"
            && process.world.sourcePartitions.contains(partition)
        return try process.request("offsets of \(partition)") {
            (
                skipsRecord ? min(log.start + 1, log.end) : log.start,
                isStable ? max(log.start, log.lastStableOffset) : log.end
            )
        }
    }

    func openTransactions(in partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition] {
        try process.request("open transactions") { partitions.filter { self.cluster.log($0).hasOpenTransactions } }
    }

    func lastStableOffsets(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        try offsets(\.lastStableOffset, of: partitions)
    }

    func highWatermarks(of partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        try offsets(world.mutation == .tornCut ? \.lastStableOffset : \.end, of: partitions)
    }

    /// Asks two brokers, which respond at different moments.
    private func offsets(_ field: KeyPath<PartitionLog, Int64>, of partitions: [TopicPartition])
        throws(TransportFailure) -> [TopicPartition: Int64]
    {
        var offsets: [TopicPartition: Int64] = [:]
        for logs in [partitions.prefix(1), partitions.dropFirst()].map({ $0.map(cluster.log) }) {
            try process.request("end offsets") { for log in logs { offsets[log.partition] = log[keyPath: field] } }
        }
        return offsets
    }

    func headers(of record: RawRecord) -> [RecordHeader] { lastHeaders }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        var position = max(from, try range(of: partition).first)
        let log = cluster.log(partition)
        let until = world.scheduler.now + 180_000
        while position < end {
            try progress()
            process.crashPoint("read")
            if process.isDead { throw .fatal("killed") }
            if world.scheduler.now > until { throw .retriable("no response while reading \(partition) at \(position)") }
            if process.cannotReachBrokers || position >= log.lastStableOffset {
                world.scheduler.wait(world.random.int64(50...400))
                continue
            }
            var remaining = world.random.int(4...64)
            while position < min(end, log.lastStableOffset) && remaining > 0 {
                // The worker that owns the shard has trimmed the log in the meantime. A broker fails such a fetch
                // instead of skipping ahead.
                if position < log.start { throw .fatal("\(partition): the records at \(position) are gone") }
                let entry = log.entries[Int(position)]
                if entry.isVisible && world.mutation?.hides(entry, in: partition.topic, from: process) != true {
                    lastHeaders = entry.headers
                    try body(
                        RawRecord(
                            offset: position, timestamp: entry.timestamp, key: entry.key, value: entry.value,
                            message: nil))
                    remaining -= 1
                }
                position += 1
            }
        }
    }

    func close() {}
}

/// Deletes old snapshots and trims the journal in the background, as the daemon does. The journal is the topic that
/// describes each committed batch.
final class SimulatedHousekeeper: Housekeeper, @unchecked Sendable {
    private let world: World
    private unowned let process: SimulatedProcess
    private let storage: any SnapshotStorage
    private let executor: any BackgroundExecutor

    init(_ world: World, _ process: SimulatedProcess, storage: any SnapshotStorage) {
        self.world = world
        self.process = process
        self.storage = storage
        executor = SimulatedExecutor("\(process.name) trimmer", world, process)
    }

    func cleanUp(_ request: CleanUp) {
        executor.run { [unowned self] in
            // The intake's events are trimmed only when `erasure` is configured.
            let trimmedInput = world.options.hasIdentity ? World.outputs.events : nil
            let deletions = try? request.prune(storage, trimmedInput: trimmedInput) { () throws(TransportFailure) in
                try copyLimit(of: request)
            }
            guard let deletions, !deletions.isEmpty else { return }
            process.crashPoint("trim")
            let logs = deletions.map { (world.cluster.log($0), $1) }
            _ = process.link.call(5_000) { [world = self.world] in
                for (log, offset) in logs {
                    switch log.partition.topic {
                    case World.outputs.events: world.statistics[.trimmedEvents] += 1
                    case World.outputs.snapshots: if offset > log.start { world.statistics.trimmedCopies += 1 }
                    default: world.trace.record(world.scheduler.now, "\(request.journal): trimmed before \(offset)")
                    }
                    log.delete(before: offset)
                }
            }
        }
    }

    private func copyLimit(of cleanUp: CleanUp) throws(TransportFailure) -> CleanUp.CopyLimit {
        guard let copies = world.options.copies, world.mutation != .trimmedPastCopies else { return .none }
        return try CopyOptions.topic.limit(
            of: cleanUp, copies.schedule, now: process.clock.unconfirmedNow(), SimulatedReader(world, process))
    }
}

/// A background executor that runs a fiber for as long as it has queued work.
final class SimulatedExecutor: BackgroundExecutor, @unchecked Sendable {
    private let name: String
    private let world: World
    private unowned let process: SimulatedProcess
    private var queue: [@Sendable () -> Void] = []
    private var isBusy = false

    init(_ name: String, _ world: World, _ process: SimulatedProcess) {
        self.name = name
        self.world = world
        self.process = process
    }

    func run(_ work: @escaping @Sendable () -> Void) {
        if process.isDead { return }
        queue.append(work)
        if isBusy { return }
        isBusy = true
        world.scheduler.start(name, process) { [self] in
            while !queue.isEmpty && !process.isDead { queue.removeFirst()() }
            queue = []
            isBusy = false
        }
    }

    func end() {}
}

struct SimulatedExecutorFactory: ExecutorFactory, @unchecked Sendable {
    let world: World
    unowned let process: SimulatedProcess

    func makeExecutor(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor {
        SimulatedExecutor("\(process.name) \(name)", world, process)
    }

    func wait(until isDone: () -> Bool) -> Bool {
        while !isDone() {
            if process.isDead { return false }
            world.scheduler.yieldControl()
        }
        return true
    }
}

/// Executors for the post-run checks, which read snapshots without advancing simulated time. Work runs inline in the
/// caller that waits for it.
final class InlineExecutorFactory: ExecutorFactory, @unchecked Sendable {
    private var queue: [@Sendable () -> Void] = []

    private final class InlineExecutor: BackgroundExecutor, @unchecked Sendable {
        private unowned let factory: InlineExecutorFactory

        init(_ factory: InlineExecutorFactory) { self.factory = factory }

        func run(_ work: @escaping @Sendable () -> Void) { factory.queue.append(work) }

        func end() {}
    }

    func makeExecutor(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor { InlineExecutor(self) }

    func wait(until isDone: () -> Bool) -> Bool {
        while !isDone() {
            if queue.isEmpty { return false }
            queue.removeFirst()()
        }
        return true
    }
}
