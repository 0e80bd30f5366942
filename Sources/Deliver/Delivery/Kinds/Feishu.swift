// The `feishu` destination kind: digests (summaries of events) for a custom bot in a Feishu or Lark group.
import Codec
import HTTPClient
import Webhooks

enum Feishu: ChatKind {
    static let traits = KindTraits(rate: 100.0 / 60, deduplicatesEvents: false)

    static func request(for digest: ChatDigest, to destination: Destination, now: Int64) -> WebPool.Request {
        var signature = ""
        if let secret = destination.secrets.first?.revealed() {
            // The HMAC key is the timestamp plus the secret, and the signed message is empty.
            let sign = Base64.encode(Signing.hmacSHA256(key: Array("\(now / 1_000)\n\(secret)".utf8)))
            signature = #""timestamp":"\#(now / 1_000)","sign":"\#(sign)","#
        }
        return post(
            #"{\#(signature)"msg_type":"text","content":{"text":\#(quotedWithin20KB(digest, for: destination))}}"#,
            to: destination.url?.revealed() ?? "")
    }

    static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        verdict(on: response, member: "code") { code in
            switch code {
            case 11232: .slowDown(response.retryAfter)
            case 9499 where response.summary.lowercased().contains("too many request"): .slowDown(response.retryAfter)
            // The token, the signature or time, the address, or the keyword is wrong, or the bot is disabled.
            case 19001, 19007, 19021, 19022, 19024: .misconfigured(response.summary)
            // The body is malformed.
            case 9499: .refused(response.summary)
            default: nil
            }
        }
    }
}
