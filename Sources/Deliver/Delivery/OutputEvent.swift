// Parses one of rfmd's own CloudEvents in structured mode (docs/events/subscribe.md), for use by filters and
// destination kinds. A ladder is a segmentation of the customers, and a rung is one of its segments.
import Codec
import Feed
import Intake
import Model
import Worker

package struct OutputEvent: Sendable {
    package enum Scalar: Sendable, Equatable {
        case null
        case bool(Bool)
        /// A number exactly as written in the JSON.
        case number(String)
        case string(String)

        var json: String { ByteBuffer.text { appendJSON(to: $0) } }

        func appendJSON(to buffer: ByteBuffer) {
            if case .string(let text) = self { buffer.appendJSON(text) } else { buffer.append(text: unquoted) }
        }

        var unquoted: String {
            switch self {
            case .null: "null"
            case .bool(let value): String(value)
            case .number(let text), .string(let text): text
            }
        }
    }

    /// What the sender needs to know about an action or its withdrawal. An action is a request from a playbook (an
    /// automated campaign) to contact a customer.
    struct Action: Sendable {
        var route: ActionPolicy.Route
        /// The destination and consent under the rules that made the action. Only editable rules state them.
        var stated: (destination: String?, consent: String?)?
        /// The id that an action and its withdrawal share.
        var trial: String
        /// The playbook's phase and the time at which the action expires, or nil for a withdrawal.
        var due: (phase: String, expiresAt: Int64)?
        /// Whether the action is withdrawn because the customer was erased.
        var isErased = false
    }

    package let id: String
    package let type: String
    package let kind: EventType
    /// The time of the decision, in ms.
    package let time: Int64
    /// The customer's id. It is nil for an alert, which is about the whole customer base.
    package let customer: String?
    package let ladder: String?
    package let from: String?
    package let to: String?
    package let warning: String?
    package let tag: String?
    private(set) var action: Action?
    /// The consents that the customer had granted or refused at the time of the event.
    package let consents: [String: Bool]
    /// What caused the event: `event`, `deadline` (a timer), `version` (new rules) or `merge`.
    package let cause: String?
    /// Every scalar in `data` with its path, such as `["values", "spend", "90d"]`, in document order. The elements of
    /// an array all have the array's path. `distance` and `prevention` are left out.
    package private(set) var fields: [(path: [String], value: Scalar)] = []

    /// Returns nil if the JSON is not a deliverable event. Passing false for `readsFields` is faster, but leaves
    /// `fields` empty.
    package init?(_ json: UnsafeRawBufferPointer, _ document: Document, readsFields: Bool = true) {
        guard let event = EventEnvelope(json, document), let time = event.root.time("time"),
            ![.trialEntered, .trialSkipped, .feedback].contains(event.kind),
            // The id goes into a header and is signed, so it must not contain dots or control characters.
            !event.id.isEmpty, event.id.utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: ".") })
        else { return nil }
        let (data, kind) = (event.data, event.kind)
        (id, type, self.kind, self.time) = (event.id, event.type, kind, time)
        (customer, cause) = (data.string("customer_id"), data.member("cause")?.string("kind"))
        let hasRungs = [.rungChanged, .downgradePending, .downgradeWithdrawn].contains(kind)
        ladder = hasRungs ? data.string("ladder") ?? data.member("rule")?.string("ladder") : nil
        (from, to) = hasRungs ? (data.string("from"), data.string("to")) : (nil, nil)
        warning = kind == .warningRaised || kind == .warningResolved ? data.string("warning") : nil
        tag = kind == .tagEntered || kind == .tagLeft ? data.string("tag") : nil
        consents = data.consents
        if customer == nil && kind != .alertRaised && kind != .alertResolved { return nil }
        if kind == .actionDue || kind == .actionWithdrawn {
            guard let playbook = data.string("playbook"), let arm = data.string("arm"), let trial = data.string("trial")
            else { return nil }
            action = Action(route: .init(playbook: playbook, arm: arm), trial: trial)
            action?.isErased = kind == .actionWithdrawn && data.string("reason") == "erased"
        }
        if kind == .actionDue {
            guard let phase = data.string("phase"), let end = data.time("expires_at") else { return nil }
            action?.due = (phase, end)
            action?.stated = data.member("route").map { ($0.string("to"), $0.string("consent")) }
        }
        if readsFields { addFields(of: data, path: []) }
    }

    /// Returns a record's event, and its body in structured mode.
    static func read(_ record: RawRecord, headers: (RawRecord) -> [RecordHeader], _ document: Document) -> (
        event: OutputEvent, body: [UInt8]
    )? {
        guard let value = record.value else { return nil }
        if let event = OutputEvent(value, document, readsFields: false) { return (event, Array(value)) }
        let body = EventEnvelope.structured(data: value, headers: headers(record))
        return body.withUnsafeBytes { OutputEvent($0, document, readsFields: false) }.map { ($0, body) }
    }

    /// Returns the time of a queued event, in ms.
    static func time(of body: [UInt8], _ document: Document) -> Int64? {
        body.withUnsafeBytes { OutputEvent($0, document, readsFields: false)?.time }
    }

    /// Whether the event ends a warning, pending downgrade, tag or action because two ids were merged. Such an event
    /// may refer to the id that was merged away, but nothing in the event indicates this.
    var mayCloseFormerID: Bool {
        cause == "merge" && [.warningResolved, .downgradeWithdrawn, .tagLeft, .actionWithdrawn].contains(kind)
    }

    private mutating func addFields(of node: Node, path: [String]) {
        guard node.isContainer else {
            let text = String(decoding: node.bytes, as: UTF8.self)
            let value: Scalar =
                node.isNull
                ? .null : node.isString ? .string(text) : node.isNumber ? .number(text) : .bool(text == "true")
            return fields.append((path, value))
        }
        for child in node.children {
            let name = node.isArray ? [] : [String(decoding: child.key, as: UTF8.self)]
            if path.isEmpty && child.isContainer && (name == ["distance"] || name == ["prevention"]) { continue }
            addFields(of: child, path: path + name)
        }
    }

    /// The members of an action's `with` object.
    var parameters: [(name: String, value: String)] {
        fields.compactMap { field in
            guard field.path.count == 2, field.path[0] == "with", case .string(let text) = field.value else {
                return nil
            }
            return (field.path[1], text)
        }
    }

    /// Returns the first field with this path.
    package subscript(path: String...) -> Scalar? { fields.first { $0.path == path }?.value }
}

extension Node {
    /// The grants and refusals in the `consents` member, by name.
    var consents: [String: Bool] {
        guard let consents = member("consents"), consents.isObject else { return [:] }
        var answers: [String: Bool] = [:]
        for child in consents.children where !child.isNull && !child.isContainer {
            answers[String(decoding: child.key, as: UTF8.self)] = Bool(String(decoding: child.bytes, as: UTF8.self))
        }
        return answers
    }
}
