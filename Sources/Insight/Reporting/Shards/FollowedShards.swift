// Runs a query on this process's read-only replicas of all shards, and waits for the results. Each replica is
// maintained by a follower, a thread that replays the daemon's journal topic.
import Analysis
import Codec
import Engine
import Model
import Synchronization
import Threads
import Worker

package final class FollowedShards: OrderKnowledge, Sendable {
    private let storedFollowers = Mutex<[any ShardProvider]>([])
    /// The reason why there are no followers yet.
    private let waitReason = Mutex<String?>(nil)

    package init() {}

    /// Starts the followers, which together must cover all shards. Call it only once.
    package func start(_ followers: [any ShardProvider]) {
        storedFollowers.withLock { $0 = followers }
        for follower in followers { follower.start() }
    }

    package func wait(for reason: String) { waitReason.withLock { $0 = reason } }

    package func stop() { for follower in followers { follower.stop() } }

    private var followers: [any ShardProvider] { storedFollowers.withLock { $0 } }

    package var status: [FollowerStatus] { followers.map(\.status) }

    /// The time up to which every shard knows the orders, in milliseconds, or nil unless the shop lives on files.
    package var ordersKnownUntil: Int64? { status.flatMap(\.shards).compactMap(\.ordersKnownUntil).min() }

    /// The reason why shards are unavailable, if one is known.
    package var problem: String? {
        let status = status
        if status.isEmpty { return waitReason.withLock { $0 } }
        return status.compactMap(\.connectionProblem).first ?? status.flatMap(\.shards).compactMap(\.problem).first
    }

    /// Like `problem`, but nil if the only problem is that the state is still being restored.
    package var blockingProblem: String? { problem == FollowerStatus.Shard.notLoadedYet ? nil : problem }

    /// Returns true if every shard is available and none lags the daemon by more than `milliseconds`.
    package func isCaughtUp(within milliseconds: Int64) -> Bool {
        let shards = status.flatMap(\.shards)
        return !shards.isEmpty
            && shards.allSatisfy { $0.problem == nil && ($0.lagMilliseconds ?? .max) <= milliseconds }
    }

    /// Whether every shard has applied the whole journal. This remains true after the daemon stops, no matter how long
    /// it has been down.
    package var haveAppliedJournal: Bool {
        let shards = status.flatMap(\.shards)
        return !shards.isEmpty
            && shards.allSatisfy { $0.problem == nil && ($0.millisecondsSinceCaughtUp ?? .max) <= 1_000 }
    }

    /// Waits up to ten seconds for the followers to apply the batches that the daemon has committed by now.
    package func awaitCommittedBatches() {
        let (clock, start) = (TrustedClock(), TrustedClock.systemClocks().real)
        let deadline = TrustedClock.monotonic() + QueryMetadata.staleMilliseconds
        func isBehind(_ shard: FollowerStatus.Shard) -> Bool {
            shard.millisecondsSinceCaughtUp != nil && shard.journalLag(at: start) != 0
        }
        while status.flatMap(\.shards).contains(where: isBehind) && TrustedClock.monotonic() < deadline {
            clock.sleep(50)
        }
    }

    /// Runs `body` for each shard on its follower's thread, and waits until all followers have finished.
    @discardableResult
    package func query(_ body: @escaping @Sendable (ShardView) -> Void) -> QueryMetadata {
        let followers = followers
        let metadata = Mutex(QueryMetadata(shardCount: followers.reduce(0) { $0 + $1.shardCount }))
        let pending = Atomic(followers.count)
        let finished = ConditionLock()
        for follower in followers {
            follower.queryShards { shard in
                body(shard)
                metadata.withLock { $0.add(shard) }
            } finally: { _ in
                pending.subtract(1, ordering: .releasing)
                finished.withLock { finished.broadcast() }
            }
        }
        finished.withLock { while pending.load(ordering: .acquiring) > 0 { finished.wait() } }
        return metadata.withLock { $0 }
    }

    /// Returns the results of the shards that respond, in no particular order. Throws if `body` throws for any shard.
    package func map<Part: Sendable, Failure: Error>(
        _ body: @escaping @Sendable (ShardView) throws(Failure) -> Part
    ) throws(Failure) -> (parts: [Part], metadata: QueryMetadata) {
        let results = Mutex<[Result<Part, Failure>]>([])
        let metadata = query { shard in
            let result = Result { () throws(Failure) in try body(shard) }
            results.withLock { $0.append(result) }
        }
        return (try results.withLock { $0 }.map { result throws(Failure) in try result.get() }, metadata)
    }

    /// Returns any result of a brief `read`, and whether all shards were read. It waits for the followers only if the
    /// resting shards do not settle the matter.
    package func first<Value: Sendable>(_ read: @escaping @Sendable (ShardView) -> Value?) -> (Value?, isComplete: Bool)
    {
        var (found, unread): (Value?, Int) = (nil, 0)
        for follower in followers {
            unread += follower.shardCount
            follower.visitRestingShards {
                found = found ?? read($0)
                unread -= 1
            }
        }
        if found != nil || unread == 0 { return (found, unread == 0) }
        let (parts, metadata) = map(read)
        return (parts.compactMap(\.self).first, metadata.unavailableShards == nil)
    }

    /// Works like `map`, but merges each result as it arrives, which saves memory. Throws if no shard responds.
    package func reduce<Part: Sendable>(
        _ body: @escaping @Sendable (ShardView) throws(Problem) -> Part,
        merge: @escaping @Sendable (inout Part, Part) throws(Problem) -> Void
    ) throws(Problem) -> (total: Part, metadata: QueryMetadata) {
        let merged = Mutex<Part?>(nil)
        let (_, metadata) = try map { shard throws(Problem) in
            let part = try body(shard)
            try merged.withLock { merged throws(Problem) in
                guard var total = merged.take() else {
                    merged = part
                    return
                }
                try merge(&total, part)
                merged = total
            }
        }
        guard let total = merged.withLock({ $0 }) else { throw .noShardsAvailable(self) }
        return (total, metadata)
    }
}

/// Describes a query result: the time that it reflects, the rules version and the shards that responded.
package struct QueryMetadata: OrderKnowledge, Sendable {
    /// A shard is reported as stale if it lags the daemon by more than this.
    package static let staleMilliseconds: Int64 = 10_000

    /// The earliest time at which a shard was evaluated, in milliseconds. It is nil if there are no customers.
    package private(set) var asOf: Int64?
    /// The latest time at which a shard was evaluated, in milliseconds.
    package private(set) var latestTime: Int64?
    /// The earliest time that a shard's rules see. It is earlier than `asOf` in a shop that lives on files.
    private(set) var rulesTime: Int64?
    /// The time up to which every shard knows the orders, or nil unless the shop lives on files.
    package private(set) var ordersKnownUntil: Int64?
    /// The active rules version. While a new version is taking effect, it is the version of an arbitrary shard.
    package private(set) var version: Digest?
    /// The versions by which the shards have evaluated all their customers. Nil stands for a shard that is not done.
    package private(set) var appliedVersions: Set<Digest?> = []
    package let shardCount: Int
    package private(set) var respondingShards = 0
    package private(set) var staleShards: [Int32] = []
    /// Whether customers can be merged or erased.
    package private(set) var removesCustomers = false

    init(shardCount: Int) { self.shardCount = shardCount }

    mutating func add(_ shard: ShardView) {
        respondingShards += 1
        if let time = shard.asOf { (asOf, latestTime) = (min(asOf ?? time, time), max(latestTime ?? time, time)) }
        if let time = shard.asOf.map(shard.engine.rulesTime) { rulesTime = min(rulesTime ?? time, time) }
        if let time = shard.engine.ordersKnownUntil { ordersKnownUntil = min(ordersKnownUntil ?? time, time) }
        version = version ?? shard.digest
        appliedVersions.insert(shard.engine.isSweeping ? nil : shard.digest)
        if shard.version.mergesCustomers || shard.version.erasesCustomers || shard.version.visitors?.clears == true {
            removesCustomers = true
        }
        if shard.lagMilliseconds > QueryMetadata.staleMilliseconds { staleShards.append(shard.index) }
    }

    /// Says how many shards did not respond, or is nil if all did.
    package var unavailableShards: String? {
        respondingShards == shardCount ? nil : "unavailable shards: \(shardCount - respondingShards) of \(shardCount)"
    }

    /// Records that the results of some shards could not be used, so that they count as unavailable.
    mutating func omit(shards count: Int) { respondingShards -= count }
}

extension FollowedShards {
    /// A one-line status for the service manager.
    package var statusLine: String {
        if let problem, status.isEmpty { return problem }
        let shards = status.flatMap(\.shards)
        return "following \(shards.count { $0.problem == nil }) of \(shards.count.counted("shard")), \(progressLine)"
    }

    /// Says how far a command has come with its own copy of the state. That copy's lag is not the daemon's.
    package var loadingLine: String {
        let customers = status.flatMap(\.shards).reduce(0) { $0 + $1.customers }
        return "still loading: \(customers.counted("customer")) so far" + (problem.map { ": \($0)" } ?? "")
    }

    private var progressLine: String {
        if let problem, status.isEmpty { return problem }
        let available = status.flatMap(\.shards).filter { $0.problem == nil }
        let customers = available.reduce(0) { $0 + $1.customers }
        let lagSeconds = (available.compactMap(\.lagMilliseconds).max() ?? 0) / 1_000
        let line = "\(customers.counted("customer")), \(lagSeconds) s behind"
        return line + (problem.map { ": \($0)" } ?? "")
    }
}
