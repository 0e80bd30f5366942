// Tests the change that opens the overview and the monthly report, on generated shops with and without a planted change.
import Engine
import Foundation
import Model
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct RevenueChangeTests {
    /// Generates 600 customers in six regions. They differ in pace and order size, and some order in
    /// bursts. `kept` is the share of such orders that is placed. Each order has one category and two products.
    private func shop(
        seed: UInt64, days: Int64 = 90, categoriesSince: Int64 = 100,
        kept: (_ region: Int, _ item: Int, _ daysAgo: Int64) -> Double = { _, _, _ in 1 }
    ) throws -> TestShop {
        let shop = try PortraitShop(fit: TestShop.fit)
        var random = SplitMix64(seed: seed)
        func uniform() -> Double { Double(random.next() >> 11) / Double(1 << 53) }
        for daysAgo in (0..<days).reversed() {
            for _ in 0..<30 + Int(uniform() * 21) {
                let (customer, item) = (Int(pow(uniform(), 1.3) * 600), Int(uniform() * 5))
                guard uniform() < kept(customer % 6, item, daysAgo) else { continue }
                var values: [PortraitShop.Value] = [
                    .text("region", "<r\(customer % 6)>"), .dimension("product", "p\(item)"),
                    .dimension("product", "bag"),
                ]
                if daysAgo < categoriesSince { values.append(.dimension("category", "c\(item)")) }
                let amount = Int64(10 * exp(2 * uniform())) * (customer % 97 == 96 ? 10 : 1)
                for _ in 0..<(customer % 7 == 6 ? 2 : 1) {
                    shop.send(.purchase, customer, at: TestShop.now - daysAgo * TestShop.day, amount: amount, values)
                }
            }
        }
        return shop.open()
    }

    private func change(_ shop: TestShop, _ parameters: [String: String] = [:]) throws -> TestShop.JSON {
        try #require(try shop.json("/v1/overview", parameters)["change"] as? TestShop.JSON)
    }

    private func customers(of cause: TestShop.JSON, _ shop: TestShop) throws -> Double {
        try shop.json("/v1/count", try #require(cause["moved"] as? [String: String])).number("total") ?? 0
    }

    #if SLOW_TESTS
    @Test(arguments: 1...5 as ClosedRange<UInt64>) func aPlantedFallOpensTheOverviewAndTheReport(seed: UInt64) throws {
        // 1 January is 55 days ago.
        let shop = try shop(seed: seed) { region, _, daysAgo in region == 2 && daysAgo <= 55 ? 0.4 : 1 }
        let cause = try #require(try change(shop, ["period": "2026-01"]).objects("causes").first)
        // With seed 3, the region loses 3,096 of 7,081, which is under half.
        let isNamed = seed != 3
        #expect(cause.string("value") == "<r2>" && cause["leading"] as? Bool == isNamed)
        #expect((70...100).contains(try customers(of: cause, shop)))
        let opening = try shop.text("/v1/report").split(separator: "\n").first { $0.hasPrefix("<li>") }
        #expect(opening?.contains("USD from the region “&lt;r2&gt;”") == isNamed)
        let others = try change(shop, ["period": "2026-01", "where": "customer.region != \"<r2>\""])
        #expect(others.objects("causes").isEmpty)
    }

    @Test func theReportStatesAFallOnceAndLinksItsCauseIfItHasAnAddress() throws {
        let shop = try shop(seed: 1) { region, _, daysAgo in daysAgo > 55 ? 1 : region == 2 ? 0.1 : 0.7 }
        let html = try shop.text("/v1/report")
        #expect(html.contains("<li>Revenue fell ") && !html.contains("less than in December"))
        #expect(!html.contains("href=") && html.contains("The number of orders accounts for −"))
        var options = shop.cockpit.options
        options.publicURL = "https://rfm.example/shop"
        let linked = try TestShop(Cockpit(shop.cockpit.shards, options)).text("/v1/report")
        let link = try #require(linked.firstMatch(of: /<a href="([^"]*)">&lt;r2&gt;/)).1
        let query = "ordered=2025-12-01..2025-12-31&amp;rule=customer.region%20"
        #expect(link.hasPrefix("https://rfm.example/shop/#/customers?" + query) && link.contains("%22%3Cr2%3E%22"))
    }

    @Test func steadyShopsRarelyHaveACause() throws {
        let changes = try (1...40).map { try change(try shop(seed: $0, days: 61)) }
        #expect(changes.count { !$0.objects("causes").isEmpty } <= 2)
        #expect(changes.count { $0["significant"] as? Bool != false } <= 2)
    }
    #endif

    @Test func aFallEverywhereHasNoCause() throws {
        let change = try change(try shop(seed: 1) { _, _, daysAgo in daysAgo <= 30 ? 0.5 : 1 })
        #expect(change["significant"] as? Bool == true && change.objects("causes").isEmpty)
    }

    @Test func aLargerRiseDoesNotHideWhatExplainsAFall() throws {
        let shop = try PortraitShop(fit: TestShop.fit)
        for (daysAgo, amounts): (Int64, [Int64]) in [(60, [100, 100, 100, 100]), (10, [200, 10, 20, 25])] {
            for customer in 0..<800 {
                shop.send(
                    .purchase, customer, at: TestShop.now - daysAgo * TestShop.day, amount: amounts[customer % 4],
                    [.text("region", "r\(customer % 4)")])
            }
        }
        let causes = try change(shop.open()).objects("causes")
        #expect(causes.map { $0.string("value") } == ["r1", "r2", "r3", "r0"])
    }

    #if SLOW_TESTS
    @Test func aNewlyCollectedDimensionIsNoCause() throws {
        #expect(try change(try shop(seed: 1, categoriesSince: 34)).objects("causes").isEmpty)
    }

    @Test func valuesThatShareAnOrderAreCountedInOrders() throws {
        let shop = try shop(seed: 1) { _, item, daysAgo in item == 3 && daysAgo <= 30 ? 0.2 : 1 }
        let causes = try change(shop).objects("causes")
        #expect(causes.map { [$0.string("value"), $0.string("measure")] } == [["c3", "revenue"], ["p3", "orders"]])
        for cause in causes { #expect((150...300).contains(try customers(of: cause, shop))) }
    }
    #endif

    @Test func thePartsAddUpAndOneLargeOrderIsNoise() throws {
        let orders: TestShop.Orders = [
            "new": [(3, 9_000), (0, 1)], "returning": [(31, 50), (30, 20), (1, 10)], "won back": [(61, 5), (9, 70)],
            "lapsed": [(60, 30)], "gone": [(80, 7)],
        ]
        let shop = try TestShop(orders, ladders: [])
        let change = try change(shop)
        #expect(change.objects("customers").map { $0.string("kind") } == ["new", "returning", "won_back", "lapsed"])
        #expect(change.objects("customers").map { $0.number("change") } == [9_000, -20, 70, -30])
        #expect(change.number("from_orders") == 80 && change.number("from_order_size") == 8_940)
        #expect(change["significant"] as? Bool == false)
        #expect(try shop.json("/v1/overview", ["period": "90d"])["change"] is NSNull)
    }

    /// The 30 days up to Tuesday, 24 February have five Mondays, and the 30 days before them have four.
    @Test func anExtraBusyWeekdayIsNoChange() throws {
        let mondays = TestShop.regular(12, gap: 7, silence: 2, amount: 10)
        let orders = Dictionary(uniqueKeysWithValues: (0..<100).map { ("c\($0)", mondays) })
        let change = try change(try TestShop(orders, ladders: []))
        #expect(change.number("from_orders") == 1_000 && change["significant"] as? Bool == false)
    }
}
