// Tests how the backtest scores warnings and the churn model, and what the monthly report concludes from that.
import Rules
import Testing

@Suite struct WarningScoreTests {
    private func shop(_ orders: TestShop.Orders, lostAfter: Int = 40, _ rules: String...) throws -> TestShop {
        let rungs = [
            LadderSource.Rung(name: "lost", rule: "recency >= \(lostAfter)"), .init(name: "active", rule: nil),
        ]
        return try TestShop(
            orders.merging(["loyal": TestShop.regular(60, gap: 5, silence: 0, amount: 20)]) { first, _ in first },
            ladders: [LadderSource(name: "tier", rungs: rungs)],
            warnings: rules.enumerated().map { WarningSource(name: "w\($0)", severity: .high, rule: $1) })
    }

    /// With a horizon of ten days, the warning period begins about 100 days ago.
    @Test func recallCountsTheSpendThatWasWarnedBeforeItWasLost() throws {
        let orders: TestShop.Orders = [
            "lostEarlier": [(200, 500), (199, 500)], "warnedEarlier": [(140, 10), (130, 10)],
            "warned": [(120, 30), (105, 30)], "once": [(105, 20)],
        ]
        let result = try shop(orders, "orders_total >= 2 && recency >= 20", "recency >= 50")
            .json("/v1/backtest", ["horizon": "10d"])
        let (early, late) = (result.objects("warnings")[0], result.objects("warnings")[1])
        #expect(early.number("recall") == 0.8 && early.number("repeat_buyer_recall") == 1)
        // Only "warned" and "loyal" could have been warned.
        #expect(early.number("raised") == 1 && early.number("baseline") == 0.5)
        #expect(late.number("right") == 3 && late.number("recall") == 0)
        let combined = try #require(result["any_warning"] as? [String: Any])
        #expect(["raised", "leavers", "warned_leavers", "recall"].map { combined.number($0) } == [2, 3, 2, 0.8])
    }

    /// The weekly buyer's warning is early up to day 28, and the monthly buyer's up to day 74.
    @Test func aWarningThatWaitsUntilTheCustomerIsLostIsNotEarly() throws {
        let orders: TestShop.Orders = [
            "weekly": TestShop.regular(3, gap: 7, silence: 105, amount: 30),
            "monthly": TestShop.regular(3, gap: 30, silence: 140, amount: 10), "once": [(105, 500)],
        ]
        let rules = try shop(orders, lostAfter: 70, "recency >= 28", "recency >= 29", "recency >= 69")
        let warnings = try rules.json("/v1/backtest", ["horizon": "10d"]).objects("warnings")
        #expect(warnings.map { $0.number("recall") } == [1, 1, 1])
        #expect(warnings.map { $0.number("early_recall") } == [1, 0.25, 0.25])
    }

    @Test func theCallListIsComparedWithTheTopSpenders() throws {
        let orders: TestShop.Orders = [
            "leaves": [(50, 30), (60, 30)], "returns": [(5, 70), (50, 70), (60, 70)],
            "justOrdered": [(32, 10), (60, 10)],
            "lost": [(90, 500), (100, 500)], "once": [(50, 500)],
        ]
        let shop = try shop(orders)
        let check = try shop.json("/v1/backtest", ["horizon": "29d"]).object("call_list")
        #expect(["names", "leavers", "days"].map(check.number) == [2, 2, 29])
        #expect(["spend_share", "precision"].map(check.object("list").number) == [0.75, 0.5])
        #expect(
            try shop.text("/v1/backtest", ["horizon": "29d", "as": "text"]).contains("top spenders\t75.0 %\t50.0 %"))
    }

    @Test func aSlowBuyerBetweenOrdersIsNoLeaver() throws {
        let orders: TestShop.Orders = ["slow": [(300, 10), (110, 10)], "fast": [(120, 10), (110, 10)]]
        let result = try shop(orders, "since_order > 2 * usual_gap").json("/v1/backtest", ["horizon": "10d"])
        #expect(result.objects("warnings").map { $0.number("recall") } == [1])
    }

    @Test func theBaselineLeavesOutThoseWhomTheRuleCannotReach() throws {
        let orders: TestShop.Orders = [
            "warned": [(104, 500)], "returns": [(100, 500), (82, 500)], "small": [(104, 5)],
            "tooOld": [(135, 500)],
        ]
        let result = try shop(
            orders, lostAfter: 90, "orders_total == 1 && spend_total > 100 && recency >= 20 && recency < 25"
        )
        .json("/v1/backtest", ["horizon": "10d"])
        #expect(result.objects("warnings").map { $0.number("baseline") } == [0.5])
    }

    /// Most buyers left over a year ago. Of the others, a third order every ten days, a third stopped, and a third
    /// paused for 25 days.
    private static var oldShop: TestShop.Orders {
        var orders: TestShop.Orders = [:]
        for index in 0..<300 { orders["gone\(index)"] = [(390, 10)] }
        for index: Int64 in 0..<40 {
            orders["regular\(index)"] = TestShop.regular(15, gap: 10, silence: index % 10, amount: 10)
            orders["stopped\(index)"] = TestShop.regular(5, gap: 10, silence: 110, amount: 10)
            orders["paused\(index)"] =
                TestShop.regular(5, gap: 10, silence: 105, amount: 10)
                + TestShop.regular(9, gap: 10, silence: 0, amount: 10)
        }
        return orders
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("recency >= 20", false, false), ("orders_total >= 8 && recency >= 8", true, true),
        ("recency >= 999", false, true),
    ])
    func theReportReviewsWarningsThatAreWrongOrMissing(rule: String, isWeak: Bool, missesMost: Bool) throws {
        let html = try shop(Self.oldShop, rule).text("/v1/report", ["month": "2026-02"])
        #expect(html.contains("no better than chance") == isWeak)
        #expect(html.contains("too late or not at all") == missesMost)
        #expect(html.contains("came early for \(missesMost ? 0 : 100).0%"))
        #expect(!html.contains("than guessing") && !html.contains("AUC"))
    }

    /// Those who stopped had ordered every ten days, so a warning is early up to day 34. They are lost on day 40.
    @Test(arguments: [34, 39]) func warningsThatWaitUntilCustomersAreAllButLostAreTooLate(day: Int) throws {
        let shop = try shop(Self.oldShop, "recency >= \(day)")
        let verdict = try shop.json("/v1/backtest").object("any_warning")
        #expect(verdict["misses_most"] as? Bool == false && verdict["mostly_late"] as? Bool == (day == 39))
        #expect(try shop.text("/v1/report", ["month": "2026-02"]).contains("too late or not at all") == (day == 39))
    }

    /// Last year's buyers all look alike at the cut, and half of them stop.
    @Test func longLostCustomersDoNotHideAModelThatGuesses() throws {
        var orders: TestShop.Orders = [:]
        for index in 0..<100 {
            orders["gone\(index)"] = [(390, 10)]
            orders["c\(index)"] = TestShop.regular(9, gap: 10, silence: 20, amount: 10) + (index < 50 ? [(10, 10)] : [])
        }
        let shop = try shop(orders, "recency >= 20")
        let result = try shop.json("/v1/backtest")
        let lastYear = try #require(result["last_year"] as? [String: Any])
        #expect(result["better_than_guessing"] as? Bool == true && lastYear.number("customers") == 101)
        // Each of 50 customers spent 90 in the year, which is 3.45 in the horizon of 14 days.
        #expect(result.number("actual_loss") == 172.5)
        #expect(try shop.text("/v1/backtest", ["as": "text"]).contains("172.50 USD with hindsight"))
        #expect(
            try shop.text("/v1/backtest", ["as": "text"]).contains("Among them, the model is no better than guessing"))
        #expect(try shop.text("/v1/report", ["month": "2026-02"]).contains("was no better than guessing"))
    }
    #endif
}
