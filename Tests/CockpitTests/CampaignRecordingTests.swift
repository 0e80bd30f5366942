// Tests how the cockpit (rfmd's web UI and query API) records campaigns and measures their results. Results must
// outlive the orders and settings that they were computed from.
//
// A campaign is either a playbook, which rfmd runs itself, or an external campaign, which rfmd knows only from feedback
// such as "sent" and "opened". A customer who enters a campaign becomes a member of an arm (a variant) or of the
// holdout (the control group). Their outcome is what they buy in a window that starts at their entry. A change to a
// playbook's holdout or arms begins a new phase, which is measured separately.
import Analysis
import Codec
import Foundation
import HTTPServer
import History
import Model
import Rules
import TestSupport
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct CampaignRecordingTests {
    private typealias Shop = CampaignShop

    private func shop(_ orders: TestShop.Orders = ["ann": [(1, 1)]], path: String = ":memory:") throws -> Shop {
        try Shop(try TestShop(orders, ladders: []), path: path)
    }

    private func totals(_ sums: OutcomeSums?) -> [Double] {
        sums.map { [Double($0.customers), Double($0.buyers), $0.orders, $0.spend] } ?? []
    }

    @Test func aWindowIncludesItsStartAndExcludesItsEnd() throws {
        let shop = try shop(["ann": [(71, 1), (70, 2), (41, 4), (40, 8), (11, 16), (10, 32)]])
        try shop.record(Shop.entry("ann", daysAgo: 40), Shop.entry("unknown", "holdout", daysAgo: 40))
        let groups = try shop.campaign().groups
        #expect(totals(groups["action"]?.outcomes["top"]) == [1, 1, 2, 2_400])
        #expect(totals(groups["action"]?.before) == [1, 1, 2, 600])
        #expect(totals(groups["holdout"]?.outcomes["top"]) == [1, 0, 0, 0])
    }

    /// Ann is measured, with one order. Bo has two since entering, one before, and one that was refunded.
    @Test func ordersCountFromTheFirstDay() throws {
        let shop = try shop(["ann": [(35, 1), (2, 1)], "bo": [(6, 1), (4, 1), (3, -1), (1, 1)], "cy": [(0, 1)]])
        try shop.record(
            Shop.entry("ann", daysAgo: 40), Shop.entry("bo", daysAgo: 5), Shop.entry("cy", "holdout", daysAgo: 1),
            Shop.entry("unknown", "holdout", daysAgo: 1))
        let listed = try #require(try shop.listed().first)
        #expect(listed["orders_so_far"] as? [String: Int] == ["action": 3, "holdout": 1])
        #expect(listed.number("measured") == 1 && listed.objects("arms").first?.number("orders") == 1)
        #expect(listed.string("last_result_at") == "2026-03-27T12:00:00.000Z")
        let record = try #require(try shop.recorder.store.campaigns().first)
        let measurer = CampaignMeasurer(store: shop.recorder.store, shards: shop.cockpit.shards, batchSize: 1)
        #expect(try measurer.ordersSoFar(in: record) == ["action": 3, "holdout": 1])
    }

    @Test func onlyTheFirstEntryCountsAndItIsMeasuredADayAfterItsWindow() throws {
        let shop = try shop()
        try shop.record(Shop.entry("ann", daysAgo: 31), Shop.entry("bo", daysAgo: 30))
        try shop.record(Shop.entry("ann", daysAgo: 31), Shop.entry("ann", daysAgo: 2))
        let campaign = try shop.campaign()
        #expect(campaign.groups["action"]?.entered == 2)
        #expect(campaign.groups["action"]?.outcomes["top"]?.customers == 1)
        #expect(campaign.lastEntryAt == Shop.time(daysAgo: 30))
        #expect(campaign.nextResultAt == TestShop.now + TestShop.day)
    }

    @Test func entriesOlderThanTheOrderRetentionAreNotMeasured() throws {
        let shop = try shop(["ann": [(490, 5), (1, 1)], "bo": [(380, 5)]])
        try shop.record(
            Shop.entry("ann", daysAgo: 500), Shop.entry("unknown", daysAgo: 500), Shop.entry("bo", daysAgo: 390),
            Shop.feedback("old", "bo", .sent, daysAgo: 390))
        let listed = try shop.listed()
        #expect(listed.map { $0.string("name") } == ["old", "win_back"])
        // A campaign without a holdout group also needs the orders from the window before the entry.
        #expect(listed.map { $0.number("unmeasurable") } == [1, 2])
        #expect(listed.map { $0.number("measured") } == [0, 1])
    }

    @Test func aLaterImportCorrectsAnOutcomeAndALossyRecountDoesNot() throws {
        let folder = try TemporaryFolder()
        let path = folder.url("campaigns.db").path
        func spend(_ orders: TestShop.Orders, daysLater: Int64) throws -> Double? {
            let shop = try shop(orders, path: path)
            try shop.record(
                Shop.entry("ann", daysAgo: 40), Shop.entry("bo", daysAgo: 40), Shop.entry("cy", daysAgo: 40))
            let measurer = CampaignMeasurer(store: shop.recorder.store, shards: shop.cockpit.shards, batchSize: 2)
            #expect(try measurer.measureDue(now: daysLater * TestShop.day))
            try measurer.correctRecent(now: daysLater * TestShop.day)
            return try shop.recorder.summaries().first?.campaign.groups["action"]?.outcomes["top"]?.spend
        }
        #expect(try spend(["ann": [(30, 1)]], daysLater: 0) == 100)
        #expect(try spend(["ann": [(30, 1)], "cy": [(30, 2)]], daysLater: 1) == 300)
        #expect(try spend(["ann": [(1, 1)]], daysLater: 2) == 300)
        #expect(try spend(["bo": [(30, 4)]], daysLater: 8) == 300)
    }

    /// A shard that responds to queries, but reports a given status and lag.
    private struct ShardWithStatus: ShardProvider {
        let status: FollowerStatus
        let working: FollowedShards
        let shardCount = 1
        func start() {}
        func stop() {}
        func queryShards(
            _ each: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
        ) {
            working.query { [status] in
                var shard = $0
                shard.lagMilliseconds = status.shards[0].lagMilliseconds ?? 0
                each(shard)
            }
            finally([])
        }
    }

    @Test(arguments: [(nil, 0, true), (nil, 120_000, false), ("away", 0, false)] as [(String?, Int64, Bool)])
    func nobodyIsMeasuredWhileAShardIsUnavailableOrLagging(problem: String?, lag: Int64, isMeasured: Bool) throws {
        var status = FollowerStatus()
        status.shards = [.init(index: 0, problem: problem, asOf: TestShop.now, lagMilliseconds: lag)]
        let shards = FollowedShards()
        let shop = try shop()
        shards.start([ShardWithStatus(status: status, working: shop.cockpit.shards)])
        try shop.record(Shop.entry("ann", daysAgo: 40))
        let store = shop.recorder.store
        let finished = try CampaignMeasurer(store: store, shards: shards).measureDue(now: 0)
        #expect(finished == isMeasured)
        #expect(try store.unmeasured(endedBy: .max / 2, limit: 9).isEmpty == isMeasured)
    }

    @Test func noRecipientsAreSelectedWhileAShardIsLagging() throws {
        var status = FollowerStatus()
        status.shards = [.init(index: 0, problem: nil, asOf: TestShop.now, lagMilliseconds: 600_000)]
        let (shards, shop) = (FollowedShards(), try shop())
        shards.start([ShardWithStatus(status: status, working: shop.cockpit.shards)])
        #expect(throws: Problem.self) { try shards.query { _ in }.requireCurrentConsents() }
        try shop.cockpit.shards.query { _ in }.requireCurrentConsents()

        let (lagging, named) = (FollowedShards(), try NamedShop.make().cockpit)
        lagging.start([ShardWithStatus(status: status, working: named.shards)])
        let cockpit = Cockpit(lagging, named.options)
        #expect(cockpit.handle(HTTPRequest("/v1/follow-up.csv")).status == 503)
        #expect(cockpit.handle(HTTPRequest("/v1/customers.csv", ["contactable": "1"])).status == 503)
        #expect(cockpit.handle(HTTPRequest("/v1/customers.csv")).status == 200)
    }

    @Test func resultsKeepTheLastCostSettingsAndANewSpendLimitIsRetroactive() throws {
        let folder = try TemporaryFolder()
        let path = folder.url("campaigns.db").path
        let orders = try TestShop(["ann": [(30, 100)]], ladders: [])
        let first = try Shop(orders, path: path)
        #expect(try first.cockpit.campaigns().isEmpty && !FileManager.default.fileExists(atPath: path))
        try first.record(Shop.entry("ann", daysAgo: 40))
        #expect(try first.campaign().groups["action"]?.outcomes["top"]?.spend == 10_000)

        var (settings, economics) = (CampaignSettings(), CampaignEconomics())
        (economics.margin, economics.spendLimit, economics.costs) = (0.4, 3_000, ["action": .init(perCustomer: 0.5)])
        settings.playbooks = ["win_back": economics]
        _ = try Shop(orders, path: path, settings)

        let later = try shop(path: path)
        let campaign = try later.campaign()
        #expect(campaign.economics == economics)
        let sums = campaign.groups["action"]?.outcomes["top"]
        #expect(sums?.spend == 3_000 && sums?.spendAboveLimit == 7_000)
        #expect(try later.recorder.store.offsets(of: "trials") == [0: 7])
    }

    @Test func aPlaybookHasNoVerdictUntilItsCostsAreKnown() throws {
        let shop = try shop()
        try shop.record(Shop.entry("ann", daysAgo: 40))
        #expect(CampaignResult(try shop.campaign()).problem == .unknownCosts)

        var (settings, economics) = (CampaignSettings(), CampaignEconomics())
        economics.defaultCosts.perOrder = 1_000
        settings.playbooks = ["win_back": economics]
        shop.recorder.apply(settings)
        #expect(try shop.campaign().economics == economics)
        #expect(CampaignResult(try shop.campaign()).verdict == .tooEarly)
    }

    @Test func aDeliveredCountFromFeedbackAloneIsMarkedPartial() throws {
        let shop = try shop()
        try shop.record(Shop.entry("ann", daysAgo: 40), Shop.feedback("win_back", "ann", .sent, daysAgo: 39))
        #expect(try shop.campaign().groups["action"]?.isDeliveredPartial == true)
    }

    @Test func aDamagedFileIsRefused() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(String(repeating: "not a database ", count: 100), to: "campaigns.db")
        #expect(#expect(throws: DatabaseFailure.self) { try CampaignStore(path) }?.isCorrupt == true)
    }

    @Test(arguments: [false, true]) func feedbackCountsOnceInAnyOrder(isReversed: Bool) throws {
        let shop = try shop(["ann": [(39, 5)]])
        let events = [
            Shop.feedback("spring", "ann", .sent, daysAgo: 40), Shop.feedback("spring", "ann", .sent, daysAgo: 35),
            Shop.feedback("spring", "ann", .opened, daysAgo: 34), Shop.feedback("spring", "ann", .opened, daysAgo: 33),
            Shop.feedback("spring", "bo", nil, daysAgo: 40), Shop.feedback("spring", "stranger", .clicked, daysAgo: 3),
        ]
        for event in isReversed ? events.reversed() : events {
            try shop.record(event)
            _ = try shop.cockpit.campaigns()
        }
        let campaign = try shop.campaign("spring")
        let group = try #require(campaign.groups["action"])
        #expect(campaign.kind == .external && campaign.groups["holdout"]?.entered == 1)
        #expect([group.entered, group.delivered, group.opened, group.clicked] == [1, 1, 1, 0])
        #expect(group.outcomes["top"]?.spend == 500)
    }

    @Test func feedbackAndSkippedEntriesAreCountedInTheirOwnPhase() throws {
        let shop = try shop()
        func skip(daysAgo: Int64) -> TrialEvent {
            let time = Shop.time(daysAgo: daysAgo)
            return .skipped(playbook: "win_back", customer: [99], reason: "cap", triggeredAt: time, at: time)
        }
        try shop.record(
            skip(daysAgo: 95), Shop.entry("ann", daysAgo: 90), skip(daysAgo: 80), skip(daysAgo: 80),
            Shop.entry("ann", daysAgo: 20, phase: "p2"), skip(daysAgo: 5),
            Shop.feedback("win_back", "ann", .sent, daysAgo: 19), Shop.feedback("win_back", "bo", .sent, daysAgo: 19))
        let phases = try shop.cockpit.campaigns()
        #expect(phases.map(\.phase) == ["p2", "p1"])
        #expect(phases.map(\.skipped) == [["cap": 1], ["cap": 2]])
        #expect(phases.map { $0.groups["action"]?.entered } == [1, 1])
        #expect(phases.map { $0.groups["action"]?.delivered } == [1, nil])
    }

    @Test func aConfiguredPlaybookIsListedAndKeepsItsCountOfDeliveredActions() throws {
        var version = NamedShop.version
        version.playbooks = [PlaybookSource(name: "win_back", trigger: .warning("quiet"))]
        let (named, phase, folder) = (try NamedShop.make(version), version.playbooks[0].phase, try TemporaryFolder())
        func start(delivered: Int) throws -> Shop {
            let destination =
                #"{"actions":[{"playbook":"win_back","phase":"\#(phase)","arm":"action","delivered":\#(delivered)}]}"#
            return try Shop(
                named, path: folder.url("campaigns.db").path,
                senderStatus: #"{"destinations":[\#(destination),{},\#(destination)]}"#)
        }
        let shop = try start(delivered: 1)
        #expect(try shop.listed().map { $0.number("entered") } == [0])
        #expect(try named.json("/v1/names").objects("playbooks").map { $0.string("name") } == ["win_back"])
        for customer in ["a", "b", "c"] { try shop.record(Shop.entry(customer, daysAgo: 1, phase: phase)) }
        #expect(try shop.cockpit.campaigns().map { $0.groups["action"]?.delivered } == [2])
        #expect(try start(delivered: 0).campaign().groups["action"]?.delivered == 2)
        #expect(try start(delivered: 9).campaign().groups["action"]?.delivered == 3)
        #expect(shop.send("POST /v1/campaigns/win_back/recipients", ["days": "3"]).status == 409)
    }

    @Test(arguments: [false, true]) func structuredAndBinaryCloudEventsAreParsed(isBinary: Bool) {
        func parse(_ type: String, _ members: String) -> TrialEvent? {
            let data = #"{"customer_id":"c7",\#(members),"rung":"top","decided_at":"2026-02-25T12:00:00.000Z"}"#
            let headers = [("ce_type", type), ("ce_id", "1")].map { RecordHeader(name: $0, value: Array($1.utf8)) }
            return Array((isBinary ? data : #"{"type":"\#(type)","id":"1","data":\#(data)}"#).utf8).withUnsafeBytes {
                let record = RawRecord(offset: 0, timestamp: nil, key: nil, value: $0, message: nil)
                return TrialEventParser().parse(record) { isBinary ? headers : [] }
            }
        }
        let entry = #"""
            "playbook":"win_back","arm":"action","phase":"p1","holdout":0.5,"weights":{"action":3},"ends_at":"2026-03-27T12:00:00.000Z"
            """#
        #expect(parse("rfm.trial.entered.v1", entry) == Shop.entry("c7", daysAgo: 0))
        let feedback = #""campaign":"spring","arm":null,"feedback":"held_out","occurred_at":"#
        #expect(
            parse("rfm.trial.feedback.v1", feedback + #""2026-02-25T12:00:00Z""#)
                == Shop.feedback("spring", "c7", nil, daysAgo: 0))
        // Feedback that is processed a day after it occurred gets no rung (segment), because the customer's rung may
        // have changed since the campaign.
        let late = CampaignMember(customer: Array("c7".utf8), arm: "holdout", enteredAt: Shop.time(daysAgo: 1))
        #expect(
            parse("rfm.trial.feedback.v1", feedback + #""2026-02-24T12:00:00Z""#)
                == .feedback(campaign: "spring", late, mark: nil, joins: true))
    }
}
