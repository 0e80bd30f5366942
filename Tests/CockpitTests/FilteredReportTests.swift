// Tests the `where` parameter, which restricts the overview, tiers, revenue and cohorts reports to the customers who
// match a rule.
import Foundation
import HTTPServer
import History
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct FilteredReportTests {
    private static let paths = ["/v1/overview", "/v1/tiers", "/v1/revenue", "/v1/cohorts"]
    private static let filter = ["where": "customer.region == \"华东\" || customer.region == \"it's\""]

    /// Returns every number in a response, keyed by its JSON path. No filter applies to visitors or guests.
    private func numbers(_ value: Any, at path: String = "") -> [String: Double] {
        if let number = value as? NSNumber { return [path: number.doubleValue] }
        let members =
            (value as? [Any])?.enumerated().map { ("\($0)", $1) } ?? (value as? TestShop.JSON)?.map { ($0, $1) } ?? []
        return members.filter { !["filter", "visitors", "guests"].contains($0.0) }
            .reduce(into: [:]) { $0.merge(numbers($1.1, at: "\(path)/\($1.0)")) { $1 } }
    }

    #if SLOW_TESTS
    @Test(arguments: paths) func aFilteredReportEqualsThatOfAShopWithOnlyThoseCustomers(path: String) throws {
        // The revenue at risk depends on the model, so both shops get the same one.
        let shop = try PortraitShop.random(fit: TestShop.fit)
        let part = try PortraitShop.random(fit: TestShop.fit) { $0 == "华东" || $0 == "it's" }
        let report = try shop.json(path, Self.filter)
        #expect(try numbers(report) == numbers(part.json(path)))
        #expect(try numbers(report) != numbers(shop.json(path)))
        #expect(try shop.checkCells(report) > (path == "/v1/revenue" ? 0 : 2))
    }
    #endif

    @Test func aFilteredMonthlyReportSaysSoAndHasNoSectionAboutTheWholeShop() throws {
        let shop = try TestShop(["ann": [(100, 10), (1, 311)], "bob": [(1, 477)]], ladders: [PortraitShop.ladder])
        func report(_ rule: String) -> String {
            let month = String(dayText(TestShop.now / TestShop.day - 1).prefix(7))
            let response = shop.cockpit.handle(HTTPRequest("/v1/report", ["month": month, "where": rule]))
            guard case .whole(let bytes) = response.body else { return "" }
            return String(decoding: bytes, as: UTF8.self)
        }
        let (whole, filtered) = (report(""), report("orders_total < 2"))
        for text in ["788", "Rules to review"] { #expect(whole.contains(text) && !filtered.contains(text)) }
        #expect(filtered.contains("477") && filtered.contains("this filter today: orders_total &lt; 2"))
    }

    @Test func aMonthsLinkIncludesTheFilter() throws {
        let shop = try PortraitShop.random()
        let month = try #require(try shop.json("/v1/revenue", Self.filter).objects("months").last)
        let link = try #require(month["moved"] as? [String: String])
        #expect(try shop.json("/v1/count", link).number("total") == month.number("buyers"))
    }

    @Test func daysBeforeTheFirstOrderOfTheSelectionHaveNoRevenue() throws {
        let shop = try TestShop(["ann": [(100, 10), (40, 10)], "bob": [(3, 70)]], ladders: [PortraitShop.ladder])
        let revenue = try #require(try shop.json("/v1/overview", ["where": "spend_total > 50"]).objects("kpis").first)
        #expect(revenue.number("value") == 70 && revenue.number("previous") == 0)
    }

    @Test func theStoredTotalsAreNeitherReadNorWritten() throws {
        let shop = try TestShop(["ann": [(100, 10), (3, 10)], "bob": [(3, 70)]], ladders: [PortraitShop.ladder])
        let store = try HistoryStore(":memory:", .init(days: 10_000, bytes: 1 << 30))
        let (today, key) = (TestShop.now / TestShop.day, HistoryQueries.revenueKey("USD"))
        try store.setDailyValues(key, [today - 101: 500])
        try store.setDailyValues(HistoryQueries.atRiskKey("USD"), [today - 31: 900])
        shop.cockpit.history = HistoryQueries(store, nil) { _ in }
        #expect(
            try shop.json("/v1/overview").objects("kpis").first { $0.string("id") == "value_at_risk" }?.number(
                "previous") == 9)
        let report = try shop.json("/v1/overview", ["where": "spend_total > 50"])
        #expect(report.objects("kpis").first { $0.string("id") == "value_at_risk" }?["previous"] is NSNull)
        let omitted = report.object("filter")["omitted"] as? [String]
        #expect(omitted == ["value_at_risk", "old_orders", "alerts"])
        // The unfiltered scan saves its results in the background, so they may not be stored yet.
        #expect(try store.dailyValues(key, from: today - 3, to: today - 3).values.allSatisfy { $0 == 8_000 })
    }

    @Test(arguments: paths) func aBlankFilterIsIgnoredAndAnInvalidOneIsRefused(path: String) throws {
        let shop = try TestShop(["ann": [(3, 10)]], ladders: [PortraitShop.ladder])
        #expect(try shop.json(path, ["where": " "])["filter"] == nil)
        #expect(try shop.json(path, ["where": "orders_total > 5"]).object("filter").number("customers") == 0)
        #expect(shop.cockpit.handle(HTTPRequest(path, ["where": "recncy > 1"])).status == 422)
    }
}
