// Chooses the messages for one request to a marketing system, and reads the errors in its response.
import HTTPClient
import Intake
import Webhooks

/// All messages in a batch need the same operations: a profile update, an event, or both. So the nth update and the nth
/// event both belong to the nth message, and the index in a vendor's error identifies the message.
struct MarketingBatch {
    /// The JSON for a message's profile update and for its event.
    typealias Operations = (profile: String?, event: String?)

    private(set) var included: [Int] = []
    private(set) var profiles: [String] = []
    private(set) var events: [String] = []

    /// The space reserved for the JSON envelope around the operations, in bytes.
    private static let envelopeSize = 200

    /// Starts with the first message, then adds later messages that need the same operations until a limit is reached.
    init(
        _ messages: [Message], to destination: Destination, operationLimit: Int, byteLimit: Int,
        operations: (MarketingEvent) -> Operations
    ) {
        let document = Document()
        var size = MarketingBatch.envelopeSize
        for (index, message) in messages.enumerated() {
            guard let parsed = MarketingEvent(message, to: destination, document) else {
                // Skip a message that cannot be parsed. If it is the first one, it is included in an otherwise empty
                // request, so that the sender can record an outcome for it and continue.
                if index > 0 { continue }
                included = [0]
                return
            }
            let (profile, event) = operations(parsed)
            let needsSameOperations = (profile == nil) == profiles.isEmpty && (event == nil) == events.isEmpty
            guard index == 0 || needsSameOperations else { continue }
            let added = [profile, event].compactMap(\.self)
            size += added.reduce(0) { $0 + $1.utf8.count + 1 }
            guard index == 0 || size <= byteLimit && profiles.count + events.count + added.count <= operationLimit
            else { return }
            included.append(index)
            if let profile { profiles.append(profile) }
            if let event { events.append(event) }
        }
    }

    /// The request body for Customer.io and Segment. All profile updates come before the events.
    var body: [UInt8] { Array(#"{"batch":[\#((profiles + events).joined(separator: ","))]}"#.utf8) }
}

extension Destination {
    /// Returns the configured URL, or the vendor's default, without trailing slashes.
    func baseURL(default vendorURL: String) -> String {
        var base = url?.revealed() ?? vendorURL
        while base.hasSuffix("/") { base.removeLast() }
        return base
    }
}

extension WebPool.Response {
    /// Calls `read` with the root of the body. Returns nil if the body is not a JSON object.
    func readObject<Value>(_ read: (Node) -> Value?) -> Value? {
        let document = Document()
        return withExtendedLifetime(document) {
            body.withUnsafeBytes { bytes in document.read(bytes).flatMap { $0.isObject ? read($0) : nil } }
        }
    }
}

extension Node {
    /// Returns the entries of the `errors` array. An entry's `index` comes from the member named `indexName`, if
    /// present. Its `text` joins the string members named in `textNames`.
    func errors(indexName: StaticString, textNames: [StaticString]) -> [(index: Int?, text: String)] {
        guard let list = member("errors"), list.isArray else { return [] }
        return list.children.map { error in
            (error.member(indexName)?.integer, textNames.compactMap { error.string($0) }.joined(separator: ": "))
        }
    }
}
