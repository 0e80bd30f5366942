// Where work is done beside a worker: one thing after the other, on a thread of its own.

/// Does what it is given in order. Made by `ExecutorFactory`, used by one owner.
package protocol BackgroundExecutor: AnyObject, Sendable {
    /// Does `work` when everything given before is done. Never waits.
    func run(_ work: @escaping @Sendable () -> Void)
    /// Nothing more is given: ends when everything is done. Never waits.
    func end()
}

package enum ExecutorPriority: Sendable {
    case normal
    /// Gives way to the worker where there are more threads than processors: it is waited for only when a bound is reached, or at a stop.
    case background
}

package protocol ExecutorFactory: Sendable {
    /// `name`, of 15 bytes at most, is for those who look at the process.
    func lane(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor
    /// Waits until `isDone`, which something given to one of these lanes makes true before it ends. False if nothing will any more: a
    /// simulated process was killed. Not for what runs on a lane itself.
    func wait(until isDone: () -> Bool) -> Bool
}

/// Lanes that are threads.
package struct ThreadExecutorFactory: ExecutorFactory {
    /// Signalled when a lane has done something.
    private let progress = ConditionLock()

    package init() {}

    package func lane(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor {
        ThreadExecutor(progress, name, priority)
    }

    package func wait(until isDone: () -> Bool) -> Bool {
        progress.withLock { while !isDone() { progress.wait() } }
        return true
    }
}

/// One thread and the queue before it.
///
/// Sendable because everything that changes is touched with `lock` held.
private final class ThreadExecutor: BackgroundExecutor, @unchecked Sendable {
    private let lock = ConditionLock()
    private let progress: ConditionLock
    private var queue: [@Sendable () -> Void] = []
    private var ends = false

    init(_ progress: ConditionLock, _ name: String, _ priority: ExecutorPriority) {
        self.progress = progress
        SystemThread.detached(name) { [self] in
            if priority == .background { SystemThread.giveWay() }
            work()
        }
    }

    func run(_ work: @escaping @Sendable () -> Void) {
        lock.withLock {
            precondition(!ends, "nothing is given after the end")
            queue.append(work)
            lock.broadcast()
        }
    }

    func end() {
        lock.withLock {
            ends = true
            lock.broadcast()
        }
    }

    private func work() {
        while let next = next() {
            next()
            progress.withLock { progress.broadcast() }
        }
    }

    private func next() -> (@Sendable () -> Void)? {
        lock.withLock {
            while queue.isEmpty && !ends { lock.wait() }
            return queue.isEmpty ? nil : queue.removeFirst()
        }
    }
}
