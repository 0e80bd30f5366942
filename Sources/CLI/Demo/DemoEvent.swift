// Extracts the parts of an output event (docs/events/subscribe.md) that `rfmd demo` prints.
import Model

struct DemoEvent {
    enum Kind { case tier, lifecycle, raised, resolved, pending, withdrawn, other }

    let kind: Kind
    /// The line to print, or nil for an uninteresting event such as a new customer's first tier.
    let line: String?
    /// Whether the line shows a churn risk. Only warnings include the risk, and only after rfmd has fitted its churn
    /// model.
    private(set) var hasRisk = false

    /// Parses `value`, which is a CloudEvent in structured mode.
    init(_ value: UnsafeRawBufferPointer) {
        func text(_ name: String) -> String? { DemoEvent.text(name, in: value) }
        let customer = text("customer_id") ?? "?"
        let day = text("decided_at")?.prefix(10) ?? "?"
        let cause =
            "caused by " + (text("event_id") != nil ? "an event" : text("version") != nil ? "a new fit" : "a timer")
        func change(_ ladder: String) -> String? {
            guard let from = text("from"), let to = text("to") else { return nil }
            return "\(day)  \(customer): \(ladder) \(from) -> \(to)  (\(cause))"
        }
        switch text("type") {
        case EventType.name(ofLadder: "tier"): (kind, line) = (.tier, change("tier"))
        case EventType.name(ofLadder: "lifecycle"): (kind, line) = (.lifecycle, change("lifecycle"))
        case EventType.warningRaised.rawValue:
            let risk = DemoEvent.number("churn_risk", in: value).map { ", risk \(Int(($0 * 100).rounded())) %" } ?? ""
            hasRisk = !risk.isEmpty
            (kind, line) = (
                .raised,
                "\(day)  \(customer): warning \(text("warning") ?? "?"), \(text("severity") ?? "?")\(risk)  (\(cause))"
            )
        case EventType.warningResolved.rawValue:
            (kind, line) = (.resolved, "\(day)  \(customer): warning \(text("warning") ?? "?") resolved  (\(cause))")
        case EventType.downgradePending.rawValue:
            let move = "\(text("from") ?? "?") -> \(text("to") ?? "?")"
            let date = text("effective_at")?.prefix(10) ?? "?"
            (kind, line) = (.pending, "\(day)  \(customer): \(move) is due on \(date)  (\(cause))")
        case EventType.downgradeWithdrawn.rawValue:
            (kind, line) = (.withdrawn, "\(day)  \(customer): the downgrade is withdrawn  (\(cause))")
        default: (kind, line) = (.other, nil)
        }
    }

    /// Returns the value of the first string member called `name`. Escapes are not decoded, which keeps the output on
    /// one line.
    private static func text(_ name: String, in value: UnsafeRawBufferPointer) -> String? {
        guard let start = end(of: "\"\(name)\":\"", in: value) else { return nil }
        var end = start
        while end < value.count, value[end] != 0x22 { end += value[end] == 0x5C ? 2 : 1 }
        return String(decoding: value[start..<min(end, value.count)], as: UTF8.self)
    }

    /// Returns the numeric value of the first member called `name`. That member must not be the last in its object.
    private static func number(_ name: String, in value: UnsafeRawBufferPointer) -> Double? {
        guard let start = end(of: "\"\(name)\":", in: value) else { return nil }
        return Double(String(decoding: value[start...].prefix { $0 != 0x2C }, as: UTF8.self))
    }

    /// Returns the index after the first occurrence of `key`. Quotes inside a JSON string are always escaped, so a
    /// quoted name with its colon can match only at the start of a member.
    private static func end(of key: String, in value: UnsafeRawBufferPointer) -> Int? {
        let pattern = Array(key.utf8)
        guard value.count > pattern.count else { return nil }
        return (pattern.count..<value.count).first { value[$0 - pattern.count..<$0].elementsEqual(pattern) }
    }
}
