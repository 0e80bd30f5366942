// The `dingtalk` destination kind: digests (summaries of events) for a DingTalk group's custom robot.
import Codec
import HTTPClient
import Model
import Webhooks

enum DingTalk: ChatKind {
    static let traits = KindTraits(rate: 20.0 / 60, deduplicatesEvents: false)

    static func request(for digest: ChatDigest, to destination: Destination, now: Int64) -> WebPool.Request {
        var url = String((destination.url?.revealed() ?? "").prefix { $0 != "#" })
        if let secret = destination.secrets.first?.revealed() {
            let hash = Signing.hmacSHA256(key: Array(secret.utf8), Array("\(now)\n\(secret)".utf8))
            let sign = Base64.encode(hash).percentEncoded
            if url.last != "?" && url.last != "&" { url += url.contains("?") ? "&" : "?" }
            url += "timestamp=\(now)&sign=\(sign)"
        }
        return post(#"{"msgtype":"text","text":{"content":\#(quotedWithin20KB(digest, for: destination))}}"#, to: url)
    }

    static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        verdict(on: response, member: "errcode") { code in
            switch code {
            case -1: .unavailable(response.summary)
            // DingTalk blocks a robot for ten minutes after it exceeds the rate limit.
            case 410100, 130101, 660026, 90030: .slowDown(max(600_000, response.retryAfter ?? 0))
            // The signature, time, keyword or address is wrong, or the token, group or robot is gone.
            case 310000, 300001, 300005, 400013, 400101, 400102, 400106: .misconfigured(response.summary)
            // The content is not allowed, or too long.
            case 430101...430104, 460101: .refused(response.summary)
            default: nil
            }
        }
    }
}
