// A source of shards (partitions of the customer state) that can be queried. It is either a follower, which keeps live
// replicas of the daemon's shards, or a fixed state.
import Codec
import Engine
import Model
import Threads
import Worker

package protocol ShardProvider: Sendable {
    var shardCount: Int { get }
    var status: FollowerStatus { get }
    func start()
    func stop()
    /// Calls `visit` once for every available shard, and then calls `finally` with the indices of the unavailable ones.
    /// Returns without waiting.
    func queryShards(_ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void)
    /// Calls `visit` on the caller's thread for the shards that can be read at once, perhaps while a query reads them
    /// too. It must be brief, because it holds up replay.
    func visitRestingShards(_ visit: (ShardView) -> Void)
}

extension ShardProvider {
    package func visitRestingShards(_: (ShardView) -> Void) {}
}

extension Follower: ShardProvider {
    package var shardCount: Int { options.shards.count }
}

/// A shard that receives no more input. Its queries run one at a time.
package final class StaticShard: ShardProvider, @unchecked Sendable {
    private let index: Int32
    // Access the engine only while holding the lock.
    private let engine: Engine
    private let version: Version
    private let digest: Digest
    private let lock = ConditionLock()
    package let status: FollowerStatus

    /// Takes ownership of the engine. The caller must not use it afterwards.
    package init(_ engine: Engine, _ version: Version, index: Int32 = 0) {
        (self.engine, self.version, self.index) = (engine, version, index)
        digest = version.digest
        var status = FollowerStatus()
        status.shards = [
            .init(
                index: index, customers: engine.customerCount, asOf: engine.clock, lagMilliseconds: 0,
                ordersKnownUntil: engine.ordersKnownUntil, isAwaitingImport: engine.isAwaitingImport)
        ]
        self.status = status
    }

    package var shardCount: Int { 1 }

    package func start() {}
    package func stop() {}

    /// Runs the query on a new thread, so that several shards can be queried in parallel.
    package func queryShards(
        _ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
    ) {
        SystemThread.detached("asked-\(index)") { [self] in
            lock.withLock {
                visit(
                    ShardView(
                        index: index, engine: engine, version: version, digest: digest,
                        asOf: engine.clock, lagMilliseconds: 0
                    ))
            }
            finally([])
        }
    }
}
