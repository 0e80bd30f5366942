// Keeps strangers from occupying the receiver's thread with small requests that unpack to much. Such a request cannot
// simply be refused, because it may be genuine, and its write key may be at the end of the unpacked body.
import HTTPServer
import Threads
import Webhooks

struct UnpackThrottle {
    private static let pauseMilliseconds: Int64 = 1_000

    /// When each route unpacks a stranger's costly request again, in monotonic milliseconds, by path.
    private var resumesAt: [String: Int64] = [:]

    /// Lets the route decide on a request. A costly one that is refused, or has a public key, starts a pause.
    mutating func verify(_ request: HTTPRequest, at route: ReceiveRoute, now: Int64) -> ReceiveRoute.Outcome {
        let (headers, body) = (request.headers, request.body)
        let throttled = route.verify(headers: headers, body: body, now: now, isThrottled: true)
        guard case .refused(.throttled) = throttled else { return throttled }
        let isPaused = TrustedClock.monotonic() < resumesAt[route.path, default: .min]
        if isPaused && !route.trustsSender(headers: headers, body: body, now: now) { return throttled }
        let outcome = route.verify(headers: headers, body: body, now: now)
        let startsPause = if case .refused = outcome { true } else { route.isLimitedToClicks }
        if startsPause { resumesAt[route.path] = TrustedClock.monotonic() + Self.pauseMilliseconds }
        return outcome
    }
}
