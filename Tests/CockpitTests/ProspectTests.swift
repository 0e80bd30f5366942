// Tests that ids without an order change no figure about buyers, and that neither an upgrade nor an import raises an
// alert.
import Codec
import Engine
import Foundation
import History
import Model
import Rules
import ShopSupport
import TestSupport
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct ProspectTests {
    private typealias Event = (kind: EngineInput.Kind, customer: String, daysAgo: Int64)
    private static let (day, today) = (TestShop.day, TestShop.now / TestShop.day)
    private static let limits = HistoryStore.Limits(days: 400, bytes: 1 << 30)

    /// An engine that has processed the events on time, and the changes that it emitted.
    private struct Shop {
        let engine: Engine
        let version: Version
        var batch = HistoryBatch()

        init(_ events: [Event], hasClickLadder: Bool = false) throws {
            let tier = LadderSource(
                name: "tier",
                rungs: [
                    .init(name: "active", rule: "recency < 20 || orders_total == 0 && idle < 20d"),
                    .init(name: "lost", rule: nil),
                ])
            let clicks = LadderSource(
                name: "interest",
                rungs: [.init(name: "keen", rule: "activity(7d) > 0.5"), .init(name: "cold", rule: nil)])
            version = .shop(ladders: hasClickLadder ? [tier, clicks] : [tier])
            let engine = try version.makeEngine()
            self.engine = engine
            for (index, event) in events.sorted(by: { $0.daysAgo > $1.daysAgo }).enumerated() {
                let outcome = engine.send(
                    event.kind, event.customer, id: "e\(index)", at: TestShop.now - event.daysAgo * day,
                    amount: event.kind == .click ? nil : 1_000)
                #expect(outcome == .accepted)
            }
            engine.settle(at: TestShop.now)
            var changes: [Change] = []
            func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
            engine.takeEffects {
                changes.append(
                    Change(
                        at: $0.decidedAt, day: $0.decidedAt / day, customer: Array($0.customer), kind: .rung,
                        subject: text($0.name), from: $0.from.map(text), to: text($0.to), cause: .event, version: "v"))
            }
            batch.changes = changes
        }

        func cockpit(_ store: HistoryStore) -> TestShop {
            let shop = TestShop([engine], version)
            shop.cockpit.history = HistoryQueries(store, nil) { Issue.record("\($0)") }
            return shop
        }

        /// Returns a cockpit that has either recorded the changes or reconstructed them.
        func cockpit(isRecorded: Bool, prepare: (HistoryStore) throws -> Void = { _ in }) throws -> TestShop {
            let store = try HistoryStore(Database.inMemory, limits)
            if isRecorded { try store.write(batch) }
            try prepare(store)
            return try update(cockpit(store))
        }
    }

    private static func update(_ shop: TestShop) throws -> TestShop {
        let (cockpit, history) = (shop.cockpit, try #require(shop.cockpit.history))
        #expect(try history.store.updateProspects(from: AllShards(cockpit.shards)))
        let aggregates = try AggregateScan(followUp: nil, try cockpit.displayFit()).run(cockpit.shards)
        try history.saveRungCounts(aggregates, unapplied: [])
        for _ in 0..<2 { cockpit.reconstructor.check(history) }
        return shop
    }

    private let orders: [Event] = (0..<Int64(90)).map { (.purchase, "b\($0)", 100 - $0) }

    /// Returns the clicks of cookies, and one of each buyer before their order. Some of those orders change no rung.
    private func clicks(cookies: Int64) -> [Event] {
        (0..<cookies).map { (.click, "cookie\($0)", $0 % 45) }
            + orders.dropFirst(30).map { (.click, $0.customer, $0.daysAgo + $0.daysAgo % 29) }
    }

    /// Returns the figures about the tier ladder, each followed by the size of the list that it links to.
    private func figures(_ shop: TestShop) throws -> [String] {
        let (overview, tiers) = (try shop.json("/v1/overview"), try shop.json("/v1/tiers"))
        let preview = try shop.json("/v1/rules/preview", post: #"{"ladders":{"tier":{"active":"recency < 15"}}}"#)
        let rows = [
            overview.objects("kpis"), overview.objects("alerts"), overview.objects("ladders")[0].objects("rungs"),
            tiers.objects("rungs"), tiers.objects("flows"), [preview], preview.objects("moves"),
            try shop.json("/v1/trend", ["days": "98"]).objects("points").map { $0.object("customers") },
        ]
        let keys = ["value", "previous", "customers", "customers_before", "entered", "left", "moved", "active", "lost"]
        return try rows.joined().map { row in
            var link = row["moved"] as? [String: String] ?? [:]
            link["where"] = row.string("where")
            return "\(keys.map(row.number) + [link.isEmpty ? nil : try shop.json("/v1/count", link).number("total")])"
        }
    }

    private func churnRate(_ shop: TestShop) throws -> Double? {
        try shop.json("/v1/overview", ["period": "7d"]).objects("kpis").first { $0.string("id") == "churn_rate" }?
            .number("value")
    }

    #if SLOW_TESTS
    @Test(arguments: [true, false]) func aFiltersPastEqualsThatOfAShopWithOnlyThoseCustomers(isRecorded: Bool) throws {
        let repeats: [Event] = orders.filter { $0.daysAgo % 3 == 1 }.map {
            (.purchase, $0.customer, $0.daysAgo / 2 - 6)
        }
        let events = orders + repeats + clicks(cookies: 20)
        func past(_ events: [Event], _ filter: [String: String] = [:]) throws -> [String] {
            let shop = try Shop(events).cockpit(isRecorded: isRecorded)
            let (overview, tiers) = (try shop.json("/v1/overview", filter), try shop.json("/v1/tiers", filter))
            let rows = [
                overview.objects("kpis").filter { ["best", "churn_rate"].contains($0.string("id")) },
                overview.objects("ladders")[0].objects("rungs"), tiers.objects("rungs"), tiers.objects("flows"),
                try shop.json("/v1/trend", filter).objects("points").map { $0.object("customers") },
            ]
            let keys = ["value", "previous", "customers", "customers_before", "entered", "left", "active", "lost"]
            return try rows.joined().map { row in
                let listed = try (row["moved"] as? [String: String]).map { try shop.json("/v1/count", $0) }
                return "\(keys.map(row.number) + [listed?.number("total")])"
            } + shop.json("/v1/changes", filter).objects("rows").compactMap { $0.string("at") }
        }
        let filtered = try past(events, ["where": "orders_total > 1"])
        #expect(try filtered == past(events.filter { repeats.map(\.customer).contains($0.customer) }))
        #expect(try filtered != past(events))
    }

    @Test(arguments: [true, false]) func tenThousandCookiesChangeNoFigure(isRecorded: Bool) throws {
        let shop = try Shop(orders + clicks(cookies: 10_000)).cockpit(isRecorded: isRecorded)
        #expect(try figures(shop) == figures(Shop(orders).cockpit(isRecorded: isRecorded)))
        #expect(try abs(#require(try churnRate(shop)) - 7.0 / 17) < 0.0001)
        #expect(try shop.json("/v1/overview").object("prospects").number("customers") == 10_000)
    }
    #endif

    @Test(arguments: [true, false]) func aLadderThatReadsOnlyClicksKeepsEveryone(isRecorded: Bool) throws {
        let shop = try Shop(orders + clicks(cookies: 45), hasClickLadder: true).cockpit(isRecorded: isRecorded)
        let points = try shop.json("/v1/trend", ["ladder": "interest", "days": "7"]).objects("points")
        #expect(points.map { ["keen", "cold"].compactMap($0.object("customers").number).reduce(0, +) } == [128, 135])
    }

    #if SLOW_TESTS
    @Test func daysThatCountedEveryoneAreHiddenAndThenComputedAgain() throws {
        let folder = try TemporaryFolder()
        let path = folder.url("history.db").path
        let old = try HistoryStore(path, Self.limits)
        try old.write(Shop(orders + clicks(cookies: 300)).batch)
        try old.fillInRungCounts("tier", backTo: Self.today - 100, from: Self.today, ["active": 150, "lost": 240]) {
            ($0 + 1) * Self.day - 1
        }
        try old.setDailyValues("to tier/lost 7d", [Self.today - 1: 56])
        try Database(path).execute("DROP TRIGGER forget_prospect; DROP TABLE prospects")
        // A third of the cookies have been cleared since.
        let shop = try Shop(orders + clicks(cookies: 200)).cockpit(HistoryStore(path, Self.limits))
        #expect(try churnRate(shop) == nil)
        let expected = try Shop(orders).cockpit(isRecorded: true)
        let (found, wanted) = (try figures(Self.update(shop)), try figures(expected))
        #expect(found == wanted)
        #expect(try churnRate(shop) == churnRate(expected))
    }
    #endif

    @Test func daysThatCannotBeComputedAgainAreKeptAndNeverCompared() throws {
        let month = CalendarUnit.month.number(of: Self.today - 460)
        let days = CalendarUnit.month.days(of: month)
        let early: [Event] = [(.purchase, "e1", 600), (.purchase, "e2", 590), (.purchase, "e3", 350)]
        let shop = try Shop(early + orders + clicks(cookies: 300)).cockpit(isRecorded: true) {
            _ = try $0.setBasis(.everyone, of: "tier", hasProspects: false)
            try $0.fillInRungCounts("tier", backTo: Self.today - 550, from: Self.today, ["active": 200, "lost": 40]) {
                _ in 0
            }
            try $0.setDailyValues("to tier/lost \(days.length)d", [days.upperBound: 50])
        }
        let points = try shop.json("/v1/trend", ["days": "546"]).objects("points")
        let isOld = stride(from: 546, through: 0, by: -7).map { $0 > 400 }
        #expect(points.map { $0["former_basis"] as? Bool == true } == isOld)
        #expect(points.map { $0.object("customers").number("active") == 200 } == isOld)

        func kpi(_ id: String, _ parameters: [String: String]) throws -> [Double?] {
            let found = try shop.json("/v1/overview", parameters).objects("kpis").first { $0.string("id") == id }
            return [found?.number("value"), found?.number("previous")]
        }
        let old = ["period": CalendarUnit.month.name(of: month)]
        #expect(try kpi("best", old) == [200, 200] && kpi("churn_rate", old)[0] == 0.25)
        #expect(try shop.json("/v1/overview", old)["former_basis"] as? Bool == true)
        let later = try kpi("best", ["period": CalendarUnit.month.name(of: month + 12), "compare": "year"])
        #expect(later[0] ?? 200 < 200 && later[1] == nil)
    }

    @Test func aMergedOrErasedProspectStaysUncounted() throws {
        let store = try HistoryStore(Database.inMemory, Self.limits)
        var batch = HistoryBatch()
        for (id, recency) in [("merged", "null"), ("erased", "null"), ("buyer", "90")] {
            let event = """
                {"id":"g-0-1-0","type":"rfm.tier.changed.v1","data":{"customer_id":"\(id)","from":"active","to":"lost",
                "values":{"recency":\(recency)},"cause":{"kind":"deadline"},"rule":{"ladder":"tier"},
                "decided_at":"2026-01-01T00:00:00Z"}}
                """
            batch.changes += Array(event.utf8).withUnsafeBytes {
                let record = RawRecord(offset: 0, timestamp: nil, key: nil, value: $0, message: nil)
                return OutputEventParser(.utc).parse(record) { [] }?.changes ?? []
            }
        }
        try store.write(batch)
        try store.exclude { $0 == Array("erased".utf8) ? CustomerErasure(at: TestShop.now, day: Self.today) : nil }
        try store.removeErased()
        #expect(try store.updateProspects { $0.map { _ in nil } })
        #expect(try store.moves(on: "tier", after: 0) == [.init(from: "active", to: "lost"): 1])
    }

    #if SLOW_TESTS
    @Test func onlyDaysThatWereWatchedRaiseAnAlert() throws {
        let shop = try Shop(orders + (0..<40).map { (.purchase, "wave\($0)", 23) })
        func hasAlert(_ shop: TestShop, emitFrom: Int64 = .min) throws -> Bool {
            var aggregates = try shop.cockpit.aggregatesCache.current()
            aggregates.emitFrom = emitFrom
            return try Alerts(DailyAggregates(aggregates, shop.cockpit.history)).alerts.contains {
                $0.id == "left_best"
            }
        }
        let recorded = try shop.cockpit(isRecorded: true)
        #expect(try hasAlert(recorded) && hasAlert(recorded, emitFrom: TestShop.now - 8 * Self.day))
        #expect(try !hasAlert(recorded, emitFrom: TestShop.now - 7 * Self.day))
        #expect(try !hasAlert(shop.cockpit(isRecorded: false)))
        // Five days ago there were 130 buyers. If only 20 were known then, the others were imported since.
        for (counts, isAlert) in [(["active": 54, "lost": 76] as HistoryStore.Counts, true), (["lost": 20], false)] {
            let later = try shop.cockpit(isRecorded: true) {
                try $0.fillInRungCounts("tier", backTo: Self.today - 5, from: Self.today - 4, counts) { $0 }
            }
            #expect(try hasAlert(later) == isAlert)
        }
    }
    #endif
}
