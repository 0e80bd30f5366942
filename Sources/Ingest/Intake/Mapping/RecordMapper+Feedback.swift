// Maps feedback, which is what a marketing system reports about one customer and one campaign.
import Codec
import Model

extension RecordMapper {
    /// Writes a feedback event, such as a reaction to a message. An unsubscribe requires only a customer: an unusable
    /// event id is replaced by a derived one, and an unusable time is left out for the shard to fill in.
    func writeFeedback(_ rule: MappingRule, _ index: Int, of count: Int) throws(Rejection) -> SkipReason? {
        if mapping.readsOnlyUnsubscribes && (try? fields.feedback(rule))?.kind != .unsubscribed { return .skipRule }
        if hasConsents && isUnsubscribeByAddress(rule) { return .anonymousCustomer }
        guard let customer = try customer(rule, nil) else { return .anonymousCustomer }
        let feedback = try fields.feedback(rule)
        let isUnsubscribe = feedback.kind == .unsubscribed
        let occurredAt: Int64? =
            if isUnsubscribe { try? fields.time(rule, .occurredAt) } else { try fields.time(rule, .occurredAt) }
        if occurredAt == nil && !isUnsubscribe { throw fields.missing(rule, .occurredAt) }
        let start = json.count
        json.append(contentsOf: "{\"type\":\"feedback\",\"event_id\":")
        do throws(Rejection) { try writeEventID(rule, nil, nil, index, of: count) } catch {
            guard isUnsubscribe else { throw error }
            try writeEventID(MappingRule(SourceMapping.Event(kind: .feedback)), nil, nil, index, of: count)
        }
        let isAnonymous = writeCustomer(customer, rule)
        if let occurredAt {
            json.append(contentsOf: ",\"occurred_at\":")
            json.appendTimestamp(occurredAt)
        }
        feedback.append(to: json)
        json.append(UInt8(ascii: "}"))
        var event = Event(.feedback, index: index, isBackfill: isBackfill)
        event.isAnonymous = isAnonymous
        // The address may be that of a stranger in a customer's browser, which the router finds out.
        if isUnsubscribe && self.isAnonymous(customer, by: rule.anonymousCall, rule) && givesAddress(rule) {
            event.call = .own
        }
        event.time = isUnsubscribe ? nil : occurredAt
        pendingEvents.append(
            PendingEvent(event: event, customer: customer, json: start..<json.count, item: fields.item))
        return nil
    }
}
