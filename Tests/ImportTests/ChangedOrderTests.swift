// Tests the import of orders that were cancelled, partly refunded or discounted, and of test orders.
import Guesser
import Import
import Tables
import Testing

@Suite("Cancelled, refunded and discounted orders")
struct ChangedOrderTests {
    private func importer(_ text: String, sales: [String] = []) throws -> Importer {
        var choices = ImportChoices()
        (choices.currency, choices.saleStatuses) = ("EUR", sales)
        return try Importer.read([MemoryFile(text)], choices)
    }

    /// The cancellation must be emitted as an order update with the status `gone`, because an earlier export may have
    /// listed the order as paid.
    @Test func cancelledOrderIsEmittedAsGone() throws {
        let text = """
            order_id,email,created_at,total,status
            1,ann@x.de,2025-09-14T10:00:00Z,50.00,cancelled
            2,ann@x.de,2025-10-15T10:00:00Z,60.00,paid
            3,bo@x.de,2025-10-15T10:00:00Z,60.00,cancelled
            """
        let events = try importer(text).events
        #expect(events.map { "\($0["order_id"] ?? "") \($0["status"] ?? "")" } == ["1 gone", "2 counts"])
        #expect(events.first?["updated_at"] == "2025-10-15T10:00:00.000Z" && events.first?["amount"] == "50.00")
    }

    @Test func newerExportWinsOverAnOlderOneOfTheSameName() throws {
        let header = "Order,Date,Customer,Total,Status\n"
        let january = header + "1,2025-01-14,ann,50.00,paid\n2,2025-01-15,ann,20.00,paid\n"
        let june = header + "1,2025-01-14,ann,50.00,cancelled\n3,2025-06-15,ann,30.00,paid\n"
        let files = [MemoryFile("jan/orders.csv", Array(january.utf8)), MemoryFile("jun/orders.csv", Array(june.utf8))]
        let importer = try Importer.read(files, currency: "EUR")
        #expect(ImportResults.orders(importer.events) == ["ann 20.00", "ann 30.00"])
        #expect(importer.report.contains("also in another table: jan/orders.csv, row 2\n"), "\(importer.report)")
    }

    @Test func partialRefundWithoutAnAmountIsReported() throws {
        let text = """
            Order #,Email,Date,Total,Status
            1001,ann@x.de,9/14/2025,50.00,Complete
            1002,bo@x.de,9/15/2025,20.00,Partially refunded
            """
        let importer = try importer(text)
        #expect(ImportResults.orders(importer.events) == ["ann@x.de 50.00", "bo@x.de 20.00"])
        #expect(
            importer.report.contains(
                "Uncertain\n  1 order was partly refunded by an unknown amount and counts in full: row 3\n"))
        let pendingDecision = try #require(importer.pendingDecision).message
        #expect(pendingDecision.contains("row 3") && pendingDecision.hasSuffix("--sales 'Complete,Partially refunded'"))
        #expect(try self.importer(text, sales: ["Complete", "Partially refunded"]).pendingDecision == nil)
    }

    @Test func refundOfLessThanOneEuroIsDeducted() throws {
        let text = "Order,Date,Customer,Total,Refunded\n1,2025-09-14,ann,9.00,0.50\n2,2025-09-15,bo,4.00,0.00\n"
        #expect(try ImportResults.orders(text) == ["ann 9.00 -0.50", "bo 4.00"])
    }

    #if SLOW_TESTS
    /// In every case, the customer has paid 50.00 for what they kept.
    @Test(arguments: [
        ("Refunded amount", ["tea,50.00,1,paid,", "cup,30.00,1,refunded,30.00"], "ann 80.00 -30.00"),
        ("Refunded amount", ["tea,50.00,1,paid,", "cup,30.00,1,cancelled,30.00"], "ann 80.00 -30.00"),
        (
            "Refunded amount", ["pot,20.00,1,cancelled,", "cup,30.00,1,refunded,30.00", "tea,50.00,1,paid,"],
            "ann 80.00 -30.00"
        ),
        (
            "Returned quantity,Refund status", ["tea,50.00,1,paid,0,", "cup,15.00,2,returned,2,Approved"],
            "ann 80.00 -30.00"
        ),
        (
            "Order refund amount", ["tea,35.00,1,paid,5.00", "pot,30.00,1,cancelled,5.00", "cup,20.00,1,paid,5.00"],
            "ann 55.00 -5.00"
        ),
        ("Returned", ["tea,50.00,1,paid,no", "cup,30.00,1,returned,yes"], "ann 80.00 -30.00"),
    ])
    func refundedLineIsDeductedOnce(columns: String, lines: [String], order: String) throws {
        let header = "Order,Date,Customer,Item,Unit price,Quantity,Item status,\(columns)\n"
        let rows = lines.map { "1,2025-09-14,ann,\($0)\n" }.joined()
        #expect(try ImportResults.orders(header + rows) == [order])
    }
    #endif

    @Test func refundedLineIsDeductedFromARepeatedTotal() throws {
        let text = """
            Order,Date,Customer,Item,Order total,Item status,Refunded amount
            1,2025-09-14,ann,tea,80.00,paid,
            1,2025-09-14,ann,cup,80.00,refunded,30.00
            """
        #expect(try ImportResults.orders(text) == ["ann 80.00 -30.00"])
    }

    #if SLOW_TESTS
    /// Each line is a price and a refund. The last four cases are refunds of single lines, which add up.
    @Test(arguments: [
        ("Order refund amount", ["20.00,10.00", "30.00,10.00"], "ann 50.00 -10.00"),
        ("Refunded", ["20.00,30.00", "30.00,30.00"], "ann 50.00 -30.00"),
        ("Refunded", ["20.00,10.00", "30.00,10.00"], "ann 50.00 -20.00"),
        ("Refunded", ["20.00,24.00", "20.00,24.00"], "ann 40.00 -40.00"),
        ("Order line refund", ["20.00,10.00", "30.00,10.00"], "ann 50.00 -20.00"),
        ("Order refund amount", ["20.00,10.00", "30.00,10.00", "5.00,"], "ann 55.00 -20.00"),
    ])
    func refundOfTheWholeOrderCountsOnce(column: String, lines: [String], order: String) throws {
        let rows = lines.enumerated().map { "1,2025-09-14,ann,item \($0.offset),1,\($0.element)\n" }.joined()
        #expect(try ImportResults.orders("Order,Date,Customer,Item,Quantity,Unit price,\(column)\n" + rows) == [order])
    }
    #endif

    @Test func twoEqualRefundsInOneCellAreTwoEvents() throws {
        let refunds = "amount:5.00|date:2025-09-20T11:00:00Z;amount:5.00|date:2025-09-20T11:00:00Z"
        let rows = ["tea", "cup"].map { "1,2025-09-14,ann,\($0),50.00,\(refunds)\n" }.joined()
        let events = try importer("Order,Date,Customer,Item,Order total,Refunds\n" + rows).events
        #expect(ImportResults.orders(events) == ["ann 50.00 -10.00"] && events.count { $0["type"] == "refund" } == 2)
    }

    @Test func refundThatManyOrdersRepeatIsOneEventEach() throws {
        var text = "Order,Date,Customer,Item,Quantity,Unit price,Refunded,Refund date\n"
        for number in 1...5 {
            text += "\(number),2025-09-1\(number),ann,tea,1,20.00,10.00,2025-09-20\n"
            text += "\(number),2025-09-1\(number),ann,cup,1,30.00,10.00,2025-09-20\n"
        }
        let importer = try importer(text)
        let refunds = importer.events.filter { $0["type"] == "refund" }
        #expect(ImportResults.orders(importer.events) == Array(repeating: "ann 50.00 -10.00", count: 5))
        #expect(refunds.count == 5)
        #expect(importer.report.contains("such as 10.00; detected from its name; once for each order\n"))
    }

    /// For an order without a refund, Etsy writes 0.00 as the adjusted total. Other systems repeat the full amount.
    @Test(arguments: ["0.00", "40.00"]) func refundIsDerivedFromTheAdjustedTotal(totalWithoutRefund: String) throws {
        let text = """
            Sale Date,Order ID,Buyer User ID,Order Total,Status,Adjusted Order Total
            09/14/25,1,teapotfan,40.00,,\(totalWithoutRefund)
            08/30/25,2,oldkettle,37.40,Partially Refunded,27.40
            """
        let importer = try importer(text)
        #expect(ImportResults.orders(importer.events) == ["oldkettle 37.40 -10.00", "teapotfan 40.00"])
        #expect(importer.pendingDecision == nil)
    }

    @Test(arguments: [
        // A discount may apply to its row or be repeated on each row of the order. The discount may be an amount, a
        // percentage or a fraction.
        ("discount", ["5.00", "0.00", "1.00"], ["u1 36.00", "u2 6.00"]),
        ("order discount", ["5.00", "5.00", "1.00"], ["u1 36.00", "u2 6.00"]),
        ("discount", ["10%", "", "50%"], ["u1 38.00", "u2 3.50"]),
        ("discount %", ["0.1", "0", "0.5"], ["u1 38.00", "u2 3.50"]),
        ("discount %", ["0.1", "0.2", "1"], ["u1 35.80", "u2 0.00"]),
        ("discount %", ["1", "0", "1"], ["u1 40.70", "u2 6.93"]),
        ("discount amount", ["0.10", "0", "0.50"], ["u1 40.90", "u2 6.50"]),
    ])
    func discountIsDeductedFromPriceTimesQuantity(name: String, cells: [String], orders: [String]) throws {
        let text = """
            order_id,user_id,item_price,qty,\(name),created_at
            1,u1,10.00,3,\(cells[0]),2025-09-14T08:12:31Z
            1,u1,5.50,2,\(cells[1]),2025-09-14T08:12:31Z
            2,u2,7.00,1,\(cells[2]),2025-09-15T08:12:31Z
            """
        #expect(try ImportResults.orders(text) == orders)
    }

    private func discounts(_ name: String, _ first: String, _ second: String) -> String {
        "order_id,user_id,price,qty,\(name),date\n1,u1,10.00,3,\(first),2025-09-14\n2,u2,7.00,1,\(second),2025-09-15\n"
    }

    @Test(arguments: [("0", "0.15"), ("1", "1")]) func discountThatMayBeAFractionIsRefused(
        other: String, example: String
    ) {
        let refusal = ImportResults.refusal(discounts("discount", "0.15", other))
        #expect(refusal.contains("'discount' may be an amount or a percentage, such as '\(example)'"))
    }

    @Test(arguments: [("0.5", "100%"), ("0", "1%"), ("5", "1%")])
    func reportSaysHowARateIsRead(other: String, meaning: String) throws {
        let report = try importer(discounts("discount %", "1", other)).report
        #expect(report.contains("a rate, where 1 means \(meaning)\n"), "\(report)")
    }

    /// Returns a table with the given amount columns and two orders. Only the first order has a discount.
    private func twoOrders(_ columns: String, _ first: String, _ second: String) -> String {
        "Order,Date,Customer,\(columns)\n1,2025-01-14,ann,\(first)\n2,2025-01-15,bo,\(second)\n"
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("Item Total,Discount %", "180.00,10", "50.00,0"),
        ("Item Total,Discount", "180.00,10%", "50.00,0%"),
        ("Item Total,Discount %,Shipping", "171.00,10,9.00", "50.00,0,0.00"),
        ("Item Total,Discount %,Discount amount", "200.00,10,20.00", "50.00,0,0.00"),
        ("Item Total,Discount %,Tax %", "180.00,10,19", "50.00,0,7"),
        ("Item Total,Discount %,VAT 20%", "150.00,25,30.00", "50.00,0,0.00"),
        ("Unit price,Quantity,Discount rate,Line Total", "80.00,2,10,180.00", "40.00,1,0,50.00"),
        ("Rate,Quantity,Discount percent,Line Total", "100.00,2,10,180.00", "50.00,1,0,50.00"),
        ("Unit price,Quantity,Discount %,Coupon amount", "102.50,2,10,4.50", "50.00,1,0,0.00"),
        ("Quantity,Discounted price,Coupon amount", "2,92.75,5.50", "1,50.00,0.00"),
        ("Unit price,Quantity,Discount %,Item Total", "100.00,2,10,200.00", "50.00,1,0,50.00"),
        ("Unit price,Quantity,Discount %,Item Total", "100.00,2,10,180.00", "50.00,1,0,50.00"),
        ("Unit price,Quantity,Discount amount,Item Total", "100.00,2,20.00,180.00", "50.00,1,0.00,50.00"),
        ("Unit price,Quantity,Discount rate", "100.00,2,10", "50.00,1,0"),
        ("Price,Quantity,Discounted price", "100.00,2,90.00", "50.00,1,50.00"),
        ("Unit price,Quantity,Discount %,Price after discount", "100.00,2,10,90.00", "50.00,1,0,50.00"),
        ("Unit price,Quantity,Discount %,Discount amount", "100.00,2,10,20.00", "50.00,1,0,0.00"),
    ])
    func discountIsDeductedOnceAndARateIsNotMoney(columns: String, first: String, second: String) throws {
        #expect(try ImportResults.orders(twoOrders(columns, first, second)) == ["ann 180.00", "bo 50.00"])
    }

    @Test(arguments: ["Discounted price", "Discount price", "Sale price", "Xyzzy"], ["", "0.00"])
    func aDiscountedPriceThatManyRowsLackRaisesADoubt(name: String, gap: String) throws {
        let columns = "Unit price,Quantity,\(name)"
        let partial = try importer(twoOrders(columns, "100.00,2,90.00", "50.00,1,\(gap)"))
        #expect(ImportResults.orders(partial.events) == ["ann 200.00", "bo 50.00"])
        #expect(partial.doubts.first?.hasSuffix("pass --amount '\(name)' --quantity 'Quantity'.") == true)
        let filled = try ImportResults.events(twoOrders(columns, "100.00,2,90.00", "50.00,1,50.00")) {
            $0.columns = [.amount: name, .quantity: "Quantity"]
        }
        #expect(ImportResults.orders(filled) == ["ann 180.00", "bo 50.00"])
    }
    #endif

    @Test(arguments: ["200.00", "180.00"]) func onlyAnUndiscountedItemTotalRaisesADoubt(total: String) throws {
        let text = twoOrders("Item Total,Quantity,Discounted price", "\(total),2,90.00", "50.00,1,")
        #expect(try importer(text).doubts.isEmpty == (total == "180.00"))
    }

    @Test func aDiscountedPriceRaisesNoDoubtIfItsDiscountIsDeducted() throws {
        let text = twoOrders("Price,Quantity,Discount %,Discounted price", "100.00,2,10,90.00", "50.00,1,0,")
        #expect(try importer(text).doubts.isEmpty)
    }

    @Test func reportSaysWhetherAnItemTotalIsDiscounted() throws {
        let net = twoOrders("Unit price,Quantity,Discount %,Item Total", "100.00,2,10,180.00", "50.00,1,0,50.00")
        #expect(try importer(net).report.contains("it is already deducted from 'Item Total'\n"))
        let unknown = twoOrders("Item Total,Discount %", "200.00,10", "50.00,0")
        #expect(try importer(unknown).report.contains("is taken to be discounted; if not, pass --discounts percent\n"))
        let events = try ImportResults.events(unknown) { $0.discounts = .percent }
        #expect(ImportResults.orders(events) == ["ann 180.00", "bo 50.00"])
    }

    @Test(arguments: [("is_test", "0", "1"), ("Livemode", "true", "false"), ("Test", "no", "yes")])
    func testOrdersAreSkipped(name: String, real: String, test: String) throws {
        let text = """
            order_id,user_id,created_at,total,\(name)
            1,u1,2025-09-14T10:00:00Z,10.00,\(real)
            2,u1,2025-09-15T10:00:00Z,40.00,\(test)
            """
        let importer = try importer(text)
        #expect(ImportResults.orders(importer.events) == ["u1 10.00"])
        #expect(importer.report.contains("left out, a test order: row 3\n"))
    }
}
