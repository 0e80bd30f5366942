// Pre-faults the memory that a shard's state will grow into on a background executor, so that the worker does not stall
// on page faults.
import Engine

/// Only one thread may call this class. The executor is created on first use, so a small state never needs one.
final class MemoryToucher {
    private let lanes: any ExecutorFactory
    private let priority: ExecutorPriority
    private var lane: (any BackgroundExecutor)?

    init(_ lanes: any ExecutorFactory, _ priority: ExecutorPriority) {
        self.lanes = lanes
        self.priority = priority
    }

    deinit { lane?.end() }

    /// Submits any pages that the engine will need soon. Call it repeatedly while the state grows. It costs almost
    /// nothing when there are none.
    func touch(aheadOf engine: Engine) {
        guard let ahead = engine.takeMemoryAhead() else { return }
        let lane = lane ?? lanes.lane("page-toucher", priority)
        self.lane = lane
        lane.run { ahead.touch() }
    }
}
