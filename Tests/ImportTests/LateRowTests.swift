// Tests that rare rows have the same effect at the start, in the middle and at the end of a table that is too long to be
// sampled whole.
import Foundation
import Model
import TestSupport
import Testing

@testable import Guesser
@testable import Import

@Suite struct LateRowTests {
    /// The even sample has a quarter of these rows.
    static let ordinaryRows = 20_000
    /// The short form takes the middle, which is not in the even sample.
    static let positions = TestMode.choose(short: [11_111], long: [2, 11_111, ordinaryRows])

    /// Returns a table in which `special` is inserted among the `ordinary` rows at `position`.
    static func table(_ header: String, at position: Int, _ special: [String], _ ordinary: (Int) -> String) -> String {
        var rows = (0..<ordinaryRows).map(ordinary)
        rows.insert(contentsOf: special, at: position)
        return ([header] + rows).joined(separator: "\n")
    }

    /// The cells of the columns `Order ID`, `Customer ID` and `Order date`.
    static func order(_ index: Int) -> String { "\(100_000 + index),C\(index % 700),2025-03-\(10 + index % 19)" }

    #if SLOW_TESTS
    @Test(
        arguments: [
            ("Amount,Grand total", "10.00,", "10.00,10.00"), ("Price,Unit price,Quantity", "5.00,,2", "5.00,5.00,2"),
            ("Price,Quantity,Line total", "5.00,2,", "5.00,2,10.00"),
            ("Total,Order created at", "10.00,", "10.00,2025-03-28"), ("Unit price,Quantity", "10.00,", "5.00,2"),
        ], [(early: 200, late: 3), (early: 5_000, late: 6_000)])
    func aColumnThatBeginsLateGivesWay(
        cells: (header: String, early: String, late: String), rows: (early: Int, late: Int)
    ) throws {
        let count = rows.early + rows.late
        let lines = (0..<count).map { "\(Self.order($0)),\($0 < rows.early ? cells.early : cells.late)\n" }
        let orders = try ImportResults.orders("Order ID,Customer ID,Order date,\(cells.header)\n" + lines.joined())
        #expect(orders.count { $0.hasSuffix(" 10.00") } == count)
    }
    #endif

    private func tableWithLateProducts(_ products: [String], separator: String) -> String {
        let rows = (Array(repeating: "Mug", count: 1_200) + products + ["Cup", "Cup"]).enumerated().map {
            "\(Self.order($0).replacing(",", with: separator))\(separator)\($1)\(separator)10.00\n"
        }
        return "Order,Customer,Date,Product,Total\n".replacing(",", with: separator) + rows.joined()
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ["\"Best\" mug", "Pot", "Pan 12\""], ["\"Best mug", "Pot", "Pan 12\""], ["\"Best\" mug", "Pot", "Pan"],
        ["\"Mug\tand\nsaucer\"", "Pot", "Théière"],
    ])
    func aLateQuoteBetweenTabsLosesNoRow(products: [String]) throws {
        #expect(try ImportResults.orders(tableWithLateProducts(products, separator: "\t")).count == 1_205)
    }

    @Test(arguments: [["\"Best mug", "Pot", "Pan 12\""], ["\"Best mug", "Pan 12\""]])
    func twoStrayQuotesSwallowNoRow(products: [String]) {
        let table = tableWithLateProducts(products, separator: ",")
        #expect(ImportResults.refusal(table).contains("line 1202: a quote (\") is not closed"))
    }

    @Test func aLateDecimalCommaWithoutQuotesIsRefused() {
        let table = tableWithLateProducts([], separator: ",") + "\(Self.order(2_000)),Pot,5,50\n"
        #expect(ImportResults.refusal(table).contains("line 1204 has more cells than the header"))
    }

    @Test func aStrayQuoteBetweenCommasIsRefused() throws {
        let stray = tableWithLateProducts(["\"Best\" mug", "Pot", "Pan 12\""], separator: ",")
        #expect(ImportResults.refusal(stray).contains("line 1202: a quote (\") is not closed"))
        #expect(try ImportResults.orders(tableWithLateProducts(["\"a, b, c,\nd, e\""], separator: ",")).count == 1_203)
    }
    #endif

    struct Case: CustomTestStringConvertible, Sendable {
        let testDescription: String
        let ordinary: String
        /// The rare rows, which all belong to the customer `rare`. Rows that begin with `+` continue the order above.
        let special: [String]
        /// The orders of that customer, or nil if the import must ask the `question`.
        var orders: [String]?
        var question = ""

        init(_ header: String, _ ordinary: String, _ special: [String], orders: [String]? = nil, asks: String = "") {
            (testDescription, self.ordinary, self.special) = (header, ordinary, special)
            (self.orders, question) = (orders, asks)
        }

        func table(at position: Int) -> String {
            var number = 900_000
            let rows = special.map { cells in
                if !cells.hasPrefix("+") { number += 1 }
                return "\(number),rare,2025-03-14,\(cells.trimmingPrefix("+"))"
            }
            return LateRowTests.table("Order ID,Customer ID,Order date,\(testDescription)", at: position, rows) {
                "\(order($0)),\(ordinary.replacing("#", with: "\(20 + $0 % 311)"))"
            }
        }
    }

    static let cases = [
        Case("Total,Refunded amount", "#.00,", ["50.00,10.00"], orders: ["rare 50.00 -10.00"]),
        Case("Total,Cancelled at", "#.00,", ["50.00,2025-06-01", "30.00,"], orders: ["rare 30.00"]),
        Case("Total,Status", "#.00,", ["50.00,cancelled", "30.00,"], orders: ["rare 30.00"]),
        Case("Total,Mode", "#.00,live", ["50.00,test", "30.00,live"], orders: ["rare 30.00"]),
        Case("Total,Paid", "#.00,yes", ["50.00,no", "30.00,yes"], orders: ["rare 30.00"]),
        Case("Unit price,Quantity,Shipping", "#.00,1,", ["50.00,2,4.90"], orders: ["rare 104.90"]),
        Case("Unit price,Quantity,Discount", "#.00,1,0.00", ["50.00,2,7.50"], orders: ["rare 92.50"]),
        Case(
            "Unit price,Quantity,Discount amount", "#.00,1,", ["50.00,1,7.50", "+20.00,1,7.50"],
            orders: ["rare 62.50"]),
        Case("Total,Amount paid", "#.00,#.00", ["50.00,0.00", "30.00,30.00"], orders: ["rare 30.00"]),
        Case("Order amount,Payment", "#.00,#.00", ["50.00,40.00", "50.00,35.00"], asks: "after a discount"),
        Case("Total,Xyzzy", "#.00,", ["50.00,50.00"], asks: "--refunded 'Xyzzy'"),
        Case("Total,Presentment currency", "#.00,EUR", ["50.00,USD"], asks: "contradicts --currency EUR"),
        Case(
            "Amount,Quantity", "#.00,1", (0..<60).map { "\(20 + $0 * 37 % 311).00,\(2 + $0 % 5)" },
            asks: "may be a unit price"),
    ]

    #if SLOW_TESTS
    @Test(arguments: cases) func rareRowsCountWhereverTheyAre(_ rare: Case) throws {
        for position in Self.positions {
            guard let expected = rare.orders else {
                #expect(ImportResults.refusal(rare.table(at: position)).contains(rare.question), "at \(position)")
                continue
            }
            let importer = try Importer.read([MemoryFile(rare.table(at: position))], currency: "EUR")
            #expect(importer.finalOrders.orders.count == Self.ordinaryRows + expected.count, "at \(position)")
            #expect(Self.orders(of: "rare", in: importer) == expected, "at \(position)")
        }
    }
    #endif

    /// Parsing all events as JSON would take most of the test's time.
    static func events(of customer: String, in importer: Importer) -> [String] {
        var lines: [String] = []
        let field = "\"customer_id\":\"\(customer)\""
        importer.forEachEvent { event in
            let line = String(decoding: event.json, as: UTF8.self)
            if strstr(line, field) != nil { lines.append(line) }
        }
        return lines
    }

    static func orders(of customer: String, in importer: Importer) -> [String] {
        ImportResults.orders(
            events(of: customer, in: importer).map { line in
                Dictionary(line.matches(of: #/"(\w+)":"([^"]*)"/#).map { (String($0.1), String($0.2)) }) { $1 }
            })
    }

    #if SLOW_TESTS
    @Test(arguments: positions) func aGuestIsKnownByEmail(position: Int) throws {
        let guest = "900001,,2025-03-14,50.00,zoe@x.de"
        let text = Self.table("Order ID,Customer ID,Order date,Total,Email", at: position, [guest]) {
            "\(Self.order($0)),20.00,"
        }
        let importer = try Importer.read([MemoryFile(text)], currency: "EUR")
        #expect(Self.orders(of: "zoe@x.de", in: importer) == ["zoe@x.de 50.00"])
    }

    @Test(arguments: positions.filter { $0 < ordinaryRows }) func aRefundRowIsSeenWithItsDistantSale(position: Int)
        throws
    {
        let text =
            Self.table("Order ID,Customer ID,Order date,Amount paid,Refund", at: position, ["7,rare,2025-03-14,50.00,"])
        {
            "\(Self.order($0)),20.00,"
        } + "\n7,rare,2025-03-14,0.00,10.00"
        let importer = try Importer.read([MemoryFile(text)], currency: "EUR")
        #expect(Self.orders(of: "rare", in: importer) == ["rare 50.00 -10.00"])
    }

    @Test(arguments: positions) func aNewHeaderRearrangesOrAddsColumns(position: Int) throws {
        let header = "Order ID,Customer ID,Order date,Total"
        let above = ([header] + (0..<position).map { "\(Self.order($0)),20.00" }).joined(separator: "\n")
        for below in [
            "Order ID,Customer ID,Order date,Refunded,Total\n7,rare,2025-03-14,10.00,50.00",
            "\(header),Refunded\n7,rare,2025-03-14,50.00,10.00",
        ] {
            let importer = try Importer.read([MemoryFile("\(above)\n\(below)")], currency: "EUR")
            #expect(Self.orders(of: "rare", in: importer) == ["rare 50.00 -10.00"])
        }
    }
    #endif

    @Test func columnsThatKeepChangingAreRefused() {
        let parts = "Customer,Date,Total\nann,2025-03-14,1.00\nDate,Customer,Total\n2025-03-14,bo,2.00\n"
        #expect(
            ImportResults.refusal(String(repeating: parts, count: 51)).contains("row 201: the columns have changed"))
    }

    #if SLOW_TESTS
    @Test(arguments: positions) func aJoinedItemHasADiscount(position: Int) throws {
        let orders = Self.table("Order ID,Customer ID,Order date", at: position, ["7,rare,2025-03-14"], Self.order)
        let items = Self.table("Order ID,Product,Unit price,Quantity,Discount", at: position, ["7,Tea,50.00,2,7.50"]) {
            "\(100_000 + $0),Cup,20.00,1,"
        }
        let files = [MemoryFile("orders.csv", Array(orders.utf8)), MemoryFile("items.csv", Array(items.utf8))]
        #expect(Self.orders(of: "rare", in: try Importer.read(files, currency: "EUR")) == ["rare 92.50"])
    }

    @Test(arguments: positions) func theOnlySoldProductIsFoundInALongPriceList(position: Int) throws {
        let orders = "Order ID,Customer ID,Order date,Product ID,Quantity\n7,rare,2025-03-14,P99999,2"
        let prices = Self.table("Product ID,Price", at: position, ["P99999,50.00"]) { "P\(10_000 + $0),20.00" }
        let files = [MemoryFile("orders.csv", Array(orders.utf8)), MemoryFile("products.csv", Array(prices.utf8))]
        #expect(Self.orders(of: "rare", in: try Importer.read(files, currency: "EUR")) == ["rare 100.00"])
    }

    /// Only one date of birth shows that the day comes first, and only one customer has opted out.
    @Test(arguments: positions) func aCustomerExportIsCheckedThroughout(position: Int) throws {
        let header = "Customer ID,Date of birth,Newsletter,Unsubscribed at"
        let customers = Self.table(header, at: position, ["rare,25/04/1980,yes,2025-05-01"]) {
            "C\($0),03/04/\(1_950 + $0 % 50),yes,"
        }
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        environment.currency = "EUR"
        environment.schema.attributes = [.init("born", .date), .init("marketing", .consent)]
        let importer = try Importer(
            [MemoryFile("Order ID,Customer ID,Order date,Total\n\(Self.order(0)),20.00")],
            customers: MemoryFile("customers.csv", Array(customers.utf8)), ImportChoices(), environment)
        #expect(Self.events(of: "C0", in: importer).contains { $0.contains(#""born":"1950-04-03""#) })
        #expect(Self.events(of: "rare", in: importer).contains { $0.contains(#""marketing":false"#) })
    }

    @Test func theSampleStaysSmallAndEven() throws {
        let text = Self.table("Order ID,Customer ID,Order date,Total", at: 0, []) { "\(Self.order($0)),20.00" }
        let rows = try TableFinder.contents(of: MemoryFile(text)).tables[0].sampleRowNumbers
        for tenth in 0..<10 { #expect((400...650).contains(rows.count { $0 / 2_000 == tenth })) }
    }
    #endif
}
