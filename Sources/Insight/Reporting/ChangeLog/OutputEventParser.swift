// Parses the daemon's own output events, in structured or binary mode (docs/events/subscribe.md), into changes for the
// history store. A change is a move to another rung (segment) of a ladder (segmentation), or a warning being raised or
// resolved.
import Feed
import History
import Intake
import Model
import Worker

final class OutputEventParser {
    private let document = Document()
    private let zone: ZoneTable

    init(_ zone: ZoneTable) { self.zone = zone }

    /// Returns the changes that an event describes and the batch that produced it, or nil if the record is not one of
    /// the daemon's events.
    func parse(_ record: RawRecord, _ headers: () -> [RecordHeader]) -> (changes: [Change], batch: UInt64)? {
        guard let event = EventEnvelope(record.value, document, headers: headers) else { return nil }
        // An event id has four parts that are separated by hyphens. The third part is the batch number.
        let (data, parts) = (event.data, event.id.split(separator: "-"))
        guard parts.count == 4, let batch = UInt64(parts[2]),
            let customer = data.member("customer_id").map({ [UInt8]($0.bytes) }),
            let at = data.time("decided_at")
        else { return nil }
        var change = Change(
            at: at, day: zone.day(of: at), customer: customer, kind: .rung, subject: "", from: nil, to: nil,
            cause: .merge, version: data.string("rules_version") ?? "")
        if event.kind == .merged, let rungs = data.member("rungs") {
            var departures: [Change] = []
            for rung in rungs.children {
                change.subject = String(decoding: rung.key, as: UTF8.self)
                change.from = String(decoding: rung.bytes, as: UTF8.self)
                departures.append(change)
            }
            return (departures, batch)
        }
        guard let rule = data.member("rule"), let kind = data.member("cause")?.string("kind") else { return nil }
        change.cause = Change.Cause.allCases.first { $0.name == kind } ?? .event
        change.isProspect = data.member("values")?.member("recency")?.isNumber != true
        if let warning = data.string("warning") {
            (change.kind, change.subject) = (event.kind == .warningResolved ? .resolved : .raised, warning)
        } else {
            // A pending downgrade has the same fields as a rung change, but the customer has not moved.
            guard event.kind == .rungChanged, let ladder = rule.string("ladder"), let to = data.string("to") else {
                return nil
            }
            (change.subject, change.from, change.to) = (ladder, data.string("from"), to)
        }
        return ([change], batch)
    }
}
