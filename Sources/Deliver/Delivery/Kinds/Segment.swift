// The `segment` destination kind: batches of identify and track calls for Segment's HTTP API, which RudderStack and
// Dittofeed also implement.
import Codec
import HTTPClient
import Model
import Webhooks

package enum Segment: EventKind {
    /// A message needs at most two calls, so this batch size and rate stay within 1,000 calls a second.
    package static let traits = KindTraits(
        batchSize: 250, rate: 2, concurrency: 2, deduplicatesEvents: true, keepsProfiles: true)

    package static func request(
        for messages: [Message], to destination: Destination, now: Int64
    ) -> (request: WebPool.Request, included: [Int]) {
        // Segment drops a repeated id across all sources. The name is hashed, because an id has at most 100 characters.
        let suffix = destination.sharesKind ? "-" + String(Digest(of: Array(destination.name.utf8)).low, radix: 16) : ""
        let batch = MarketingBatch(messages, to: destination, operationLimit: 2_500, byteLimit: 500_000) { event in
            // With `active: false`, a call does not count as a visit by the customer.
            let common = #"\#(event.identity),"timestamp":"\#(CivilTime.text(event.time))","context":{"active":false}"#
            let id = event.id + suffix
            // The two calls need different ids, or the second would be dropped as a duplicate.
            let identify = event.profile.map {
                #"{"type":"identify","messageId":\#((id + "-profile").quotedJSON),\#(common),"traits":{\#($0)}}"#
            }
            let track = event.properties.map {
                """
                {"type":"track","messageId":\(id.quotedJSON),\(common),"event":\(event.name.quotedJSON),\
                "properties":{\($0)}}
                """
            }
            return (identify, track)
        }
        // Dittofeed's write key is a complete header value, and its batch path differs from Segment's.
        let (key, base) = (destination.key?.revealed() ?? "", destination.baseURL(default: "https://api.segment.io"))
        let authorization = key.hasPrefix("Basic ") ? key : "Basic \(Base64.encode(Array("\(key):".utf8)))"
        let url = base.hasSuffix("/batch") ? base : base + (base.hasSuffix("/v1") ? "/batch" : "/v1/batch")
        let headers = [("Content-Type", "application/json"), ("Authorization", authorization)]
        return (WebPool.Request(url: url, headers: headers, body: batch.body), batch.included)
    }

    package static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        // A wrong write key is a configuration error rather than a bad message, even though the status is 400.
        if response.status == 400 && response.summary.lowercased().contains("write key") {
            return .misconfigured(response.summary)
        }
        return Verdict(status: response) ?? .done()
    }
}
