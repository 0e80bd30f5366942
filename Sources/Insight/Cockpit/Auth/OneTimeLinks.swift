// The tokens of links that expire and work once. They are kept only in memory, so that no restore can bring one back.
import Synchronization
import Threads

final class OneTimeLinks<Grant: Sendable>: Sendable {
    private struct Link {
        let grant: Grant
        /// In ms on the monotonic clock.
        let expiresAt: Int64
    }

    private let links = Mutex<[String: Link]>([:])
    let lifetime: Int64

    /// `lifetime` is in ms.
    init(lifetime: Int64) { self.lifetime = lifetime }

    /// Returns the token of a new link.
    func create(_ grant: Grant) -> String {
        let token = Authenticator.randomToken()
        withValid { $0[token] = Link(grant: grant, expiresAt: TrustedClock.monotonic() + lifetime) }
        return token
    }

    var open: [Grant] { withValid { $0.values.map(\.grant) } }

    func grant(of token: String) -> Grant? { withValid { $0[token]?.grant } }

    /// Ends the link. Of several callers, only one gets its grant.
    func redeem(_ token: String) -> Grant? { withValid { $0.removeValue(forKey: token)?.grant } }

    func revoke(where isRevoked: (Grant) -> Bool) { withValid { $0 = $0.filter { !isRevoked($0.value.grant) } } }

    private func withValid<Result: Sendable>(_ body: (inout [String: Link]) -> Result) -> Result {
        let now = TrustedClock.monotonic()
        return links.withLock { links in
            links = links.filter { $0.value.expiresAt > now }
            return body(&links)
        }
    }
}
