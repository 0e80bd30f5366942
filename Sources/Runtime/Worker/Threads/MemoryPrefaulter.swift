// Uses a background thread to pre-fault the memory that the customer state will grow into, so that the worker does not
// stall on page faults.
import Engine

/// Only one thread may call this class. The executor is created on first use, so a small state never needs one.
final class MemoryPrefaulter {
    private let executors: any ExecutorFactory
    private let priority: ExecutorPriority
    private var executor: (any BackgroundExecutor)?

    init(_ executors: any ExecutorFactory, _ priority: ExecutorPriority) {
        self.executors = executors
        self.priority = priority
    }

    deinit { executor?.end() }

    /// Submits any pages that the engine will need soon. Call it repeatedly while the state grows. It costs almost
    /// nothing when there are none.
    func touch(aheadOf engine: Engine) {
        guard let ahead = engine.takePrefaultRequest() else { return }
        let executor = executor ?? executors.makeExecutor("page-toucher", priority)
        self.executor = executor
        executor.run { ahead.touch() }
    }
}
