// The cockpit is rfmd's query server. It provides the HTTP API under /v1/ for the web dashboard, other programs and
// `rfmd query`, and reads from replicas of the daemon's shards.
import Codec
import HTTPServer
import History
import Intake
import Model
import Reporting
import Rules
import Synchronization
import Threads
import Worker

package final class Cockpit: Sendable {
    package struct Options: Sendable {
        /// The URL of a customer in the shop's own system. `{customer_id}` is a placeholder for the customer's id.
        package var customerLink: String?
        /// The rule that decides who may appear on the follow-up list of at-risk customers. If nil, the default rule
        /// applies.
        package var followUpRule: String?
        /// How many days ahead the churn model predicts, or nil to choose the horizon each time the model is fitted.
        package var fitHorizon: Int64?
        /// Whether requests do the work that a long-running server does in the background with `refreshDisplayFitIfDue`
        /// and `updateCampaignsIfDue`. If true, requests update the campaign results, and the first request that needs
        /// a display-only fit waits for it. A fit is a churn model and statistics estimated from the orders. While the
        /// daemon has no fit, the cockpit makes its own for display only.
        package var fitsOnDemand = false
        /// The name at the top of the monthly report.
        package var shopName: String?
        /// The URL at which users open the cockpit, for the links in the monthly report.
        package var publicURL: String?
        package var source = DataSource.daemon
        /// Whether the page lists the shards.
        package var describesCluster = true
        /// It names the addresses that are nobody's inbox.
        package var identity: IdentityPolicy?
        package var commands: ServerCommands?
        /// Nil unless `cockpit.editing` is on.
        package var editor: (any RuleEditor)?
        /// Has the sender deliver a test, and returns once the destination has accepted it.
        package var sendSample: @Sendable (SampleAction) throws(TextFailure) -> Void = { _ throws(TextFailure) in
            throw TextFailure(text: "this cockpit has no sender")
        }
        /// Returns the digests of the inboxes that the sender would skip at a time, or nil if it does not answer.
        package var cappedInboxes: @Sendable (_ time: Int64) -> Set<Int64>? = { _ in nil }
        /// The labels of the file's playbooks. With editing, the editor has the current ones.
        package var playbookLabels: [String: String] = [:]
        /// Nil unless `cockpit.uploads` is on.
        package var uploads: (any UploadService)?
        /// Nil unless `cockpit.rights` is on.
        package var rights: (any CustomerRights)?
        /// Nil unless `rfmd serve` runs this cockpit.
        package var settings: (any ShopSettings)?
        /// Called with the user's name, and what they have done to a customer's data, a user or the settings.
        package var onAction: @Sendable (_ user: String?, _ action: String, _ subject: String) -> Void = { _, _, _ in }
        /// Returns the sales that imports left out for having no customer.
        package var guestSales: @Sendable () -> GuestSales = { [:] }
        package var version: String
        /// When the cockpit started, in milliseconds.
        package var startedAt: Int64
        /// Returns the wall-clock time in milliseconds.
        package var now: @Sendable () -> Int64 = { TrustedClock.systemClocks().real }
        /// Compiles the rules of a configuration, or returns all of its errors.
        package var compileRules: @Sendable ([UInt8]) -> Result<VersionCompatibility.CompiledVersion, TextFailure>
        /// Asks the brokers for the end offsets of the warnings topic, the journal topic, and the topics of the given
        /// ladders (segmentations).
        package var fetchEndOffsets: EndOffsetFetcher

        package typealias EndOffsetFetcher =
            @Sendable (_ ladders: [LadderSource]) -> Result<TopicEndOffsets, TextFailure>

        /// Asks the services on this machine how they are.
        package var health: @Sendable () -> ShopHealth = { .unknown }
        /// Reads the log, so that the answer depends on no daemon.
        package var areActionsPaused: @Sendable () throws(TextFailure) -> Bool = { false }
        /// The health's problems in the last seconds. Unlike `health`, it does not wait for a service.
        package var recentProblems: @Sendable () -> [HealthProblem.Kind] = { [] }
        /// Returns which sources have stopped, or nil if the daemon does not report that.
        package var sources: @Sendable () -> SourcesReport? = { nil }
        /// Returns nil while they have not been read.
        package var linkedIDs: @Sendable () -> LinkedIDs? = { LinkedIDs() }
        /// Returns the body of the /status response of the sender, `rfmd deliver`, or nil if no destination is
        /// configured.
        package var senderStatus: SenderStatusFetcher?

        package typealias SenderStatusFetcher = @Sendable () -> Result<String, TextFailure>?

        /// If an automatic refit of the model is being held back, returns the share of customers whose segment it would
        /// change. Otherwise returns nil.
        package var heldBackRefit: @Sendable () -> Double? = { nil }
        /// Called for each exported list with the user's name, the query and the number of customers.
        package var onExport: @Sendable (String?, String, Int) -> Void = { _, _, _ in }
        package var segments: SegmentStore?
        /// Called with the user's name, and the segment before and after the change.
        package var onSegmentChange: @Sendable (String?, SavedSegment?, SavedSegment?) -> Void = { _, _, _ in }
        package var onCampaignChange: @Sendable (_ user: String?, _ method: String, _ name: String) -> Void = {
            _, _, _ in
        }
        /// Called with the reason why a streamed export broke off.
        package var onAbortedExport: @Sendable (String) -> Void = { _ in }

        package init(
            customerLink: String? = nil, followUpRule: String? = nil, version: String, startedAt: Int64,
            compileRules: @escaping @Sendable ([UInt8]) -> Result<VersionCompatibility.CompiledVersion, TextFailure>,
            fetchEndOffsets: @escaping EndOffsetFetcher
        ) {
            (self.customerLink, self.followUpRule) = (customerLink, followUpRule)
            (self.version, self.startedAt, self.compileRules, self.fetchEndOffsets) = (
                version, startedAt, compileRules, fetchEndOffsets
            )
        }
    }

    let shards: FollowedShards
    private let currentOptions: Mutex<Options>
    /// Held from reading a customer's follow-up marks until they are changed, so that two users cannot interleave.
    let markChanges = Mutex(())
    let sentCampaignCache = Mutex(SentCampaigns())
    let fitter: Fitter
    let profiles: ProfileLookup
    let reconstructor: Reconstructor
    package let restater: Restater
    let backtester = Backtester()
    let reachReplays = ReachReplays()
    let aggregatesCache: CustomerAggregatesCache
    private let historyHolder: HistoryHolder
    let followUpStore: FollowUpStore?
    let campaignRecorder: CampaignRecorder?
    let customerListCache = ResultCache<CustomerList>()
    let followUpCache = ResultCache<FollowUpList>()
    let followUpEffectCache = ResultCache<FollowUpEffect?>(freshAge: 600_000)
    let indexCache = ResultCache<IndexDistributions>(freshAge: 600_000)

    package init(
        _ shards: FollowedShards, _ options: Options, followUpStore: FollowUpStore? = nil,
        campaignRecorder: CampaignRecorder? = nil
    ) {
        self.campaignRecorder = campaignRecorder
        (self.shards, self.followUpStore) = (shards, followUpStore)
        currentOptions = Mutex(options)
        fitter = Fitter(shards, horizon: options.fitHorizon, fitsOnDemand: options.fitsOnDemand, now: options.now)
        profiles = ProfileLookup(shards)
        reconstructor = Reconstructor(shards)
        restater = Restater(shards)
        let historyHolder = HistoryHolder()
        aggregatesCache = CustomerAggregatesCache(shards, followUp: options.followUpRule, fitter: fitter) {
            aggregates in
            historyHolder.history.withLock { $0 }?.save(aggregates, of: AllShards(shards), campaigns: campaignRecorder)
        }
        self.historyHolder = historyHolder
    }

    var options: Options { currentOptions.withLock { $0 } }

    /// Changes the options for the requests that follow.
    package func reconfigure(_ change: @Sendable (inout Options) -> Void) {
        currentOptions.withLock { change(&$0) }
        fitter.setHorizon(options.fitHorizon)
    }

    /// Handles a request from this process, without requiring a login session.
    package func handle(_ request: HTTPRequest) -> HTTPResponse { dispatch(request, over: .inProcess) }

    /// Holds the history, which becomes available after the cockpit has started.
    private final class HistoryHolder: Sendable {
        let history = Mutex<HistoryQueries?>(nil)
    }

    package var history: HistoryQueries? {
        get { historyHolder.history.withLock { $0 } }
        set { historyHolder.history.withLock { $0 = newValue } }
    }

    /// Forgets all that was computed from a state which a restore, a recount or the undo of an import has replaced.
    package func forgetResults() {
        fitter.forgetDisplayOnlyFit()
        aggregatesCache.removeAll()
        restater.forget()
        customerListCache.removeAll()
        followUpCache.removeAll()
        followUpEffectCache.removeAll()
        indexCache.removeAll()
        backtester.cache.removeAll()
        reachReplays.cache.removeAll()
        campaignRecorder?.invalidateSummaries()
    }

    /// Starts the scan after which the history drops an undone import. Returns false if the history holds none.
    package func removeUndoneImportIfDue() -> Bool {
        guard (try? history?.store.metadataValue(HistoryStore.undoneSinceKey)) != nil else { return false }
        aggregatesCache.refresh()
        return true
    }

    /// Saves the daily aggregates when they are due, even if no user requests them. Call it once a second.
    package func saveDailyAggregatesIfDue() {
        guard let history, history.isDue(ordersKnownUntil: shards.ordersKnownUntil) else { return }
        aggregatesCache.refresh()
    }

    /// Reconstructs the days before the recorded history in the background, if orders from those days have arrived.
    /// Call it once a second.
    package func reconstructPastIfDue() { if let history { reconstructor.checkInBackground(history) } }

    /// Reconstructs the past at once if that is due, for a state that no longer changes. It takes two checks to see that
    /// no more orders arrive.
    package func completeHistory() {
        guard let history else { return }
        for _ in 0..<2 { reconstructor.check(history) }
        do { _ = try history.store.updateProspects(from: AllShards(shards)) } catch {
            history.reportProblem(error.text)
        }
    }

    func json<Failure: Error>(_ body: (JSONWriter) throws(Failure) -> Void) throws(Failure) -> HTTPResponse {
        let json = JSONWriter()
        var failure: Failure?
        json.object { do throws(Failure) { try body(json) } catch { failure = error } }
        if let failure { throw failure }
        return HTTPResponse(200, .whole(json.out.array), type: RowFormat.json.contentType)
    }
}
