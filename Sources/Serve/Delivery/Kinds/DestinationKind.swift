// What a kind of destination must provide: two pure functions, from messages to a request and from a response to a verdict.
import HTTPClient
import Intake

/// One event on its way to one destination.
package struct Message: Sendable {
    /// The position in the destination's queue.
    package var number: Int64
    /// The event's id, which is the same at every attempt.
    package var id: String
    /// The CloudEvent in structured mode.
    package var body: [UInt8]
    /// Whether a marketing system is to record the event, which may start a flow there.
    package var sendsEvent = true
    /// Whether a marketing system is to set the customer's profile properties from it.
    package var updatesProfile = false
    /// The customer's contact, once the sender has looked it up. It is never stored.
    package var contact: Secret?

    package init(number: Int64, id: String, body: [UInt8]) { (self.number, self.id, self.body) = (number, id, body) }

    /// Parses the body. Only events that can be parsed are ever queued.
    package func event(_ document: Document) -> OutputEvent? { body.withUnsafeBytes { OutputEvent($0, document) } }
}

/// What a receiver's response means.
package enum Verdict: Sendable, Equatable {
    /// The request was accepted, apart from the `refused` messages. Their keys are indices into the request's
    /// `included`.
    case done(refused: [Int: String] = [:])
    /// The receiver asks for a pause, of this many ms if it says so.
    case slowDown(Int64?)
    /// The receiver did not accept the request, and may accept it later.
    case unavailable(String)
    /// It is unknown whether the receiver accepted the request.
    case unknown(String)
    /// No request will succeed until somebody changes the URL, a key or the receiver's settings.
    case misconfigured(String)
    /// The receiver asks never to be called again.
    case gone(String)
    /// The receiver will never accept this request.
    case refused(String)
}

package struct KindTraits: Sendable {
    /// The most messages in one request.
    package var batchSize = 1
    /// The receiver's limit in requests per second, if it has one.
    package var rate: Double?
    /// The default number of requests in flight.
    package var concurrency = 1
    /// Whether the receiver deduplicates events. If not, an event is sent at most once.
    package var deduplicatesEvents: Bool
    /// Whether the receiver keeps profile properties, which later events must then update.
    package var keepsProfiles = false
}

package protocol DestinationKind: Sendable {
    static var traits: KindTraits { get }
    /// `count` is the number of messages that the request included.
    static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict
}

/// A kind of destination that receives every event individually, not as a summary.
package protocol EventKind: DestinationKind {
    /// Builds a request for the first message and for any others that fit, and returns their indices. The messages belong
    /// to different customers. `now` is in ms since 1970.
    static func request(
        for messages: [Message], to destination: Destination, now: Int64
    ) -> (request: WebPool.Request, included: [Int])
}

/// A kind of destination that people read, and that therefore gets summaries.
package protocol ChatKind: DestinationKind {
    static func request(for digest: ChatDigest, to destination: Destination, now: Int64) -> WebPool.Request
}

/// The value of `kind` in the configuration. To add a kind, write its file and add a case here.
package enum KindName: String, Sendable, CaseIterable {
    case webhook, dingtalk, wecom, feishu, slack, klaviyo, customerio, segment, braze

    package var implementation: any DestinationKind.Type {
        switch self {
        case .webhook: Webhook.self
        case .dingtalk: DingTalk.self
        case .wecom: WeCom.self
        case .feishu: Feishu.self
        case .slack: Slack.self
        case .klaviyo: Klaviyo.self
        case .customerio: CustomerIO.self
        case .segment: Segment.self
        case .braze: Braze.self
        }
    }

    package var isChat: Bool { implementation is any ChatKind.Type }
    package var isMarketing: Bool { implementation.traits.keepsProfiles }
}

extension Verdict {
    /// Returns what a status means for every receiver, or nil for 2xx, whose body each kind judges.
    init?(status response: WebPool.Response) {
        let text = response.summary
        switch response.status {
        case 200..<300: return nil
        case 429: self = .slowDown(response.retryAfter)
        case 410: self = .gone(text)
        case 300..<400, 401, 403, 404, 405, 407: self = .misconfigured(text)
        case 408, 425, 500, 503: self = response.retryAfter.map { .slowDown($0) } ?? .unavailable(text)
        // A gateway uses the other 5xx codes when it has lost the receiver's response.
        case 501...: self = .unknown(text)
        default: self = .refused(text)
        }
    }
}

extension WebPool.Response {
    /// The status and the start of the body. It may contain secrets, which the sender removes.
    var summary: String {
        "HTTP \(status)" + (body.isEmpty ? "" : ": \(String(decoding: body.prefix(4_096), as: UTF8.self))")
    }
}
