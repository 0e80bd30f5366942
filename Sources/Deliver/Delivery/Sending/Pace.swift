// Decides when the next request may be sent to a destination (a webhook, chat or marketing system), with rate limiting
// and back-off. It never reads the clock. All times are passed in, in ms.

/// Why a destination gets no requests, or only probes. A probe is a single request that tests whether the receiver
/// works again.
package enum Pause: Error, Equatable {
    /// The receiver asked rfmd to slow down.
    case throttled
    case failing(String)
    case misconfigured(String)
    /// The receiver responded with 410. Only an operator can end this pause.
    case gone

    package var name: String {
        switch self {
        case .throttled: "throttled"
        case .failing: "failing"
        case .misconfigured: "misconfigured"
        case .gone: "gone"
        }
    }

    /// The receiver's last response, with secrets removed.
    package var reason: String? {
        switch self {
        case .failing(let text), .misconfigured(let text): text
        case .throttled, .gone: nil
        }
    }
}

struct Pace {
    /// The minimum interval between request starts.
    let spacing: Double
    private let concurrency: Int
    /// The earliest time at which the next request may start, given the rate limit and any delay requested by the
    /// receiver. It must survive a restart.
    private(set) var notBefore: Double
    private(set) var pause: Pause?
    private var nextProbeAt: Int64 = 0
    private var probeDelay: Int64 = 0
    private var hasSucceeded = false
    /// The hashes of the customers whose requests have failed since the last success.
    private var failedCustomers: Set<Int64> = []

    /// The number of customers whose requests must fail in a row before the receiver itself is considered to be
    /// failing. A single failure may be specific to one customer's message.
    static let failuresBeforePause = 5
    private static let (firstDelay, longestProbeDelay, longestMessageDelay): (Int64, Int64, Int64) = (
        1_000, 300_000, 600_000
    )
    private static let (firstMisconfiguredDelay, longestWait): (Int64, Int64) = (60_000, 3_600_000)

    /// `rate` is the limit in requests per second. Requests are paced about 10% below it, because network jitter can
    /// bunch them together.
    init(rate: Double?, concurrency: Int, notBefore: Int64, isGone: Bool, now: Int64) {
        (spacing, self.concurrency) = (rate.map { 1_100 / $0 } ?? 0, concurrency)
        // The clock may have been set back since the time was stored.
        self.notBefore = min(Double(notBefore), Double(now + Pace.longestWait) + spacing)
        pause = isGone ? .gone : self.notBefore > Double(now) + spacing ? .throttled : nil
    }

    /// Returns how long to wait before the next request, or nil if only a response or an operator can end the wait.
    func wait(inFlight: Int, now: Int64) -> Int64? {
        guard pause != .gone, inFlight < (pause == nil ? concurrency : 1) else { return nil }
        return max(0, Int64(notBefore) - now, pause == nil ? 0 : nextProbeAt - now)
    }

    mutating func didStart(now: Int64) { if spacing > 0 { notBefore = max(notBefore, Double(now)) + spacing } }

    /// Updates the pause state after a request completes. `customerHashes` identifies the customers in the request.
    /// `wasProbe` says whether the request started during a pause.
    mutating func record(_ verdict: Verdict, customerHashes: some Sequence<Int64>, wasProbe: Bool, now: Int64) {
        // A request that was already in flight when the pause began provides no new information.
        let isNewInformation = pause == nil || wasProbe
        switch verdict {
        case .done, .refused, .rejected:
            (failedCustomers, hasSucceeded) = ([], true)
            if isNewInformation && pause != .gone { (pause, probeDelay) = (nil, 0) }
        case .slowDown(let delay):
            hold(for: delay ?? 60_000, now: now)
            if isNewInformation && pause != .gone { (pause, nextProbeAt) = (.throttled, 0) }
        case .unavailable(let reason), .unknown(let reason):
            failedCustomers.formUnion(
                customerHashes.prefix(Pace.failuresBeforePause - min(failedCustomers.count, Pace.failuresBeforePause)))
            guard isNewInformation, pause != .gone, pause != nil || failedCustomers.count >= Pace.failuresBeforePause
            else {
                return
            }
            probe(.failing(reason), from: Pace.firstDelay, upTo: Pace.longestProbeDelay, now: now)
        case .misconfigured(let reason):
            guard isNewInformation, pause != .gone else { return }
            // A receiver that has accepted requests before may object to only this one, so it is probed again sooner.
            let first = hasSucceeded ? Pace.firstDelay : Pace.firstMisconfiguredDelay
            probe(.misconfigured(reason), from: first, upTo: Pace.longestWait, now: now)
        case .gone: pause = .gone
        }
    }

    /// Holds back all requests for the delay that the receiver asked for.
    mutating func hold(for delay: Int64, now: Int64) {
        notBefore = max(notBefore, Double(now + min(max(delay, 1_000), Pace.longestWait)))
    }

    private mutating func probe(_ reason: Pause, from first: Int64, upTo longest: Int64, now: Int64) {
        probeDelay = min(max(first, 2 * probeDelay), longest)
        (pause, nextProbeAt) = (reason, now + probeDelay)
    }

    /// Ends the pause at an operator's request. A delay requested by the receiver still applies.
    mutating func resume() { (pause, probeDelay, failedCustomers) = (nil, 0, []) }

    /// Returns the delay before a message is retried after the given attempt. `jitter` ranges from 0 to 1, and varies
    /// the delay by up to 20 %.
    static func delay(afterAttempt attempt: Int64, jitter: Double) -> Int64 {
        let delay = min(firstDelay << min(max(attempt - 1, 0), 20), longestMessageDelay)
        return Int64(Double(delay) * (0.8 + 0.4 * jitter))
    }
}
