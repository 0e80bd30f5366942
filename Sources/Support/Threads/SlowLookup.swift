// Looks up something that may block, such as a network share or another service, on a thread that can be abandoned.
import Glibc
import Synchronization

package final class SlowLookup<Value: Sendable>: Sendable {
    private struct State {
        var value: Value?
        /// When the latest lookup began, on the monotonic clock.
        var beganAt = Int64.min / 2
        var isUnderWay = false
    }

    private let name: String
    private let patience: Int64
    private let maxAge: Int64
    private let state = Mutex(State())

    /// Callers wait until a lookup has taken `patience` ms. Its result is reused for `maxAge` ms after it began.
    package init(_ name: String, patience: Int64, maxAge: Int64 = 0) {
        (self.name, self.patience, self.maxAge) = (name, patience, maxAge)
    }

    /// Runs `lookUp` unless another is under way. Returns the latest result, which is nil until the first lookup has
    /// ended, and for how many ms a newer one has been under way.
    package func latest(_ lookUp: @escaping @Sendable () -> Value) -> (value: Value?, pendingFor: Int64) {
        let beganAt = begin(lookUp)
        while true {
            let current = state.withLock { $0 }
            guard current.isUnderWay, current.beganAt == beganAt else { return (current.value, 0) }
            let waited = TrustedClock.monotonic() - beganAt
            if waited >= patience { return (current.value, waited) }
            usleep(500)
        }
    }

    private func begin(_ lookUp: @escaping @Sendable () -> Value) -> Int64 {
        state.withLock { state in
            let now = TrustedClock.monotonic()
            if state.isUnderWay || now - state.beganAt < maxAge { return state.beganAt }
            (state.beganAt, state.isUnderWay) = (now, true)
            SystemThread.detached(name) { [self] in
                let value = lookUp()
                self.state.withLock { ($0.value, $0.isUnderWay) = (value, false) }
            }
            return now
        }
    }
}
