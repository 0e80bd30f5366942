// Tests history reconstruction and backtests for a shop whose rules read portraits (customers' attributes, tags and
// preferences).
import Codec
import History
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct PortraitPastTests {
    private func shop(readsPortraits: Bool) throws -> TestShop {
        var version = NamedShop.version
        if readsPortraits {
            version.ladders[0].rungs[0].rule = "orders(90d) >= 2 && has(customer.region)"
            version.warnings[0].rule = "recency >= 8 && !has(customer.region)"
        }
        return try NamedShop.make(version)
    }

    @Test(arguments: [false, true]) func thePastIsAnEstimateIfALadderOrWarningReadsPortraits(reads: Bool) throws {
        let (shop, store) = (
            try shop(readsPortraits: reads), try HistoryStore(":memory:", .init(days: 400, bytes: 1 << 30))
        )
        try #require(try StateReconstruction(AllShards(shop.cockpit.shards), store)).run { _ in }
        let yesterday = TestShop.now / TestShop.day - 1
        #expect(try store.reconstruction()?.estimates == (reads ? [.portraits: yesterday] : [:]))
        // The customer who is known only from a profile is a prospect.
        #expect(try store.rungCounts(on: "tier", [yesterday])[yesterday]?.values.reduce(0, +) == 3)
        var filter = HistoryStore.Filter()
        filter.warning = "quiet"
        #expect(try store.changes(filter, limit: 1).isEmpty == reads)
    }

    @Test(arguments: [false, true]) func aBacktestMarksALadderThatReadsPortraits(reads: Bool) throws {
        let report = try shop(readsPortraits: reads).json("/v1/backtest", ["horizon": "14d"])
        #expect(report.objects("ladders").map { $0["estimated"] as? [String] } == [reads ? ["portraits"] : []])
    }
}
