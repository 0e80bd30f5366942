// Uses a background thread to pre-fault the memory that the customer state will grow into, so that the worker does not
// stall on page faults.
import Engine
import Threads

/// This class must be used from a single thread. The executor is created on first use, so a small state never needs
/// one.
final class MemoryPrefaulter {
    private let executors: any ExecutorFactory
    private let priority: ExecutorPriority
    private var executor: (any BackgroundExecutor)?

    init(_ executors: any ExecutorFactory, _ priority: ExecutorPriority) {
        self.executors = executors
        self.priority = priority
    }

    deinit { executor?.end() }

    /// Pre-faults any pages that the engine will need soon, in the background. Call it repeatedly while the state
    /// grows. The call costs almost nothing when there are no such pages.
    func touch(aheadOf engine: Engine) {
        guard let ahead = engine.takePrefaultRequest() else { return }
        let executor = executor ?? executors.makeExecutor("page-toucher", priority)
        self.executor = executor
        executor.run { ahead.touch() }
    }
}
