// Extracts the parts of an rfmd event (docs/events.md) that the demo shows.
import Model

struct DemoEvent {
    enum Kind { case tier, lifecycle, raised, resolved, other }

    let kind: Kind
    /// The line to print, or nil for an uninteresting event such as the first rung of a new customer.
    let line: String?

    /// Parses `value`, which is a CloudEvent in structured mode.
    init(_ value: UnsafeRawBufferPointer) {
        func text(_ name: StaticString) -> String? { DemoEvent.text(name, in: value) }
        let customer = text("customer_id") ?? "?"
        let day = text("decided_at")?.prefix(10) ?? "?"
        let cause = text("event_id") == nil ? "caused by a timer" : "caused by an event"
        func change(_ ladder: String) -> String? {
            guard let from = text("from"), let to = text("to") else { return nil }
            return "\(day)  \(customer): \(ladder) \(from) -> \(to)  (\(cause))"
        }
        switch text("type") {
        case "rfm.tier.changed.v1": (kind, line) = (.tier, change("tier"))
        case "rfm.lifecycle.changed.v1": (kind, line) = (.lifecycle, change("lifecycle"))
        case "rfm.churn.warning.raised.v1":
            (kind, line) = (
                .raised,
                "\(day)  \(customer): warning \(text("warning") ?? "?"), \(text("severity") ?? "?")  (\(cause))"
            )
        case "rfm.churn.warning.resolved.v1":
            (kind, line) = (.resolved, "\(day)  \(customer): warning \(text("warning") ?? "?") resolved  (\(cause))")
        default: (kind, line) = (.other, nil)
        }
    }

    /// Returns the value of the first string member called `name`. Quotes inside a JSON string are always escaped, so
    /// the search pattern can match only at the start of a member. Escapes are not decoded, which keeps the output on
    /// one line.
    private static func text(_ name: StaticString, in value: UnsafeRawBufferPointer) -> String? {
        let pattern =
            [0x22] + UnsafeBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount) + Array("\":\"".utf8)
        guard value.count > pattern.count else { return nil }
        for index in 0..<(value.count - pattern.count) where value[index..<index + pattern.count].elementsEqual(pattern)
        {
            let start = index + pattern.count
            var end = start
            while end < value.count, value[end] != 0x22 { end += value[end] == 0x5C ? 2 : 1 }
            return String(decoding: value[start..<min(end, value.count)], as: UTF8.self)
        }
        return nil
    }
}
