// Queries the end offset of every assigned partition a few times a second. A shard, the customer state of one
// partition, uses these offsets to tell that it has read all its input. It can then advance its clock, and so apply
// time-based rules, even though no records arrive.
import CRDKafka
import Glibc
import Synchronization
import Threads
import Worker

/// The prober runs two background threads per consumer. One queries all responsive partitions together. The other
/// retries the partitions whose last query failed, so that an unreachable broker does not delay the rest. Only results
/// for the current assignment are kept.
final class EndOffsetProber: Sendable {
    private struct State {
        var partitions: [TopicPartition] = []
        /// The partitions whose last query failed.
        var unresponsive: Set<TopicPartition> = []
        var assignmentEpoch = 0
        var endOffsets: [TopicPartition: EndOffsetSample] = [:]
        var successCount = 0
        /// The time of the first failed metadata request, in monotonic ms. Reset to nil when any broker responds.
        var unansweredSince: Int64?
        var isStopping = false
    }

    private let state = Mutex(State())
    /// Sharing this handle is safe, because it is only passed to librdkafka, whose functions are thread-safe.
    nonisolated(unsafe) private let client: OpaquePointer
    private let threads = Mutex<[SystemThread]>([])
    /// The pause between queries, in µs.
    private static let interval: UInt32 = 150_000
    /// The timeout of a query, in ms.
    private static let timeoutMilliseconds: Int32 = 1_000

    private let now: @Sendable () -> Int64
    private let intake: IntakeProgressReader?

    /// `now` returns the wall-clock time of a `TrustedClock`, in ms.
    init(_ client: OpaquePointer, intake: IntakeProgressReader?, now: @escaping @Sendable () -> Int64) {
        self.client = client
        self.intake = intake
        self.now = now
        threads.withLock {
            $0 = [
                SystemThread("prober") { [self] in run(forUnresponsive: false) },
                SystemThread("prober-silent") { [self] in run(forUnresponsive: true) },
            ]
        }
    }

    func watch(_ partitions: [TopicPartition]) {
        if partitions.contains(where: isIntakeOutput) { intake?.wake() }
        state.withLock {
            $0.partitions = partitions
            $0.unresponsive = []
            $0.unansweredSince = nil
            $0.assignmentEpoch += 1
            $0.endOffsets = [:]
        }
    }

    func endOffset(_ partition: TopicPartition) -> EndOffsetSample? { state.withLock { $0.endOffsets[partition] } }

    func isBeingWritten(_ partition: TopicPartition) -> Bool {
        isIntakeOutput(partition) && intake?.isActive == true
    }

    /// The number of successful queries so far, across all assignments.
    var successCount: Int { state.withLock { $0.successCount } }

    /// How long all brokers have been unresponsive, in ms.
    var silenceMilliseconds: Int64 { state.withLock { $0.unansweredSince }.map { TrustedClock.monotonic() - $0 } ?? 0 }

    /// Stops and joins the threads. This waits for any query that is in progress.
    func stop() {
        state.withLock { $0.isStopping = true }
        let running = threads.withLock { threads in
            defer { threads = [] }
            return threads
        }
        for thread in running { thread.join() }
    }

    private func run(forUnresponsive: Bool) {
        while true {
            let (partitions, assignmentEpoch, isStopping) = state.withLock { state in
                (
                    state.partitions.filter { state.unresponsive.contains($0) == forUnresponsive },
                    state.assignmentEpoch, state.isStopping
                )
            }
            if isStopping { return }
            // The intake's events topic is queried through a different client than the other topics.
            for subset in [partitions.filter(isIntakeOutput), partitions.filter({ !isIntakeOutput($0) })] {
                if forUnresponsive {
                    queryByLeader(subset, assignmentEpoch)
                } else {
                    _ = query(subset, assignmentEpoch)
                }
            }
            usleep(EndOffsetProber.interval)
        }
    }

    private func isIntakeOutput(_ partition: TopicPartition) -> Bool { partition.topic == intake?.events }

    /// Sends one query to each leader. If a broker returns an error, for example because one topic was deleted, that
    /// broker's partitions are queried one by one so that the healthy ones still get an end offset.
    private func queryByLeader(_ partitions: [TopicPartition], _ assignmentEpoch: Int) {
        if partitions.isEmpty { return }
        let groups = PartitionWatermarks.byLeader(client, partitions, timeout: EndOffsetProber.timeoutMilliseconds)
        state.withLock { state in
            guard state.assignmentEpoch == assignmentEpoch else { return }
            state.unansweredSince = groups == nil ? state.unansweredSince ?? TrustedClock.monotonic() : nil
        }
        for group in groups ?? [partitions] {
            guard let error = query(group, assignmentEpoch), error.isFromBroker else { continue }
            for partition in group { _ = query([partition], assignmentEpoch) }
        }
    }

    /// Queries the partitions together, and returns the error if that fails. The query succeeds or fails as a whole.
    /// Partitions of the intake's events topic must not be mixed with other partitions.
    private func query(_ partitions: [TopicPartition], _ assignmentEpoch: Int) -> KafkaError? {
        if partitions.isEmpty || state.withLock({ $0.isStopping || $0.assignmentEpoch != assignmentEpoch }) {
            return nil
        }
        let requestedAt = now()
        let progressReader = isIntakeOutput(partitions[0]) ? intake : nil
        // Get the time up to which the intake has read its sources before querying the end offsets. The end offsets
        // then cover every event that the intake had committed by that time.
        let readUntil = progressReader?.readUntil
        let result =
            progressReader?.highWatermarks(of: partitions, timeout: EndOffsetProber.timeoutMilliseconds)
            ?? PartitionWatermarks.end.query(client, partitions, timeout: EndOffsetProber.timeoutMilliseconds)
        return state.withLock { state in
            switch result {
            case .success(let ends):
                state.successCount += 1
                state.unansweredSince = nil
                guard state.assignmentEpoch == assignmentEpoch else { return nil }
                state.unresponsive.subtract(partitions)
                for (partition, end) in ends {
                    if progressReader == nil {
                        state.endOffsets[partition] = EndOffsetSample(offset: end, requestedAt: requestedAt)
                    } else if let readUntil {
                        state.endOffsets[partition] = EndOffsetSample(
                            offset: end, requestedAt: requestedAt, sourceWatermark: readUntil)
                    }
                }
                return nil
            case .failure(let error):
                if state.assignmentEpoch == assignmentEpoch { state.unresponsive.formUnion(partitions) }
                return error
            }
        }
    }
}
