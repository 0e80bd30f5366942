// Verifies Standard Webhooks signatures on the receiving side. The demo receiver uses this.
import CSodium
import Codec

extension Webhook {
    /// Returns whether a request was signed with `secret` within five minutes of `now`, which is in ms. Header names
    /// must be lowercase.
    package static func isAuthentic(headers: [String: String], body: [UInt8], secret: Secret, now: Int64) -> Bool {
        guard let key = key(of: secret), let id = headers["webhook-id"], let timestamp = headers["webhook-timestamp"],
            let seconds = Int64(timestamp), (now / 1_000 - 300...now / 1_000 + 300).contains(seconds)
        else { return false }
        let expected = Signing.hmacSHA256(key: key, Array("\(id).\(timestamp).".utf8), body)
        return headers["webhook-signature", default: ""].split(separator: " ").contains { entry in
            guard entry.hasPrefix("v1,"), let given = Base64.decodeKey(entry.utf8.dropFirst(3)) else {
                return false
            }
            return given.count == expected.count && sodium_memcmp(given, expected, expected.count) == 0
        }
    }

    /// Returns a new random secret.
    package static func newSecret() -> Secret {
        Secret("whsec_" + Base64.encode((0..<24).map { _ in UInt8.random(in: 0...255) }))
    }
}
