// Follows the contact ledger in `rfm.versions` for the sender, from the start of the first destination that needs it.
import Delivery
import Feed
import KafkaTransport
import Telemetry
import Worker

final class RefusalWatch: Sendable {
    private let known: KnownRefusals
    private let client: ClientOptions
    let partition: TopicPartition
    private let logger: Logger
    private let clock = TrustedClock()
    private let thread = FeedThread()

    init(_ client: ClientOptions, topic: String, _ logger: Logger) {
        (self.client, self.logger) = (client, logger)
        known = KnownRefusals(group: client.group)
        partition = TopicPartition(topic: topic, partition: 0)
    }

    /// Starts the thread unless it is running, and returns the copy that it keeps up to date.
    func start(isRequired: Bool) -> KnownRefusals {
        if isRequired { known.isRequired = true }
        thread.start("refusals") { [self] in run() }
        return known
    }

    func stop() { thread.requestStop() }

    private func run() {
        let reader = ReconnectingReader(connect)
        var next: Int64 = 0
        thread.repeatUntilStopped(pause: 500) {
            do throws(TransportFailure) {
                next = try reader.use { reader throws(TransportFailure) in try load(from: next, reader) }
            } catch {
                next = 0
                defer { clock.sleep(2_500) }
                if case .denied = error {
                    known.markRead(at: clock.now(), isDenied: true)
                    if !known.isRequired { return }
                }
                logger.log(
                    .warning, .contactsUnavailable, "contacts cannot be looked up",
                    [
                        (
                            "reason",
                            "actions and marketing events wait while \(partition.topic) cannot be read: \(error.text)"
                        )
                    ], id: "refusals")
            }
        }
    }

    private func connect() throws(TransportFailure) -> any LogReader {
        guard try client.topics()[partition.topic] != nil else {
            throw .denied("start the daemon, or grant this user the Read ACL")
        }
        return try client.reader("refusals")
    }

    /// Loads the records from `next` on, or all of them if the topic was replaced. Returns the offset after them.
    private func load(from next: Int64, _ reader: any LogReader) throws(TransportFailure) -> Int64 {
        let (start, end) = (clock.now(), try reader.range(of: partition).end)
        if end != next {
            try reader.read(
                partition, from: end < next ? 0 : next, end: end, progress: {},
                body: { known.load(key: $0.key, value: $0.value) })
        }
        known.markRead(at: start)
        return end
    }
}
