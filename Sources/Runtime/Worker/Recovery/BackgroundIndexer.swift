// Builds the customer index on a background executor while the worker continues restoring customers from a snapshot.
import Engine
import Threads

/// This class must be used from a single thread. Only `completed` is shared with the executor, and it is guarded by
/// `lock`.
final class BackgroundIndexer: @unchecked Sendable {
    private let executors: any ExecutorFactory
    private let executor: any BackgroundExecutor
    private var submitted = 0
    private let lock = ConditionLock()
    private var completed = 0

    init(_ executors: any ExecutorFactory) {
        self.executors = executors
        executor = executors.makeExecutor("indexer", .normal)
    }

    deinit { executor.end() }

    /// Submits a job to index the customers that were restored since the last call. Call it repeatedly during the
    /// restore.
    func index(_ engine: Engine) {
        guard let work = engine.takeIndexingTask() else { return }
        submitted += 1
        executor.run { [self] in
            work.run()
            lock.withLock { completed += 1 }
        }
    }

    /// Blocks until all submitted jobs have finished. Returns false if they never will, because a simulated process was
    /// killed.
    func wait() -> Bool { executors.wait { lock.withLock { completed == submitted } } }
}
