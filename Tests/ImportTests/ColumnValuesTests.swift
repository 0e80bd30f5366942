// Tests tables with misleading or meaningless headers, whose columns are identified by their values.
import Import
import Testing

#if SLOW_TESTS
@Suite struct ColumnValuesTests {
    /// Each expected order is written as the customer and the amount, followed by any refunded amount with a minus
    /// sign.
    typealias Export = OrdinaryExportsTests.Export

    static let exports = [
        Export(
            "a purchase month is not an order number",
            """
            purchase_date,purchase_month,Customer,Amount
            2025-01-14,202501,ann,1.00
            2025-01-15,202501,bo,2.00
            2025-01-16,202501,ann,3.00
            2025-02-17,202502,ann,4.00
            """, orders: ["ann 1.00", "bo 2.00", "ann 3.00", "ann 4.00"]),
        Export(
            "a number that is constant for each customer is not an order number",
            """
            Date,Customer,Number,Total
            2025-01-14,ann,01001,1.00
            2025-01-14,ann,01001,2.00
            2025-01-14,bo,01002,3.00
            2025-01-14,bo,01002,4.00
            2025-01-15,ann,01001,5.00
            2025-01-15,bo,01002,6.00
            """, orders: ["ann 1.00", "ann 2.00", "bo 3.00", "bo 4.00", "ann 5.00", "bo 6.00"]),
        Export(
            "numbers under an unknown header group the rows of an order",
            """
            Xyzzy,Date,Customer,Item,Amount
            71,2025-01-14,ann,Mug,1.00
            71,2025-01-14,ann,Cup,2.00
            72,2025-01-15,bo,Mug,1.00
            73,2025-01-16,ann,Cup,2.00
            73,2025-01-16,ann,Pot,4.00
            """, orders: ["ann 3.00", "bo 1.00", "ann 6.00"]),
        Export(
            "one invoice covers all orders",
            """
            Reservation number,Invoice number,Date,Guest name,Amount
            11,900,2025-01-14,Ann Lee,1.00
            12,900,2025-01-15,Bo Lind,2.00
            13,900,2025-01-14,Ann Lee,3.00
            """, orders: ["Ann Lee 1.00", "Ann Lee 3.00", "Bo Lind 2.00"]),
        Export(
            "an id column that identifies the product",
            """
            Transaction ref,Customer,id,Date,Total
            T1,ann,2,2025-01-14,5.00
            T2,ann,2,2025-01-20,5.00
            T3,bo,7,2025-01-21,1.00
            T3,bo,7,2025-01-21,2.00
            """, orders: ["ann 5.00", "ann 5.00", "bo 3.00"]),
        Export(
            "a till that restarts its numbering every day gives one customer the same number twice",
            """
            Receipt no,Date,Customer,Total
            1,2025-01-14,ann,1.00
            2,2025-01-14,bo,2.00
            1,2025-01-15,bo,3.00
            2,2025-01-15,cy,4.00
            1,2025-01-16,ann,5.00
            """, orders: ["ann 1.00", "bo 2.00", "bo 3.00", "cy 4.00", "ann 5.00"]),
        Export(
            "a cash payment has no payment id",
            "Date,Customer,Payment ID,Total\n2025-01-14,ann,P1,1.00\n2025-01-15,bo,,2.00\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "an invoice is paid in equal halves",
            """
            Payment ID,Payment Date,Invoice ID,Customer,Amount
            P1,2025-01-14,I1,ann,5.00
            P2,2025-01-20,I1,ann,5.00
            P3,2025-01-21,I2,bo,3.00
            """, orders: ["ann 10.00", "bo 3.00"]),
        Export(
            "a customer name split into first and last name",
            "Order,Date,Customer First Name,Customer Last Name,Total\n1,2025-01-14,Ann,Lee,1.00\n2,2025-01-15,Ann,Roux,2.00\n",
            orders: ["Ann Lee 1.00", "Ann Roux 2.00"]),
        Export(
            "first and last name are the only identifier",
            "Nr;Datum;Nachname;Vorname;Betrag\n1;14.01.2025;Weber;Ann;1,00\n", orders: ["Ann Weber 1.00"]),
        Export(
            "the shop's own id on every row",
            "Date,organization_id,Customer name,Total\n2025-01-14,7,Ann Lee,1.00\n2025-01-15,7,Bo Lind,2.00\n",
            orders: ["Ann Lee 1.00", "Bo Lind 2.00"]),
        Export(
            "the account that received the payment is not the customer",
            "date,account_id,customer_id,amount\n2025-01-14,A1,7,1.00\n2025-01-15,A1,8,2.00\n2025-01-16,A2,7,3.00\n",
            orders: ["7 1.00", "8 2.00", "7 3.00"]),
        Export(
            "if each customer has one account, the account id is as good as the customer id",
            "date,account_id,customer_id,amount\n2025-01-14,A1,7,1.00\n2025-01-15,A2,8,2.00\n",
            orders: ["A1 1.00", "A2 2.00"]),
        Export(
            "only the billing phone is filled in",
            "Id,Created at,Email,Billing Phone,Phone,Total\n1,2025-01-14,a@x.com,,,1.00\n2,2025-01-15,,+4930111111,,2.00\n3,2025-01-16,,,+4930222222,3.00\n",
            orders: ["a@x.com 1.00", "+4930111111 2.00", "+4930222222 3.00"]),
        Export(
            "an Amount column that holds a quantity",
            "Date,Customer,Product,Price,Amount\n2025-01-14,ann,Mug,5.50,2\n2025-01-15,bo,Mug,5.50,1\n",
            orders: ["ann 11.00", "bo 5.50"]),
        Export(
            "an Amount column that holds a quantity, next to the line total",
            """
            Date,Customer,title,Price,Amount
            2025-01-14,ann,Tea,500,1
            2025-01-15,bo,Tea,1000,2
            2025-01-16,cy,Tea,1500,3
            2025-01-17,di,Tea,500,1
            """, orders: ["ann 500.00", "bo 1000.00", "cy 1500.00", "di 500.00"]),
        Export(
            "the total including tax under an unknown header",
            "Date,Customer,Amount,Tax,Xyzzy\n2025-01-14,ann,10.00,1.90,11.90\n2025-01-15,bo,20.00,3.80,23.80\n",
            orders: ["ann 11.90", "bo 23.80"]),
        Export(
            "one of two totals includes the other",
            "Date,Customer,Total,Discount,Tax,Grand Total\n2025-01-14,ann,10.00,1.00,2.00,11.00\n2025-01-15,bo,20.00,0,4.00,24.00\n",
            orders: ["ann 11.00", "bo 24.00"]),
        Export(
            "a shipping postcode is not a shipping fee",
            "Order,Date,Customer,Lineitem quantity,Lineitem price,Shipping Zip\n1,2025-01-14,ann,2,5.00,10115\n",
            orders: ["ann 10.00"]),
        Export(
            "a subtotal with nothing added to it", "Order,Date,Customer,Subtotal\n1,2025-01-14,ann,5.00\n",
            orders: ["ann 5.00"]),
        Export(
            "price times quantity shows that the comma separates thousands",
            "Date;Customer;Price;Quantity;Amount\n2025-01-14;ann;500;4;2,000\n", orders: ["ann 2000.00"]),
        Export(
            "a stock ledger shows sold quantities as negative",
            "Document no,Date,Customer,Quantity,Sales amount\nS1,2025-01-14,ann,-2,10.00\nS2,2025-01-15,bo,-1,5.00\n",
            orders: ["ann 10.00", "bo 5.00"]),
        Export(
            "statuses under an unknown header",
            "Date,Customer,Total,Xyzzy\n2025-01-14,ann,1.00,Paid\n2025-01-15,bo,2.00,Pending\n", orders: ["ann 1.00"]),
        Export(
            "payment methods under an unknown header",
            "Date,Customer,Total,Xyzzy\n2025-01-14,ann,1.00,Mercado Pago\n2025-01-15,bo,2.00,Transferencia\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "a pending delivery counts, and a cancelled one does not",
            "Date,Customer,Total,Delivery status\n2025-01-14,ann,1.00,Pending\n2025-01-15,bo,2.00,Cancelled\n2025-01-16,cy,3.00,Returned\n2025-01-17,di,4.00,Xyzzy\n",
            orders: ["ann 1.00", "cy 3.00 -3.00", "di 4.00"]),
        Export(
            "Stripe keeps the amount due after payment",
            "id,Amount Due,Customer,Date,Total,Status\nin_1,5.00,cus_1,2025-01-14,5.00,paid\nin_2,6.00,cus_2,2025-01-15,6.00,open\n",
            orders: ["cus_1 5.00"]),
        Export(
            "a footer is not a status",
            "Order,Date,Customer,Total,Status\n1,2025-01-14,ann,1.00,Paid\n2,2025-01-15,bo,2.00,Paid\n,,Page 1 of 1,,Xyzzy Ltd\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "full-width letters", "注文ＩＤ,日付,顧客ＩＤ,金額,状態\n1,2025-01-14,7,100,Ｐａｉｄ\n1,2025-01-14,7,200,Ｐａｉｄ\n",
            orders: ["7 300.00"]),
        Export(
            "an advance payment has no invoice",
            "payment_id,invoice_number,date,customer_id,amount\nP1,I1,2025-01-14,7,1.00\nP2,,2025-01-15,8,2.00\n"
                + (3...12).map { "P\($0),I\($0),2025-01-16,9,3.00\n" }.joined(),
            orders: ["7 1.00", "8 2.00"] + Array(repeating: "9 3.00", count: 10)),
        Export(
            "the current discount total is not the current order total",
            "id,created_at,email,current_total_discounts,current_total_price,total_price\n1,2025-01-14,a@x.com,2.00,9.00,9.00\n2,2025-01-15,b@x.com,1.00,5.00,8.00\n",
            orders: ["a@x.com 9.00", "b@x.com 8.00 -3.00"]),
        Export(
            "a flag is not an amount, and a payment method is not an order number",
            "id,customer_id,order_date,before_discount,discount_amount,after_discount,is_gross,payment_id\n"
                + (10...35).map { "O\($0),C\($0 / 34 == 1 ? 1 : $0),2025-01-14,9.00,2.00,7.00,1,\($0 / 20)\n" }.joined(),
            orders: (10...35).map { "C\($0 / 34 == 1 ? 1 : $0) 7.00" }),
        Export(
            "one of many orders is duplicated",
            "Order,Date,Customer,Quantity,Price\n"
                + (Array(1...30) + [7]).map { "\($0),2025-01-14,ann,\($0 % 2 + 1),5.00\n" }.joined(),
            orders: (1...30).map { $0 % 2 == 0 ? "ann 5.00" : "ann 10.00" }),
        Export(
            "a subscription continues in another shop",
            "Order,Date,Customer,Total\n" + (1...4).map { "A\($0),2025-01-1\($0),c\($0),5.00\n" }.joined(),
            "Invoice,Day,Customer,Amount\n" + (1...4).map { "B\($0),2025-02-1\($0),c\($0),5.00\n" }.joined(),
            orders: (0..<8).map { "c\($0 % 4 + 1) 5.00" }),
        Export(
            "one item was added on another day",
            "Web Order,Date,Customer,Amount\n" + (1...6).map { "\($0),2025-01-14,c\($0),1.00\n" }.joined()
                + "6,2025-01-16,c6,2.00\n",
            orders: (1...5).map { "c\($0) 1.00" } + ["c6 3.00"]),
        Export(
            "a branch id is not an order number",
            "id_branch_sales,id_invoice,Date,Customer,Amount\n"
                + (0..<8).map { "B\($0 % 2),I\($0 / 2),2025-01-14,c\($0 / 2),\($0 % 2 + 1).00\n" }.joined(),
            orders: (0..<4).map { "c\($0) 3.00" }),
        Export(
            "only the first item has the order number",
            "id,Date,Customer,Product,Amount\n7,2025-01-14,ann,Mug,1.00\n,2025-01-14,ann,Cup,2.00\n8,2025-01-15,bo,Cup,2.00\n",
            orders: ["ann 3.00", "bo 2.00"]),
        Export(
            "integer amounts below the list price are money",
            "Date,Client,Service,Amount,Regular Price\n2025-01-14,ann,Cut,27,30\n2025-01-15,bo,Cut,18,30\n",
            orders: ["ann 27.00", "bo 18.00"]),
        Export(
            "the total of an order that was paid in two parts",
            "Order ID,Payment ID,Paid at,Customer,Order Total\n1,P1,2025-01-14,ann,9.00\n1,P2,2025-01-20,ann,9.00\n",
            orders: ["ann 9.00"]),
        Export(
            "a negative fee", "Date,Customer,Amount,Payment charge\n2025-01-14,ann,9.00,-0.30\n",
            orders: ["ann 9.00"]),
        Export(
            "an order's discount exceeds its first row",
            "Order,Date,Customer,Price,Quantity,Discount amount\n1,2025-01-14,ann,2.00,1,5.00\n1,2025-01-14,ann,20.00,1,0\n",
            orders: ["ann 17.00"]),
        Export(
            "a cancelled item is excluded, but a cancelled shipping label changes nothing",
            "Order,Date,Customer,Amount,Shipping status\n1,2025-01-14,ann,1.00,Shipped\n1,2025-01-14,ann,2.00,Cancelled\n2,2025-01-15,bo,4.00,Label cancelled\n",
            orders: ["ann 1.00", "bo 4.00"]),
        Export(
            "an unrelated column contains Pending",
            "Date,Customer,Total,Engraving\n2025-01-14,ann,1.00,Done\n2025-01-15,bo,2.00,Pending\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "a first name next to the full name", "Datum;Name;Vorname;Betrag\n14.01.2025;Ann Weber;Ann;1,00\n",
            orders: ["Ann Weber 1.00"]),
        Export(
            "neither a confirmation code nor a driver's phone identifies the customer",
            "Confirmation Code,Date,Driver phone,Name,Amount\nHM1,2025-01-14,+4930111111,Ann Lee,1.00\n",
            orders: ["Ann Lee 1.00"]),
        Export(
            "one table has the customer's id, and another their name",
            "Order,Date,Customer ID,Total\n1,2025-01-14,7,5.00\n",
            "Order,Date,Customer,Item,Total\n1,2025-01-14,Ann Lee,Mug,5.00\n",
            orders: ["7 5.00"]),
        Export(
            "an order's discount exceeds its first item total",
            "Order,Date,Customer,Item Total,Discount amount\n1,2025-01-14,ann,2.00,5.00\n1,2025-01-14,ann,20.00,0\n",
            orders: ["ann 17.00"]),
        Export(
            "a till has a column for each payment method",
            "Date,Customer,Total,PayPal\n2025-01-14,ann,5.00,5.00\n2025-01-15,bo,4.00,\n2025-01-16,cy,3.00,\n",
            orders: ["ann 5.00", "bo 4.00", "cy 3.00"]),
        Export(
            "an unknown column has amounts only for refunded orders",
            """
            Order,Date,Customer,Total,Status,Xyzzy
            1,2025-01-14,ann,9.00,partially refunded,2.00
            2,2025-01-15,bo,8.00,refunded,8.00
            3,2025-01-16,cy,7.00,paid,
            4,2025-01-17,cy,6.00,paid,0
            5,2025-01-18,cy,5.00,paid,0
            """, orders: ["ann 9.00 -2.00", "bo 8.00 -8.00", "cy 7.00", "cy 6.00", "cy 5.00"]),
    ]

    @Test(arguments: exports) func columnsAreIdentifiedByTheirValues(export: Export) throws {
        try OrdinaryExportsTests().importsTheExpectedOrders(export: export)
    }
}
#endif
