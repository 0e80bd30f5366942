// How each kind of sender proves that a webhook is its own. docs/development/details/webhooks.md names the source of
// each scheme.
import CSodium
import Codec

extension ReceiveRoute {
    package enum Kind: String, CaseIterable, Sendable {
        case shopify, woocommerce, stripe, segment, rudderstack, standard, bearer
    }

    package enum Refusal: String, CaseIterable, Error {
        case unsigned, forged, expired, throttled
        case forgedBatch = "forged_batch"
        case badEncoding = "bad_encoding"
        case tooLarge = "too_large"
        case unsupportedEncoding = "unsupported_encoding"

        package var status: UInt32 {
            switch self {
            case .unsigned, .forged, .expired, .forgedBatch: 401
            case .badEncoding: 400
            case .tooLarge: 413
            case .unsupportedEncoding: 415
            case .throttled: 429
            }
        }

        package var advice: String {
            switch self {
            case .unsigned: "the signature or token is missing or malformed: check the route's kind and the sender"
            case .forged:
                "the sender's secret does not match the route's: enter the route's secret at the sender, or store the "
                    + "sender's with 'rfmd add source KIND --secret-file FILE'"
            case .expired: "the signed time is more than five minutes from now: check both clocks"
            case .forgedBatch:
                "the signature does not match the whole batch: turn batching off in Segment, or use the kind 'bearer'"
            case .badEncoding: "the gzip data is damaged or incomplete"
            case .tooLarge:
                "the body unpacks to more than \(ReceiveRoute.maxUnpackedBytes) bytes, or has more than "
                    + "\(TrackerRequest.maxCalls) calls: send smaller batches"
            case .unsupportedEncoding: "the body must be compressed with gzip, or not at all"
            case .throttled:
                "too many highly compressed requests are arriving: send this one again, or without compression"
            }
        }
    }
}

extension ReceiveRoute.Kind {
    /// What a request's headers claim.
    private struct Claim {
        /// A sender that rotates its secret sends several.
        var signatures: [[UInt8]]
        /// The text that is signed before the body.
        var prefix = ""
        var seconds: Int64?
    }

    /// How far a signed time may be from now, in seconds.
    private static let tolerance: Int64 = 300

    var signatureHeader: String {
        switch self {
        case .shopify: "x-shopify-hmac-sha256"
        case .woocommerce: "x-wc-webhook-signature"
        case .stripe: "stripe-signature"
        case .segment: "x-signature"
        case .standard: "webhook-signature"
        case .rudderstack, .bearer: "authorization"
        }
    }

    /// Whether a tracker's library may use the secret as its write key. A token proves no more than such a key does.
    var acceptsWriteKeys: Bool { self == .segment || self == .rudderstack || self == .bearer }

    /// Returns a header's value. Shopify's newer deliveries have its headers without the `x-`.
    static func header(_ name: String, in headers: [String: String]) -> String? {
        headers[name] ?? (name.hasPrefix("x-shopify-") ? headers[String(name.dropFirst(2))] : nil)
    }

    /// Compares in constant time.
    static func isListed(_ proof: [UInt8], in claimed: [[UInt8]]) -> Bool {
        claimed.contains { $0.count == proof.count && sodium_memcmp($0, proof, $0.count) == 0 }
    }

    /// The headers that are kept even if the mapping does not read them, because a later mapping may.
    var usualHeaders: [String] {
        switch self {
        case .shopify: ["X-Shopify-Topic", "X-Shopify-Shop-Domain"]
        case .woocommerce: ["X-WC-Webhook-Topic", "X-WC-Webhook-Source"]
        case .standard: ["webhook-id"]
        case .stripe, .segment, .rudderstack, .bearer: []
        }
    }

    /// Only Standard Webhooks decodes its secret. Stripe's looks the same, but is used as text, with its prefix.
    func key(of secret: Secret) -> [UInt8]? {
        self == .standard ? Signing.standardKey(of: secret) : Array(secret.revealed().utf8)
    }

    /// Returns why the secret cannot be used, or nil if it can.
    package func problem(with secret: Secret) -> String? {
        let text = secret.revealed()
        switch self {
        case .standard where key(of: secret) == nil:
            return
                "expected whsec_ followed by at least 16 bytes in base64, such as the output of 'openssl rand -base64 32'"
        case .stripe where !text.hasPrefix("whsec_"):
            return "expected the endpoint's signing secret, which starts with whsec_, and not an API key"
        case .rudderstack, .bearer:
            if text.count >= 16 && !text.contains(" ") { return nil }
            return "expected at least 16 characters without spaces, such as the output of 'openssl rand -hex 32'"
        default: return nil
        }
    }

    /// Returns nil if the request is authentic. Comparisons take constant time, and the body is hashed at most once per
    /// key, however many signatures the request lists.
    package func refusal(headers: [String: String], body: [UInt8], keys: [[UInt8]], now: Int64) -> ReceiveRoute.Refusal?
    {
        guard let claim = claim(in: headers), !claim.signatures.isEmpty else { return .unsigned }
        let isSigned = keys.contains { key in
            let expected =
                switch self {
                case .rudderstack, .bearer: key
                case .segment: Signing.hmacSHA1(key: key, body)
                default: Signing.hmacSHA256(key: key, Array(claim.prefix.utf8), body)
                }
            return Self.isListed(expected, in: claim.signatures)
        }
        // Segment may sign only the first event of a batch. Accepting that would leave the others open to forgery.
        guard isSigned else { return self == .segment && body.first == UInt8(ascii: "[") ? .forgedBatch : .forged }
        let window = now / 1_000 - Self.tolerance...now / 1_000 + Self.tolerance
        return claim.seconds.map(window.contains) == false ? .expired : nil
    }

    private func claim(in headers: [String: String]) -> Claim? {
        guard let header = Self.header(signatureHeader, in: headers).map({ Array($0.utf8) }) else { return nil }
        func entries(_ label: String, separator: Unicode.Scalar) -> [[UInt8]] {
            header.split(separator: UInt8(ascii: separator)).filter { $0.starts(with: label.utf8) }
                .map { Array($0.dropFirst(label.utf8.count)) }
        }
        switch self {
        case .shopify, .woocommerce: return Base64.decodeKey(header).map { Claim(signatures: [$0]) }
        case .segment: return Self.decodeHexadecimal(header).map { Claim(signatures: [$0]) }
        case .stripe:
            guard let time = entries("t=", separator: ",").first,
                let seconds = Int64(String(decoding: time, as: UTF8.self))
            else { return nil }
            let signatures = entries("v1=", separator: ",").compactMap(Self.decodeHexadecimal)
            return Claim(signatures: signatures, prefix: "\(seconds).", seconds: seconds)
        case .standard:
            guard let id = headers["webhook-id"], let time = headers["webhook-timestamp"], let seconds = Int64(time)
            else { return nil }
            let signatures = entries("v1,", separator: " ").compactMap { Base64.decodeKey($0) }
            return Claim(signatures: signatures, prefix: "\(id).\(time).", seconds: seconds)
        case .rudderstack, .bearer:
            let words = entries("", separator: " ")
            guard words.count == 2, String(decoding: words[0], as: UTF8.self).lowercased() == "bearer" else {
                return nil
            }
            return Claim(signatures: [words[1]])
        }
    }

    private static func decodeHexadecimal(_ digits: [UInt8]) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: digits.count / 2)
        return sodium_hex2bin(&bytes, bytes.count, digits, digits.count, nil, nil, nil) == 0 ? bytes : nil
    }
}
