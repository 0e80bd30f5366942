// Hears until which instant the intake has read its sources, from the topic in which it writes that down, and asks where its events end.
import CRDKafka
import Glibc
import Model
import Synchronization
import Worker

/// One for each process, on a thread of its own. While brokers are away, or nobody runs the intake, its last word grows old.
package final class IntakeFollower: Sendable {
    /// librdkafka lets any thread ask it. It lasts as long as somebody does.
    private final class Asked: @unchecked Sendable {
        let client: Client
        init(_ client: Client) { self.client = client }
    }

    private struct State {
        var asked: Asked?
        var latest: (readUntil: Int64, heardAt: Int64)?
        /// When the intake last wrote anything down.
        var heardAt: Int64?
        var stops = false
    }

    private let state = Mutex(State())
    private let thread = Mutex<SystemThread?>(nil)
    /// A word that is older says nothing about today, ms.
    private static let patience: Int64 = 2_000
    private static let retryMilliseconds: UInt32 = 1_000
    /// Between two things that the intake writes down while it is busy, ms.
    private static let longestBatch: Int64 = 10_000

    /// `topic` is that of `OutputTopics.intake`.
    package init(_ options: ClientOptions, topic: String) {
        thread.withLock {
            $0 = SystemThread("intake-time") { [self] in
                while !state.withLock(\.stops) {
                    follow(options, TopicPartition(topic: topic, partition: 0))
                    if !state.withLock(\.stops) { usleep(IntakeFollower.retryMilliseconds * 1_000) }
                }
            }
        }
    }

    /// All that the sources held at this instant is in the topic of events; nil if that is not known of late.
    var readUntil: Int64? {
        let now = TrustedClock.monotonic()
        return state.withLock { state in
            state.latest.flatMap { now - $0.heardAt <= IntakeFollower.patience ? $0.readUntil : nil }
        }
    }

    /// Whoever runs the intake wrote something down of late: also while he works off what came in a night.
    var isAtWork: Bool {
        let now = TrustedClock.monotonic()
        return state.withLock { $0.heardAt.map { now - $0 <= IntakeFollower.longestBatch } ?? false }
    }

    /// The high watermarks of partitions of the events: behind what is hidden by any open transaction, also one that is not the intake's, as that
    /// of a replay of dead letters that was killed. Whoever has read up to them has read all events that there were.
    func ends(
        of partitions: [TopicPartition], timeout: Int32
    ) -> Result<[TopicPartition: Int64], KafkaCode> {
        guard let asked = state.withLock(\.asked) else { return .failure(KafkaCode(RD_KAFKA_RESP_ERR__TRANSPORT)) }
        let result = PartitionWatermarks.end.ask(asked.client.pointer, partitions, timeout: timeout)
        if case .failure = result { for topic in Set(partitions.map(\.topic)) { asked.client.refresh(topic) } }
        return result
    }

    package func stop() {
        state.withLock { $0.stops = true }
        let thread = thread.withLock { thread in
            defer { thread = nil }
            return thread
        }
        thread?.join()
    }

    /// Reads from the end on, until something is wrong with the client.
    private func follow(_ options: ClientOptions, _ partition: TopicPartition) {
        guard let client = try? Client(options, .reader, clientID: "rfmd-\(options.instance)-intake-time") else {
            return
        }
        defer { client.destroy() }
        // Whoever follows the daemon may be there before its first source is: then nobody has made the topic yet.
        while !client.hasTopic(partition.topic) {
            if state.withLock(\.stops) { return }
            client.serveErrors()
            usleep(IntakeFollower.retryMilliseconds * 1_000)
        }
        guard let asked = try? Asked(Client.ofHighWatermarks(options, clientID: "rfmd-\(options.instance)-intake-end"))
        else { return }
        state.withLock { $0.asked = asked }
        // Not under the lock: the end of a client takes its time.
        defer { withExtendedLifetime(asked) { state.withLock { $0.asked = nil } } }
        let list = PartitionList([(partition, Int64(RD_KAFKA_OFFSET_END))])
        guard rd_kafka_assign(client.pointer, list.pointer) == RD_KAFKA_RESP_ERR_NO_ERROR else { return }
        while !state.withLock(\.stops) {
            asked.client.serveErrors()
            guard let message = rd_kafka_consumer_poll(client.pointer, 200) else { continue }
            defer { rd_kafka_message_destroy(message) }
            if message.pointee.err == RD_KAFKA_RESP_ERR__PARTITION_EOF { continue }
            guard message.pointee.err == RD_KAFKA_RESP_ERR_NO_ERROR else {
                if GroupConsumer.failure(message, partition, client) != nil { return }
                continue
            }
            let (readUntil, now) = (IntakeClock.readUntil(GroupConsumer.record(message)), TrustedClock.monotonic())
            state.withLock { state in
                state.heardAt = now
                if let readUntil { state.latest = (readUntil, now) }
            }
        }
    }
}
