// Checks what the poller writes, and when, through edits, restarts, lost files and failures.
import Foundation
import Intake
import Model
import Pull
import SQLite
import Testing
import Worker

private let minute: Int64 = 60_000
private let day = 1_440 * minute
private let week = 7 * day
private let start = PollerRig.start

/// The first word of `text` is the id. The times are relative to the test's start.
private func order(_ text: String, placed: Int64 = -day, modified: Int64? = nil) -> PulledOrder {
    let id = String(text.prefix { $0 != " " })
    let json = """
        {"id":\(id),"note":"\(text)","status":"completed","total":"10","currency":"EUR","customer_id":7,
        "date_created_gmt":"\(CivilTime.text(start + placed))"}
        """
    return PulledOrder(
        id: id, placedAt: start + placed, modifiedAt: start + (modified ?? placed), value: Array(json.utf8))
}

@Suite struct PollerTests {
    @Test func onlyOrdersPlacedDuringTheHistoryAreLive() throws {
        let rig = try PollerRig(orders: [order("1", placed: -week), order("2", placed: 0), order("3", modified: 0)])
        #expect(try rig.run() == ["1 (backfill)", "3 (backfill)", "2"])
        #expect(rig.mark.polledAt == start && rig.mark.oldest == start - week)
        #expect(try rig.run(after: week) == [])
        #expect(rig.mark.reread == .done(at: start + week))
    }

    @Test func aPollFindsALateCommitAndARereadASilentEdit() throws {
        let rig = try PollerRig(orders: [order("1"), order("2 archived")])
        try rig.run()
        rig.source.orders = [order("1 edited"), order("3", placed: -9 * minute)]
        #expect(try rig.run(after: minute) == ["3"])
        #expect(try rig.run(after: week) == ["1 edited"])
        #expect(try rig.run(after: week) == [])
    }

    @Test(arguments: ["1", "1 edited"]) func whatTheStoredMarkDoesNotCoverIsWrittenAgain(text: String) throws {
        let rig = try PollerRig(orders: [order("1"), order("2", placed: -minute)])
        try rig.run()
        let stored = rig.mark
        rig.source.orders[0] = order("1 edited", modified: 0)
        try rig.run(after: minute)
        rig.source.orders[0] = order(text, modified: 0)
        try rig.restart(at: stored)
        #expect(try rig.run() == [text])
        #expect(rig.dates == [start, start, start + minute, start + minute + 1])
    }

    @Test(arguments: ["deleted", "damaged", "old"]) func aLostFileCostsOneRewrite(fate: String) throws {
        let rig = try PollerRig(orders: [order("1", placed: -401 * day), order("2")])
        try rig.run()
        try rig.restart(at: rig.mark)
        let copy = try Data(contentsOf: rig.file)
        rig.source.orders.append(order("3", placed: 0))
        try rig.run(after: day)
        try rig.restart(at: rig.mark)
        try FileManager.default.removeItem(at: rig.file)
        if fate != "deleted" { try (fate == "old" ? copy : copy.prefix(5_000)).write(to: rig.file) }
        #expect(try rig.run() == ["1 (backfill)", "2", "3"])
        #expect(rig.mark.batch == 3)
        #expect(try rig.run(after: week) == [])
    }

    /// The statements are those of 0.6.0, which could not tell whether order 1 had been rejected.
    @Test func aFileOfTheFirstFormatKeepsItsOrders() throws {
        let rig = try PollerRig(PollerRig.Shop(), orders: [order("1", placed: -week)])
        try Database(store: rig.file.path).execute(
            """
            CREATE TABLE orders (
                id TEXT PRIMARY KEY, digest INTEGER, dated INTEGER, seen INTEGER, placed INTEGER, batch INTEGER
            ) WITHOUT ROWID;
            CREATE TABLE progress (batch INTEGER, source INTEGER, id_rule INTEGER);
            CREATE INDEX overridden ON orders (id) WHERE seen = -1;
            INSERT INTO progress VALUES (1, 1, NULL);
            INSERT INTO orders VALUES ('1', 5, \(start + 9), \(start), \(start - week), 1),
                ('2', 5, \(start), \(start), \(start - day), 1), ('3', 0, \(start), -1, \(start - 100 * day), 1),
                ('4', 5, \(start), \(start), \(start - 100 * day), 1);
            PRAGMA user_version = 1
            """)
        let identity = try Database(store: rig.file.path).identity()
        try rig.restart(at: #require(PullMark("1 \(identity) 1 \(start) \(start) 1 0 \(start) 0 0")))
        #expect(try rig.run() == ["3 gone", "1 (backfill)", "2 gone"])
        #expect(rig.dates[1] == start + 10)
        #expect(try rig.run(after: week) == ["1"])
    }

    @Test func aRetryThatAKillHasLostIsMadeAgain() throws {
        let rig = try PollerRig(PollerRig.Shop(), orders: [order("1", placed: day, modified: -day)])
        #expect(try rig.run() + rig.run(after: day - 11 * minute) == [])
        let stored = rig.mark
        #expect(try rig.run(after: minute) == ["1"])
        try rig.restart(at: stored)
        #expect(try rig.run() == ["1"])
    }

    @Test func anEditedQueryKeepsItsCursorAndIsConfirmedLive() throws {
        let rig = try PollerRig(orders: [order("1")])
        try rig.run()
        rig.source.orders += [order("2"), order("3", placed: day)]
        rig.fingerprint = 2
        try rig.restart(at: rig.mark)
        #expect(try rig.run(after: 2 * day) == ["2 (backfill)", "3", "1", "2"])
    }

    @Test func onlyTheShopsAnswerRemovesAnOrder() throws {
        let shop = PollerRig.Shop()
        let rig = try PollerRig(shop, orders: [order("1"), order("2"), order("3")])
        try rig.run()
        (shop.orders, shop.brokenID, shop.unlisted) = ([], "1", [order("2")])
        #expect(try rig.run(after: week) + rig.run(after: minute) == ["3 gone"])
        shop.brokenID = nil
        #expect(try rig.run(after: week) == ["1 gone"])
    }

    @Test(arguments: [true, false]) func aRecountFindsDeletionsOnlyInTheSameShop(isSameShop: Bool) throws {
        let rig = try PollerRig(PollerRig.Shop(), orders: [order("1")])
        try rig.run()
        rig.source.orders = []
        if !isSameShop { rig.fingerprint = 2 }
        try rig.restart(at: PullMark())
        #expect(try rig.run(after: minute) == (isSameShop ? ["1 gone"] : []))
    }

    @Test func aRepeatedIDFailsUnlessTheRowsAreEqual() throws {
        let rig = try PollerRig(orders: [order("1 north"), order("1 south")])
        #expect(try rig.run() == [])
        #expect(rig.problems == [])
        #expect(try rig.run(after: minute) == [])
        #expect(rig.problems == ["rfmd cannot fetch the orders of 'shop': the query returns the order '1' twice"])
        rig.source.orders[1] = order("1 north")
        #expect(try rig.run(after: minute) == ["1 north (backfill)"])
        #expect(rig.problems == [])
    }

    @Test func aPollFindsARepeatedIDWhoseFirstRowIsUnchanged() throws {
        let rig = try PollerRig(orders: [order("1 north", placed: -minute)])
        try rig.run()
        rig.source.orders.append(order("1 south", placed: -minute))
        #expect(try rig.run(after: minute) + rig.run(after: minute) == [])
        #expect(rig.problems.count == 1)
    }

    /// 700 of these orders fill a batch of 2 MiB.
    @Test func aPartThatFailsInItsSecondBatchLosesAndRepeatsNothing() throws {
        let padding = String(repeating: "x", count: 3_000 - order("1000 ").value.count)
        let texts = (1_000..<1_800).map { "\($0) " + padding }
        let rig = try PollerRig(orders: texts.map { order($0) } + [order("1000 again")])
        let first = try rig.run()
        #expect(first.count == 700 && !rig.mark.hasHistory)
        try rig.restart(at: rig.mark)
        #expect(try rig.run() == [])
        rig.source.orders.removeLast()
        #expect(try first + rig.run(after: minute) == texts.map { "\($0) (backfill)" })
        #expect(rig.mark.batch == 2 && rig.mark.hasHistory)
    }

    @Test func aWrongDateOrAHugeOrderBlocksNothing() throws {
        let huge = order("2 " + String(repeating: "x", count: 4_096))
        let rig = try PollerRig(orders: [order("1", modified: 26_000 * day), huge])
        #expect(try rig.run() == ["1 (backfill)"])
        rig.source.orders[0] = order("1 corrected", modified: 0)
        #expect(try rig.run(after: minute) == ["1 corrected"])
        #expect(rig.dates == [start, start + minute])
        #expect(
            rig.problems == [
                "rfmd cannot count 1 order of 'shop' (2): the record is too large for the topic's max.message.bytes"
            ])
    }

    @Test func aRereadThatTimesOutRestsAndStopsNoPoll() throws {
        let rig = try PollerRig(orders: [])
        try rig.run()
        rig.source.failure = { [unowned source = rig.source] since, _ in
            if since != nil { return nil }
            source.time += 5 * minute
            return PollerRig.outage
        }
        try rig.run(after: week)
        try rig.run(after: 44 * minute)
        #expect(rig.mark.polledAt == start + week + 49 * minute)
        #expect(rig.problems == [])
        try rig.run(after: minute)
        #expect(rig.problems == ["rfmd cannot reread the orders of 'shop': it is down"])
    }

    @Test func aLongPollEndsUnderARateLimitButIsNotTakenForFresh() throws {
        let rig = try PollerRig(orders: [])
        try rig.run()
        (rig.source.orders, rig.source.partSize) = ([order("1", placed: 0), order("2", placed: 0)], 1)
        var requests = 0
        rig.source.failure = { _, _ in
            requests += 1
            return requests.isMultiple(of: 2) ? PullFailure("slow down", remedy: "wait", retryAfter: 10 * minute) : nil
        }
        #expect(try rig.run(after: minute) == ["1"])
        #expect(rig.problems.count == 1)
        #expect(try rig.run(after: 9 * minute) == [])
        #expect(try rig.run(after: minute) == ["2"])
        #expect(rig.mark.cursor == start + minute && rig.mark.polledAt == start + minute)
    }

    @Test func aPollerWhoseSessionHasEndedWritesNothing() throws {
        let rig = try PollerRig(orders: [])
        try rig.run()
        rig.source.orders = [order("1", placed: 0)]
        rig.exchange.end()
        #expect(try rig.run(after: minute) == [])
    }

    @Test(arguments: ["7", "ann@example.com"]) func onlyANewOrderOfAnErasedPersonIsWritten(erasedID: String) throws {
        func annsOrder(_ id: Int, _ status: String, total: String = "10", placed: Int64 = -day) -> PulledOrder {
            let json = """
                {"id":\(id),"status":"\(status)","total":"\(total)","currency":"EUR","customer_id":7,
                "billing":{"email":"ann@example.com"},"date_created_gmt":"\(CivilTime.text(start + placed))"}
                """
            return PulledOrder(id: String(id), placedAt: start + placed, modifiedAt: start, value: Array(json.utf8))
        }
        let rig = try PollerRig(orders: [annsOrder(1, "processing")])
        #expect(try rig.run().count == 1)
        try rig.erase(erasedID)
        let new = annsOrder(4, "completed", placed: day)
        rig.source.orders = [annsOrder(1, "completed"), annsOrder(2, "checkout-draft"), annsOrder(3, "pending"), new]
        // The mapper skips the first of these as free, and rejects the second.
        rig.source.orders += [annsOrder(5, "completed", total: "0"), annsOrder(6, "completed", total: "much")]
        #expect(try rig.run(after: week) == [String(decoding: new.value, as: UTF8.self)])
    }
}
