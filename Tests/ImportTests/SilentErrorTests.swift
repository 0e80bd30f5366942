// Tests the cells that would give a wrong figure without a word if they were ignored, and the ordinary ones like them.
import Intake
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct SilentErrorTests {
    private func table(_ header: String, _ cells: [String]) -> String {
        let orders = ["1,2025-03-14,ann", "2,2025-03-15,bo", "3,2025-03-16,cy"]
        return "Order ID,Date,Customer,\(header)\n" + zip(orders, cells).map { "\($0),\($1)\n" }.joined()
    }

    private let all = ["ann 10.00", "bo 20.00", "cy 30.00"]

    // MARK: Commas and quotes

    @Test(arguments: [
        ("Amount", ["10.00", "5,50", "30.00"]), ("Amount", ["10.00", "1,250.00", "30.00"]),
        ("Amount", ["10", "1.250,5", "30"]), ("Amount,Product", ["10.00,Cup", "5,50,Pot", "30.00,Cup"]),
        ("Amount,Note", ["10.00,", "5,50,", "30.00,"]), ("Amount", ["10.00,", "5,50,", "30.00,"]),
        ("Product,Quantity,Total", ["Cup,1,10.00", "Mug, large,2,20.00", "Cup,3,30.00"]),
    ])
    func aSplitCellIsRefused(header: String, cells: [String]) {
        #expect(ImportResults.refusal(table(header, cells)).contains("line 3 has more cells than the header"))
    }

    @Test(arguments: [
        ("Amount,Product", ["10,50,Cup", "5,50,Pot", "30,25,Cup"]), ("Amount,Note", ["10,50,", "5,50,", "30,25,"]),
        ("Amount,Note", ["10,5,", "5,5,gift", "30,25,"]), ("Total,Quantity", ["10,50,1", "5,50,2", "30,25,1"]),
        ("Total,Tax,Product", ["10,50,1,68,Cup", "5,50,0,88,Pot", "30,25,4,83,Cup"]),
    ])
    func aSplitAmountInEveryRowIsRefused(header: String, cells: [String]) {
        #expect(ImportResults.refusal(table(header, cells)).contains("line 2 has more cells than the header"))
    }

    @Test func aSplitCellAmongTheItemsIsRefused() {
        let orders = "Order ID,Customer ID,Order date\n1,ann,2025-03-14\n2,bo,2025-03-15\n"
        let items = "Order ID,Product,Quantity,Unit price\n1,Cup,1,10.00\n2,Pot,1,5,50\n"
        let files = [MemoryFile(orders), MemoryFile("items.csv", Array(items.utf8))]
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files, currency: "EUR") }
        #expect(refusal?.message.contains("items.csv: line 3 has more cells") == true)
    }

    @Test func aSplitPriceInAPriceListIsRefused() {
        let orders =
            "order_id,customer_id,order_date,product_id,quantity\n1,ann,2025-03-14,P1,2\n2,bo,2025-03-15,P2,1\n"
        let prices = "product_id,product_name,price\nP1,Mug,20.00\nP2,Cup,5,50\n"
        let files = [MemoryFile(orders), MemoryFile("products.csv", Array(prices.utf8))]
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files, currency: "EUR") }
        #expect(refusal?.message.contains("products.csv: line 3 has more cells") == true)
    }

    @Test func aCommaInYenSplitsOnlyThousands() throws {
        let events = try ImportResults.events(table("Total", ["1500,2", "800,1", "900,1"]), currency: "JPY")
        #expect(ImportResults.orders(events) == ["ann 1500", "bo 800", "cy 900"])
        let split = table("Total", ["900", "1,500", "800"])
        #expect(ImportResults.refusal(split, currency: "JPY").contains("line 3 has more cells"))
    }

    @Test(arguments: [
        ("Total,Quantity", ["10,2,web", "20,1,shop", "30,1,web"]),
        ("Quantity,Price,Total", ["1,10,10,", "2,10,20,", "2,15,30,"]),
        ("Total,Items", ["10,1,", "20,2,", "30,3,"]), ("Total", ["10.00,1", "20.00,2", "30.00,3"]),
        ("Total,Note", ["10,", "20,ring twice, then wait", "30,"]), ("Total", ["10", "20,call back", "30"]),
        ("Total", ["\"10,00\"", "\"20,00\"", "\"30,00\""]),
        ("Address,Total", ["A,10.00", "\"Flat 2, Mill House\n4, High St, Bath, UK\",20.00", "C,30.00"]),
        ("Total,Note", ["10.00,", "20.00,\"2025-03-15, called, left word\n2025-03-16, called, no answer\"", "30.00,"]),
    ])
    func harmlessCommasAreRead(header: String, cells: [String]) throws {
        #expect(try ImportResults.orders(table(header, cells)) == all)
    }

    // MARK: Refunds in per cent

    @Test(arguments: [("Refund %", "50"), ("Refund rate", "0.5"), ("Refunded", "50%"), ("退款比例", "50%")])
    func refundsInPerCentAreRefused(header: String, cell: String) throws {
        let text = table("Amount,\(header)", ["10.00,\(cell)", "20.00,", "30.00,"])
        #expect(ImportResults.refusal(text).contains("'\(header)' gives refunds in per cent"))
        #expect(ImportResults.orders(try ImportResults.events(text) { $0.columns[.refunded] = "none" }) == all)
    }

    @Test(arguments: [("Refund %", ""), ("Refund %", "0"), ("Refund %", "10"), ("Refund rate", "")])
    func refundsInPerCentOfMostOrdersAreRefused(header: String, last: String) {
        let text = table("Amount,\(header)", ["10.00,100", "20.00,50", "30.00,\(last)"])
        #expect(ImportResults.refusal(text).contains("gives refunds in per cent"))
    }

    @Test func aRateInEveryRowGetsAWarning() throws {
        let text = table("Amount,Refund rate", ["10.00,1", "20.00,0.5", "30.00,0"])
        let report = try Importer.read([MemoryFile(text)], currency: "EUR").report
        #expect(report.contains("Warning: 'Refund rate' is not subtracted"))
    }

    @Test func aRateThatHidesNoRefundIsIgnored() throws {
        #expect(try ImportResults.orders(table("Amount,Refund %", ["10.00,0", "20.00,0", "30.00,"])) == all)
        #expect(try ImportResults.orders(table("Amount,Refund rate", ["10.00,0.1", "20.00,0.2", "30.00,0.1"])) == all)
        let both = table("Amount,Refund %,Refunded amount", ["10.00,50,5.00", "20.00,0,0", "30.00,0,0"])
        #expect(try ImportResults.orders(both) == ["ann 10.00 -5.00", "bo 20.00", "cy 30.00"])
    }

    @Test(arguments: [
        ("Refund reason", ["goodwill 10%", "", ""]), ("Refund reason", ["10%", "", ""]),
        ("Refund note", ["10%", "", ""]),
        ("Refund offer", ["goodwill 10%", "", ""]), ("退货率", ["5%", "0%", "12%"]),
    ])
    func otherPercentagesAreNoRefunds(header: String, cells: [String]) throws {
        let rows = zip(["10.00", "20.00", "30.00"], cells).map { "\($0),\($1)" }
        #expect(try ImportResults.orders(table("Amount,\(header)", rows)) == all)
    }

    // MARK: Items that mention a total

    @Test(arguments: ["Shipping total", "Total Care Shampoo"], [true, false])
    func anItemThatMentionsATotalIsAskedAbout(label: String, hasNumbers: Bool) throws {
        let text = table("Product,Amount", ["Cup,10.00\n,,,\(label),4.00", "Pot,20.00", "Pan,25.00\n,,,Lid,5.00"])
        func orders(_ answer: RowMeaning) throws -> [String] {
            let events = try ImportResults.events(text) {
                $0.meanings[ImportChoices.key("Product=\(label)")] = answer
                if !hasNumbers { $0.columns[.order] = "none" }
            }
            return ImportResults.orders(events)
        }
        #expect(ImportResults.refusal(text).contains("'\(label)' in 'Product' may be a total or an item"))
        #expect(try orders(.sale) == ["ann 14.00", "bo 20.00", "cy 30.00"])
        #expect(try orders(.nothing) == all)
    }

    @Test func aSumOfTheRowsAboveRaisesNoQuestion() throws {
        let rows = [
            "Cup,10.00\n,,,Till A total,10.00", "Pot,20.00",
            "Pan,25.00\n,,,Lid,5.00\n,,,Order total,30.00\n,,,Till B total,50.00\n,,,Shop total,60.00",
        ]
        #expect(try ImportResults.orders(table("Product,Amount", rows)) == all)
    }

    // MARK: Cash books and ledgers

    @Test(arguments: ["类型", "摘要"])
    func negativeIncomeIsAReturn(header: String) throws {
        let text = """
            日期,客户,收/支,金额,\(header)
            2025-03-14,ann,收入,20.00,销售
            2025-03-15,bo,收入,48.00,销售
            2025-03-16,bo,收入,-8.00,销售-退款
            2025-03-17,cy,支出,90.00,房租
            """
        #expect(try ImportResults.orders(text) == ["ann 20.00", "bo 48.00 -8.00"])
    }

    @Test func onlyItsTypeMarksASuppliersRefund() throws {
        let text = table("收/支,Amount,备注", ["收入,10.00,", "收入,20.00,七天包换-退款", "支出,30.00,"])
        #expect(try ImportResults.orders(text) == ["ann 10.00", "bo 20.00"])
    }

    @Test func aProductCategoryIsNoLedger() throws {
        #expect(try ImportResults.orders(table("Amount,商品类别", ["10.00,手机销售", "20.00,话费充值", "30.00,手机销售"])) == all)
    }

    @Test func aLedgersSaleWithoutAPaymentDateIsUnpaid() throws {
        let text = table("Amount,类别,付款日期", ["10.00,消费,2025-03-14", "20.00,充值,2025-03-15", "30.00,消费,"])
        #expect(ImportResults.refusal(text).contains("an unknown status in any column counts as a sale"))
        #expect(ImportResults.orders(try ImportResults.events(text) { $0.nonSaleStatuses = ["充值"] }) == ["ann 10.00"])
    }

    // MARK: Failed orders

    @Test(arguments: [(Int64(0), true), (2_000, false)])
    func onlyAFailedOrderWithoutAnAmountMatchesByItsNumberAlone(amount: Int64, isTwin: Bool) {
        var failed = SaleReport(role: .shop, shop: "", id: "1001", occurredAt: 0)
        (failed.status, failed.hasFailed, failed.amount) = (.gone, true, amount)
        var other = SaleReport(role: .shop, shop: "", id: "1001", occurredAt: 3_600_000)
        other.amount = 5_000
        #expect((other.twin(among: [failed]) { _ in false } != nil) == isTwin)
    }

    // MARK: Remarks

    @Test(arguments: [("Bemerkung", "storniert"), ("Notes", "Cancelled"), ("备注", "作废"), ("Xyzzy", "annulée")])
    func aRemarkMayCancelItsOrder(header: String, word: String) throws {
        let text = table("Amount,\(header)", ["10.00,", "20.00,\(word)", "30.00,"])
        #expect(ImportResults.refusal(text).contains("'\(header)' says '\(word)' in row 3"))
        #expect(ImportResults.refusal(text).contains("an unknown status in any column counts as a sale"))
        let cancelled = try ImportResults.events(text) { $0.nonSaleStatuses = [word] }
        #expect(ImportResults.orders(cancelled) == ["ann 10.00", "cy 30.00"])
        #expect(
            ImportResults.orders(try ImportResults.events(text) { $0.nonSaleStatuses = [Question.emptyList] }) == all)
    }

    @Test(arguments: [["Cup,10.00,paid,", "Pot,5.00,paid,void"], ["Pot,5.00,paid,void", "Cup,10.00,paid,"]])
    func aRemarkCancelsOnlyItsLineOfAPaidOrder(lines: [String]) throws {
        let rows = lines.map { "1,2025-03-14,ann,\($0)\n" }.joined() + "2,2025-03-15,bo,Pan,20.00,paid,\n"
        let text = "Order ID,Date,Customer,Product,Amount,Status,Notes\n" + rows
        let events = try ImportResults.events(text) { $0.nonSaleStatuses = ["void"] }
        #expect(ImportResults.orders(events) == ["ann 10.00", "bo 20.00"])
    }

    @Test func anUnknownColumnBesideAStatusHoldsNoRemarks() throws {
        let header = "Amount,Status,Warranty"
        #expect(try ImportResults.orders(table(header, ["10.00,paid,", "20.00,paid,void", "30.00,paid,"])) == all)
        let text = table(header, ["10.00,paid,", "20.00,paid,void", "30.00,void,"])
        let events = try ImportResults.events(text) { $0.nonSaleStatuses = ["void"] }
        #expect(ImportResults.orders(events) == ["ann 10.00", "bo 20.00"])
    }

    @Test func aLateRemarkCancelsOnlyItsOwnOrder() throws {
        let remarks = (0..<250).map { "no invoice for desk \($0)" } + ["cancelled"]
        let rows = remarks.enumerated().map { "\(1_000 + $0),2025-03-14,C\($0 % 9),10.00,\($1)\n" }
        let text = "Order ID,Date,Customer,Amount,Notes\n" + rows.joined()
        #expect(ImportResults.refusal(text).contains("in row 252"))
        #expect(
            ImportResults.orders(try ImportResults.events(text) { $0.nonSaleStatuses = ["cancelled"] }).count == 250)
    }

    @Test func otherRemarksRaiseNoQuestion() throws {
        #expect(
            try ImportResults.orders(table("Amount,Notes", ["10.00,", "20.00,gift wrap cancelled", "30.00,"])) == all)
        let both = table("Amount,Status,Notes", ["10.00,paid,", "20.00,cancelled,cancelled", "30.00,paid,"])
        #expect(try ImportResults.orders(both) == ["ann 10.00", "cy 30.00"])
    }

    // MARK: Stray dates

    /// Imports a file of five daily orders and one on `lastDay`.
    private func read(lastDay: String, name: String = "orders.csv") throws -> Importer {
        let days = (11...15).map { "2025-03-\($0)" } + [lastDay]
        let rows = days.enumerated().map { "\(1_000 + $0),\($1) 10:00,C\($0),10.00\n" }
        let file = MemoryFile(name, Array("Order ID,Date,Customer,Amount\n\(rows.joined())".utf8))
        var choices = ImportChoices()
        choices.zone = "UTC"
        return try Importer.read([file], choices, currency: "EUR")
    }

    /// Returns the day on which each order of that file was updated.
    private func updateDays(lastDay: String, name: String = "orders.csv") throws -> [Substring?] {
        try read(lastDay: lastDay, name: name).events.map { $0["updated_at"]?.prefix(10) }
    }

    @Test func theReportWarnsOfAStrayOrderThatIsSetAside() throws {
        let report = try read(lastDay: "2025-12-16").report
        #expect(report.contains("Warning: orders.csv counts as exported on 2025-03-15, because the date 2025-12-16"))
        #expect(report.contains("pass --exported"))
        #expect(try read(lastDay: "2025-04-10").report.contains("Warning") == false)
        #expect(try read(lastDay: "2025-12-16", name: "orders-2025-12-17.csv").report.contains("Warning") == false)
    }

    /// These are the examples of the table in RowTimes.swift.
    @Test(arguments: [
        ("03-15", 0, "03-15", "03-15T10:00:00.000Z"), ("04-10", 1, "03-15", "04-10T10:00:00.000Z"),
        ("12-16", 1, "03-15", "03-15T10:00:00.001Z"), ("12-16", 2, "03-15", "03-15T10:00:00.002Z"),
        ("12-16", 3, "03-15", "12-16T10:00:00.000Z"), ("03-15", 0, "03-20", "03-20T10:00:00.000Z"),
    ])
    func theRowsDateAnExport(lateDay: String, lateOrders: Int, paidOn: String, exportedAt: String) throws {
        let days: [String] = (11...15).map { "03-\($0)" } + Array(repeating: lateDay, count: lateOrders)
        let rows = days.enumerated().map { index, day in
            "\(1_000 + index),2025-\(day)T10:00:00Z,2025-\(index == 3 ? paidOn : day)T10:00:00Z,C\(index),10.00\n"
        }
        let file = MemoryFile("orders.csv", Array("Order ID,Created at,Paid at,Customer,Amount\n\(rows.joined())".utf8))
        let importer = try Importer.read([file], ImportChoices(), currency: "EUR")
        let updates = importer.events.map { $0["updated_at"] }
        #expect(updates[0] == "2025-\(exportedAt)")
    }

    @Test func aStrayOrderDoesNotDateItsExport() throws {
        func expected(_ day: Substring) -> [Substring?] { Array(repeating: day, count: 5) + ["2025-12-16"] }
        #expect(try updateDays(lastDay: "2025-12-16") == expected("2025-03-15"))
        #expect(try updateDays(lastDay: "2025-12-16", name: "orders-2025-03-17.csv") == expected("2025-03-17"))
        #expect(try updateDays(lastDay: "2025-04-10").allSatisfy { $0 == "2025-04-10" })
    }
}
