// The committer: owns the transactional producer, on a lane of its own, and commits one batch at a time.
import Model
import Synchronization

/// Writes a batch as the messages of a transaction. Used by the committer's lane alone.
protocol TransactionWriter: AnyObject, SendableMetatype {
    associatedtype Batch: Sendable
    /// Writes and commits a batch, in one transaction after the other until a broker takes it whole. Ends between two of them if it `isGivenUp`: a
    /// further one would fence the owner's next producer.
    func send(_ batch: Batch, isGivenUp: () -> Bool) throws(TransportFailure) -> CommitReport
    /// Aborts a transaction with a message in each of these partitions, and these positions.
    func abort(in partitions: [TopicPartition], _ inputs: InputPositions) throws(TransportFailure)
}

/// One job at a time: the owner puts it in, the committer's lane works on it, the owner takes the result.
///
/// Sendable because only `state` is touched from both sides: `sink` and `writer` belong to the lane, `waited` and `lookedAt` to the owner.
final class Committer<Writer: TransactionWriter>: @unchecked Sendable {
    private enum Job: Sendable {
        case initialize
        case commit(Writer.Batch)
        case abort([TopicPartition], InputPositions)
    }

    private struct State {
        var isBusy = false
        /// The result is there, and a transaction that began now would be refused at first.
        var isResting = false
        var result: CommitResult?
        var stops = false
        var hasEnded = false
    }

    private let state = Mutex(State())
    private let lane: any BackgroundExecutor
    private let sink: any TransactionSink
    private let writer: Writer
    private let wake: @Sendable () -> Void
    private let clock: TrustedClock
    /// Time in which a batch must be committed, ms.
    private let limit: Int64
    /// How long the owner has waited for the batch that he handed over, ms; nil if none is on its way. Time in which the process was paused does
    /// not count: after a pause it must first hear whether another process has its name by now.
    private var waited: Int64?
    private var lookedAt: Int64 = 0

    /// `wake` is called from the lane when a result is there, and when the next batch may come.
    init(
        sink: any TransactionSink, writer: Writer, lane: any BackgroundExecutor, clock: TrustedClock,
        limit: Int64 = Limits.commitMilliseconds, wake: @escaping @Sendable () -> Void
    ) {
        self.sink = sink
        self.writer = writer
        self.lane = lane
        self.clock = clock
        self.limit = limit
        self.wake = wake
    }

    /// True if nothing is in flight, no result waits, and the next batch may come.
    var isIdle: Bool { state.withLock { !$0.isBusy && !$0.isResting && $0.result == nil } }

    /// On the owner's thread: while the committer is idle its lane does not touch the producer.
    func serve() { if isIdle { sink.serve() } }

    func initialize() { submit(.initialize) }

    func commit(_ batch: Writer.Batch) {
        (waited, lookedAt) = (0, clock.elapsed())
        submit(.commit(batch))
    }

    /// Aborts a transaction that touches these partitions and positions.
    func abort(in partitions: [TopicPartition], _ inputs: InputPositions) { submit(.abort(partitions, inputs)) }

    private func submit(_ job: Job) {
        state.withLock {
            precondition(!$0.isBusy && $0.result == nil, "one batch at a time")
            $0.isBusy = true
        }
        lane.run { [self] in
            // The owner has given up. If a job began now, it would fence the producer of his next life.
            if state.withLock({ $0.stops }) { return }
            let result = work(job)
            var rests = false
            if case .commit = job, case .committed = result { rests = true }
            state.withLock {
                $0.result = result
                $0.isBusy = false
                $0.isResting = rests
            }
            wake()
            if !rests { return }
            sink.rest()
            state.withLock { $0.isResting = false }
            wake()
        }
    }

    /// A batch was handed over and is not known to be committed.
    var hasBatch: Bool { waited != nil }

    /// What became of the job, once; nil as long as it is not done. Throws if it failed, and if a batch takes longer than `limit`: a Kafka client may
    /// wait for ever (docs/development/decisions/0002).
    func takeReport() throws(TransportFailure) -> CommitReport? {
        let result: CommitResult? = state.withLock { state in
            defer { state.result = nil }
            return state.result
        }
        switch result {
        case .committed(let report)?:
            waited = nil
            return report
        case .failed(let failure)?: throw failure
        case nil: try countWaiting()
        }
        return nil
    }

    private func countWaiting() throws(TransportFailure) {
        guard let before = waited else { return }
        let now = clock.elapsed()
        waited = before + min(now - lookedAt, 1_000)
        lookedAt = now
        if before > limit { throw .abort("the Kafka client did not end a transaction in \(limit / 1_000) s") }
    }

    /// Ends the lane and destroys the producer, without waiting for either. What is in flight is left to the broker: it was
    /// committed, or a later producer of the same name aborts it. `hasEnded` tells when the lane is done.
    func stop() {
        state.withLock { $0.stops = true }
        lane.run { [self] in
            sink.close()
            state.withLock { $0.hasEnded = true }
            wake()
        }
        lane.end()
    }

    var hasEnded: Bool { state.withLock { $0.hasEnded } }

    private func work(_ job: Job) -> CommitResult {
        do throws(TransportFailure) {
            switch job {
            case .initialize:
                try sink.initialize { [weak self] in self?.state.withLock { $0.stops } ?? true }
                return .committed(CommitReport())
            case .commit(let batch):
                return .committed(try writer.send(batch) { self.state.withLock { $0.stops } })
            case .abort(let partitions, let inputs):
                try writer.abort(in: partitions, inputs)
                return .committed(CommitReport())
            }
        } catch { return .failed(error) }
    }
}
