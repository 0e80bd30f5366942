// Caches the customer aggregates that the dashboard's views share. Requests trigger new scans, which are spaced out so
// that scanning takes at most 10% of the time.
import Glibc
import Rules
import Synchronization
import Threads
import Worker

package final class CustomerAggregatesCache: Sendable {
    private struct State {
        var aggregates: CustomerAggregates?
        var problem: Problem?
        /// The number of finished scans, including those that failed.
        var finishedScans = 0
        /// A scan that began before a removal may have read the former state, so its result is dropped.
        var removals = 0
        var isScanning = false
        var isSaving = false
    }

    private let shards: FollowedShards
    private let condition: String?
    private let fitter: Fitter
    /// Receives the result of each scan, on the thread that ran the scan.
    private let save: @Sendable (CustomerAggregates) -> Void
    private let state = Mutex(State())
    private let selections = ResultCache<CustomerAggregates>()
    /// Recent responses of the portraits report, which breaks customers down by their attributes. They are stored as
    /// JSON object members without the enclosing braces.
    package let portraits = ResultCache<[UInt8]>()
    package let rangeBuyers = ResultCache<RangeBuyers?>(freshAge: 120_000, keeps: { $0 != nil })
    package let changes = ResultCache<RevenueChange?>(freshAge: 300_000, keeps: { $0 != nil })
    package let revenueByRung = ResultCache<RevenueByRung?>(freshAge: 120_000, keeps: { $0 != nil })
    package let histories = ResultCache<SelectionHistory>(freshAge: 120_000)
    /// The minimum interval between scans, in milliseconds.
    private static let minInterval: Int64 = 1_000
    /// How long a request waits for a new scan if older aggregates are available, in milliseconds.
    private static let maxWait: Int64 = 800

    package init(
        _ shards: FollowedShards, followUp condition: String?, fitter: Fitter,
        save: @escaping @Sendable (CustomerAggregates) -> Void
    ) {
        (self.shards, self.condition, self.fitter, self.save) = (shards, condition, fitter, save)
    }

    /// Returns the latest aggregates. Falls back to the previous aggregates if a new scan takes too long.
    package func current() throws(Problem) -> CustomerAggregates {
        let requestedAt = TrustedClock.monotonic()
        let (cached, finishedScans, startsScan) = state.withLock { state in
            let interval = max(CustomerAggregatesCache.minInterval, 10 * (state.aggregates?.duration ?? 0))
            let isFresh = state.aggregates.map { requestedAt - $0.startedAt < interval } ?? false
            let startsScan = !isFresh && !state.isScanning
            if startsScan { state.isScanning = true }
            return (isFresh ? state.aggregates : nil, state.finishedScans, startsScan)
        }
        if let cached { return cached }
        if startsScan { SystemThread.detached("figures") { [self] in scan() } }
        while true {
            let (aggregates, problem, isFinished) = state.withLock {
                ($0.aggregates, $0.problem, $0.finishedScans > finishedScans)
            }
            if isFinished, let problem { throw problem }
            if isFinished && aggregates == nil { return try current() }
            if let aggregates, isFinished || TrustedClock.monotonic() - requestedAt > CustomerAggregatesCache.maxWait {
                return aggregates
            }
            usleep(5_000)
        }
    }

    /// Returns the aggregates of the customers who match `query`. The result is never saved. `opening` is the day of
    /// the shop's first order. From that day on, a day with no orders from these customers counts as zero rather than
    /// unknown.
    package func selection(_ query: CustomerQuery, opening: Int64) throws(Problem) -> CustomerAggregates {
        var aggregates = try selections.value(query.source.condition ?? "", requiresFresh: true) { () throws(Problem) in
            try AggregateScan(followUp: condition, try fitter.displayFit(), of: query).run(shards)
        }
        aggregates.days.opening = opening
        return aggregates
    }

    /// Whether the aggregates show the full effect of the rules that the shards run.
    package func reflectsActiveRules() -> Bool {
        let active = shards.query { _ in }.appliedVersions
        return !active.contains(nil) && (try? current())?.metadata.appliedVersions == active
    }

    package func removeAll() {
        state.withLock { state in
            (state.aggregates, state.problem) = (nil, nil)
            state.removals += 1
        }
        selections.removeAll()
        portraits.removeAll()
        rangeBuyers.removeAll()
        changes.removeAll()
        revenueByRung.removeAll()
        histories.removeAll()
    }

    /// Starts a new scan in the background and does not wait for it.
    package func refresh() {
        let startsScan = state.withLock { state in
            defer { state.isScanning = true }
            return !state.isScanning
        }
        if startsScan { SystemThread.detached("figures") { [self] in scan() } }
    }

    private func scan() {
        SystemThread.lowerPriority()
        let removalsBefore = state.withLock { $0.removals }
        let result: Result<CustomerAggregates, Problem>
        do throws(Problem) {
            result = .success(try AggregateScan(followUp: condition, try fitter.displayFit()).run(shards))
        } catch { result = .failure(error) }
        let maySave = state.withLock { state in
            state.finishedScans += 1
            state.isScanning = false
            if state.removals != removalsBefore { return false }
            switch result {
            case .success(let aggregates): (state.aggregates, state.problem) = (aggregates, nil)
            case .failure(let problem): (state.aggregates, state.problem) = (nil, problem)
            }
            defer { state.isSaving = true }
            return !state.isSaving
        }
        guard maySave else { return }
        if case .success(let aggregates) = result { save(aggregates) }
        state.withLock { $0.isSaving = false }
    }
}
