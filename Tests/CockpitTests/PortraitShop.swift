// A two-shard shop for the report and alert tests. Its customers have portraits: attributes, tags and preferences.
import Codec
import Engine
import Model
import Rules
import ShopSupport
import Testing

@testable import Cockpit
@testable import Reporting

final class PortraitShop {
    static let schema = PortraitSchema(
        attributes: [
            .init("name", .contact), .init("region", .text), .init("born", .date), .init("points", .number),
            .init("vip", .flag), .init("marketing", .consent),
        ], dimensions: ["product", "category"])
    /// The shop's segmentation. Its rungs (segments) depend on recent orders, so a rung's current members are a biased
    /// sample when it comes to past orders.
    static let ladder = LadderSource(
        name: "tier", rungs: [.init(name: "active", rule: "recency < 10"), .init(name: "lapsed", rule: nil)])

    enum Value {
        case text(String, String)
        case integer(String, Int64)
        case dimension(String, String)
    }

    private var version: Version
    private var engines: [Engine] = []
    private var events = 0

    init(schema: PortraitSchema = PortraitShop.schema, fit: Fit? = nil) throws {
        version = .shop(ladders: [PortraitShop.ladder])
        version.schema = schema
        if !schema.isEmpty { version.tags = [TagSource(name: "night_owl", rule: "orders(90d, hour >= 22) >= 1")] }
        if let fit { version = version.with(fit) }
        for _ in 0..<2 { engines.append(try version.makeEngine()) }
    }

    /// Applies an event. Events must be sent in time order. `amount` is in major units.
    func send(_ kind: EngineInput.Kind, _ customer: Int, at time: Int64, amount: Int64 = 10, _ values: [Value] = []) {
        let (engine, schema, buffer) = (engines[customer % 2], version.schema, ByteBuffer(capacity: 64))
        func append(_ kind: PortraitUpdate.Kind, _ field: Int?, _ bytes: [UInt8]) {
            if let field { bytes.withUnsafeBytes { buffer.appendPortraitValue(kind, field: field, $0) } }
        }
        for value in values {
            switch value {
            case .text(let name, let text): append(.text, schema.field(ofAttribute: name), Array(text.utf8))
            case .integer(let name, let number):
                append(.integer, schema.field(ofAttribute: name), withUnsafeBytes(of: number) { Array($0) })
            case .dimension(let name, let text):
                append(.dimension, schema.dimensions.firstIndex(of: name), Array(text.utf8))
            }
        }
        if engine.clock != time { advance(to: time) }
        events += 1
        engine.send(
            kind, "c\(customer)", id: "e\(events)", at: time, amount: kind == .purchase ? amount * 100 : 0,
            portrait: buffer.array)
    }

    /// The id of the order that was sent last.
    var lastOrder: String { "e\(events)" }

    /// Without an amount, the whole order is refunded.
    func refund(_ order: String, of customer: Int, at time: Int64, amount: Int64? = nil) {
        let engine = engines[customer % 2]
        if engine.clock != time { advance(to: time) }
        engine.send(.refund, "c\(customer)", id: "r\(order)", order: order, at: time, amount: amount.map { $0 * 100 })
    }

    private func advance(to time: Int64) {
        for engine in engines { engine.skip(to: time) }
    }

    /// Returns a `TestShop` that responds to requests as of `time`. Sending another event invalidates it.
    func open(at time: Int64 = TestShop.now) -> TestShop {
        advance(to: time)
        return TestShop(engines, version)
    }

    /// Returns a shop with random customers. Some of their strings need escaping, and some differ only in Unicode
    /// normalisation. A customer is kept only if `includes` returns true for their region. The first order comes from
    /// 华东.
    static func random(fit: Fit? = nil, includes: (_ region: String?) -> Bool = { _ in true }) throws -> TestShop {
        let shop = try PortraitShop(fit: fit)
        var random = SplitMix64(seed: 3)
        func next(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
        let texts = ["华东", "a\"b", "c\\", "it's", "\u{E9}", "e\u{301}", "two\nlines"] + (0..<20).map { "v\($0)" }
        func text() -> String { texts[next(1 + next(texts.count))] }
        let start = TestShop.now - 200 * TestShop.day
        let regions = (0..<120).map { (customer: Int) -> String? in
            if customer % 10 == 9 { return nil }
            return customer < texts.count ? texts[customer] : text()
        }
        for (customer, region) in regions.enumerated() {
            let born: Int = (1950 + next(70)) * 10_000 + 2_24 + next(3)
            let values: [Value] = [
                .text("name", "Secret \(customer)"),
                .integer("born", customer == 5 ? 2100_01_01 : Int64(born)),
                .integer("points", Int64(next(2_000) - 500) * 123_457), .integer("vip", Int64(next(2))),
                .integer("marketing", Int64(next(2))),
            ]
            let known = values.dropLast(customer % 5) + (region.map { [Value.text("region", $0)] } ?? [])
            if includes(region) { shop.send(.profile, customer, at: start, Array(known)) }
        }
        for order in 0..<680 {
            let (customer, amount) = (order == 0 ? 0 : next(110), Int64(1 + next(90)))
            let values: [Value] = [
                .dimension("product", text()), .dimension("product", text()), .dimension("category", text()),
            ]
            guard includes(regions[customer]) else { continue }
            shop.send(.purchase, customer, at: start + Int64(order) * 7 * 3_600_000, amount: amount, values)
        }
        return shop.open()
    }
}

extension TestShop {
    /// Checks that every `where` rule and every link in a response selects the number of customers given in the
    /// adjacent `customers` field. Returns the number of rules and links that were checked.
    func checkCells(_ value: Any, _ selection: [String: String] = [:]) throws -> Int {
        if let array = value as? [Any] { return try array.reduce(0) { $0 + (try checkCells($1, selection)) } }
        guard let object = value as? JSON else { return 0 }
        let nested = try checkCells(Array(object.values), selection)
        let link = object.string("where").map { ["where": $0] } ?? object["moved"] as? [String: String]
        guard let link, let customers = object.number("customers") else { return nested }
        #expect(try json("/v1/count", selection.merging(link) { $1 }).number("total") == customers, "\(link)")
        return nested + 1
    }
}
