// Tests the reports on any two dates. Today is 2026-02-25, so the dates are 13 to 9 days ago.
import Engine
import HTTPServer
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct ChosenDatesTests {
    private let dates = "2026-02-12..2026-02-16"

    private func makeShop() throws -> TestShop {
        let shop = try PortraitShop()
        let orders: [(customer: Int, daysAgo: Int64, amount: Int64)] = [
            (0, 100, 1), (1, 14, 3), (0, 13, 5), (1, 11, 20), (0, 9, 7), (2, 8, 50),
        ]
        for (customer, daysAgo, amount) in orders {
            let values: [PortraitShop.Value] = [.text("region", "r\(customer)"), .dimension("product", "tea")]
            shop.send(.purchase, customer, at: TestShop.now - daysAgo * TestShop.day, amount: amount, values)
        }
        return shop.open()
    }

    @Test func overviewCountsBothDatesAndTheDaysBetween() throws {
        let shop = try makeShop()
        func figures(_ key: String, _ parameters: [String: String]) throws -> [Double?] {
            let kpis = try shop.json("/v1/overview", parameters).objects("kpis")
            return ["revenue", "repeat_rate"].map { id in kpis.first { $0.string("id") == id }?.number(key) }
        }
        #expect(try figures("value", ["period": dates]) == [32, 0.5])
        #expect(try figures("previous", ["period": dates]) == [3, 0])
        #expect(try figures("value", ["period": dates, "where": "orders_total >= 3"]) == [12, 1])
    }

    @Test func portraitsFollowTheDatesAndKeepEveryRegion() throws {
        let shop = try makeShop()
        let report = try shop.json("/v1/portraits", ["period": dates])
        let sales = report.object("regions").objects("rows").map { $0.object("sales") }
        #expect(sales.map { $0.number("revenue") } == [20, 12, 0])
        #expect(sales.map { $0.number("revenue_before") } == [3, 0, 0])
        let tea = try #require(report.objects("dimensions").first?.objects("by_sales").first)
        #expect(tea.object("sales").number("revenue") == 32)
    }

    @Test(arguments: [
        "2026-02-02..2026-02-01", "2026-01-32..2026-02-01", "2026-02-25..2026-03-01", "2012-01-01..2012-01-02",
    ])
    func datesWithoutAWholeDayOfDataAreRefused(period: String) throws {
        let shop = try makeShop()
        for path in ["/v1/overview", "/v1/tiers", "/v1/portraits"] {
            #expect(shop.cockpit.handle(HTTPRequest(path, ["period": period])).status == 400, "\(path)")
        }
    }
}
