// Regression tests for tables that people maintain by hand. Each was once imported incorrectly or refused.
import FoundationEssentials
import Guesser
import Import
import TestSupport
import Testing

@Suite struct HandMaintainedTableTests {
    /// Each expected order is written as the customer and the amount, followed by any refunded amount with a minus
    /// sign.
    typealias Export = OrdinaryExportsTests.Export

    static let exports = [
        Export(
            "the header is repeated with an added column",
            "Date,Customer,Amount\n2025-01-03,ann,20.00\n2025-01-14,bo,30.00\nDate,Customer,Country,Amount\n2025-02-03,ann,DE,25.00\n",
            orders: ["ann 20.00", "bo 30.00", "ann 25.00"]),
        Export(
            "a dash means no refund",
            "Order no,Date,Customer,Total,Status,Refund status\n1,2025-01-03,ann,20.00,Completed,-\n2,2025-01-04,bo,30.00,Completed,-\n3,2025-01-05,bo,40.00,Completed,Refunded\n4,2025-01-06,cy,50.00,Pending payment,None\n",
            orders: ["ann 20.00", "bo 30.00", "bo 40.00 -40.00"]),
        Export(
            "paid or not, in Polish",
            "Nr;Data;Klient;Kwota;Zapłacono\n1;2025-01-03;ann;20,00;tak\n2;2025-01-04;bo;30,00;nie\n",
            orders: ["ann 20.00"]),
        Export(
            "paid or not, in Japanese", "注文番号,日付,顧客,金額,入金\n1,2025/1/3,ann,2000,済\n2,2025/1/4,bo,3000,未\n",
            orders: ["ann 2000.00"]),
        Export(
            "a returned order among paid ones",
            "Nr;Datum;Kunde;Betrag;Status\n1;03.01.2025;ann;100,00;bezahlt\n2;14.01.2025;ann;59,90;Retoure\n",
            orders: ["ann 100.00"]),
        Export(
            "a credit note is a separate document",
            "Belegnummer;Belegtyp;Belegdatum;Kundennummer;Brutto\nRE-1;Rechnung;14.09.2025;K1;119,00\nGS-1;Gutschrift;20.09.2025;K1;23,80\n",
            orders: ["K1 119.00 -23.80"]),
        Export(
            "the courier is not a customer",
            "Bestellnr;Datum;Versandfirma;E-Mail;Betrag\n1;03.01.2025;DHL;ann@e.com;20,00\n2;04.01.2025;DHL;bo@e.com;30,00\n",
            orders: ["ann@e.com 20.00", "bo@e.com 30.00"]),
        Export(
            "a refund column in Spanish",
            "Pedido;Fecha;Cliente;Total;Devolución\n1;03/01/2025;ann;100,00;9,90\n2;14/01/2025;bo;60,00;\n",
            orders: ["ann 100.00 -9.90", "bo 60.00"]),
        Export(
            "a customer list alongside the orders", "Nr;Datum;Kundennr;Betrag\n1;03.01.2025;1001;20,00\n",
            "Kundennr;Name;Seit;Umsatz\n1001;Ann;01.02.2020;500,00\n", orders: ["1001 20.00"]),
        Export(
            "dated totals and a balance brought forward",
            "Datum;Kunde;Betrag\n01.01.2025;Übertrag;1500,00\n03.01.2025;ann;20,00\n19.01.2025;bo;30,00\n31.01.2025;Summe Januar;50,00\n03.02.2025;Total Energies;9,00\n",
            orders: ["ann 20.00", "bo 30.00", "Total Energies 9.00"]),
        Export(
            "amounts in thousands", "Nr;Datum;Kunde;Umsatz (TEUR)\n1;03.01.2025;ann;20,5\n2;14.01.2025;bo;30\n",
            orders: ["ann 20500.00", "bo 30000.00"]),
        Export(
            "ditto marks, and one phone number in two formats",
            "Datum;Telefon;Betrag\n03.01.2025;0170 1234567;1,00\n14.01.2025;\"\"\"\";2,00\n15.01.2025;0170/1234567;3,00\n",
            orders: ["01701234567 1.00", "01701234567 2.00", "01701234567 3.00"]),
        Export(
            "p.m. in Spanish and month names in Turkish",
            "Order no,Date,Customer,Total\n1,14/01/2025 3:05:00 p. m.,ann,1.00\n2,3 Şub 2025,bo,2.00\n3,15/02/2025 15.05,cy,3.00\n",
            orders: ["ann 1.00", "bo 2.00", "cy 3.00"]),
        Export(
            "a Greek table",
            "Παραγγελία;Ημερομηνία;Πελάτης;Σύνολο;Κατάσταση\n1;14/01/2025;ann;10,00;Πληρωμένη\n2;15/01/2025;bo;20,00;Απλήρωτη\n",
            orders: ["ann 10.00"]),
        Export(
            "a returned quantity",
            "Order ID,Order Date,Buyer,Deal Price,Quantity,Returned quantity,Return / Refund Status\n1,2025-09-14,ann,40.00,2,0,\n2,2025-09-17,ann,50.00,2,1,Request Approved\n",
            orders: ["ann 80.00", "ann 100.00 -50.00"]),
        Export(
            "two identical items on separate rows",
            "orderItemId;createTime;orderNumber;customerId;paidPrice;itemName\n9001;2025-09-14;7001;ann;95.00;Mug\n9002;2025-09-14;7001;ann;95.00;Mug\n",
            orders: ["ann 190.00"]),
        Export(
            "an invoice and its payment are one sale",
            "Date,Transaction Type,Num,Name,Account,Amount\n09/14/2025,Invoice,1040,Ann Weber,Accounts Receivable,500.00\n09/20/2025,Payment,3456,Ann Weber,Accounts Receivable,500.00\n",
            orders: ["Ann Weber 500.00"]),
        Export(
            "an account code is neither a customer nor an amount",
            "Sales Document;Document Date;Account Code;Contact Name;Email;Net value\n4500001;2025-09-14;200;Kea Cafe;kea@e.com;1250.00\n4500002;2025-09-15;425;Kea Cafe;kea@e.com;300.00\n",
            orders: ["kea@e.com 1250.00", "kea@e.com 300.00"]),
        Export(
            "a chargeback that was won",
            "charge_id,created_utc,customer_id,gross,reporting_category\nch_1,2025-09-15 08:12:31,ann,80.00,charge\nch_1,2025-09-17 08:12:31,ann,-80.00,dispute\nch_1,2025-10-18 08:12:31,ann,80.00,dispute_reversal\n",
            orders: ["ann 80.00"]),
        Export(
            "a refund on its own row below its sale",
            "Order,Date,Customer,Total,Status\n1,2025-09-14,ann,100.00,paid\n1,2025-09-20,ann,30.00,refund\n2,2025-09-21,bo,9.00,paid\n",
            orders: ["ann 100.00 -30.00", "bo 9.00"]),
        Export(
            "a chargeback that was won, with the newest rows first",
            "charge_id,created_utc,customer_id,gross,reporting_category\nch_1,2025-10-18 08:12:31,ann,80.00,dispute_reversal\nch_1,2025-09-17 08:12:31,ann,-80.00,dispute\nch_1,2025-09-15 08:12:31,ann,80.00,charge\n",
            orders: ["ann 80.00"]),
        Export(
            "payment terms in days are not money",
            "Ordre;Dato;Kunde;Beløb;Betalingsfrist\n1;14.01.2025;ann;10,00;14\n2;15.01.2025;bo;20,00;30\n",
            orders: ["ann 10.00", "bo 20.00"]),
        Export(
            "people with the same name have separate accounts",
            "Order,Date,Account ID,Name,Total\n1,2025-01-14,A17,Müller,5.00\n2,2025-01-15,A18,Müller,6.00\n",
            orders: ["A17 5.00", "A18 6.00"]),
        Export(
            "a voucher is not a fee",
            "Order,Date,Customer ID,Item total,Adjustment total,Total\n1,2025-01-14,ann,100.00,-10.00,90.00\n2,2025-01-15,bo,50.00,-5.00,45.00\n",
            orders: ["ann 90.00", "bo 45.00"]),
        Export(
            "dotted dates are month first if the middle number exceeds 12",
            "Order,Date,Customer ID,Total\n1,03.04.2025,ann,1.00\n2,03.14.2025,bo,2.00\n3,03.25.2025,cy,3.00\n",
            orders: ["ann 1.00", "bo 2.00", "cy 3.00"]),
        Export(
            "order references made of letters",
            "Order reference,Date,Customer,Product,Total\nXKBKNABJK,2025-01-14,ann,Mug,15.00\nXKBKNABJK,2025-01-14,ann,Cup,15.00\nQWERTZUIO,2025-01-15,bo,Cup,7.00\nASDFGHJKL,2025-01-15,bo,Cup,7.00\n",
            orders: ["ann 15.00", "bo 7.00", "bo 7.00"]),
        Export(
            "two pages with a header each",
            "Date,Customer,Amount,Page 1\n2025-01-03,ann,20.00,\n2025-01-04,bo,30.00,\nDate,Customer,Amount,Page 2\n2025-01-03,ann,20.00,\n",
            orders: ["ann 20.00", "ann 20.00", "bo 30.00"]),
        Export(
            "customers whose names are words for totals",
            "Order,Date,Customer,Total\n1,2025-01-14,suma,1.00\n2,2025-01-15,Total Deco,2.00\n3,2025-01-16,Grand Mart,3.00\n",
            orders: ["suma 1.00", "Total Deco 2.00", "Grand Mart 3.00"]),
        Export(
            "a store id is not an order number",
            "date,store_id,customer_id,amount\n2025-01-14,S1,ann,1.00\n2025-01-15,S1,ann,1.00\n2025-01-15,S2,bo,2.00\n2025-01-16,S1,bo,2.00\n2025-01-17,S2,ann,1.00\n",
            orders: ["ann 1.00", "ann 1.00", "bo 2.00", "bo 2.00", "ann 1.00"]),
        Export(
            "a description of the order is not an order number",
            "Timestamp,Email Address,Name,Order,Total\n2025-01-14,ann@e.com,Ann,2x Latte and a bun,12.00\n2025-01-21,ann@e.com,Ann,2x Latte and a bun,12.00\n",
            orders: ["ann@e.com 12.00", "ann@e.com 12.00"]),
        Export(
            "the total including tax",
            "Nr;Datum;Kundennr;Summe netto;Summe inkl. MwSt.\n1;14.01.2025;K1;100,00;119,00\n2;15.01.2025;K2;200,00;238,00\n",
            orders: ["K1 119.00", "K2 238.00"]),
        Export(
            "a sent invoice is unpaid",
            "Invoice Number,Invoice Date,Customer ID,Total,Balance,Status\nI1,2025-01-14,K1,70.00,70.00,Sent\nI2,2025-01-15,K2,20.00,0.00,Paid\n",
            orders: ["K2 20.00"]),
        Export(
            "only the first row of a group has the date and the name",
            "Date,Customer,Item,Amount\n2025-01-14,ann,Mug,5.00\n,,Cup,4.00\n2025-01-15,bo,Cup,4.00\n",
            orders: ["ann 9.00", "bo 4.00"]),
        Export(
            "Shopify's test gateway",
            "Id,Created at,Email,Total,Payment Method\n11,2025-01-14,ann@e.com,1.00,Shopify Payments\n12,2025-01-15,ann@e.com,2.00,bogus\n",
            orders: ["ann@e.com 1.00"]),
        Export(
            "an item total next to the price and the quantity",
            "Sale Date,Item Name,Buyer,Quantity,Price,Order Shipping,Item Total,Order ID\n08/14/25,Mug,ann,2,5.00,4.50,10.00,3001\n08/15/25,Cup,bo,1,5.00,4.50,5.00,3002\n",
            orders: ["ann 14.50", "bo 9.50"]),
        Export(
            "a price that grows with the quantity is the line total",
            "invoice_no,customer_id,category,quantity,price,invoice_date\nI1,C1,Clothing,1,300.08,2022-08-14\nI2,C2,Clothing,5,1500.40,2022-08-15\nI3,C3,Clothing,2,600.16,2022-08-16\n",
            orders: ["C1 300.08", "C2 1500.40", "C3 600.16"]),
        Export(
            "yes and no as pandas writes them",
            "Customer ID,Purchase Date,Total Purchase Amount,Returns\n44605,2023-05-03,2427,1.0\n44606,2022-08-25,100,0.0\n",
            orders: ["44606 100.00", "44605 2427.00 -2427.00"]),
        Export(
            "the phone number that the shop has normalised",
            "Id,Created at,Billing Phone,Phone,Total\n11,2025-01-14,05354240000,+905354240000,1.00\n12,2025-01-15,5354240000,+905354240000,2.00\n",
            orders: ["+905354240000 1.00", "+905354240000 2.00"]),
        Export(
            "the marketplace's commission is part of the amount paid",
            "# de venta,Fecha de venta,Comprador,Ingresos por productos,Cargo por venta,Total\n2000011111111111,2025-09-14,ann,100.00,-13.00,87.00\n2000011111111112,2025-09-15,ann,50.00,-6.50,43.50\n",
            orders: ["ann 100.00", "ann 50.00"]),
    ]

    #if SLOW_TESTS
    @Test(arguments: exports) func importsTheExpectedOrders(export: Export) throws {
        try OrdinaryExportsTests().importsTheExpectedOrders(export: export)
    }
    #endif

    /// The file name shows that a table holds returns or quotes.
    @Test func fileNamesIdentifyReturnsAndQuotes() throws {
        let files = [
            ("orders.csv", "Order;Date;Customer;Total\n1;2025-01-03;17;20.00\n2;2025-01-13;18;30.00\n"),
            ("Returns.csv", "Order;Date;Customer;Amount\n2;2025-01-20;18;10.00\n"),
            ("Angebote.csv", "Order;Date;Customer;Amount\n9;2025-01-20;18;1000.00\n"),
        ].map { MemoryFile($0, Array($1.utf8)) }
        #expect(
            ImportResults.orders(try Importer.read(files, currency: "EUR").events) == ["17 20.00", "18 30.00 -10.00"])
    }

    @Test func currencyNamesAreRecognised() throws {
        let table = "Nr;Datum;Kunde;Betrag;Währung\n1;14.01.2025;ann;20,00;Franken\n2;15.01.2025;ann;20,00;Euro\n"
        #expect(try ImportResults.events(table, currency: "CHF").map { $0["currency"] } == ["CHF", "EUR"])
        #expect(
            ImportResults.refusal(table.replacing("Franken", with: "Taler")).contains("'Taler' in 'Währung', row 2"))
    }

    @Test func currencyWithoutCentsResolvesAnAmbiguousSeparator() throws {
        let table = "注文番号,注文日,顧客,合計金額\n1,2025/1/3,ann,\"1,200円\"\n2,2025/1/4,ann,\"12,000円\"\n"
        #expect(ImportResults.orders(try ImportResults.events(table, currency: nil)) == ["ann 1200", "ann 12000"])
    }

    /// `--sales` applies only to the column that contains the given statuses. The other status column still determines
    /// which orders were paid.
    @Test func salesOptionDoesNotOverrideThePaymentStatus() throws {
        let table =
            "Number,Invoice Date,Partner,Total,Status,Payment Status\nI1,2025-09-14,ann,121.00,Posted,Paid\nI2,2025-09-15,ann,242.00,Posted,Not Paid\nI3,2025-09-16,ann,9.00,,Paid\n"
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = ["Posted"] }) == ["ann 121.00"])
    }

    /// Only a customer's first row has the name. The following rows have their own dates.
    @Test func namedOnceOptionFillsInTheCustomer() throws {
        let table = "Order,Date,Customer,Total\n1,2025-01-14,ann,5.00\n2,2025-01-15,,6.00\n3,2025-01-16,bo,7.00\n"
        #expect(try Importer.read([MemoryFile(table)], currency: "EUR").report.contains("--named-once"))
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.inheritsCustomerFromAbove = true }) == [
                "ann 5.00", "ann 6.00", "bo 7.00",
            ])
    }

    @Test func conflictingAmountsForAnOrderAreReported() throws {
        let files = ["a", "b"].map { name in
            MemoryFile(
                "\(name).csv", Array("Nr,Date,Customer,Total\n2,2025-01-14,ann,\(name == "a" ? 30 : 35).00\n".utf8))
        }
        let report = try Importer.read(files, currency: "EUR").report
        #expect(
            report.contains(
                "1 of them with different amounts: '2' counts as 30.00 in a.csv rather than 35.00 in b.csv"),
            "\(report)")
    }

    @Test func columnsWithUnknownNamesAreReported() throws {
        let table =
            "Nr,Date,Customer,Total,Xyzzy\n1,2025-01-14,ann,5.00,a\n2,2025-01-14,ann,5.00,b\n3,2025-01-14,ann,5.00,a\n"
        let report = try Importer.read([MemoryFile(table)], currency: "EUR").report
        #expect(report.contains("  not read  Xyzzy\n"), "\(report)")
    }

    @Test func shiftJISIsReadInAShortTable() throws {
        // The header 注文番号,注文日,顧客,金額 and a name in kana, both in Shift JIS.
        let header: [UInt8] = [
            0x92, 0x8D, 0x95, 0xB6, 0x94, 0xD4, 0x8D, 0x86, 0x2C, 0x92, 0x8D, 0x95, 0xB6, 0x93, 0xFA, 0x2C, 0x8C, 0xDA,
            0x8B, 0x71,
            0x2C, 0x8B, 0xE0, 0x8A, 0x7A,
        ]
        let name: [UInt8] = [0x82, 0xB3, 0x82, 0xAD, 0x82, 0xE7, 0x83, 0x5E, 0x83, 0x8D, 0x83, 0x45]
        let bytes =
            header + Array("\n1,2025/1/3,".utf8) + name + Array(",1200\n2,2025/1/4,".utf8) + name + Array(",300\n".utf8)
        let orders = ImportResults.orders(try Importer.read([MemoryFile("order.csv", bytes)], currency: "JPY").events)
        #expect(orders == ["さくらタロウ 1200", "さくらタロウ 300"], "\(orders)")
    }

    /// An order number or customer number in a merged cell applies to every row that the cell spans. An amount in a
    /// merged cell is not repeated for each row.
    @Test func mergedIdsApplyToAllTheirRows() throws {
        let file = Repository.root.appending(path: "Tests/ImportTests/Workbooks/merged-numbers.xlsx")
        let workbook = MemoryFile("merged-numbers.xlsx", Array(try Data(contentsOf: file)))
        #expect(
            ImportResults.orders(try Importer.read([workbook], currency: "EUR").events) == ["501 50.00", "502 10.00"])
    }
}
