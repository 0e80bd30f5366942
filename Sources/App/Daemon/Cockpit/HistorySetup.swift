// Starts consuming rfmd's output topics into the history, the database of past events that the cockpit (rfmd's web UI)
// shows.
import Cockpit
import Codec
import History
import KafkaTransport
import Rules
import Telemetry
import Worker

struct HistorySetup {
    let configuration: Configuration
    let logger: Logger

    /// Starts the history feed. `partitions` maps every topic in the cluster to its partition count.
    func start(_ store: HistoryStore, _ partitions: [String: Int32], _ erased: ErasedIDs?) -> (
        feed: HistoryFeed, queries: HistoryQueries
    ) {
        let outputs = configuration.outputs
        func allPartitions(_ topic: String) -> [TopicPartition] {
            (0..<partitions[topic, default: 0]).map { TopicPartition(topic: topic, partition: $0) }
        }
        // Read the warnings and the topic of each ladder (customer segmentation). Skip the downgrades and tags topics,
        // because pending downgrades and tags do not change a customer's segment.
        let topics = configuration.version.ladders.map { outputs.topic(ofLadder: $0.name) } + [outputs.warnings]
        var events = topics.flatMap(allPartitions)
        if configuration.identity != nil || configuration.erasure != nil {
            // The identity topic has as many partitions as the daemon's journal topic. If the daemon has not created it
            // yet, the feed waits for it.
            events += allPartitions(outputs.journal).map {
                TopicPartition(topic: outputs.identity, partition: $0.partition)
            }
        }
        let options = HistoryFeed.Options(
            events: events, deadLetters: allPartitions(outputs.deadLetters),
            zone: configuration.version.zone)
        var client = ClientOptions(configuration, instance: "\(configuration.instance)-history")
        client.onLog = FollowerLog(logger: logger).librdkafkaHandler
        let clock = TrustedClock()
        let count = options.events.count + options.deadLetters.count
        let name = client.instance
        var ports = HistoryFeed.Ports(
            source: { [client] () throws(TransportFailure) in
                try GroupConsumer(
                    client, name: name, topics: nil, prefetch: PrefetchLimits(followedPartitions: count),
                    now: { clock.now() })
            },
            reader: { [client] () throws(TransportFailure) in try PartitionReader(client, name: "\(name)-reader") },
            clock: clock, reportProblem: logProblem)
        ports.erased = erased
        let feed = HistoryFeed(options, ports, store)
        feed.start()
        return (feed, HistoryQueries(store, feed, reportProblem: logProblem))
    }

    private var logProblem: @Sendable (String) -> Void {
        { [logger] reason in
            logger.log(
                .warning, .historyStalled, "the history is not being updated", [("reason", reason)],
                id: "history \(reason)")
        }
    }
}
