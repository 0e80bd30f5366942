// A `webhook` with a `body`, which calls an API such as that of a mail or SMS service. Each request may be a message to
// a customer, so none is repeated after an unknown outcome.
import HTTPClient
import Intake
import Model
import Webhooks

package enum CustomWebhook: EventKind {
    package static let traits = KindTraits(concurrency: 4, deduplicatesEvents: false, messagesCustomers: true)

    /// A queue has these only from the time before its destination had a body.
    private static let foreignTypes: Set<EventType> = [
        .actionWithdrawn, .profile, .alertRaised, .alertResolved, .merged, .erased,
    ]

    package static func request(
        for messages: [Message], to destination: Destination, now: Int64
    ) -> (request: WebPool.Request, included: [Int]) {
        let message = messages[0]
        let json = message.event(Document()).flatMap { event in
            destination.body?.json { value(of: $0, in: event, message) ?? sampleValue(of: $0, in: event) }
        }
        return (Webhook.request(with: Array((json ?? "{}").utf8), id: message.id, to: destination, now: now), [0])
    }

    /// An arbitrary API can fail or redirect after it has sent the message, and its proxy can answer 503 then.
    package static func verdict(on response: WebPool.Response, count: Int, now: Int64) -> Verdict {
        let mayHaveActed = response.status >= 500 || [302, 303].contains(response.status)
        return mayHaveActed ? .unknown(response.summary) : Verdict(status: response) ?? .done()
    }

    /// Sets aside the messages that cannot fill the body, so that nobody reads "Your code: " without a code.
    static func screen(_ messages: [DeliveryQueue.Claimed], for body: BodyTemplate, report: (DeliveryEvent) -> Void)
        -> ContactResolver.Resolution
    {
        let (document, required) = (Document(), body.requiredFields)
        var result = ContactResolver.Resolution()
        for (claim, message) in messages {
            guard message.sendsEvent, let event = message.event(document), !foreignTypes.contains(event.kind) else {
                result.outcomes.append((claim, .skipped))
                continue
            }
            if let missing = required.first(where: { value(of: $0, in: event, message) == nil }) {
                let reason = "the body needs '\(missing.name)', which this message lacks"
                result.outcomes.append((claim, .refused(reason, cause: missing.contact == nil ? .refused : .noAddress)))
                report(.setAside(reason: reason))
            } else {
                result.ready.append((claim, message))
            }
        }
        return result
    }

    /// Returns nil if the value is missing, null or empty.
    private static func value(of field: BodyTemplate.Field, in event: OutputEvent, _ message: Message)
        -> OutputEvent.Scalar?
    {
        let value: OutputEvent.Scalar? =
            switch (field.name, field.contact) {
            case ("id", _): .string(event.id)
            case ("type", _): .string(event.type)
            case ("time", _): .string(CivilTime.text(event.time))
            case ("ladder", _): event.ladder.map { .string($0) }
            case (_, let name?): message.contacts[name].map { .string($0.revealed()) }
            default: event.fields.first { $0.path == field.path }?.value
            }
        return value == .null || value == .string("") ? nil : value
    }

    /// Returns the names of the fields that get a stand-in in this sample, sorted.
    static func standIns(in sample: Message, for body: BodyTemplate) -> [String] {
        guard let event = sample.event(Document()) else { return [] }
        return Set(body.requiredFields.filter { value(of: $0, in: event, sample) == nil }.map(\.name)).sorted()
    }

    /// Returns a stand-in for a required field that a sample lacks. It has the real type, which the API may check.
    private static func sampleValue(of field: BodyTemplate.Field, in event: OutputEvent) -> OutputEvent.Scalar? {
        guard field.fallback == nil, event["test"] == .bool(true) else { return nil }
        if field.path.starts(with: ["values", "spend"]) { return .string("1") }
        return switch field.path[0] {
        case "scores", "rank", "values": .number("1")
        case "lost", "consents": .bool(true)
        default: .string("test")
        }
    }
}
