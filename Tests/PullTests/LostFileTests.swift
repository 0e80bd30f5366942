// Checks that a poller without its file, as after a restore or on another machine, still guards the history.
import Foundation
import Intake
import Model
import Pull
import Testing

private let day = CivilTime.millisecondsPerDay

/// The orders were placed an hour apart, beginning this many days before the test's start.
private func orders(_ ids: Range<Int>, daysAgo: Int64 = 10) -> [PulledOrder] {
    ids.enumerated().map { index, id in
        let placedAt = PollerRig.start - daysAgo * day + Int64(index) * 3_600_000
        let json = """
            {"id":\(id),"note":"\(id)","status":"completed","total":"10","currency":"EUR","customer_id":7,
            "date_created_gmt":"\(CivilTime.text(placedAt))"}
            """
        return PulledOrder(id: String(id), placedAt: placedAt, modifiedAt: placedAt, value: Array(json.utf8))
    }
}

extension PollerRig {
    fileprivate func loseFile() throws {
        try restart(at: mark)
        try FileManager.default.removeItem(at: file)
    }
}

@Suite struct LostFileTests {
    @Test(arguments: [
        (true, orders(1..<5, daysAgo: 1), "have become other orders"), (true, [], "have vanished"),
        (false, orders(1..<61, daysAgo: 5), "have become other orders"), (false, orders(100..<160), "ids"),
    ])
    func aChangedHistoryStopsThePull(isShop: Bool, changed: [PulledOrder], problem: String) throws {
        let rig = try PollerRig(isShop ? PollerRig.Shop() : PollerRig.Till(), orders: orders(1..<61))
        #expect(try rig.run().count == 60)
        try rig.loseFile()
        rig.source.orders = changed
        #expect(try rig.run(after: 60_000) == [])
        #expect(rig.problems.contains { $0.contains(problem) }, "\(rig.problems)")

        rig.source.orders = orders(1..<61)
        #expect(try rig.run(after: day).count == 60)
        #expect(rig.problems == [])
    }

    /// These orders are so few of all, and so far from both ends, that the sample alone would miss them.
    @Test func anOpenQuestionOutlivesTheFile() throws {
        let all = orders(1..<1_001, daysAgo: 60)
        let rig = try PollerRig(PollerRig.Shop(), orders: all)
        try rig.run()
        rig.source.orders.removeSubrange(500..<525)
        #expect(try rig.run(after: 7 * day) == [])
        try rig.loseFile()
        #expect(try rig.run(after: 60_000) == [])
        #expect(rig.problems.contains { $0.contains("25 recent orders have vanished") }, "\(rig.problems)")
    }
}
