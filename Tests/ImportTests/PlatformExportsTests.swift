// Tests the headers and statuses used by marketplaces, payment services and accounting systems. The rows are invented.
// Many columns could be mistaken for the customer or the amount, and many rows could be mistaken for sales.
import Guesser
import Import
import Testing

@Suite struct PlatformExportsTests {
    /// Each expected order is written as the customer and the amount, followed by any refunded amount with a minus
    /// sign.
    typealias Export = OrdinaryExportsTests.Export

    static let exports = [
        Export(
            "Shopee: a weight is not an amount, and a fee is not a buyer",
            """
            ID do pedido,Status do pedido,Data de criação do pedido,Peso total do pedido,Valor Total,Taxa de envio pagas pelo comprador,Nome de usuário (comprador)
            A1,Entregue,2025-01-28 00:11,0.010,16.90,0.00,ana
            A2,Enviado,2025-01-28 10:11,0.200,29.90,0.00,bia
            A3,Entregue,2025-01-29 10:11,0.050,40.00,5.10,caio
            """, orders: ["ana 16.90", "bia 29.90", "caio 40.00"]),
        Export(
            "Tiendanube: a note is not a buyer",
            """
            Número de orden;Email;Fecha;Total;Notas del comprador
            1;a@x.com;16/10/2025;100;Timbre 2
            2;b@x.com;17/10/2025;200;Timbre 2
            3;a@x.com;18/10/2025;300;
            """, orders: ["a@x.com 100.00", "b@x.com 200.00", "a@x.com 300.00"]),
        Export(
            "Tiendanube: open and paid",
            """
            Número de orden;Email;Fecha;Estado de la orden;Estado del pago;Estado del envío;Total;Fecha de pago
            1;a@x.com;16/10/2025;Abierta;Recibido;No está empaquetado;100;16/10/2025
            2;b@x.com;17/10/2025;Abierta;Recibido;Enviado;200;17/10/2025
            """, orders: ["a@x.com 100.00", "b@x.com 200.00"]),
        Export(
            "a rating that customers share is not a customer id",
            """
            Order,Date,Customer Rating,Customer Name,Total
            1,2025-01-14,5,Ann Lee,1.00
            2,2025-01-15,5,Bo Lind,2.00
            """, orders: ["Ann Lee 1.00", "Bo Lind 2.00"]),
        Export(
            "PayPal: invoices and the shop's own spending",
            """
            Date,Name,Type,Status,Currency,Gross,From Email Address,To Email Address,Transaction ID,Balance Impact
            04/13/2022,Ann,Invoice Sent,Paid,USD,100.00,shop@x.com,a@x.com,T1,Memo
            04/14/2022,Ann,Website Payment,Completed,USD,100.00,a@x.com,shop@x.com,T2,Credit
            04/15/2022,Store,General PayPal Debit Card Transaction,Completed,USD,-30.00,shop@x.com,,T3,Debit
            04/16/2022,,Reversal of General Account Hold,Pending,USD,-1.00,,,X1,Debit
            04/16/2022,,General Authorization,Pending,USD,-1.00,,,X2,Debit
            04/16/2022,,Account Hold for Open Authorization,Pending,USD,-1.00,,,X3,Debit
            04/16/2022,,Debit Card Cash Back Bonus,Pending,USD,-1.00,,,X5,Debit
            04/16/2022,,PayPal Here Payment,Pending,USD,-1.00,,,X7,Debit
            04/16/2022,,ReAuthorization,Pending,USD,-1.00,,,X8,Debit
            04/16/2022,,Void of Authorization,Pending,USD,-1.00,,,X9,Debit
            04/16/2022,,Express Checkout Payment,Pending,USD,-1.00,,,X10,Debit
            04/16/2022,,PreApproved Payment Bill User Payment,Pending,USD,-1.00,,,X11,Debit
            04/16/2022,,Bank Deposit to PP Account ,Pending,USD,-1.00,,,X12,Debit
            04/16/2022,,Non Reference Credit Payment,Pending,USD,-1.00,,,X13,Debit
            04/16/2022,,Mobile Payment,Pending,USD,-1.00,,,X14,Debit
            04/16/2022,,General Withdrawal,Pending,USD,-1.00,,,X15,Debit
            """, orders: ["a@x.com 100.00"]),
        Export(
            "eBay: postage and fees are not refunds to the buyer",
            """
            Transaction date,Type,Order number,Buyer username,Payout status,Gross transaction amount
            "Dec 12, 2022",Shipping label,01-00001-00001,ann,Funds sent,-22.8
            "Dec 11, 2022",Other fee,01-00001-00001,ann,Funds sent,-4.52
            "Dec 11, 2022",Order,01-00001-00001,ann,Funds sent,70.39
            """, orders: ["ann 70.39"]),
        Export(
            "Xero: a credit note's total on each of its rows",
            """
            ContactName,EmailAddress,InvoiceNumber,Reference,InvoiceDate,DueDate,Total,TaxTotal,InvoiceAmountPaid,InvoiceAmountDue,Description,Quantity,UnitAmount,LineAmount,Currency,Type,Sent,Status
            Acme,a@x.com,INV-1,,16/08/2026,30/08/2026,115.0000,15.0000,115.0000,0.0000,A,1.0000,60.0000,60.0000,ZAR,Sales invoice,Sent,Paid
            Acme,a@x.com,INV-1,,16/08/2026,30/08/2026,115.0000,15.0000,115.0000,0.0000,B,1.0000,40.0000,40.0000,ZAR,Sales invoice,Sent,Paid
            Acme,a@x.com,CN-2,,18/08/2026,,-23.0000,-3.0000,-23.0000,0.0000,A,1.0000,-12.0000,-12.0000,ZAR,Sales credit note,Unsent,Paid
            Acme,a@x.com,CN-2,,18/08/2026,,-23.0000,-3.0000,-23.0000,0.0000,B,1.0000,-8.0000,-8.0000,ZAR,Sales credit note,Unsent,Paid
            """, orders: ["a@x.com 115.00 -23.00"]),
        Export(
            "Shopify: sale and refund transactions",
            """
            Name,Email,Financial Status,Processed At,Transaction amount,Transaction kind,Transaction status
            #1,a@x.com,paid,2018-01-04 15:51:23 -0800,1000,sale,success
            #1,,,,500,refund,success
            """, orders: ["a@x.com 1000.00 -500.00"]),
        Export(
            "accounts in Chinese",
            """
            订单号,客户名称,总金额,已收金额,未收金额,订单状态,订单日期
            A1,甲,100,100,0,已收清,2025-01-05
            A2,乙,200,0,200,未收款,2025-01-06
            A3,丙,300,100,200,部分收款,2025-01-07
            """, orders: ["甲 100.00", "丙 300.00"]),
        Export(
            "PayPal: the account balance is not an amount due",
            """
            Date,From Email Address,Gross,Transaction ID,Invoice Number,Balance
            2025-01-14,a@x.com,10.00,T1,,10.00
            2025-01-15,b@x.com,20.00,T2,,30.00
            """, orders: ["a@x.com 10.00", "b@x.com 20.00"]),
        Export(
            "eBay: money is held and then released",
            """
            Transaction date,Type,Order number,Buyer username,Gross transaction amount
            2025-01-16,Hold,1,ann,5.00
            2025-01-15,Hold,1,ann,-5.00
            2025-01-14,Order,1,ann,20.00
            """, orders: ["ann 20.00"]),
        Export(
            "equal items of a credit note are not a repeated total",
            """
            Invoice no,Date,Customer,Total
            I1,2025-01-14,ann,90.00
            I1,2025-01-14,ann,90.00
            C1,2025-01-15,ann,-10.00
            C1,2025-01-15,ann,-10.00
            C1,2025-01-15,ann,-30.00
            """, orders: ["ann 90.00 -50.00"]),
        Export(
            "a customer with two email addresses",
            """
            Order,Date,Billing Customer,Email,Total
            1,2025-01-14,C100,a@x.com,1.00
            2,2025-01-15,C100,b@x.com,2.00
            """, orders: ["C100 1.00", "C100 2.00"]),
        Export(
            "Taobao: the shop id is not an order number",
            """
            买家会员名,总金额,订单创建时间,店铺Id
            a1,1.00,2025-01-14,7
            a1,2.00,2025-01-14,7
            a1,3.00,2025-01-15,7
            a1,4.00,2025-01-15,7
            a1,5.00,2025-01-16,7
            a1,6.00,2025-01-16,7
            """, orders: ["a1 1.00", "a1 2.00", "a1 3.00", "a1 4.00", "a1 5.00", "a1 6.00"]),
        Export(
            "a reused order number for two customers on one day",
            """
            Order no,Date,Customer,Total
            1,2025-01-14,ann,1.00
            1,2025-07-14,bo,2.00
            1,2025-07-14,cy,3.00
            """, orders: ["ann 1.00", "bo 2.00", "cy 3.00"]),
        Export(
            "a customer's hometown is not a customer id",
            """
            Order ID,Date,Customer Hometown,Customer Name,Total
            1,2025-01-14,Miami,Ann Lee,1.00
            2,2025-01-15,Boston,Ann Lee,2.00
            """, orders: ["Ann Lee 1.00", "Ann Lee 2.00"]),
        Export(
            "Stripe: a flag for saving the payment method",
            """
            id,Created,Amount,Status,cust_id,save_payment_method (metadata)
            ch_1,2025-01-14,1.00,Paid,c1,false
            ch_2,2025-01-15,2.00,Paid,c2,true
            """, orders: ["c1 1.00", "c2 2.00"]),
        Export(
            "a running total",
            """
            Date,Customer,Amount,Running total
            2025-01-14,ann,1.00,1.00
            2025-01-15,ann,2.00,3.00
            """, orders: ["ann 1.00", "ann 2.00"]),
        Export(
            "Recharge: the customer's order count on each order",
            """
            id,customer_id,created_at,total_price,orders_count
            1,7,2025-01-14,1.00,2
            2,7,2025-01-15,2.00,2
            """, orders: ["7 1.00", "7 2.00"]),
        Export(
            "Zoho: the unit price next to the tax",
            """
            Invoice Date,Invoice Number,Customer Name,Item Name,Quantity,Item Price,Discount Amount,Item Tax Amount
            11/20/2022,INV-1,Alfa Inc,A,1,100,0,13
            11/21/2022,INV-2,Beta Inc,B,3,20,0,7.80
            """, orders: ["Alfa Inc 100.00", "Beta Inc 60.00"]),
        Export(
            "a payment method is not a status",
            """
            ID_PEDIDO,CLIENTE,CANTIDAD,PRECIO,FECHA_HORA,ESTATUS_PEDIDO,TIPO_PAGO
            1,Ana Uno,1,100,2024-01-20,Entregado,Efectivo
            2,Luis Dos,1,50,2024-01-21,Devuelto,Crédito
            3,Eva Tres,1,20,2024-01-22,Facturado,Transferencia
            4,Eva Tres,1,20,2024-01-22,No Facturado,Efectivo
            """, orders: ["Ana Uno 100.00", "Luis Dos 50.00 -50.00", "Eva Tres 20.00"]),
        Export(
            "PayPal: memo rows move no money",
            """
            Date,Type,Status,Currency,Gross,From Email Address,To Email Address,Transaction ID,Balance Impact
            2019-03-20,Order,Completed,USD,16.00,vendor@example.com,me@example.com,O-1,Memo
            2019-03-21,Invoice Received,Marked as paid,USD,200.00,x@example.com,me@example.com,I2,Memo
            2019-03-22,Website Payment,Completed,USD,30.00,b@example.com,me@example.com,T3,Credit
            """, orders: ["b@example.com 30.00"]),
        Export(
            "Zuora: the home currency is not the transaction currency",
            """
            id,account_id,amount,amount_home_currency,created_date,home_currency,transaction_currency
            p1,a1,70000,,2024-01-20,USD,JPY
            p2,a2,50,,2024-01-21,USD,EUR
            """, orders: ["a1 70000", "a2 50.00"]),
        Export(
            "Zuora: an accounting code is not a customer",
            """
            id,account_id,accounting_code,amount,created_date,currency
            p1,a1,Bank,10,2024-01-20,AUD
            p2,a1,Bank,20,2024-01-21,AUD
            p3,a1,Bank,20,2024-01-22,AUD
            """, orders: ["a1 10.00", "a1 20.00", "a1 20.00"]),
        Export(
            "a payment term id is not an order number, and a VAT total is not the amount",
            """
            CustomerID,InvoiceDate,PaymentTermID,TotalVATAmount,GrandTotal
            7,2025-01-14,1,15,115
            7,2025-01-14,1,30,230
            """, orders: ["7 115.00", "7 230.00"]),
    ]

    #if SLOW_TESTS
    @Test(arguments: exports) func importsTheExpectedOrders(export: Export) throws {
        let events = try ImportResults.events(export.files[0]) { $0.zone = "UTC" }
        #expect(ImportResults.orders(events) == export.orders)
    }
    #endif

    private static func table(_ column: String, _ words: String...) -> String {
        "Order no,Date,Customer,Total,\(column)\n"
            + words.enumerated().map { "\($0 + 1),2025-01-14,c\($0),5.00,\($1)\n" }.joined()
    }

    @Test(arguments: [
        ("SalesOrderNo,OrderDate,EmailAddress\n100000006,2025-01-14,a@x.com\n", "the amount (use --amount"),
        ("Order no,Date,Customer,Total\n", "has a header but no rows"),
        (
            table("Type", "Payment", "Withdrawal", "Xa", "Xb", "Xc"),
            "'Type' has values that are not recognised: 'Xa', 'Xb', 'Xc'"
        ),
        (table("订单状态", "未付款", "甲", "乙"), "which orders count?"),
        (table("Status", "paid", "paid", "paid", "Xa", "Xb"), "--sales 'paid,Xa,Xb'"),
    ]) func missingDataAndUnknownStatusesAreRefused(table: String, reason: String) {
        #expect(ImportResults.refusal(table).contains(reason), "\(ImportResults.refusal(table))")
    }

    @Test func cashOnDeliveryOrdersCanBeDeclaredSales() throws {
        let table =
            "Name,Email,Financial Status,Total,Created at,Outstanding Balance\n#1,a@x.com,pending,9.00,2025-01-24,9.00\n"
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.saleStatuses = ["pending"] }) == ["a@x.com 9.00"])
    }

    @Test func pivotTableAlongsideOrdersIsSkipped() throws {
        let pivot = MemoryFile("pivot.csv", Array("Region,Sum of Sales,Sum of Sales\nEast,10,20\n".utf8))
        let importer = try Importer.read([pivot, MemoryFile(Self.table("Status", "paid"))], currency: "EUR")
        #expect(ImportResults.orders(importer.events) == ["c0 5.00"])
    }

    @Test func transactionDateIsPreferredToCreationDate() throws {
        let events = try ImportResults.events(
            "id,customer_id,created_at,transaction_date,total\n1,7,2025-03-20,2025-01-14,5.00\n")
        #expect(events.map { $0["occurred_at"]?.prefix(10) } == ["2025-01-14"])
    }

    @Test(arguments: [
        "Returned,Order ID\nYes,2\nNo,1\n", "Order ID,Status\n1,Return rejected\n2,Returned\n",
        "Order ID,Status\n1,Return requested\n2,Return request approved\n",
        "Order ID,Status\n1,Remboursement demandé\n2,Remboursé\n",
    ])
    func returnsTableMayListOnlyOrderNumbers(returns: String) throws {
        let files = [MemoryFile("Returns.csv", Array(returns.utf8)), MemoryFile(Self.table("Status", "paid", "paid"))]
        let importer = try Importer.read(files, currency: "EUR")
        #expect(ImportResults.orders(importer.events) == ["c0 5.00", "c1 5.00 -5.00"])
        #expect(importer.report.contains("each listed order was returned in full"))
    }

    @Test(arguments: ["Return requested", "Refund pending", "Return rejected", "Rejected"])
    func returnThatDidNotTakePlaceLeavesItsOrderUnchanged(status: String) throws {
        let returns =
            "Order,Date,Customer,Amount,Status\n1,2025-01-20,c0,2.00,\(status)\n2,2025-01-21,c1,3.00,Refunded\n"
        let files = [MemoryFile(Self.table("Status", "paid", "paid")), MemoryFile("Returns.csv", Array(returns.utf8))]
        let events = try Importer.read(files, currency: "EUR").events
        #expect(ImportResults.orders(events) == ["c0 5.00", "c1 5.00 -3.00"])
        #expect(events.count { $0["order_id"] == "1" } == 1)
    }

    /// Each case is the order number, amount and type of a row that describes the refund itself.
    @Test(arguments: [
        "1,4.00,Refund pending", "1,-4.00,Refund pending", "3,4.00,Refund requested", "3,4.00,Return rejected",
    ])
    func rowOfAnUnfulfilledRefundIsNeitherASaleNorARefund(row: String) throws {
        let text = "Date,Customer,Order,Total,Type\n2025-01-14,ann,1,10.00,Sale\n2025-01-15,bo,2,7.00,Sale\n"
        #expect(try ImportResults.orders(text + "2025-01-20,ann,\(row)\n") == ["ann 10.00", "bo 7.00"])
    }

    @Test(arguments: ["Refund requested", "RETURN_REQUESTED", "Partial refund pending", "Retoure beantragt"])
    func orderWithARequestedRefundStillCounts(status: String) throws {
        let importer = try Importer.read([MemoryFile(Self.table("Status", "paid", status))], currency: "EUR")
        #expect(ImportResults.orders(importer.events) == ["c0 5.00", "c1 5.00"] && importer.pendingDecision == nil)
    }

    @Test func twoPriceColumnsRequireTheAmountOption() throws {
        let table = "Pedido,Cliente,Cantidad,Precio compra,Precio venta,Fecha\n1,ana,2,60.50,100,2025-01-20\n"
        #expect(ImportResults.refusal(table).contains("--amount 'Precio venta'"))
        #expect(
            ImportResults.orders(try ImportResults.events(table) { $0.columns[.amount] = "Precio venta" }) == [
                "ana 200.00"
            ])
    }

    @Test(arguments: [("checkouts_export_1.csv", "c0 5.00"), ("Credit_Note.csv", "c0 5.00 -2.00")])
    func fileNameMarksATableWithoutSales(name: String, order: String) throws {
        let other = MemoryFile(name, Array("Date,Customer,Total\n2025-01-20,c0,2.00\n".utf8))
        let importer = try Importer.read([MemoryFile(Self.table("Sales person", "Bob")), other], currency: "EUR")
        #expect(ImportResults.orders(importer.events) == [order] && importer.currencies == ["EUR"])
    }

    @Test func theSameDayInAnotherFormIsNoAlternativeDate() throws {
        let table =
            "Date,Timestamp,Customer ID,Total\n20/03/2025,2025-03-20 09:10:00Z,7,1.00\n21/03/2025,2025-03-21 15:20:00Z,8,2.00\n"
        let report = try Importer.read([MemoryFile(table)], currency: "EUR").report
        #expect(!report.contains("differs from the order date"), "\(report)")
    }

    @Test func alternativeDateAndCustomerColumnsAreReported() throws {
        let table =
            "Created,Effective date,Customer ID,Customer name,Total\n2025-03-20,2025-01-14,7,Ann Lee,1.00\n2025-03-20,2025-01-15,7,Bo Lind,2.00\n"
        let report = try Importer.read([MemoryFile(table)], currency: "EUR").report
        #expect(
            report.contains("2025-01-14; differs from the order date")
                && report.contains("Ann Lee; it distinguishes more customers"),
            "\(report)")
    }
}
