// The figures that all views share. They are counted again when somebody looks, and never for more than a tenth of the time.
import Glibc
import Synchronization
import Worker

final class CustomerAggregatesCache: Sendable {
    private struct State {
        var census: CustomerAggregates?
        var problem: Problem?
        /// Counts how often it was tried.
        var tries = 0
        var isCounting = false
        var isKeeping = false
    }

    private let shards: FollowedShards
    private let condition: String?
    /// Gets each count, on the thread that made it.
    private let keep: @Sendable (CustomerAggregates) -> Void
    private let state = Mutex(State())
    /// ms.
    private static let leastRest: Int64 = 1_000
    /// Who asks waits so long for new figures, if there are some already, ms.
    private static let patience: Int64 = 800

    init(_ shards: FollowedShards, followUp condition: String?, keep: @escaping @Sendable (CustomerAggregates) -> Void)
    {
        (self.shards, self.condition, self.keep) = (shards, condition, keep)
    }

    /// The newest, or those of a moment ago while new ones are counted.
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

    /// Counts anew without anybody waiting for it.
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
