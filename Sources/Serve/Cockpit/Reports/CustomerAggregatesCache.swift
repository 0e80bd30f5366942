// Caches the aggregates that all views share. Requests trigger a new scan, but scanning never takes more than a tenth
// of the time.
import Glibc
import Synchronization
import Worker

final class CustomerAggregatesCache: Sendable {
    private struct State {
        var census: CustomerAggregates?
        var problem: Problem?
        /// The number of finished scans, including those that failed.
        var tries = 0
        var isCounting = false
        var isKeeping = false
    }

    private let shards: FollowedShards
    private let condition: String?
    /// Receives the result of each scan, on the thread that ran the scan.
    private let keep: @Sendable (CustomerAggregates) -> Void
    private let state = Mutex(State())
    /// The minimum interval between scans, in milliseconds.
    private static let leastRest: Int64 = 1_000
    /// How long a request waits for a new scan if older aggregates are available, in milliseconds.
    private static let patience: Int64 = 800

    init(_ shards: FollowedShards, followUp condition: String?, keep: @escaping @Sendable (CustomerAggregates) -> Void)
    {
        (self.shards, self.condition, self.keep) = (shards, condition, keep)
    }

    /// Returns the latest aggregates. If a new scan takes too long, it returns the previous ones.
    func current() throws(Problem) -> CustomerAggregates {
        let asked = TrustedClock.monotonic()
        let (known, tries, mayCount) = state.withLock { state in
            let rest = max(CustomerAggregatesCache.leastRest, 10 * (state.census?.milliseconds ?? 0))
            let isFresh = state.census.map { asked - $0.takenAt < rest } ?? false
            let mayCount = !isFresh && !state.isCounting
            if mayCount { state.isCounting = true }
            return (isFresh ? state.census : nil, state.tries, mayCount)
        }
        if let known { return known }
        if mayCount { SystemThread.detached("figures") { [self] in count() } }
        while true {
            let (census, problem, isOver) = state.withLock { ($0.census, $0.problem, $0.tries > tries) }
            if isOver, let problem { throw problem }
            if let census, isOver || TrustedClock.monotonic() - asked > CustomerAggregatesCache.patience {
                return census
            }
            usleep(5_000)
        }
    }

    /// Starts a new scan in the background and does not wait for it.
    func refresh() {
        let mayCount = state.withLock { state in
            defer { state.isCounting = true }
            return !state.isCounting
        }
        if mayCount { SystemThread.detached("figures") { [self] in count() } }
    }

    private func count() {
        SystemThread.giveWay()
        let result: Result<CustomerAggregates, Problem>
        do throws(Problem) {
            result = .success(try AggregateScan(followUp: condition).run(shards))
        } catch { result = .failure(error) }
        let mayKeep = state.withLock { state in
            state.tries += 1
            state.isCounting = false
            switch result {
            case .success(let census): (state.census, state.problem) = (census, nil)
            case .failure(let problem): (state.census, state.problem) = (nil, problem)
            }
            defer { state.isKeeping = true }
            return !state.isKeeping
        }
        guard mayKeep else { return }
        if case .success(let census) = result { keep(census) }
        state.withLock { $0.isKeeping = false }
    }
}
