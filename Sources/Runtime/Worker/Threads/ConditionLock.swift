// A mutex and its condition variable: for threads that wait until another one has changed something.
import Glibc

/// Its owner says what it guards. The standard library's `Mutex` is enough where nobody waits.
package final class ConditionLock: @unchecked Sendable {
    // Both lie at one address from init to deinit, as pthreads want it.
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

    /// Waits until somebody calls `broadcast`. Only inside `withLock`.
    package func wait() { pthread_cond_wait(changed, mutex) }

    /// Wakes all who wait. Only inside `withLock`.
    package func broadcast() { pthread_cond_broadcast(changed) }
}
