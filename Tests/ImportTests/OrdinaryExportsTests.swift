// Regression tests for typical tables from shop systems, spreadsheets and people. Each was once imported incorrectly.
import FoundationEssentials
import Guesser
import Import
import Tables
import TestSupport
import Testing

@Suite struct OrdinaryExportsTests {
    struct Export: CustomTestStringConvertible, Sendable {
        let testDescription: String
        let files: [String]
        /// Each expected order is written as the customer and the amount, followed by any refunded amount with a minus
        /// sign.
        let orders: [String]

        init(_ name: String, _ files: String..., orders: [String]) {
            (testDescription, self.files, self.orders) = (name, files, orders)
        }
    }

    static let exports = [
        Export(
            "paid, unpaid and refunded in Swedish",
            "Order,Date,Customer ID,Total,Status\n1,2025-09-14,C1,10.00,Betald\n2,2025-09-15,C2,20.00,Obetald\n3,2025-09-16,C3,30.00,Återbetald\n",
            orders: ["C1 10.00", "C3 30.00 -30.00"]),
        Export(
            "a yes/no Paid column",
            "Order,Date,Customer ID,Total,Paid\n1,2025-09-14,C1,10.00,yes\n2,2025-09-15,C2,20.00,no\n",
            orders: ["C1 10.00"]),
        Export(
            "an x marks paid orders",
            "Nr;Datum;Kunde;Betrag;Bezahlt\n1;14.09.2025;ann;10,00;x\n2;15.09.2025;bo;20,00;\n", orders: ["ann 10.00"]),
        Export(
            "a Paid column with the amount paid",
            "Order,Date,Customer ID,Total,Paid\n1,2025-09-14,C1,10.00,10.00\n2,2025-09-15,C2,20.00,0.00\n",
            orders: ["C1 10.00"]),
        Export(
            "a column with the balance due",
            "Order,Date,Customer ID,Total,Balance due\n1,2025-09-14,C1,10.00,0.00\n2,2025-09-15,C2,20.00,20.00\n",
            orders: ["C1 10.00"]),
        Export(
            "a ledger with a row for the sale above its items",
            "Receipt Number,Date,Line Type,Customer Code,Total\n101,2025-09-14,Sale,ANN,33.00\n101,2025-09-14,Sale Line,,22.00\n101,2025-09-14,Sale Line,,11.00\n",
            orders: ["ANN 33.00"]),
        Export(
            "discounts are deducted and taxes are included",
            "Order no,Order date,Customer ID,Gross Sales,Discounts,Net Sales,Tax\n1,2025-09-14,C1,100.00,-40.00,60.00,12.00\n2,2025-09-15,C1,10.00,0.00,10.00,2.00\n",
            orders: ["C1 72.00", "C1 12.00"]),
        Export(
            "net sales alone",
            "Order no,Order date,Customer ID,Net sales\n1,2025-09-14,C1,60.00\n", orders: ["C1 60.00"]),
        Export(
            "order numbers that restart every month",
            "Nr;Datum;Kunde;Betrag\n1;14.09.2025;ann;20,00\n2;15.09.2025;bo;30,00\n",
            "Nr;Datum;Kunde;Betrag\n1;14.10.2025;ann;40,00\n2;15.10.2025;bo;50,00\n",
            orders: ["ann 20.00", "bo 30.00", "ann 40.00", "bo 50.00"]),
        Export(
            "order numbers that restart every year, in one file",
            "Nr;Datum;Kunde;Betrag\n1;14.01.2024;ann;20,00\n2;15.01.2024;bo;30,00\n1;15.01.2025;ann;40,00\n",
            orders: ["ann 20.00", "bo 30.00", "ann 40.00"]),
        Export(
            "a second export with different columns identifies customers only by email",
            "Order no,Order date,Customer ID,Email,Total\nA1,2025-09-14,17,ann@e.com,50.00\nA2,2025-09-15,18,bo@e.com,20.00\n",
            "Order no,Order date,Email,Total\nA2,2025-09-15,bo@e.com,20.00\nA3,2025-10-15,ann@e.com,5.00\n",
            orders: ["17 50.00", "18 20.00", "17 5.00"]),
        Export(
            "a date in the far future is a typo",
            "Order no,Order date,Customer ID,Total\nA1,2025-09-14,C1,50.00\nA2,2062-09-15,C1,20.00\n",
            orders: ["C1 50.00"]),
        Export(
            "a Returns column",
            "Order no,Order date,Customer ID,Total,Returns\nA1,2025-09-14,C1,50.00,20.00\nA2,2025-09-15,C2,30.00,0.00\n",
            orders: ["C1 50.00 -20.00", "C2 30.00"]),
        Export(
            "a dated total row is not an order",
            "Date,Customer,Amount\n2025-09-14,ann,50.00\n2025-09-15,bo,20.00\n2025-09-30,Total September,70.00\n2025-10-01,Total Energies,9.00\n",
            orders: ["ann 50.00", "bo 20.00", "Total Energies 9.00"]),
        Export(
            "one phone number in several formats",
            "Order no,Order date,Phone,Total\n1,2025-09-14,+49 151 1234567,50.00\n2,2025-09-15,+491511234567,20.00\n",
            orders: ["+491511234567 50.00", "+491511234567 20.00"]),
        Export(
            "one name with different spacing and case",
            "Order no,Order date,Customer,Total\n1,2025-09-14,Ann Weber,50.00\n2,2025-09-15,ann  weber,20.00\n",
            orders: ["Ann Weber 50.00", "Ann Weber 20.00"]),
        Export(
            "a member number takes precedence over an email address",
            "注文番号,注文日,会員番号,メールアドレス,合計\n1,2025-09-14,M7,a@x.jp,3000\n2,2025-09-15,M7,b@x.jp,2000\n",
            orders: ["M7 3000.00", "M7 2000.00"]),
        Export(
            "a Name column is the only customer identifier",
            "Date,Num,Name,Amount\n2025-09-14,1001,Ann Weber,50.00\n2025-09-15,1002,Bo Lind,20.00\n",
            orders: ["Ann Weber 50.00", "Bo Lind 20.00"]),
        Export(
            "Italian columns", "Numero ordine;Data;Cliente;Importo\n1;14/09/2025;K1;10,00\n2;15/09/2025;K2;20,00\n",
            orders: ["K1 10.00", "K2 20.00"]),
        Export(
            "shipped and awaiting the buyer's confirmation",
            "订单号,下单时间,下单帐号,应付金额,订单状态\n1,2025-09-14 10:00:00,u1,10.00,完成\n2,2025-09-14 11:00:00,u1,20.00,等待确认收货\n",
            orders: ["u1 10.00", "u1 20.00"]),
        Export(
            "in progress and paid",
            "Order number,Order date,Customer number,Total,state,transaction_state\n1,2025-09-14,C1,10.00,In Progress,Paid\n2,2025-09-14,C1,20.00,Open,Open\n",
            orders: ["C1 10.00"]),
        Export(
            "an x marks cancelled orders",
            "Order,Date,Customer,Total,Cancelled\n1,2025-09-01,a,10,\n2,2025-09-02,b,20,X\n3,2025-09-03,c,30,\n",
            orders: ["a 10.00", "c 30.00"]),
        Export(
            "a status for each item",
            "Order ID,Date,Customer,Item Status,Item Price,Quantity\n1,2025-09-01,a,Shipped,300,1\n2,2025-09-02,b,Shipped,150,1\n2,2025-09-02,b,Returned,100,1\n3,2025-09-03,c,Cancelled,70,1\n",
            orders: ["a 300.00", "b 250.00 -100.00"]),
        Export(
            "a report's total is already net of returns",
            "Order name,Day,Customer,Gross sales,Discounts,Returns,Net sales,Taxes,Total sales\n#1001,2025-09-01,a,100.00,-10.00,0.00,90.00,9.00,99.00\n#1002,2025-09-02,b,80.00,0.00,-30.00,50.00,5.00,55.00\n",
            orders: ["a 99.00", "b 55.00"]),
        Export(
            "partial and full refunds",
            "Order,Date,Customer,Total,Refunded?,Partial Refund,Fully Refunded?\n1,2025-09-01,a,10,0,0,0\n2,2025-09-02,b,30,1,12,0\n3,2025-09-03,c,20,1,0,1\n",
            orders: ["a 10.00", "b 30.00 -12.00", "c 20.00 -20.00"]),
        Export(
            "cash on delivery",
            "Order no,Order date,Customer,Status,Payment method,Order total,Paid amount\n1,2025-09-01,a,Delivered,Card,90,90\n2,2025-09-15,b,Delivered,Cash on delivery,70,0\n",
            orders: ["a 90.00", "b 70.00"]),
        Export(
            "a paid amount of zero",
            "Order no,Order date,Customer,Order total,Paid amount\n1,2025-09-01,a,90,90\n2,2025-09-15,b,70,0\n",
            orders: ["a 90.00"]),
        Export(
            "an invoice correction is a refund",
            "Nr;Datum;Kunde;Belegart;Summe\nR1;01.09.2025;Anna;Rechnung;119,00\nG1;16.09.2025;Anna;Rechnungskorrektur;50,00\n",
            orders: ["Anna 119.00 -50.00"]),
        Export(
            "a sent invoice is unpaid",
            "Client Name,Invoice #,Date Issued,Status,Total\nAnn,0001,2025-09-01,Paid,600.00\nBob,0002,2025-09-02,Sent,120.00\n",
            orders: ["Ann 600.00"]),
        Export(
            "ledger accounts are not customers",
            "Date,Type,Num,Name,Account,Amount\n2025-09-01,Invoice,1,Ann,Accounts Receivable,100\n2025-09-02,Cash Sale,2,Bob,Undeposited Funds,200\n2025-09-03,Invoice,3,Cyd,Accounts Receivable,200\n",
            orders: ["Ann 100.00", "Bob 200.00", "Cyd 200.00"]),
        Export(
            "two tickets at the same price",
            "Order #,Order Date,Customer,Quantity,Ticket Type,Attendee #,Currency,Total Paid\n9001,2025-05-01,a,1,General,70001,EUR,25.00\n9001,2025-05-01,a,1,General,70002,EUR,25.00\n9002,2025-05-02,b,1,VIP,70003,EUR,60.00\n",
            orders: ["a 50.00", "b 60.00"]),
        Export(
            "a payment fee is not deducted, and an unpaid order does not count",
            "Order,Date,Customer,Total,Payment fee,Unpaid\n1,2025-09-14,a,10.00,0.30,0.00\n2,2025-09-15,b,20.00,0.00,0.00\n3,2025-09-16,c,30.00,0.00,30.00\n",
            orders: ["a 10.00", "b 20.00"]),
        Export(
            "a refund status that means no refund",
            "Order,Date,Customer ID,Total,Refund status\n1,2025-09-14,a,95.00,No refund\n2,2025-09-15,b,20.00,Refund declined\n",
            orders: ["a 95.00", "b 20.00"]),
        Export(
            "no refund was requested, in Chinese",
            "订单编号,买家会员名,买家实付金额,订单状态,退款状态,订单创建时间\n900,tb1,95.00,交易成功,没有申请退款,2025-09-14 10:00:00\n901,tb2,20.00,交易成功,退款关闭,2025-09-15 10:00:00\n",
            orders: ["tb1 95.00", "tb2 20.00"]),
        Export(
            "a won deal of type New Business",
            "Opportunity ID,Account ID,Stage,Close Date,Amount,Type\n1,A1,Closed Won,2025-09-14,10.00,New Business\n2,A2,Closed Lost,2025-09-15,11.00,Existing Business\n",
            orders: ["A1 10.00"]),
        Export(
            "a won deal keeps its last stage and is dated when it was won",
            "Deal ID,Deal - Organization,Deal - Status,Deal - Stage,Deal - Value,Person - Email,Deal created,Won time\n1,Lumi,Won,Negotiations Started,10,a@x.com,2025-03-14,2025-09-14\n2,Lumi,Won,Proposal Made,11,a@x.com,2025-03-15,2025-09-15\n3,Lumi,Lost,Proposal Made,12,a@x.com,2025-03-15,\n",
            orders: ["a@x.com 10.00", "a@x.com 11.00"]),
        Export(
            "price times quantity plus shipping",
            "Order,Date,Customer ID,Quantity,Price,Shipping,Currency\n1,2025-09-14,a,2,10.00,5.00,EUR\n2,2025-09-15,b,3,7.00,5.00,EUR\n",
            orders: ["a 25.00", "b 26.00"]),
        Export(
            "European prices include tax",
            "order-id\tpurchase-date\tbuyer-email\tsku\tquantity-purchased\tcurrency\titem-price\titem-tax\tshipping-price\tshipping-tax\n302-1\t2025-09-14T08:12:31+00:00\ta@m.de\tT\t1\tEUR\t119.00\t19.00\t0.00\t0.00\n",
            orders: ["a@m.de 119.00"]),
        Export(
            "gift wrapping is added to the amount",
            "order-id\tpurchase-date\tbuyer-email\tsku\tquantity-purchased\tcurrency\titem-price\titem-tax\tshipping-price\tshipping-tax\tgift-wrap-price\tgift-wrap-tax\n114-1\t2025-09-14T08:12:31+00:00\ta@m.com\tT\t1\tUSD\t30.00\t2.40\t5.00\t0.40\t3.99\t0.32\n",
            orders: ["a@m.com 42.11"]),
        Export(
            "the items Cup and Top are not currency codes",
            "Order,Date,Customer ID,Item,Amount\n1,2025-09-14,a,Kettle,5.00\n2,2025-09-15,b,Cup,6.00\n3,2025-09-16,b,Top,7.00\n",
            orders: ["a 5.00", "b 6.00", "b 7.00"]),
        Export(
            "two items at the same price",
            "Order,Date,Customer ID,Item,Amount\n1,2025-09-14,a,Cake,5.00\n1,2025-09-14,a,Bun,5.00\n2,2025-09-15,b,Bun,5.00\n",
            orders: ["a 10.00", "b 5.00"]),
        Export(
            "shipped but unpaid",
            "Order,Date,Customer ID,Total,Status,Paid\n1,2025-09-14,K1,50.00,Shipped,Yes\n2,2025-09-15,K2,11.00,Shipped,No\n3,2025-09-15,K2,12.00,Shipped,Partly\n",
            orders: ["K1 50.00", "K2 12.00"]),
        Export(
            "the seller's own postage is not a refund to the buyer",
            "Transaction creation date,Type,Order number,Buyer username,Gross transaction amount,Transaction currency\n2025-10-18,Order,10-1,ann,25,EUR\n2025-10-17,Withdrawal,10-1,ann,-4.50,EUR\n2025-10-16,Order,10-2,bo,10,EUR\n",
            orders: ["bo 10.00", "ann 25.00"]),
        Export(
            "a refunded payment applies to its own order",
            "Bestellnummer;Datum;Kundennummer;Betrag;Zahlungsstatus\n1;2025-09-14;K1;50,00;Komplett bezahlt\n2;2025-09-15;K1;11,00;Wiedergutschrift\n",
            orders: ["K1 50.00", "K1 11.00 -11.00"]),
        Export(
            "deleted before shipment",
            "订单号,下单帐号,应付金额,订单状态,下单时间\n1,jd_a,90.00,完成,2025-09-14 10:00:00\n2,jd_b,50.00,(删除)等待出库,2025-09-15 10:00:00\n",
            orders: ["jd_a 90.00"]),
        Export(
            "a test payment among live ones",
            "id,Created (UTC),Amount,Currency,Mode,Status,Customer ID\nch_1,2025-09-14 10:00,50.00,eur,Live,Paid,cus_1\nch_2,2025-09-15 10:00,20.00,eur,Test,Paid,cus_2\n",
            orders: ["cus_1 50.00"]),
        Export(
            "paid and awaiting shipment",
            "Order,Date,Customer ID,Total,Status\n1,2025-09-14,a,95.00,Awaiting shipment\n2,2025-09-15,b,20.00,Pending shipment\n3,2025-09-15,c,7.00,Wartet auf Versand\n4,2025-09-15,d,8.00,Wartet auf Zahlung\n",
            orders: ["a 95.00", "b 20.00", "c 7.00"]),
        Export(
            "the same amount in two columns",
            "Order,Date,Customer ID,Amount (formatted),Amount\n1,2025-09-14,a,€5.00,5\n2,2025-09-15,b,€6.50,6.5\n",
            orders: ["a 5.00", "b 6.50"]),
    ]

    #if SLOW_TESTS
    @Test(arguments: exports) func importsTheExpectedOrders(export: Export) throws {
        var choices = ImportChoices()
        (choices.currency, choices.zone) = ("EUR", "UTC")
        let files = export.files.enumerated().map { MemoryFile("orders-\($0).csv", Array($1.utf8)) }
        let found = ImportResults.orders(try Importer.read(files, choices).events)
        #expect(found == export.orders, "\(found)")
    }
    #endif

    /// The `Name` column holds order names such as `#1001`, which must not be mistaken for customers.
    @Test func aTableWithoutBuyersIsRefused() {
        let table =
            "Order,Name,Kind,Created At,Status,Amount,Currency\n5001,#1001,sale,2025-09-14 10:00:00 +0200,success,20.00,EUR\n5002,#1002,sale,2025-09-15 10:01:00 +0200,success,26.00,EUR\n"
        #expect(ImportResults.refusal(table).contains("the customer (use --buyer"))
    }

    @Test func numericStatusesRequireAnOption() throws {
        let table =
            "orderId;customerId;orderTime;invoiceAmount;status\n57;1;2025-09-14;201.86;2\n58;2;2025-09-15;50.00;-1\n59;2;2025-09-16;51.00;4\n"
        #expect(ImportResults.refusal(table).contains("--no-sales '-1,2,4'"))
        #expect(ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = ["2"] }) == ["1 201.86"])
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.nonSaleStatuses = ["-1", "4"] }) == ["1 201.86"])
    }

    /// If `--no-sales` excludes an unknown status, the known sale statuses still count.
    @Test func excludingAnUnknownStatusKeepsKnownSales() throws {
        let table =
            "ID;Client;Total;État;Date\n12;J. DUPONT;50,00;Paiement accepté;14/11/2025\n13;M. ROUX;20,00;Livré;15/11/2025\n14;M. ROUX;9,00;Xyzzy;15/12/2025\n"
        #expect(
            ImportResults.refusal(table).contains(
                "--no-sales 'Xyzzy'. If they are sales, list them with the other sale statuses, as in --sales 'Livré,Paiement accepté,Xyzzy'"
            ))
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.nonSaleStatuses = ["Xyzzy"] }) == [
                "J. DUPONT 50.00", "M. ROUX 20.00",
            ])
    }

    /// Covers single-byte encodings: Windows code pages here, and DOS and classic Mac code pages in the next test.
    @Test(arguments: [
        ("Numero ordine;Data;Cliente;Totale", "Nicol\u{f2} Rossi"),
        ("N\u{ba} de pedido;Fecha;Cliente;Importe total", "Jos\u{e9} Mu\u{f1}oz"),
    ])
    func windowsEncodingIsDecoded(header: String, name: String) throws {
        let text =
            "\(header)\n1;14/09/2025;\(name);10,00 \u{20ac}\n2;15/09/2025;\(name);20,00 \u{20ac}\n3;16/09/2025;Ann Weber;5,00 \u{20ac}\n"
        let bytes = text.unicodeScalars.map { $0 == "\u{20ac}" ? 0x80 : UInt8($0.value) }
        let orders = ImportResults.orders(try Importer.read([MemoryFile("orders.csv", bytes)]).events)
        #expect(orders == ["\(name) 10.00", "\(name) 20.00", "Ann Weber 5.00"], "\(orders)")
    }

    @Test(arguments: [("CP850", [0x94, 0x81] as [UInt8]), ("a Mac's", [0x9A, 0x9F])])
    func dosAndMacEncodingsAreDecoded(name: String, letters: [UInt8]) throws {
        let text = "Nr;Datum;Kunde;Betrag\n1;14.09.2025;J1rn M2ller;10,00\n2;15.09.2025;J1rn M2ller;20,00\n"
        var bytes = Array(text.utf8)
        for index in bytes.indices.dropLast() where bytes[index + 1] == 0x72 && bytes[index] == 0x31 {
            bytes[index] = letters[0]
        }
        for index in bytes.indices.dropLast() where bytes[index + 1] == 0x6C && bytes[index] == 0x32 {
            bytes[index] = letters[1]
        }
        let orders = ImportResults.orders(try Importer.read([MemoryFile("orders.csv", bytes)], currency: "EUR").events)
        #expect(orders == ["J\u{f6}rn M\u{fc}ller 10.00", "J\u{f6}rn M\u{fc}ller 20.00"], "\(orders)")
    }

    private func workbook(_ name: String) throws -> MemoryFile {
        let file = Repository.root.appending(path: "Tests/ImportTests/Workbooks/\(name)")
        return MemoryFile(name, Array(try Data(contentsOf: file)))
    }

    @Test func mergedCellAppliesToAllItsRows() throws {
        let orders = ImportResults.orders(try Importer.read([try workbook("merged.xlsx")], currency: "EUR").events)
        #expect(orders == ["ann 20.00", "ann 30.00"])
    }

    /// The spreadsheet parsed 5 September as 9 May, and left 09/14/2025 in the same column as a string.
    @Test func datesWithDayAndMonthSwappedAreRefused() throws {
        let file = try workbook("mangled.xlsx")
        #expect(throws: Refusal.self) { try Importer.read([file], currency: "EUR") }
        var choices = ImportChoices()
        choices.dateOrder = .monthFirst
        #expect(try Importer.read([file], choices, currency: "EUR").events.count == 2)
    }
}
