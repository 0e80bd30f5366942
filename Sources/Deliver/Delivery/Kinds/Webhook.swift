// The `webhook` destination kind: one CloudEvent per request, signed according to Standard Webhooks 1.0.0.
import Codec
import HTTPClient
import Webhooks

package enum Webhook: EventKind {
    package static let traits = KindTraits(concurrency: 16, deduplicatesEvents: true)

    package static func request(
        for messages: [Message], to destination: Destination, now: Int64
    ) -> (request: WebPool.Request, included: [Int]) {
        let (message, seconds) = (messages[0], String(now / 1_000))
        let body = body(of: message, to: destination)
        let prefix = Array("\(message.id).\(seconds).".utf8)
        let signatures = destination.secrets.compactMap(Signing.standardKey).map {
            "v1,\(Base64.encode(Signing.hmacSHA256(key: $0, prefix, body)))"
        }
        var headers = [
            ("Content-Type", "application/json"), ("webhook-id", message.id), ("webhook-timestamp", seconds),
        ]
        if !signatures.isEmpty { headers.append(("webhook-signature", signatures.joined(separator: " "))) }
        return (WebPool.Request(url: destination.url?.revealed() ?? "", headers: headers, body: body), [0])
    }

    /// Returns the event's JSON. If a contact such as an email address was looked up, it is inserted as the first
    /// member of `data`.
    private static func body(of message: Message, to destination: Destination) -> [UInt8] {
        // Quotes inside a string are escaped, so the first match is the member's name.
        guard let contact = message.contact, let attribute = message.contactAttribute ?? destination.contact?.attribute,
            let name = message.body.firstRange(of: #""data":"#.utf8),
            let brace = message.body[name.upperBound...].firstIndex(of: UInt8(ascii: "{"))
        else { return message.body }
        var body = message.body
        let member = #""contacts":{\#(attribute.quotedJSON):\#(contact.revealed().quotedJSON)},"#
        body.insert(contentsOf: member.utf8, at: brace + 1)
        return body
    }

    package static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        Verdict(status: response) ?? .done()
    }
}
