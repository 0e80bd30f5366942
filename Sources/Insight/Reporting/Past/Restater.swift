// Caches the restatement, and replaces it in the background when a report finds it out of date.
import Glibc
import Rules
import Synchronization
import Threads

package final class Restater: Sendable {
    /// What a restatement was made from.
    private struct Origin: Sendable {
        var fingerprints: [Int64]
        let today: Int64
        let ordersKnownUntil: Int64?
        let revenueBeforeToday: Double
        let batches: [Int32: UInt64]

        init(_ shop: CustomerAggregates, _ rules: Ruleset) {
            fingerprints = rules.fingerprints
            (today, ordersKnownUntil, batches) = (shop.today, shop.ordersKnownUntil, shop.batches)
            var revenue = 0.0
            for (day, amount) in shop.days.revenueByDay where day < shop.today { revenue += Double(amount) }
            revenueBeforeToday = revenue
        }

        /// Today's orders and a late refund can wait for the next replay, but an import cannot.
        func isClose(to other: Origin) -> Bool {
            guard fingerprints == other.fingerprints, today == other.today, ordersKnownUntil == other.ordersKnownUntil
            else { return false }
            return abs(revenueBeforeToday - other.revenueBeforeToday) * 200 <= abs(revenueBeforeToday)
        }
    }

    /// The times are in ms on the monotonic clock.
    private struct State {
        var latest: (value: Restatement, origin: Origin)?
        var runningSince: Int64?
        /// When a restatement that is still usable may be replaced. Such replays take at most 1% of the time.
        var refreshAt: Int64 = 0
        var retryAt: Int64 = 0
        /// A replay that began before a removal may have read the former state, so its result is dropped.
        var removals = 0
        var erasureRevision = 0
    }

    private let shards: AllShards
    private let state = Mutex(State())
    private static let minPause: Int64 = 2_000
    /// How long after the start of a replay requests still wait for it, in ms.
    private static let maxWait: Int64 = 2_000

    package init(_ shards: FollowedShards) { self.shards = AllShards(shards) }

    package func forget() {
        state.withLock { state in
            (state.latest, state.retryAt) = (nil, 0)
            state.removals += 1
        }
    }

    /// Forgets the restatement if somebody has been erased since the last call, because it holds ids.
    package func forget(after erased: ErasedIDs) {
        let revision = erased.revision
        if state.withLock({ exchange(&$0.erasureRevision, with: revision) }) != revision { forget() }
    }

    /// Whether the last replay has failed, and will not be repeated soon.
    package var hasFailed: Bool { state.withLock { $0.retryAt } > TrustedClock.monotonic() + Restater.minPause }

    /// Frees an earlier day's restatement, which nothing would replace once the ladders have settled.
    package func forget(before today: Int64) {
        state.withLock { state in
            if let latest = state.latest, latest.origin.today < today { state.latest = nil }
        }
    }

    /// Returns the restatement for the unfiltered aggregates and the running rules. Returns nil if the replay fails, or
    /// if it takes long and `waits` is false.
    package func restatement(
        _ shop: CustomerAggregates, _ rules: Ruleset, _ record: HistoryQueries, waits: Bool
    ) -> Restatement? {
        let wanted = Origin(shop, rules)
        var hasStarted = false
        while true {
            let (seen, now) = (state.withLock { $0 }, TrustedClock.monotonic())
            if let latest = seen.latest, latest.origin.isClose(to: wanted) {
                if latest.origin.batches != wanted.batches, now >= max(seen.refreshAt, seen.retryAt) {
                    startUnlessRunning(wanted, record)
                }
                return latest.value
            }
            if let since = seen.runningSince {
                if !waits, now - since > Restater.maxWait { return nil }
            } else {
                if hasStarted || now < seen.retryAt { return nil }
                hasStarted = startUnlessRunning(wanted, record)
            }
            usleep(5_000)
        }
    }

    @discardableResult
    private func startUnlessRunning(_ origin: Origin, _ record: HistoryQueries) -> Bool {
        let starts = state.withLock { state in
            if state.runningSince != nil { return false }
            state.runningSince = TrustedClock.monotonic()
            return true
        }
        if starts { SystemThread.detached("past") { [self] in replay(origin, record) } }
        return starts
    }

    private func replay(_ wanted: Origin, _ record: HistoryQueries) {
        SystemThread.lowerPriority()
        let (removalsBefore, startedAt) = (state.withLock { $0.removals }, TrustedClock.monotonic())
        defer { state.withLock { $0.runningSince = nil } }
        do throws(Problem) {
            let value = try Restatement(shards, today: wanted.today, like: record)
            let now = TrustedClock.monotonic()
            let pause = max(Restater.minPause, 100 * (now - startedAt))
            state.withLock { state in
                guard state.removals == removalsBefore else { return }
                state.latest = (value, wanted)
                // The rules may have changed since the request.
                state.latest?.origin.fingerprints = value.rules.fingerprints
                state.refreshAt = now + pause
            }
        } catch {
            // The replication threads already report unavailable shards.
            let isTemporary = error.status == 503
            if !isTemporary { record.reportProblem("the past cannot be restated: \(error.detail ?? error.title)") }
            let pause: Int64 = isTemporary ? Restater.minPause : 600_000
            state.withLock { $0.retryAt = TrustedClock.monotonic() + pause }
        }
    }
}
