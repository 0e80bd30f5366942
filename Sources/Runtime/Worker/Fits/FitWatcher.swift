// Polls the `rfm.versions` topic for newly published fits and caches them in a `FitCatalog`. A fit holds the fitted
// churn model and the customer statistics that rules can use. The watcher has its own thread and client, because a read
// can block on open transactions and slow brokers.
import Rules
import Synchronization
import Threads

package final class FitWatcher: Sendable {
    private let catalog: FitCatalog
    private let group: String
    private let topic: String
    private let clock: TrustedClock
    private let makeReader: @Sendable () throws(TransportFailure) -> any LogReader
    private let isStopping = Atomic(false)
    private let hasReadOnce = Atomic(false)

    private static let intervalMilliseconds: Int64 = 1_000

    /// `topic` is `OutputTopics.versions`.
    package init(
        _ catalog: FitCatalog, group: String, topic: String, clock: TrustedClock,
        reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader
    ) {
        (self.catalog, self.group, self.topic) = (catalog, group, topic)
        (self.clock, makeReader) = (clock, reader)
    }

    /// Playbooks need the watcher too, because it also reads the `ActionPause`.
    package static func isNeeded(by rules: Ruleset) -> Bool { rules.needsFit || !rules.playbooks.isEmpty }

    /// True once the catalog has every fit that was published before this watcher started.
    package var hasCaughtUp: Bool { hasReadOnce.load(ordering: .acquiring) }

    package func start() { SystemThread.detached("fit-watcher") { [self] in run() } }

    /// Asks the watcher to close its client and exit. The caller does not need to wait for it.
    package func requestStop() { isStopping.store(true, ordering: .relaxed) }

    /// Runs the watcher on the calling thread until a stop is requested.
    package func run() {
        while !isStopping.load(ordering: .relaxed) {
            // A failure is not logged, because the workers use the same brokers and already log their failures.
            do throws(TransportFailure) { try watch() } catch { clock.sleep(FitWatcher.intervalMilliseconds) }
        }
    }

    /// Reads with one client until the client fails permanently or a stop is requested.
    private func watch() throws(TransportFailure) {
        let reader = try makeReader()
        defer { reader.close() }
        while !isStopping.load(ordering: .relaxed) {
            var published = catalog.current ?? PublishedState(group: group)
            do throws(TransportFailure) {
                try published.read(topic, reader) { () throws(TransportFailure) in
                    if isStopping.load(ordering: .relaxed) { throw .abort("stopped") }
                }
                catalog.updateIfNewer(published)
                hasReadOnce.store(true, ordering: .releasing)
            } catch {
                switch error {
                case .retriable, .missing: break
                case .abort, .fatal, .fenced, .denied: throw error
                }
            }
            reader.serveCallbacks()
            clock.sleep(FitWatcher.intervalMilliseconds)
        }
    }
}
