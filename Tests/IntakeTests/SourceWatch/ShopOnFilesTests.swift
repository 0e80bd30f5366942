// Tests a shop whose orders come only from uploaded files (docs/orders/files.md). Nothing is known about the days after
// its latest file, so the watch stops the rules' clock there with the control record `timeStops`. Once orders arrive
// live, it starts the clock again with `timeResumes`.
import Intake
import Testing

@Suite struct ShopOnFilesTests {
    private let shop = WatchedShop()

    init() { shop.options.mayLiveOnFiles = true }

    @Test func timeStandsStillUntilALiveOrderIsNewerThanTheLatestFile() {
        shop.importFile(ordersPlacedAt: officeHours(weeks: 4), at: utc("2026-01-31T12:00"))
        #expect(
            shop.takeControlRecords() == [
                "importBegins 2026-01-30T16:50", "timeStops 2026-01-30T16:50", "importEnds 2026-01-30T16:50",
            ])
        // A week without orders is no problem between two files.
        #expect(shop.problems(at: utc("2026-02-06T12:00")) == [])
        shop.importFile(ordersPlacedAt: officeHours(weeks: 5), at: utc("2026-02-07T12:00"))

        // A restart repeats where the time stands. Neither an order from before that nor a click moves it.
        shop.restart()
        shop.receiveOrder(.order, placedAt: utc("2026-02-03T10:00"), arrivingAt: utc("2026-02-08T10:00"))
        shop.receiveClicks(at: [utc("2026-02-08T11:00")])
        #expect(shop.takeControlRecords() == ["timeStops 2026-02-06T16:50"])

        shop.receiveOrders(at: [utc("2026-02-08T12:00")])
        #expect(shop.takeControlRecords() == ["timeResumes"])
    }

    @Test(arguments: [("2026-02-10T12:00", false), ("2026-02-20T12:00", true)])
    func anImportStopsTheTimeOnlyAfterTwoWeeksWithoutALiveOrder(importedAt: String, stopsTime: Bool) {
        shop.receiveOrders(at: [utc("2026-02-01T12:00")])
        shop.importFile(ordersPlacedAt: officeHours(weeks: 4), at: utc(importedAt))
        #expect(shop.takeControlRecords().contains("timeStops 2026-01-30T16:50") == stopsTime)
    }

    @Test func timeStopsAtTheImportIfTheFileHasALaterOrder() {
        shop.importFile(ordersPlacedAt: [utc("2026-02-01T20:00")], at: utc("2026-02-01T09:00"))
        #expect(shop.takeControlRecords().contains("timeStops 2026-02-01T09:00"))
    }

    @Test func timeResumesOnceTheShopHasConnectedASource() {
        shop.importFile(ordersPlacedAt: officeHours(weeks: 4), at: utc("2026-01-31T12:00"))
        // The configuration of a shop with a source does not allow it to rely on files.
        shop.options.mayLiveOnFiles = false
        shop.restart()
        #expect(shop.problems(at: utc("2026-02-02T12:00")) == ["no orders in the whole shop"])
        #expect(shop.takeControlRecords().contains("timeResumes"))
    }
}
