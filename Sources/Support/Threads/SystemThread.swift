// A wrapper around POSIX threads.
import CThread
import Glibc

/// A thread that blocks all signals except those caused by its own faults. Signals therefore reach the thread that
/// expects them, and exceeding the file size limit (SIGXFSZ) fails the call instead of killing the process.
package struct SystemThread: Sendable {
    private let handle: pthread_t

    /// Runs `body` on a new thread. The caller must call `join` exactly once. `name` is limited to 15 bytes and appears
    /// in `top -H` and in debuggers.
    package init(_ name: String, _ body: @escaping @Sendable () -> Void) {
        var thread = pthread_t()
        let failure = pthread_create(
            &thread, nil, SystemThread.entry, Unmanaged.passRetained(Body(name, body)).toOpaque())
        precondition(failure == 0, "cannot start a thread")
        handle = thread
    }

    /// Runs `body` on a new thread that is never joined.
    package static func detached(_ name: String, _ body: @escaping @Sendable () -> Void) {
        pthread_detach(SystemThread(name, body).handle)
    }

    /// Runs a call that may never return on a new thread. `wait` should pause for a moment. Once it returns false, the
    /// thread is abandoned, and the result is nil.
    package static func abandonable<Value: Sendable>(
        _ name: String, wait: () -> Bool, _ body: @escaping @Sendable () -> Value
    ) -> Value? {
        let result = Mailbox<Value>()
        detached(name) { result.put(body()) }
        while wait() {
            if let value = result.take() { return value }
        }
        return nil
    }

    /// Abandons the call after ten seconds, which is too short for its caller to count as stalled.
    package static func withTimeout<Value: Sendable>(_ name: String, _ body: @escaping @Sendable () -> Value) -> Value?
    {
        let deadline = TrustedClock.monotonic() + 10_000
        func wait() -> Bool {
            usleep(1_000)
            return TrustedClock.monotonic() < deadline
        }
        return abandonable(name, wait: wait, body)
    }

    /// Lowers the calling thread's priority, so that it gets about a tenth of a CPU when it competes with a normal
    /// thread. On Linux, each thread has its own nice value.
    package static func lowerPriority() { setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10) }

    /// Blocks until the thread has ended.
    package func join() { pthread_join(handle, nil) }

    private final class Body: Sendable {
        let name: String
        let run: @Sendable () -> Void

        init(_ name: String, _ run: @escaping @Sendable () -> Void) {
            self.name = name
            self.run = run
        }
    }

    private static let entry: @convention(c) (UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? = { opaque in
        guard let opaque else { preconditionFailure("a thread was started without a body") }
        var signals = sigset_t()
        sigfillset(&signals)
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        rfmd_report_thread_faults()
        let body = Unmanaged<Body>.fromOpaque(opaque).takeRetainedValue()
        rfmd_name_thread(body.name)
        body.run()
        return nil
    }
}
