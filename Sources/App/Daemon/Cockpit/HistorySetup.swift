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

    /// Returns the topics of the events that the history records: the warnings, and the changes on each ladder
    /// (customer segmentation). Pending downgrades and tags are left out, because they do not change a segment.
    static func eventTopics(_ configuration: Configuration) -> [String] {
        let outputs = configuration.outputs
        return configuration.version.ladders.map { outputs.topic(ofLadder: $0.name) } + [outputs.warnings]
    }

    /// Starts the history feed. `partitions` maps every topic in the cluster to its partition count.
    func start(_ store: HistoryStore, _ partitions: [String: Int32], _ erased: ErasedIDs?) -> (
        feed: HistoryFeed, queries: HistoryQueries
    ) {
        let outputs = configuration.outputs
        func allPartitions(_ topic: String) -> [TopicPartition] {
            (0..<partitions[topic, default: 0]).map { TopicPartition(topic: topic, partition: $0) }
        }
        var events = HistorySetup.eventTopics(configuration).flatMap(allPartitions)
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
