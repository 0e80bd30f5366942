// Tests ambiguous tables. The import refuses them, and every option suggested in the error message must work.
import FoundationEssentials
import Guesser
import Import
import Tables
import TestSupport
import Testing

@Suite struct AmbiguousColumnTests {
    struct AmbiguousTable: CustomTestStringConvertible, Sendable {
        let testDescription: String
        let table: String
        /// The expected orders for each option that the refusal suggests.
        let ordersByOption: [String: [String]]

        init(_ name: String, _ table: String, _ ordersByOption: [String: [String]]) {
            (testDescription, self.table, self.ordersByOption) = (name, table, ordersByOption)
        }
    }

    static let ambiguousTables = [
        AmbiguousTable(
            "an order number or a postcode",
            "Xyzzy,Date,Customer,Amount\n10115,2025-01-14,ann,1.00\n10115,2025-01-14,ann,2.00\n20095,2025-01-15,bo,4.00\n",
            ["--order 'Xyzzy'": ["ann 3.00", "bo 4.00"], "--order none": ["ann 1.00", "ann 2.00", "bo 4.00"]]),
        AmbiguousTable(
            "most orders have only a shipping name",
            """
            Order,Date,Billing name,Shipping name,Total
            1,2025-01-14,Ann Lee,Ann Lee,1.00
            2,2025-01-15,,Bo Lind,2.00
            3,2025-01-16,,Cy Roux,3.00
            4,2025-01-17,,Bo Lind,4.00
            """,
            [
                "--buyer 'Billing name'": ["Ann Lee 1.00"],
                "--buyer 'Shipping name'": ["Ann Lee 1.00", "Bo Lind 2.00", "Cy Roux 3.00", "Bo Lind 4.00"],
            ]),
        AmbiguousTable(
            "a company id or the names of its employees",
            "Date,Company ID,Customer name,Total\n2025-01-14,7,Ann Lee,1.00\n2025-01-15,7,Bo Lind,2.00\n2025-01-16,8,Cy Roux,3.00\n",
            [
                "--buyer 'Company ID'": ["7 1.00", "7 2.00", "8 3.00"],
                "--buyer 'Customer name'": ["Ann Lee 1.00", "Bo Lind 2.00", "Cy Roux 3.00"],
            ]),
        AmbiguousTable(
            "the user id is the cashier's",
            "Date,user_id,customer_name,Total\n2025-01-14,7,Ann,1\n2025-01-15,7,Bo,2\n2025-01-16,7,Cy,3\n2025-01-17,7,Di,4\n",
            ["--buyer 'customer_name'": ["Ann 1.00", "Bo 2.00", "Cy 3.00", "Di 4.00"]]),
        AmbiguousTable(
            "a customer id that only numbers the rows",
            "Customer ID,Order,Date,Email,Total\n"
                + (1...6).map { "C\($0),\(($0 + 1) / 2),2025-01-14,a@x.com,\($0).00\n" }.joined(),
            ["--buyer 'Email'": ["a@x.com 3.00", "a@x.com 7.00", "a@x.com 11.00"]]),
        AmbiguousTable(
            "deposits to the shop's own account",
            "Date,Amount,Bank account\n" + (1...5).map { "2025-01-1\($0),1.00,3517\n" }.joined(),
            ["--buyer 'Bank account'": Array(repeating: "3517 1.00", count: 5)]),
        AmbiguousTable(
            "a fee column in an unknown language",
            "Order,Date,Xyzzy customer,Customer,Total\n1,2025-01-14,30000,Ann Lee,1.00\n2,2025-01-15,30000,Bo Lind,2.00\n",
            ["--buyer 'Customer'": ["Ann Lee 1.00", "Bo Lind 2.00"]]),
        AmbiguousTable(
            "a value that does not depend on the quantity",
            "Date,Customer,Product,Value,Quantity\n" + [1, 2, 3, 1].map { "2025-01-14,ann,Mug,5.00,\($0)\n" }.joined(),
            [
                "--amount 'Value' --quantity 'Quantity'": ["ann 5.00", "ann 10.00", "ann 15.00", "ann 5.00"],
                "--amount 'Value'": Array(repeating: "ann 5.00", count: 4),
            ]),
        AmbiguousTable(
            "an amount that may be a quantity or money",
            "Date,Customer,Price,Amount\n2025-01-14,ann,5.50,2\n2025-01-15,bo,7.00,1\n",
            [
                "--amount 'Price' --quantity 'Amount'": ["ann 11.00", "bo 7.00"],
                "--amount 'Amount'": ["ann 2.00", "bo 1.00"],
            ]),
        AmbiguousTable(
            "a shipping name split over two columns",
            "Date,Billing name,Shipping first name,Shipping last name,Total\n2025-01-14,Ann Lee,Ann,Lee,1.00\n"
                + String(repeating: "2025-01-15,,Ann,Roux,2.00\n", count: 3),
            [
                "--buyer 'Shipping first name+Shipping last name'": ["Ann Lee 1.00"]
                    + Array(repeating: "Ann Roux 2.00", count: 3)
            ]),
        AmbiguousTable(
            "the last digits of a card",
            "Date,Email,Account ending with,Total\n"
                + (1...4).map { "2025-01-1\($0),a@x.com,400\($0),1.00\n" }.joined(),
            ["--buyer 'Email'": Array(repeating: "a@x.com 1.00", count: 4)]),
        AmbiguousTable(
            "headers that are shifted against their columns", "Customer,Date,Quantity,Total\nann,7,2025-01-14,2\n",
            ["--time 'Quantity'": ["ann 2.00"]]),
        AmbiguousTable(
            "a name that always has the same price",
            "Date,Name,Price,Quantity\n2025-01-14,Mug,5.00,2\n2025-01-15,Cup,4.00,1\n2025-01-16,Mug,5.00,1\n",
            ["--buyer 'Name'": ["Mug 10.00", "Cup 4.00", "Mug 5.00"]]),
        AmbiguousTable(
            "an unknown date column that precedes the payment date",
            "Xyzzy,Paid on,Customer,Total\n2025-01-14,2025-01-20,ann,1.00\n2025-01-15,2025-01-16,bo,2.00\n",
            ["--time 'Xyzzy'": ["ann 1.00", "bo 2.00"], "--time 'Paid on'": ["bo 2.00", "ann 1.00"]]),
        AmbiguousTable(
            "a date that is constant for each customer",
            """
            Xyzzy,First date,Customer,Total
            2025-01-14,2020-02-02,ann,1.00
            2025-01-15,2019-02-02,bo,2.00
            2025-01-16,2020-02-02,ann,3.00
            2025-01-17,2019-02-02,bo,4.00
            """, ["--time 'Xyzzy'": ["ann 1.00", "bo 2.00", "ann 3.00", "bo 4.00"]]),
        AmbiguousTable(
            "an unknown column of counts next to a price",
            "Date,Customer,Xyzzy,Price\n2025-01-14,ann,2,5.00\n2025-01-15,bo,1,4.00\n",
            ["--quantity 'Xyzzy'": ["ann 10.00", "bo 4.00"], "--quantity none": ["ann 5.00", "bo 4.00"]]),
        AmbiguousTable(
            "a price per night", "Date,Customer,price_per_night\n2025-01-14,ann,90.00\n",
            ["--quantity none": ["ann 90.00"]]),
        AmbiguousTable(
            "totals of items next to an unknown column of money",
            "Date,Customer,Total pieces,Total sold,Xyzzy\n2025-01-14,ann,2,2,11.50\n2025-01-15,bo,1,1,4.20\n",
            ["--amount 'Xyzzy'": ["ann 11.50", "bo 4.20"]]),
        AmbiguousTable(
            "round discounts that may be percentages",
            "Date,Customer,Price,Quantity,Discount\n2025-01-14,ann,20.00,2,10\n2025-01-15,bo,4.00,1,0\n",
            ["--discounts percent": ["ann 36.00", "bo 4.00"], "--discounts money": ["ann 30.00", "bo 4.00"]]),
        AmbiguousTable(
            "an unknown column that repeats the full total",
            "Date,Customer,Total,Xyzzy\n2025-01-14,ann,5.00,5.00\n2025-01-15,bo,4.00,\n2025-01-16,cy,3.00,\n",
            [
                "--refunded 'Xyzzy'": ["ann 5.00 -5.00", "bo 4.00", "cy 3.00"],
                "--refunded none": ["ann 5.00", "bo 4.00", "cy 3.00"],
            ]),
        AmbiguousTable(
            "a payment below the order amount",
            table("Order amount,Payment", "50,40", "30,30", "20,18"),
            ["--amount 'Payment'": orders(40, 30, 18), "--amount 'Order amount'": orders(50, 30, 20)]),
        AmbiguousTable(
            "an unknown column below the total", table("Total,Xyzzy", "50,40", "30,30", "20,18"),
            ["--amount 'Xyzzy'": orders(40, 30, 18)]),
        AmbiguousTable(
            "a net amount after a discount on every order", table("Total,Discount,Net amount", "50,7,43", "30,2,28"),
            ["--amount 'Net amount'": orders(43, 28)]),
        AmbiguousTable(
            "a net amount after a discount rate", table("Total,Discount %,Net", "50,10,45", "30,50,15"),
            ["--amount 'Net'": orders(45, 15)]),
        AmbiguousTable(
            "an unknown column below price times quantity",
            table("Quantity,Price,Xyzzy", "2,50,90", "3,10,30", "1,20,18"),
            ["--amount 'Xyzzy'": orders(90, 30, 18), "--amount 'Price' --quantity 'Quantity'": orders(100, 30, 20)]),
        AmbiguousTable(
            "a net price that is below the unit price",
            table("Quantity,Unit price,Discount %,Net price", "2,50,20,40", "3,20,0,20"),
            ["--amount 'Net price' --quantity 'Quantity'": orders(80, 60)]),
        AmbiguousTable(
            "a reduced price on every row", table("Quantity,Price,Discount price", "2,50,40", "1,20,18"),
            ["--amount 'Discount price' --quantity 'Quantity'": orders(80, 18)]),
        AmbiguousTable(
            "recurring amounts beside costs, without products",
            table("quantidade,valor_custo,valor_venda", "1,9,20", "2,9,20", "4,9,20", "1,8,30", "2,8,30", "5,8,30"),
            ["--amount 'valor_venda' --quantity 'quantidade'": orders(20, 40, 80, 30, 60, 150)]),
        AmbiguousTable(
            "distinct amounts that do not rise with the quantity",
            "Date,Customer,Quantity,Amount\n" + (100..<130).map { "2025-01-14,ann,\($0 % 3 + 1),\($0)\n" }.joined(),
            ["--amount 'Amount'": (100..<130).map { "ann \($0).00" }]),
        AmbiguousTable(
            "a price that rises with the quantity",
            "Date,Customer,Quantity,Price\n"
                + (100..<130).map { "2025-01-14,ann,\($0 % 3 + 1),\($0 * ($0 % 3 + 1))\n" }.joined(),
            ["--quantity none": (100..<130).map { "ann \($0 * ($0 % 3 + 1)).00" }]),
        AmbiguousTable(
            "a cost and no other amount", table("Cost,Deposit amount", "50.00,9.50", "30.00,4.50"),
            ["--amount COLUMN: perhaps 'Cost'": orders(50, 30)]),
        AmbiguousTable(
            "whole prices beside a count", table("clicks,Xyzzy", "37,1980", "124,499"),
            ["--amount COLUMN: perhaps 'Xyzzy'": orders(1980, 499)]),
        AmbiguousTable(
            "an amount under an unknown header", "Date,Customer,Xyzzy\n2025-01-14,ann,5.50\n",
            ["--amount COLUMN: perhaps 'Xyzzy'": ["ann 5.50"]]),
    ]

    #if SLOW_TESTS
    @Test(arguments: ambiguousTables) func ambiguousTableIsRefusedAndSuggestedOptionsWork(ambiguous: AmbiguousTable)
        throws
    {
        let refusal = ImportResults.refusal(ambiguous.table)
        for (option, orders) in ambiguous.ordersByOption {
            #expect(refusal.contains(option), "\(refusal)")
            let events = try ImportResults.events(ambiguous.table) { $0.applyOptions(option) }
            #expect(ImportResults.orders(events) == orders, "\(option)")
        }
    }
    #endif

    private static func table(_ columns: String, _ rows: String...) -> String {
        "Order no,Date,Customer,\(columns)\n"
            + rows.enumerated().map { "\($0 + 1),2025-01-2\($0),ann,\($1)\n" }.joined()
    }

    private static func orders(_ amounts: Int...) -> [String] { amounts.map { "ann \($0).00" } }

    static let clearTables: [(String, [String])] = [
        (table("Quantity,Price,Discount price", "2,50,40", "1,30,30"), orders(80, 30)),
        (table("Quantity,Price,Discount price", "2,50,5", "1,30,0"), orders(95, 30)),
        (table("Total,Xyzzy,Shipping", "50,45,5", "90,90,0", "20,15,5"), orders(50, 90, 20)),
        (table("Gross,Net,Fee", "50,48,-2", "90,90,0", "20,19,-1"), orders(50, 90, 20)),
        (table("Goods value,Order Total", "45,50", "90,90", "15,20"), orders(50, 90, 20)),
        (table("Brutto,Netto", "119,100", "90,90", "214,200"), orders(119, 90, 214)),
        (table("Total,Xyzzy", "60,20", "90,90", "40,20"), orders(60, 90, 40)),
        (
            table("Total,Amount paid,Refund", "50,50,0", "90,60,30", "20,0,20"),
            ["ann 50.00", "ann 90.00 -30.00", "ann 20.00 -20.00"]
        ),
        (table("Xyzzy,Total,Refund", "50,50,0", "90,60,30"), ["ann 50.00", "ann 90.00 -30.00"]),
        (table("Subtotal,Discount,Total,Refund", "50,0,50,0", "90,10,80,10"), ["ann 50.00", "ann 80.00 -10.00"]),
    ]

    #if SLOW_TESTS
    @Test(arguments: clearTables) func numbersWithOneReadingNeedNoOption(table: String, orders: [String]) throws {
        #expect(try ImportResults.orders(table) == orders)
    }
    #endif

    @Test func namedAmountIsOnlyOfferedAnotherColumn() throws {
        var choices = ImportChoices()
        choices.columns[.amount] = "Total"
        let file = MemoryFile(Self.table("Total,Payment", "50,40", "30,30", "20,18"))
        let importer = try Importer.read([file], choices, currency: "EUR")
        importer.totalRivals(in: [file], customers: nil)
        #expect(importer.summary.contains("EUR 88.00 with --amount Payment"), "\(importer.summary)")
    }

    @Test(arguments: [
        table("freight,Month,ship_via", "4.50,1,3", "7.25,1,2"),
        table("clicks,views,Xyzzy", "37,1204,14.0", "120,86,53.0"),
        "Order no,Date,Buyer paid amount\n1,2025-01-14,80.00\n",
    ])
    func implausibleColumnsAreNotProposed(table: String) {
        let refusal = #expect(throws: Refusal.self) { try ImportResults.events(table) }
        #expect(refusal?.message.contains("perhaps") == false && refusal?.questions.isEmpty == true)
    }

    @Test func tableInAnUnknownLanguageIsReadWithOptions() throws {
        let table = """
            Xyzzy 2025
            Aa;Bb;Cc;Dd;Ee;Ff;Gg
            7;14.01.2025;Ann Lee;2;5,00;ja;1,00
            7;14.01.2025;Ann Lee;1;4,00;ja;
            8;15.01.2025;Bo Lind;1;4,00;zut;
            """
        #expect(ImportResults.refusal(table).contains("--buyer COLUMN: perhaps 'Cc', such as Ann Lee"))
        let events = try ImportResults.events(table) {
            $0.columns = [.order: "aa", .time: "Bb", .buyer: "Cc", .quantity: "Dd", .amount: "Ee", .refunded: "Gg"]
            $0.nonSaleStatuses = ["zut"]
        }
        #expect(ImportResults.orders(events) == ["Ann Lee 14.00 -1.00"] && events.first?["order_id"] == "7")
    }

    @Test func columnOptionAppliesToTheTablesThatHaveTheColumn() throws {
        let files = ["Date,Customer,Xyzzy\n2025-01-14,ann,5.00\n", "Date,Customer,Total\n2025-01-15,bo,4.00\n"]
        var choices = ImportChoices()
        choices.columns[.amount] = "Xyzzy"
        let importer = try Importer.read(files.map { MemoryFile($0) }, choices, currency: "EUR")
        #expect(ImportResults.orders(importer.events) == ["ann 5.00", "bo 4.00"])
        #expect(
            importer.report.contains("such as 5.00; chosen with --amount")
                && importer.report.contains("4.00; detected from its name"))
        choices.columns[.time] = "Dat"
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files.map { MemoryFile($0) }, choices) }
        #expect(refusal?.message.contains("no table has a column 'Dat' for --time; did you mean 'Date'?") == true)
    }

    @Test func explicitTimeColumnMustContainDates() {
        let refusal = #expect(throws: Refusal.self) {
            try ImportResults.events("Date,Customer,Total\n2025-01-14,ann,5.00\n") { $0.columns[.time] = "Customer" }
        }
        #expect(refusal?.message.contains("--time: 'Customer' has no readable dates") == true)
    }

    @Test func salesOptionDoesNotOverrideAnotherStatusColumn() throws {
        let table = """
            Order,Date,Customer,Total,Type,Status
            1,2025-01-14,ann,1.00,Xa,Completed
            2,2025-01-15,bo,2.00,Xa,Cancelled
            3,2025-01-16,cy,3.00,Xa,Draft
            4,2025-01-17,di,4.00,Xb,Completed
            """
        #expect(ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = ["Xa"] }) == ["ann 1.00"])
    }

    @Test(arguments: [("Stage", "Won"), ("Estado", "Entregado"), ("Statut", "Xc")])
    func unknownStatusesAreRefusedUnderAnyStatusHeader(column: String, word: String) {
        let rows = [word, "Xa", "Xb"].map { "2025-01-14,ann,1.00,\($0)\n" }.joined()
        #expect(
            ImportResults.refusal("Date,Customer,Total,\(column)\n" + rows).contains("which orders count? '\(column)'"))
    }

    @Test func mostlyUnreadableTableIsRefused() throws {
        let table =
            "Date,Customer,Amount,Xyzzy\n2025-01-14,ann,1.00,1\n"
            + String(repeating: "2025-01-15,bo,-2.00,2\n", count: 12)
        #expect(
            ImportResults.refusal(table).contains("12 of 13 rows would be left out, such as row 3: refund of an order"))
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.columns[.amount] = "Amount" }) == ["ann 1.00"])
    }

    @Test func invoicesAndTheirPaymentsDoNotBothCount() throws {
        let path = Repository.root.appending(path: "Tests/ImportTests/Workbooks/invoices-and-payments.xlsx")
        let workbook = MemoryFile("books.xlsx", Array(try Data(contentsOf: path)))
        var choices = ImportChoices()
        choices.sheet = "all"
        let refusal = #expect(throws: Refusal.self) { try Importer.read([workbook], choices, currency: "EUR") }
        #expect(refusal?.message.contains("seem to list the same sales") == true)
        #expect(refusal?.message.contains("--sheet 'Invoices'") == true)
        choices.sheet = "invoices"
        #expect(
            try Importer.read([workbook], choices, currency: "EUR").events.map { $0["order_id"] } == [
                "I1", "I2", "I3", "I4",
            ])
        choices.sheet = "Orders"
        let unknown = #expect(throws: Refusal.self) { try Importer.read([workbook], choices, currency: "EUR") }
        #expect(unknown?.message.contains("The sheets are Invoices, Payments") == true)
    }

    @Test func combinedPaymentsAlongsideTheirInvoicesAreRefused() {
        let invoices =
            "Invoice,Date,Customer,Total\n" + (0..<6).map { "I\($0),2025-01-1\($0),c\($0 / 2),5.00\n" }.joined()
        let payments =
            "Payment no,Date,Customer,Amount\n"
            + (0..<3).map { "P\($0),2025-01-1\($0 * 2 + 2),c\($0),10.00\n" }.joined()
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read([MemoryFile(invoices), MemoryFile(payments)], currency: "EUR")
        }
        #expect(
            refusal?.message.contains("the second lists payments from the same customers. If so, import only one")
                == true)
    }

    @Test func suggestedOptionsAreShellQuoted() {
        let table = "Date,Customer,Total,Status\n2025-01-14,ann,1.00,Paid\n2025-01-15,bo,2.00,x'; date 'x\n"
        #expect(
            ImportResults.refusal(table).contains(#"--no-sales 'x'\''; date '\''x'"#), "\(ImportResults.refusal(table))"
        )
    }

    @Test func priceIsNotMistakenForASerialDate() {
        let table = "Order,Customer,Total,Compare at price\n1,ann,40000,45900\n2,bo,41000,45901\n"
        #expect(ImportResults.refusal(table).contains("no column was found for the order date"))
    }
}

extension ImportChoices {
    /// Applies the options suggested by a refusal, such as `--order 'No'`.
    fileprivate mutating func applyOptions(_ advice: String) {
        for option in advice.split(separator: "--") {
            let name = String(option.prefix { $0 != " " })
            let value = String(
                option.contains("'") ? option.split(separator: "'")[1] : option.dropFirst(name.count + 1))
            if let role = Role(rawValue: name) {
                columns[role] = value
            } else {
                discounts = DiscountForm(rawValue: value)
            }
        }
    }
}
