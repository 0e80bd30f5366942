// Tables whose names of columns mislead, or say nothing: the values decide, or the user is asked, and each answer works.
import FoundationEssentials
import Import
import TestSupport
import Testing

@Suite struct ColumnValuesTests {
    typealias Export = OrdinaryExportsTests.Export

    static let proved = [
        Export(
            "a month of purchases is no order",
            """
            purchase_date,purchase_month,Customer,Amount
            2025-01-14,202501,ann,1.00
            2025-01-15,202501,bo,2.00
            2025-01-16,202501,ann,3.00
            2025-02-17,202502,ann,4.00
            """, orders: ["ann 1.00", "bo 2.00", "ann 3.00", "ann 4.00"]),
        Export(
            "a number that stays with its customer is his telephone",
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
            "numbers under an unknown name hold the rows of an order together",
            """
            Xyzzy,Date,Customer,Item,Amount
            71,2025-01-14,ann,Mug,1.00
            71,2025-01-14,ann,Cup,2.00
            72,2025-01-15,bo,Mug,1.00
            73,2025-01-16,ann,Cup,2.00
            73,2025-01-16,ann,Pot,4.00
            """, orders: ["ann 3.00", "bo 1.00", "ann 6.00"]),
        Export(
            "one invoice for all orders",
            """
            Reservation number,Invoice number,Date,Guest name,Amount
            11,900,2025-01-14,Ann Lee,1.00
            12,900,2025-01-15,Bo Lind,2.00
            13,900,2025-01-14,Ann Lee,3.00
            """, orders: ["Ann Lee 1.00", "Ann Lee 3.00", "Bo Lind 2.00"]),
        Export(
            "an id of what was sold",
            """
            Transaction ref,Customer,id,Date,Total
            T1,ann,2,2025-01-14,5.00
            T2,ann,2,2025-01-20,5.00
            T3,bo,7,2025-01-21,1.00
            T3,bo,7,2025-01-21,2.00
            """, orders: ["ann 5.00", "ann 5.00", "bo 3.00"]),
        Export(
            "a till that begins anew every day gives one customer the same number twice",
            """
            Receipt no,Date,Customer,Total
            1,2025-01-14,ann,1.00
            2,2025-01-14,bo,2.00
            1,2025-01-15,bo,3.00
            2,2025-01-15,cy,4.00
            1,2025-01-16,ann,5.00
            """, orders: ["ann 1.00", "bo 2.00", "bo 3.00", "cy 4.00", "ann 5.00"]),
        Export(
            "who pays in cash has no number of a payment",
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
            "half of a name",
            "Order,Date,Customer First Name,Customer Last Name,Total\n1,2025-01-14,Ann,Lee,1.00\n2,2025-01-15,Ann,Roux,2.00\n",
            orders: ["Ann Lee 1.00", "Ann Roux 2.00"]),
        Export(
            "a name in two columns, and nothing else",
            "Nr;Datum;Nachname;Vorname;Betrag\n1;14.01.2025;Weber;Ann;1,00\n", orders: ["Ann Weber 1.00"]),
        Export(
            "the shop's own number on every row",
            "Date,organization_id,Customer name,Total\n2025-01-14,7,Ann Lee,1.00\n2025-01-15,7,Bo Lind,2.00\n",
            orders: ["Ann Lee 1.00", "Bo Lind 2.00"]),
        Export(
            "the account that was paid to",
            "date,account_id,customer_id,amount\n2025-01-14,A1,7,1.00\n2025-01-15,A1,8,2.00\n2025-01-16,A2,7,3.00\n",
            orders: ["7 1.00", "8 2.00", "7 3.00"]),
        Export(
            "an account for each customer is as good as his number",
            "date,account_id,customer_id,amount\n2025-01-14,A1,7,1.00\n2025-01-15,A2,8,2.00\n",
            orders: ["A1 1.00", "A2 2.00"]),
        Export(
            "only the telephone of the bill",
            "Id,Created at,Email,Billing Phone,Phone,Total\n1,2025-01-14,a@x.com,,,1.00\n2,2025-01-15,,+4930111111,,2.00\n3,2025-01-16,,,+4930222222,3.00\n",
            orders: ["a@x.com 1.00", "+4930111111 2.00", "+4930222222 3.00"]),
        Export(
            "an amount of pieces",
            "Date,Customer,Product,Price,Amount\n2025-01-14,ann,Mug,5.50,2\n2025-01-15,bo,Mug,5.50,1\n",
            orders: ["ann 11.00", "bo 5.50"]),
        Export(
            "an amount of pieces beside the price of all of them",
            """
            Date,Customer,title,Price,Amount
            2025-01-14,ann,Tea,500,1
            2025-01-15,bo,Tea,1000,2
            2025-01-16,cy,Tea,1500,3
            2025-01-17,di,Tea,500,1
            """, orders: ["ann 500.00", "bo 1000.00", "cy 1500.00", "di 500.00"]),
        Export(
            "the sum with its tax under an unknown name",
            "Date,Customer,Amount,Tax,Xyzzy\n2025-01-14,ann,10.00,1.90,11.90\n2025-01-15,bo,20.00,3.80,23.80\n",
            orders: ["ann 11.90", "bo 23.80"]),
        Export(
            "of two totals one has the other in it",
            "Date,Customer,Total,Discount,Tax,Grand Total\n2025-01-14,ann,10.00,1.00,2.00,11.00\n2025-01-15,bo,20.00,0,4.00,24.00\n",
            orders: ["ann 11.00", "bo 24.00"]),
        Export(
            "a postcode is no postage",
            "Order,Date,Customer,Lineitem quantity,Lineitem price,Shipping Zip\n1,2025-01-14,ann,2,5.00,10115\n",
            orders: ["ann 10.00"]),
        Export(
            "a subtotal to which nothing is added", "Order,Date,Customer,Subtotal\n1,2025-01-14,ann,5.00\n",
            orders: ["ann 5.00"]),
        Export(
            "price and quantity say that it is thousands",
            "Date;Customer;Price;Quantity;Amount\n2025-01-14;ann;500;4;2,000\n", orders: ["ann 2000.00"]),
        Export(
            "a ledger of stock has a minus before what was sold",
            "Document no,Date,Customer,Quantity,Sales amount\nS1,2025-01-14,ann,-2,10.00\nS2,2025-01-15,bo,-1,5.00\n",
            orders: ["ann 10.00", "bo 5.00"]),
        Export(
            "statuses under an unknown name",
            "Date,Customer,Total,Xyzzy\n2025-01-14,ann,1.00,Paid\n2025-01-15,bo,2.00,Pending\n", orders: ["ann 1.00"]),
        Export(
            "ways to pay under an unknown name",
            "Date,Customer,Total,Xyzzy\n2025-01-14,ann,1.00,Mercado Pago\n2025-01-15,bo,2.00,Transferencia\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "a parcel that waits counts, and one that was called off does not",
            "Date,Customer,Total,Delivery status\n2025-01-14,ann,1.00,Pending\n2025-01-15,bo,2.00,Cancelled\n2025-01-16,cy,3.00,Returned\n2025-01-17,di,4.00,Xyzzy\n",
            orders: ["ann 1.00", "cy 3.00 -3.00", "di 4.00"]),
        Export(
            "Stripe leaves what was due standing",
            "id,Amount Due,Customer,Date,Total,Status\nin_1,5.00,cus_1,2025-01-14,5.00,paid\nin_2,6.00,cus_2,2025-01-15,6.00,open\n",
            orders: ["cus_1 5.00"]),
        Export(
            "a footer is no status",
            "Order,Date,Customer,Total,Status\n1,2025-01-14,ann,1.00,Paid\n2,2025-01-15,bo,2.00,Paid\n,,Page 1 of 1,,Xyzzy Ltd\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "wide letters", "注文ＩＤ,日付,顧客ＩＤ,金額,状態\n1,2025-01-14,7,100,Ｐａｉｄ\n1,2025-01-14,7,200,Ｐａｉｄ\n",
            orders: ["7 300.00"]),
        Export(
            "a payment in advance has no invoice",
            "payment_id,invoice_number,date,customer_id,amount\nP1,I1,2025-01-14,7,1.00\nP2,,2025-01-15,8,2.00\n"
                + (3...12).map { "P\($0),I\($0),2025-01-16,9,3.00\n" }.joined(),
            orders: ["7 1.00", "8 2.00"] + Array(repeating: "9 3.00", count: 10)),
        Export(
            "what is left of the discounts is not what is left of the order",
            "id,created_at,email,current_total_discounts,current_total_price,total_price\n1,2025-01-14,a@x.com,2.00,9.00,9.00\n2,2025-01-15,b@x.com,1.00,5.00,8.00\n",
            orders: ["a@x.com 9.00", "b@x.com 8.00 -3.00"]),
        Export(
            "a flag is no amount, and a way to pay no order",
            "id,customer_id,order_date,before_discount,discount_amount,after_discount,is_gross,payment_id\n"
                + (10...35).map { "O\($0),C\($0 / 34 == 1 ? 1 : $0),2025-01-14,9.00,2.00,7.00,1,\($0 / 20)\n" }.joined(),
            orders: (10...35).map { "C\($0 / 34 == 1 ? 1 : $0) 7.00" }),
        Export(
            "one of many orders was copied",
            "Order,Date,Customer,Quantity,Price\n"
                + (Array(1...30) + [7]).map { "\($0),2025-01-14,ann,\($0 % 2 + 1),5.00\n" }.joined(),
            orders: (1...30).map { $0 % 2 == 0 ? "ann 5.00" : "ann 10.00" }),
        Export(
            "a subscription goes on in another shop",
            "Order,Date,Customer,Total\n" + (1...4).map { "A\($0),2025-01-1\($0),c\($0),5.00\n" }.joined(),
            "Invoice,Day,Customer,Amount\n" + (1...4).map { "B\($0),2025-02-1\($0),c\($0),5.00\n" }.joined(),
            orders: (0..<8).map { "c\($0 % 4 + 1) 5.00" }),
        Export(
            "one item was added on another day",
            "Web Order,Date,Customer,Amount\n" + (1...6).map { "\($0),2025-01-14,c\($0),1.00\n" }.joined()
                + "6,2025-01-16,c6,2.00\n",
            orders: (1...5).map { "c\($0) 1.00" } + ["c6 3.00"]),
        Export(
            "the number of a branch",
            "id_branch_sales,id_invoice,Date,Customer,Amount\n"
                + (0..<8).map { "B\($0 % 2),I\($0 / 2),2025-01-14,c\($0 / 2),\($0 % 2 + 1).00\n" }.joined(),
            orders: (0..<4).map { "c\($0) 3.00" }),
        Export(
            "only the first item has the number",
            "id,Date,Customer,Product,Amount\n7,2025-01-14,ann,Mug,1.00\n,2025-01-14,ann,Cup,2.00\n8,2025-01-15,bo,Cup,2.00\n",
            orders: ["ann 3.00", "bo 2.00"]),
        Export(
            "whole sums below the list price are money",
            "Date,Client,Service,Amount,Regular Price\n2025-01-14,ann,Cut,27,30\n2025-01-15,bo,Cut,18,30\n",
            orders: ["ann 27.00", "bo 18.00"]),
        Export(
            "the total of an order that was paid in two parts",
            "Order ID,Payment ID,Paid at,Customer,Order Total\n1,P1,2025-01-14,ann,9.00\n1,P2,2025-01-20,ann,9.00\n",
            orders: ["ann 9.00"]),
        Export(
            "a fee with a minus", "Date,Customer,Amount,Payment charge\n2025-01-14,ann,9.00,-0.30\n",
            orders: ["ann 9.00"]),
        Export(
            "the discount of an order is more than its first row",
            "Order,Date,Customer,Price,Quantity,Discount amount\n1,2025-01-14,ann,2.00,1,5.00\n1,2025-01-14,ann,20.00,1,0\n",
            orders: ["ann 17.00"]),
        Export(
            "one item of a parcel is called off, and one label",
            "Order,Date,Customer,Amount,Shipping status\n1,2025-01-14,ann,1.00,Shipped\n1,2025-01-14,ann,2.00,Cancelled\n2,2025-01-15,bo,4.00,Label cancelled\n",
            orders: ["ann 1.00", "bo 4.00"]),
        Export(
            "what else is pending",
            "Date,Customer,Total,Engraving\n2025-01-14,ann,1.00,Done\n2025-01-15,bo,2.00,Pending\n",
            orders: ["ann 1.00", "bo 2.00"]),
        Export(
            "a first name beside the whole one", "Datum;Name;Vorname;Betrag\n14.01.2025;Ann Weber;Ann;1,00\n",
            orders: ["Ann Weber 1.00"]),
        Export(
            "a confirmation is no firm, and a courier no customer",
            "Confirmation Code,Date,Driver phone,Name,Amount\nHM1,2025-01-14,+4930111111,Ann Lee,1.00\n",
            orders: ["Ann Lee 1.00"]),
        Export(
            "one table has his number, and another his name",
            "Order,Date,Customer ID,Total\n1,2025-01-14,7,5.00\n",
            "Order,Date,Customer,Item,Total\n1,2025-01-14,Ann Lee,Mug,5.00\n",
            orders: ["7 5.00"]),
        Export(
            "sums just where something went back",
            """
            Order,Date,Customer,Total,Status,Xyzzy
            1,2025-01-14,ann,9.00,partially refunded,2.00
            2,2025-01-15,bo,8.00,refunded,8.00
            3,2025-01-16,cy,7.00,paid,
            4,2025-01-17,cy,6.00,paid,0
            5,2025-01-18,cy,5.00,paid,0
            """, orders: ["ann 9.00 -2.00", "bo 8.00 -8.00", "cy 7.00", "cy 6.00", "cy 5.00"]),
    ]

    @Test(arguments: proved) func whatTheValuesProveIsTaken(export: Export) throws {
        try OrdinaryExportsTests().whoBoughtForHowMuch(export: export)
    }

    struct Question: CustomTestStringConvertible, Sendable {
        let testDescription: String
        let table: String
        /// By the option that the message names: what comes of it.
        let answers: [String: [String]]

        init(_ name: String, _ table: String, _ answers: [String: [String]]) {
            (testDescription, self.table, self.answers) = (name, table, answers)
        }
    }

    static let questions = [
        Question(
            "the number of an order, or a postcode",
            "Xyzzy,Date,Customer,Amount\n10115,2025-01-14,ann,1.00\n10115,2025-01-14,ann,2.00\n20095,2025-01-15,bo,4.00\n",
            ["--order 'Xyzzy'": ["ann 3.00", "bo 4.00"], "--order none": ["ann 1.00", "ann 2.00", "bo 4.00"]]),
        Question(
            "most orders name only who gets the parcel",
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
        Question(
            "a company, or its people",
            "Date,Company ID,Customer name,Total\n2025-01-14,7,Ann Lee,1.00\n2025-01-15,7,Bo Lind,2.00\n2025-01-16,8,Cy Roux,3.00\n",
            [
                "--buyer 'Company ID'": ["7 1.00", "7 2.00", "8 3.00"],
                "--buyer 'Customer name'": ["Ann Lee 1.00", "Bo Lind 2.00", "Cy Roux 3.00"],
            ]),
        Question(
            "the user is the cashier",
            "Date,user_id,customer_name,Total\n2025-01-14,7,Ann,1\n2025-01-15,7,Bo,2\n2025-01-16,7,Cy,3\n2025-01-17,7,Di,4\n",
            ["--buyer 'customer_name'": ["Ann 1.00", "Bo 2.00", "Cy 3.00", "Di 4.00"]]),
        Question(
            "a number of the customer that only counts the rows",
            "Customer ID,Order,Date,Email,Total\n"
                + (1...6).map { "C\($0),\(($0 + 1) / 2),2025-01-14,a@x.com,\($0).00\n" }.joined(),
            ["--buyer 'Email'": ["a@x.com 3.00", "a@x.com 7.00", "a@x.com 11.00"]]),
        Question(
            "deposits to the shop's own account",
            "Date,Amount,Bank account\n" + (1...5).map { "2025-01-1\($0),1.00,3517\n" }.joined(),
            ["--buyer 'Bank account'": Array(repeating: "3517 1.00", count: 5)]),
        Question(
            "a fee in an unknown language",
            "Order,Date,Xyzzy customer,Customer,Total\n1,2025-01-14,30000,Ann Lee,1.00\n2,2025-01-15,30000,Bo Lind,2.00\n",
            ["--buyer 'Customer'": ["Ann Lee 1.00", "Bo Lind 2.00"]]),
        Question(
            "a value that is the same however many were bought",
            "Date,Customer,Product,Value,Quantity\n" + [1, 2, 3, 1].map { "2025-01-14,ann,Mug,5.00,\($0)\n" }.joined(),
            [
                "--amount 'Value' --quantity 'Quantity'": ["ann 5.00", "ann 10.00", "ann 15.00", "ann 5.00"],
                "--amount 'Value'": Array(repeating: "ann 5.00", count: 4),
            ]),
        Question(
            "pieces, or money", "Date,Customer,Price,Amount\n2025-01-14,ann,5.50,2\n2025-01-15,bo,7.00,1\n",
            [
                "--amount 'Price' --quantity 'Amount'": ["ann 11.00", "bo 7.00"],
                "--amount 'Amount'": ["ann 2.00", "bo 1.00"],
            ]),
        Question(
            "who gets the parcel, in two columns",
            "Date,Billing name,Shipping first name,Shipping last name,Total\n2025-01-14,Ann Lee,Ann,Lee,1.00\n"
                + String(repeating: "2025-01-15,,Ann,Roux,2.00\n", count: 3),
            [
                "--buyer 'Shipping first name+Shipping last name'": ["Ann Lee 1.00"]
                    + Array(repeating: "Ann Roux 2.00", count: 3)
            ]),
        Question(
            "the last digits of a card",
            "Date,Email,Account ending with,Total\n"
                + (1...4).map { "2025-01-1\($0),a@x.com,400\($0),1.00\n" }.joined(),
            ["--buyer 'Email'": Array(repeating: "a@x.com 1.00", count: 4)]),
        Question(
            "names that stand beside their columns", "Customer,Date,Quantity,Total\nann,7,2025-01-14,2\n",
            ["--time 'Quantity'": ["ann 2.00"]]),
        Question(
            "a name with a price of its own",
            "Date,Name,Price,Quantity\n2025-01-14,Mug,5.00,2\n2025-01-15,Cup,4.00,1\n2025-01-16,Mug,5.00,1\n",
            ["--buyer 'Name'": ["Mug 10.00", "Cup 4.00", "Mug 5.00"]]),
        Question(
            "a day before it was paid",
            "Xyzzy,Paid on,Customer,Total\n2025-01-14,2025-01-20,ann,1.00\n2025-01-15,2025-01-16,bo,2.00\n",
            ["--time 'Xyzzy'": ["ann 1.00", "bo 2.00"], "--time 'Paid on'": ["bo 2.00", "ann 1.00"]]),
        Question(
            "a day that stays with its customer",
            """
            Xyzzy,First date,Customer,Total
            2025-01-14,2020-02-02,ann,1.00
            2025-01-15,2019-02-02,bo,2.00
            2025-01-16,2020-02-02,ann,3.00
            2025-01-17,2019-02-02,bo,4.00
            """, ["--time 'Xyzzy'": ["ann 1.00", "bo 2.00", "ann 3.00", "bo 4.00"]]),
        Question(
            "a count beside a price", "Date,Customer,Xyzzy,Price\n2025-01-14,ann,2,5.00\n2025-01-15,bo,1,4.00\n",
            ["--quantity 'Xyzzy'": ["ann 10.00", "bo 4.00"], "--quantity none": ["ann 5.00", "bo 4.00"]]),
        Question(
            "a price for each night", "Date,Customer,price_per_night\n2025-01-14,ann,90.00\n",
            ["--quantity none": ["ann 90.00"]]),
        Question(
            "a total of items beside money",
            "Date,Customer,Total pieces,Total sold,Xyzzy\n2025-01-14,ann,2,2,11.50\n2025-01-15,bo,1,1,4.20\n",
            ["--amount 'Xyzzy'": ["ann 11.50", "bo 4.20"]]),
        Question(
            "round discounts",
            "Date,Customer,Price,Quantity,Discount\n2025-01-14,ann,20.00,2,10\n2025-01-15,bo,4.00,1,0\n",
            ["--discounts percent": ["ann 36.00", "bo 4.00"], "--discounts money": ["ann 30.00", "bo 4.00"]]),
        Question(
            "the whole sum once more",
            "Date,Customer,Total,Xyzzy\n2025-01-14,ann,5.00,5.00\n2025-01-15,bo,4.00,\n2025-01-16,cy,3.00,\n",
            [
                "--refunded 'Xyzzy'": ["ann 5.00 -5.00", "bo 4.00", "cy 3.00"],
                "--refunded none": ["ann 5.00", "bo 4.00", "cy 3.00"],
            ]),
        Question(
            "a sum of no known name", "Date,Customer,Xyzzy\n2025-01-14,ann,5.50\n",
            ["--amount COLUMN says it: perhaps 'Xyzzy'": ["ann 5.50"]]),
    ]

    @Test(arguments: questions) func whatTheyDoNotIsAskedAndTheAnswerHolds(question: Question) throws {
        let refusal = Told.refusal(question.table)
        for (option, orders) in question.answers {
            #expect(refusal.contains(option), "\(refusal)")
            let events = try Told.events(question.table) { $0.say(option) }
            #expect(Told.orders(events) == orders, "\(option)")
        }
    }

    @Test func aTableInAnUnknownLanguageIsReadByOptions() throws {
        let table = """
            Xyzzy 2025
            Aa;Bb;Cc;Dd;Ee;Ff;Gg
            7;14.01.2025;Ann Lee;2;5,00;ja;1,00
            7;14.01.2025;Ann Lee;1;4,00;ja;
            8;15.01.2025;Bo Lind;1;4,00;zut;
            """
        #expect(Told.refusal(table).contains("--buyer COLUMN says it: perhaps 'Cc', such as Ann Lee"))
        let events = try Told.events(table) {
            $0.columns = [.order: "aa", .time: "Bb", .buyer: "Cc", .quantity: "Dd", .amount: "Ee", .refunded: "Gg"]
            $0.otherStatuses = ["zut"]
        }
        #expect(Told.orders(events) == ["Ann Lee 14.00 -1.00"] && events.first?["order_id"] == "7")
    }

    @Test func aNamedColumnHoldsForTheTablesThatHaveIt() throws {
        let files = ["Date,Customer,Xyzzy\n2025-01-14,ann,5.00\n", "Date,Customer,Total\n2025-01-15,bo,4.00\n"]
        var choices = ImportChoices()
        choices.columns[.amount] = "Xyzzy"
        let importer = try Importer.read(files.map { MemoryFile($0) }, choices, currency: "EUR")
        #expect(Told.orders(importer.events) == ["ann 5.00", "bo 4.00"])
        #expect(importer.report.contains("such as 5.00; by --amount") && importer.report.contains("4.00; by its name"))
        choices.columns[.time] = "Dat"
        let refusal = #expect(throws: Refusal.self) { try Importer.read(files.map { MemoryFile($0) }, choices) }
        #expect(refusal?.message.contains("no table has a column 'Dat' for --time; did you mean 'Date'?") == true)
    }

    @Test func aNamedTimeMustHoldDates() {
        let refusal = #expect(throws: Refusal.self) {
            try Told.events("Date,Customer,Total\n2025-01-14,ann,5.00\n") { $0.columns[.time] = "Customer" }
        }
        #expect(refusal?.message.contains("--time: 'Customer' has no dates that can be read") == true)
    }

    @Test func namedSalesLeaveAnotherStatusItsSay() throws {
        let table = """
            Order,Date,Customer,Total,Type,Status
            1,2025-01-14,ann,1.00,Xa,Completed
            2,2025-01-15,bo,2.00,Xa,Cancelled
            3,2025-01-16,cy,3.00,Xa,Draft
            4,2025-01-17,di,4.00,Xb,Completed
            """
        #expect(Told.orders(try Told.events(table) { $0.sales = ["Xa"] }) == ["ann 1.00"])
    }

    @Test(arguments: [("Stage", "Won"), ("Estado", "Entregado"), ("Statut", "Xc")])
    func unknownStatusesAreAskedForUnderAnyOfTheirNames(column: String, word: String) {
        let rows = [word, "Xa", "Xb"].map { "2025-01-14,ann,1.00,\($0)\n" }.joined()
        #expect(Told.refusal("Date,Customer,Total,\(column)\n" + rows).contains("which orders count? '\(column)'"))
    }

    @Test func aTableOfWhichLittleCanBeReadIsRefused() throws {
        let table =
            "Date,Customer,Amount,Xyzzy\n2025-01-14,ann,1.00,1\n"
            + String(repeating: "2025-01-15,bo,-2.00,2\n", count: 12)
        #expect(Told.refusal(table).contains("12 of 13 rows would be left out, as row 3: gives back"))
        #expect(Told.orders(try Told.events(table) { $0.columns[.amount] = "Amount" }) == ["ann 1.00"])
    }

    @Test func invoicesAndTheirPaymentsDoNotBothCount() throws {
        let path = Repository.root.appending(path: "Tests/ImportTests/Workbooks/invoices-and-payments.xlsx")
        let book = MemoryFile("books.xlsx", Array(try Data(contentsOf: path)))
        let refusal = #expect(throws: Refusal.self) { try Importer.read([book], currency: "EUR") }
        #expect(refusal?.message.contains("seem to tell the same sales") == true)
        #expect(refusal?.message.contains("--sheet 'Invoices'") == true)
        var choices = ImportChoices()
        choices.sheet = "invoices"
        #expect(
            try Importer.read([book], choices, currency: "EUR").events.map { $0["order_id"] } == [
                "I1", "I2", "I3", "I4",
            ])
        choices.sheet = "Orders"
        let unknown = #expect(throws: Refusal.self) { try Importer.read([book], choices, currency: "EUR") }
        #expect(unknown?.message.contains("There are Invoices, Payments") == true)
    }

    @Test func paymentsForSeveralInvoicesDoNotCountBesideThem() {
        let invoices =
            "Invoice,Date,Customer,Total\n" + (0..<6).map { "I\($0),2025-01-1\($0),c\($0 / 2),5.00\n" }.joined()
        let payments =
            "Payment no,Date,Customer,Amount\n"
            + (0..<3).map { "P\($0),2025-01-1\($0 * 2 + 2),c\($0),10.00\n" }.joined()
        let refusal = #expect(throws: Refusal.self) {
            try Importer.read([MemoryFile(invoices), MemoryFile(payments)], currency: "EUR")
        }
        #expect(
            refusal?.message.contains("the second has payments of the same customers. If so, import only one") == true)
    }

    @Test func adviceStaysTextAtAShell() {
        let table = "Date,Customer,Total,Status\n2025-01-14,ann,1.00,Paid\n2025-01-15,bo,2.00,x'; date 'x\n"
        #expect(Told.refusal(table).contains(#"--no-sales 'x'\''; date '\''x'"#), "\(Told.refusal(table))")
    }

    @Test func aPriceIsNoDayOfASpreadsheet() {
        let table = "Order,Customer,Total,Compare at price\n1,ann,40000,45900\n2,bo,41000,45901\n"
        #expect(Told.refusal(table).contains("no column is found for when"))
    }
}

extension ImportChoices {
    /// `--order 'No'`, as a message advises it.
    fileprivate mutating func say(_ advice: String) {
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
