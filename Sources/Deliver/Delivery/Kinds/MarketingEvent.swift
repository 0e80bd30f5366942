// Converts an event into the form that all marketing systems receive: an event name, flat event properties and flat
// profile properties.
import Codec
import Intake
import Model
import Webhooks

extension KindName {
    /// The allowed values of `id_is`, with the default first. The list is empty unless the kind is a marketing system.
    package var identifiers: [String] {
        switch self {
        case .klaviyo: ["external_id", "email", "phone_number"]
        case .customerio: ["id", "email", "cio_id"]
        case .segment: ["userId", "anonymousId"]
        case .braze: ["external_id", "email", "phone", "braze_id"]
        case .webhook, .customWebhook, .dingtalk, .wecom, .feishu, .slack, .postgres: []
        }
    }
}

struct MarketingEvent {
    let id: String
    /// The time of the decision, in ms.
    let time: Int64
    /// The event's type without its version, such as `rfm_tier_changed`.
    let name: String
    /// The JSON member that identifies the customer, such as `"external_id":"c7"`.
    let identity: String
    /// The event's properties as JSON members without braces, or nil if no event should be recorded.
    let properties: String?
    /// The profile's properties as JSON members without braces, or nil if the profile should not change.
    let profile: String?

    private typealias Property = (name: String, value: OutputEvent.Scalar)

    /// The members of an event's `data` that become properties under their own names.
    private static let copiedFields: Set = [
        "from", "to", "rank", "lost", "warning", "severity", "episode", "raised_at", "effective_at", "rules_version",
        "ladder", "rung", "test", "tag", "playbook", "arm", "trial", "phase", "favourite", "triggered_at", "expires_at",
    ]
    private static let scoreNames = Set(Score.allCases.map(\.name))

    init?(_ message: Message, to destination: Destination, _ document: Document) {
        guard let event = message.event(document), let customer = event.customer else { return nil }
        (id, time) = (message.id, event.time)
        name = event.type.split(separator: ".").dropLast().joined(separator: "_")
        // A test's id is not an address, so it uses the default identifier, unless the test has an address.
        let isCustomer = event.kind != .test && event["test"] != .bool(true)
        let identifier =
            (isCustomer || message.contact != nil ? destination.identifier : nil) ?? destination.kind.identifiers.first
            ?? "id"
        identity = Self.members([(identifier, .string(message.contact?.revealed() ?? customer))])
        let measures = Self.measures(of: event)
        properties = message.sendsEvent ? Self.members(Self.properties(of: event, measures)) : nil
        profile =
            message.updatesProfile && isCustomer
            ? Self.members(Self.profile(of: event, measures, tags: destination.tags)) : nil
    }

    /// Returns the RFM values and the scores. A sync, in which `rfmd deliver sync` sends every customer's profile,
    /// gives them the same names and types as every later event does.
    private static func measures(of event: OutputEvent) -> [Property] {
        event.fields.compactMap { field in
            // An event nests these fields under `values`, whereas a sync has them at the top level.
            let path = field.path.first == "values" ? Array(field.path.dropFirst()) : field.path
            if path == ["recency"] { return ("recency", number(field.value)) }
            guard path.count == 2 else { return nil }
            if path[0] == "orders" || path[0] == "spend" { return ("\(path[0])_\(path[1])", number(field.value)) }
            return path[0] == "scores" && scoreNames.contains(path[1]) ? (path[1], number(field.value)) : nil
        }
    }

    private static func properties(of event: OutputEvent, _ measures: [Property]) -> [Property] {
        var all: [Property] = [("event_id", .string(event.id))]
        if let cause = event.cause { all.append(("cause", .string(cause))) }
        for (path, value) in event.fields {
            if path.count == 1 && copiedFields.contains(path[0]) { all.append((path[0], value)) }
            if path == ["rule", "ladder"] { all.append(("ladder", value)) }
            if path.count == 2 && path[0] == "neighbours" { all.append(("rung_\(path[1])", value)) }
            if path.count == 2 && path[0] == "consents" { all.append(("consent_\(path[1])", value)) }
        }
        all += event.parameters.map { ("with_\($0.name)", .string($0.value)) }
        return (all + measures).filter { $0.value != .null }
    }

    /// Returns the profile's properties. Null values are kept, so that they clear an earlier value.
    private static func profile(of event: OutputEvent, _ measures: [Property], tags: [String]) -> [Property] {
        var rungs: [Property] = []
        if event.kind == .profile {
            rungs = event.fields.filter { $0.path.count == 2 && $0.path[0] == "rungs" }.map { ($0.path[1], $0.value) }
        } else if event.kind == .rungChanged, let ladder = event.ladder, let rung = event.to {
            rungs = [(ladder, .string(rung))]
        }
        var all: [Property] = rungs.map { (isReserved($0.name) ? "ladder_\($0.name)" : $0.name, $0.value) }
        if let tag = event.tag { all.append(("tag_\(tag)", .bool(event.kind == .tagEntered))) }
        if event.kind == .profile && !tags.isEmpty {
            let held = event.fields.filter { $0.path == ["tags"] }.map(\.value)
            all += tags.map { ("tag_\($0)", .bool(held.contains(.string($0)))) }
        }
        all += measures
        all.append(("updated_at", .string(CivilTime.text(event.time))))
        return all.map { ("rfm_\($0.name)", $0.value) }
    }

    /// Returns whether the name of a ladder (segmentation) could collide with another profile property.
    private static func isReserved(_ name: String) -> Bool {
        let parts = name.split(separator: "_")
        let isWindow = parts.count == 2 && ["orders", "spend"].contains(parts[0]) && parts[1].first?.isNumber == true
        return isWindow || scoreNames.contains(name) || name == "recency" || name == "updated_at"
    }

    /// Turns an amount, which rfmd writes as a string, into a number with the same digits. Any other string becomes
    /// null.
    private static func number(_ value: OutputEvent.Scalar) -> OutputEvent.Scalar {
        guard case .string(let text) = value else { return value }
        let parts = text.utf8.dropFirst(text.hasPrefix("-") ? 1 : 0).split(
            separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let hasOnlyDigits = parts.allSatisfy { !$0.isEmpty && $0.allSatisfy { (0x30...0x39).contains($0) } }
        let hasLeadingZero = parts[0].count > 1 && parts[0].first == 0x30
        return parts.count <= 2 && hasOnlyDigits && !hasLeadingZero ? .number(text) : .null
    }

    private static func members(_ properties: [Property]) -> String {
        ByteBuffer.text { buffer in
            for (index, property) in properties.enumerated() {
                if index > 0 { buffer.append(UInt8(ascii: ",")) }
                buffer.appendJSON(property.name)
                buffer.append(UInt8(ascii: ":"))
                property.value.appendJSON(to: buffer)
            }
        }
    }
}
