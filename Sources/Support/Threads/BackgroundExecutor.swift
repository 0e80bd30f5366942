// Serial executors that run a worker's background jobs, each on its own thread.

/// Runs jobs one at a time, in the order of submission. It is created by an `ExecutorFactory` and has a single owner.
package protocol BackgroundExecutor: AnyObject, Sendable {
    /// Queues `work` to run after all earlier jobs. Never blocks.
    func run(_ work: @escaping @Sendable () -> Void)
    /// Shuts the executor down once the queued jobs have finished. No job may be submitted afterwards. Never blocks.
    func end()
}

package enum ExecutorPriority: Sendable {
    case normal
    /// Yields to the worker when there are more threads than CPUs. Use it for jobs that the worker does not wait for
    /// unless it reaches a limit or shuts down.
    case background
}

package protocol ExecutorFactory: Sendable {
    /// Creates an executor. `name` is the thread name shown by tools such as `top -H`, and is limited to 15 bytes.
    func makeExecutor(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor
    /// Blocks until `isDone` returns true. The condition must be set from within a job on one of this factory's
    /// executors. Returns false if the condition can never become true because a simulated process was killed. Must not
    /// be called from a job.
    func wait(until isDone: () -> Bool) -> Bool
}

/// Creates executors that run on operating system threads.
package struct ThreadExecutorFactory: ExecutorFactory {
    /// Signalled whenever one of the executors finishes a job.
    private let progress = ConditionLock()

    package init() {}

    package func makeExecutor(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor {
        ThreadExecutor(progress, name, priority)
    }

    package func wait(until isDone: () -> Bool) -> Bool {
        progress.withLock { while !isDone() { progress.wait() } }
        return true
    }
}

/// A thread and its job queue.
///
/// It is safe to share because all mutable state is guarded by `lock`.
private final class ThreadExecutor: BackgroundExecutor, @unchecked Sendable {
    private let lock = ConditionLock()
    private let progress: ConditionLock
    private var queue: [@Sendable () -> Void] = []
    private var isEnding = false

    init(_ progress: ConditionLock, _ name: String, _ priority: ExecutorPriority) {
        self.progress = progress
        SystemThread.detached(name) { [self] in
            if priority == .background { SystemThread.lowerPriority() }
            work()
        }
    }

    func run(_ work: @escaping @Sendable () -> Void) {
        lock.withLock {
            precondition(!isEnding, "a job was submitted after the executor was ended")
            queue.append(work)
            lock.broadcast()
        }
    }

    func end() {
        lock.withLock {
            isEnding = true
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
            while queue.isEmpty && !isEnding { lock.wait() }
            return queue.isEmpty ? nil : queue.removeFirst()
        }
    }
}
