// Tests the portraits report, which shows who the selected customers are, what they buy, and when. Above all, each
// cell's rule must select the customers whom the cell counts.
import Engine
import HTTPServer
import Model
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct PortraitsReportTests {
    #if SLOW_TESTS
    @Test(arguments: [
        [:], ["where": "customer.vip || orders_total > 7", "days": "30", "dimension": "product"],
        ["q": "c1", "ordered": "2026-01-01..2026-01-31"],
    ])
    func everyCellsRuleSelectsItsCustomers(parameters: [String: String]) throws {
        let shop = try PortraitShop.random()
        let report = try shop.json("/v1/portraits", parameters)
        let selection = parameters.filter { $0.key != "days" && $0.key != "dimension" }
        #expect(try shop.checkCells(report, selection) > 200)
        #expect(try report.number("total") == shop.json("/v1/count", selection).number("total"))
        for attribute in report.objects("attributes") {
            let bars = attribute.objects("values") + [attribute.object("other"), attribute.object("unknown")]
            #expect(bars.compactMap { $0.number("customers") }.reduce(0, +) == report.number("total"))
        }
    }
    #endif

    @Test func theReportIsBoundedAndHasNoContacts() throws {
        let shop = try PortraitShop.random()
        let report = try shop.json("/v1/portraits")
        let attributes = report.objects("attributes")
        try #require(attributes.map { $0.string("name") } == ["region", "born", "points", "vip", "marketing"])
        #expect(attributes[0].objects("values").count == 12 && attributes[0].number("distinct") ?? 0 > 20)
        #expect(attributes[1].objects("values").map { $0.number("from") } == [0, 18, 25, 35, 45, 55, 65])
        #expect(attributes[1].object("other").number("customers") == 1)
        #expect((6...8).contains(attributes[2].objects("values").count))
        #expect(report.objects("dimensions").map { $0.objects("by_orders").count } == [20, 20])
        #expect(report.object("by_rung").string("dimension") == "category")
        #expect(try !shop.text("/v1/portraits").contains("Secret"))
    }

    @Test func theHeatMapCountsOnlyBuyers() throws {
        let shop = try PortraitShop()
        shop.send(.purchase, 0, at: TestShop.now, [.dimension("category", "tea")])
        shop.send(.click, 1, at: TestShop.now, [])
        let cockpit = shop.open()
        let rungs = try cockpit.json("/v1/portraits").object("by_rung").objects("rungs")
        #expect(rungs.compactMap { $0.number("customers") }.reduce(0, +) == 1)
        for rung in rungs {
            #expect(
                try cockpit.json("/v1/count", ["where": rung.string("where") ?? ""]).number("total")
                    == rung.number("customers"))
        }
    }

    @Test func shardsAreMergedByText() throws {
        let shop = try PortraitShop()
        // The two shards encounter the strings in opposite order, so they assign different codes to them.
        let orders = [
            (0, "north", "tea"), (1, "south", "rice"), (2, "south", "rice"), (3, "north", "tea"), (0, "north", "tea"),
            (0, "north", "tea"), (4, "south", "rice"), (0, "north", "tea"),
        ]
        for (customer, region, product) in orders {
            shop.send(.purchase, customer, at: TestShop.now, [.text("region", region), .dimension("product", product)])
        }
        let report = try shop.open().json("/v1/portraits")
        let products = try #require(report.objects("dimensions").first)
        #expect(products.objects("by_orders").map { $0.string("value") } == ["tea", "rice"])
        #expect(products.objects("by_orders").map { $0.number("orders") } == [5, 3])
        #expect(products.objects("by_customers").map { $0.number("customers") } == [3, 2])
        let regions = report.object("regions").objects("rows")
        #expect(regions.map { $0.number("revenue") } == [50, 30])
        #expect(regions.map { $0.number("repeat_rate") } == [0.5, 0])
    }

    @Test func salesAreComparedWithTheEarlierWholeDays() throws {
        let shop = try PortraitShop(
            schema: PortraitSchema(attributes: [.init("region", .text)], dimensions: ["store", "product", "channel"]))
        let orders: [(daysAgo: Int64, amount: Int64, store: String)] = [
            (61, 1, "mall"), (60, 90, "pier"), (31, 40, "mall"), (30, 20, "mall"), (1, 5, "mall"), (0, 7, "mall"),
        ]
        for (customer, order) in orders.enumerated() {
            var values: [PortraitShop.Value] = [
                .text("region", "north"), .dimension("store", order.store), .dimension("product", "tea"),
                .dimension("product", "rice"),
            ]
            if order.daysAgo <= 30 { values.append(.dimension("channel", "app")) }
            shop.send(
                .purchase, customer, at: TestShop.now - order.daysAgo * TestShop.day, amount: order.amount, values)
        }
        func sales(_ rows: [TestShop.JSON]) -> [[Double?]] {
            rows.map { ["revenue", "revenue_before", "orders", "orders_before"].map($0.object("sales").number) }
        }
        let cockpit = shop.open()
        let report = try cockpit.json("/v1/portraits", ["days": "30"])
        let dimensions = report.objects("dimensions").map { sales($0.objects("by_sales")) }
        #expect(sales(report.object("regions").objects("rows")) == [[25, 130, 2, 2]])
        #expect(dimensions[0] == [[0, 90, 0, 1], [25, 40, 2, 1]])
        #expect(dimensions[1] == [[nil, nil, 2, 2], [nil, nil, 2, 2]], "a basket's amount cannot be split")
        #expect(dimensions[2] == [[25, nil, 2, nil]], "the channel was not recorded earlier")
        let longer = try cockpit.json("/v1/portraits", ["days": "31"])
        #expect(longer.object("comparison").isEmpty, "the earlier period begins before the first order")
        #expect(sales(longer.objects("dimensions")[0].objects("by_sales")) == [[32, nil, 3, nil]])
    }

    @Test func ordersAtExactlyNoonOrMidnightAreUntimed() throws {
        let shop = try PortraitShop()
        for minute: Int64 in [-720, 0, 15, 60] {
            shop.send(.purchase, 0, at: TestShop.now - TestShop.day + minute * 60_000)
        }
        let busy = try shop.open().json("/v1/portraits").objects("by_time").filter { $0.number("orders") != 0 }
        let found: [[Double?]] = busy.map { ["hour", "orders", "untimed_orders"].map($0.number) }
        #expect(found == [[0, 1, 1], [12, 2, 1], [13, 1, 0]])
    }

    @Test func aRegionsRiskIsTheMeanOfItsCustomers() throws {
        let shop = try PortraitShop.random(fit: TestShop.fit)
        let region = try #require(try shop.json("/v1/portraits").object("regions").objects("rows").first)
        let condition = try #require(region.string("where"))
        let count = try shop.json("/v1/count", ["where": "\(condition) && churn_risk >= 0", "sum": "churn_risk"])
        let mean = try #require(count.number("sum")) / #require(count.number("total"))
        #expect(abs(try #require(region.number("risk")) - mean) < 0.0001)
    }

    @Test func theRuleForOtherValuesStaysValidWithLongStrings() throws {
        let shop = try PortraitShop()
        for customer in 0..<14 {
            let region = String(repeating: "\"", count: 250) + "\(customer)"
            shop.send(.profile, customer, at: TestShop.now, [.text("region", region)])
        }
        let cockpit = shop.open()
        let region = try #require(try cockpit.json("/v1/portraits").objects("attributes").first)
        #expect(try cockpit.checkCells(region) == 4 && region.object("other").number("customers") == 12)
    }

    /// The report shows when customers order even if the shop declares no attributes or dimensions.
    @Test func theHoursNeedNoDeclaration() throws {
        let report = try TestShop(["ann": [(0, 10), (7, 10)]], ladders: []).json("/v1/portraits")
        let busy = report.objects("by_time").filter { $0.number("orders") != 0 }
        #expect(busy.map { cell in ["weekday", "hour", "orders", "customers"].map(cell.number) } == [[3, 12, 2, 1]])
        #expect(report.object("regions").isEmpty && report.object("by_rung").isEmpty)
    }

    @Test(arguments: [["days": "0"], ["days": "401"], ["ladder": "x"], ["dimension": "x"], ["region": "name"]])
    func anInvalidParameterIsRefused(parameters: [String: String]) throws {
        #expect(try PortraitShop().open().cockpit.handle(HTTPRequest("/v1/portraits", parameters)).status == 400)
    }
}
