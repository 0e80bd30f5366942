// The latest time that is known to have come, against which a leap of the clock is measured (docs/orders/inputs.md).
import Synchronization

/// Processes share the time through `load` and `store`. Times are in ms since the Unix epoch. Any thread may use it.
package final class KnownTime: Sendable {
    /// A clock that is further ahead of the known time has leapt.
    package static let maxLeap: Int64 = 30 * 86_400_000

    private struct State {
        var time: Int64?
        /// In monotonic ms.
        var nextLoadAt = Int64.min
    }

    private let state = Mutex(State())
    private let load: @Sendable () -> Int64?
    private let store: @Sendable (Int64) -> Void

    private static let loadInterval: Int64 = 1_000
    private static let storeInterval: Int64 = 3_600_000

    package init(load: @escaping @Sendable () -> Int64?, store: @escaping @Sendable (Int64) -> Void) {
        self.load = load
        self.store = store
    }

    /// Returns the known time if `now` is a leap from it. If no time is known, any clock is believed.
    package func holding(_ now: Int64) -> Int64? {
        state.withLock { state in
            if let time = state.time, now - Self.maxLeap <= time { return nil }
            // Another process may know more by now.
            if TrustedClock.monotonic() >= state.nextLoadAt {
                state.nextLoadAt = TrustedClock.monotonic() + Self.loadInterval
                if let stored = load() { state.time = max(stored, state.time ?? stored) }
            }
            guard let time = state.time, now - Self.maxLeap > time else { return nil }
            return time
        }
    }

    /// Notes that `time` has come, on the evidence of an order or an operator.
    package func confirm(_ time: Int64) {
        let known = max(state.withLock { $0.time } ?? .min, load() ?? .min)
        if time > known { replace(with: time) }
    }

    /// Follows a clock that has not leapt. It follows only a steady clock backwards, because a machine may start in 1970.
    package func follow(_ clock: TrustedClock) {
        let isSteady = clock.isSteady
        let now = clock.unconfirmedNow()
        guard holding(now) == nil, clock.jump == nil else { return }
        guard let known = state.withLock({ $0.time }) else { return replace(with: now) }
        let isAhead = now - Self.storeInterval >= known
        let isBehind = now + Self.storeInterval <= known
        if isAhead || isBehind && isSteady { replace(with: now) }
    }

    private func replace(with time: Int64) {
        state.withLock { $0.time = time }
        store(time)
    }
}
