// A thread that repeats its work, such as an attempt to follow a topic, until another thread stops it.
import Glibc
import Synchronization
import Threads

package final class FeedThread: Sendable {
    private let isStopping = Atomic(false)
    private let isActive = Atomic(false)

    package init() {}

    package var shouldRun: Bool { !isStopping.load(ordering: .relaxed) }
    package var isRunning: Bool { isActive.load(ordering: .acquiring) }

    /// Runs `body` on a new thread, unless the thread is already running.
    package func start(_ name: String, _ body: @escaping @Sendable () -> Void) {
        if isActive.exchange(true, ordering: .acquiring) { return }
        SystemThread.detached(name) { [self] in
            body()
            isActive.store(false, ordering: .releasing)
        }
    }

    /// Waits for `pause` ms after each call of `work`. A request to stop ends the pause within half a second.
    package func repeatUntilStopped(pause: Int64, _ work: () -> Void) {
        while shouldRun {
            work()
            for done in stride(from: 0, to: pause, by: 500) where shouldRun {
                usleep(useconds_t(min(pause - done, 500)) * 1_000)
            }
        }
    }

    package func requestStop() { isStopping.store(true, ordering: .relaxed) }

    /// Blocks until the thread has finished its work, which may be waiting for a broker.
    package func stop() {
        requestStop()
        while isRunning { usleep(1_000) }
    }
}
