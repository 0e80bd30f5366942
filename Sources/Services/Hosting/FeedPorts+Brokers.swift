// Creates the Kafka clients of the feeds, which copy rfmd's output topics into the sender's queues and the cockpit's
// stores.
import Config
import Feed
import Telemetry
import Threads
import Worker

extension FeedPorts {
    /// A destination checks its ranges regularly, so it keeps their connections. They end at the last stable offset.
    package init(_ client: any Brokers, destination: String) {
        let (clock, counter) = (TrustedClock(), TopicPartitionCounter(client))
        let reader = ReconnectingReader { () throws(TransportFailure) in
            try client.reader("\(destination)-ranges", endsAtLastStableOffset: true)
        }
        let name = "\(client.instance)-\(destination)"
        self.init(
            source: { try client.consumer(name: name, prefetch: .init(deliveredPartitions: $0), clock: clock) },
            ranges: { topics in
                let partitions = topics.flatMap(try counter.fetch().partitions(of:))
                return try reader.use { reader throws(TransportFailure) in try Self.ranges(of: partitions, reader) }
            })
    }

    /// A feed of the cockpit checks its ranges only when it starts. They end at the high watermark. `counts` has the
    /// partition count of each topic. Without it, the feed asks the brokers.
    package init(_ configuration: Configuration, cockpitFeed: String, _ logger: Logger, counts: [String: Int32]? = nil)
    {
        let client = configuration.brokers(
            instance: "\(configuration.instance)-\(cockpitFeed)", onLog: logger.librdkafkaHandler())
        let (name, clock, counter) = (client.instance, TrustedClock(), TopicPartitionCounter(client))
        self.init(
            source: { try client.consumer(name: name, prefetch: .init(followedPartitions: $0), clock: clock) },
            ranges: { topics in
                let partitions = topics.flatMap(try (counts ?? counter.fetch()).partitions(of:))
                return partitions.isEmpty ? [:] : try Self.ranges(of: partitions, client.reader("reader"))
            })
    }

    private static func ranges(of partitions: [TopicPartition], _ reader: any LogReader) throws(TransportFailure)
        -> Ranges
    {
        var ranges = Ranges()
        for partition in partitions { ranges[partition] = try reader.range(of: partition) }
        return ranges
    }
}
