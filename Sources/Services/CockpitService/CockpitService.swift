// Wires together the cockpit (rfmd's web UI and query server): its listeners, query handling, event history and
// followers. A follower is a thread that keeps a read-only copy of some of the daemon's shards, and a shard is one
// partition's customer state. The caller must call `poll` a few times a second.
import Analysis
import Cockpit
import Config
import Folders
import Glibc
import HTTPServer
import History
import Hosting
import LocalLog
import Model
import Queries
import Reporting
import Rules
import Settings
import Synchronization
import Telemetry
import Threads
import Worker

/// A running cockpit. Only the main thread uses it.
package final class CockpitService {
    private let shards = FollowedShards()
    private var stores: CockpitStores
    private let cockpit: Cockpit
    private let monitor: ShopMonitor
    private var stateWatch: StateWatch
    private let sources: SourcesFeed
    /// The HTTP listeners, or nil if a `PageServer` serves the cockpit.
    private let listeners: CockpitListeners?
    private let starter: FollowerStarter
    private let history: HistorySetup
    private let logger: Logger
    private let fits = FitCatalog()
    private let fitWatcher: FitWatcher?
    private let editor: CockpitEditor?
    private let uploads: UploadCoordinator?
    private var alerts: AlertPublisher?
    private var feed: HistoryFeed?
    /// Starts the trial feed, which consumes the trials topic. A trial is one customer's entry into an automated
    /// campaign. This is nil if the cockpit's folder is not writable.
    private let trials: TrialFeedSetup?
    private var trialFeeds: [TrialFeed] = []
    /// Removes erased customers from the cockpit's files. This is nil unless erasure is configured.
    private let eraser: StoreEraser?
    private var nextMaintenanceAt: Int64 = 0

    /// The folder for replay mismatch reports. Under systemd it is the unit's state directory.
    private static var reportFolder: String { getenv("STATE_DIRECTORY").map { String(cString: $0) } ?? "/tmp" }

    /// Starts serving requests immediately, before the followers have started. If `page` is given, requests are served
    /// through it instead of on the configured address and socket.
    package init(
        _ configuration: Configuration, _ board: StatusBoard, _ logger: Logger, source: DataSource = .daemon,
        commands: ServerCommands? = nil, shopSettings: (any ShopSettings)? = nil, page: ((Cockpit) -> Void)? = nil
    ) throws(TextFailure) {
        let settings = configuration.settings.cockpit
        self.logger = logger
        stateWatch = StateWatch(board)
        monitor = ShopMonitor(board, configuration.settings)
        let client = configuration.brokers(instance: "\(configuration.instance)-cockpit")
        let marker = AccessMarker(client: client, topic: configuration.outputs.versions, logger: logger)
        stores = try CockpitStores(settings, configuration.campaigns, marker, logger)
        var options = Cockpit.Options(configuration)
        options.now = TrustedClock(configuration.settings).now
        options.source = source
        options.commands = commands
        options.settings = shopSettings
        if configuration.settings.offersRights { options.rights = RightsRequests(configuration: configuration) }
        options.onAction = { [logger] user, action, subject in
            let fields = [("person", user ?? Logger.namelessPerson), ("action", action), ("subject", subject)]
            logger.notice(.cockpitAction, "a user has acted in the cockpit", fields)
        }
        options.health = { [monitor] in monitor.health }
        options.recentProblems = { [monitor] in monitor.recentProblems }
        options.senderStatus = { [monitor] in monitor.destinations }
        let fits = fits
        sources = SourcesFeed(configuration, client)
        options.sources = { [sources] in sources.report }
        options.linkedIDs = { [sources] in sources.linkedIDs }
        let live = LiveConfiguration(configuration)
        editor = settings.allowsEditing ? CockpitEditor(live, fits, client, logger) : nil
        options.editor = editor
        let sender = SenderSocket(in: configuration.settings.deliver.folder.value)
        options.sendSample = sender.send
        options.cappedInboxes = sender.cappedInboxes
        let isServed = configuration.localLog()?.isServed == true
        uploads =
            settings.uploads && stores.isWritable
            ? UploadCoordinator(configuration.settings, logger, isServed: isServed) : nil
        options.uploads = uploads
        options.guestSales = { [store = UploadStore(in: settings.folder.value)] in (try? store.guestSales()) ?? [:] }
        fitWatcher = configuration.rules.needsFit || editor != nil ? .started(fits, client, configuration.outputs) : nil
        options.heldBackRefit = { fits.current?.fits.heldBack?.movedRatio }
        options.onAbortedExport = { [logger] in logger.warning(.exportAborted, "export aborted", [("reason", $0)]) }
        options.segments = stores.segments
        options.onSegmentChange = { [logger] user, old, new in
            let versions = [("before", old), ("after", new)].map { ($0, $1.map { "\($0.name): \($0.rule)" } ?? "") }
            logger.notice(.segmentChanged, "segment changed", [("person", user ?? Logger.namelessPerson)] + versions)
        }
        options.onCampaignChange = { [logger] user, method, name in
            let fields = [("person", user ?? Logger.namelessPerson), ("method", method), ("campaign", name)]
            logger.notice(.campaignChanged, "campaign changed", fields)
        }
        options.onExport = { [logger] user, query, rows in
            logger.notice(
                .customersExported, "customer list exported",
                [("person", user ?? Logger.namelessPerson), ("question", query), ("customers", String(rows))])
        }
        cockpit = Cockpit(shards, options, followUpStore: stores.followUps, campaignRecorder: stores.campaigns)
        trials = stores.campaigns.map { TrialFeedSetup(configuration, logger, $0) }
        eraser = StoreEraser.configured(configuration, stores, logger)
        if configuration.identity != nil { stores.campaigns?.store.prepareForMerges() }
        ProcessMetrics.recordStart()
        if let page {
            page(cockpit)
            listeners = nil
        } else {
            let authenticator = Authenticator(hostNames: settings.hostNames.map(\.value), tokens: stores.tokens) {
                [logger] advice in
                logger.warning(
                    .cockpitAddressRefused, "the cockpit refused a Host or Origin header", [("reason", advice)])
            }
            let server = CockpitServer(cockpit, authenticator, stores.users) { marker.write() }
            let health = CockpitHealth(shards, configuration.settings.terms)
            listeners = CockpitListeners(settings, server, health, stores.users, logger)
        }
        starter = FollowerStarter(configuration, reportFolder: CockpitService.reportFolder, FollowerLog(logger: logger))
        history = HistorySetup(configuration: configuration, logger: logger)
        do throws(HTTPFailure) { try listeners?.start() } catch {
            stop()
            throw TextFailure(text: error.text)
        }
        startAlerts(configuration)
    }

    /// Starts publishing alerts, if the configuration has come to ask for that.
    private func startAlerts(_ configuration: Configuration) {
        guard configuration.settings.cockpit.publishesAlerts && alerts == nil else { return }
        let readsFits = fitWatcher != nil
        alerts = AlertPublisher(cockpit, configuration, logger) { [fits] in !readsFits || fits.current != nil }
    }

    /// A new link that signs a browser in for a limited time.
    var link: String? { listeners?.link }

    /// A one-line summary of the cockpit's state.
    var statusLine: String { shards.statusLine }

    /// Whether every shard has loaded its state.
    var hasLoadedState: Bool { shards.haveAppliedJournal }

    /// Returns whether every shard is available and at most `milliseconds` behind the daemon.
    package func isCaughtUp(within milliseconds: Int64) -> Bool { shards.isCaughtUp(within: milliseconds) }

    /// Returns whether the history has daily counts for `ladder` (a customer segmentation). The page draws its trend
    /// chart from these counts.
    package func hasTrend(of ladder: String) -> Bool {
        (try? stores.history?.firstDayWithRungCounts(on: ladder)) != nil
    }

    /// Whether the trial feed has caught up, and all due campaign results have since been computed.
    package var hasCampaignResults: Bool {
        guard let campaigns = stores.campaigns, trials?.isNeeded == true else { return true }
        return campaigns.hasResults
    }

    func apply(_ configuration: Configuration) {
        startAlerts(configuration)
        cockpit.reconfigure { $0.apply(configuration) }
        sources.apply(configuration)
        monitor.apply(configuration.settings)
        uploads?.accepted.withLock { $0 = configuration.settings.files }
        if editor == nil { stores.campaigns?.apply(configuration.campaigns) }
        let live = LiveConfiguration(configuration)
        if live.editing != nil { editor?.loaded.withLock { $0 = live } }
    }

    /// Keeps the copy of the daemon's state current, but records no history. Call it instead of `poll` while event time
    /// advances much faster than real time, as in the demo. The history computes each day's counts only once, and that
    /// scan needs all shards to be on the same day.
    package func follow() { starter.poll(shards) }

    package func poll() {
        follow()
        if let damage = stores.history?.damage {
            feed?.stop()
            (feed, cockpit.history) = (nil, nil)
            stores.replaceHistory(damage: damage)
            if let store = stores.history { eraser?.attach(store) }
        }
        // Wait for the list of erased customers. Without it, the history could show them, and campaign results would
        // count them as customers who spent nothing.
        let hasLoadedErasures = eraser?.erased.isLoaded ?? true
        if feed == nil, hasLoadedErasures, let store = stores.history, let partitions = starter.partitions {
            (feed, cockpit.history) = history.start(store, partitions, eraser?.erased)
        }
        if trialFeeds.isEmpty, starter.hasStarted, let trials, trials.isNeeded {
            trialFeeds = trials.start(eraser?.erased)
        }
        if stores.campaigns?.isCatchingUp == true, !trialFeeds.isEmpty, trialFeeds.allSatisfy(\.isCaughtUp) {
            stores.campaigns?.isCatchingUp = false
        }
        stateWatch.poll(shards, cockpit)
        if TrustedClock.monotonic() < nextMaintenanceAt { return }
        nextMaintenanceAt = TrustedClock.monotonic() + 1_000
        listeners?.poll()
        monitor.sample()
        uploads?.expire(now: TrustedClock.monotonic())
        if let edited = editor?.edited { stores.campaigns?.apply(edited.campaigns) }
        editor?.retireInBackground(cockpit)
        cockpit.refreshDisplayFitIfDue()
        cockpit.saveDailyAggregatesIfDue()
        cockpit.reconstructPastIfDue()
        if hasLoadedErasures { cockpit.updateCampaignsIfDue() }
        eraser?.updateInBackground()
        if let eraser { cockpit.restater.forget(after: eraser.erased) }
    }

    package func stop() {
        uploads?.stop()
        alerts?.requestStop()
        sources.requestStop()
        feed?.stop()
        for feed in trialFeeds { feed.stop() }
        fitWatcher?.requestStop()
        shards.stop()
    }
}

extension Logger {
    /// How the log names a user who came by a sign-in link, or through the Unix socket.
    static let namelessPerson = "by link or socket"
}
