// Tests what the cockpit shows of a shop that lives on files, in which the time stands still for the rules.
import Analysis
import Codec
import Engine
import Foundation
import History
import Model
import Rules
import ShopSupport
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

private let day = TestShop.day

/// A shop that gains two customers a day. Each orders for 10 at noon on every fourth day for 60 days, and is lost 5 days
/// later. So it takes 320 a day, has 130 customers who are not lost, and loses 2 a day. Day 0 is the first file's last day.
private final class FileShop {
    let engine: Engine
    let store: HistoryStore
    private let version: Version
    private let firstEnd: Int64
    private var lastDay: Int64 = -201

    /// The first file ends `age` days before `TestShop.now`.
    init(age: Int64, grace: Int64 = 0) throws {
        let rungs: [LadderSource.Rung] = [.init(name: "best", rule: "recency < 5"), .init(name: "lost", rule: nil)]
        version = .shop(ladders: [LadderSource(name: "tier", rungs: rungs, grace: grace)], clock: .wall)
        engine = try version.makeEngine()
        store = try HistoryStore(Database.inMemory, .init(days: 400, bytes: 1 << 30))
        firstEnd = TestShop.now - age * day
    }

    func noon(_ days: Int64) -> Int64 { firstEnd + days * day }

    /// Uploads the days up to `end`, that many days after `TestShop.now`. The last day's orders are placed `early` ms
    /// before noon, and only the customers who came on a day that `stays` accepts still order.
    @discardableResult
    func upload(until end: Int64, early: Int64 = 0, stays: (Int64) -> Bool = { _ in true }) throws -> TestShop {
        let (now, isFirst) = (TestShop.now + end * day, engine.ordersKnownUntil == nil)
        engine.beginImport(isAnnounced: true)
        if isFirst { engine.stopTime(at: noon(end) - early, now: nil) }
        for today in lastDay + 1...end {
            for came in stride(from: today, through: max(-200, today - 60), by: -4) where stays(came) {
                let at = noon(today) - (today == end ? early : 0)
                for name in ["a", "b"] { order("\(name)\(came)", at: at, now: now, mute: isFirst ? .backfill : .none) }
            }
        }
        lastDay = end
        engine.endImport(until: noon(end) - early, at: now)
        engine.settle(at: now)
        return try TestShop([engine], version, recordingIn: store, now: now)
    }

    private func order(_ customer: String, at: Int64, now: Int64, mute: Mute) {
        let outcome = engine.send(.purchase, customer, id: "\(at)", at: at, arrivingAt: now, amount: 1_000, mute: mute)
        #expect(outcome == .accepted)
    }
}

extension TestShop.JSON {
    fileprivate func kpi(_ id: String) -> Self { objects("kpis").first { $0.string("id") == id } ?? [:] }
    fileprivate var alerts: [String] { objects("alerts").compactMap { $0.string("id") } }
}

@Suite struct BetweenFilesTests {
    #if SLOW_TESTS
    @Test(arguments: [5, 15 * 365] as [Int64]) func figuresEndWithTheFiles(age: Int64) throws {
        let files = try FileShop(age: age)
        let shop = try files.upload(until: 0)
        let (overview, end) = (try shop.json("/v1/overview"), CivilTime.text(files.noon(0)))
        #expect(overview.string("as_of") == end)
        #expect(overview.object("period").string("to") == String(end.prefix(10)))
        #expect(overview.kpi("revenue").number("value") == 9_600)
        #expect(overview.kpi("revenue").number("previous") == 9_600)
        #expect(overview.kpi("best").number("previous") == 130)
        for response in [overview, try shop.json("/v1/status")] {
            #expect(response.string("orders_known_until") == end)
            #expect(response["orders_are_stale"] as? Bool == (age > 7))
        }
        let fit = try Fit(AllShards(shop.cockpit.shards), rules: files.engine.rules, currency: "USD")
        #expect(fit.asOf == files.noon(0) && fit.historyDays == 200)
        #expect(shop.caveats("/v1/report").contains { $0.hasPrefix("the files end on") } == (age > 5))
    }
    #endif

    @Test func aLiveShopHasNoKnownTime() throws {
        let shop = try TestShop(
            ["ann": [(3, 10)]], ladders: [LadderSource(name: "tier", rungs: [.init(name: "all", rule: nil)])])
        for response in [try shop.json("/v1/overview"), try shop.json("/v1/status")] {
            #expect(response["orders_known_until"] is NSNull && response["orders_are_stale"] as? Bool == false)
        }
    }

    #if SLOW_TESTS
    @Test func aLastDayThatStopsEarlyIsLeftOut() throws {
        let files = try FileShop(age: 5)
        let period = try files.upload(until: 0, early: day / 8).json("/v1/overview").object("period")
        #expect(period.string("to") == String(CivilTime.text(files.noon(-1)).prefix(10)))
    }

    @Test(arguments: [(2, 7), (2, 28), (15 * 365, 7)] as [(Int64, Int64)])
    func anUploadsMovesBelongToItsDaysAndRaiseNoAlert(age: Int64, fileDays: Int64) throws {
        let files = try FileShop(age: age)
        try files.upload(until: 0)
        for end in stride(from: fileDays, through: 4 * fileDays, by: Int(fileDays)) {
            let shop = try files.upload(until: end)
            let overview = try shop.json("/v1/overview")
            #expect(overview.alerts == [])
            for key in ["value", "previous"] {
                #expect(abs((overview.kpi("churn_rate").number(key) ?? 0) - 60 / 130) < 0.001, "\(key) on day \(end)")
            }
            let lost = try shop.json("/v1/customers", ["moved": "7d", "from": "best", "limit": "1000"])
            #expect(lost.objects("rows").count == 2 * Int(fileDays))
            #expect(try files.store.changes(.init(), limit: 1).first?.at == TestShop.now + end * day)
        }
    }

    @Test func datesWithinAnUploadShowItsMovesAndNoChurnRate() throws {
        let files = try FileShop(age: 2)
        try files.upload(until: 0)
        try files.upload(until: 7)
        let shop = try files.upload(until: 14)
        let (part, whole) = (["period": "2026-03-04..2026-03-06"], ["period": "2026-03-03..2026-03-09"])
        let overview = try shop.json("/v1/overview", part)
        #expect(overview.kpi("revenue").number("value") == 960)
        #expect(overview.kpi("churn_rate").number("value") == nil)
        #expect(try shop.json("/v1/overview", whole).kpi("churn_rate").number("value") == 0.107692)
        let tiers = try shop.json("/v1/tiers", part)
        #expect(["from", "to"].map(tiers.object("moves_period").string) == ["2026-03-03", "2026-03-09"])
        #expect(tiers.objects("rungs").first?.number("left") == 14)
    }

    @Test func aFileInWhichCustomersStayAwayRaisesTheAlert() throws {
        let files = try FileShop(age: 2)
        try files.upload(until: 0)
        try files.upload(until: 7)
        let overview = try files.upload(until: 14) { $0 > 7 }.json("/v1/overview")
        let alert = overview.objects("alerts").first { $0.string("id") == "left_best" }
        #expect(alert?.number("value") == 130 && alert?.number("usual") == 14)
    }

    @Test(arguments: [5, 15 * 365] as [Int64]) func aCustomersNextChangeCountsFromTheEndOfTheFiles(age: Int64) throws {
        let files = try FileShop(age: age, grace: day / 4)
        let shop = try files.upload(until: 0)
        // The customer last ordered on day -1, and falls with day 4. The grace period begins when that is announced,
        // unless the files are over a month old.
        let start = age == 5 ? TestShop.now : files.noon(4) - day / 2
        let ahead = try shop.json("/v1/customers/a-1").objects("ahead")
        #expect(ahead.map { $0.string("at") } == [CivilTime.text(start + day / 4)])
        let text = try shop.text("/v1/customers/a-1", ["as": "text"])
        #expect(text.contains("orders are known until \(CivilTime.text(files.noon(0)).prefix(10))"))
        #expect(try shop.json("/v1/profiles/a-1").string("as_of") == CivilTime.text(TestShop.now))
    }

    @Test func aCustomerWhoIsAboutToFallIsOnTheFollowUpList() throws {
        let shop = try FileShop(age: 5).upload(until: 0)
        let display = try shop.cockpit.displayFit()
        let reasons = try shop.cockpit.shards.map { shard throws(Problem) -> FollowUpReason? in
            let entries = try FollowUpEntries(shard, "orders_total > 0", display)
            return entries.reader.ordinal(ofAnyID: Array("a-1".utf8)).flatMap {
                entries.entry($0, entries.reader.features($0))?.reason
            }
        }
        #expect(reasons.parts == [.falling])
    }

    @Test func aCampaignIsMeasuredOnceTheFilesCoverItsWindow() throws {
        let (files, folder) = (try FileShop(age: 20), try TemporaryFolder())
        func measured(_ shop: TestShop) throws -> Double? {
            let campaigns = try CampaignShop(shop, path: folder.url("campaigns.db").path)
            try campaigns.record(CampaignShop.entry("a-30", daysAgo: 40))
            #expect(
                try CampaignMeasurer(store: campaigns.recorder.store, shards: shop.cockpit.shards).measureDue(now: 0))
            return try campaigns.listed().first?.number("measured")
        }
        #expect(try measured(files.upload(until: 0)) == 0)
        #expect(try measured(files.upload(until: 14)) == 1)
    }
    #endif
}
