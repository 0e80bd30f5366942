// Rules, events and helper methods shared by the customer merge and erasure tests. A merge has three steps: `leave`
// removes the old id and returns its state, `suspend` pauses rule evaluation for the surviving id, and `join` adds the
// state to the surviving id.
import Model
import Rules

@testable import Engine

enum Merging {
    static let day = CivilTime.millisecondsPerDay
    static let schema = PortraitSchema(
        attributes: [.init("region", .text), .init("marketing", .consent)], dimensions: [], actions: [])
    static let dollar = ExchangeRate(currency: 0x55_5344, exponent: 2, coefficient: 2, scale: 0)
    static let pound = ExchangeRate(currency: 0x47_4250, exponent: 2, coefficient: 3, scale: 0)

    static func rules(
        lowest: String = "once", schema: PortraitSchema = Merging.schema, playbooks: [PlaybookSource] = [],
        contact: ContactPolicy = ContactPolicy(), edition: Edition = .current, isUncorrected: Bool = false,
        lastEdit: LastEdit? = nil
    ) throws -> Ruleset {
        try Ruleset(
            ladders: [
                .init(
                    name: "tier",
                    rungs: [.init(name: "often", rule: "orders_total >= 2"), .init(name: lowest, rule: nil)])
            ],
            warnings: [.init(name: "silent", severity: .low, rule: "since_order >= 10d")], zone: .utc,
            currencyExponent: 2, halfLives: [7 * day, 28 * day], schema: schema, playbooks: playbooks, contact: contact,
            mergesCustomers: true, edition: edition, isUncorrected: isUncorrected, lastEdit: lastEdit)
    }

    static func engine(_ events: [Event] = [], rules given: Ruleset? = nil) throws -> Engine {
        let engine = Engine(rules: try given ?? rules(), hashKey: 0)
        for event in events { event.apply(to: engine) }
        _ = try engine.takeChanges()
        return engine
    }

    /// Returns an input event. If `rate` is given, `amount` is in that foreign currency.
    static func event(
        _ kind: EngineInput.Kind, _ customer: String, _ order: String, _ amount: Int64?, on day: Int64 = 0,
        id: String? = nil, rate: ExchangeRate? = nil
    ) -> Event {
        var event = Event(
            kind: kind, customer: customer, id: id ?? order, order: order, occurredAt: time(ofDay: day), amount: amount)
        if let rate, let amount {
            (event.amount, event.paid) = (amount * rate.coefficient, PaidAmount(units: amount, rate: rate))
        }
        return event
    }

    static func profile(
        _ customer: String, on day: Int64, region: String? = nil, consent: Bool? = nil,
        in schema: PortraitSchema = Merging.schema
    ) -> Event {
        var event = Merging.event(.profile, customer, "p\(day)", nil, on: day)
        let buffer = ByteBuffer()
        if let region, let field = schema.field(ofAttribute: "region") {
            Array(region.utf8).withUnsafeBytes { buffer.appendPortraitValue(.text, field: field, $0) }
        }
        if let consent, let field = schema.field(ofAttribute: "marketing") {
            withUnsafeBytes(of: Int64(consent ? 1 : 0)) { buffer.appendPortraitValue(.integer, field: field, $0) }
        }
        event.portrait = buffer.array
        return event
    }
}

extension Engine {
    func erase(_ id: String) { Array(id.utf8).withUnsafeBytes { erase($0, at: nil, announcedAt: nil, mute: .none) } }

    func leave(_ id: String, into survivor: String = "b") -> [UInt8] {
        Array(id.utf8).withUnsafeBytes { id in
            Array(survivor.utf8).withUnsafeBytes { leave(id, into: $0, at: nil, announcedAt: nil, mute: .none) }
        }
    }

    func suspend(_ id: String, on day: Int64? = nil) {
        Array(id.utf8).withUnsafeBytes { suspend($0, at: day.map { time(ofDay: $0) }, mute: .none) }
    }

    @discardableResult
    func join(_ id: String, _ state: [UInt8], isLast: Bool = true) -> Bool {
        Array(id.utf8).withUnsafeBytes { id in
            state.withUnsafeBytes { join(id, state: $0, isLast: isLast, followsSender: true, wasSentBefore: false) }
        }
    }

    /// Merges customer "a" from another engine into customer "b" of this engine.
    func absorb(_ other: Engine, on day: Int64? = nil) {
        suspend("b", on: day)
        join("b", other.leave("a"))
    }

    /// Fires all timers that are due by `day`, and returns all decisions of the engine since the last call.
    @discardableResult
    func summaries(upTo day: Int64? = nil) throws -> [String] {
        repeat { finishSlice(advancingTo: day.map { time(ofDay: $0) }) } while !isSettled
        return try takeChanges().map { "\($0.customer) \($0.summary)" }
    }

    func ordinal(ofID id: String) -> Int? { Array(id.utf8).withUnsafeBytes { table.find($0, hash: table.hash($0)) } }

    /// Returns the number of orders and the spend.
    func totals(of id: String = "b") -> [Int64] {
        ordinal(ofID: id).map { CustomerReader(self).withCustomer($0) { [$0.ordersTotal, $0.spendTotal] } } ?? []
    }

    func customer(_ id: String, meets condition: String) throws -> Bool {
        let query = try Query(.init(condition: condition), against: rules)
        let reader = CustomerReader(self, query, at: clock ?? 0)
        guard let ordinal = ordinal(ofID: id) else { return false }
        return withExtendedLifetime(reader) { query.matches(reader.features(ordinal)) }
    }
}
