// A token for SASL/OAUTHBEARER, and the forms in which an issuer, a file or a command supplies one.
import Intake
import Model

package struct BearerToken: Sendable, Equatable {
    /// The token itself, which must never reach a log or an error message.
    package let secret: String
    /// When the token expires, in ms since 1970. It is nil if the source has not said so.
    package let expiresAt: Int64?

    /// Reads either the bare token, or JSON with `access_token` and optionally `expires_in` or `expires_at`, in seconds.
    /// `expires_in` counts from `issuedAt`. A JWT also has an expiry of its own, and the earliest one applies.
    package init(parsing text: String, issuedAt: Int64) throws(TextFailure) {
        var token = text.withoutPadding
        var expiries: [Int64?] = []
        if token.hasPrefix("{") {
            let fields = Document.reading(Array(token.utf8)) { root in
                (root.member("access_token")?.text, Self.time(root, "expires_in"), Self.time(root, "expires_at"))
            }
            guard case (let accessToken?, let lifetime, let expiry)? = fields else {
                throw TextFailure(text: "expected a token, or JSON with 'access_token', but got other JSON")
            }
            (token, expiries) = (accessToken, [lifetime.flatMap { $0 > 0 ? issuedAt + $0 : nil }, expiry])
        }
        guard !token.isEmpty, token.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            let found = token.isEmpty ? "nothing" : "several words or lines"
            throw TextFailure(text: "expected a token, or JSON with 'access_token', but got \(found)")
        }
        secret = token
        expiresAt = (expiries + [Self.expiry(ofJWT: token)]).compactMap(\.self).min()
    }

    package func isValid(at now: Int64) -> Bool { now < expiresAt ?? .max }

    /// Returns the claim `exp`. The signature is the brokers' business.
    private static func expiry(ofJWT token: String) -> Int64? {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let claims = Array(parts[1].utf8).withUnsafeBytes(EmbeddedDocument.bytes(ofBase64:))
        else { return nil }
        return Document.reading(claims) { time($0, "exp") } ?? nil
    }

    /// Converts a number of seconds to ms. Some issuers write it as a string.
    private static func time(_ object: Node, _ name: StaticString) -> Int64? {
        guard let node = object.member(name), node.isNumber || node.isString, let seconds = Double(node.asText),
            abs(seconds) < 1e11
        else { return nil }
        return Int64(seconds * 1_000)
    }
}
