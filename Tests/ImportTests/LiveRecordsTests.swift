// Tests importing alongside live records, which are the records already in the Kafka topics that rfmd reads. Each
// person must remain one customer, and each order must count once.
import Model
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite("Imports alongside live records")
struct LiveRecordsTests {
    private static let day: Int64 = CivilTime.parse("2025-09-14T08:12:31Z") ?? 0

    private struct LiveOrder {
        var customer: String
        var order: String
        var day: Int64 = 0
        var isImported = false
    }

    private func importer(_ orders: String, customers: String? = nil) throws -> Importer {
        var choices = ImportChoices()
        choices.currency = "EUR"
        return try Importer.read(
            [MemoryFile(orders)], customers: customers.map { MemoryFile("customers.csv", Array($0.utf8)) }, choices)
    }

    private func records(_ importer: Importer, _ live: [LiveOrder]) -> LiveRecords {
        let records = LiveRecords(importer)
        for record in live {
            let time = LiveRecordsTests.day + record.day * CivilTime.millisecondsPerDay
            records.add(customer: record.customer, order: (record.order, time), isImported: record.isImported)
        }
        return records
    }

    /// Returns each order's id followed by its customer's id.
    private func owners(_ importer: Importer) -> [String] {
        importer.events.filter { $0["type"] == "order" }.map { "\($0["order_id"] ?? "") \($0["customer_id"] ?? "")" }
    }

    private static let shop = """
        Name,Email,Created at,Total,Id
        #1036,ann@x.de,2025-03-28 12:00:00 +0100,94.90,5830114279681
        #1039,bo@x.de,2025-08-21 18:05:12 +0200,35.00,5830114341121
        #1042,Ann@x.de,2025-09-14 10:12:31 +0200,129.90,5830114402561
        """
    private static let live = [
        LiveOrder(customer: "7402118864129", order: "5830114402561"),
        LiveOrder(customer: "bo@x.de", order: "5830127739137"),
    ]

    @Test func liveCustomerIdsTakePrecedence() throws {
        let importer = try importer(Self.shop)
        let summary = try records(importer, Self.live).reconcile()
        #expect(
            owners(importer) == [
                "5830114279681 7402118864129", "5830114341121 bo@x.de", "5830114402561 7402118864129",
            ])
        #expect(
            summary
                == "1 customer is given the id that the live records use; for example, 'ann@x.de' in the files is imported as '7402118864129'\n"
        )
    }

    /// The customer export has a number for everyone, including customers who buy as guests.
    @Test func guestKeepsTheirLiveIdDespiteACustomerNumber() throws {
        let customers = "Customer ID,Email\n7402118864129,ann@x.de\n7402118896897,bo@x.de\n"
        let importer = try importer(Self.shop, customers: customers)
        _ = try records(importer, Self.live).reconcile()
        #expect(
            owners(importer) == [
                "5830114279681 7402118864129", "5830114341121 bo@x.de", "5830114402561 7402118864129",
            ])
    }

    @Test func guestsAndNumberedCustomersAreNotDuplicated() throws {
        let rows = (0..<100).map { "\(1_000 + $0),2025-09-14T08:12:31Z,user\($0)@x.de,10.00\n" }
        let live = (0..<100).map { number in
            LiveOrder(customer: number % 10 < 6 ? "user\(number)@x.de" : "\(500 + number)", order: "\(1_000 + number)")
        }
        let importer = try importer("Order Number,Order Date,Email,Order Total\n" + rows.joined())
        _ = try records(importer, live).reconcile()
        #expect(Set(importer.customers) == Set(live.map(\.customer)))
    }

    /// A customer whose orders all predate the live records may also have a customer number.
    @Test func unmatchedCustomersWhoMayHaveANumberAreRefused() throws {
        let rows = (0..<40).map { "\(1_000 + $0),2025-0\($0 < 20 ? 1 : 9)-14T08:12:31Z,user\($0)@x.de,10.00\n" }
        let live = (20..<40).map { number in
            LiveOrder(customer: number % 10 < 8 ? "user\(number)@x.de" : "\(500 + number)", order: "\(1_000 + number)")
        }
        let importer = try importer("Order Number,Order Date,Email,Order Total\n" + rows.joined())
        let refusal = #expect(throws: Refusal.self) { try records(importer, live).reconcile() }
        let message = try #require(refusal?.message)
        #expect(
            message.contains("in the files, such as 'user28@x.de', and by number in the live records, such as '528'"))
        #expect(
            message.contains("Of the 40 customers in the files, 20 are in the live records")
                && message.contains("--customers"))
        #expect(owners(importer).first == "1000 user0@x.de")
    }

    @Test func idsThatNeverOrderedNeitherBlockNorRename() throws {
        let importer = try importer("order no,date,customer no,email,total\nA-1,2025-09-14,17,ann@x.de,30.00\n")
        let records = LiveRecords(importer)
        for id in (0..<100).map({ "cookie-\($0)" }) + ["ann@x.de"] { records.addActivity(of: id, isImported: false) }
        _ = try records.reconcile()
        #expect(owners(importer) == ["A-1 17"] && importer.ledger.customers == ["17"])
    }

    /// Returns the owners after an import for which only the intake's stored owners are left.
    private func ownersAfterTrimming(_ orders: String, stored: [(String, String)]) throws -> [String] {
        let importer = try importer(orders)
        let records = LiveRecords(importer)
        records.isTruncated = true
        for (order, customer) in stored { records.addStoredOwner(customer, of: order) }
        _ = try records.reconcile()
        return owners(importer)
    }

    @Test func storedOwnersShowTheLiveIds() throws {
        let found = try ownersAfterTrimming(Self.shop, stored: Self.live.map { ($0.order, $0.customer) })
        #expect(found == ["5830114279681 7402118864129", "5830114341121 bo@x.de", "5830114402561 7402118864129"])
        #expect(throws: Refusal.self) { try ownersAfterTrimming(Self.shop, stored: [("9", "7402118864129")]) }
    }

    @Test func anEarlierImportIsNotTakenForTheSameOrdersUnderOtherIds() throws {
        func report(otherOrdersUpdatedAt times: [Int64]) throws -> String {
            let orders = "order no,date,customer no,total\n17,2025-09-13,K1,30.00\n18,2025-09-15,K1,20.00\n"
            let records = LiveRecords(try importer(orders))
            records.isTruncated = true
            records.addStoredOwner("K1", of: "17", updatedAt: Self.day)
            for (number, time) in times.enumerated() { records.addStoredOwner("K1", of: "\(number)", updatedAt: time) }
            return try records.reconcile()
        }
        #expect(try report(otherOrdersUpdatedAt: [Self.day, Self.day]).isEmpty)
        #expect(try report(otherOrdersUpdatedAt: [Self.day, Self.day + 60_000]).contains("2 orders from the period"))
    }

    @Test func aStoredOwnerTakesOnlyTheirOwnOrder() throws {
        let orders = "order no,date,customer no,total\n17,2024-09-14,K1,30.00\n18,2024-09-15,K1,20.00\n"
        #expect(try ownersAfterTrimming(orders, stored: [("17", "K2")]) == ["17 K2", "18 K1"])
        let reused = [("17", "K1"), ("17/2024-09-14", "K1")]
        #expect(try ownersAfterTrimming(orders, stored: reused) == ["17/2024-09-14 K1", "18 K1"])
    }

    @Test func anotherSystemsOrderNumbersDoNotMatchStoredOwners() throws {
        let rows = (10..<30).map { "\($0),2024-09-\($0),K\($0),30.00\n" }.joined()
        let stored = (10..<30).map { ("\($0)", "K\($0 + 1)") }
        #expect(try ownersAfterTrimming("order no,date,customer no,total\n" + rows, stored: stored).first == "10 K10")
    }

    @Test func reusedOrderNumberDoesNotMatchALiveOrder() throws {
        let importer = try importer("receipt no,date,customer no,total\n17,2024-09-14,K1,30.00\n")
        _ = try records(importer, [LiveOrder(customer: "K2", order: "17")]).reconcile()
        #expect(owners(importer) == ["17 K1"])
    }

    @Test func alreadyKnownOrdersAreMarked() throws {
        let orders = """
            order no,date,customer no,total,status
            A-1,2024-01-14,K1,30.00,paid
            A-2,2025-09-14,K1,30.00,paid
            A-3,2025-09-14,K2,30.00,cancelled
            A-4,2025-09-14,K1,30.00,cancelled
            """
        func knownOrders(isTruncated: Bool) throws -> [String: Bool] {
            let importer = try importer(orders)
            let live = [LiveOrder(customer: "K1", order: "A-2"), LiveOrder(customer: "K2", order: "A-3")]
            let records = records(importer, live)
            records.isTruncated = isTruncated
            _ = try records.reconcile()
            var knownOrders: [String: Bool] = [:]
            let ids = importer.events.map { $0["order_id"] ?? "" }
            var index = 0
            importer.forEachEvent { event in
                knownOrders[ids[index]] = event.isAlreadyKnown
                index += 1
            }
            return knownOrders
        }
        // An order that never counted needs no cancellation event.
        #expect(try knownOrders(isTruncated: false) == ["A-1": false, "A-2": true, "A-3": true])
        #expect(try knownOrders(isTruncated: true) == ["A-1": true, "A-2": true, "A-3": true, "A-4": true])
    }

    @Test func ordersKeepTheCustomerIdsOfAnEarlierImport() throws {
        let importer = try importer("order no,date,customer no,total\nA-1,2025-09-14,17,30.00\n")
        let summary = try records(importer, [LiveOrder(customer: "ann@x.de", order: "A-1", isImported: true)])
            .reconcile()
        #expect(owners(importer) == ["A-1 ann@x.de"])
        #expect(
            summary
                == "1 order was assigned to another customer id by an earlier import, and stays with that customer\n")
    }

    /// A till restarts its numbering every year. This year's order must not replace last year's order with the same
    /// number.
    @Test func orderNumberReusedInAnotherYearGetsItsOwnId() throws {
        let file = "order no,date,customer,total\n2,2026-01-20,ann,8.00\n3,2026-01-21,ann,9.00\n"
        for _ in 0..<2 {
            let importer = try importer(file)
            let before = [
                LiveOrder(customer: "ann", order: "2", isImported: true),
                LiveOrder(customer: "ann", order: "2/2026-01-20", day: 128, isImported: true),
            ]
            _ = try records(importer, before).reconcile()
            #expect(owners(importer) == ["2/2026-01-20 ann", "3 ann"])
        }
    }

    /// Without an export time, the import cannot know whether the files already include the live refund.
    @Test func laterLiveRefundRequiresTheExportTime() throws {
        let file =
            "order no,date,customer,total,refunded\nA-17,2025-09-14,ann,50.00,10.00\nA-18,2025-09-15,ann,9.00,0\n"
        let importer = try importer(file)
        let records = records(importer, [LiveOrder(customer: "ann", order: "A-17")])
        records.addRefund(of: "A-17", at: LiveRecordsTests.day)
        _ = try records.reconcile()
        records.addRefund(of: "A-17", at: LiveRecordsTests.day + 5 * CivilTime.millisecondsPerDay)
        #expect(throws: Refusal.self) { _ = try records.reconcile() }
    }
}
