// A test shop with four customers. Its data includes names and other contact details, attributes, order dimensions,
// click actions and tags.
import Codec
import Engine
import History
import Model
import Rules
import ShopSupport
import Testing

@testable import Cockpit
@testable import Reporting

enum NamedShop {
    static let longID = "12345678901234567890"

    static let version: Version = {
        let rungs: [LadderSource.Rung] = [
            .init(name: "top", rule: "orders(90d) >= 2"), .init(name: "other", rule: nil),
        ]
        var version = Version.shop(
            ladders: [LadderSource(name: "tier", rungs: rungs)],
            warnings: [WarningSource(name: "quiet", severity: .low, rule: "recency >= 8")])
        version.schema = PortraitSchema(
            attributes: [
                .init("email", .contact), .init("name", .contact), .init("region", .text), .init("born", .date),
                .init("points", .number), .init("marketing", .consent), .init("sms", .consent),
            ], dimensions: ["category"], actions: ["cart"])
        version.contact.consent = "marketing"
        version.tags = [
            TagSource(name: "regular", rule: "tier == \"top\""),
            TagSource(name: "east", rule: "customer.region == \"华东\" && customer.born < 1990-01-01"),
        ]
        return version
    }()

    private struct Event {
        var kind: EngineInput.Kind
        var customer: String
        var daysAgo: Int64
        /// In minor units.
        var amount: Int64?
        var attributes: [String: String] = [:]
        var categories: [String] = []
    }

    private static let events = [
        Event(
            kind: .profile, customer: "007", daysAgo: 50,
            attributes: [
                "name": "Zoë Marker", "email": "marker@x.org", "region": "华东", "born": "1980-05-17", "points": "12.5",
                "marketing": "yes", "sms": "no", "first_name": "Zoë", "last_name": "Marker",
            ]),
        Event(
            kind: .profile, customer: longID, daysAgo: 50,
            attributes: ["name": "王小明", "first_name": "小明", "last_name": "王", "region": "华南", "sms": "no"]),
        Event(kind: .profile, customer: "new", daysAgo: 50, attributes: ["name": "+49 151 123"]),
        Event(kind: .purchase, customer: "bo", daysAgo: 40, amount: 500, attributes: ["email": "=cmd;@x"]),
        Event(kind: .purchase, customer: "007", daysAgo: 30, amount: 1_050, categories: ["socks", "shoes"]),
        Event(kind: .purchase, customer: "007", daysAgo: 20, amount: 2_000, categories: ["shoes"]),
        Event(kind: .purchase, customer: longID, daysAgo: 15, amount: 10_000),
        Event(kind: .purchase, customer: "007", daysAgo: 10, amount: 3_000, categories: ["hats"]),
        Event(kind: .click, customer: "007", daysAgo: 2),
    ]

    private static func portrait(of event: Event, _ schema: PortraitSchema) -> [UInt8] {
        let out = ByteBuffer(capacity: 256)
        for (field, attribute) in schema.attributes.enumerated() {
            guard let value = event.attributes[attribute.name] else { continue }
            Array(value.utf8).withUnsafeBytes { text in
                guard let integer = PortraitValue.integer(text, as: attribute.type) else {
                    return out.appendPortraitValue(.text, field: field, text)
                }
                withUnsafeBytes(of: integer) { out.appendPortraitValue(.integer, field: field, $0) }
            }
        }
        for category in event.categories {
            Array(category.utf8).withUnsafeBytes { out.appendPortraitValue(.dimension, field: 0, $0) }
        }
        if event.kind == .click { out.appendPortraitValue(.action, field: 0) }
        return out.array
    }

    /// Returns the shop, with one change in its history. Every posted configuration compiles to `candidate`.
    static func make(
        _ version: Version = NamedShop.version, candidate: Version = NamedShop.version, minutesBeforeNoon: Int64 = 0,
        onExport: @escaping @Sendable (String) -> Void = { _ in }
    ) throws -> TestShop {
        let engine = try version.makeEngine()
        for (index, event) in events.enumerated() {
            let at = TestShop.now - event.daysAgo * TestShop.day - minutesBeforeNoon * 60_000
            engine.finishSlice(advancingTo: at)
            let outcome = engine.send(
                event.kind, event.customer, id: "e\(index)", at: at, amount: event.amount,
                isLiveProfile: event.kind == .profile, portrait: portrait(of: event, version.schema))
            #expect(outcome == .accepted)
        }
        engine.skip(to: TestShop.now)
        let rules = try candidate.ruleset()
        let shop = TestShop([engine], version, followUp: "recency >= 7") { options in
            options.compileRules = { _ in .success((candidate, rules)) }
            options.fetchEndOffsets = { _ in .success(TopicEndOffsets(events: [], journal: [0])) }
            options.onExport = { _, query, _ in onExport(query) }
        }
        let store = try HistoryStore(":memory:", .init(days: 10_000, bytes: 1 << 30))
        var batch = HistoryBatch()
        batch.changes.append(
            Change(
                at: TestShop.now, day: TestShop.now / TestShop.day, customer: Array("007".utf8), kind: .rung,
                subject: "tier", from: "other", to: "top", cause: .event, version: "v1"))
        try store.write(batch)
        shop.cockpit.history = HistoryQueries(store, nil) { _ in }
        return shop
    }
}
