// Tests who is on the follow-up list without a warning, how urgent a call is, and how calls are put off.
import Codec
import Engine
import HTTPServer
import History
import Model
import Rules
import Testing
import Threads
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct CallListTests {
    private static let ladder = LadderSource(
        name: "tier",
        rungs: [
            .init(name: "top", rule: "spend(365d) >= 1000"), .init(name: "lost", rule: "recency >= 200"),
            .init(name: "other", rule: nil),
        ])
    private static let orders: TestShop.Orders = [
        "punctual": TestShop.regular(4, gap: 90, silence: 80, amount: 9_000),
        "daily": TestShop.regular(30, gap: 1, silence: 20, amount: 900)
            + TestShop.regular(30, gap: 1, silence: 20, amount: 900),
        "late": TestShop.regular(5, gap: 20, silence: 25, amount: 900) + [(340, 900)],
        "warned": [(100, 20), (101, 20)], "once": [(31, 10)], "new": [(29, 900)], "gone": [(250, 10)],
        "rising": TestShop.regular(3, gap: 20, silence: 10, amount: 300),
        "far": TestShop.regular(3, gap: 20, silence: 10, amount: 200),
        "shrinking": [(10, 100), (95, 400), (150, 400)],
    ]

    private let shop: TestShop
    private let store: FollowUpStore
    private let now = TrustedClock.systemClocks().real
    private var today: Int64 { now / TestShop.day }

    init() throws {
        store = try FollowUpStore(Database.inMemory)
        let quiet = WarningSource(name: "quiet", severity: .low, rule: "recency >= 90")
        shop = try TestShop(Self.orders, ladders: [Self.ladder], warnings: [quiet], fit: TestShop.fit).storing(store)
    }

    private func rows(_ parameters: [String: String] = [:]) throws -> [TestShop.JSON] {
        shop.cockpit.invalidateFollowUpCache()
        return try shop.json("/v1/follow-up", parameters).objects("rows")
    }

    private func ids(_ reason: String = "") throws -> [String] {
        try rows(["reason": reason]).compactMap { $0.string("customer_id") }
    }

    private func post(_ id: String, _ body: String) -> Int {
        Int(shop.cockpit.handle(HTTPRequest("/v1/follow-up", ["id": id], post: Array(body.utf8))).status)
    }

    private func putOff(_ id: String, days: Int64) -> Int {
        post(id, #"{"done":false,"until":"\#(dayText(today + days))","note":"on holiday"}"#)
    }

    private func mark(_ id: String, _ reason: String, episode: Int64, at time: Int64) throws {
        try store.add(FollowUpMark(reason: reason, episode: episode, by: nil, at: time), of: Array(id.utf8))
    }

    @Test func lateCustomersAreListedWithoutAWarningAndPunctualOnesAreNot() throws {
        let rows = try rows()
        #expect(try ids() == ["daily", "late", "warned", "once"])
        #expect(rows.map { $0.string("reason") } == ["past-gap", "past-gap", "quiet", "past-gap"])
        #expect(rows.map { $0.string("urgency") } == ["today", "this_week", "today", "this_week"])
        #expect(rows.map { $0.number("usual_gap_days") } == [1, 20, 1, nil])
        let loss = try #require(try shop.json("/v1/customers/daily").number("expected_loss"))
        let weighted = try #require(rows.first?.number("risk_weighted_spend"))
        #expect(abs(loss - weighted * 60 / 365) < 0.01 && rows.first?.number("expected_loss") == loss)
    }

    @Test(arguments: [
        ("daily", "usually orders every day"), ("late", "usually orders every 20 days"),
        ("warned", "ordered on only 2 days, 1 day apart"),
    ])
    func theExplanationStatesTheRhythm(id: String, line: String) throws {
        #expect(try shop.text("/v1/customers/\(id)", ["as": "text"]).contains("\n\(line)\n"))
    }

    @Test(arguments: [TestShop.fit, nil]) func aLateYearlyBuyerRanksByTheirUsualOrder(fit: Fit?) throws {
        let orders: TestShop.Orders = [
            "yearly": TestShop.regular(3, gap: 365, silence: 410, amount: 5_000), "small": [(100, 20)],
            "gone": TestShop.regular(3, gap: 30, silence: 410, amount: 9_000),
        ]
        let quiet = WarningSource(name: "quiet", severity: .low, rule: "recency >= 90")
        let shop = try TestShop(orders, ladders: [Self.ladder], warnings: [quiet], fit: fit, followUp: "recency >= 7")
        let rows = try shop.json("/v1/follow-up").objects("rows")
        #expect(rows.map { $0.string("customer_id") } == ["yearly", "small", "gone"])
        #expect(rows.map { $0.number("usual_order") } == [5_000, nil, nil] && rows[0].number("yearly_spend") == 0)
        let byValue = try shop.json("/v1/follow-up", ["sort": "value"]).objects("rows")
        #expect(byValue.first?.string("customer_id") == "small")
    }

    @Test func theExpectedLossIsStoredDailyAndComparedOnlyWithinOneHorizon() throws {
        let shop = try TestShop(["late": [(50, 900)], "old": [(398, 1)]], ladders: [Self.ladder], fit: TestShop.fit)
        let store = try HistoryStore(":memory:", .init(days: 10_000, bytes: 1 << 30))
        let history = HistoryQueries(store, nil) { _ in }
        let aggregates = try shop.cockpit.aggregatesCache.current()
        let (day, key) = (aggregates.today, "expected loss 60d USD")
        try history.saveOrderAggregates(aggregates, rewritesAllDays: false)
        let stored = try #require(try store.dailyValues(key, from: day, to: day)[day])
        #expect(try stored > 0 && shop.json("/v1/customers/late").number("expected_loss") == Double(stored) / 100)

        try store.setDailyValues(key, [day - 31: 700])
        #expect(try DailyAggregates(aggregates, history).expectedLoss(day - 31, horizon: 90) == nil)
        shop.cockpit.history = history
        let kpi = try shop.json("/v1/overview").objects("kpis").first { $0.string("id") == "expected_loss" }
        #expect(kpi?.number("previous") == 7)
    }

    @Test func aRisingCustomerIsOneOrderFromTheTop() throws {
        #expect(try ids("near-top") == ["rising"])
        #expect(post("rising", #"{"done":true}"#) == 204)
        #expect(try ids("near-top").isEmpty && ids("done") == ["rising"])
    }

    @Test func aWeeklyBuyerCanBeRisingFromTheDayAfterAnOrder() throws {
        let orders: TestShop.Orders = [
            "weekly": TestShop.regular(9, gap: 6, silence: 2, amount: 105),
            "today": TestShop.regular(9, gap: 6, silence: 0, amount: 105),
            "daily": TestShop.regular(9, gap: 1, silence: 6, amount: 1),
        ]
        let shop = try TestShop(orders, ladders: [Self.ladder], fit: TestShop.fit).storing(store)
        func listed(_ reason: String) throws -> [String?] {
            try shop.json("/v1/follow-up", ["reason": reason]).objects("rows").map { $0.string("customer_id") }
        }
        #expect(try listed("near-top") == ["weekly"])
        try mark("weekly", FollowUpMark.putOff, episode: today, at: TestShop.now)
        #expect(try listed("") == ["weekly"])
    }

    /// The five days with an order span 200 days.
    @Test(arguments: [Int64(2), 8]) func aBurstOfOrdersIsNoHabit(gap: Int64) throws {
        let orders: TestShop.Orders = ["burst": TestShop.regular(4, gap: gap, silence: 10, amount: 9) + [(210, 9)]]
        let shop = try TestShop(orders, ladders: [Self.ladder], fit: TestShop.fit)
        #expect(try shop.text("/v1/customers/burst", ["as": "text"]).contains("irregularly, every 50 days on average"))
    }

    @Test func aSteadyYearlyBuyerIsNotRising() throws {
        let orders: TestShop.Orders = [
            "yearly": TestShop.regular(2, gap: 365, silence: 10, amount: 900),
            "monthly": TestShop.regular(2, gap: 30, silence: 10, amount: 450),
        ]
        let shop = try TestShop(orders, ladders: [Self.ladder], fit: TestShop.fit)
        let rows = try shop.json("/v1/follow-up", ["reason": "near-top"]).objects("rows")
        #expect(rows.map { $0.string("customer_id") } == ["monthly"])
    }

    @Test func aFollowUpIsPutOffAndPutBack() throws {
        #expect(putOff("late", days: 9) == 204 && putOff("late", days: 5) == 204)
        #expect(try !ids().contains("late") && ids("done").isEmpty)
        #expect(try rows(["reason": "put-off"]).map { $0.object("put_off").string("until") } == [dayText(today + 5)])
        #expect(try shop.text("/v1/follow-up.csv", ["reason": "put-off"]).contains("\(dayText(today + 5)),on holiday"))
        #expect(post("late", #"{"done":false}"#) == 204)
        #expect(try ids().contains("late") && ids("put-off").isEmpty)
    }

    @Test func anInvalidDatePutsNothingOff() {
        #expect(putOff("late", days: 0) == 400 && putOff("late", days: 400) == 400)
        for date in [#""2030-02-30""#, "7", "[]"] { #expect(post("late", #"{"done":false,"until":\#(date)}"#) == 400) }
        #expect(post("late", #"{"done":true,"until":"\#(dayText(today + 5))"}"#) == 400)
        #expect(store.marks.isEmpty)
    }

    @Test(arguments: ["once", "gone", "far"]) func aCallComesFirstOnItsDayWhateverTheReason(id: String) throws {
        try mark(id, FollowUpMark.putOff, episode: today, at: TestShop.now)
        #expect(try ids().first == id && rows().first?.string("urgency") == "today")
        #expect(try rows(["sort": "value"]).first?.string("customer_id") == "daily")
        #expect(post(id, #"{"done":true}"#) == 204)
        #expect(try !ids().contains(id) && ids("done") == [id])
        #expect(post(id, #"{"done":false}"#) == 204)
        #expect(try ids().first == id)
    }

    @Test func anOrderCancelsTheCall() throws {
        try mark("late", FollowUpMark.putOff, episode: today + 5, at: TestShop.now - 30 * TestShop.day)
        #expect(try ids("put-off").isEmpty)
    }

    @Test func aWarningSoonAfterACallIsNoNewReason() throws {
        try mark("late", "quiet", episode: 1, at: TestShop.now)
        try mark("warned", "past-gap", episode: 1, at: now - 3 * TestShop.day)
        #expect(try ids("done") == ["late", "warned"])
        try mark("warned", "past-gap", episode: 1, at: now - 15 * TestShop.day)
        #expect(try ids("done") == ["late"])
    }

    @Test func aCallStaysPutOffAfterAMerge() throws {
        #expect(putOff("once", days: 5) == 204)
        shop.merge("once", into: "late")
        #expect(try ids("put-off") == ["late"])
        #expect(post("late", #"{"done":false}"#) == 204)
        #expect(try ids("put-off").isEmpty)
    }

    /// The customer 007 has granted `marketing` and refused `sms`.
    @Test(arguments: [("marketing", 1), ("sms", 0)]) func aRefusalHoldsForEveryList(consent: String, rows: Int) throws {
        var version = NamedShop.version
        version.contact.consent = consent
        version.warnings = []
        version.ladders = [
            LadderSource(
                name: "tier", rungs: [.init(name: "top", rule: "orders(90d) >= 4"), .init(name: "other", rule: nil)])
        ]
        let shop = try NamedShop.make(version).storing(store)
        #expect(try shop.json("/v1/follow-up", ["reason": "near-top"]).objects("rows").count == rows)
        try mark("007", FollowUpMark.putOff, episode: today + 5, at: now)
        #expect(try shop.json("/v1/follow-up", ["reason": "put-off"]).objects("rows").count == rows)
        #expect(shop.cockpit.shards.existing([Array("007".utf8)], onlyContactable: true).count == rows)
    }
}

extension TestShop {
    fileprivate func storing(_ marks: FollowUpStore) -> TestShop {
        TestShop(Cockpit(cockpit.shards, cockpit.options, followUpStore: marks))
    }
}
