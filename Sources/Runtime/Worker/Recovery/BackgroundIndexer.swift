// The index of a state that comes back is made on a lane, while the worker places the next customers.
import Engine

/// Used by one thread, and its lane counts what it has done with `lock` held.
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

    /// To be called again and again while customers are placed.
    func index(_ engine: Engine) {
        guard let work = engine.takeIndexing() else { return }
        given += 1
        lane.run { [self] in
            work.run()
            lock.withLock { done += 1 }
        }
    }

    /// Until all that was given is done. False if it never will be: the process is dead.
    func wait() -> Bool { lanes.wait { lock.withLock { done == given } } }
}
