// Decides when a token is renewed, and when a renewal counts as failed. All times are in ms since 1970.
import Model

package struct TokenRenewal: Sendable {
    /// The latest token. A failed renewal keeps it, because it may be valid for a long time yet.
    package private(set) var token: BearerToken?
    private var receivedAt: Int64 = 0
    private var (attemptedAt, pause): (Int64, Int64) = (0, 0)
    private var failures = 0
    private var latestFailure: String?
    private let longestPause: Int64

    private static let (shortestPause, longestRetryPause): (Int64, Int64) = (1_000, 30_000)
    /// A token that does not say when it expires is renewed this often.
    private static let pauseWithoutExpiry: Int64 = 300_000

    /// `longestPause` suits a source that costs nothing to ask.
    package init(longestPause: Int64 = .max) { self.longestPause = longestPause }

    /// An attempt is also due if the clock has been set back.
    package func isDue(at now: Int64) -> Bool { now - attemptedAt >= pause || now < attemptedAt }

    /// Why there is no new token. While there is an old one, a single failure does not count, because another process
    /// may just be rewriting the token's file.
    package var failure: String? { token == nil || failures > 1 ? latestFailure : nil }

    package mutating func record(_ result: Result<BearerToken, TextFailure>, at now: Int64) {
        attemptedAt = now
        switch result {
        case .failure(let failure): fail(failure.text)
        case .success(let new): accept(new, at: now)
        }
        pause = min(max(pause, Self.shortestPause), longestPause)
    }

    private mutating func accept(_ new: BearerToken, at now: Int64) {
        if let expiresAt = new.expiresAt {
            if expiresAt <= now { return fail("it has supplied a token that expired at \(CivilTime.text(expiresAt))") }
            // A source with a cache of its own repeats its token, but should have a new one before the last tenth.
            if new == token && (expiresAt - now) * 10 < expiresAt - receivedAt {
                return fail("it still supplies the token that expires at \(CivilTime.text(expiresAt))")
            }
        }
        if new != token { (token, receivedAt) = (new, now) }
        (failures, latestFailure) = (0, nil)
        // The last third of the lifetime is left for an outage of the source.
        pause = new.expiresAt.map { ($0 - now) / 3 * 2 } ?? Self.pauseWithoutExpiry
    }

    private mutating func fail(_ reason: String) {
        pause = failures == 0 ? Self.shortestPause : min(pause * 2, Self.longestRetryPause)
        (failures, latestFailure) = (failures + 1, reason)
    }
}
