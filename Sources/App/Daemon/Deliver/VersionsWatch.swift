// Follows the contact ledger and the cockpit's edits in `rfm.versions`, once a destination of the sender needs them.
import Config
import Delivery
import Feed
import KafkaTransport
import Synchronization
import Telemetry
import Worker

final class VersionsWatch: Sendable {
    private let known: KnownRefusals
    private let configuration: Mutex<LiveConfiguration>
    /// Nil until the first read has ended or failed.
    let published = Mutex<PublishedFits?>(nil)
    private let client: ClientOptions
    let partition: TopicPartition
    private let logger: Logger
    private let clock = TrustedClock()
    private let thread = FeedThread()

    init(_ file: Configuration, _ client: ClientOptions, _ logger: Logger) {
        (self.client, self.logger) = (client, logger)
        known = KnownRefusals(group: client.group)
        configuration = Mutex(LiveConfiguration(file))
        partition = TopicPartition(topic: file.outputs.versions, partition: 0)
    }

    /// Starts the thread unless it is running, and returns the copy that it keeps up to date.
    func start(isRequired: Bool) -> KnownRefusals {
        if isRequired { known.isRequired = true }
        thread.start("refusals") { [self] in run() }
        return known
    }

    func stop() { thread.requestStop() }

    func reload(_ file: Configuration) { configuration.withLock { $0 = LiveConfiguration(file) } }

    /// Returns the destination under the edits that have been read.
    func edited(_ destination: Destination) -> Destination {
        let live = configuration.withLock { $0 }
        if live.editing == nil { return destination }
        return live.edited(by: published.withLock { $0 }).configuration.applyingRules(to: destination)
    }

    /// Whether the destination has the edited tags and labels, as far as Kafka can be read. A webhook needs neither.
    func isCurrent(_ destination: Destination) -> Bool {
        if destination.kind == .webhook || configuration.withLock({ $0.editing == nil }) { return true }
        return published.withLock { $0 != nil } && edited(destination) == destination
    }

    private func run() {
        let reader = ReconnectingReader(connect)
        var next: Int64 = 0
        thread.repeatUntilStopped(pause: 500) {
            do throws(TransportFailure) {
                next = try reader.use { reader throws(TransportFailure) in try load(from: next, reader) }
            } catch {
                next = 0
                published.withLock { $0 = $0 ?? PublishedFits(group: client.group) }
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
    func load(from next: Int64, _ reader: any LogReader) throws(TransportFailure) -> Int64 {
        let (start, end) = (clock.now(), try reader.range(of: partition).end)
        let first = end < next ? 0 : next
        var fits = published.withLock { first == 0 ? nil : $0 } ?? PublishedFits(group: client.group)
        let followsEdits = configuration.withLock { $0.editing != nil }
        func add(_ record: RawRecord) {
            known.load(key: record.key, value: record.value)
            if followsEdits { fits.add(record) }
        }
        if first < end { try reader.read(partition, from: first, end: end, progress: {}, body: add) }
        published.withLock { [fits] in $0 = fits }
        known.markRead(at: start)
        return end
    }
}
