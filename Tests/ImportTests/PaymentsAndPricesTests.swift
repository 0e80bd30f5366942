// Tests orders whose amounts are in a table of payments or in a price list, and tables that have no part in the orders.
import Testing

@testable import Import
@testable import Tables

@Suite("Payments, price lists and unrelated tables")
struct PaymentsAndPricesTests {
    private let orders = "id,user_id,order_date,status\n1,K1,2025-03-14,completed\n2,K2,2025-03-15,completed\n"
    private let sales = "InvoiceId,CustomerId,InvoiceDate,Total\n1,K1,2025-03-14,40.00\n2,K2,2025-03-15,60.00\n"
    private let expected = ["K1 40.00", "K2 60.00"]

    #if SLOW_TESTS
    @Test(arguments: [
        "id,order_id,payment_method,amount\n1,1,card,40.00\n2,2,voucher,30.00\n3,2,transfer,30.00\n",
        "id,order_id,amount,status\n1,1,40.00,failed\n2,1,40.00,success\n3,2,60.00,success\n4,2,9.00,pending\n",
        "order_id,payment_sequential,payment_type,payment_value\n1,1,card,40.00\n2,1,voucher,10.00\n2,2,card,50.00\n",
        "payment_id,order_id,user_id,paid_at,amount\n7,1,K1,2025-03-20,40.00\n8,2,K2,2025-03-21,60.00\n",
        "id,order_id,kind,amount\n1,1,sale,40.00\n2,2,authorization,60.00\n3,2,capture,60.00\n",
        "id,order_id,amount_cents\n1,1,4000\n2,2,6000\n",
    ])
    func paymentsAreAddedUpForEachOrder(payments: String) throws {
        let importer = try Importer.read(tables: ["orders": orders, "payments": payments])
        #expect(importer.orderTotals == expected)
        #expect(importer.events.map { $0["order_id"] } == ["1", "2"])
    }

    @Test(arguments: [
        ("id,order_id,amount", "1,1,40.00\n2,2,30.00", "3,2,30.00"),
        ("id,order_id,amount", "1,1,40.00\n2,2,30.00", "2,2,30.00\n3,2,30.00"),
        ("order_id,amount", "1,40.00\n2,45.00", "2,15.00"),
        ("order_id,date,amount", "1,2025-03-14,40.00\n2,2025-03-15,30.00", "2,2025-03-15,30.00\n2,2025-04-15,30.00"),
        (
            "id,order_id,date,amount,status", "1,1,2025-03-14,40.00,paid\n2,2,2025-03-15,30.00,pending",
            "2,2,2025-03-15,30.00,paid\n3,2,2025-04-15,30.00,paid"
        ),
    ])
    func aPaymentCountsOnceInWhicheverTableItIs(header: String, first: String, second: String) throws {
        let (first, second) = ("\(header)\n\(first)\n", "\(header)\n\(second)\n")
        for (one, other) in [(first, second), (second, first)] {
            let importer = try Importer.read(tables: ["orders": orders, "payments_a": one, "payments_b": other])
            #expect(importer.orderTotals == expected)
        }
    }
    #endif

    @Test func equalPaymentsWithoutAnIdOrADateStopTheImport() {
        let (first, second) = ("order_id,amount\n1,40.00\n2,30.00\n", "order_id,amount\n2,30.00\n")
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read(tables: ["orders": orders, "payments_a": first, "payments_b": second])
        }
        #expect(refusal?.message.hasPrefix("payments_a.csv: row 3 equals a row in another table") == true)
    }

    @Test func paymentsBeatAPriceList() throws {
        let (products, payments) = ("product_id,price\nP1,22.00\nP2,7.00\n", "order_id,amount\n1,40.00\n2,60.00\n")
        let flat =
            "order_id,customer_id,order_date,product_id,quantity\n1,K1,2025-03-14,P1,2\n2,K2,2025-03-15,P1,1\n2,K2,2025-03-15,P2,6\n"
        #expect(
            try Importer.read(tables: ["orders": flat, "products": products, "payments": payments]).orderTotals
                == expected)
        let items = "order_id,product_id,quantity\n1,P1,2\n2,P1,3\n"
        let tables: Importer.Tables = ["orders": orders, "items": items, "products": products, "payments": payments]
        #expect(try Importer.read(tables: tables).orderTotals == expected)
    }

    @Test func aNoteBesideTheOrdersIsLeftOut() throws {
        let files = [MemoryFile(sales), MemoryFile("about.txt", Array("These are the orders of 2025\n".utf8))]
        let importer = try Importer.read(files, currency: "EUR")
        #expect(importer.orderTotals == expected && importer.report.contains("about.txt"))
        #expect(FileSelection(["shop/README.txt", "shop/orders.txt"]).tables == ["shop/orders.txt"])
    }

    @Test func paymentsWithoutAPartnerAreAccountedFor() throws {
        let importer = try Importer.read(tables: ["orders": orders, "payments": "order_id,amount\n1,40.00\n9,5.00\n"])
        #expect(importer.reconciliation.contains("1 left out, an order without payments: orders.csv, row 3"))
        #expect(importer.reconciliation.contains("1 5.00 left out, a payment without an order: payments.csv, row 3"))
    }

    @Test func aPaidFlagThatBeginsLateLeavesEarlierOrdersCounting() throws {
        let rows = (1...40).map { "\($0),K\($0 % 7),2025-03-14,\($0).50,\($0 > 38 ? "yes" : "")\n" }
        let table = "Order ID,Customer ID,Order date,Total,Paid\n" + rows.joined()
        #expect(try Importer.read(tables: ["orders": table]).orderTotals.count == 40)
    }

    @Test func wholeNumbersMayBeCents() throws {
        let tables: Importer.Tables = ["orders": orders, "payments": "id,order_id,amount\n1,1,4000\n2,2,6000\n"]
        #expect(try Importer.read(tables: tables, answering: ["payments-in-cents"]).orderTotals == expected)
        #expect(try Importer.read(tables: tables, answering: ["payments"]).orderTotals == ["K1 4000.00", "K2 6000.00"])
    }

    #if SLOW_TESTS
    @Test(arguments: ["product_id,product_name,price", "id,name,price", "SKU,Description,Unit price"])
    func aPriceListPricesOrdersAndItems(header: String) throws {
        let products = "\(header)\nP1,Mug,20.00\nP2,Cup,5.00\n"
        let flat = "order_id,customer_id,order_date,product_id,quantity\n1,K1,2025-03-14,P1,2\n2,K2,2025-03-15,P2,12\n"
        #expect(try Importer.read(tables: ["orders": flat, "products": products]).orderTotals == expected)
        let items = "order_id,product_id,quantity\n1,P1,2\n2,P2,4\n2,P1,2\n"
        let importer = try Importer.read(tables: ["products": products, "orders": orders, "items": items])
        #expect(importer.orderTotals == expected && importer.report.contains("with the prices of products.csv"))
    }
    #endif

    @Test(arguments: ["进货单价,销售价格", "进价,售价", "supplier_unit_price,price"])
    func theShopsPurchasePriceIsNotCharged(prices: String) throws {
        let sold = "order_id,customer_id,order_date,product_id,quantity\n1,K1,2025-03-14,P1,2\n2,K2,2025-03-15,P1,3\n"
        let products = "product_id,\(prices)\nP1,3.00,20.00\n"
        #expect(try Importer.read(tables: ["orders": sold, "products": products]).orderTotals == expected)
    }

    @Test func aPaymentOfTheKindRefundIsSubtracted() throws {
        let payments = "id,order_id,kind,amount\n1,1,sale,40.00\n2,2,sale,60.00\n3,2,refund,15.00\n"
        let importer = try Importer.read(tables: ["orders": orders, "payments": payments])
        #expect(importer.orderTotals == ["K1 40.00", "K2 60.00 -15.00"])
    }

    @Test func aRefundNamesItsPaymentAndHasItsUnit() throws {
        let tables: Importer.Tables = [
            "orders": orders, "payments": "id,order_id,amount\n1,2,6000\n2,1,4000\n",
            "refunds": "id,payment_id,amount\n1,1,1500\n",
        ]
        #expect(
            try Importer.read(tables: tables, answering: ["payments-in-cents"]).orderTotals == [
                "K1 40.00", "K2 60.00 -15.00",
            ])
    }

    @Test(arguments: ["35.50", "35.00"]) func aPriceListDoesNotReplaceAnAmountWithAnUnfamiliarName(sum: String) {
        let sold = "order_id,customer_id,order_date,product_id,quantity,Erlös\n1,K1,2025-03-14,P1,2,\(sum)\n"
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read(tables: ["orders": sold, "products": "product_id,price\nP1,20.00\n"])
        }
        #expect(refusal?.message.contains("Erlös") == true)
    }

    @Test func aProductWithoutAPriceIsReported() throws {
        let items = "order_id,product_id,quantity\n1,P1,2\n2,P1,3\n2,P9,1\n"
        let importer = try Importer.read(tables: [
            "orders": orders, "items": items, "products": "product_id,price\nP1,20.00\n",
        ])
        #expect(importer.orderTotals == expected)
        #expect(importer.reconciliation.contains("1 left out, no readable amount: items.csv, row 4"))
    }

    @Test func aProductWithTwoPricesIsRefused() {
        let (items, products) = ("order_id,product_id,quantity\n1,P1,2\n", "product_id,price\nP1,20.00\nP1,25.00\n")
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read(tables: ["orders": orders, "items": items, "products": products])
        }
        #expect(refusal?.message.hasPrefix("products.csv, row 3: an earlier row also has the product 'P1'") == true)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        "TrackId,Name,AlbumId,Milliseconds,UnitPrice\n1,Slow Song,1,343719,0.99\n2,Slow Song,2,342562,0.99\n3,Fast Song,2,230619,0.99\n",
        "session_id,created_at,user_id,device\n1,2025-03-14,K1,mobile\n2,2025-03-15,K1,mobile\n3,2025-03-16,K1,mobile\n",
        "Title,Composer\nSlow Song,Ann Lee\nFast Song,Bo Lind\n",
        "payment_id,invoice_id,payment_method,amount\n1,1,card,40.00\n2,2,card,60.00\n",
    ])
    func anUnrelatedTableIsLeftOutAndNamed(table: String) throws {
        let importer = try Importer.read(tables: ["Invoice": sales, "Other": table])
        #expect(importer.orderTotals == expected && importer.report.contains("Other.csv: "))
    }
    #endif

    @Test(arguments: [
        "3,K3,2025-04-16,5.00\n", "Order ID,Date,Total\n3,2025-04-16,5.00\n",
        "Customer,Total\nK3,5.00\nK3,6.00\nK3,7.00\n",
    ])
    func aTableThatMayHaveSalesStopsTheImport(table: String) throws {
        #expect(
            try Importer.read(tables: ["Invoice": sales, "Other": table], answering: ["none"]).orderTotals == expected)
    }
}
