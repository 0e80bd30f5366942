// One record of a source in, native events out: or a reason why not, or that it is none of rfmd's business.
import Codec
import Model

/// Turns the records of one source into native events. Not for two threads at once.
package final class RecordMapper {
    /// A native event; valid until the next call of `read`.
    package struct Event {
        /// The customer's id: the key under which the event is written.
        package var customer: UnsafeRawBufferPointer
        /// Flat JSON with the names of docs/inputs.md.
        package var json: UnsafeRawBufferPointer
        /// It changes state and calls nobody.
        package var isBackfill: Bool
        /// Of a purchase: a further line of an order that is known, and not a duplicate.
        package var addsToOrder: Bool
        /// ms since 1970.
        package var occurredAt: Int64
        /// Which of the events that lie in the record it is, from 0.
        package var number: Int
    }

    package enum SkipReason: String, CaseIterable, Sendable {
        /// A record without a value.
        case tombstone
        /// It is none of the events that the mapping names.
        case unnamed
        /// The mapping says so.
        case asked
        /// A test order.
        case test
        /// An order that is not paid yet, and does not say enough to be one.
        case pending
        /// Whoever it was gave no name.
        case nobody
    }

    package enum Outcome {
        /// `events` has them.
        case events
        case skipped(SkipReason)
        case rejected(Rejection)
        /// It cannot be read yet, and why: the same record is to be read again later.
        case waiting(String)
    }

    /// Those of the record that was read last.
    package private(set) var events: [Event] = []

    private struct Made {
        var customer: Range<Int>
        var json: Range<Int>
        var isBackfill: Bool
        var addsToOrder: Bool
        var occurredAt: Int64
        var number: Int
    }

    let mapping: SourceMapping
    let rules: [Rule]
    let owners: any OrderOwners
    private let values: PrefixedValue
    /// nil if the mapping looks at no key.
    private let keys: PrefixedValue?
    let view: RecordView
    let fields: FieldReader
    let asksForOwners: Bool
    /// Somebody will ask for findings.
    package var isExplained = false
    /// Events whose customer is another than the record names: whoever ordered it.
    var namedByOrder: Set<Int> = []
    private let json = ByteBuffer(capacity: 1_024)
    /// Where the events of this record stand in `json`, and their customers in the texts of `fields`.
    private var made: [Made] = []
    /// Who ordered what in this record, in the texts of `fields`: nobody is to remember it if the record is rejected.
    var ordered: [(order: Range<Int>, customer: Range<Int>)] = []

    package init(_ mapping: SourceMapping, owners: any OrderOwners, schemas: (any SchemaSource)? = nil) {
        self.mapping = mapping
        self.owners = owners
        values = PrefixedValue(schemas)
        keys = mapping.readsKeys ? PrefixedValue(schemas) : nil
        rules = mapping.events.map(Rule.init)
        view = RecordView(isLoose: mapping.namesAreLoose)
        fields = FieldReader(mapping, view)
        asksForOwners = mapping.asksForOwners
    }

    package func read(_ record: SourceRecord) -> Outcome {
        events.removeAll(keepingCapacity: true)
        made.removeAll(keepingCapacity: true)
        ordered.removeAll(keepingCapacity: true)
        if isExplained { namedByOrder.removeAll() }
        fields.texts.removeAll()
        json.removeAll()
        view.close()
        guard var value = record.value ?? RecordMapper.withoutData(record) else { return .skipped(.tombstone) }
        let hasSchema = SchemaPrefix.isBefore(value)
        if let outcome = RecordMapper.unpack(&value, values) { return outcome }
        var record = record
        if let keys, var key = record.key {
            if let outcome = RecordMapper.unpack(&key, keys) { return outcome }
            record.key = key
        }
        do throws(Rejection) {
            guard view.open(record, value, hasSchema: hasSchema), let root = view.root else {
                throw Rejection(.notJSON)
            }
            var reason: SkipReason?
            let items = items(of: root)
            for (place, item) in items.enumerated() {
                fields.item = item
                do throws(Rejection) {
                    let skipped = try readEvent(place, of: items.count)
                    reason = reason ?? skipped
                } catch {
                    if items.count == 1 { throw error }
                    let place = "event \(place + 1) of the record"
                    throw Rejection(
                        error.reason, field: error.field.map { "\(place): \($0)" } ?? place, expected: error.expected)
                }
            }
            if view.isTooMuch {
                throw Rejection(
                    .notJSON,
                    expected: "at most \(Limits.documentsPerRecord) texts to look into, in what the mapping names")
            }
            for order in ordered {
                owners.remember(
                    owner: fields.bytes(order.customer), of: fields.bytes(order.order), source: mapping.shop)
            }
            if made.isEmpty { return .skipped(reason ?? .unnamed) }
        } catch {
            return .rejected(error)
        }
        for event in made {
            events.append(
                Event(
                    customer: fields.bytes(event.customer),
                    json: UnsafeRawBufferPointer(rebasing: json.bytes[event.json]),
                    isBackfill: event.isBackfill, addsToOrder: event.addsToOrder, occurredAt: event.occurredAt,
                    number: event.number))
        }
        return .events
    }

    // MARK: The record

    /// CloudEvents in binary mode need no data: headers say everything.
    private static func withoutData(_ record: SourceRecord) -> UnsafeRawBufferPointer? {
        let object: StaticString = "{}"
        return record.headers.contains { $0.name.elementsEqual("ce_type".utf8) }
            ? UnsafeRawBufferPointer(start: object.utf8Start, count: object.utf8CodeUnitCount) : nil
    }

    /// Puts JSON in the place of what a schema registry's serializer wrote. What became of the record, if that cannot be.
    private static func unpack(_ bytes: inout UnsafeRawBufferPointer, _ values: PrefixedValue) -> Outcome? {
        switch values.read(bytes) {
        case .json(let json): bytes = json
        case .rejected(let rejection): return .rejected(rejection)
        case .waiting(let reason): return .waiting(reason)
        }
        return nil
    }

    /// Where events lie: at the first place of `each` that has any.
    func items(of root: Found) -> [Found] {
        if mapping.each.isEmpty { return [root] }
        for path in mapping.each {
            let items = view.all(path, in: root)
            if !items.isEmpty { return items }
        }
        return []
    }

    private var isBackfill: Bool { hasHeader("rfm-backfill") || holds(oneOf: mapping.backfills) }

    private func hasHeader(_ name: String) -> Bool {
        view.record.headers.contains { $0.name.elementsEqual(name.utf8) }
    }

    func holds(oneOf alternatives: [[SourceMapping.Condition]]) -> Bool {
        alternatives.contains { $0.allSatisfy(fields.holds) }
    }

    // MARK: An event

    /// Why it was skipped; nil if it was made.
    private func readEvent(_ place: Int, of count: Int) throws(Rejection) -> SkipReason? {
        guard let rule = rules.first(where: { $0.when.isEmpty || holds(oneOf: $0.when) }) else { return .unnamed }
        if rule.kind == .skip { return .asked }
        if holds(oneOf: mapping.tests) { return .test }
        let status = rule.kind == .order ? try fields.status(rule) : nil
        do throws(Rejection) { return try write(rule, status, place, of: count) } catch {
            // A basket that nobody paid may lack anything.
            if status == "pending" && error.reason == .missingField { return .pending }
            throw error
        }
    }

    private func write(_ rule: Rule, _ status: String?, _ place: Int, of count: Int) throws(Rejection) -> SkipReason? {
        let order = rule.kind == .click ? nil : try fields.identifier(rule, .orderID)
        if order == nil && (rule.kind == .refund || rule.kind == .order) { throw fields.missing(rule, .orderID) }
        if let order { _ = try checked(order, .orderID) }
        guard let customer = try customer(rule, order) else {
            if let order, asksForOwners, rule.kind != .refund { ordered.append((order, nobody())) }
            return .nobody
        }
        if isExplained, let order, try isNamed(by: order, rule, customer) { namedByOrder.insert(place) }
        guard let occurredAt = try fields.time(rule, .occurredAt) else { throw fields.missing(rule, .occurredAt) }
        let updatedAt = rule.kind == .order ? try fields.time(rule, .updatedAt) : nil
        let start = json.count
        json.append(contentsOf: "{\"type\":\"")
        json.append(text: rule.kind.rawValue)
        json.append(contentsOf: "\",\"event_id\":")
        try writeEventID(rule, order, updatedAt, place, of: count)
        json.append(contentsOf: ",\"customer_id\":")
        json.appendJSON(fields.bytes(customer))
        if let order {
            json.append(contentsOf: ",\"order_id\":")
            json.appendJSON(try checked(order, .orderID))
        }
        json.append(contentsOf: ",\"occurred_at\":")
        json.appendInstant(occurredAt)
        if rule.kind != .click { try writeMoney(rule, status) }
        if let status {
            json.append(contentsOf: ",\"status\":\"")
            json.append(text: status)
            json.append(UInt8(ascii: "\""))
        }
        if let updatedAt {
            json.append(contentsOf: ",\"updated_at\":")
            json.appendInstant(updatedAt)
        }
        json.append(UInt8(ascii: "}"))
        made.append(
            Made(
                customer: customer, json: start..<json.count, isBackfill: isBackfill,
                addsToOrder: rule.addsToOrder || rule.kind == .purchase && hasHeader("rfm-adds-to-order"),
                occurredAt: occurredAt, number: place))
        if let order, asksForOwners, rule.kind != .refund { ordered.append((order, customer)) }
        return nil
    }

    private func checked(
        _ id: Range<Int>, _ field: Field
    ) throws(Rejection) -> UnsafeRawBufferPointer {
        guard id.count <= Limits.eventIDBytes else { throw Rejection(.eventIDLength, field: field.name) }
        return fields.bytes(id)
    }

    /// Where the record has none it is made of what names the same event when it comes again.
    private func writeEventID(
        _ rule: Rule, _ order: Range<Int>?, _ updatedAt: Int64?, _ place: Int, of count: Int
    ) throws(Rejection) {
        if let id = try fields.identifier(rule, .eventID) { return json.appendJSON(try checked(id, .eventID)) }
        let start = fields.texts.count
        if let order, !rule.isLater {
            fields.texts.appendAgain(order)
            if let updatedAt {
                fields.texts.append(UInt8(ascii: "@"))
                fields.texts.appendDecimal(updatedAt)
            }
        } else {
            fields.texts.append(text: "\(view.record.topic)-\(view.record.partition)-\(view.record.offset)")
            if count > 1 { fields.texts.append(text: "-\(place)") }
        }
        json.appendJSON(try checked(start..<fields.texts.count, .eventID))
    }

    private func writeMoney(_ rule: Rule, _ status: String?) throws(Rejection) {
        var currency = try fields.currency(rule)
        let amount = try fields.amount(rule, .amount, &currency)
        if amount == nil && rule.kind != .refund && status != "gone" { throw fields.missing(rule, .amount) }
        if let amount {
            json.append(contentsOf: ",\"amount\":")
            json.appendJSON(fields.bytes(amount))
        } else if status != nil {
            json.append(contentsOf: ",\"amount\":\"0\"")
        }
        if rule.kind == .order, let returned = try fields.amount(rule, .returned, &currency) {
            json.append(contentsOf: ",\"returned\":")
            json.appendJSON(fields.bytes(returned))
        }
        if let code = currency.code {
            json.append(contentsOf: ",\"currency\":")
            json.appendJSON(code)
        }
    }
}
