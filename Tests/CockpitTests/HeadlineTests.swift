// Tests that the sentences which open the overview and the monthly report claim no more than the orders show.
import Engine
import Foundation
import HTTPServer
import History
import Model
import Rules
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct HeadlineTests {
    /// Returns the overview's clauses, such as `especially a`, and the report's first sentence on January.
    private func headlines(_ shop: TestShop, _ parameters: [String: String] = [:]) throws -> ([String], String) {
        let overview = try shop.json("/v1/overview", parameters.merging(["period": "2026-01"]) { $1 })
        let clauses = overview.object("change").objects("headline").map { clause in
            let values = (clause.objects("causes") + clause.objects("from")).compactMap { $0.string("value") }
            return ([clause.string("phrase") ?? ""] + values).joined(separator: " ")
        }
        let first = try shop.text("/v1/report", parameters).split(separator: "\n").first { $0.hasPrefix("<li>") }
        return (clauses, String(first ?? ""))
    }

    /// Each of 300 customers orders every ten days, in the store `a`, `b` or `c` by their number. From 1 January on,
    /// `order` gives the store and the amount instead.
    private func chain(order: (_ customer: Int, _ usual: String) -> (store: String, amount: Int64)?) throws -> TestShop
    {
        let shop = try PortraitShop(fit: TestShop.fit)
        // 1 January is 55 days ago.
        for daysAgo in (0..<Int64(95)).reversed() {
            for customer in 0..<300 where (Int64(customer / 3) + daysAgo) % 10 == 0 {
                let usual = ["a", "b", "c"][customer % 3]
                guard let (store, amount) = daysAgo > 55 ? (usual, 100) : order(customer, usual) else { continue }
                let values: [PortraitShop.Value] = [.dimension("category", store), .integer("vip", 1)]
                shop.send(.purchase, customer, at: TestShop.now - daysAgo * TestShop.day, amount: amount, values)
            }
        }
        return shop.open()
    }

    #if SLOW_TESTS
    /// Only 12 customers move, so the fall of their former store is too small to stand out by itself.
    @Test(arguments: [36, 300]) func aMoveBetweenStoresIsNoGrowth(below: Int) throws {
        let shop = try chain { customer, usual in (usual == "a" && customer < below ? "new" : usual, 100) }
        let (clauses, sentence) = try headlines(shop)
        #expect(clauses.isEmpty && sentence.hasPrefix("<li>Revenue was 93,000.00 USD"))
        let change = try shop.json("/v1/overview", ["period": "2026-01"]).object("change")
        let listed = (change.objects("causes") + change.objects("counterparts")).compactMap { $0.string("value") }
        #expect(listed.sorted() == ["a", "new"])
    }

    /// Everybody orders daily. December is a day longer than November, so store `a` takes 1.3 % more although it has
    /// lost customers who brought 2 % of its revenue.
    @Test func aMoveIsJudgedPerDay() throws {
        let shop = try PortraitShop(fit: TestShop.fit)
        // 1 December is 86 days ago.
        for daysAgo in (55...Int64(117)).reversed() {
            for customer in 0..<80 {
                let store = daysAgo <= 86 && customer < 20 ? "new" : "a"
                let time = TestShop.now - daysAgo * TestShop.day
                shop.send(
                    .purchase, customer, at: time, amount: customer < 20 ? 100 : 1_600, [.dimension("category", store)])
            }
        }
        let change = try shop.open().json("/v1/overview", ["period": "2025-12"]).object("change")
        let cause = change.objects("causes").first { $0.string("value") == "new" }
        #expect(cause?["switched"] as? Bool == true)
        #expect(change.objects("headline").isEmpty)
    }

    /// From November to the longer December, `b` gains 30 % and `a` loses 32 % a day. By the sums, `b` changes more.
    @Test func theLargestChangePerDayLeads() throws {
        let shop = try PortraitShop(fit: TestShop.fit)
        for daysAgo in (55...Int64(117)).reversed() {
            for customer in 0..<80 {
                let (store, amount): (String, Int64) = customer < 40 ? ("a", 68) : ("b", 130)
                let time = TestShop.now - daysAgo * TestShop.day
                shop.send(
                    .purchase, customer, at: time, amount: daysAgo > 86 ? 100 : amount, [.dimension("category", store)])
            }
        }
        let change = try shop.open().json("/v1/overview", ["period": "2025-12"]).object("change")
        #expect(change.objects("causes").map { $0.string("value") } == ["a", "b"])
        #expect(change.objects("headline").isEmpty)
    }

    @Test func aMoveDoesNotExplainGrowthEverywhere() throws {
        let shop = try chain { _, usual in (usual == "a" ? "new" : usual, 130) }
        #expect(try headlines(shop) == (["rose"], "<li>Revenue rose 27,900.00 USD (30.0%) on the month before.</li>"))
    }
    #endif

    @Test func aClosedStoreIsNamedIfItsCustomersSpendLessElsewhere() throws {
        let shop = try chain { _, usual in usual == "a" ? ("new", 55) : (usual, 100) }
        #expect(try headlines(shop).0 == ["fell", "especially a"])
        let causes = try shop.json("/v1/overview", ["period": "2026-01"]).object("change").objects("causes")
        #expect(causes.map { $0["switched"] as? Bool } == [false, false])
    }

    #if SLOW_TESTS
    @Test func aFallIsNamedBesideTheRiseOfOtherCustomers() throws {
        let shop = try chain { _, usual in (usual, ["a": 50, "b": 160][usual] ?? 90) }
        #expect(try headlines(shop).0.isEmpty)
        let report = try shop.text("/v1/report")
        for amount in ["+18,600.00", "−15,500.00", "−3,100.00"] { #expect(report.contains("<td>\(amount)</td>")) }
    }

    @Test(arguments: [
        ("recency >= 30", true), ("tier == \"lapsed\"", true), ("!tagged('night_owl')", true),
        ("churn_risk >= 0", true), ("spend(90d, category == \"a\") > 0", true), ("top(category, 90d) == \"a\"", true),
        ("idle > 1d", true), ("customer.vip", false), ("customer.vip || customer.region == \"recency\"", false),
        ("customer.vip || years(customer.born) > 30", false),
    ])
    func aSelectionOnBehaviourGetsNoVerdict(rule: String, isWithheld: Bool) throws {
        let shop = try chain { customer, usual in customer < 150 ? nil : (usual, 100) }
        let (clauses, sentence) = try headlines(shop, ["where": rule])
        #expect(clauses == (isWithheld ? [] : ["fell"]))
        #expect(
            sentence.contains(
                isWithheld ? "USD. These customers are selected by what" : "Revenue fell 46,500.00 USD (50.0%)"))
        let filter = try shop.json("/v1/revenue", ["where": rule]).object("filter")
        #expect(filter["selects_on_behaviour"] as? Bool == isWithheld)
        #expect(try shop.json("/v1/portraits", ["where": rule])["selects_on_behaviour"] as? Bool == isWithheld)
    }
    #endif

    /// Every day brings 20 customers who order twice, so nothing grows. November has 30 days, and December has 31.
    @Test func aLongerMonthIsNoGrowth() throws {
        let orders = (0..<2_400).map { ("c\($0)", TestShop.regular(2, gap: 0, silence: Int64($0 / 20), amount: 10)) }
        let shop = try TestShop(Dictionary(uniqueKeysWithValues: orders), ladders: [], fit: TestShop.fit)
        let overview = try shop.json("/v1/overview", ["period": "2025-12"])
        let revenue = overview.objects("kpis")[0]
        #expect(revenue.number("value") == 12_400 && revenue.number("previous") == 12_000)
        #expect(revenue.object("like_for_like").number("previous") == 12_400)
        #expect(overview.object("change").number("growth") == 0)
        #expect(overview["revenue_by_day"] as? [Int] == Array(repeating: 400, count: 31))
        #expect(overview["revenue_by_day_before"] as? [Int] == Array(repeating: 400, count: 30))
        let growths = try shop.json("/v1/revenue").objects("months").map { $0.number("growth") }
        #expect(growths == [nil, nil, 0, 0, nil])
        let report = try shop.text("/v1/report", ["month": "2025-12"])
        #expect(report.contains("Revenue was 12,400.00 USD, the same per day as in November 2025."))
        #expect(!report.contains("+3.3%") && report.contains("adjusted for 31 days against 30"))
        #expect(report.contains("0.0%</span><br><small>12,400.00 → 12,400.00</small>"))
    }

    /// 280 customers pay 50 once a month. November has 30 days, and December has 31.
    @Test func aLongerMonthIsNoFallForSubscriptions() throws {
        // 1 October, 1 November and 1 December are 147, 116 and 86 days ago.
        let orders = (0..<Int64(280)).map { number in
            ("c\(number)", [147, 116, 86].map { ($0 - number % 28, Int64(50)) })
        }
        let shop = try TestShop(Dictionary(uniqueKeysWithValues: orders), ladders: [], fit: TestShop.fit)
        let revenue = try shop.json("/v1/overview", ["period": "2025-12"]).objects("kpis")[0]
        #expect(revenue.number("value") == 14_000 && revenue.number("previous") == 14_000)
        #expect(revenue["like_for_like"] is NSNull)
        #expect(try shop.text("/v1/report", ["month": "2025-12"]).contains("<li>Revenue was 14,000.00 USD. "))
    }

    @Test func eachRowOfTheSplitListsItsCustomers() throws {
        // The periods are 1 to 24 February, which is 24 to 1 days ago, and 1 to 24 January, 55 to 32 days ago.
        let orders: TestShop.Orders = [
            "new": [(24, 1), (1, 2)], "first between": [(25, 5), (3, 10)], "back": [(90, 5), (28, 5), (9, 20)],
            "both": [(32, 50), (2, 90)], "ordered since": [(55, 100), (30, 5), (0, 5)], "neither": [(56, 5), (31, 5)],
        ]
        let shop = try TestShop(orders, ladders: [])
        let split = try shop.json("/v1/overview", ["period": "month"]).object("change").objects("split")
        #expect(split.map { $0.string("part") } == ["new", "only_now", "both", "only_before"])
        #expect(split.map { $0.number("change") } == [3, 30, 40, -100])
        let lists = try split.map { part in
            let list = try shop.json("/v1/customers", try #require(part["moved"] as? [String: String]))
            #expect(list.number("total") == part.number("customers"))
            return list.objects("rows").compactMap { $0.string("customer_id") }
        }
        #expect(lists == [["new"], ["back", "first between"], ["both"], ["ordered since"]])
        let link = try #require(split[1]["moved"] as? [String: String])
        for (sort, changes) in [("split_change", ["10.00", "20.00"]), ("-split_change", ["20.00", "10.00"])] {
            let rows = try shop.json("/v1/customers", link.merging(["sort": sort]) { $1 }).objects("rows")
            #expect(rows.compactMap { $0.string("split_change") } == changes)
            #expect(shop.cockpit.handle(HTTPRequest("/v1/customers", ["sort": sort])).status == 422)
        }
        for split in [
            "both", "lapsed,2026-01-01..2026-01-02,2026-02-01..2026-02-02",
            "new,2026-01-01..2026-01-02,2026-01-02..2026-01-03",
        ] {
            #expect(shop.cockpit.handle(HTTPRequest("/v1/count", ["split": split])).status == 400)
        }
    }

    #if SLOW_TESTS
    @Test func guestsOfSomeFilesAreALowerBound() throws {
        let shop = try chain { _, usual in (usual, 50) }
        let unknown = try shop.json("/v1/overview", ["period": "2026-01"])
        #expect(unknown.object("guests").string("statement") == "unknown")
        var options = shop.cockpit.options
        options.guestSales = { [TestShop.now - 40 * TestShop.day: (3, 70_000), TestShop.now: (1, 500)] }
        let report = try TestShop(Cockpit(shop.cockpit.shards, options)).text("/v1/report")
        #expect(
            report.contains("<li>Revenue without guests fell 46,500.00 USD (50.0%) on the month before.")
                && report.contains("out at least 700.00 USD"))
        let filtered = try TestShop(Cockpit(shop.cockpit.shards, options)).text("/v1/report", ["where": "customer.vip"])
        #expect(
            filtered.contains("<li>Revenue without guests fell 46,500.00 USD (50.0%) on the month before.")
                && filtered.contains("no filter can select"))
    }
    #endif

    @Test func overlappingFilesCountGuestsOnce() throws {
        let folder = try TemporaryFolder()
        let store = UploadStore(in: folder.url.path)
        try store.save([0: (2, 200), 900_000: (1, 10), 1_800_000: (1, 5)])
        try store.save([0: (1, 100), 900_000: (3, 30), 1_800_000: (1, 4)])
        #expect(try store.guestSales().mapValues(\.amount) == [0: 200, 900_000: 30, 1_800_000: 4])
    }
}
