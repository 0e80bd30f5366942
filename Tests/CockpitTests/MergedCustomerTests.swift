// Checks how the cockpit (rfmd's web dashboard and query API) responds as customers are merged and erased.
import Codec
import Engine
import HTTPServer
import History
import Model
import Rules
import ShopSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct MergedCustomerTests {
    private let engine: Engine
    private let shop: TestShop

    /// Each of the customers c0 to c5 ordered 40 days ago.
    init() throws {
        var version = Version.shop(ladders: Presets.fourTierLadders)
        (version.mergesCustomers, version.erasesCustomers) = (true, true)
        let engine = try version.makeEngine()
        let at = CampaignShop.time(daysAgo: 40)
        for number in 0..<6 { #expect(engine.send(.purchase, "c\(number)", at: at, amount: 100) == .accepted) }
        engine.finishSlice(advancingTo: TestShop.now)
        self.engine = engine
        shop = TestShop([engine], version)
    }

    private func erase(_ id: String) {
        Array(id.utf8).withUnsafeBytes { engine.erase($0, at: nil, announcedAt: nil, mute: .none) }
        engine.finishSlice(advancingTo: TestShop.now)
    }

    /// Merges two customers without emitting events, so that only the state shows the merge.
    private func merge(_ old: String, into new: String) {
        Array(new.utf8).withUnsafeBytes { survivor in
            let state = Array(old.utf8).withUnsafeBytes {
                engine.leave($0, into: survivor, at: nil, announcedAt: nil, mute: .backfill)
            }
            engine.suspend(survivor, at: nil, mute: .backfill)
            state.withUnsafeBytes {
                _ = engine.join(survivor, state: $0, isLast: true, followsSender: false, wasSentBefore: false)
            }
        }
        engine.finishSlice(advancingTo: TestShop.now)
    }

    @Test func aMergedOrErasedCustomerLeavesTheLosersAtOnce() throws {
        let aggregates = try shop.cockpit.aggregatesCache.current()
        let (opening, yesterday) = (aggregates.days.opening, aggregates.today - 1)
        let periods = PeriodPair(yesterday...yesterday, earlier: opening...opening)
        func losers() throws -> [String]? {
            try shop.cockpit.revenueChange(aggregates, periods)?.customerIDs.map { String(decoding: $0, as: UTF8.self) }
        }
        #expect(try losers() == ["c0", "c1", "c2", "c3", "c4"])
        merge("c0", into: "c5")
        #expect(try losers() == ["c5", "c1", "c2", "c3", "c4"])
        erase("c1")
        #expect(try losers() == ["c5", "c2", "c3", "c4"])
    }

    private func listed(_ parameters: [String: String]) throws -> [String] {
        try shop.json("/v1/customers", parameters).objects("rows").compactMap { $0.string("customer_id") }
    }

    /// The survivor is the id that remains after a merge.
    @Test func aFormerIDFindsTheSurvivor() throws {
        merge("c0", into: "c1")
        let customer = try shop.json("/v1/customers/c0")
        #expect(customer.string("customer_id") == "c1")
        #expect(customer["former_ids"] as? [String] == ["c0"])
        #expect(try listed(["q": "c0"]) == ["c1"])
        #expect(try shop.text("/v1/customers/c0", ["as": "text"]).contains("former ids: c0"))
        #expect(try shop.json("/v1/profiles/c0").string("customer_id") == "c1")
        erase("c1")
        #expect(shop.cockpit.handle(HTTPRequest("/v1/profiles/c0")).status == 404)
    }

    @Test func aContactLookupFollowsAChainOfMergesOnlyIfAsked() throws {
        merge("c0", into: "c1")
        merge("c1", into: "c2")
        Array("c3".utf8).withUnsafeBytes { engine.suspend($0, at: nil, mute: .none) }
        let plain = try shop.text("/v1/contacts", post: #"{"ids":["c0"]}"#)
        #expect(plain.contains(#""customers":[],"unknown":["c0"]"#))
        let followed = try shop.text("/v1/contacts", post: #"{"ids":["c0","c3"],"follow_merges":true}"#)
        #expect(followed.contains(#""open_merges":1"#))
        #expect(followed.contains(/"customer_id":"c0".*"merged_into":"c2","being_merged":false/))
        #expect(followed.contains(/"customer_id":"c3".*"merged_into":null,"being_merged":true/))
    }

    @Test func aMergeThatIsUnderWayIsShown() throws {
        #expect(try shop.text("/v1/customers/c1").contains(#""being_merged":false"#))
        Array("c1".utf8).withUnsafeBytes { engine.suspend($0, at: nil, mute: .none) }
        #expect(try shop.text("/v1/customers/c1").contains(#""being_merged":true"#))
    }

    @Test func aNewCustomerHasNoRungUntilTheirMergeEnds() throws {
        Array("new".utf8).withUnsafeBytes { engine.suspend($0, at: nil, mute: .none) }
        #expect(engine.send(.purchase, "new", at: TestShop.now, amount: 100) == .accepted)
        #expect(try shop.text("/v1/customers/new").contains(#""tier":null"#))
        #expect(shop.cockpit.handle(HTTPRequest("/v1/profiles/new")).status == 503)
    }

    @Test func aScanInChunksVisitsEachRemainingCustomerOnce() {
        let reader = CustomerReader(engine)
        let list = CustomerIDList(reader, chunkSize: 2)
        func ids(_ chunk: Int) -> [String] {
            list.ordinals(inChunk: chunk, reader).map { String(decoding: reader.id(of: $0), as: UTF8.self) }
        }
        #expect(ids(0) == ["c0", "c1"])
        erase("c0")
        erase("c3")
        #expect(ids(1) + ids(2) + ids(3) == ["c2", "c4", "c5"])
    }

    @Test func aCachedPageLeavesOutAnErasedCustomer() throws {
        #expect(try listed(["limit": "3"]) == ["c0", "c1", "c2"])
        erase("c4")
        #expect(try listed(["limit": "3", "page": "2"]) == ["c3", "c5"])
    }

    @Test func mergedIDsAreOneCampaignMemberWithTheEarliestEntry() throws {
        let campaigns = try CampaignShop(shop)
        try campaigns.record(CampaignShop.entry("c0", "holdout", daysAgo: 50), CampaignShop.entry("c1", daysAgo: 45))
        merge("c0", into: "c1")
        _ = try campaigns.campaign()
        let store = campaigns.recorder.store
        let record = try #require(try store.campaigns().first)
        var members: [CampaignStore.MemberRow] = []
        try store.forEachMember(of: record) { members.append($0) }
        #expect(members.map(\.arm) == ["holdout"])
        #expect(members.first?.outcome?.after == WindowTotals(orders: 2, spend: 200))

        try campaigns.record(CampaignShop.entry("c1", daysAgo: 55))
        members = []
        try store.forEachMember(of: record) { members.append($0) }
        #expect(members.map(\.enteredAt) == [CampaignShop.time(daysAgo: 55)])
    }
}
