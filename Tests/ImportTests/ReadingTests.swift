// Tests that the import's report accounts for every column, works one order out, and totals the rival amounts.
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

struct ReadingTests {
    private static let items = """
        Order,Date,Customer,Unit price,Quantity,Discount %,Shipping,Note,
        1,2025-01-14,ann,5.00,1,0,0.00,ring twice,x
        2,2025-01-15,bob,20.00,2,10,4.90,,y
        2,2025-01-15,bob,7.50,4,0,4.90,,z

        """

    @Test func everyColumnHasARoleOrIsListedWithoutItsValues() throws {
        let importer = try Importer.read([MemoryFile(Self.items)], currency: "EUR")
        let roles = importer.columnRoles[0].columns.map { $0.roles.joined() }
        #expect(roles == ["order", "time", "customer", "amount", "quantity", "amount", "amount", "", ""])
        #expect(importer.summary.contains("  not read  Note, #9\n"), "\(importer.summary)")
        #expect(!importer.report.contains("ring twice"))
    }

    @Test func unreadColumnsOfACustomerExportAreListed() throws {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        environment.detectsStandardFields = true
        let file = MemoryFile("people.csv", Array("Email,Country,Xyzzy\nann@x.de,DE,a\nbo@x.fr,FR,b\n".utf8))
        let summary = try Importer([], customers: file, ImportChoices(), environment).summary
        #expect(summary.hasPrefix("people.csv: not read as attributes: Xyzzy\n"), "\(summary)")
    }

    @Test func anOrderOfSeveralItemsIsWorkedOut() throws {
        let summary = try Importer.read([MemoryFile(Self.items)], currency: "EUR").summary
        let expected = """
            One order worked out: bob on 2025-01-15, in orders.csv
              row 3: Unit price 20.00 × Quantity 2 − Discount % 10%
              row 4: Unit price 7.50 × Quantity 4 − Discount % 0% + Shipping 4.90
              = EUR 70.90
            """
        #expect(summary.contains(expected), "\(summary)")
    }

    @Test(arguments: ["4.00", "9.00"]) func onlyAFullRefundLeavesFewerOrders(refund: String) throws {
        let table = "Order,Date,Customer,Total,Refunded\n1,2025-01-14,ann,5.00,0\n2,2025-01-15,bob,9.00,\(refund)\n"
        let summary = try Importer.read([MemoryFile(table)], currency: "EUR").summary
        #expect(summary.contains("Full refunds leave 1 order of 1 customer\n") == (refund == "9.00"))
    }

    @Test func aDiscountedOrderIsPreferred() throws {
        let file = MemoryFile(Self.items.replacing("ann,5.00,1", with: "ann,5.00,3"))
        #expect(try Importer.read([file], currency: "EUR").workedOrder?.customer == "bob")
    }

    @Test(arguments: [("Bottles", 1, "--quantity 'Bottles'"), ("Payment", 80, "--amount Payment")])
    func weakEvidenceOffersTheOtherReading(name: String, least: Int, option: String) throws {
        let rows = (100..<130).map { "A\($0),2025-01-14,ann,\($0),\(least + $0 % 3)\n" }.joined()
        let files = [MemoryFile("Order,Date,Customer,Order amount,\(name)\n" + rows)]
        let importer = try Importer.read(files, currency: "EUR")
        importer.totalRivals(in: files, customers: nil)
        #expect(importer.summary.contains(option), "\(importer.summary)")
        #expect(importer.doubts.contains { $0.contains(option) } == (name == "Bottles"))
    }

    @Test func freightIsAddedToJoinedPricesWithoutAQuantity() throws {
        let orders = MemoryFile("order_id,customer_id,order_date\n1,K1,2025-03-14\n")
        let items = "order_id,product_id,price,freight_value\n1,a,10.00,1.50\n1,b,20.00,1.50\n"
        #expect(
            try Importer.read([orders, MemoryFile("items.csv", Array(items.utf8))], currency: "EUR").total
                == "EUR 33.00")
    }

    @Test func statusesProductsAndSellersAreNotOfferedAsTheCustomer() {
        let table = "Date,Total,order_status,product_id,seller_id,Xyzzy\n2025-01-14,5.00,paid,p1,s1,ann\n"
        let refusal = #expect(throws: Refusal.self) { try ImportResults.events(table) }
        #expect(refusal?.questions.first?.choices.map(\.name) == ["Xyzzy"])
    }

    @Test func aRepeatedTotalIsShownOnce() throws {
        let table = "Order,Date,Customer,Item,Total\n1,2025-01-14,ann,Tea,9.00\n1,2025-01-14,ann,Cup,9.00\n"
        let summary = try Importer.read([MemoryFile(table)], currency: "EUR").summary
        #expect(summary.contains("orders.csv\n  row 2: Total 9.00\n  = EUR 9.00\n"), "\(summary)")
    }

    #if SLOW_TESTS
    /// The table is longer than the sample, and every third order is cancelled.
    @Test func aRivalIsTotalledOverAllOrdersThatCount() throws {
        let endings = ["20.00,20.00,paid", "30.00,25.00,paid", "50.00,40.00,cancelled"]
        let rows = (0..<1_200).map { "\($0 + 1),2025-01-14,c\($0 % 7),\(endings[$0 % 3])\n" }
        let files = [MemoryFile("Order,Date,Customer,Total,Net amount,Status\n" + rows.joined())]
        var choices = ImportChoices()
        choices.columns[.amount] = "Total"
        let importer = try Importer.read(files, choices, currency: "EUR")
        importer.totalRivals(in: files, customers: nil)
        let summary = importer.summary
        #expect(summary.contains("instead of EUR 20000.00\n  EUR 18000.00 with --amount 'Net amount'\n"), "\(summary)")
        #expect(!summary.contains("\nWarning: "), "\(summary)")
    }
    #endif
}
