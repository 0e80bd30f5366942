// Queries the end offset of every assigned partition a few times a second. This lets a shard's clock advance while its
// inputs are idle.
import CRDKafka
import Glibc
import Synchronization
import Worker

/// The topic that the intake writes events to, and the reader that tracks the intake's progress.
package struct IntakeInput: Sendable {
    var topic: String
    var follower: IntakeFollower

    package init(topic: String, follower: IntakeFollower) { (self.topic, self.follower) = (topic, follower) }
}

/// Runs two background threads per consumer. One queries all responsive partitions together. The other retries the
/// partitions whose last query failed, so that an unreachable broker does not delay the rest. Only results for the
/// current assignment are kept.
final class EndProber: Sendable {
    private struct State {
        var partitions: [TopicPartition] = []
        /// The partitions whose last query failed.
        var silent: Set<TopicPartition> = []
        var assignment = 0
        var answers: [TopicPartition: EndAnswer] = [:]
        var answerCount = 0
        var stops = false
    }

    private let state = Mutex(State())
    /// Only passed to librdkafka, whose functions are thread-safe.
    nonisolated(unsafe) private let client: OpaquePointer
    private let threads = Mutex<[SystemThread]>([])
    /// The pause between queries, in µs.
    private static let interval: UInt32 = 150_000
    /// The timeout of a query, in ms.
    private static let patience: Int32 = 1_000

    private let now: @Sendable () -> Int64
    private let intake: IntakeInput?

    /// `now` returns the trusted wall-clock time, in ms.
    init(_ client: OpaquePointer, intake: IntakeInput?, now: @escaping @Sendable () -> Int64) {
        self.client = client
        self.intake = intake
        self.now = now
        threads.withLock {
            $0 = [
                SystemThread("prober") { [self] in run(isForSilent: false) },
                SystemThread("prober-silent") { [self] in run(isForSilent: true) },
            ]
        }
    }

    func watch(_ partitions: [TopicPartition]) {
        state.withLock {
            $0.partitions = partitions
            $0.silent = []
            $0.assignment += 1
            $0.answers = [:]
        }
    }

    func answer(_ partition: TopicPartition) -> EndAnswer? { state.withLock { $0.answers[partition] } }

    func isBeingWritten(_ partition: TopicPartition) -> Bool {
        isOfIntake(partition) && intake?.follower.isAtWork == true
    }

    /// The number of successful queries so far, across all assignments.
    var answerCount: Int { state.withLock { $0.answerCount } }

    /// Stops and joins the threads. This waits for any query that is in progress.
    func stop() {
        state.withLock { $0.stops = true }
        let ended = threads.withLock { threads in
            defer { threads = [] }
            return threads
        }
        for thread in ended { thread.join() }
    }

    private func run(isForSilent: Bool) {
        while true {
            let (partitions, assignment, stops) = state.withLock { state in
                (state.partitions.filter { state.silent.contains($0) == isForSilent }, state.assignment, state.stops)
            }
            if stops { return }
            // The intake's events topic is queried through a different client than the other topics.
            for kind in [partitions.filter(isOfIntake), partitions.filter({ !isOfIntake($0) })] {
                if isForSilent { askOneByOne(kind, assignment) } else { _ = ask(kind, assignment) }
            }
            usleep(EndProber.interval)
        }
    }

    private func isOfIntake(_ partition: TopicPartition) -> Bool { partition.topic == intake?.topic }

    /// Sends one query to each leader. If a broker returns an error, for example because one topic was deleted, its
    /// partitions are queried one by one so that the healthy ones still get an end offset.
    private func askOneByOne(_ partitions: [TopicPartition], _ assignment: Int) {
        if partitions.isEmpty { return }
        for group in PartitionWatermarks.byLeader(client, partitions, timeout: EndProber.patience) {
            guard let error = ask(group, assignment), error.isAnswer else { continue }
            for partition in group { _ = ask([partition], assignment) }
        }
    }

    /// Queries the partitions together, and returns the error if that fails. The query succeeds or fails as a whole.
    /// Either all of the partitions belong to the intake's events topic, or none does.
    private func ask(_ partitions: [TopicPartition], _ assignment: Int) -> KafkaCode? {
        if partitions.isEmpty || state.withLock({ $0.stops || $0.assignment != assignment }) { return nil }
        let askedAt = now()
        let follower = isOfIntake(partitions[0]) ? intake?.follower : nil
        // Read this before the query, so that all events that the intake had committed by then lie below the returned
        // end offset.
        let readUntil = follower?.readUntil
        let result =
            follower?.ends(of: partitions, timeout: EndProber.patience)
            ?? PartitionWatermarks.end.ask(client, partitions, timeout: EndProber.patience)
        return state.withLock { state in
            switch result {
            case .success(let ends):
                state.answerCount += 1
                guard state.assignment == assignment else { return nil }
                state.silent.subtract(partitions)
                for (partition, end) in ends {
                    if follower == nil {
                        state.answers[partition] = EndAnswer(offset: end, askedAt: askedAt)
                    } else if let readUntil {
                        state.answers[partition] = EndAnswer(offset: end, askedAt: askedAt, readUntil: readUntil)
                    }
                }
                return nil
            case .failure(let error):
                if state.assignment == assignment { state.silent.formUnion(partitions) }
                return error
            }
        }
    }
}
