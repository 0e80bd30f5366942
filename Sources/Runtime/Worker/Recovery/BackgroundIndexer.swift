// Builds the customer index on a background executor while the worker restores further customers from a snapshot.
import Engine

/// Only one thread may call this class. The executor shares nothing with it but `completed`, which `lock` guards.
final class BackgroundIndexer: @unchecked Sendable {
    private let lanes: any ExecutorFactory
    private let lane: any BackgroundExecutor
    private var given = 0
    private let lock = ConditionLock()
    private var done = 0

    init(_ lanes: any ExecutorFactory) {
        self.lanes = lanes
        lane = lanes.lane("indexer", .normal)
    }

    deinit { lane.end() }

    /// Submits the customers restored since the last call for indexing. Call it repeatedly during the restore.
    func index(_ engine: Engine) {
        guard let work = engine.takeIndexing() else { return }
        given += 1
        lane.run { [self] in
            work.run()
            lock.withLock { done += 1 }
        }
    }

    /// Blocks until all submitted jobs have finished. Returns false if they never will, because a simulated process was
    /// killed.
    func wait() -> Bool { lanes.wait { lock.withLock { done == given } } }
}
