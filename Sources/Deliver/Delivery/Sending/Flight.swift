// What the sender remembers about a request between its start and its response.
import HTTPClient
import Webhooks

struct Flight {
    var claims: [Claim]
    var isProbe: Bool
    /// The highest tag that had been accepted when the request started.
    var acceptedTag: Int
    /// The contact details in the request, which the receiver may quote in its response.
    var contacts: [Secret]

    /// Returns the messages that the receiver certainly does not have. It may have all others, so their actions are
    /// withdrawn there, and count for their inboxes. A server can fail or redirect after it has acted on a request.
    func turnedDown(_ outcome: WebPool.Outcome, _ verdict: Verdict) -> [Claim] {
        switch (outcome, verdict) {
        case (_, .done(let refused)): claims.indices.filter { refused[$0] != nil }.map { claims[$0] }
        case (_, .unknown): []
        case (.response(let response), _) where response.status >= 500 || (300..<400).contains(response.status): []
        default: claims
        }
    }

    /// Returns the customers that count towards a pause if the request has failed. A failed digest counts as enough
    /// failures to pause the destination, no matter how few customers it covers. An in-doubt digest is not retried, so
    /// it counts as a single failure.
    func customerHashes(after verdict: Verdict, isChat: Bool) -> [Int64] {
        guard isChat else { return claims.prefix(Pace.failuresBeforePause).map(\.customerHash) }
        if case .unknown = verdict, claims[0].state == .sending { return [claims[0].number] }
        return Array(0..<Int64(Pace.failuresBeforePause))
    }
}
