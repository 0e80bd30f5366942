// Runs a `postgres` destination on one thread, which starts a new feed after every failure.
import Feed
import HTTPClient
import Synchronization
import Threads
import Worker

package final class RunningTable: DestinationRunner {
    let topic: String
    let ports: FeedPorts
    /// Reads `rfm.versions` to its end.
    let markers: @Sendable () throws -> DaemonMarkers
    /// Fetches the topic's `delete.retention.ms`.
    let tombstoneRetention: @Sendable () throws -> Int64
    let report: @Sendable (DeliveryEvent) -> Void
    private let thread = FeedThread()
    private let state = Mutex(RunningDestination.Status())

    /// `sender` tells this sender from others that may be configured to write to the same table.
    package init(
        _ destination: Destination, sender: String, topic: String, _ ports: FeedPorts,
        markers: @escaping @Sendable () throws -> DaemonMarkers,
        tombstoneRetention: @escaping @Sendable () throws -> Int64, report: @escaping @Sendable (DeliveryEvent) -> Void
    ) {
        (self.topic, self.ports, self.tombstoneRetention, self.report) = (topic, ports, tombstoneRetention, report)
        self.markers = markers
        thread.start("feed") { [self] in run(destination, as: TableWriter(origin: "\(destination.name) of \(sender)")) }
    }

    package var status: RunningDestination.Status { state.withLock { $0 } }
    package var hasStopped: Bool { !thread.isRunning }
    /// The process may exit at any time, because rows and offsets are committed together.
    package var hasStoppedSending: Bool { true }
    package func requestStop() { thread.requestStop() }

    private func run(_ destination: Destination, as writer: TableWriter) {
        var (discontinuity, ladders) = (TableFeed.Discontinuity?.none, destination.ladders)
        var (delay, retryAt) = (Int64(500), Int64.min)
        var hasOpened = false
        thread.repeatUntilStopped(pause: 100) {
            if TrustedClock.monotonic() < retryAt { return }
            let failedToOpen = !exchange(&hasOpened, with: false)
            do {
                let table = try ProfileTable(destination) { [thread] in thread.shouldRun }
                try table.open(ladders: ladders, as: writer)
                let feed = try TableFeed(self, table, after: discontinuity)
                hasOpened = true
                // A problem that arose after opening counts as solved only by a commit.
                if failedToOpen { recordSuccess(QueueCounts()) }
                while thread.shouldRun {
                    if let counts = try feed.step(as: writer) {
                        (discontinuity, delay) = (nil, 500)
                        recordSuccess(counts)
                    }
                    let lag = feed.lag
                    state.withLock { $0.lag = lag }
                }
            } catch let found as TableFeed.Discontinuity {
                (discontinuity, ladders) = (found, ladders + found.newLadders)
            } catch {
                (delay, retryAt) = (min(2 * delay, 15_000), TrustedClock.monotonic() + delay)
                var pause = error as? Pause
                // A restore or recount deletes the topic for a while.
                if case TransportFailure.missing(let text) = error { pause = .failing(text) }
                let problem = pause == nil ? "the topics cannot be read: \(failureText(error))" : nil
                state.withLock { ($0.pause, $0.readingProblem, $0.lag) = (pause, problem, nil) }
                if thread.shouldRun { report(pause.map { .paused($0) } ?? .stalled(problem ?? "")) }
            }
        }
    }

    private func recordSuccess(_ counts: QueueCounts) {
        if status.pause != nil { report(.resumed) }
        state.withLock {
            $0.counts.read += counts.done + counts.skipped
            $0.counts.done += counts.done
            $0.counts.skipped += counts.skipped
            ($0.pause, $0.readingProblem) = (nil, nil)
        }
    }
}

extension RunningTable: DestinationKind {
    package static let traits = KindTraits(deduplicatesEvents: true)

    package static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        preconditionFailure("a table gets no HTTP requests")
    }
}
