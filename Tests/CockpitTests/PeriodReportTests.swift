// Checks the dashboard's reports for a period against naive computations on the orders. Each metric links to a customer
// list, and the tests also check which customers that link selects. A rung is a customer segment.
import Foundation
import HTTPServer
import History
import Model
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct PeriodReportTests {
    private typealias Shop = ShopWithPast

    private func range(_ object: TestShop.JSON) -> DayRange {
        Shop.days(object.string("from") ?? "", object.string("to") ?? "")
    }

    private func kpi(_ id: String, _ overview: TestShop.JSON) throws -> TestShop.JSON {
        try #require(overview.objects("kpis").first { $0.string("id") == id })
    }

    /// Returns true if both values are absent, or if `reported` is `exact` rounded to `digits` decimal places.
    private func agree(_ reported: Double?, _ exact: Double?, digits: Double = 4) -> Bool {
        guard let reported, let exact else { return reported == nil && exact == nil }
        return abs(reported - exact) <= 0.501 * pow(10, -digits)
    }

    @Test(arguments: [
        // Columns: last whole day, parameter, expected period, previous period, same period a year earlier.
        "2024-03-19 7d 2024-03-13..2024-03-19 2024-03-06..2024-03-12 2023-03-14..2023-03-20",
        "2024-03-19 month 2024-03-01..2024-03-19 2024-02-01..2024-02-19 2023-03-01..2023-03-19",
        "2024-03-30 month 2024-03-01..2024-03-30 2024-02-01..2024-02-29 2023-03-01..2023-03-30",
        "2024-04-30 month 2024-04-01..2024-04-30 2024-03-01..2024-03-31 2023-04-01..2023-04-30",
        "2025-03-01 2025-02 2025-02-01..2025-02-28 2025-01-01..2025-01-31 2024-02-01..2024-02-29",
        "2024-01-01 month 2024-01-01..2024-01-01 2023-12-01..2023-12-01 2023-01-01..2023-01-01",
        "2024-03-19 quarter 2024-01-01..2024-03-19 2023-10-01..2023-12-18 2023-01-01..2023-03-20",
        "2024-03-19 2023-Q4 2023-10-01..2023-12-31 2023-07-01..2023-09-30 2022-10-01..2022-12-31",
        "2024-12-31 year 2024-01-01..2024-12-31 2023-01-01..2023-12-31 2023-01-01..2023-12-31",
        "2024-03-19 2024-03-05..2024-03-14 2024-03-05..2024-03-14 2024-02-24..2024-03-04 2023-03-05..2023-03-14",
        "2024-03-19 2024-02-29..2024-02-29 2024-02-29..2024-02-29 2024-02-28..2024-02-28 2023-02-28..2023-02-28",
        "2024-03-14 2024-03-01..2024-03-31 2024-03-01..2024-03-14 2024-02-01..2024-02-14 2023-03-01..2023-03-14",
        "2024-03-19 2024-03-15..2024-04-10 2024-03-15..2024-03-19 2024-03-10..2024-03-14 2023-03-15..2023-03-19",
        "2024-03-19 2024-02-01..2024-02-29 2024-02-01..2024-02-29 2024-01-01..2024-01-31 2023-02-01..2023-02-28",
        "2024-03-19 2023-01-01..2024-01-01 2023-01-01..2024-01-01 2021-12-31..2022-12-31 2021-12-31..2022-12-31",
        "2024-02-10 2024 2024-01-01..2024-02-10 2023-01-01..2023-02-10 2023-01-01..2023-02-10",
    ])
    func aPeriodIsComparedWithTheCorrespondingDays(line: String) throws {
        let fields = line.split(separator: " ").map { String($0) }
        let period = try Period(parameter: fields[1], firstDay: 0, lastWholeDay: Shop.day(fields[0]))
        let ranges = [period.days, period.days(comparedBy: .previous), period.days(comparedBy: .year)]
        #expect(ranges.map(\.text) == Array(fields[2...]))
    }

    #if SLOW_TESTS
    @Test(arguments: ShopWithPast.Source.allCases) func kpisMatchTheOrders(source: ShopWithPast.Source) throws {
        let past = try Shop(source)
        for name in [
            "7d", "30d", "90d", "month", "quarter", "year", "2024-02", "2023-10", "2023-Q4", "2023", "2022-Q1",
            "2021-11", "2024-02-10..2024-03-05", "2023-09-17..2023-12-03",
        ] {
            for compare in ["previous", "year"] {
                let overview = try past.shop.json("/v1/overview", ["period": name, "compare": compare])
                let (days, compared) = (range(overview.object("period")), range(overview.object("comparison")))
                let isCurrent = !name.hasPrefix("20")
                #expect((days.upperBound == past.lastWholeDay) == isCurrent, "\(name)")
                #expect(overview.object("period")["current"] as? Bool == isCurrent, "\(name)")
                let (revenue, repeats) = (try kpi("revenue", overview), try kpi("repeat_rate", overview))
                let (churn, best) = (try kpi("churn_rate", overview), try kpi("best", overview))
                // The selected period's orders are shown even if the shop opened partway through the period.
                let shown = days.contains(Shop.opening) ? Shop.opening...days.upperBound : days
                for (key, range, known) in [("value", days, shown), ("previous", compared, compared)] {
                    #expect(agree(revenue.number(key), past.revenue(known)), "\(name) \(compare) \(key)")
                    #expect(agree(repeats.number(key), past.repeatRate(known)), "\(name) \(compare) \(key)")
                    #expect(agree(churn.number(key), past.churn(range)?.rate), "\(name) \(compare) \(key)")
                }
                func bestCount(_ day: Int64) -> Double? {
                    past.rungsByDay[day].map { Double($0.values.count { $0 == "best" }) }
                }
                let atEnd = isCurrent ? Double(past.customers(on: "best").count) : bestCount(days.upperBound)
                #expect(best.number("value") == atEnd && best.number("previous") == bestCount(compared.upperBound))
                #expect(
                    best.string("at") == dayText(isCurrent ? Shop.today : days.upperBound)
                        && revenue.string("at") == nil)
                let rung = try #require(overview.objects("ladders").first?.objects("rungs").first)
                #expect(
                    rung.number("customers_at_end") == atEnd
                        && rung.number("customers_before") == best.number("previous"))
                guard compare == "previous" else { continue }
                #expect(try past.linked(revenue) == past.buyers(shown), "\(name)")
                #expect(try past.linked(repeats) == past.buyers(shown, minOrders: 2), "\(name)")
                #expect(try past.linked(churn) == past.churn(days)?.customers, "\(name)")
            }
        }
    }

    @Test func seriesAndAdjacentPeriodsStayWithinTheData() throws {
        let past = try Shop(.files)
        func series(_ name: String) throws -> [Double?] {
            let values = try kpi("revenue", try past.shop.json("/v1/overview", ["period": name]))["series"] as? [Any]
            return (values ?? []).map { ($0 as? NSNumber)?.doubleValue }
        }
        let weeks: [Int64] = (0..<12).reversed().map { Shop.today - 7 * $0 }
        #expect(try series("30d") == weeks.map { past.revenue($0 - 29...$0) })
        let months = [Shop.days("2021-12-01", "2021-12-31"), Shop.days("2022-01-01", "2022-01-31")]
        #expect(try series("2022-01") == [nil] + months.map(past.revenue))
        let years = ["2022-03-21", "2023-03-21", "2024-03-20"].map { Shop.days("\($0.prefix(4))-01-01", $0) }
        #expect(try series("year") == years.map(past.revenue))
        func neighbours(_ name: String) throws -> [String?] {
            let period = try past.shop.json("/v1/tiers", ["period": name]).object("period")
            return ["earlier", "name", "later"].map(period.string)
        }
        #expect(try neighbours("2021-11") == [nil, "2021-11", "2021-12"])
        #expect(try neighbours("quarter") == ["2023-Q4", "2024-Q1", nil])
        #expect(try neighbours("7d") == [nil, "7d", nil])
        for name in ["2021-10", "2012", "2024-04", "2024-Q2", "2023-13", "2023-Q5", "2023-1", "14d", "-"] {
            #expect(past.status("/v1/overview", ["period": name]) == 400, "\(name)")
        }
    }

    @Test(arguments: ShopWithPast.Source.allCases) func rungsAndFlowsFollowThePeriod(source: ShopWithPast.Source) throws
    {
        let past = try Shop(source)
        for name in ["7d", "quarter", "2023-10", "2022", "2024-02-10..2024-03-05", "2023-09-17..2023-12-03"] {
            let tiers = try past.shop.json("/v1/tiers", ["period": name])
            let days = range(tiers.object("period"))
            for rung in tiers.objects("rungs") {
                let members = past.customers(on: rung.string("rung") ?? "")
                let orders = past.orders(in: days)?.filter { members.contains($0.customer) }
                let average = orders.flatMap { $0.isEmpty ? nil : Shop.sum($0) / Double($0.count) }
                let perCustomer = orders.map { Shop.share($0.count, of: members.count) }
                #expect(agree(rung.number("spend"), orders.map(Shop.sum)), "\(name)")
                #expect(agree(rung.number("average_order"), average, digits: 2), "\(name)")
                #expect(agree(rung.number("orders_per_customer"), perCustomer), "\(name)")
            }
            let before = try #require(past.rungsByDay[days.lowerBound - 1])
            let moved = try #require(past.rungsByDay[days.upperBound]).filter { before[$0.key] != $0.value }
            #expect(tiers.objects("flows").compactMap { $0.number("customers") }.reduce(0, +) == Double(moved.count))
            for flow in tiers.objects("flows") {
                let expected = moved.filter { before[$0.key] == flow.string("from") && $0.value == flow.string("to") }
                #expect(flow.number("customers") == Double(expected.count))
                #expect(try past.linked(flow) == Set(expected.keys))
            }
        }
    }

    @Test(arguments: ShopWithPast.Source.allCases) func monthlyRevenueMatchesTheOrders(source: ShopWithPast.Source)
        throws
    {
        let past = try Shop(source)
        let months = try past.shop.json("/v1/revenue").objects("months")
        let (first, last) = (try #require(months.first), try #require(months.last))
        #expect(months.count == (source == .files ? 29 : 14) && range(last).upperBound == past.lastWholeDay)
        #expect(months.filter { $0["complete"] as? Bool == false }.map(range) == [range(first), range(last)])
        #expect(first.number("revenue") == past.revenue(range(first)))
        for month in source == .files ? months[...] : months.dropFirst() {
            let days = range(month)
            let (orders, new) = (try #require(past.orders(in: days)), past.newCustomers(days))
            #expect(month.number("revenue") == Shop.sum(orders) && month.number("orders") == Double(orders.count))
            #expect(month.number("buyers") == past.buyers(days).map { Double($0.count) })
            #expect(month.number("new_revenue") == Shop.sum(orders.filter { new.contains($0.customer) }))
            #expect(try past.linked(month) == past.buyers(days))
        }
        let march = Shop.days("2023-03-01", source == .files ? "2023-03-20" : "2023-03-19")
        #expect(last.number("year_before") == past.revenue(march) && first.number("year_before") == nil)
        #expect(months[months.count - 2].number("year_before") == past.revenue(Shop.days("2023-02-01", "2023-02-28")))
    }

    @Test func storedRevenueReachesFurtherBackThanTheOrders() throws {
        let past = try Shop(.daemon)
        // The store has zeros before the first order.
        let stored = (Shop.opening - 60...Shop.today - 390).map { ($0, $0 < Shop.opening ? Int64(0) : 700) }
        try past.history.store.setDailyValues("revenue USD", Dictionary(uniqueKeysWithValues: stored))
        let months = try past.shop.json("/v1/revenue").objects("months")
        try #require(months.count == 29)
        #expect(months[0].string("from") == "2021-11-10" && months[1].number("revenue") == 217)
        #expect(["orders", "buyers", "new_revenue", "moved"].allSatisfy { months[1][$0] is NSNull })
        let revenue = try kpi("revenue", try past.shop.json("/v1/overview", ["period": "2021-12"]))
        #expect(revenue.number("value") == 217 && revenue["previous"] is NSNull && revenue["moved"] is NSNull)
    }

    @Test(arguments: ShopWithPast.Source.allCases) func cohortsMatchTheOrders(source: ShopWithPast.Source) throws {
        let past = try Shop(source)
        let cohorts = try past.shop.json("/v1/cohorts").objects("cohorts")
        #expect(cohorts.map { $0.objects("retained").count } == Array((0...24).reversed()))
        #expect(
            cohorts.first?.string("month") == "2022-03"
                && cohorts.allSatisfy { $0["includes_earlier"] as? Bool == false })
        func days(_ entry: TestShop.JSON) -> DayRange {
            let month = entry.string("month") ?? ""
            let first = Shop.day(month + "-01")
            return first...((first...past.lastWholeDay).prefix(31).last { dayText($0).hasPrefix(month) } ?? first)
        }
        for (index, cohort) in cohorts.enumerated() {
            let members = past.newCustomers(days(cohort))
            #expect(cohort.number("customers") == Double(members.count))
            #expect(try past.linked(cohort) == members)
            for month in cohort.objects("retained") {
                let returned = past.buyers(days(month))?.intersection(members)
                #expect(month.number("customers") == returned.map { Double($0.count) })
                #expect(
                    agree(
                        month.number("share"),
                        members.isEmpty ? nil : returned.map { Shop.share($0.count, of: members.count) }))
                #expect(month["complete"] as? Bool == (month.string("month") != "2024-03"))
                if index % 8 == 0 { #expect(try past.linked(month) == returned) }
            }
        }
    }

    @Test func countsSurviveThePruningOfChanges() throws {
        let past = try Shop(.daemon)
        // Detach the history, so that the scan of the customers saves nothing in the background.
        past.shop.cockpit.history = nil
        let (aggregates, store) = (try past.shop.cockpit.aggregatesCache.current(), past.history.store)
        try past.history.saveMoveCounts(aggregates)
        try past.history.saveOrderAggregates(aggregates, rewritesAllDays: true)
        let (quarter, end) = (Shop.days("2023-10-01", "2023-12-31"), Shop.day("2023-12-31"))
        #expect(
            try store.dailyValues("buyers 92d", from: end, to: end)[end].map { Int($0) } == past.buyers(quarter)?.count)
        #expect(try store.prune(today: Shop.today - 10 + store.limits.days) { aggregates.rules.zone.start(of: $0) })
        past.history.pastDidChange()
        past.shop.cockpit.history = past.history
        let churn = try kpi("churn_rate", try past.shop.json("/v1/overview", ["period": "2023-Q4"]))
        #expect(agree(churn.number("value"), past.churn(quarter)?.rate) && churn["moved"] is NSNull)
        // June 2022 is older than the twelve months that were saved.
        #expect(try kpi("churn_rate", try past.shop.json("/v1/overview", ["period": "2022-06"]))["value"] is NSNull)
        #expect(try past.shop.json("/v1/tiers")["flows"] is NSNull)
        #expect(past.status("/v1/count", ["moved": quarter.text]) == 400)
    }

    @Test func movesBeforeTheHistoryAreRefusedWithItsFirstDay() throws {
        let response = try Shop(.daemon).shop.cockpit.handle(
            HTTPRequest("/v1/count", ["moved": "2020-01-01..2020-01-31"]))
        guard case .whole(let body) = response.body else { throw CancellationError() }
        #expect(String(decoding: body, as: UTF8.self).contains(#""moves_since":"2021-11-"#))
    }

    @Test func alertsCountWholeDays() throws {
        let past = try Shop(.daemon)
        let best = try #require(past.rungsByDay[Shop.today - 8]).filter { $0.value == "best" }.keys.sorted()
        // All of these customers leave the best rung in the last millisecond of yesterday, and return at the start of
        // today.
        var batch = HistoryBatch()
        let midnight = Shop.today * TestShop.day - 3_600_000
        for customer in best {
            let rung = past.rungsByDay[Shop.today - 1]?[customer]
            for (at, day, from, to) in [
                (midnight - 1, Shop.today - 1, rung, "other"), (midnight, Shop.today, "other", "best"),
            ] {
                batch.changes.append(
                    Change(
                        at: at, day: day, customer: Array(customer.utf8), kind: .rung, subject: "tier", from: from,
                        to: to,
                        cause: .event, version: "v1"))
            }
        }
        try past.history.store.write(batch)
        let alert = try #require(
            try past.shop.json("/v1/overview").objects("alerts").first { $0.string("id") == "left_best" })
        #expect(alert.number("value") == Double(best.count) && alert.string("since") == "2024-03-13")
        #expect(try past.linked(alert) == Set(best))
    }

    @Test func filtersRejectBadDaysAndReportRolledUpOrders() throws {
        let past = try Shop(.daemon)
        for parameters in [
            ["ordered": "2024-02-30..2024-03-01"], ["ordered": "2024-03-02..2024-03-01"], ["first_ordered": "2024-03"],
            ["moved": "2024-03-01.."], ["min_orders": "2"], ["ordered": "2024-03-01..2024-03-01", "min_orders": "0"],
        ] {
            #expect(past.status("/v1/count", parameters) == 400, "\(parameters)")
        }
        let old = try past.shop.json("/v1/count", ["ordered": "2021-12-01..2021-12-31"])
        #expect(try #require(old.number("incomplete_customers")) > 0)
        let days = Shop.days("2024-03-01", "2024-03-10")
        let table = try past.shop.text("/v1/customers.ndjson", ["ordered": days.text])
        #expect(table.split(separator: "\n").count == past.buyers(days)?.count)
    }
    #endif

    @Test func aYoungShopShowsItsRevenueButNoComparison() throws {
        let ladder = LadderSource(
            name: "tier", rungs: [.init(name: "regular", rule: "orders_total >= 2"), .init(name: "other", rule: nil)])
        let shop = try TestShop(["a": [(10, 5), (3, 7), (0, 100)]], ladders: [ladder])
        let week = try kpi("revenue", try shop.json("/v1/overview", ["period": "7d"]))
        #expect(week.number("value") == 7 && week["previous"] is NSNull)
        let month = try kpi("revenue", try shop.json("/v1/overview"))
        #expect(month.number("value") == 12 && month["previous"] is NSNull)
        #expect(try shop.json("/v1/cohorts").objects("cohorts").map { $0["includes_earlier"] as? Bool } == [true])
        #expect(try shop.json("/v1/names")["has_clicks"] as? Bool == false)
        let empty = try TestShop([:], ladders: [ladder])
        #expect(try kpi("revenue", try empty.json("/v1/overview", ["period": "month"])).number("value") == 0)
        #expect(try empty.json("/v1/revenue").objects("months").isEmpty)
        #expect(try empty.json("/v1/cohorts").objects("cohorts").isEmpty)
    }
}
