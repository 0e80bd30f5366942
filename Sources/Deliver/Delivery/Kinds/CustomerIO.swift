// The `customerio` destination kind: batches of identify and event operations for Customer.io's Track API, version 2.
import Codec
import HTTPClient
import Model
import Webhooks

package enum CustomerIO: EventKind {
    package static let traits = KindTraits(
        batchSize: 500, rate: 10, concurrency: 4, deduplicatesEvents: true, keepsProfiles: true)

    package static func request(
        for messages: [Message], to destination: Destination, now: Int64
    ) -> (request: WebPool.Request, included: [Int]) {
        let batch = MarketingBatch(messages, to: destination, operationLimit: .max, byteLimit: 500_000) { event in
            let person = #""type":"person","identifiers":{\#(event.identity)}"#
            let identify = event.profile.map { #"{\#(person),"action":"identify","attributes":{\#($0)}}"# }
            let track = event.properties.map {
                """
                {\(person),"action":"event","id":"\(ulid(of: event))","name":\(event.name.quotedJSON),\
                "timestamp":\(event.time / 1_000),"attributes":{\($0)}}
                """
            }
            return (identify, track)
        }
        let credentials = "\(destination.siteID?.revealed() ?? ""):\(destination.key?.revealed() ?? "")"
        let headers = [
            ("Content-Type", "application/json"), ("Authorization", "Basic \(Base64.encode(Array(credentials.utf8)))"),
        ]
        let url = destination.baseURL(default: "https://track.customer.io") + "/api/v2/batch"
        return (WebPool.Request(url: url, headers: headers, body: batch.body), batch.included)
    }

    /// Returns a ULID for the event, because Customer.io deduplicates an event only if its id is a ULID. The result
    /// encodes the event's time and 80 bits of the event id's hash.
    private static func ulid(of event: MarketingEvent) -> String {
        let digest = Digest(of: Array(event.id.utf8))
        let bits = UInt128(clamping: event.time) << 80 | UInt128(digest.high) << 16 | UInt128(digest.low >> 48)
        let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ")
        return String(stride(from: 125, through: 0, by: -5).map { (shift: Int) in alphabet[Int((bits >> shift) & 31)] })
    }

    package static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        if let verdict = Verdict(status: response) { return verdict }
        let errors =
            response.readObject { $0.errors(indexName: "batch_index", textNames: ["reason", "field", "message"]) } ?? []
        if errors.isEmpty { return response.status == 207 ? .unknown(response.summary) : .done() }
        var refused: [Int: String] = [:]
        for (index, text) in errors {
            // If an error does not identify an operation, reject the whole request. The sender then halves the batch to
            // find the cause, which is safe because duplicates are dropped.
            guard let index, (0..<2 * count).contains(index) else { return .rejected(response.summary) }
            // The events follow the profile updates, in the same order.
            if refused[index % count] == nil { refused[index % count] = text.isEmpty ? response.summary : text }
        }
        return .done(refused: refused)
    }
}
