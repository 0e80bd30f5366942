// The set of shards that this process follows. It runs a query on all of them and waits for the results.
import Codec
import Model
import Synchronization
import Worker

package final class FollowedShards: Sendable {
    private let known = Mutex<[any ShardKeeper]>([])
    /// The reason why there are no followers yet.
    private let obstacle = Mutex<String?>(nil)

    package init() {}

    /// Starts the followers, which together must cover all shards. Call it only once.
    package func begin(_ followers: [any ShardKeeper]) {
        known.withLock { $0 = followers }
        for follower in followers { follower.start() }
    }

    package func wait(for obstacle: String) { self.obstacle.withLock { $0 = obstacle } }

    package func stop() { for follower in followers { follower.stop() } }

    private var followers: [any ShardKeeper] { known.withLock { $0 } }

    package var status: [FollowerStatus] { followers.map(\.status) }

    /// The reason why shards are unavailable, if one is known.
    var problem: String? {
        let status = status
        if status.isEmpty { return obstacle.withLock { $0 } }
        return status.compactMap(\.connectionProblem).first ?? status.flatMap(\.shards).compactMap(\.problem).first
    }

    /// The same as `problem`, but nil if the state is merely still being restored.
    package var lastingProblem: String? { problem == FollowerStatus.Shard.beginning ? nil : problem }

    /// Returns true if every shard is available and none lags the daemon by more than `milliseconds`.
    package func isCaughtUp(within milliseconds: Int64) -> Bool {
        let shards = status.flatMap(\.shards)
        return !shards.isEmpty && shards.allSatisfy { $0.problem == nil && ($0.behind ?? .max) <= milliseconds }
    }

    /// Whether every shard has applied the whole journal. This also holds if the daemon has stopped, however long ago
    /// that was.
    package var haveJournal: Bool {
        let shards = status.flatMap(\.shards)
        return !shards.isEmpty && shards.allSatisfy { $0.problem == nil && ($0.sinceJournal ?? .max) <= 1_000 }
    }

    /// Runs `body` for each shard on the thread of its follower, and waits until all followers have finished.
    @discardableResult
    package func ask(_ body: @escaping @Sendable (AskedShard) -> Void) -> Standpoint {
        let followers = followers
        let gathering = Gathering(followers)
        for follower in followers {
            let visit = { @Sendable (shard: AskedShard) in
                body(shard)
                gathering.note(shard)
            }
            follower.ask(visit) { _ in gathering.followerAnswered() }
        }
        return gathering.wait()
    }

    /// Collects the followers' responses. Its lock guards its state.
    private final class Gathering: @unchecked Sendable {
        private let lock = ConditionLock()
        private var standpoint: Standpoint
        private var followersLeft: Int

        init(_ followers: [any ShardKeeper]) {
            standpoint = Standpoint(all: followers.reduce(0) { $0 + $1.shardCount })
            followersLeft = followers.count
        }

        func note(_ shard: AskedShard) { lock.withLock { standpoint.add(shard) } }

        func followerAnswered() {
            lock.withLock {
                followersLeft -= 1
                lock.broadcast()
            }
        }

        func wait() -> Standpoint {
            lock.withLock {
                while followersLeft > 0 { lock.wait() }
                return standpoint
            }
        }
    }
}

/// Describes a query result: the time that it reflects, the rules version and the shards that responded.
package struct Standpoint: Sendable {
    /// A shard is reported as stale if it lags the daemon by more than this.
    private static let staleMilliseconds: Int64 = 10_000

    /// The earliest time at which a shard was evaluated, in milliseconds. It is nil if there are no customers.
    package private(set) var asOf: Int64?
    /// The active rules version. While a new version is taking effect, it is the version of an arbitrary shard.
    package private(set) var version: Digest?
    package let all: Int
    package private(set) var answering = 0
    package private(set) var stale: [Int32] = []

    init(all: Int) { self.all = all }

    mutating func add(_ shard: AskedShard) {
        answering += 1
        if let instant = shard.instant { asOf = min(asOf ?? instant, instant) }
        version = version ?? shard.digest
        if shard.behind > Standpoint.staleMilliseconds { stale.append(shard.index) }
    }
}

extension FollowedShards {
    /// A one-line status for the service manager.
    package var statusLine: String {
        if let problem, status.isEmpty { return problem }
        let shards = status.flatMap(\.shards)
        let there = shards.filter { $0.problem == nil }
        let customers = there.reduce(0) { $0 + $1.customers }
        let behind = (there.compactMap(\.behind).max() ?? 0) / 1_000
        let line = "following \(there.count) of \(shards.count) shards, \(customers) customers, \(behind) s behind"
        return line + (problem.map { ": \($0)" } ?? "")
    }
}
