// A mutex with a condition variable, for threads that wait until another thread changes shared state.
import Glibc

/// Each owner documents which state its lock guards. Use the standard library's `Mutex` if no thread needs to wait for
/// a condition.
package final class ConditionLock: @unchecked Sendable {
    // Both are allocated on the heap, because pthreads requires their addresses to stay fixed.
    private let mutex: UnsafeMutablePointer<pthread_mutex_t> = .allocate(capacity: 1)
    private let changed: UnsafeMutablePointer<pthread_cond_t> = .allocate(capacity: 1)

    package init() {
        pthread_mutex_init(mutex, nil)
        pthread_cond_init(changed, nil)
    }

    deinit {
        pthread_mutex_destroy(mutex)
        pthread_cond_destroy(changed)
        mutex.deallocate()
        changed.deallocate()
    }

    package func withLock<Result>(_ body: () -> Result) -> Result {
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return body()
    }

    /// Blocks until another thread calls `broadcast`. Call it only inside `withLock`.
    package func wait() { pthread_cond_wait(changed, mutex) }

    /// Wakes all waiting threads. Call it only inside `withLock`.
    package func broadcast() { pthread_cond_broadcast(changed) }
}
