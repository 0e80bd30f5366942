// Wires together the cockpit's followers, history, query handling and listeners. The owner calls `poll` a few times a
// second.
import Cockpit
import Glibc
import HTTPServer
import Settings
import Telemetry
import Worker

/// A running cockpit. Only the main thread uses it.
final class CockpitService {
    private let logger: Logger
    private let shards = FollowedShards()
    private let stores: CockpitStores
    private let cockpit: Cockpit
    private let watch: DaemonWatch
    private let gate: Authenticator
    private let listeners: CockpitListeners
    private let search: FollowerSearch
    private let history: HistorySetup
    private var feed: HistoryFeed?
    private var nextNoticeAt: Int64 = 0

    /// The folder for replay mismatch reports. Under systemd it is the unit's state directory.
    private static var evidence: String { getenv("STATE_DIRECTORY").map { String(cString: $0) } ?? "/tmp" }

    /// Starts serving requests immediately, before the followers have started.
    init(_ configuration: Configuration, _ watch: DaemonWatch, _ logger: Logger) throws(CockpitFailure) {
        let settings = configuration.settings.cockpit
        (self.logger, self.watch) = (logger, watch)
        do throws(CockpitStores.Failure) { stores = try CockpitStores(settings, logger) } catch {
            throw CockpitFailure(text: error.text)
        }
        var options = Cockpit.Options(configuration)
        options.daemon = { watch.report }
        options.exported = { [logger] person, question, rows in
            logger.notice(
                .customersExported, "customer list exported",
                [("person", person ?? "by link or socket"), ("question", question), ("customers", String(rows))])
        }
        cockpit = Cockpit(shards, options, ticks: stores.ticks)
        gate = Authenticator(names: settings.names.map(\.value))
        ProcessMetrics.noteStart()
        listeners = CockpitListeners(
            settings, CockpitServer(cockpit, gate, stores.people), CockpitHealth(shards), stores.people, logger)
        search = FollowerSearch(configuration, evidence: CockpitService.evidence, FollowerLog(logger: logger))
        history = HistorySetup(configuration: configuration, logger: logger)
        do throws(HTTPFailure) { try listeners.begin() } catch { throw CockpitFailure(text: error.text) }
    }

    /// A one-line summary of the cockpit's state.
    var statusLine: String { shards.statusLine }

    /// A new link that signs a browser in for a limited time.
    var link: String? { listeners.address.map { $0 + gate.newLink() } }

    /// Returns whether every shard is available and at most `milliseconds` behind the daemon.
    func isCaughtUp(within milliseconds: Int64) -> Bool { shards.isCaughtUp(within: milliseconds) }

    func goOn() {
        search.goOn(shards)
        if feed == nil, let store = stores.history, let partitions = search.partitions {
            (feed, cockpit.past) = history.begin(store, partitions)
        }
        if TrustedClock.monotonic() < nextNoticeAt { return }
        nextNoticeAt = TrustedClock.monotonic() + 1_000
        listeners.goOn()
        watch.note()
        cockpit.keepDays()
    }

    func stop() {
        feed?.stop()
        shards.stop()
    }
}
