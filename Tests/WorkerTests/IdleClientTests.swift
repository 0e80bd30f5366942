// Tests that an idle worker keeps serving the callbacks of its partition reader and its producer.
import Codec
import Glibc
import Model
import Synchronization
import TestSupport
import Testing
import Threads

@testable import Bench
@testable import Worker

@Suite struct IdleClientTests {
    private final class CallCounter: Sendable {
        let count = Atomic(0)
        var value: Int { count.load(ordering: .relaxed) }
    }

    private final class Reader: LogReader {
        private let wrapped: MemoryReader
        private let readerPolls: CallCounter

        init(_ cluster: MemoryCluster, _ readerPolls: CallCounter) {
            (wrapped, self.readerPolls) = (MemoryReader(cluster), readerPolls)
        }

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { wrapped.range(of: partition) }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) { try wrapped.read(partition, from: from, end: end, progress: progress, body: body) }
        func serveCallbacks() { readerPolls.count.add(1, ordering: .relaxed) }
        func close() {}
    }

    /// A sink whose brokers stay unavailable at start-up until the reader's callbacks have been served three times.
    private final class Sink: TransactionSink {
        private let wrapped: MemorySink
        private let readerPolls: CallCounter
        private let producerPolls: CallCounter

        init(_ cluster: MemoryCluster, _ readerPolls: CallCounter, _ producerPolls: CallCounter) {
            (wrapped, self.readerPolls, self.producerPolls) = (MemorySink(cluster), readerPolls, producerPolls)
        }

        func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure) {
            while readerPolls.value < 3 && !cancelled() { usleep(1_000) }
        }
        func produce(_ run: MessageChunk) { wrapped.produce(run) }
        func commit(_ inputs: InputOffsets) -> CommitOutcome { wrapped.commit(inputs) }
        func abort(_ inputs: InputOffsets) { wrapped.abort(inputs) }
        func waitForMarkers() {}
        func serveCallbacks() { producerPolls.count.add(1, ordering: .relaxed) }
        func close() {}
    }

    private final class NoOpObserver: WorkerObserver, Housekeeper {
        func observe(_ event: WorkerEvent, worker: Int) {}
        func cleanUp(_ request: CleanUp) {}
    }

    @Test func clientCallbacksAreServedBeforeAndAfterRecovery() throws {
        let cluster = MemoryCluster(Workload(customers: 10, mixed: 0), limit: 0)
        let (readerPolls, producerPolls) = (CallCounter(), CallCounter())
        let (noOp, scratch) = (NoOpObserver(), try ScratchStorage())
        let options = WorkerOptions(
            number: 0, group: "g", partitions: 1, topics: MemoryCluster.outputs, format: .structured, source: "s",
            version: WorkerRun.version, emitFrom: nil, snapshotInterval: 3_600_000, snapshotsKept: 1,
            allowsRebuild: false)
        let worker = Worker(
            options,
            WorkerPorts(
                source: { MemorySource(cluster, worker: 0, probe: { _ in }) },
                sink: { Sink(cluster, readerPolls, producerPolls) },
                reader: { Reader(cluster, readerPolls) }, executors: ThreadExecutorFactory(), storage: scratch.storage,
                housekeeper: noOp,
                clock: TrustedClock(), randomID: { Digest(high: 1, low: 2) }, observer: noOp))
        worker.start()
        defer {
            worker.requestStop()
            while worker.ending == nil { usleep(1_000) }
        }
        try wait(for: "the worker to run", seconds: 20) { worker.status.phase == .running }
        let before = readerPolls.value
        try wait(for: "the reader to be served", seconds: 20) { readerPolls.value >= before + 3 }
        try wait(for: "the producer to be served", seconds: 20) { producerPolls.value >= 3 }
    }
}
