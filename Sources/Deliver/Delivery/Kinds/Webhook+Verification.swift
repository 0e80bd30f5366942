// Verifies Standard Webhooks signatures on the receiving side. The demo receiver uses this.
import Codec
import Webhooks

extension Webhook {
    /// Returns whether a request was signed with `secret` within five minutes of `now`, which is in ms. Header names
    /// must be lowercase.
    package static func isAuthentic(headers: [String: String], body: [UInt8], secret: Secret, now: Int64) -> Bool {
        let keys = [secret].compactMap(Signing.standardKey)
        return ReceiveRoute.Kind.standard.refusal(headers: headers, body: body, keys: keys, now: now) == nil
    }

    /// Returns a new random secret.
    package static func newSecret() -> Secret {
        Secret("whsec_" + Base64.encode((0..<24).map { _ in UInt8.random(in: 0...255) }))
    }
}
