// Follows what the intake stores about its sources and its linked ids. The cockpit thus learns that a source has
// stopped without `http.listen`, and on any machine.
import Config
import Feed
import Intake
import Reporting
import Synchronization
import Threads
import Worker

final class SourcesFeed: Sendable {
    private let state: Mutex<(options: SourceWatch.Options, report: SourcesReport?)>
    private let links = Mutex<LinkedIDs?>(nil)
    private let thread = FeedThread()
    private let client: any Brokers

    init(_ configuration: Configuration, _ client: any Brokers) {
        state = Mutex((configuration.watchOptions, nil))
        self.client = client
        apply(configuration)
    }

    /// Nil until the topic has been read. It has no refusals, and a latest delivery may be up to five minutes behind.
    var report: SourcesReport? { state.withLock { $0.report } }

    /// Nil while the topic has yet to be read.
    var linkedIDs: LinkedIDs? { links.withLock { $0 } ?? (thread.isRunning ? nil : LinkedIDs()) }

    /// Starts reading as soon as a configuration has a source.
    func apply(_ configuration: Configuration) {
        state.withLock { $0.options = configuration.watchOptions }
        if configuration.sources.isEmpty { return }
        let topic = configuration.outputs.intake
        thread.start("sources") { [self, client] in
            SystemThread.lowerPriority()
            follow(topic, ReconnectingReader { () throws(TransportFailure) in try client.reader("sources") })
        }
    }

    /// Does not wait for the thread, which may be blocked on a broker.
    func requestStop() { thread.requestStop() }

    private func follow(_ topic: String, _ reader: ReconnectingReader) {
        var (records, linked) = (WatchRecords(), LinkedIDs())
        var judged: (records: [String: String], topics: [String])?
        thread.repeatUntilStopped(pause: 2_000) {
            // The followers report a failure of the brokers. Until it ends, the last report stands.
            do throws(TransportFailure) {
                try reader.use { reader throws(TransportFailure) in
                    // A recount or a restore replaces the topic, without a tombstone for what it has left out.
                    if try records.isOfReplacedTopic(topic, reader) {
                        (records, linked) = (WatchRecords(), LinkedIDs())
                    }
                    try records.update(from: topic, reader, others: linked.apply)
                }
            } catch {
                if case .missing = error { (records, linked) = (WatchRecords(), LinkedIDs()) }
                return
            }
            links.withLock { [linked] in $0 = linked }
            let options = state.withLock { $0.options }
            if judged?.records == records.values && judged?.topics == options.topics { return }
            judged = (records.values, options.topics)
            let watch = SourceWatch(options, records: records.values, now: TrustedClock().now())
            var report = SourcesReport(flows: watch.status, areActionsHeld: watch.areActionsHeld)
            report.latestUnused = watch.recordWatches.mapValues(\.unused)
            state.withLock { $0.report = report }
        }
    }
}
