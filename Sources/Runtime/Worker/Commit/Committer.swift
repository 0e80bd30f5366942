// Commits Kafka transactions on a background thread, so that the caller can prepare the next batch in the meantime. The
// committer owns the transactional producer and commits one batch at a time.
import Model
import Synchronization
import Threads

/// Writes a batch as the messages of a transaction. Only the committer's executor uses it.
protocol TransactionWriter: AnyObject, SendableMetatype {
    associatedtype Batch: Sendable
    /// Writes and commits a batch, retrying in a new transaction until the broker accepts all of it. Stops between
    /// attempts if `isCancelled` returns true, because the committer's owner may have created a new producer by then,
    /// which another attempt would fence.
    func send(_ batch: Batch, isCancelled: () -> Bool) throws(TransportFailure) -> CommitReport
    /// Writes one message to each of `partitions`, adds the offsets in `inputs`, and then aborts that transaction.
    func abort(in partitions: [TopicPartition], _ inputs: InputOffsets) throws(TransportFailure)
}

/// Runs one job at a time. The owner (a worker or the intake) submits a job, the executor performs it, and the owner
/// collects the result with `takeReport`.
///
/// The class is safe to share because `state` is the only thing that both threads use concurrently. `sink` and `writer`
/// belong to the executor. `waitedMilliseconds` and `lastCheckedAt` belong to the owner.
final class Committer<Writer: TransactionWriter>: @unchecked Sendable {
    private enum Job: Sendable {
        case initialize
        case commit(Writer.Batch)
        case abort([TopicPartition], InputOffsets)
    }

    private struct State {
        var isBusy = false
        /// True just after a successful commit, while the brokers are probably still writing its markers. During that
        /// time they would reject the first attempt to begin another transaction.
        var isWaitingForMarkers = false
        var result: CommitResult?
        var stopRequested = false
        var hasEnded = false
    }

    private let state = Mutex(State())
    private let executor: any BackgroundExecutor
    private let sink: any TransactionSink
    private let writer: Writer
    private let wake: @Sendable () -> Void
    private let clock: TrustedClock
    /// The time allowed for committing one batch, in ms.
    private let timeout: Int64
    /// How long the owner has waited for the batch in flight, in ms, or nil if no batch is in flight. Each check adds
    /// at most one second, so time during which the process was paused is not counted. After a pause, the process must
    /// first find out whether another process has taken over its instance name.
    private var waitedMilliseconds: Int64?
    private var lastCheckedAt: Int64 = 0

    /// The executor calls `wake` when a result is available, and again when it is ready for the next batch.
    init(
        sink: any TransactionSink, writer: Writer, executor: any BackgroundExecutor, clock: TrustedClock,
        timeout: Int64 = Limits.commitMilliseconds, wake: @escaping @Sendable () -> Void
    ) {
        self.sink = sink
        self.writer = writer
        self.executor = executor
        self.clock = clock
        self.timeout = timeout
        self.wake = wake
    }

    /// True if the committer can take the next batch: no job is in flight and no result is waiting to be collected.
    var isIdle: Bool { state.withLock { !$0.isBusy && !$0.isWaitingForMarkers && $0.result == nil } }

    /// Serves the producer's queued callbacks on the owner's thread. This is safe because the executor does not use the
    /// producer while the committer is idle.
    func serveCallbacks() { if isIdle { sink.serveCallbacks() } }

    func initialize() { submit(.initialize) }

    func commit(_ batch: Writer.Batch) {
        (waitedMilliseconds, lastCheckedAt) = (0, clock.elapsed())
        submit(.commit(batch))
    }

    /// Submits a job that writes one message to each of `partitions`, adds the offsets, and then aborts the
    /// transaction.
    func abort(in partitions: [TopicPartition], _ inputs: InputOffsets) { submit(.abort(partitions, inputs)) }

    private func submit(_ job: Job) {
        state.withLock {
            precondition(!$0.isBusy && $0.result == nil, "the committer's previous job is not finished")
            $0.isBusy = true
        }
        executor.run { [self] in
            // The owner has stopped this committer. A job that started now could fence the new producer that the owner
            // creates when it restarts.
            if state.withLock({ $0.stopRequested }) { return }
            let result = perform(job)
            var waitsForMarkers = false
            if case .commit = job, case .committed = result { waitsForMarkers = true }
            state.withLock {
                $0.result = result
                $0.isBusy = false
                $0.isWaitingForMarkers = waitsForMarkers
            }
            wake()
            if !waitsForMarkers { return }
            sink.waitForMarkers()
            state.withLock { $0.isWaitingForMarkers = false }
            wake()
        }
    }

    /// True if a batch was submitted and its commit has not been confirmed.
    var hasBatchInFlight: Bool { waitedMilliseconds != nil }

    /// Returns the finished job's report, or nil if no job has finished. Each report is returned only once. Throws if
    /// the job failed. Also throws if a batch takes longer than `timeout`, because a Kafka client can block forever
    /// (docs/development/decisions/0002).
    func takeReport() throws(TransportFailure) -> CommitReport? {
        let result: CommitResult? = state.withLock { state in
            defer { state.result = nil }
            return state.result
        }
        switch result {
        case .committed(let report)?:
            waitedMilliseconds = nil
            return report
        case .failed(let failure)?: throw failure
        case nil: try checkTimeout()
        }
        return nil
    }

    private func checkTimeout() throws(TransportFailure) {
        guard let alreadyWaited = waitedMilliseconds else { return }
        let now = clock.elapsed()
        waitedMilliseconds = alreadyWaited + min(now - lastCheckedAt, 1_000)
        lastCheckedAt = now
        if alreadyWaited > timeout {
            throw .abort("the Kafka client did not complete a transaction within \(timeout / 1_000) s")
        }
    }

    /// Closes the producer and ends the executor, without waiting for either. `hasEnded` becomes true once the producer
    /// is closed. A transaction in flight is left to the broker: either it commits, or the next producer with the same
    /// transactional id aborts it.
    func stop() {
        state.withLock { $0.stopRequested = true }
        executor.run { [self] in
            sink.close()
            state.withLock { $0.hasEnded = true }
            wake()
        }
        executor.end()
    }

    var hasEnded: Bool { state.withLock { $0.hasEnded } }

    private func perform(_ job: Job) -> CommitResult {
        do throws(TransportFailure) {
            switch job {
            case .initialize:
                try sink.initialize { [weak self] in self?.state.withLock { $0.stopRequested } ?? true }
                return .committed(CommitReport())
            case .commit(let batch):
                return .committed(try writer.send(batch) { self.state.withLock { $0.stopRequested } })
            case .abort(let partitions, let inputs):
                try writer.abort(in: partitions, inputs)
                return .committed(CommitReport())
            }
        } catch { return .failed(error) }
    }
}
