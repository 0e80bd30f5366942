// Finds the refusals of consent that a record's events do not carry: those in a rejected or skipped record, in an unpaid
// order, or in an order that stays with another customer. docs/development/formats/intake.md shows how they are written.
import Codec
import Model

extension RecordMapper {
    /// Fills `refusals`, and gives the events the addresses in their record.
    func findRefusals() {
        guard let portraits, let root = view.root else { return }
        // The caller rejects a record whose time is too far in the future.
        let isAccepted = !events.isEmpty && !events.contains { $0.occurredAt > view.record.latestEventTime }
        var found: [(event: Event, customer: Range<Int>, json: Range<Int>)] = []
        refusalBytes.removeAll()
        for (index, item) in items(of: root).enumerated() {
            fields.item = item
            let position = isAccepted ? events.firstIndex { $0.index == index } : nil
            let carrier = position.flatMap { pendingEvents[$0].portraitRule }
            guard let rule = carrier ?? ruleForRefusals, ![.skip, .erase, .merge].contains(rule.kind) else { continue }
            let isUnsubscribe = rule.kind == .feedback && (try? fields.feedback(rule))?.kind == .unsubscribed
            let consents = rule.kind == .feedback ? [] : portraits.refusedConsents(rule)
            // A later unsubscribe may name only the address, so the router must learn it even if it is not declared.
            if let position, carrier != nil, mapping.identity != nil, rule.kind != .click, !events[position].isAnonymous
            {
                events[position].addresses = addresses(in: rule.portrait.addresses, rule)
            }
            guard isUnsubscribe || !consents.isEmpty, !matches(anyOf: mapping.testConditions) else { continue }
            let addresses = addresses(in: rule.also + rule.portrait.addresses, rule)
            if let position, isUnsubscribe || carrier?.portrait.attributes.isEmpty == false {
                events[position].addresses = addresses
                continue
            }
            var named = (try? fields.identifier(rule, .customerID)).map { Array(fields.bytes($0)) }
            if isStranger(with: addresses, rule) { named = nil }
            guard let customer = named ?? addresses.first, customer.count <= Limits.customerIDBytes else { continue }
            var event = Event(isUnsubscribe ? .feedback : .order, index: index, isBackfill: isBackfill)
            event.time = (try? fields.time(rule, .occurredAt)).flatMap { $0 <= view.record.latestEventTime ? $0 : nil }
            event.addresses = addresses
            let start = refusalBytes.count
            refusalBytes.append(contentsOf: customer)
            let middle = refusalBytes.count
            writeRefusal(of: consents, by: customer, at: event.time)
            found.append((event, start..<middle, middle..<refusalBytes.count))
        }
        refusals = found.map {
            var event = $0.event
            event.customer = UnsafeRawBufferPointer(rebasing: refusalBytes.bytes[$0.customer])
            return event.replacingJSON(UnsafeRawBufferPointer(rebasing: refusalBytes.bytes[$0.json]))
        }
    }

    /// Returns true for an unsubscribe that has an address but no customer id. `findRefusals` passes it on, and the
    /// router finds the person, so it needs no dead letter.
    func isUnsubscribeByAddress(_ rule: MappingRule) -> Bool {
        mapping.identity != nil && (try? fields.identifier(rule, .customerID)) == nil
            && (try? fields.feedback(rule))?.kind == .unsubscribed
            && givesAddress(rule)
    }

    func givesAddress(_ rule: MappingRule) -> Bool { !addresses(in: rule.portrait.addresses, rule).isEmpty }

    private func addresses(in sources: [SourceMapping.Source], _ rule: MappingRule) -> [[UInt8]] {
        fields.customerIDs(sources, rule).compactMap(\.plainAddress)
    }

    private static let callType = ["/type"].compactMap { try? RecordPath($0) }

    /// The current item's rule. A tracker's call that is no event has the same traits as a click, so it gets that rule.
    private var ruleForRefusals: MappingRule? {
        let rule = matchingRule
        guard rule == nil || rule?.kind == .skip, mapping.direct?.listsProducts != false,
            let type = fields.scalar(Self.callType), type.bytes.isCallWithTraits
        else { return rule }
        return rules.last { $0.kind == .click }
    }

    /// Writes an unsubscribe if `consents` is empty. Otherwise it writes an unpaid order without ids, which a shard
    /// skips except for its refusals, so that no customer is created.
    private func writeRefusal(of consents: [String], by customer: [UInt8], at time: Int64?) {
        let attributes = consents.map { "\"\($0)\":false" }.joined(separator: ",")
        refusalBytes.append(
            text: consents.isEmpty
                ? #"{"type":"feedback","feedback":"unsubscribed""#
                : #"{"type":"order","status":"pending","attributes":{\#(attributes)}"#)
        refusalBytes.append(contentsOf: ",\"customer_id\":")
        customer.withUnsafeBytes(refusalBytes.appendJSON)
        if let time {
            refusalBytes.append(contentsOf: ",\"occurred_at\":")
            refusalBytes.appendTimestamp(time)
        }
        refusalBytes.append(UInt8(ascii: "}"))
    }
}
