// Tests the pitfalls that shop systems, spreadsheets and people introduce into order tables. Each test uses only a few
// rows.
import Guesser
import Import
import Model
import Tables
import TestSupport
import Testing

@Suite("Pitfalls in exported tables")
struct TablePitfallTests {
    private func read(_ text: String, _ currency: String? = "EUR", _ change: (inout ImportChoices) -> Void = { _ in })
        throws -> [[String: String]]
    { try ImportResults.events(text, currency: currency, change) }

    private func refusal(_ text: String, _ currency: String? = "EUR") -> String {
        ImportResults.refusal(text, currency: currency)
    }

    private func summaries(_ events: [[String: String]]) -> [String] { ImportResults.orders(events) }

    // MARK: Rows

    @Test func repeatedTotalCountsOnceAndDifferentAmountsAreSummed() throws {
        let header = "order no,date,customer,item,total\n"
        let repeated = "1,2025-09-14,ann,lamp,30.00\n1,2025-09-14,ann,bulb,30.00\n2,2025-09-15,bo,lamp,9.00\n"
        #expect(summaries(try read(header + repeated)) == ["ann 30.00", "bo 9.00"])
        let parts = "1,2025-09-14,ann,lamp,30.00\n1,2025-09-14,ann,bulb,5.00\n2,2025-09-15,bo,lamp,9.00\n"
        #expect(summaries(try read(header + parts)) == ["ann 35.00", "bo 9.00"])
    }

    @Test func equalAmountsAreSummedIfEachIsPriceTimesQuantity() throws {
        let text = """
            order no,date,customer,item,quantity,unit price,amount
            1,2025-09-14,ann,lamp,2,5.00,10.00
            1,2025-09-14,ann,bulb,1,10.00,10.00
            """
        #expect(summaries(try read(text)) == ["ann 20.00"])
    }

    @Test func formerlyMergedCellsApplyToTheRowsBelow() throws {
        let text = """
            order no,date,customer,item,price,quantity
            1,2025-09-14,ann,tea,20,2
            ,,,cup,10,1
            2,2025-09-15,bo,tea,20,1
            total,,,,,4
            """
        #expect(summaries(try read(text)) == ["ann 50.00", "bo 20.00"])
    }

    @Test func ordersWithoutNumbersGetDistinctStableIds() throws {
        let text = "date,customer,amount\n2025-09-14,ann,10.00\n2025-09-14,ann,10.00\n2025-09-15,bo,12.00\n"
        let once = try read(text)
        #expect(summaries(once) == ["ann 10.00", "ann 10.00", "bo 12.00"])
        var choices = ImportChoices()
        choices.currency = "EUR"
        let twice = try Importer.read([MemoryFile(text), MemoryFile(text + "2025-09-16,cy,1.00\n")], choices)
        #expect(summaries(twice.events) == ["ann 10.00", "ann 10.00", "bo 12.00", "cy 1.00"])
        #expect(twice.events.prefix(3).map { $0["order_id"] } == once.map { $0["order_id"] })
    }

    @Test func repeatedHeaderAndTotalRowAreSkipped() throws {
        let text = """
            Orders of September,,,
            order no,date,customer,total
            1,2025-09-14,ann,30.00
            order no,date,customer,total
            2,2025-09-15,bo,9.00
            Total,,,39.00
            """
        #expect(summaries(try read(text)) == ["ann 30.00", "bo 9.00"])
    }

    /// Subtotal rows must affect neither the choice of the order number column nor the order above them.
    @Test func monthlySubtotalsAreSkipped() throws {
        let text = """
            No,Order number,Date,Customer,Item,Quantity,Total
            1,K-17,2025-08-14,ann,tea,1,30.00
            2,K-18,2025-08-20,bo,tea,1,9.00
            Total August,,,,2 items,2,39.00
            3,K-19,2025-09-14,ann,tea,1,8.00
            Total September,,,,1 item,1,8.00
            Grand total,,,,3 items,3,47.00
            """
        let events = try read(text)
        #expect(summaries(events) == ["ann 30.00", "bo 9.00", "ann 8.00"])
        #expect(events.map { $0["order_id"] } == ["K-17", "K-18", "K-19"])
    }

    @Test func monthlySectionsAreReadAsOneTable() throws {
        let header = "Datum;Beleg;Kunde;Artikel;Betrag\n"
        let text = """
            Umsatzliste 2025;;;;
            Januar;;;;
            \(header)02.01.2025;R-1;Ann Weber;Lampe;30,00
            15.01.2025;R-2;Bo Lind;Lampe;9,50
            Summe Januar;;;;39,50
            Februar;;;;
            \(header)02.02.2025;R-3;Ann Weber;Lampe;31,00
            Summe Februar;;;;31,00
            Gesamt;;;;70,50
            """
        #expect(summaries(try read(text)) == ["Ann Weber 30.00", "Bo Lind 9.50", "Ann Weber 31.00"])
    }

    /// Each row looks like an order, because it has a customer, a date and an amount.
    @Test(arguments: [
        "Kundennummer;Name;E-Mail;Registriert am;Umsatz\n17;Ann Weber;ann@x.de;14.02.2024;1.234,50 €\n18;Bo Lind;bo@x.de;14.03.2024;59,90 €\n",
        "customer_id,last_purchase,total,orders\n17,2025-09-14,300.00,4\n18,2025-09-15,20.00,1\n",
    ])
    func tableOfCustomerTotalsIsRefused(text: String) {
        #expect(refusal(text).contains("it has one row per customer rather than per order"))
    }

    @Test func invoiceWithoutAPaymentDateIsUnpaid() throws {
        let rows = ["5.1.25", "", "17.1.25", "21.1.25"].enumerated().map {
            "2\($0.offset).1.25;R-\($0.offset);17;9,50;\($0.element)\n"
        }
        let events = try read("Datum;Rechnungsnummer;Kundennr.;Rechnungsbetrag;bezahlt am\n" + rows.joined())
        #expect(events.map { $0["order_id"] } == ["R-0", "R-2", "R-3"])
    }

    /// Invalid UTF-8 bytes appear when a program truncates a string or writes part of a file in another encoding.
    @Test(arguments: [[0x81], [0xE5, 0x8C], [0xFF]] as [[UInt8]])
    func invalidBytesDoNotEndTheFile(bytes: [UInt8]) throws {
        let rows = (1...20).map { "\($0),2025-09-14,K\($0),Käse,30.00\n" }
        let file =
            Array(("order no,date,customer,item,total\n1000,2025-09-14,ann,".utf8)) + bytes
            + Array((",9.00\n" + rows.joined()).utf8)
        var choices = ImportChoices()
        choices.currency = "EUR"
        #expect(try Importer.read([MemoryFile("orders.csv", file)], choices).events.count == 21)
    }

    @Test func rowWithAnUnreadableAmountIsReported() throws {
        let text =
            "order no,date,customer,item,price,quantity\n1,2025-09-14,ann,tea,#REF!,1\n1,2025-09-14,ann,cup,5.00,1\n"
            + (2...9).map { "\($0),2025-09-14,ann,tea,7.00,1\n" }.joined()
        var choices = ImportChoices()
        choices.currency = "EUR"
        let report = try Importer.read([MemoryFile(text)], choices).report
        #expect(report.contains("left out, no readable amount: row 2\n"), "\(report)")
    }

    @Test func strayQuotesAreReadLiterally() throws {
        let text =
            "order no\tdate\tcustomer\titem\ttotal\n1\t2025-09-14\tann\t\"half a tea\t10.00\n2\t2025-09-15\tbo\t12\" pan\t11.00\n"
        #expect(summaries(try read(text)) == ["ann 10.00", "bo 11.00"])
    }

    @Test func reusedOrderNumbersAreSeparateOrders() throws {
        let header = "receipt no,date,customer,total\n"
        let daily = "1,2025-09-14,ann,30.00\n2,2025-09-14,bo,9.00\n1,2025-09-15,bo,8.00\n2,2025-09-15,cy,7.00\n"
        #expect(summaries(try read(header + daily)) == ["ann 30.00", "bo 9.00", "bo 8.00", "cy 7.00"])
        var choices = ImportChoices()
        choices.currency = "EUR"
        let years = ["1,2024-02-01,ann,1.00\n2,2024-02-02,bo,2.00\n", "1,2025-02-01,ann,3.00\n2,2025-02-02,cy,4.00\n"]
        let files = years.map { MemoryFile(header + $0) }
        #expect(summaries(try Importer.read(files, choices).events) == ["ann 1.00", "bo 2.00", "ann 3.00", "cy 4.00"])
    }

    @Test func wonDealIsImportedWithItsIdAndCloseDate() throws {
        let text = """
            Opportunity ID,Opportunity Name,Account ID,Stage,Created Date,Close Date,Amount
            061,Tea,A1,Closed Won,8/1/2025,9/14/2025,10.00
            062,Pot,A2,Negotiation,8/2/2025,9/15/2025,20.00
            063,Pot,A2,Closed Won,8/2/2025,9/16/2025,30.00
            """
        let events = try read(text)
        #expect(summaries(events) == ["A1 10.00", "A2 30.00"])
        #expect(events.map { $0["order_id"] } == ["061", "063"])
        #expect(events.last?["occurred_at"]?.hasPrefix("2025-09-16") == true)
    }

    @Test func walkInCustomersAreSkipped() throws {
        let text =
            "receipt no,date,customer,total\n1,2025-09-14,Walk-in Customer,30.00\n2,2025-09-14,Laufkundschaft,9.00\n3,2025-09-15,bo,8.00\n4,2025-09-15,0.0,7.00\n"
        #expect(summaries(try read(text)) == ["bo 8.00"])
    }

    @Test func maskedCustomersAreRefused() {
        let text = "订单编号,下单时间,买家手机号,订单金额\n1,2025-09-14,138****1111,30.00\n2,2025-09-15,139****2222,9.00\n"
        #expect(refusal(text).contains("138****1111"))
    }

    // MARK: Refunds and cancellations

    @Test func negativeRowRefundsTheReferencedOrder() throws {
        let text = """
            transaction id,reference txn id,date,email,type,gross
            t1,,2025-09-14,Ann@example.com,Payment,59.90
            t2,,2025-09-14,ann@example.com,Payment,59.90
            t3,t1,2025-09-16,shop@example.com,Refund,-20.00
            """
        #expect(summaries(try read(text)) == ["ann@example.com 59.90 -20.00", "ann@example.com 59.90"])
    }

    @Test(arguments: ["-2", "(2)", "\u{2212}2"]) func negativeQuantityInAnyNotationIsAReturn(quantity: String) throws {
        let text = """
            Invoice,StockCode,Quantity,InvoiceDate,Price,Customer ID
            600101,T1,6,2025-09-01T08:26:00Z,2.50,17
            C600102,T1,\(quantity),2025-09-13T12:01:00Z,2.50,17
            """
        #expect(summaries(try read(text)) == ["17 15.00 -5.00"])
    }

    @Test func refundRowMayPrecedeItsSale() throws {
        let text = """
            order no,date,customer,total
            1,2025-09-16,ann,-10.00
            2,2025-09-15,bo,9.00
            1,2025-09-14,ann,30.00
            """
        let events = try read(text)
        #expect(summaries(events) == ["ann 30.00 -10.00", "bo 9.00"])
        #expect(events.map { $0["occurred_at"]?.prefix(10) } == ["2025-09-14", "2025-09-15", "2025-09-16"])
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("Stav", "Vyřízeno", "Zrušeno"), ("Situação", "Pago", "Cancelado"), ("État", "Paiement accepté", "Annulé"),
        ("Állapot", "Teljesítve", "Törölve"),
        ("Tila", "Toimitettu", "Peruutettu"), ("Status", "Sendt", "Kansellert"),
        ("Durum", "Kargoya verildi", "İptal edildi"),
        ("Wie es steht", "Versendet", "Storniert"),
    ])
    func cancelledOrdersDoNotCountInAnyLanguage(column: String, sent: String, canceled: String) throws {
        let text =
            "order no;date;customer;total;\(column)\n1;2025-09-14;ann;30.00;\(sent)\n2;2025-09-14;bo;9.00;\(canceled)\n"
        #expect(summaries(try read(text)) == ["ann 30.00"])
    }
    #endif

    /// The column has both known and unknown statuses, so the import cannot ignore it.
    @Test func columnWithCancellationsAndUnknownStatusesIsRefused() {
        let rows = ["Xyzzy", "Cancelled", "Plugh"].enumerated().map {
            "\($0.offset),2025-09-14,ann,\($0.element),9.00\n"
        }
        #expect(
            refusal("order no,date,customer,progress,total\n" + rows.joined()).contains("--sales 'Cancelled'") == false)
        #expect(
            refusal("order no,date,customer,progress,total\n" + rows.joined()).contains(
                "which orders count? 'progress'"))
    }

    @Test func cancelledItemsAreExcludedFromTheirOrder() throws {
        let text = """
            order no,date,customer,item,status,amount
            1,2025-09-14,ann,lamp,Shipped,30.00
            1,2025-09-14,ann,bulb,Cancelled,5.00
            2,2025-09-15,bo,bulb,Cancelled,5.00
            2,2025-09-15,bo,lamp,Shipped,31.00
            3,2025-09-16,cy,lamp,Cancelled,32.00
            """
        #expect(summaries(try read(text)) == ["ann 30.00", "bo 31.00"])
    }

    @Test func creditNoteWithAPositiveAmountIsARefund() throws {
        let text = """
            Rechnungsnr;Datum;Kundennr;Belegart;Betrag
            R1;14.09.2025;17;Rechnung;100,00
            R2;15.09.2025;17;Gutschrift;30,00
            """
        #expect(summaries(try read(text)) == ["17 100.00 -30.00"])
    }

    @Test func discountRowReducesTheOrderWithoutARefund() throws {
        let text = """
            order no,date,customer,item,quantity,price
            1,2025-09-14,ann,lamp,1,30.00
            1,2025-09-14,ann,voucher,-1,5.00
            """
        #expect(summaries(try read(text)) == ["ann 25.00"])
    }

    @Test func datedRefundIsASeparateEvent() throws {
        let text = """
            Invoice,StockCode,Quantity,InvoiceDate,Price,Customer ID
            600101,T1,6,2025-09-01T08:26:00Z,2.50,17
            C600102,T1,-1,2025-09-13T12:01:00Z,2.50,17
            C600102,T1,-2,2025-09-13T12:01:00Z,2.50,17
            """
        let events = try read(text)
        #expect(events.map { $0["type"] } == ["order", "refund"])
        #expect(events.first?["returned"] == "7.50" && events.last?["amount"] == "7.50")
        #expect(events.last?["event_id"] == "C600102" && events.last?["order_id"] == "600101")
        // The order's update time must not be earlier than the refund. Otherwise the refund would be deducted twice.
        #expect((events.first?["updated_at"] ?? "") >= events.last?["occurred_at"] ?? "-")
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("order_export_2025-10-28-08-00-12.csv", "2025-10-28T08:00:12.000Z"),
        ("Orders20251002.csv", "2025-10-02T23:59:59.999Z"),
        ("transactions-2025-03-01-2025-10-01.csv", "2025-10-01T23:59:59.999Z"),
        ("orders 2024.csv", "2025-09-14T10:00:00.000Z"),
        ("orders-2031-01-01.csv", "2026-12-01T00:00:00.000Z"),
        ("eBay-OrdersReport-Nov-02-2025.csv", "2025-11-02T23:59:59.999Z"),
        ("orders 02-Nov-2025.csv", "2025-11-02T23:59:59.999Z"),
        ("orders_2025-Nov-02_0915.csv", "2025-11-02T09:15:59.000Z"),
        ("Orders, Nov 2 2025.csv", "2025-11-02T23:59:59.999Z"),
        ("Bestellungen 2. November 2025.csv", "2025-11-02T23:59:59.999Z"),
        ("Bestellungen 02.11.2025.csv", "2025-11-02T23:59:59.999Z"),
        ("orders 11-23-2025.csv", "2025-11-23T23:59:59.999Z"),
        // Either number could be the day.
        ("orders 11-12-2025.csv", "2025-09-14T10:00:00.000Z"),
        ("Marketing 02 2026.csv", "2025-09-14T10:00:00.000Z"),
    ])
    func updateTimeComesFromTheDateInTheFileName(name: String, time: String) throws {
        let text = "order no,date,customer,total,currency\n1,2025-09-14T10:00:00Z,ann,30.00,EUR\n"
        #expect(try Importer.read([MemoryFile(name, Array(text.utf8))]).events.first?["updated_at"] == time)
    }
    #endif

    @Test func customerListMapsContactsToIds() throws {
        let customers = "Customer ID,Email,Phone\n'7402118864129,Ann.Weber@example.com,\n'7402118896897,,+49 30 1\n"
        let orders = """
            Order,Date,Email,Phone,Total
            1,2025-09-14,ann.weber@example.com,,9.00
            2,2025-09-15,,+49 30 1,8.00
            3,2025-09-16,cy@example.com,,7.00
            """
        var choices = ImportChoices()
        choices.currency = "EUR"
        let importer = try Importer.read(
            [MemoryFile(orders)], customers: MemoryFile("customers.csv", Array(customers.utf8)), choices)
        #expect(summaries(importer.events) == ["7402118864129 9.00", "7402118896897 8.00", "cy@example.com 7.00"])
        #expect(
            importer.report.contains(
                "1 customer with 1 order is not in customers.csv, and keeps their original id, such as 'cy@example.com'."
            ),
            "\(importer.report)")
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read([MemoryFile(orders)], customers: MemoryFile(orders), choices)
        }
        #expect(refusal?.message.contains("--customers") == true)
    }

    /// An export folder contains more than orders. The import still refuses an unreadable table if that table might
    /// contain orders.
    @Test func customerAndProductTablesAreSkipped() throws {
        let orders = """
            Order,Date,Email,Total
            1,2025-09-14T23:30:00+02:00,ann@x.de,9.00
            2,2025-10-01T00:30:00+02:00,bo@x.de,8.00
            """
        let others = [
            "c1.csv": "Customer ID,Email,Phone,Created at\n17,ann@x.de,,2024-01-01\n18,cy@x.de,,2024-01-02\n",
            "c2.csv": "Customer ID,Email,Total Spent,Total Orders\n17,ann@x.de,9.00,1\n",
            "p.csv": "SKU,Product,Price,Quantity,Updated at\nT1,tea,9.00,3,2024-01-01\n",
        ]
        var choices = ImportChoices()
        choices.currency = "EUR"
        for (name, text) in others {
            let files = [MemoryFile("exports/\(name)", Array(text.utf8)), MemoryFile(orders)]
            let importer = try Importer.read(files, choices)
            #expect(summaries(importer.events) == ["ann@x.de 9.00", "bo@x.de 8.00"])
            let report = importer.report
            #expect(report.contains("\(name): ") && report.contains("It is left out\n"), "\(report)")
            #expect(
                report.contains(
                    "customer numbers for 1 customer identified differently in the orders: pass --customers 'exports/\(name)'"
                )
                    == (name != "p.csv"), "\(report)")
            // The dates are in the shop's local time.
            #expect(report.contains("from 2025-09-14 to 2025-10-01\n"))
        }
        let tableWithoutCustomers = "Order,Date,Total\n3,2025-09-14,9.00\n"
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read(
                [MemoryFile(orders), MemoryFile("other.csv", Array(tableWithoutCustomers.utf8))], choices)
        }
        #expect(refusal?.message.contains("other.csv: no column was found for the customer") == true)
    }

    // MARK: Values

    @Test func centsColumnIsReadAsMinorUnits() throws {
        let text =
            "order_id,customer_id,created_at,total_cents,currency\n1,ann,1757844751,12990,eur\n2,bo,1757944751,500,jpy\n"
        let events = try read(text, nil)
        #expect(summaries(events) == ["ann 129.90", "bo 500"])
        #expect(events.first?["occurred_at"] == "2025-09-14T10:12:31.000Z")
    }

    @Test func rowOrderResolvesAmbiguousDates() throws {
        let days = ["01/02", "03/02", "05/03", "07/03", "02/04", "06/04", "09/05", "01/06"]
        let rows = days.enumerated().map { "K\($0.offset * 7 % 8),\($0.element)/2025,ann,10.00\n" }.joined()
        let events = try read("order no,date,customer,total\n" + rows)
        #expect(events.first?["occurred_at"]?.hasPrefix("2025-02-01") == true)
        #expect(events.last?["occurred_at"]?.hasPrefix("2025-06-01") == true)
    }

    @Test func timesWithoutAZoneAreRefused() {
        let message = refusal("order no,date,customer,total\n1,2025-09-14 10:00,ann,30.00\n")
        #expect(message.contains("--zone") && message.contains("2025-09-14 10:00") && message.contains("'date'"))
    }

    @Test func amountsWithoutACurrencyAreRefused() {
        #expect(refusal("order no,date,customer,total\n1,2025-09-14,ann,30.00\n", nil).contains("--currency"))
    }

    @Test func unknownStatusIsRefusedUnlessDeclared() throws {
        let text = "order no,date,customer,status,total\n1,2025-09-14,ann,Xyzzy,30.00\n2,2025-09-14,bo,Plugh,9.00\n"
        #expect(refusal(text).contains("--sales") && refusal(text).contains("Xyzzy"))
        #expect(summaries(try read(text) { $0.saleStatuses = ["xyzzy"] }) == ["ann 30.00"])
    }

    @Test func orderNumbersRoundedByASpreadsheetAreRefused() {
        let rows = (1...3).map { "231084551706439000\($0 % 1),2025-09-1\($0),ann,30.00\n" }.joined()
        #expect(
            refusal("order no,date,customer,total\n" + rows).contains(
                "a spreadsheet truncated the numbers in 'order no'"))
    }

    @Test func misspeltColumnGetsASuggestion() {
        let refusal = #expect(throws: Refusal.self) {
            try read("order no,date,customer,total\n1,2025-09-14,ann,30.00\n") { $0.columns[.amount] = "totl" }
        }
        #expect(refusal?.message.contains("did you mean 'total'?") == true)
    }
}

@Suite("Time formats in exported tables")
struct CellTimeTests {
    @Test(arguments: [
        ("14.09.2025", "2025-09-14"), ("9/14/25 8:12 PM", "2025-09-14 20:12"),
        ("Sep 14, 2025 12:05:00 AM", "2025-09-14 00:05"),
        ("Sep-14-25", "2025-09-14"), ("14. September 2025", "2025-09-14"), ("14 sept. 2025 à 10:12", nil),
        ("2025年9月14日 下午4:12", "2025-09-14 16:12"),
        ("Sun, 14 Sep 2025 10:12:31 +0200", "2025-09-14 08:12"), ("2025/9/14 16:12", "2025-09-14 16:12"),
        ("31.02.2025", nil),
        ("10-14-50001", nil), ("12.50", nil), ("hello", nil),
    ])
    func parsesCommonTimeFormats(text: String, expected: String?) {
        #expect(NormalisedTime.text(text) == expected)
    }
}
