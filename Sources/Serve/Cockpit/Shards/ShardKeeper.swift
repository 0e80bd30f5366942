// Who has shards, and lets them be asked: a follower, or whoever holds a state that does not change.
import Codec
import Engine
import Model
import Worker

package protocol ShardKeeper: Sendable {
    var shardCount: Int { get }
    var status: FollowerStatus { get }
    func start()
    func stop()
    /// Calls `each` once with every shard that is there, and then `finally` with the indexes of those that are not. Does not wait.
    func ask(_ each: @escaping @Sendable (AskedShard) -> Void, finally: @escaping @Sendable ([Int32]) -> Void)
}

extension Follower: ShardKeeper {
    package var shardCount: Int { options.shards.count }
}

/// A shard to which nothing comes any more. Questions wait for one another.
package final class RestingShard: ShardKeeper, @unchecked Sendable {
    private let index: Int32
    // Touched with the lock held alone.
    private let engine: Engine
    private let version: Version
    private let digest: Digest
    private let lock = ConditionLock()
    package let status: FollowerStatus

    /// The engine is not touched by anybody else from here on.
    package init(_ engine: Engine, _ version: Version, index: Int32 = 0) {
        (self.engine, self.version, self.index) = (engine, version, index)
        digest = version.digest
        var status = FollowerStatus()
        status.shards = [
            .init(index: index, customers: engine.customerCount, instant: engine.clock, behind: 0)
        ]
        self.status = status
    }

    package var shardCount: Int { 1 }

    package func start() {}
    package func stop() {}

    /// On a thread of its own, so that several shards are asked at once.
    package func ask(
        _ each: @escaping @Sendable (AskedShard) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
    ) {
        SystemThread.detached("asked-\(index)") { [self] in
            lock.withLock {
                each(
                    AskedShard(
                        index: index, engine: engine, version: version, digest: digest,
                        instant: engine.clock, behind: 0
                    ))
            }
            finally([])
        }
    }
}
