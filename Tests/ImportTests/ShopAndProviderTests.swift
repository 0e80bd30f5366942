// Tests WooCommerce's export plugins, and a shop's export beside its payment provider's. The headers are those of the
// real exports, and the rows are invented. Tests/Serve/imports.py sends such files to a running rfmd.
import Intake
import Model
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct ShopAndProviderTests {
    /// WebToffee's layout. The first order's number is the second order's id.
    private static let shop = """
        order_id,order_number,order_date,status,order_total,transaction_id,customer_id,customer_email,billing_email,refund_items
        2400,2502,2026-10-20 10:00:00,completed,40.00,,7,ann@x.de,ann@x.de,amount:5.00|date:2026-10-21 09:00:00
        2502,2503,2026-10-21 10:00:00,completed,20.00,ch_000000002,0,,bo@x.de,
        2510,2504,2026-10-22 10:00:00,completed,30.00,,8,cy@x.de,cy@x.de,
        """
    private static let header =
        "id,Created date (UTC),Amount,Amount Refunded,Currency,Description,Refunded date (UTC),Status,Customer ID,"
        + "Customer Email,order_id (metadata)\n"
    private static let payments =
        header + """
            ch_000000001,2026-10-20 10:00:30,40.00,5.00,eur,,2026-10-21 09:00:01,Paid,cus_Ann,,2502
            ch_000000002,2026-10-21 10:00:30,20.00,8.00,eur,,2026-10-25 09:00:00,Paid,,bo@x.de,
            ch_000000003,2026-10-23 06:00:00,9.00,0.00,eur,Subscription update,,Paid,cus_Ann,,
            ch_000000004,2026-10-23 07:00:00,9.00,0.00,eur,Subscription update,,Paid,cus_Cy,cy@x.de,
            ch_000000005,2026-10-23 08:00:00,9.00,0.00,eur,Subscription update,,Paid,cus_Di,di@x.de,
            """

    private func read(_ files: String..., links: Bool = true, _ change: (inout ImportChoices) -> Void = { _ in }) throws
        -> Importer
    {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        (environment.currency, environment.zone, environment.detectsStandardFields) = ("EUR", .utc, true)
        environment.identity = links ? IdentityPolicy() : nil
        var choices = ImportChoices()
        change(&choices)
        let importer = try Importer(files.map(MemoryFile.init), choices, environment)
        #expect(importer.ledger.reconciliation.difference.isEmpty, "\(importer.report)")
        return importer
    }

    /// Returns the id, the customer and the remaining cents of each order.
    private func orders(_ importer: Importer) -> [String] {
        importer.finalOrders.orders.map { order in
            let customer = importer.customer(of: importer.ledger.orders[Int(order.ledgerIndex)])
            return "\(importer.orderID(order.ledgerIndex)) \(customer) \(order.remaining)"
        }
    }

    private func json(_ importer: Importer) -> String {
        var text = ""
        importer.forEachEvent { text += String(decoding: $0.json, as: UTF8.self) }
        return text
    }

    #if SLOW_TESTS
    @Test(arguments: [("lost", 0), ("won", 3_000), ("needs_response", 3_000)])
    func onlyALostDisputeTakesBackTheShopsOrder(status: String, cents: Int) throws {
        let payments = """
            id,Created date (UTC),Amount,Amount Refunded,Currency,Status,Customer Email,Dispute Status,order_id (metadata)
            ch_000000003,2026-10-22 10:00:30,30.00,0.00,eur,Paid,cy@x.de,\(status),2504
            ch_000000005,2026-10-23 08:00:00,9.00,0.00,eur,Paid,di@x.de,,
            """
        #expect(orders(try read(Self.shop, payments)).contains("2510 8 \(cents)"))
    }
    #endif

    @Test func anAnonymousPaymentsLostDisputeTakesBackTheShopsOrder() throws {
        let payments = """
            id,Created date (UTC),Amount,Amount Refunded,Currency,Status,Customer Email,Dispute Status,order_id (metadata)
            ch_000000003,2026-10-22 10:00:30,30.00,0.00,eur,Paid,,lost,2504
            ch_000000005,2026-10-23 08:00:00,9.00,0.00,eur,Paid,di@x.de,,
            """
        #expect(orders(try read(Self.shop, payments)).contains("2510 8 0"))
    }

    // MARK: WooCommerce's plugins

    @Test func aGuestIsIdentifiedByTheBillingAddress() throws {
        #expect(orders(try read(Self.shop)) == ["2400 7 3500", "2502 bo@x.de 2000", "2510 8 3000"])
    }

    @Test func advancedOrderExportGivesContactsAndPrefersTheID() throws {
        let importer = try read(
            """
            Order Number,Order Date,First Name (Billing),Last Name (Billing),City (Billing),Email (Billing),First Name (Shipping),City (Shipping),Order Total Amount,Order ID
            2502,2026-10-20 10:00,Ann,Lee,Leeds,ann@x.de,Bob,York,42.95,600195
            """)
        #expect(orders(importer) == ["600195 ann@x.de 4295"])
        #expect(json(importer).contains(#""attributes":{"city":"Leeds","name":"Ann Lee","email":"ann@x.de"}"#))
    }

    @Test func theReportNamesWhatIsDropped() throws {
        let report = try Importer.read([MemoryFile("Date,Total,Payer e-mail\n2026-10-20,1.00,a@x.de")], currency: "EUR")
            .report
        #expect(report.contains("Dropped, because the configuration does not declare them: email\n"))
    }

    // MARK: Proven overlap

    #if SLOW_TESTS
    @Test(arguments: [true, false], [true, false]) func eachSaleAndRefundCountsOnce(shopFirst: Bool, links: Bool) throws
    {
        let importer =
            try shopFirst ? read(Self.shop, Self.payments, links: links) : read(Self.payments, Self.shop, links: links)
        #expect(
            orders(importer) == [
                "2400 7 3500", "2502 bo@x.de 1200", "2510 8 3000", "ch_000000003 7 900", "ch_000000004 8 900",
                "ch_000000005 cus_Di 900",
            ])
        #expect(importer.finalOrders.returns.map(\.minorUnits) == [500, 800])
        #expect(importer.report.contains("6 orders of 4 customers") && importer.report.contains("2 sales are in both"))
        #expect(json(importer).contains(#""also":["cus_Ann"]"#) == links)
        #expect(importer.doubts.isEmpty)
    }

    @Test(
        arguments: [
            // The description is the only column that names the order.
            ("ch_00000001,2026-10-22 10:00:30,30.00,0,eur,Maple Tea - Order 2504,,Paid,cus_A,,", [3000]),
            // Another shop on the same account has an order with this number.
            ("ch_00000001,2026-10-22 10:00:30,77.00,0,eur,,,Paid,cus_A,eve@x.de,2504", [3000, 7700]),
            // The order was paid in two parts.
            (
                "ch_00000001,2026-10-22 10:00:30,10.00,0,eur,,,Paid,cus_A,cy@x.de,2504\n"
                    + "ch_00000002,2026-10-28 10:00:30,20.00,0,eur,,,Paid,cus_A,cy@x.de,2504", [3000]
            ),
            // The buyer was charged twice, and got one payment back.
            (
                "ch_00000001,2026-10-22 10:00:30,30.00,0,eur,,,Paid,cus_A,cy@x.de,2504\n"
                    + "ch_00000002,2026-10-22 10:00:40,30.00,30.00,eur,,,Refunded,cus_A,cy@x.de,2504", [3000]
            ),
        ] as [(String, [Int64])])
    func paymentsOfOneOrder(rows: String, expected: [Int64]) throws {
        let amounts = try read(Self.shop, Self.header + rows).finalOrders.orders.map(\.remaining)
        #expect(amounts == [3500, 2000] + expected)
    }

    @Test(arguments: [true, false]) func whoeverPaysForAnothersOrderStaysThemselves(links: Bool) throws {
        let rows = """
            ch_000000001,2026-10-20 10:00:30,40.00,5.00,eur,,,Paid,cus_Di,di@x.de,2502
            ch_000000002,2026-10-22 10:00:30,30.00,0.00,eur,,,Paid,,bo@x.de,2504
            ch_000000003,2026-10-23 08:00:00,9.00,0.00,eur,,,Paid,cus_Di,di@x.de,
            """
        let found = orders(try read(Self.shop.replacing("ch_000000002", with: ""), Self.header + rows, links: links))
        #expect(found == ["2400 7 3500", "2502 bo@x.de 2000", "2510 8 3000", "ch_000000003 cus_Di 900"])
    }
    #endif

    @Test func aSubscriptionAmongManyOrdersKeepsItsRow() throws {
        let rows = (10..<40).map {
            "ch_000000\($0),2026-10-22 10:\($0):00,9.00,0,eur,,,Paid,cus_A,,\($0 == 10 ? "" : "\($0)")\n"
        }
        #expect(try read(Self.header + rows.joined()).finalOrders.orders.count == 30)
    }

    @Test func payPalIsKnownByTheOrdersTransactionID() throws {
        let importer = try read(
            Self.shop.replacing("ch_000000002", with: "8MC585209K746392H"),
            "Date,Gross,From Email Address,Transaction ID\n2026-10-21,20.00,bo@home.de,8MC585209K746392H")
        #expect(orders(importer) == ["2400 7 3500", "2502 bo@x.de 2000", "2510 8 3000"])
    }

    // MARK: What the intake knows

    private static let numbered = """
        Order Number,Order Date,Customer User ID,Order Total Amount,Order ID
        1004,2026-10-20 10:00,8,10.00,2990
        1005,2026-10-21 10:00,7,20.00,3000
        1006,2026-10-22 10:00,7,30.00,3010
        """

    /// Returns the ids of the orders, if the intake has registered only these owners, on `day`.
    private func ids(_ file: String = numbered, owners: [String: String], day: String = "2026-11-01") throws -> [String]
    {
        let (importer, time) = (try read(file), try #require(CivilTime.parse("\(day)T00:00:00Z")))
        var known = KnownSales()
        known.allShops = [""]
        known.owners[""] = owners.mapValues { .init(customer: $0, updatedAt: nil, writtenAt: time) }
        _ = importer.matchSales(with: known)
        return importer.finalOrders.orders.map { importer.orderID($0.ledgerIndex) }
    }

    @Test func anEarlierReleasesImportKeepsItsNumbers() throws {
        #expect(try ids(owners: ["1004": "8", "1005": "7", "1006": "7"]) == ["1004", "1005", "1006"])
        #expect(try ids(owners: ["1004": "8"]) == ["1004", "3000", "3010"])
        // One order's id is the number of the next, which has the same buyer or another.
        for (id, expected) in [("3000", "1006"), ("2990", "1005")] {
            let file = Self.numbered.replacing(id, with: expected)
            #expect(try ids(file, owners: ["1004": "8", "1005": "7", "1006": "7"]) == ["1004", "1005", "1006"])
        }
    }

    @Test func aNumberDoesNotReplaceTheOlderOrderThatHasItAsItsID() throws {
        #expect(try ids(owners: ["1005": "7"]) == ["2990", "3000", "3010"])
        #expect(try ids(owners: ["1004": "8"], day: "2026-08-01") == ["2990", "3000", "3010"])
        #expect(try ids(owners: ["1004": "8", "2990": "8", "3000": "7"]) == ["2990", "3000", "3010"])
    }

    @Test func aSingleSourceStoresOnlyTheOrdersWithAFurtherName() throws {
        let importer = try read(Self.numbered.replacing("2990", with: "1004").replacing("3010", with: "1006"))
        for (needsAllSales, stored) in [(true, ["1004", "1006", "3000"]), (false, ["3000"])] {
            var known = KnownSales(SaleLedger())
            known.needsAllSales = needsAllSales
            importer.enterSales(in: known)
            let sales = known.sales.takeChanges().compactMap { Sale(key: $0.key, encoded: $0.value ?? []) }
            #expect(sales.map(\.orderID).sorted() == stored)
        }
    }

    // MARK: Suggested overlap

    #if SLOW_TESTS
    @Test func theSameBuyerAmountAndTimeOnlyWarn() throws {
        let payments = Self.header + "ch_00000001,2026-10-22 10:00:30,30.00,0,eur,,,Paid,cus_A,cy@x.de,"
        let warned = try read(Self.shop, payments)
        #expect(orders(warned).count == 4 && warned.report.contains("add --overlap likely"))
        let joined = try read(Self.shop, payments) { $0.overlap = .likely }
        #expect(orders(joined).count == 3 && joined.doubts.isEmpty)
        let separate = try read(Self.shop, payments) { $0.keepsSalesApart = true }
        #expect(orders(separate).count == 4 && separate.doubts.isEmpty)
    }
    #endif

    private static let plainHeader = "Order ID,Order Date,Total,Email\n"

    #if SLOW_TESTS
    @Test func aBillingRunCountsOnce() throws {
        let rows = (0..<300).map { (id: 1_000 + $0, time: "2026-10-20 06:\(10 + $0 / 10):\(10 + $0 % 10)") }
        let shop = rows.map { "\($0.id),\($0.time),29.00,p\($0.id)@x.de\n" }
        let payments = rows.map { "ch_0000\($0.id),\($0.time),29.00,0,eur,,,Paid,cus_\($0.id),p\($0.id)@x.de,\n" }
        let importer = try read(Self.plainHeader + shop.joined(), Self.header + payments.joined()) {
            $0.overlap = .likely
        }
        #expect(orders(importer).count == 300)
    }

    @Test(arguments: [false, true]) func equalSalesInAnotherZoneAreRefused(links: Bool) throws {
        let shop = Self.plainHeader + (20...25).map { "10\($0),2026-10-\($0) 12:00:00,\($0).00,p\($0)@x.de\n" }.joined()
        let payments =
            Self.header
            + (20...25).map { "ch_000000\($0),2026-10-\($0) 10:00:00,\($0).00,0,eur,,,Paid,cus_\($0),p\($0)@x.de,\n" }
            .joined()
        for (overlap, advice) in [(nil, "add --overlap likely"), (SaleOverlap.likely, "check --zone")] {
            let refusal = #expect(throws: Refusal.self) {
                try read(shop, payments, links: links) { $0.overlap = overlap }
            }
            #expect(refusal?.message.contains(advice) == true)
        }
        #expect(orders(try read(shop, payments, links: links) { $0.overlap = .all }).count == 6)
    }

    @Test(arguments: [("failed", true), ("cancelled", false)])
    func aPaymentOutweighsOnlyAFailedOrder(status: String, counts: Bool) throws {
        let payments = Self.header + "ch_000000002,2026-10-21 10:00:30,20.00,0,eur,,,Paid,,bo@x.de,"
        let importer = try read(Self.shop.replacing("completed,20.00", with: "\(status),20.00"), payments)
        #expect(orders(importer).filter { $0.contains("bo@x.de") } == (counts ? ["2502 bo@x.de 2000"] : []))
    }
    #endif

    @Test func squaresExportNeedsItsPaymentIDs() throws {
        let shop = Self.shop.replacing("ch_000000002", with: "Pay00000002")
        let square = """
            Date,Time,Total Collected,Transaction ID,Payment ID,Event Type,Customer ID
            2026-10-21,10:00:30,20.00,Tx000000002,Pay00000002,Payment,CUST8BIRCH
            2026-10-23,10:00:30,5.00,Tx000000003,Pay00000003,Payment,CUST9MAPLE
            """
        let refusal = #expect(throws: Refusal.self) { try read(shop, square) }
        #expect(refusal?.message.contains("add --order 'Payment ID'") == true)
        let joined = try read(shop, square) { $0.columns[.order] = "Payment ID" }
        #expect(orders(joined) == ["2400 7 3500", "2502 bo@x.de 2000", "2510 8 3000", "Pay00000003 CUST9MAPLE 500"])
    }
}
