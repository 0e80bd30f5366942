// Tests that an idle worker keeps serving the callbacks of its partition reader and its producer.
import Codec
import Glibc
import Model
import Synchronization
import TestSupport
import Testing

@testable import Bench
@testable import Worker

@Suite struct IdleClientTests {
    private final class CallCounter: Sendable {
        let count = Atomic(0)
        var times: Int { count.load(ordering: .relaxed) }
    }

    private final class Reader: LogReader {
        private let real: MemoryReader
        private let served: CallCounter

        init(_ cluster: MemoryCluster, _ served: CallCounter) { (real, self.served) = (MemoryReader(cluster), served) }

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { real.range(of: partition) }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) { try real.read(partition, from: from, end: end, progress: progress, body: body) }
        func serveCallbacks() { served.count.add(1, ordering: .relaxed) }
        func close() {}
    }

    /// A sink whose brokers are unavailable at start-up, until the reader has been served three times.
    private final class Sink: TransactionSink {
        private let real: MemorySink
        private let served: CallCounter
        private let producerServed: CallCounter

        init(_ cluster: MemoryCluster, _ served: CallCounter, _ producerServed: CallCounter) {
            (real, self.served, self.producerServed) = (MemorySink(cluster), served, producerServed)
        }

        func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure) {
            while served.times < 3 && !cancelled() { usleep(1_000) }
        }
        func produce(_ run: MessageRun) { real.produce(run) }
        func commit(_ inputs: InputOffsets) -> CommitOutcome { real.commit(inputs) }
        func abort(_ inputs: InputOffsets) { real.abort(inputs) }
        func waitForMarkers() {}
        func serveCallbacks() { producerServed.count.add(1, ordering: .relaxed) }
        func close() {}
    }

    private final class NoOpObserver: WorkerObserver, Housekeeper {
        func observe(_ event: WorkerEvent, worker: Int) {}
        func cleanUp(
            group: String, shard: Int32, genesis: Digest, keep: Int, journal: TopicPartition, offsets: [UInt64: Int64]
        ) {}
    }

    @Test func clientsAreServedBeforeAndAfterRecovery() throws {
        let cluster = MemoryCluster(Workload(customers: 10, mixed: 0), limit: 0)
        let (served, producerServed) = (CallCounter(), CallCounter())
        let (noOp, scratch) = (NoOpObserver(), try ScratchStorage())
        let options = WorkerOptions(
            number: 0, group: "g", partitions: 1, topics: MemoryCluster.outputs, format: .structured, source: "s",
            version: WorkerRun.version, emitFrom: nil, snapshotInterval: 3_600_000, snapshotsKept: 1,
            allowsRebuild: false)
        let worker = Worker(
            options,
            WorkerPorts(
                source: { MemorySource(cluster, worker: 0, probe: { _ in }) },
                sink: { Sink(cluster, served, producerServed) },
                reader: { Reader(cluster, served) }, executors: ThreadExecutorFactory(), storage: scratch.storage,
                housekeeper: noOp,
                clock: TrustedClock(), randomID: { Digest(high: 1, low: 2) }, observer: noOp))
        worker.start()
        defer {
            worker.requestStop()
            while worker.ending == nil { usleep(1_000) }
        }
        try wait(for: "the worker to run", seconds: 20) { worker.status.phase == .running }
        let before = served.times
        try wait(for: "the reader to be served", seconds: 20) { served.times >= before + 3 }
        try wait(for: "the producer to be served", seconds: 20) { producerServed.times >= 3 }
    }
}
