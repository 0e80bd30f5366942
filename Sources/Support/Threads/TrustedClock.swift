// A wall clock that is protected against sudden jumps of the system time.
import Glibc
import Synchronization

/// Follows the real-time clock as long as it agrees with the monotonic clock. After a jump, it keeps advancing at the
/// monotonic rate, and adopts the new time only after it has been stable for `settleMilliseconds`. It may be read from
/// any thread.
package final class TrustedClock: Sendable {
    package struct Jump: Sendable, Equatable {
        /// The difference between the system time and this clock, in ms. It is positive if the system time is ahead.
        package var by: Int64
    }

    private struct State {
        /// The trusted difference between real time and monotonic time, in ms.
        var offset: Int64
        /// A new offset that is not trusted yet, and the monotonic time when it was first seen, in ms.
        var candidate: (offset: Int64, since: Int64)?
    }

    /// A change of up to this many ms is treated as ordinary drift or slewing, and is adopted immediately.
    private static let toleranceMilliseconds: Int64 = 500
    private let settleMilliseconds: Int64
    /// The monotonic time at which this clock was created, in ms.
    private let startedAt: Int64
    private let state: Mutex<State>
    /// Nil if this clock believes a leap of any size.
    package let known: KnownTime?
    private let sources: @Sendable () -> (real: Int64, monotonic: Int64)
    private let interval: @Sendable () -> Int64
    private let pause: @Sendable (Int64) -> Void

    /// `interval` is a monotonic clock that stops while the machine is suspended. `pause` sleeps for the given number
    /// of ms.
    package init(
        settleMilliseconds: Int64 = 30_000, known: KnownTime? = nil,
        sources: @escaping @Sendable () -> (real: Int64, monotonic: Int64) = TrustedClock.systemClocks,
        interval: @escaping @Sendable () -> Int64 = TrustedClock.monotonic,
        pause: @escaping @Sendable (Int64) -> Void = { usleep(useconds_t($0) * 1_000) }
    ) {
        self.settleMilliseconds = settleMilliseconds
        self.known = known
        self.sources = sources
        self.interval = interval
        self.pause = pause
        let now = sources()
        startedAt = now.monotonic
        state = Mutex(State(offset: now.real - now.monotonic))
    }

    package static let systemClocks: @Sendable () -> (real: Int64, monotonic: Int64) = {
        (milliseconds(CLOCK_REALTIME), milliseconds(CLOCK_BOOTTIME))
    }

    private static func milliseconds(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000 + Int64(time.tv_nsec) / 1_000_000
    }

    /// Returns the trusted wall-clock time, in ms since the Unix epoch. While a leap is held, it stands still at the
    /// known time, so that nothing falls due or expires because of the leap.
    package func now() -> Int64 { read().now }

    /// Returns `now()` and, while a leap is held, `unconfirmedNow()` as of the same instant.
    package func read() -> (now: Int64, leaptTo: Int64?) {
        let time = unconfirmedNow()
        guard let heldAt = known?.holding(time) else { return (time, nil) }
        return (heldAt, time)
    }

    /// Returns the time including a held leap. Use it only to stamp a record, or to compare with such a stamp.
    package func unconfirmedNow() -> Int64 {
        let (real, monotonic) = sources()
        return state.withLock { state in
            let offset = real - monotonic
            if abs(offset - state.offset) <= TrustedClock.toleranceMilliseconds {
                state.offset = offset
                state.candidate = nil
            } else if let candidate = state.candidate,
                abs(candidate.offset - offset) <= TrustedClock.toleranceMilliseconds
            {
                if monotonic - candidate.since >= settleMilliseconds {
                    state.offset = offset
                    state.candidate = nil
                }
            } else {
                state.candidate = (offset, monotonic)
            }
            return monotonic + state.offset
        }
    }

    /// True while this clock has leapt from the known time, and nothing has confirmed that.
    package var isHeld: Bool { known?.holding(unconfirmedNow()) != nil }

    /// The system time jump that is waiting to be adopted, if any.
    package var jump: Jump? {
        state.withLock { state in state.candidate.map { Jump(by: $0.offset - state.offset) } }
    }

    /// True if no jump is pending and at least twice `settleMilliseconds` has passed since startup. The startup delay
    /// is for machines without a battery-backed clock, whose time is wrong until they reach a time server.
    ///
    /// Read this before the time that it vouches for. A time that was read earlier may predate a jump that has been
    /// adopted since.
    package var isSteady: Bool {
        // Only a reading detects a jump, and there may have been none since the system time was set.
        _ = unconfirmedNow()
        let monotonic = sources().monotonic
        return state.withLock { $0.candidate == nil } && monotonic - startedAt >= 2 * settleMilliseconds
    }

    /// Returns a monotonic time in ms, for timeouts and durations. Its origin is arbitrary.
    package func elapsed() -> Int64 { interval() }

    /// Blocks the calling thread.
    package func sleep(_ milliseconds: Int64) { pause(milliseconds) }

    /// Returns the system's monotonic time in ms, for timeouts and durations in code that is never simulated.
    package static func monotonic() -> Int64 { milliseconds(CLOCK_MONOTONIC) }
}
