// Creates the Kafka clients for a destination's feed, which copies events from rfmd's output topics into that
// destination's queue. A destination is a webhook, chat or marketing system to which the sender (`rfmd deliver`) passes
// events.
import Delivery
import KafkaTransport
import Synchronization
import Worker

extension FeedPorts {
    init(_ client: ClientOptions, name: String) {
        let (clock, ranges) = (TrustedClock(), TopicRanges(client, name: "\(name)-ranges"))
        self.init(
            source: { (count) throws(TransportFailure) in
                try GroupConsumer(
                    client, name: name, topics: nil, prefetch: PrefetchLimits(deliveredPartitions: count),
                    now: { clock.now() })
            }, ranges: { (topics) throws(TransportFailure) in try ranges.fetch(topics) })
    }
}

/// Fetches the offset ranges of topics. It keeps its connections between calls, and opens new ones after a failure.
private final class TopicRanges: Sendable {
    typealias Ranges = [TopicPartition: (first: Int64, end: Int64)]

    private let options: ClientOptions
    private let name: String
    private let clients = Mutex<(admin: KafkaAdmin?, reader: PartitionReader?)>((nil, nil))

    init(_ options: ClientOptions, name: String) { (self.options, self.name) = (options, name) }

    deinit { close() }

    private func close() {
        clients.withLock {
            $0.admin?.close()
            $0.reader?.close()
            $0 = (nil, nil)
        }
    }

    func fetch(_ topics: [String]) throws(TransportFailure) -> Ranges {
        do throws(TransportFailure) {
            return try clients.withLock { (clients) throws(TransportFailure) -> Ranges in
                if clients.admin == nil { clients.admin = try KafkaAdmin(options) }
                if clients.reader == nil {
                    clients.reader = try PartitionReader(options, name: name, endsAtLastStableOffset: true)
                }
                clients.admin?.poll()
                clients.reader?.serveCallbacks()
                // Request the metadata of all topics. Such a request names no topic, so it cannot make a broker
                // auto-create one.
                let counts = try clients.admin?.topics() ?? [:]
                var ranges = Ranges()
                for topic in topics {
                    for index in 0..<counts[topic, default: 0] {
                        let partition = TopicPartition(topic: topic, partition: index)
                        ranges[partition] = try clients.reader?.range(of: partition)
                    }
                }
                return ranges
            }
        } catch {
            close()
            throw error
        }
    }
}
