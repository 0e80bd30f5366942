// Checks that erased customer ids are removed from the databases of the cockpit (the web UI). Also checks that the
// customer counts per rung (segment) still add up after an erasure or a merge.
import Foundation
import History
import TestSupport
import Testing

@Suite struct StoreErasureTests {
    private let folder: TemporaryFolder
    /// The id of the erased customer. It is distinctive, so that it can be searched for in the raw files.
    private static let marker = Array("marker-4711".utf8)
    private static let erased: ErasureLookup = {
        $0 == StoreErasureTests.marker ? CustomerErasure(at: 900, day: 1) : nil
    }

    init() throws { folder = try TemporaryFolder() }

    private func hasMarker(_ name: String) -> Bool {
        ["", "-wal"].contains { suffix in
            let bytes = FileManager.default.contents(atPath: folder.url(name + suffix).path)
            return bytes?.range(of: Data(StoreErasureTests.marker)) != nil
        }
    }

    private func history() throws -> HistoryStore {
        try HistoryStore(folder.url("history.db").path, .init(days: 200, bytes: 1 << 30))
    }

    private func write(_ store: HistoryStore, _ id: [UInt8], _ from: String?, _ to: String?, at: Int64, day: Int64 = 0)
        throws
    {
        var batch = HistoryBatch()
        batch.changes = [
            Change(
                at: at, day: day, customer: id, kind: .rung, subject: "tier", from: from, to: to, cause: .event,
                version: "v1")
        ]
        try store.write(batch)
    }

    @Test func anErasedIDIsRemovedFromTheHistoryAndCountedAsLeavingItsLastRung() throws {
        let store = try history()
        try write(store, StoreErasureTests.marker, nil, "good", at: 100)
        #expect(hasMarker("history.db"))
        try store.exclude(StoreErasureTests.erased)
        #expect(try store.changes(.init(), limit: 10).isEmpty)
        try store.removeErased()
        #expect(try store.moves(on: "tier", after: 500) == [.init(from: "good", to: ""): 1])
        try write(store, StoreErasureTests.marker, "good", "best", at: 200)
        #expect(try store.moves(on: "tier", after: 500) == [.init(from: "best", to: ""): 1])
        try store.compact()
        #expect(!hasMarker("history.db"))
        #expect(try store.changes(.init(), limit: 10).isEmpty)
    }

    @Test func aReturningCustomerKeepsTheirNewChanges() throws {
        let store = try history()
        try write(store, StoreErasureTests.marker, nil, "best", at: 100)
        try write(store, StoreErasureTests.marker, nil, "good", at: 2_000)
        try store.exclude { _ in CustomerErasure(through: 900, at: 900, day: 0) }
        try store.removeErased()
        #expect(try store.changes(.init(), limit: 10).map(\.to) == ["good"])
    }

    @Test func aMergedIDLeavesItsRungWithoutADowngrade() throws {
        let store = try history()
        try write(store, [1], nil, "best", at: 100)
        try write(store, [2], nil, "good", at: 200)
        try write(store, [1], "best", nil, at: 900, day: 1)
        #expect(try store.moves(on: "tier", after: 500) == [.init(from: "best", to: ""): 1])
        let crossing = HistoryStore.Crossing(ladder: "tier", rungs: ["best"], isArrival: false)
        #expect(try store.count(crossing, in: [.init(after: 500, until: 1_000)]) == [0])
        try store.fillInRungCounts("tier", backTo: 0, from: 2, ["good": 1]) { ($0 + 1) * 500 }
        #expect(try store.rungCounts(on: "tier", [0])[0] == ["best": 1, "good": 1])
        #expect(try store.changes(.init(), of: [[1], [2]], limit: 10).map(\.at) == [200, 100])
    }

    @Test func followUpMarksAndNotesAreDeleted() throws {
        let store = try FollowUpStore(folder.url("ticks.db").path)
        let mark = FollowUpMark(reason: "overdue", episode: 1, by: nil, at: 100, note: "called")
        for id in [StoreErasureTests.marker, [2]] { try store.add(mark, of: id) }
        try store.add(mark, of: StoreErasureTests.marker, keepsEarlier: true)
        #expect(hasMarker("ticks.db"))
        try store.removeErased(StoreErasureTests.erased)
        try store.compact()
        #expect(!hasMarker("ticks.db"))
        #expect(store.marks == [[2]: [mark]])
    }

    @Test(arguments: [false, true]) func anErasedMemberStaysInTheirGroupWithoutAnID(isMeasured: Bool) throws {
        let store = try CampaignStore(folder.url("campaigns.db").path)
        let campaign = CampaignRecord(name: "mail", kind: .external, window: 10)
        let member = CampaignMember(customer: StoreErasureTests.marker, arm: "action", enteredAt: 100)
        #expect(try store.add([member], to: campaign, CampaignChanges()) == 1)
        let totals = WindowTotals(orders: 2, spend: 500)
        if isMeasured {
            var due = try store.unmeasured(endedBy: 500, limit: 10)
            due[0].outcome = MemberOutcome(after: totals, before: nil)
            try store.save(due, at: 500)
        }
        #expect(hasMarker("campaigns.db"))
        store.exclude(StoreErasureTests.erased)
        try store.removeErased()
        #expect(try store.add([member], to: campaign, CampaignChanges()) == 0)
        try store.compact()
        #expect(!hasMarker("campaigns.db"))
        var outcomes: [MemberOutcome?] = []
        try store.forEachMember(of: campaign) { outcomes.append($0.outcome) }
        #expect(outcomes == [MemberOutcome(after: isMeasured ? totals : nil, before: nil)])
        var changes = CampaignChanges()
        changes.window = 20
        try store.change("mail", changes)
        #expect(try store.unmeasured(endedBy: 500, limit: 10).isEmpty)
    }
}
