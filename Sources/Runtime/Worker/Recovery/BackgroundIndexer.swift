// Builds the customer index on a background executor while the worker restores further customers from a snapshot.
import Engine

/// Only one thread may call this class. The executor shares nothing with it but `completed`, which `lock` guards.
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

    /// Submits the customers restored since the last call for indexing. Call it repeatedly during the restore.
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
