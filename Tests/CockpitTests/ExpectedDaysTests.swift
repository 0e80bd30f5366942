// Tests the days for which the overview announces the figures that a young shop lacks. Today is 2026-02-25.
import Foundation
import History
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct ExpectedDaysTests {
    /// Returns `expected_on` by KPI, for a shop that has had an order a day since `age` days ago.
    private func expectedDays(age: Int64, isLost: Bool = false, _ parameters: [String: String] = [:]) throws -> [String:
        String]
    {
        let rungs: [LadderSource.Rung] = [
            .init(name: "best", rule: "orders(60d) >= \(isLost ? 100 : 1)"), .init(name: "lost", rule: nil),
        ]
        let shop = try TestShop(
            ["a": TestShop.regular(age, gap: 1, silence: 1, amount: 10)],
            ladders: [LadderSource(name: "tier", rungs: rungs)])
        let store = try HistoryStore(Database.inMemory, .init(days: 400, bytes: 1 << 30))
        shop.cockpit.history = HistoryQueries(store, nil) { Issue.record("\($0)") }
        var days: [String: String] = [:]
        for kpi in try shop.json("/v1/overview", parameters).objects("kpis") {
            days[kpi.string("id") ?? ""] = kpi.string("expected_on")
        }
        return days
    }

    /// Two periods take 60 days, of which 40 have passed. The top rung's window is full in 19 days, and the earlier
    /// period ends 31 days before the day of the report.
    @Test func aComparisonComesOnceTheEarlierPeriodIsKnown() throws {
        let days = try expectedDays(age: 40)
        #expect(days["revenue"] == "2026-03-17" && days["repeat_rate"] == "2026-03-17")
        #expect(days["best"] == "2026-04-16")
    }

    /// The orders begin on 16 January, so February will never have a whole month before it.
    @Test func nothingIsPromisedForADayAfterTheChosenMonth() throws {
        #expect(try expectedDays(age: 40, ["period": "month"]).isEmpty)
    }

    @Test(arguments: [false, true]) func onlyARealShopAwaitsDaysAndMayHaveGuests(isDemo: Bool) throws {
        let rungs: [LadderSource.Rung] = [
            .init(name: "best", rule: "orders(60d) >= 1"), .init(name: "lost", rule: nil),
        ]
        let shop = try TestShop(
            ["a": TestShop.regular(40, gap: 1, silence: 1, amount: 10)],
            ladders: [LadderSource(name: "tier", rungs: rungs)])
        let store = try HistoryStore(Database.inMemory, .init(days: 400, bytes: 1 << 30))
        shop.cockpit.history = HistoryQueries(store, nil) { Issue.record("\($0)") }
        if isDemo { shop.cockpit.reconfigure { $0.source = .demo } }
        let overview = try shop.json("/v1/overview", [:])
        let days: [String] = overview.objects("kpis").compactMap { $0.string("expected_on") }
        let statement: String? = isDemo ? nil : "unknown"
        #expect(days.isEmpty == isDemo)
        #expect(overview.object("guests").string("statement") == statement)
    }

    @Test func theChurnRateComesAfterTwoPeriods() throws {
        #expect(try expectedDays(age: 10, isLost: true)["churn_rate"] == "2026-04-16")
        #expect(try expectedDays(age: 10)["churn_rate"] == nil)
    }

    @Test func nothingIsPromisedThatWaitingDoesNotBring() throws {
        #expect(try expectedDays(age: 70)["revenue"] == nil)
        for parameters in [["where": "orders_total > 1"], ["period": "2026-01"], ["period": "2026-01-26..2026-02-24"]] {
            #expect(try expectedDays(age: 40, parameters).isEmpty)
        }
    }
}
