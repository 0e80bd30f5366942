// Tests columns that only seem to have a role: names that contain a known one, constants, and ids with a word for money.
import Testing

@testable import Guesser
@testable import Import

@Suite struct MisleadingColumnTests {
    private func read(_ table: String) throws -> Importer {
        var choices = ImportChoices()
        choices.currency = "EUR"
        return try Importer.read([MemoryFile(table)], choices)
    }

    private static let dates = ["2025-06-20", "2025-06-21", "2025-07-22", "2025-07-23"]
    private static let numbers = ["7.00", "9.00", "3.00", "5.00"]
    private static let codes = ["X1", "X2", "X2", "X1"]

    #if SLOW_TESTS
    @Test(arguments: [
        ("Backorder Date", ["", "2025-06-21", "", "2025-07-23"]), ("Reorder date", dates), ("Re-order date", dates),
        ("Nachbestelldatum", dates), ("Workorder date", dates), ("Supplier confirmed order date", dates),
        ("Account created", dates), ("Preorder amount", numbers), ("Backorder total", numbers),
        ("Backorder number", codes), ("Work order number", ["W1", "W2", "W3", "W4"]),
        ("Customer service agent", codes), ("Customer care code", codes), ("Referring customer ID", codes),
        ("Backorder status", ["Pending", "Cancelled", "Pending", "Pending"]),
        ("Insured refund amount", numbers), ("Vault currency", ["USD", "USD", "USD", "USD"]),
    ])
    func aPlainNameWins(header: String, cells: [String]) throws {
        let plain = "Order,Date,Customer,Amount,Refund,Currency,Status"
        let rows = [
            "1,2025-03-14,ann,20.00,0,EUR,Paid", "2,2025-03-15,ann,48.00,8.00,EUR,Paid",
            "3,2025-04-16,bo,30.00,0,EUR,Paid", "4,2025-04-17,bo,75.00,0,EUR,Paid",
        ]
        let table = zip([header] + cells, [plain] + rows).map { "\($0),\($1)\n" }.joined()
        let events = try read(table).events.filter { $0["type"] == "order" }
        #expect(ImportResults.orders(events) == ["ann 20.00", "ann 48.00 -8.00", "bo 30.00", "bo 75.00"])
        #expect(events.map { $0["order_id"] } == ["1", "2", "3", "4"])
        #expect(events[0]["occurred_at"]?.prefix(10) == "2025-03-14" && events[0]["currency"] == "EUR")
    }
    #endif

    @Test(arguments: ["Backorder quantity", "Warehouse quantity"])
    func aPlainQuantityWins(header: String) throws {
        let table = "Date,Customer,\(header),Quantity,Unit price\n2025-03-14,ann,9,2,5.00\n2025-03-15,bo,7,3,4.00\n"
        #expect(try ImportResults.orders(table) == ["ann 10.00", "bo 12.00"])
    }

    @Test func anUnfamiliarTotalBesideAPlainAmountNeedsAnAnswer() {
        let table = "Date,Customer,Loyalty total,Amount\n2025-03-14,ann,500.00,20.00\n2025-03-15,bo,70.00,48.00\n"
        #expect(ImportResults.refusal(table).contains("--amount 'Loyalty total' or --amount 'Amount'"))
    }

    @Test func aTableOfPreordersKeepsItsColumns() throws {
        let table = "Preorder no,Preorder date,Ship date,Customer,Preorder amount\nP1,2025-03-14,2025-05-01,ann,20.00\n"
        let event = try read(table).events[0]
        #expect(
            event["order_id"] == "P1" && event["amount"] == "20.00" && event["occurred_at"]?.prefix(10) == "2025-03-14")
    }

    // MARK: Constants

    private func table(_ header: String, count: Int, _ cells: (Int) -> String) -> String {
        "Order,Date,Total,\(header)\n" + (1...count).map { "\($0),2025-03-1\($0),1.00,\(cells($0))\n" }.joined()
    }

    @Test(arguments: ["Account ID,Payer", "公众账号ID,openid", "Shop login,Customer"])
    func theShopsOwnAccountGivesWay(header: String) throws {
        #expect(try ImportResults.orders(table(header, count: 2) { "shop,u\($0)" }) == ["u1 1.00", "u2 1.00"])
    }

    @Test func aConstantBesideVaryingBuyersNeedsAnAnswer() {
        let refusal = ImportResults.refusal(table("Customer ID,Email", count: 3) { "17,u\($0)@example.com" })
        #expect(refusal.contains("--buyer 'Customer ID' or --buyer 'Email'"))
    }

    @Test func oneBuyerIsDoubtedFromFiveOrdersOn() throws {
        #expect(try read(table("Customer ID", count: 4) { _ in "17" }).doubts.isEmpty)
        let doubts = try read(table("Customer ID", count: 5) { _ in "17" }).doubts
        #expect(doubts.count == 1 && doubts[0].hasPrefix("All orders have the same customer in 'Customer ID'"))
        #expect(ImportResults.refusal(table("公众账号ID", count: 5) { _ in "wx1" }).contains("is the same in every row"))
        let unknown = table("Customer ID,Xyzzy", count: 5) { "17,u\($0)" }
        #expect(ImportResults.refusal(unknown).contains("--buyer 'Customer ID' or --buyer 'Xyzzy'"))
    }

    @Test func aHundredOrdersOfOneCustomerNeedAnAnswerOrAnAddress() throws {
        func table(_ buyer: String) -> String {
            "Order,Date,Total,Customer\n" + (1...100).map { "\($0),2025-03-14,1.00,\(buyer)\n" }.joined()
        }
        #expect(ImportResults.refusal(table("Maple Tea")).hasSuffix("pass --buyer 'Customer'"))
        #expect(try ImportResults.events(table("Maple Tea")) { $0.columns[.buyer] = "Customer" }.count == 100)
        #expect(try ImportResults.orders(table("ann@example.com")).count == 100)
    }

    // MARK: Amounts and ids

    @Test(arguments: [
        ("SalesAgent", "10"), ("Sales team", "10"), ("支付宝交易号", "20250314"), ("Payment", "2025031422001400"),
    ])
    func anIDIsNoRivalTotal(header: String, prefix: String) throws {
        let importer = try read(table("Customer,\(header)", count: 3) { "u\($0),\(prefix)\($0)" })
        #expect(importer.tables[0].columns.rivalAmounts.isEmpty)
    }

    @Test(arguments: ["销售额", "营业额(元)", "成交额", "売上", "매출액", "Omzet"])
    func wordsForTurnoverAreAmounts(header: String) throws {
        #expect(try ImportResults.orders("Date,Customer,\(header)\n2025-03-14,ann,20\n") == ["ann 20.00"])
    }

    @Test func truncatedNumbersMayBeIgnored() throws {
        let table = "Invoice number,Date,Customer,Total\nA1-01,2025-03-14,ann,20.00\n1.23E+45,2025-03-15,bo,48.00\n"
        #expect(ImportResults.refusal(table).contains("pass --order none"))
        let events = try ImportResults.events(table) { $0.columns[.order] = "none" }
        #expect(ImportResults.orders(events) == ["ann 20.00", "bo 48.00"])
    }

    @Test(arguments: [
        ",bo,,Xyzzy,55.00", ",bo,,Total,50.00", ",,,Average,27.50", ",,,Balance,46.22\n,,,VAT,8.78",
    ])
    func aFooterIsNoItem(footer: String) throws {
        let table = """
            Order,Customer,Date,Product,Amount
            1,ann,2025-03-14,Mug,10.00
            ,,,Cup,5.00
            ,,,Pan,15.00
            2,bo,2025-03-15,Pot,20.00
            ,,,Balance board,5.00
            \(footer)
            """
        #expect(try ImportResults.orders(table) == ["ann 30.00", "bo 25.00"])
    }

    @Test(arguments: ["Id", "Xyzzy"])
    func furtherItemsWithoutADateBelongToTheirOrder(key: String) throws {
        let rows = (1...40).map { order in
            let (first, date) = (order % 4 + 1, "2025-03-\(order % 15 + 10)")
            return
                "u\(order)@example.com,\(date),\(50 + order % 3).00,Mug,5.00,\(first),\(key == "Id" ? "\(order)" : "")\n"
                + "u\(order)@example.com,,,Pot,\(50 + order % 3 - 5 * first).00,1,\n"
        }
        let importer = try read("Email,Date,Total,Product,Product price,Quantity,\(key)\n" + rows.joined())
        #expect(importer.ledger.orders.map(\.rows) == Array(repeating: 2, count: 40))
        #expect(importer.total == "EUR 2040.00" && importer.doubts.isEmpty)
    }
}
