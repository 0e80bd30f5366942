// Tests that reports use the ranks and `lost` flags that a ladder declares for its rungs, and that reports explain when
// a grace period or a margin delays a downgrade. A ladder is an ordered list of customer segments, and a rung is one
// such segment.
import Foundation
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct RungMeaningTests {
    /// In this ladder the best rung is evaluated second, and the lost flag is set on the rung named `gone`, not on the
    /// one named `lost`.
    private static let ladder = LadderSource(
        name: "card",
        rungs: [
            .init(name: "gone", rule: "recency >= 200", rank: 3, isLost: true),
            .init(name: "gold", rule: "orders(100d) >= 5", rank: 1),
            .init(name: "lost", rule: nil, rank: 2),
        ], grace: 30 * TestShop.day, margin: 1_250)

    private let shop: TestShop

    init() throws {
        shop = try TestShop(
            [
                "gold": TestShop.regular(6, gap: 5, silence: 1, amount: 100),
                // With the margin, four orders in the window are enough to stay gold. The fourth newest order left the
                // window 25 days ago.
                "pending": TestShop.regular(5, gap: 30, silence: 35, amount: 10) + [(126, 10), (127, 10)],
                "margin": [(110, 10), (40, 10), (30, 10), (20, 10), (15, 10)],
                "short": TestShop.regular(4, gap: 5, silence: 1, amount: 50),
                "gone": [(300, 30)],
            ], ladders: [RungMeaningTests.ladder])
    }

    @Test func theNamesRouteReportsRanksGraceAndMargin() throws {
        let ladder = try #require(try shop.json("/v1/names").objects("ladders").first)
        #expect(ladder.objects("rungs").map { $0.number("rank") } == [3, 1, 2])
        #expect(ladder.objects("rungs").map { $0["lost"] as? Bool } == [true, false, false])
        #expect(ladder.number("grace") == 30 * 86_400_000 && ladder.number("margin") == 1.25)
    }

    @Test func theOverviewCountsTheBestAndTheLostRung() throws {
        let overview = try shop.json("/v1/overview")
        let kpis = Dictionary(uniqueKeysWithValues: overview.objects("kpis").map { ($0.string("id"), $0) })
        #expect(kpis["best"]?.string("where") == #"card == "gold""# && kpis["best"]?.number("value") == 3)
        #expect(
            LostRungs(try shop.cockpit.aggregatesCache.current().rules)?.names == ["gone"] && kpis["churn_rate"] != nil)
        #expect(overview.objects("alerts").map { $0.string("where") } == [#"orders(100d) == 4 && card != "gold""#])
        #expect(try shop.json("/v1/tiers").objects("funnel").last?.number("customers") == 3)
    }

    @Test func aPendingDowngradeShowsItsDateAndHowToPreventIt() throws {
        let customer = try shop.json("/v1/customers/pending")
        let pending = try #require(customer.objects("ladders").first).object("pending_downgrade")
        #expect(pending.string("effective_at") == "2026-03-02T00:00:00.000Z" && pending.string("to") == "lost")
        let condition = try #require(pending.object("prevention").objects("conditions").first)
        #expect(condition.number("value") == 3 && condition.number("threshold") == 4)
        // The second downgrade also begins with a grace period, which is not a move.
        #expect(customer.objects("ahead").map { $0.string("to") } == ["lost", "gone"])
        let text = try shop.text("/v1/customers/pending", ["as": "text"])
        #expect(text.contains("a downgrade to lost takes effect on 2026-03-02, unless the rule for gold is met again"))
        #expect(text.contains("orders(100d) >= 5, actual 3 against 4"))
        #expect(try shop.text("/v1/customers/margin", ["as": "text"]).contains("the margin of 1.25 keeps"))
        #expect(try shop.text("/v1/customers.csv", ["q": "pending"]).hasSuffix(",2026-03-02 00:00\r\n"))
        #expect(try shop.json("/v1/follow-up").objects("rows").map { $0.string("reason") } == ["falling", "past-gap"])
    }

    @Test(arguments: ["/v1/rules", "/v1/tiers"]) func aRungCountsThoseWhoAreOnItWithoutQualifying(path: String) throws {
        let report = try shop.json(path)
        let kept = (report.objects("ladders").first ?? report).objects("rungs").map { $0.object("kept") }
        #expect(kept.map { $0.number("by_margin") } == [0, 1, 0] && kept.map { $0.number("by_grace") } == [0, 1, 0])
        #expect(kept.map { $0.string("grace_until") } == [nil, "2026-03-02T00:00:00.000Z", nil])
    }

    @Test func aWarningSaysHowManyOfItsCustomersAreLost() throws {
        let rungs: [LadderSource.Rung] = [.init(name: "lost", rule: "recency >= 90"), .init(name: "rest", rule: nil)]
        let shop = try TestShop(
            ["ann": [(5, 1)], "bo": [(40, 1)], "cy": [(100, 1)], "di": [(380, 1)]],
            ladders: [LadderSource(name: "tier", rungs: rungs)],
            warnings: [WarningSource(name: "quiet", severity: .low, rule: "recency >= 30")])
        let warning = try #require(try shop.json("/v1/rules").objects("warnings").first)
        #expect(warning.number("customers") == 3 && warning.number("lost_customers") == 2)
    }

    @Test func aRefundedOrderKeepsACustomerByTheHold() throws {
        let rungs: [LadderSource.Rung] = [.init(name: "recent", rule: "recency < 30"), .init(name: "old", rule: nil)]
        let shop = try TestShop(
            ["held": [(40, 10), (15, -10)], "recent": [(5, 10)], "old": [(40, 10)]],
            ladders: [LadderSource(name: "tier", rungs: rungs, hold: 30 * TestShop.day)])
        let recent = try #require(try shop.json("/v1/rules").objects("ladders").first?.objects("rungs").first)
        #expect(recent.number("customers") == 2 && recent.object("kept").number("by_hold") == 1)
    }

    /// Six orders are within the margin of seven, and four are not.
    @Test func aPreviewSaysWhoStaysAndWhoWaits() throws {
        let preview = try shop.json("/v1/rules/preview", post: #"{"ladders":{"card":{"gold":"orders(100d) >= 7"}}}"#)
        let kept = try #require(preview.objects("kept").first)
        #expect(kept.string("rung") == "gold" && kept.number("by_margin") == 1 && kept.number("by_grace") == 1)
        #expect(preview.objects("moves").map { $0.string("effective_at") } == ["2026-03-27T12:00:00.000Z"])
        let upgrade = try shop.json("/v1/rules/preview", post: #"{"ladders":{"card":{"gold":"orders(100d) >= 3"}}}"#)
        #expect(upgrade.objects("kept").isEmpty && upgrade.objects("moves").map { $0.string("effective_at") } == [nil])
    }

    @Test func aPreviewHasRevenueAndKeepsTheLaddersSettings() throws {
        let rungs = try #require(try shop.json("/v1/rules").objects("ladders").first).objects("rungs")
        #expect(rungs.map { $0.number("yearly_spend") } == [30, 720, 200])
        let preview = try shop.json("/v1/rules/preview", post: #"{"ladders":{"card":{"gold":"orders(100d) >= 4"}}}"#)
        #expect(preview.objects("moves").map { $0.number("yearly_spend") } == [200])
        for line in ["    grace: 30d\n", "    margin: 1.25\n", "name: 'gone', rank: 3, lost: true,"] {
            #expect(preview.string("configuration")?.contains(line) == true)
        }
    }
}
