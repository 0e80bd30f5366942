// Tests tables of refunds and returns. Each one is subtracted, or the import stops with a question.
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

extension Importer {
    typealias Tables = KeyValuePairs<String, String>

    /// Imports CSV files by their names without the extension. Each of the `answers` is given to the next question.
    static func read(tables: Tables, answering answers: [String] = [], _ choices: ImportChoices = ImportChoices())
        throws -> Importer
    {
        let files = tables.map { MemoryFile("\($0.key).csv", Array($0.value.utf8)) }
        var choices = choices
        for answer in answers {
            let refusal = #expect(throws: Refusal.self) { try read(files, choices, currency: "EUR") }
            let question = try #require(refusal?.questions.first, "\(refusal?.message ?? "")")
            for (option, value) in try question.options(for: answer, zoneName: { $0 }) {
                if let role = ImportChoices.Role(rawValue: option) { choices.columns[role] = value }
                if option == "table" { try choices.addTableRoles(value) }
                if option == "no-sales" { choices.nonSaleStatuses = [value] }
            }
        }
        return try read(files, choices, currency: "EUR")
    }

    var orderTotals: [String] { ImportResults.orders(events) }
}

@Suite("Tables of refunds")
struct RefundTableTests {
    private let orders = "Order ID,Customer ID,Order date,Total\n1,K1,2025-03-14,40.00\n2,K2,2025-03-15,60.00\n"
    private let lines = """
        Order ID,Customer ID,Order date,Product,Unit price,Quantity
        1,K1,2025-03-14,Mug,20.00,2
        2,K2,2025-03-15,Cup,5.00,4
        2,K2,2025-03-15,Mug,20.00,2

        """
    private let items =
        "order_item_id,order_id,product,unit_price,quantity\n11,1,Mug,20.00,2\n12,2,Cup,5.00,3\n13,2,Pot,45.00,1\n"
    private let untouched = ["K1 40.00", "K2 60.00"]
    private let reduced = ["K1 40.00", "K2 60.00 -15.00"]

    #if SLOW_TESTS
    @Test(arguments: [
        ("Returns", "Order ID,Refund date,Refund amount\n2,2025-03-29,15.00\n"),
        ("Returns", "Order ID,Amount\n2,-15.00\n"),
        ("Returns", "Order ID,Amount\n#2,7.50\n#2,7.50\nTotal,15.00\n"),
        ("Returns", "Customer,Date,Amount\nK2,2025-03-29,15.00\n"),
        ("Returns", "Order ID,Order total,Refund amount\n2,60.00,15.00\n"),
        ("returns", "return_id,order_id,customer_id,return_date,refund_amount\n1,2,K2,2025-07-29,15.00\n"),
        ("refunds", "id,order_id,created_at,amount\n1,2,2025-03-29,10.00\n2,2,2025-04-02,5.00\n"),
        (
            "order_item_refunds",
            "order_item_refund_id,created_at,order_item_id,order_id,refund_amount_usd\n1,2025-03-29,12,2,15.00\n"
        ),
        ("export", "Order ID,Refund amount\n2,15.00\n"),
        ("export", "Order ID,Customer ID,Return date,Amount\n2,K2,2025-03-29,15.00\n"),
        ("export", "Order ID,Customer ID,Date,Amount\n2,K2,2025-03-29,-15.00\n"),
        ("export", "Order ID,Customer ID,Date,Amount,Type\n2,K2,2025-03-29,15.00,Refund\n"),
        ("export", "Order ID,Customer ID,Order date,Total,Refunded\n2,K2,2025-03-15,60.00,15.00\n"),
        (
            "Erstattungen Mai",
            "Bestellnummer;Datum;Betrag;Status\n2;29.03.2025;15,00;erledigt\n1;29.03.2025;9,00;abgelehnt\n"
        ),
        ("售后明细", "退款编号,订单编号,退款金额,退款状态\n91,2,15.00,退款成功\n92,1,9.00,退款关闭\n93,1,9.00,卖家拒绝退款\n"),
        ("Returns", "Order ID,Amount,Status\n2,15.00,Approved\n1,9.00,Requested\n1,9.00,Rejected\n"),
        ("Returns", "Order ID,Amount,Refund type,Fully refunded\n2,15.00,Transfer,No\n1,9.00,Exchange,No\n"),
        ("Credit notes", "Credit note no,Invoice no,Product,Total\nG1,2,Cup,15.00\nG1,2,Lid,15.00\n"),
        ("Returns", "Order ID,Refund amount,Item returned\n2,15.00,No\n"),
        ("Returns", "Order ID,Amount,Refund type\n2,15.00,取消订单\n"),
        ("Returns", "Order ID,Amount,Days to return\n2,15.00,11\n"),
        ("退款", "订单号,订单金额,实退金额\n2,60.00,15.00\n"),
        ("退款", "订单号,退款金额,交易状态,退款状态\n2,15.00,交易关闭,退款成功\n"),
    ])
    func aRefundIsSubtracted(name: String, refunds: String) throws {
        #expect(try Importer.read(tables: ["orders": orders, name: refunds]).orderTotals == reduced)
        #expect(try Importer.read(tables: [name: refunds, "orders": orders]).orderTotals == reduced)
    }
    #endif

    @Test(arguments: [
        ("退货", "订单 ID,退回\n2,是\n1,否\n"), ("export", "Order ID,Returned\n2,Yes\n1,No\n"), ("Returns", "Order ID\n2\n"),
        ("Returns", "Order ID,Return date\n1,\n2,2025-03-29\n"), ("Devoluciones", "Pedido,Devuelto\n2,Sí\n1,No\n"),
        ("export", "Return ID,Order ID,Return date\n1,2,2025-03-29\n"),
        ("Returns", "Order ID,Return status\n2,Returned\n1,Kept\n"),
        ("export", "Order ID,Return reason\n2,too small\n2,wrong colour\n"),
    ])
    func aReturnWithoutAnAmountRefundsItsOrder(name: String, returns: String) throws {
        let importer = try Importer.read(tables: ["orders": orders, name: returns])
        #expect(importer.orderTotals == ["K1 40.00", "K2 60.00 -60.00"])
    }

    @Test func anUnreadFileOfRefundsStopsTheImport() throws {
        let importer = try Importer.read(tables: ["orders": orders])
        importer.addUnreadFiles(["shop/notes.ods", "shop/Returns.ods"])
        let refusal = #expect(throws: Refusal.self) { try importer.refuseUnreadRefunds() }
        #expect(refusal?.message.hasSuffix("--table 'returns.ods=none'") == true)
    }

    @Test(arguments: [
        "Order ID,Refund date,Refund amount\n2,2025-03-29,15.00\n", "Order ID,Return date\n2,2025-03-29\n",
    ])
    func aDatedRefundReachesTheOrderOfAnEarlierImport(refunds: String) throws {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        environment.currency = "EUR"
        let time: Int64 = 1_742_040_000_000
        environment.earlierOrders = { _, _, _ in
            EarlierOrder.Found([
                EarlierOrder(
                    id: "2", customer: "K2", time: time, updatedAt: time, amount: 6_000, returned: 0, currency: "EUR")
            ])
        }
        let importer = try Importer([MemoryFile("refunds.csv", Array(refunds.utf8))], ImportChoices(), environment)
        #expect(importer.orderTotals == ["K2 60.00 -\(refunds.contains("amount") ? 15 : 60).00"])
        #expect(importer.ledger.reconciliation.difference.isEmpty)
        #expect(importer.amendedOrderCount == 1)
        let cents = MemoryFile("refunds.csv", Array("Order ID,Date,Amount\n2,2025-03-29,1500\n".utf8))
        let refusal = #expect(throws: Refusal.self) { try Importer([cents], ImportChoices(), environment) }
        #expect(refusal?.questions.first?.choices.first?.name == "refunds-in-cents")
    }

    @Test func eachRefundKeepsItsDate() throws {
        let refunds = "Order ID,Refund date,Refund amount\n2,2025-03-29,10.00\n2,2025-04-02,5.00\n"
        let events = try Importer.read(tables: ["orders": orders, "refunds": refunds]).events
        let dated = events.filter { $0["type"] == "refund" }
        #expect(
            dated.map { "\($0["occurred_at"]?.prefix(10) ?? "") \($0["amount"] ?? "")" } == [
                "2025-03-29 10.00", "2025-04-02 5.00",
            ])
        #expect(Set(dated.map { $0["event_id"] }).count == 2)
    }

    #if SLOW_TESTS
    @Test func returnedItemsHaveThePriceAtWhichTheyWereSold() throws {
        let pieces = "Order ID,Product,Quantity returned\n2,Cup,3\n"
        #expect(try Importer.read(tables: ["orders": lines, "returns": pieces]).orderTotals == reduced)
        let discounted =
            "Order ID,Customer ID,Order date,Product,Unit price,Quantity,Discount\n2,K2,2025-03-15,Cup,10.00,4,50%\n"
        #expect(
            try Importer.read(tables: ["orders": discounted, "returns": pieces]).orderTotals == ["K2 20.00 -15.00"])
        let bare = "order_id,customer_id,order_date\n1,K1,2025-03-14\n2,K2,2025-03-15\n"
        for returns in ["order_item_id,return_date\n12,2025-03-29\n", "order_item_id,refund_amount\n12,15.00\n"] {
            for orders in [orders, bare] {
                let importer = try Importer.read(tables: ["orders": orders, "items": items, "export": returns])
                #expect(importer.orderTotals == reduced)
            }
        }
    }
    #endif

    @Test func aRefundThatAnotherTableShowsIsSubtractedOnce() throws {
        let refunds = "Order ID,Refund date,Refund amount\n2,2025-03-29,10.00\n2,2025-04-02,5.00\n"
        let head = "Order ID,Customer ID,Order date,Total,Refunded\n1,K1,2025-03-14,40.00,0\n2,K2,2025-03-15,60.00,"
        for shown in [
            head + "15.00\n", head + "10.00\n", orders + "2,K2,2025-03-29,-10.00\n",
            orders + "C9,K2,2025-03-29,-10.00\n",
        ] {
            #expect(try Importer.read(tables: ["orders": shown, "refunds": refunds]).orderTotals == reduced)
        }
        for other in [refunds, "Order ID,Amount\n2,15.00\n", "Order ID,Returned\n2,Yes\n"] {
            #expect(
                try Importer.read(tables: ["orders": orders, "returns": other, "refunds": refunds]).orderTotals
                    == reduced)
        }
        let byCustomer = "Customer,Date,Amount\nK2,2025-03-29,15.00\n"
        #expect(try Importer.read(tables: ["orders": head + "15.00\n", "refunds": byCustomer]).orderTotals == reduced)
        let sold =
            "Order ID,Customer ID,Order date,Product,Item total,Status\n2,K2,2025-03-15,Cup,15.00,returned\n2,K2,2025-03-15,Pot,45.00,paid\n"
        #expect(try Importer.read(tables: ["orders": sold, "refunds": refunds]).orderTotals == ["K2 60.00 -15.00"])
    }

    @Test func aRefundOfAnOrderThatIsNotInTheFilesIsNamed() throws {
        let stray = "Order ID,Customer ID,Refund date,Refund amount\n7,K1,2025-03-29,9.00\n"
        let importer = try Importer.read(tables: ["orders": orders, "refunds": stray + "2,K2,2025-03-29,15.00\n"])
        #expect(importer.orderTotals == reduced)
        #expect(importer.doubts.first?.hasPrefix("1 refund in refunds.csv could not be subtracted") == true)
        #expect(
            importer.reconciliation.contains(
                "1 -9.00 left out, refund of an order that is not in the files: refunds.csv, row 2"))
        #expect(
            try Importer.read(tables: ["orders": orders, "refunds": stray], answering: ["none"]).orderTotals
                == untouched)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("Returns", "Order ID,Foo,Bar\n2,15.00,3.10\n", ["Foo"], " -15.00"),
        ("Returns", "Order ID,Foo,Bar\n2,15.00,3.10\n", ["full-refunds"], " -60.00"),
        ("Returns", "Order ID,Foo,Bar\n2,15.00,3.10\n", ["none"], ""),
        ("Returns", "Order ID,Refund requested,Refund granted\n2,20.00,15.00\n", ["Refund granted"], " -15.00"),
        ("Returns", "Order ID,Product,Quantity\n2,Cup,1\n", ["full-refunds"], " -60.00"),
        ("Returns", "Folio,Refund amount\n2,15.00\n", ["Folio"], " -15.00"),
        ("Returns", "Order ID,Amount,Status\n2,15.00,Alpha\n2,9.00,Beta\n", ["Beta"], " -15.00"),
        ("acme refunds", "Order ID,Customer ID,Date,Amount\n2,K2,2025-03-29,15.00\n", ["refunds"], " -15.00"),
        ("credits", "Order ID,Value\n2,15.00\n", ["refunds"], " -15.00"),
        ("credits", "Order ID,Customer ID,Date,Amount\n2,K2,2025-03-29,15.00\n", ["refunds"], " -15.00"),
        ("Returns", "Order ID,Order total,Amount\n2,60.00,15.00\n", ["Amount"], " -15.00"),
        ("cancellations", "Order ID,Cancelled at\n2,2025-03-29\n", ["refunds"], " -60.00"),
        ("payments", "Order ID,Amount\n1,40.00\n2,60.00\n2,-15.00\n", ["refunds"], " -15.00"),
        ("payments", "Order ID,Type,Amount\n1,payment,40.00\n2,refund,15.00\n", ["refunds"], " -15.00"),
        ("Returns", "Order ID,Amount\n2,1500\n", ["refunds-in-cents"], " -15.00"),
        ("Returns", "Order ID,Amount,Refund %\n2,15.00,25\n", ["Amount"], " -15.00"),
        ("Returns", "Order ID,Refund %\n2,25\n", ["none"], ""),
        ("Returns", "Order ID,Order value,Compensation\n2,60.00,15.00\n", ["Compensation"], " -15.00"),
        ("退款", "订单号,退款金额,退款状态\n2,15.00,交易关闭\n", ["none"], " -15.00"),
        ("Stornos", "Order ID,Customer ID,Date,Amount\n2,K2,2025-03-29,15.00\n", ["refunds"], " -15.00"),
        ("shipments", "Order ID,Status\n1,Delivered\n2,Returned\n", ["none"], ""),
    ])
    func anUnclearTableLeadsToAQuestion(name: String, table: String, answers: [String], refund: String) throws {
        let importer = try Importer.read(tables: ["orders": orders, name: table], answering: answers)
        #expect(importer.orderTotals == ["K1 40.00", "K2 60.00\(refund)"])
    }
    #endif

    @Test(arguments: [("credits", "Value"), ("refunds", "Total")])
    func theRefundedOptionNamesTheColumn(name: String, column: String) throws {
        var choices = ImportChoices()
        choices.columns[.refunded] = column
        let importer = try Importer.read(
            tables: ["orders": orders, name: "Order ID,Foo,\(column)\n2,3.10,15.00\n"], choices)
        #expect(importer.orderTotals == reduced)
    }

    @Test(arguments: ["Returns", "acme refunds", "exchanges and returns", "refunds with orders"])
    func aTableOfRefundsAloneBecomesOrdersOnlyOnRequest(name: String) throws {
        #expect(try Importer.read(tables: [name: orders], answering: ["orders"]).orderTotals == untouched)
    }

    @Test(arguments: [
        ("with refunds", "Refunded", "0", "15.00"), ("rentals", "Return date", "2025-03-20", "2025-03-21"),
        ("trips", "Return flight no", "LH401", "LH402"), ("export", "Return code", "RC1", "RC2"),
        ("export", "Retourenschein-Nr", "77001", "77002"), ("orders_and_returns", "Note", "a", "b"),
        ("sales_excl_refunds", "Note", "a", "b"), ("export ohne Retouren", "Note", "a", "b"),
        ("Return customers", "Note", "a", "b"), ("销售和退货", "Note", "a", "b"), ("uncancelled orders", "Note", "a", "b"),
    ])
    func ordersThatMentionReturnsStayOrders(name: String, column: String, first: String, second: String) throws {
        let table =
            "Order ID,Customer ID,Order date,Total,\(column)\n1,K1,2025-03-14,40.00,\(first)\n2,K2,2025-03-15,60.00,\(second)\n"
        #expect(try Importer.read(tables: [name: table]).orderTotals == (first == "0" ? reduced : untouched))
    }

    @Test func aReportOfAllOrdersWithTheirRefundsIsReadAsOrders() throws {
        let table =
            "Order ID,Customer ID,Order date,Total,Refunded\n1,K1,2025-03-14,40.00,0\n2,K2,2025-03-15,60.00,15.00\n3,K3,2025-03-16,9.00,0\n"
        #expect(try Importer.read(tables: ["order_refund_report": table]).orderTotals == reduced + ["K3 9.00"])
    }

    @Test func aMonthlyExportOfRefundsMayGainAColumn() throws {
        let importer = try Importer.read(tables: [
            "orders": orders, "refunds_march": "Order ID,Date,Refund amount\n2,2025-03-20,10.00\n",
            "refunds_april": "Order ID,Date,Refund amount,Reason\n2,2025-03-20,10.00,late\n2,2025-04-20,5.00,late\n",
        ])
        #expect(importer.orderTotals == reduced)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("Order ID,Amount\n2,7.50\n", "Order ID,Amount\n2,7.50\n", "7.50"),
        ("Order ID,Amount\n2,10.00\n", "Order,Date,Refund\n2,2025-04-20,5.00\n", "10.00"),
        ("Order ID,Date,Amount\n2,2025-03-20,7.50\n", "Order,Refund date,Refund\n2,2025-04-20,7.50\n", "7.50"),
    ])
    func refundsThatMayBeTheSameLeadToAQuestion(one: String, other: String, larger: String) throws {
        // The orders show a part of the refunds themselves, and a list of returns names the order too.
        let orders =
            "Order ID,Customer ID,Order date,Total,Refunded\n1,K1,2025-03-14,40.00,0\n2,K2,2025-03-15,60.00,6.00\n"
        let tables: Importer.Tables = [
            "orders": orders, "refunds": one, "credit notes": other, "returns": "Order ID,Returned\n2,Yes\n",
        ]
        #expect(try Importer.read(tables: tables, answering: ["extra-refunds"]).orderTotals == reduced)
        #expect(
            try Importer.read(tables: tables, answering: ["repeated-refunds"]).orderTotals == [
                "K1 40.00", "K2 60.00 -\(larger)",
            ])
    }

    @Test(arguments: [
        ("Current total\n1,K1,2025-03-14,40.00\n2,K2,2025-03-15,45.00", "Refund\n2,15.00", "45.00"),
        ("Subtotal,Total\n1,K1,2025-03-14,40.00,40.00\n2,K2,2025-03-15,60.00,45.00", "Refund\n2,15.00", "45.00"),
        ("Total\n1,K1,2025-03-14,40.00\n2,K2,2025-03-15,45.00", "Order total,Refund\n2,60.00,15.00", "45.00"),
        ("Total\n1,K1,2025-03-14,40.00\n2,K2,2025-03-15,5.00", "Refund\n2,55.00", "5.00"),
    ])
    func refundsThatSeemDeductedLeadToAQuestion(orders: String, refunds: String, left: String) throws {
        let tables: Importer.Tables = [
            "orders": "Order ID,Customer ID,Order date,\(orders)\n", "refunds": "Order ID,\(refunds)\n",
        ]
        #expect(try Importer.read(tables: tables, answering: ["none"]).orderTotals == ["K1 40.00", "K2 \(left)"])
        #expect(
            try Importer.read(tables: tables, answering: ["refunds"]).doubts.contains {
                $0.contains("already deducted")
            })
    }
    #endif

    @Test(arguments: ["cancelled_orders", "Stornierte Bestellungen", "已取消订单"])
    func aListOfCancelledOrdersTakesThemOut(name: String) throws {
        let cancelled = "Order ID,Customer ID,Order date,Total\n1,K1,2025-03-14,40.00\n7,K3,2025-03-13,9.00\n"
        #expect(try Importer.read(tables: ["orders": orders, name: cancelled]).orderTotals == ["K2 60.00"])
        #expect(try Importer.read(tables: [name: cancelled, "orders": orders]).orderTotals == ["K2 60.00"])
    }

    @Test(arguments: [
        "refund_id,return_id,refund_date,amount\n2,1,2025-03-21,15.00\n",
        "return_date,customer_id,product_id,quantity\n2025-03-29,K2,P2,2\n",
    ])
    func refundsWithoutAWayToTheirOrderAreToldWhatTheyLack(refunds: String) {
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read(tables: ["orders": orders, "refunds": refunds])
        }
        #expect(refusal?.message.contains("add a column with that number") == true)
        #expect(refusal?.questions.first?.choices.map(\.name) == ["none"])
    }
}
