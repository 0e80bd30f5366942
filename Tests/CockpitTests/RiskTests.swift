// Tests the churn risks and scores in the cockpit's responses, including their caveats and their effect on the order of
// the follow-up list. Risks and scores come from a fit: a churn model and statistics learned from the shop. If the
// daemon has no fit, the cockpit computes a private one for display only.
import Foundation
import Model
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct RiskTests {
    private static let orders: TestShop.Orders = [
        "healthy": TestShop.regular(30, gap: 10, silence: 8, amount: 300),
        "slipping": TestShop.regular(10, gap: 10, silence: 80, amount: 100),
        "small": TestShop.regular(10, gap: 10, silence: 85, amount: 10),
        "once": [(60, 5_000)],
        "lost and large": [(150, 20_000)],
        "lost and small": TestShop.regular(10, gap: 10, silence: 150, amount: 10),
    ]
    private static let rising = WarningSource(
        name: "rising", severity: .low, rule: "churn_risk >= 0.5 && orders_total > 1")
    private static let silent = WarningSource(name: "silent", severity: .low, rule: "recency >= 8")

    private func ids(_ list: TestShop.JSON) -> [String?] { list.objects("rows").map { $0.string("customer_id") } }

    /// The shop's first fit raises these warnings without emitting events. They must still appear on the follow-up
    /// list.
    @Test func followUpsAreSortedByRiskTimesSpend() throws {
        let shop = try TestShop(
            RiskTests.orders, ladders: Presets.fourTierLadders, warnings: [RiskTests.rising], fit: TestShop.fit)
        let list = try shop.json("/v1/follow-up")
        #expect(ids(list) == ["once", "slipping", "small"])
        #expect(
            list.object("reasons").keys.sorted() == ["call-back", "done", "falling", "past-gap", "put-off", "rising"])
        #expect(list.string("sorted_by") == "risk_weighted_spend" && list.object("fit").string("state") == "in_force")
        for row in list.objects("rows") {
            let risk = try #require(row.object("scores").number("churn_risk"))
            let spend = try #require(row.number("yearly_spend"))
            let product = try #require(row.number("risk_weighted_spend"))
            #expect(abs(product - risk * spend) < 0.006)
        }
        #expect(ids(try shop.json("/v1/follow-up", ["reason": "rising"])) == ["slipping", "small"])
        // The healthy customer has spent more than "once", but comes second because they are unlikely to leave.
        let silent = try TestShop(
            RiskTests.orders, ladders: [], warnings: [RiskTests.silent], fit: TestShop.fit, followUp: "recency < 70")
        #expect(ids(try silent.json("/v1/follow-up")) == ["once", "healthy"])
    }

    @Test func withoutAModelOrALadderTheListIsSortedBySpendAndSaysWhy() throws {
        let shop = try TestShop(RiskTests.orders, ladders: [], warnings: [RiskTests.silent], followUp: "recency < 100")
        let list = try shop.json("/v1/follow-up")
        #expect(ids(list) == ["healthy", "once", "slipping", "small"] && list.string("sorted_by") == "yearly_spend")
        #expect(list.object("fit").object("no_model").string("reason")?.contains("the shop has 6") == true)
        #expect(shop.caveats("/v1/customers.csv", ["where": "churn_risk > 0.5"]).count == 1)
        #expect(shop.caveats("/v1/customers.csv", ["where": "recency > 5"]).isEmpty)
        #expect(try shop.text("/v1/customers/once", ["as": "text"]).contains("there is no churn model"))
    }

    @Test func aPrivateFitScoresQueriesButChangesNoColumnAndNoExplanation() throws {
        var orders = RiskTests.orders
        for number in 1...Int64(120) {
            orders["c\(number)"] = TestShop.regular(
                1 + number % 6, gap: 10 + number % 30, silence: number, amount: number)
        }
        let waiting = WarningSource(name: "waiting", severity: .low, rule: "!fitted && recency > 9")
        let shop = try TestShop(orders, ladders: Presets.fourTierLadders, warnings: [waiting])
        let list = try shop.json("/v1/customers", ["where": "churn_risk > 0.3 && m_score >= 4", "sort": "-churn_risk"])
        let risks = list.objects("rows").compactMap { $0.object("scores").number("churn_risk") }
        #expect(list.object("fit").string("state") == "private")
        #expect(risks.count > 3 && risks == risks.sorted(by: >) && risks.allSatisfy { $0 > 0.3 })
        #expect(
            try shop.text("/v1/customers.csv").dropFirst().hasPrefix(
                "customer_id,tier,lifecycle,recency,orders_total,spend_total,orders_90d,spend_90d,first_seen,last_order,last_event,warnings,churn_risk,"
            ))
        #expect(try shop.json("/v1/customers/once").objects("alerts").first?["holds"] as? Bool == true)
        #expect(try shop.text("/v1/customers/once", ["as": "text"]).contains("private fit (126 customers"))
    }

    @Test(arguments: [
        "scores", "fit", "incomplete_customers", "risk_over_time", "r_score", "churn_risk", "yearly_spend",
        "risk_weighted_spend", "expected_loss", "usual_gap_days", "purchase_days", "urgency", "put_off", "usual_order",
        "irregular_gap_days",
    ])
    func aLadderReplacesAFieldOfTheSameName(name: String) throws {
        let ladder = LadderSource(name: name, rungs: [LadderSource.Rung(name: "everyone", rule: nil)])
        let shop = try TestShop(["ann": [(60, 100)]], ladders: [ladder], warnings: [RiskTests.silent])
        for path in ["/v1/customers", "/v1/follow-up", "/v1/customers/ann"] {
            let response = try shop.json(path)
            let customer = response.objects("rows").first ?? response
            #expect(customer.string(name) == "everyone", "\(path)")
            // A parser hides duplicate keys, so the text is checked too. Other objects may have the same key.
            let count = try shop.text(path).components(separatedBy: "\"\(name)\":").count - 1
            #expect(count == RiskTests.count(ofKey: name, in: response), "\(path)")
        }
        for path in ["/v1/customers.csv", "/v1/follow-up.csv"] {
            let lines = try shop.text(path).split(whereSeparator: \.isNewline).map { $0.components(separatedBy: ",") }
            try #require(lines.count == 2)
            #expect(Set(lines[0]).count == lines[0].count && lines[1].count == lines[0].count, "\(path)")
        }
    }

    /// Returns how many objects in a JSON value have the key.
    private static func count(ofKey key: String, in value: Any) -> Int {
        if let items = value as? [Any] { return items.reduce(0) { $0 + count(ofKey: key, in: $1) } }
        guard let object = value as? TestShop.JSON else { return 0 }
        return (object[key] == nil ? 0 : 1) + count(ofKey: key, in: Array(object.values))
    }

    @Test func thePastRiskUsesOnlyTheOrdersUpToEachDay() throws {
        let shop = try TestShop(["ann": [(50, 100), (20, 300)]], ladders: [], fit: TestShop.fit)
        let customer = try shop.json("/v1/customers/ann")
        let curve = customer.object("risk_over_time")
        let risks = (curve["past"] as? [Double] ?? []) + (curve["future"] as? [Double] ?? [])
        try #require(risks.count == 51 + 120)
        #expect(curve.string("first_day") == "2026-01-06")
        let (before, after) = (
            PurchaseHistory(days: 1, span: 0, spend: 100), PurchaseHistory(days: 2, span: 30, spend: 400)
        )
        for (day, risk) in risks.enumerated() {
            let expected = TestShop.model.risk(day < 30 ? before : after, recency: Int64(day < 30 ? day : day - 30))
            #expect(abs(risk - expected) <= 0.0005, "day \(day)")
        }
        let today = try #require(customer.object("scores").number("churn_risk"))
        #expect(abs(today - risks[50]) <= 0.0005)
    }

    @Test func ordersThatALimitRolledUpAreReported() throws {
        let orders = ["ann": TestShop.regular(30, gap: 10, silence: 8, amount: 10)]
        let limited = try TestShop(orders, ladders: Presets.fourTierLadders, limits: StateLimits(bytes: 10_000))
        let (long, short) = (["sum": "spend(365d)"], ["sum": "spend(90d)"])
        #expect(try limited.json("/v1/count", long).number("sum") != 300)
        #expect(try limited.json("/v1/count", long).number("incomplete_customers") == 1)
        #expect(try limited.json("/v1/count", short).number("incomplete_customers") == 0)
        for path in ["/v1/follow-up", "/v1/customers/ann", "/v1/rules"] {
            #expect(try limited.json(path).number("incomplete_customers") == 1, "\(path)")
        }
        #expect(
            limited.caveats("/v1/customers.csv", ["where": "spend(365d) >= 300"]).first?.contains("1 customer") == true)
        #expect(try limited.text("/v1/customers/ann", ["as": "text"]).contains("a limit has rolled up"))
        let whole = try TestShop(orders, ladders: Presets.fourTierLadders).json("/v1/count", long)
        #expect(whole.number("sum") == 300 && whole.number("incomplete_customers") == 0)
    }
}
