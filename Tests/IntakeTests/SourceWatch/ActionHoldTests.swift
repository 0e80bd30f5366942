// Tests when campaigns must wait because orders may be missing, so that nobody who has just bought gets a win-back.
// The watch begins such a hold with the control record `ordersMissing`, and ends it with `ordersComplete`.
import Intake
import Testing

@Suite struct ActionHoldTests {
    private let shop = WatchedShop()

    // MARK: A silent input

    @Test func missingClicksAreAProblemButHoldNothing() {
        shop.receiveClicks(at: officeHours(weeks: 2))
        #expect(shop.problems(at: utc("2026-01-19T12:00")) == ["no clicks from tracker"])
        #expect(shop.takeControlRecords() == [])
    }

    @Test func missingOrdersHoldNothingWithoutWaitForOrders() {
        shop.options.holdsActions = false
        shop.receiveOrders(at: officeHours(weeks: 2))
        #expect(shop.problems(at: utc("2026-01-19T12:00")) == ["no orders from store"])
        #expect(shop.takeControlRecords() == [])
    }

    #if SLOW_TESTS
    @Test func aHoldOutlastsARestartUntilTheOperatorDeclaresThatSilenceReal() {
        shop.receiveOrders(at: officeHours(weeks: 4))
        shop.watch.catchUp(to: utc("2026-02-02T15:00"))
        _ = shop.takeControlRecords()

        shop.restart()
        #expect(shop.takeControlRecords() == ["ordersMissing 2026-02-02T15:00"])

        shop.declareSilenceReal()
        shop.restart()
        #expect(shop.problems(at: utc("2026-02-03T09:00")) == [])
        #expect(shop.takeControlRecords().last == "ordersComplete 2026-02-03T09:10")

        // The declaration does not cover the next silence.
        shop.receiveOrders(at: [utc("2026-02-03T09:01")])
        #expect(shop.problems(at: utc("2026-02-03T13:00")) == ["no orders from store"])
    }
    #endif

    // MARK: Records that cannot be read yet, as behind an open transaction

    @Test(arguments: [false, true]) func unreadOrdersHoldActionsButUnreadClicksDoNot(holdsActions: Bool) {
        shop.options.holdsActions = holdsActions
        shop.receiveOrders(at: [utc("2026-01-05T10:01")], from: .store)
        shop.receiveClicks(at: [utc("2026-01-05T10:01")])
        shop.watch.noteUnread(["tracker"])
        #expect(!shop.watch.areActionsHeld)
        shop.watch.noteUnread(["store", "tracker"])
        #expect(shop.watch.areActionsHeld == holdsActions)
        shop.watch.noteUnread([])
        #expect(!shop.watch.areActionsHeld)
    }

    // MARK: An outage of the brokers
    //
    // While the brokers are away, the receiver may keep webhooks in a spool on its disk. The watch learns of an outage
    // from the watermark, which is the time at which all inputs were last read to their end.

    @Test(arguments: [false, true]) func actionsWaitUntilASpoolHasBeenRead(hasSpool: Bool) {
        let outageStart = utc("2026-01-05T10:01")
        let outageEnd = utc("2026-01-05T10:21")
        shop.options.hasSpool = hasSpool
        shop.watch.catchUp(to: outageStart)
        shop.watch.noteWatermark(outageStart, now: outageStart + 5_000)
        #expect(shop.takeControlRecords() == [])

        // The brokers are back, and the first spooled order arrives.
        shop.watch.noteWatermark(outageStart, now: outageEnd)
        shop.receiveOrders(at: [outageEnd])
        shop.watch.catchUp(to: outageEnd)
        #expect(shop.takeControlRecords() == (hasSpool ? ["ordersMissing 2026-01-05T10:00"] : []))

        // Everything has been read.
        shop.watch.noteWatermark(outageEnd, now: outageEnd + 500)
        #expect(shop.takeControlRecords() == (hasSpool ? ["ordersComplete 2026-01-05T10:30"] : []))
    }

    @Test func aBacklogHoldsActionsOnlyIfTheBrokersWereAwayDuringIt() {
        let start = utc("2026-01-05T10:01")
        shop.options.hasSpool = true
        /// The brokers answer, but a backlog keeps the watermark at `start`.
        func isHeldAfterAnswer(atSecond second: Int64) -> Bool {
            let now = start + second * 1_000
            shop.watch.noteWatermark(start, answeredAt: now, now: now)
            return shop.watch.areActionsHeld
        }
        for second: Int64 in [0, 20, 40, 60] { #expect(!isHeldAfterAnswer(atSecond: second)) }
        // More than 30 seconds without an answer are an outage.
        for second: Int64 in [100, 101] { #expect(isHeldAfterAnswer(atSecond: second)) }

        let backlogEnd = start + 102_000
        shop.watch.noteWatermark(backlogEnd, answeredAt: backlogEnd, now: backlogEnd)
        #expect(!shop.watch.areActionsHeld)
    }

    @Test func aHoldIsSavedOnlyOnceItsControlRecordHasBeenTaken() {
        shop.options.hasSpool = true
        shop.watch.noteWatermark(utc("2026-01-05T10:01"), now: utc("2026-01-05T10:21"))
        #expect(!shop.saveAndLoad().areActionsHeld)
        #expect(shop.takeControlRecords().count == 1)
        #expect(shop.saveAndLoad().areActionsHeld)
    }
}
