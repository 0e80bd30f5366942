// All shards that this process follows, and how they are asked together.
import Codec
import Model
import Synchronization
import Worker

package final class FollowedShards: Sendable {
    private let known = Mutex<[any ShardKeeper]>([])
    /// Why there are none yet.
    private let obstacle = Mutex<String?>(nil)

    package init() {}

    /// `followers` have all shards between them. Once.
    package func begin(_ followers: [any ShardKeeper]) {
        known.withLock { $0 = followers }
        for follower in followers { follower.start() }
    }

    package func wait(for obstacle: String) { self.obstacle.withLock { $0 = obstacle } }

    package func stop() { for follower in followers { follower.stop() } }

    private var followers: [any ShardKeeper] { known.withLock { $0 } }

    package var status: [FollowerStatus] { followers.map(\.status) }

    /// Why nobody answers, as far as that is known.
    var problem: String? {
        let status = status
        if status.isEmpty { return obstacle.withLock { $0 } }
        return status.compactMap(\.connectionProblem).first ?? status.flatMap(\.shards).compactMap(\.problem).first
    }

    /// The same, but for a state that is only not made yet.
    package var lastingProblem: String? { problem == FollowerStatus.Shard.beginning ? nil : problem }

    /// Every shard is there, and nowhere further behind than so many ms.
    package func isCaughtUp(within milliseconds: Int64) -> Bool {
        let shards = status.flatMap(\.shards)
        return !shards.isEmpty && shards.allSatisfy { $0.problem == nil && ($0.behind ?? .max) <= milliseconds }
    }

    /// Every shard has all that the daemon told. Of one that was stopped that is the last of it, however long ago.
    package var haveJournal: Bool {
        let shards = status.flatMap(\.shards)
        return !shards.isEmpty && shards.allSatisfy { $0.problem == nil && ($0.sinceJournal ?? .max) <= 1_000 }
    }

    /// Asks each shard on its follower's thread, and waits until all have answered.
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

    /// Guarded by its lock.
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

/// What an answer says of its moment, and of who answered.
package struct Standpoint: Sendable {
    /// A shard that is further behind the daemon is named, ms.
    private static let staleMilliseconds: Int64 = 10_000

    /// The earliest instant at which a shard was asked, ms; nil without a customer.
    package private(set) var asOf: Int64?
    /// The version in force; while a new one comes into force, that of any shard.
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
    /// How it goes, in a line for the service manager.
    package var statusLine: String {
        if let problem, status.isEmpty { return problem }
        let shards = status.flatMap(\.shards)
        let there = shards.filter { $0.problem == nil }
        let customers = there.reduce(0) { $0 + $1.customers }
        let behind = (there.compactMap(\.behind).max() ?? 0) / 1_000
        let line = "follows \(there.count) of \(shards.count) shards, \(customers) customers, \(behind) s behind"
        return line + (problem.map { ": \($0)" } ?? "")
    }
}
