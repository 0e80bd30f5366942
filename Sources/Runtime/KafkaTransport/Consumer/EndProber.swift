// Asks the brokers, a few times a second, where every assigned partition ends: what lets the clock move in silence.
import CRDKafka
import Glibc
import Synchronization
import Worker

/// The input that the intake writes, and who hears how far it is.
package struct IntakeInput: Sendable {
    var topic: String
    var follower: IntakeFollower

    package init(topic: String, follower: IntakeFollower) { (self.topic, self.follower) = (topic, follower) }
}

/// Two background threads per consumer: one asks for the partitions that answer, all at once, and the other for those that did not, so that nobody
/// waits for a broker that is away. Its answers are those of the present assignment only.
final class EndProber: Sendable {
    private struct State {
        var partitions: [TopicPartition] = []
        /// Those that did not answer last time.
        var silent: Set<TopicPartition> = []
        var assignment = 0
        var answers: [TopicPartition: EndAnswer] = [:]
        var answerCount = 0
        var stops = false
    }

    private let state = Mutex(State())
    /// Only handed to librdkafka, whose functions may be called from any thread.
    nonisolated(unsafe) private let client: OpaquePointer
    private let threads = Mutex<[SystemThread]>([])
    /// us.
    private static let interval: UInt32 = 150_000
    /// ms.
    private static let patience: Int32 = 1_000

    private let now: @Sendable () -> Int64
    private let intake: IntakeInput?

    /// `now` is the machine's clock as far as it is believed, ms.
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

    /// Answers of any assignment so far.
    var answerCount: Int { state.withLock { $0.answerCount } }

    /// Ends the threads, which takes at most as long as one question.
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
            // One client is asked about the intake's events, and another about all else.
            for kind in [partitions.filter(isOfIntake), partitions.filter({ !isOfIntake($0) })] {
                if isForSilent { askOneByOne(kind, assignment) } else { _ = ask(kind, assignment) }
            }
            usleep(EndProber.interval)
        }
    }

    private func isOfIntake(_ partition: TopicPartition) -> Bool { partition.topic == intake?.topic }

    /// One question to each broker. If its answer is an error, as when one topic was deleted, one question for each partition: the others have an end
    /// to tell.
    private func askOneByOne(_ partitions: [TopicPartition], _ assignment: Int) {
        if partitions.isEmpty { return }
        for group in PartitionWatermarks.byLeader(client, partitions, timeout: EndProber.patience) {
            guard let error = ask(group, assignment), error.isAnswer else { continue }
            for partition in group { _ = ask([partition], assignment) }
        }
    }

    /// Asks for all of them at once, which are of one kind: all answer, or none.
    private func ask(_ partitions: [TopicPartition], _ assignment: Int) -> KafkaCode? {
        if partitions.isEmpty || state.withLock({ $0.stops || $0.assignment != assignment }) { return nil }
        let askedAt = now()
        let follower = isOfIntake(partitions[0]) ? intake?.follower : nil
        // Heard before the question: what the intake had committed by then lies before the answer.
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
