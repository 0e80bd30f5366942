// Reports how one record was decoded, field by field, with the JSON path of each value.
import Codec
import Intake
import Model
import Worker

struct RecordAccount {
    struct Line {
        var name: String
        var value: String
        /// The JSON path of the value in the record.
        var place: String
    }

    enum Outcome {
        case event(String)
        case skipped(String)
        /// `at` describes the offending value or its path, unless the rejection already does.
        case rejected(Rejection, at: String = "")
    }

    var outcome: Outcome
    var lines: [Line] = []

    /// The category under which the summary counts this record.
    var sort: String {
        switch outcome {
        case .event(let kind): kind
        case .skipped(let why): "skipped: \(why)"
        // Many refunds may each name a different unknown order. Count them as one category.
        case .rejected(let rejection, _) where rejection.expected?.hasPrefix(RecordMapper.unknownOrder) == true:
            "rejected: \(rejection.reason.name): it refers to an order that is not in the records read"
        case .rejected: "rejected: \(why)"
        }
    }

    /// The reason why the record was skipped or rejected.
    var why: String {
        switch outcome {
        case .event: ""
        case .skipped(let why): why
        case .rejected(let rejection, let sight):
            "\(rejection.reason.name): \(rejection.message)\(sight.isEmpty ? "" : " (\(sight))")"
        }
    }
}

/// Decodes records as the daemon would, and reports the result. It is not thread-safe.
final class RecordAccountant {
    private let input: OfflineInput
    private let money: MoneyRules
    private let maxFuture: Int64
    /// Decodes the input's records if they are read directly, and otherwise the native events that the mapper produces.
    private let decoder: RecordDecoder
    private let mapper: OfflineMapper?
    private let finder = PointerFinder()
    private let now = TrustedClock().now()

    /// The number of records whose key is known and is not the customer id.
    private(set) var otherKeys = 0
    /// The first record whose key is not the customer id.
    private(set) var otherKey: (key: String, customer: String)?
    /// The number of records whose key is unknown.
    private(set) var unknownKeys = 0
    /// The number of records that need the intake, by reason.
    private(set) var needs: [IntakeNeed: Int] = [:]
    /// The path and values of a field that looks like a status, in orders that count only because no status is mapped.
    private(set) var unreadStatus: (place: String, values: Set<String>)?
    /// The names of fields in orders that the mapping does not read, in order of appearance.
    private(set) var unread: [String] = []
    /// For the first record that lacks a required field, all missing fields and the names of its unmapped fields.
    private(set) var missing: (fields: [Field], names: [String])?

    init(_ configuration: Configuration, _ input: OfflineInput) {
        self.input = input
        money = configuration.version.money
        maxFuture = configuration.version.maxFuture
        decoder = RecordDecoder(configuration.version.mappings[input.number], money: money)
        mapper = input.source.map { OfflineMapper($0, owners: KnownOwners(), configuration.registry) }
        mapper?.mapper.isExplained = true
    }

    /// Returns one report for each event in the record.
    func accounts(of record: OfflineRecord) throws(FileFailure) -> [RecordAccount] {
        guard let mapper else { return [direct(record)] }
        switch try mapper.read(record, now: now) {
        case .rejected(let rejection):
            // If the mapper set `expected`, its message already contains the path.
            let field = rejection.expected == nil ? Field.allCases.first { $0.name == rejection.field } : nil
            let finding = mapper.mapper.findings.first
            // A refund may refer to an order that precedes the sample. That is not a fault of the mapping.
            let lacksOrder = rejection.expected?.hasPrefix(RecordMapper.unknownOrder) == true
            if rejection.reason == .missingField, !lacksOrder, missing == nil, let finding {
                missing = lacking(finding)
            }
            let place = field.flatMap { finding?.places[$0] }
            return [RecordAccount(outcome: .rejected(rejection, at: place.map { "at \($0)" } ?? ""))]
        case .skipped(let reason): return [skipped(reason, mapper.mapper.findings)]
        case .waiting(let reason): throw FileFailure(message: "cannot read \(record.place) yet: \(reason)")
        case .events:
            let findings = mapper.mapper.findings
            return mapper.mapper.events.map { mapped($0, findings[$0.number], record) }
        }
    }

    // MARK: Inputs that go through the intake

    private func mapped(
        _ event: RecordMapper.Event, _ finding: RecordMapper.Finding, _ record: OfflineRecord
    ) -> RecordAccount {
        // Decode the native event that the mapper produced.
        switch decoder.decode(event.json) {
        case .event: break
        case .skipped:
            let told = finding.status.map { ": \(RecordAccountant.text($0))" } ?? ""
            return RecordAccount(outcome: .skipped("an order that is not paid yet\(told)"))
        case .rejected(let rejection): return RecordAccount(outcome: .rejected(rejection))
        }
        if let rejection = tooEarly(record) { return RecordAccount(outcome: .rejected(rejection)) }
        if let status = finding.unreadStatus, let value = status.value,
            status.place == unreadStatus?.place ?? status.place
        {
            unreadStatus = (status.place, (unreadStatus?.values ?? []).union([String(value.prefix(64))]))
        }
        for name in finding.unread where !unread.contains(name) { unread.append(name) }
        var account = fields { finding.places[$0] ?? "" }
        let told = finding.told.map(RecordAccountant.text).joined(separator: ", ")
        account.lines.insert(.init(name: "event", value: decoder.event.pointee.kind.name, place: told), at: 0)
        return account
    }

    private func lacking(_ finding: RecordMapper.Finding) -> ([Field], [String])? {
        let needed: [Field] =
            switch finding.kind {
            case .purchase, .order: [.orderID, .customerID, .amount, .occurredAt]
            case .refund: [.orderID, .customerID, .occurredAt]
            case .click: [.customerID, .occurredAt]
            default: []
            }
        let fields = needed.filter { finding.places[$0] == nil }
        return fields.isEmpty || finding.unread.isEmpty ? nil : (fields, finding.unread)
    }

    private func skipped(_ reason: RecordMapper.SkipReason, _ findings: [RecordMapper.Finding]) -> RecordAccount {
        let told = (findings.first?.told ?? []).prefix(3).map(RecordAccountant.text).joined(separator: ", ")
        let why =
            switch reason {
            case .tombstone: "it has no value"
            case .unnamed: findings.isEmpty ? "it contains no event" : "it matches no event in the mapping: \(told)"
            case .asked: "the mapping skips it: \(told)"
            case .test: "a test order"
            case .pending: "an order that is not paid yet"
            case .nobody: "the customer is anonymous"
            }
        return RecordAccount(outcome: .skipped(why))
    }

    private static func text(_ sight: RecordMapper.Sight) -> String {
        let what = sight.value.map { "'\($0.prefix(64))'" } ?? (sight.isThere ? "present" : "missing")
        return "\(sight.place) is \(what)"
    }

    // MARK: Inputs that are read directly

    private func direct(_ record: OfflineRecord) -> RecordAccount {
        var context = RecordContext(input: 0, key: record.key, timestamp: record.timestamp, reading: now)
        context.take(record.headers, decoder.mapping)
        switch decoder.decode(record.value, headers: context.attributes) {
        case .skipped: return RecordAccount(outcome: .skipped(whySkipped(record)))
        case .rejected(let rejection):
            if let need = IntakeNeed(namedBy: rejection) { needs[need, default: 0] += 1 }
            return RecordAccount(outcome: .rejected(rejection, at: sight(rejection, record)))
        case .event: break
        }
        if let rejection = tooEarly(record) { return RecordAccount(outcome: .rejected(rejection)) }
        let event = decoder.event.pointee
        let customer = String(decoding: event.customer, as: UTF8.self)
        let key = compareKey(record, customer)
        var account = fields { place($0, record) }
        let kind = decoder.event.pointee.kind.name
        account.lines.insert(.init(name: "event", value: kind, place: place(decoder.mapping.kindAt, record)), at: 0)
        if let key { account.lines.append(.init(name: "key", value: key.text, place: key.remark)) }
        return account
    }

    /// Describes the value at the path of the field that caused the rejection.
    private func sight(_ rejection: Rejection, _ record: OfflineRecord) -> String {
        let field = Field.allCases.first { $0.name == rejection.field }
        let source = rejection.field == "type" ? decoder.mapping.kindAt : field.flatMap { decoder.mapping.fields[$0] }
        guard case .pointers(let pointers)? = source else { return "" }
        let sight = record.value.flatMap { finder.first(pointers, in: $0) }
        return sight.map(RecordAccountant.text) ?? "at \(pointers.joined(separator: " or "))"
    }

    private func whySkipped(_ record: OfflineRecord) -> String {
        guard let value = record.value else { return "it has no value" }
        let mapping = decoder.mapping
        if let sight = finder.first(mapping.skippedAt, in: value), mapping.skippedValues.contains(sight.value ?? "") {
            return RecordAccountant.text(sight)
        }
        guard case .pointers(let pointers) = mapping.kindAt, let sight = finder.first(pointers, in: value) else {
            return "its event type is not in the mapping"
        }
        let isKnown = mapping.kinds[mapping.plainKind(sight.value ?? "")] != nil
        return isKnown
            ? "a pending order" : "\(RecordAccountant.text(sight)), which is not an event type in the mapping"
    }

    private func compareKey(_ record: OfflineRecord, _ customer: String) -> (text: String, remark: String)? {
        guard record.hasKnownKey else {
            unknownKeys += 1
            return nil
        }
        let key = record.key.map { String(decoding: $0, as: UTF8.self) }
        if key == customer { return (customer, "matches the customer id") }
        otherKeys += 1
        otherKey = otherKey ?? (key ?? "", customer)
        return (key ?? "none", "does not match the customer id")
    }

    private func place(_ field: Field, _ record: OfflineRecord) -> String {
        decoder.mapping.fields[field].map { place($0, record, isCustomer: field == .customerID) } ?? ""
    }

    private func place(_ source: Mapping.Source, _ record: OfflineRecord, isCustomer: Bool = false) -> String {
        guard case .pointers(let pointers) = source else { return "the mapping" }
        return record.value.flatMap { finder.first(pointers, in: $0, isCustomer: isCustomer) }?.place ?? ""
    }

    // MARK: Shared by both kinds of input

    /// Rejects an event whose time is too far in the future. It applies the daemon's rule, and allows for the daemon's
    /// clock to advance.
    private func tooEarly(_ record: OfflineRecord) -> Rejection? {
        let latest = min(record.timestamp ?? now, now + 86_400_000) + maxFuture
        return decoder.event.pointee.occurredAt > latest
            ? Rejection(.tooFarInFuture, field: Field.occurredAt.name) : nil
    }

    /// Builds the report for the event that `decoder` decoded last.
    private func fields(_ place: (Field) -> String) -> RecordAccount {
        let event = decoder.event.pointee
        var account = RecordAccount(outcome: .event(event.kind.name))
        func add(_ name: String, _ value: String, _ fields: Field...) {
            var places: [String] = []
            for place in fields.map(place) where !place.isEmpty && !places.contains(place) { places.append(place) }
            account.lines.append(.init(name: name, value: value, place: places.joined(separator: ", ")))
        }
        add("customer", String(decoding: event.customer, as: UTF8.self), .customerID)
        if event.kind != .click { add("order", String(decoding: event.order, as: UTF8.self), .orderID) }
        if event.kind != .click { add("amount", amount(event), .amount, .currency) }
        if event.kind == .order {
            let standing = decoder.standing.pointee
            add("status", standing.isGone ? "gone" : "counts", .status)
            if let returned = standing.returned { add("returned", paid(returned), .returned) }
            if let updatedAt = standing.updatedAt { add("updated", CivilTime.text(updatedAt), .updatedAt) }
        }
        add("time", CivilTime.text(event.occurredAt), .occurredAt)
        return account
    }

    private func amount(_ event: DecodedEvent) -> String {
        guard let amount = event.amount else { return "the remaining amount of the order" }
        let base = money(amount)
        return isForeign ? "\(base) for \(paid(decoder.paid.pointee.units))" : base
    }

    private var isForeign: Bool { decoder.event.pointee.isForeign && !decoder.paid.pointee.rate.isOfTheOrder }

    /// Formats an amount in the record's own currency.
    private func paid(_ units: Int64) -> String {
        guard isForeign else { return money(units) }
        let rate = decoder.paid.pointee.rate
        let code = (0..<4).reversed().map { UInt8(truncatingIfNeeded: rate.currency >> (8 * $0)) }.filter { $0 != 0 }
        return "\(RecordAccountant.decimal(units, Int(rate.exponent))) \(String(decoding: code, as: UTF8.self))"
    }

    private func money(_ units: Int64) -> String {
        "\(RecordAccountant.decimal(units, money.exponent)) \(money.currency)"
    }

    private static func decimal(_ units: Int64, _ places: Int) -> String {
        let buffer = ByteBuffer()
        buffer.appendDecimal(units, places: places)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }
}
