// Decides when to reconstruct the past, and runs the reconstruction in the background. A reconstruction replays the
// orders in the daemon's state to fill in the days before the recorded history. It is mainly needed after an import.
import Codec
import Engine
import History
import Model
import Rules
import Synchronization
import Threads
import Worker

package final class Reconstructor: Sendable {
    private struct State {
        /// When the next check may start, in ms on the monotonic clock. It is `.max` while a check is running.
        var nextCheckAt: Int64 = 0
        /// The number of orders that the sampled customers had at the previous check.
        var sampledOrders: Int64?
        /// The number of orders across all customers. It is counted once `sampledOrders` has stopped changing.
        var orders: Int64?
        /// The latest value of `orders`, and the last day that it covers.
        var counted: (lastDay: Int64, orders: Int64)?
        var isRunning = false
        var hasFailed = false
    }

    private let shards: AllShards
    private let state = Mutex(State())
    /// The minimum pause between checks, in ms. The pause is extended so that checks take at most 1% of the time.
    private static let minPause: Int64 = 2_000
    /// The maximum number of customers per shard that a check samples.
    private static let sampleSize = 1_024
    /// For this many days after recording began, a rule change is applied to the reconstructed days too. This covers
    /// the first fitted model and the first adjustments to the rules. After that, too many orders have been rolled up
    /// into totals for a good result.
    private static let tuningDays: Int64 = 30

    package init(_ shards: FollowedShards) { self.shards = AllShards(shards) }

    /// Whether a reconstruction is running or is waiting for an import to finish.
    package var isRunning: Bool { state.withLock { $0.isRunning } }

    package var hasFailed: Bool { state.withLock { $0.hasFailed } }

    package func checkInBackground(_ history: HistoryQueries) {
        guard shards.followed.isCaughtUp(within: 5_000) || shards.followed.haveAppliedJournal else { return }
        let starts = state.withLock { state in
            if TrustedClock.monotonic() < state.nextCheckAt { return false }
            state.nextCheckAt = .max
            return true
        }
        guard starts else { return }
        SystemThread.detached("past") { [self] in
            SystemThread.lowerPriority()
            let pause = check(history)
            state.withLock { $0.nextCheckAt = TrustedClock.monotonic() + pause }
        }
    }

    /// Reconstructs the past if it is out of date and past orders have stopped arriving. Returns the pause before the
    /// next check, in ms.
    @discardableResult
    package func check(_ history: HistoryQueries) -> Int64 {
        state.withLock { $0.hasFailed = false }
        do throws(Problem) { return try reconstructIfDue(history) } catch {
            // The replication threads already report unavailable shards, and the reconstruction restarts once the
            // shards are back.
            if error.status == 503 { return Reconstructor.minPause }
            state.withLock { ($0.isRunning, $0.hasFailed) = (false, true) }
            history.reportProblem("the past cannot be reconstructed: \(error.detail ?? error.title)")
            return 600_000
        }
    }

    private func reconstructIfDue(_ history: HistoryQueries) throws(Problem) -> Int64 {
        let startedAt = TrustedClock.monotonic()
        // The start of the recorded history is unknown until the history consumer has caught up.
        guard history.hasEvents(before: TrustedClock.systemClocks().real - 10_000),
            let work = try StateReconstruction(shards, history.store)
        else {
            state.withLock { $0.isRunning = false }
            return Reconstructor.minPause
        }
        let stored: Reconstruction?
        do throws(DatabaseFailure) { stored = try history.store.reconstruction() } catch { throw .history(error) }
        // The import may have run while the cockpit was stopped. A count of zero only marks the past as outdated.
        if let stored, stored.orders > 0 {
            state.withLock { if $0.counted == nil { $0.counted = (stored.lastDay, stored.orders) } }
        }
        let sampled = try countOrders(until: work.days.upperBound, among: Reconstructor.sampleSize)
        let pause = max(Reconstructor.minPause, 100 * (TrustedClock.monotonic() - startedAt))
        let previous = state.withLock { $0 }
        guard sampled == previous.sampledOrders else {
            state.withLock {
                ($0.sampledOrders, $0.orders, $0.isRunning) = (sampled, nil, stored == nil && sampled > 0)
            }
            return Reconstructor.minPause
        }
        var orders = previous.orders ?? 0
        if previous.orders == nil { orders = try countOrders(until: work.days.upperBound, among: .max) }
        try noteImport(ifMore: orders, work, history.store)
        let rulesHash = Int64(truncatingIfNeeded: work.version.digest.high)
        let isOutOfDate = stored.map { stored in
            // Far fewer orders mean that the state was deleted.
            Reconstructor.isImport(from: stored.orders, to: orders) || orders * 2 < stored.orders
                || rulesHash != stored.rulesHash && work.today - stored.lastDay <= Reconstructor.tuningDays
                // Recording has not begun yet, and more days have passed since the last reconstruction.
                || work.days.upperBound > stored.lastDay
        }
        let isDue = orders > 0 && isOutOfDate != false
        state.withLock { ($0.orders, $0.isRunning) = (orders, isDue) }
        guard isDue else { return pause }
        defer { history.pastDidChange() }
        try work.run { ($0.orders, $0.rulesHash) = (orders, rulesHash) }
        state.withLock { $0.isRunning = false }
        return pause
    }

    /// Whether the number of past orders has grown by more than a few late ones.
    private static func isImport(from before: Int64, to orders: Int64) -> Bool { orders * 200 > before * 201 }

    /// Notes a break if older orders have arrived since days were recorded. The counts would only show it tomorrow.
    private func noteImport(ifMore orders: Int64, _ work: StateReconstruction, _ store: HistoryStore) throws(Problem) {
        let lastDay = work.days.upperBound
        if let before = state.withLock({ $0.counted }), before.lastDay == lastDay, work.today > lastDay + 1,
            Reconstructor.isImport(from: before.orders, to: orders)
        {
            do throws(DatabaseFailure) { try Breaks.noteImport(on: work.today, in: store) } catch {
                throw .history(error)
            }
        }
        state.withLock { $0.counted = (lastDay, orders) }
    }

    /// Counts the orders up to `lastDay`, sampling at most `limit` customers per shard. The sampling stride is a power
    /// of two, so that new customers rarely change the sample.
    private func countOrders(until lastDay: Int64, among limit: Int) throws(Problem) -> Int64 {
        let counts = try shards.scan { engine, _ -> Int64 in
            let reader = CustomerReader(engine)
            var (step, count) = (1, Int64(0))
            while reader.customerCount / step > limit { step *= 2 }
            for ordinal in stride(from: 0, to: reader.customerCount, by: step) {
                if let rolledUp = reader.rolledUp(of: ordinal), engine.rules.zone.day(of: rolledUp.first) <= lastDay {
                    count += rolledUp.orders
                }
                reader.forEachOrder(of: ordinal) { day, _, isCounted in if isCounted && day <= lastDay { count += 1 } }
            }
            return count
        }
        return counts.reduce(0, +)
    }
}
