// Starts consuming rfmd's output topics into the history, the database of past events that the cockpit (rfmd's web UI)
// shows.
import Cockpit
import Codec
import Config
import Feed
import History
import Hosting
import Reporting
import Settings
import Telemetry
import Worker

package struct HistorySetup {
    let configuration: Configuration
    let logger: Logger

    /// Starts the history feed. `partitions` maps every topic in the cluster to its partition count.
    func start(_ store: HistoryStore, _ partitions: [String: Int32], _ erased: ErasedIDs?) -> (
        feed: HistoryFeed, queries: HistoryQueries
    ) {
        let outputs = configuration.outputs
        var (events, counts) = (configuration.historyTopics, partitions)
        if configuration.identity != nil || configuration.erasure != nil {
            // The identity topic has as many partitions as the daemon's journal topic. If the daemon has not created it
            // yet, the feed waits for it.
            events.append(outputs.identity)
            counts[outputs.identity] = partitions[outputs.journal]
        }
        if configuration.settings.cockpit.allowsEditing {
            // The daemon may not have been restarted yet to create these.
            for topic in events where counts[topic] == nil { counts[topic] = partitions[outputs.journal] }
        }
        let feed = HistoryFeed(
            .init(events: events, deadLetters: outputs.deadLetters, zone: configuration.version.zone),
            FeedPorts(configuration, cockpitFeed: "history", logger, counts: counts), store, erased: erased,
            reportProblem: logProblem)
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
