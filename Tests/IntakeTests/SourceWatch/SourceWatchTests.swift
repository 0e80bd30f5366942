// Tests when an input's silence becomes a problem (docs/development/details/sources.md, "The rhythm").
//
// The watch divides time into slots of five minutes, and remembers in which of them an input has delivered. That is
// the input's rhythm. A silence is too long once the input has missed 18 slots in which it usually delivers, or once
// it has lasted three times as long as any earlier one.
import Codec
import Intake
import Model
import TestSupport
import Testing

@Suite struct SourceWatchTests {
    private let shop = WatchedShop()

    // MARK: A shop that sells every working day

    #if SLOW_TESTS
    @Test func aWeekendIsNoProblemButEighteenMissedOrdersOnMondayAre() {
        shop.receiveOrders(at: officeHours(weeks: 4))
        // The 18th missing order is that of Monday at 11:50, whose slot ends at 11:55.
        #expect(shop.problems(at: utc("2026-02-02T11:54")) == [])
        #expect(shop.takeControlRecords() == [])
        #expect(shop.problems(at: utc("2026-02-02T15:00")) == ["no orders from store"])
        #expect(shop.takeControlRecords() == ["ordersMissing 2026-02-02T11:55"])

        // The next order ends the problem. The shards wait five to ten minutes more, for the other missed orders.
        shop.receiveOrders(at: [utc("2026-02-03T10:01")])
        #expect(shop.problems(at: utc("2026-02-03T10:02")) == [])
        #expect(shop.takeControlRecords() == ["ordersComplete 2026-02-03T10:10"])

        shop.restart()
        let storeOrders = shop.watch.status.first { $0.topic == "store" && $0.kind == .orders }
        #expect(storeOrders?.gap == utc("2026-01-30T16:50")...utc("2026-02-03T10:01"))
    }

    @Test func anUpdateOfAnOldOrderDoesNotEndTheSilence() {
        let now = utc("2026-02-02T15:00")
        shop.receiveOrders(at: officeHours(weeks: 4))
        shop.receiveOrder(.order, placedAt: utc("2026-01-20T10:00"), arrivingAt: now)
        #expect(shop.problems(at: now) == ["no orders from store"])
    }
    #endif

    @Test func ordersFromAnotherInputDoNotHideTheSilence() {
        shop.receiveOrders(at: officeHours(weeks: 2))
        shop.receiveOrders(at: [utc("2026-01-19T11:00"), utc("2026-01-19T13:00")], from: .tracker)
        #expect(shop.problems(at: utc("2026-01-19T13:01")) == ["no orders from store"])
    }

    @Test func importedHistoryShowsThatAStoreWhichHasNeverDeliveredIsOverdue() {
        shop.receiveBackfill(ordersPlacedAt: officeHours(weeks: 4).reversed(), arrivingAt: utc("2026-01-31T12:00"))
        #expect(shop.problems(at: utc("2026-02-02T11:00")) == [])
        shop.receiveOrders(at: [utc("2026-02-02T11:30")], from: .tracker)
        #expect(shop.problems(at: utc("2026-02-02T12:00")) == ["no orders in the whole shop"])
        shop.receiveOrders(at: [utc("2026-02-02T12:01")], from: .store)
        #expect(shop.problems(at: utc("2026-02-02T12:02")) == [])
    }

    @Test func oneBusyMondayIsEnoughForANewShopToExpectTheNext() {
        let busyMonday = series(of: 60, from: utc("2026-01-05T09:00"), every: 10.minutes)
        let orderOnSunday = utc("2026-01-11T12:00")
        shop.receiveOrders(at: busyMonday + [orderOnSunday])
        #expect(shop.problems(at: utc("2026-01-12T11:00")) == [])
        #expect(shop.problems(at: utc("2026-01-12T12:00")) == ["no orders from store"])
    }

    @Test func aRestartForgetsDeliveriesThatAWrongClockDatedYearsAhead() {
        shop.receiveOrders(at: [utc("2040-01-01T00:00")])
        shop.restart()
        #expect(shop.watch.status.allSatisfy { $0.latest == nil })
    }

    // MARK: Inputs that deliver in bursts

    /// Returns the times at which a billing run charges its 24 subscribers.
    private func billingRun(at start: Int64) -> [Int64] { series(of: 24, from: start, every: 10.minutes) }

    /// The runs on the first of each month, from January to May.
    private var monthlyBillingRuns: [Int64] { (1...5).flatMap { billingRun(at: utc("2026-0\($0)-01T06:00")) } }

    @Test func aNightlyBatchIsMissedOnTheThirdNight() {
        // The last batch arrives on 25 January. Each has one order from each of the 20 hours before it.
        for night in series(of: 21, from: utc("2026-01-05T02:00"), every: 1.days) {
            for age in 1...20 { shop.receiveOrder(placedAt: night - age.hours, arrivingAt: night) }
        }
        #expect(shop.problems(at: utc("2026-01-28T02:00")) == [])
        #expect(shop.takeControlRecords() == [])
        #expect(shop.problems(at: utc("2026-01-28T02:05")) == ["no orders from store"])
    }

    @Test func thePausesAfterTestOrdersAndBetweenMonthlyBillingRunsAreNoProblem() {
        let testOrders = series(of: 3, from: utc("2026-01-01T00:00"), every: 1.hours)
        shop.receiveOrders(at: testOrders, from: .store)
        shop.receiveOrders(at: monthlyBillingRuns, from: .billing)
        #expect(shop.problems(at: utc("2026-06-01T06:00")) == [])
        #expect(shop.takeControlRecords() == [])
    }

    @Test func fortnightlyBillingIsNoProblemUntilItsThirdMissedRun() {
        // The last run is on 13 April, so the third after it is due on 25 May.
        for start in series(of: 8, from: utc("2026-01-05T06:00"), every: 14.days) {
            shop.receiveOrders(at: billingRun(at: start), from: .billing)
        }
        #expect(shop.takeControlRecords() == [])
        #expect(shop.problems(at: utc("2026-05-26T00:00")) == ["no orders from billing"])
    }

    @Test func signUpsBetweenMonthlyRunsDoNotMakeTheWatchExpectARunEveryWeek() {
        let signUps = series(of: 21, from: utc("2026-01-05T12:00"), every: 6.days)
        shop.receiveOrders(at: (monthlyBillingRuns + signUps).sorted(), from: .billing)
        #expect(shop.takeControlRecords() == [])
    }
}

#if SLOW_TESTS
/// Tests the same rules on a year of orders from Online Retail, a British wholesaler.
@Suite(.enabled(if: SampleOrder.dataFolder != nil, "set RFMD_TEST_DATA to the folder that holds online_retail/"))
struct RealShopSilenceTests {
    /// The times of the invoices that name a customer, in UTC. The file has London's local time.
    private func orderTimes() throws -> [Int64] {
        let script = #"""
            xz -dc "$1/online_retail/online_retail.csv.xz" | grep -aE '^[0-9].*,[0-9.]+,[^,]*$' |
            grep -aoE '20[0-9-]{8} [0-9:]{8}' | sort -u | TZ=Europe/London date -f - +%s
            """#
        let run = try Command.run("sh", ["-c", script, "sh", SampleOrder.dataFolder ?? "."])
        let times = run.outputText.split(separator: "\n").compactMap { Int64($0) }.map { $0 * 1_000 }
        try #require(times.count > 17_000)
        return times
    }

    /// 1 January 1970 was a Thursday, which is three days after a Monday.
    private func isWeekday(_ time: Int64) -> Bool { (time / 1.days + 3) % 7 < 5 }

    @Test func onlyHolidaysAreMistakenForOutages() throws {
        let shop = WatchedShop()
        shop.receiveOrders(at: try orderTimes())
        let alarms = shop.watch.announcements.filter { $0.kind == .ordersMissing }
        let dates = alarms.map { CivilTime.text($0.time ?? 0).prefix(10) }
        // The shop closed at noon before Christmas. The other days are Good Friday and England's bank holidays.
        #expect(dates == ["2010-12-23", "2011-04-22", "2011-04-29", "2011-05-02", "2011-05-30", "2011-08-29"])
    }

    /// Supposes an outage from 09:00 UTC on each weekday on which the shop sold, from its second week on.
    @Test func anOutageInTheMorningIsNoticedThatDay() throws {
        let times = try orderTimes()
        var rhythm = Rhythm()
        var outages = 0
        var noticedTooLate: [String] = []
        for (order, nextOrder) in zip(times, times.dropFirst()) {
            _ = rhythm.add(order)
            let outageStart = nextOrder / 1.days * 1.days + 9.hours
            let isLastOrderBeforeOutage = order < outageStart && outageStart <= nextOrder
            guard isLastOrderBeforeOutage, isWeekday(nextOrder), nextOrder > times[0] + 7.days else { continue }
            outages += 1
            let noticedAt = try #require(rhythm.overdueSlot) * Rhythm.slotMilliseconds
            if noticedAt >= outageStart + 13.hours { noticedTooLate.append(CivilTime.text(outageStart)) }
        }
        #expect(outages > 240)
        #expect(noticedTooLate == [])
    }
}
#endif
