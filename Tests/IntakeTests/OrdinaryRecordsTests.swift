// Regression tests for typical records from shop systems. Each was once counted incorrectly.
import Testing

@Suite struct OrdinaryRecordsTests {
    struct Shop: CustomTestStringConvertible, Sendable {
        let testDescription: String
        let input: String
        let records: String
        /// The expected result: the reason for each rejected record, followed by each customer's id, order count and
        /// total spend in cents.
        let customers: [String]

        init(_ name: String, _ input: String, _ records: String, _ customers: String...) {
            (testDescription, self.input, self.records, self.customers) = (name, input, records, customers)
        }
    }

    private static let debeziumInput = "format: debezium\nintake: true"
    private static let purchaseInput =
        "format: mapped\nintake: true\nevents: [{ type: purchase }]\nfields: { order_id: /no, customer_id: /who, amount: /sum, currency: { value: EUR }, occurred_at: /at }"

    static let shops = [
        Shop(
            "a dot before three digits is ambiguous if the amount has a currency symbol", purchaseInput,
            """
            {"no":1,"who":"ann","sum":"1.234,50 €","at":"2025-09-14T10:00:00Z"}
            {"no":2,"who":"bo","sum":"1.500 €","at":"2025-09-14T10:00:00Z"}
            """, "wrong_field", "ann: 1 orders, 123450"),
        Shop(
            "yen have no decimal places",
            "format: mapped\nintake: true\nevents: [{ type: purchase }]\nfields: { order_id: /no, customer_id: /who, amount: /sum, currency: { value: JPY }, occurred_at: /at }",
            """
            {"no":1,"who":"aki","sum":"¥1,200","at":"2025-09-14T10:00:00Z"}
            {"no":2,"who":"aki","sum":"1.300","at":"2025-09-14T10:00:00Z"}
            """, "too_many_digits", "aki: 1 orders, 120000"),
        Shop(
            "a fractional quantity is rounded to whole cents",
            "format: mapped\nintake: true\nevents: [{ type: purchase }]\nfields: { order_id: /no, customer_id: /who, amount: { sum: \"/lines/*/price\", times: quantity }, currency: { value: EUR }, occurred_at: /at }",
            #"{"no":1,"who":"ann","at":"2025-09-14T10:00:00Z","lines":[{"price":"19.90","quantity":0.25}]}"#,
            "ann: 1 orders, 498"),
        Shop(
            "email and Java time formats, and Go's zero time",
            "format: mapped\nintake: true\nevents: [{ type: purchase }]\nfields: { order_id: /no, customer_id: /who, amount: /sum, currency: { value: EUR }, occurred_at: [/paid, /at] }",
            """
            {"no":1,"who":"ann","sum":"1","at":"Sun, 14 Sep 2025 08:12:31 +0000"}
            {"no":2,"who":"ann","sum":"2","at":"2025-09-14T10:00:00+02:00[Europe/Berlin]"}
            {"no":3,"who":"ann","sum":"4","at":"2025-09-14T10:00:00Z","paid":"0001-01-01T00:00:00Z"}
            """, "ann: 3 orders, 700"),
        Shop(
            "1 marks a test order in a database without booleans", purchaseInput + "\ntest: { /is_test: true }",
            """
            {"no":1,"who":"ann","sum":"10","is_test":1,"at":"2025-09-14T10:00:00Z"}
            {"no":2,"who":"bo","sum":"20","is_test":0,"at":"2025-09-14T10:00:00Z"}
            """, "bo: 1 orders, 2000"),
        Shop(
            "an input adds one status to those that its format knows",
            debeziumInput + "\nfields: { status: { at: /status, counts: [confirmed] } }",
            """
            {"op":"c","after":{"id":1,"customer_id":1,"status":"confirmed","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":2,"customer_id":2,"status":"paid","total":"20.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":3,"customer_id":3,"status":"dreamt","total":"40.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"u","after":{"id":1,"customer_id":1,"status":"cancelled","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            """, "wrong_field", "1: 0 orders, 0", "2: 1 orders, 2000"),
        Shop(
            "a refund with a date-only column takes its time from another column", debeziumInput,
            """
            {"op":"c","after":{"id":1,"type":"order","customer_id":1,"status":"paid","total":"50.00","refund_amount":"0.00","currency":"EUR","order_date":"2025-09-14","created_at":"2025-09-14T08:00:00Z","updated_at":"2025-09-14T09:00:00Z"}}
            {"op":"c","after":{"id":2,"type":"refund","customer_id":1,"status":"done","orig_order_id":1,"refund_amount":"20.00","currency":"EUR","order_date":"2025-09-14","created_at":"2025-09-14T17:00:00Z"}}
            """, "1: 1 orders, 3000"),
        Shop(
            "a newly inserted row has no update time", debeziumInput,
            """
            {"op":"c","after":{"id":1,"customer_id":1,"status":"paid","total":"50.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","updated_at":null},"source":{"connector":"mysql","ts_ms":1757836800000}}
            {"op":"u","after":{"id":1,"customer_id":1,"status":"cancelled","total":"50.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","updated_at":"2025-09-14T08:00:02Z"},"source":{"connector":"mysql","ts_ms":1757836802000}}
            """, "1: 0 orders, 0"),
        Shop(
            "order item rows are not orders", debeziumInput,
            """
            {"op":"c","after":{"id":1,"customer_id":1,"total":"50.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"},"source":{"connector":"mysql","table":"orders","ts_ms":1757836800000}}
            {"op":"c","after":{"id":9,"order_id":1,"customer_id":1,"amount":"20.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"},"source":{"connector":"mysql","table":"order_items","ts_ms":1757836801000}}
            """, "1: 1 orders, 5000"),
        Shop(
            "a purchase has a status too", debeziumInput,
            """
            {"op":"c","after":{"id":1,"type":"purchase","customer_id":1,"status":"pending","amount":"50.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","updated_at":"2025-09-14T08:00:00Z"}}
            {"op":"c","after":{"id":2,"type":"purchase","customer_id":2,"status":"completed","amount":"20.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","updated_at":"2025-09-14T08:00:00Z"}}
            {"op":"c","after":{"id":3,"type":"purchase","customer_id":2,"status":"completed","amount":"30.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","updated_at":"2025-09-14T08:00:00Z"}}
            {"op":"u","after":{"id":3,"type":"purchase","customer_id":2,"status":"cancelled","amount":"30.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","updated_at":"2025-09-14T09:00:00Z"}}
            """, "2: 1 orders, 2000"),
        Shop(
            "columns other than the status show that an order does not count", "format: jdbc",
            """
            {"id":1,"customer_id":1,"status":"paid","total":"1.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","is_cancelled":true}
            {"id":2,"customer_id":1,"status":"paid","total":"2.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z","cancel_time":"2025-09-14T09:00:00Z"}
            {"id":3,"customer_id":1,"payment_status":"paid","delivery_status":"cancelled","total":"4.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"}
            {"id":4,"customer_id":1,"returned":1,"total":"8.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"}
            {"id":5,"customer_id":1,"isPaid":false,"total":"16.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"}
            {"id":6,"customer_id":1,"isPaid":true,"total":"32.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"}
            """, "1: 1 orders, 3200"),
        Shop(
            "discounts are deducted, and the refunded amount has several names", "format: jdbc",
            """
            {"id":1,"customer_id":1,"status":"paid","total":"100.00","grand_total":"95.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"}
            {"id":2,"customer_id":2,"status":"paid","total_amount":"200.00","pay_amount":"150.00","refund_total":"50.00","currency":"EUR","created_at":"2025-09-14T08:00:00Z"}
            """, "1: 1 orders, 9500", "2: 1 orders, 10000"),
        Shop(
            "Oracle's numbers without a precision have 127 decimal places", "format: jdbc",
            #"{"schema":{"type":"struct","fields":[{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"127"},"field":"ORDER_ID"},{"type":"int64","field":"CUSTOMER_ID"},{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"127"},"field":"TOTAL"},{"type":"int64","name":"org.apache.kafka.connect.data.Timestamp","field":"CREATED_AT"}]},"payload":{"ORDER_ID":"AOcOJ3rDoHy8Zfa5oNpXPxmjDTjQ3AiqAZ+ZzDLIiGohVuPqJ/HKgAAAAAAAAAAAAAAAAAAAAA==","CUSTOMER_ID":31,"TOTAL":"Hfvt2b0qSI2UUOPqzdIWIGewG5o1aYTmvRFgFj3g6BNqVf5kk4LAAAAAAAAAAAAAAAAAAAAA","CREATED_AT":1757836800000}}"#,
            "31: 1 orders, 12990"),
        Shop(
            "Mongoose identifies the customer by a user reference", "format: debezium-mongodb",
            #"{"after":"{\"_id\":{\"$oid\":\"68134f20a1b2c3d4e5f60718\"},\"user\":{\"$oid\":\"68134f20a1b2c3d4e5f60700\"},\"totalPrice\":100,\"isPaid\":true,\"createdAt\":{\"$date\":1757836800000}}","source":{"connector":"mongodb","ts_ms":1757836800000},"op":"c"}"#,
            "68134f20a1b2c3d4e5f60700: 1 orders, 10000"),
        Shop(
            "an order's currency may appear only next to its amount", "format: shopify",
            #"{"id":"gid://shopify/Order/1","createdAt":"2025-09-14T08:12:31Z","displayFinancialStatus":"PAID","customer":{"id":"gid://shopify/Customer/7"},"currentTotalPriceSet":{"shopMoney":{"amount":"100.0","currencyCode":"SEK"}}}"#,
            "unknown_currency"),
        Shop(
            "an order that has only its original total reports refunds elsewhere", "format: shopify",
            """
            {"id":1,"created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-14T08:12:31Z","financial_status":"paid","customer":{"id":7},"currency":"EUR","total_price":"100.00","refunds":[]}
            {"id":900,"order_id":1,"created_at":"2025-09-16T08:00:00Z","refund_line_items":[],"transactions":[{"kind":"refund","status":"success","amount":"30.00","currency":"EUR"}]}
            {"id":1,"created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-16T08:00:00Z","financial_status":"partially_refunded","customer":{"id":7},"currency":"EUR","total_price":"100.00"}
            {"id":2,"created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-16T08:00:00Z","financial_status":"partially_refunded","customer":{"id":8},"currency":"EUR","total_price":"100.00","refunds":[{"transactions":[{"kind":"refund","status":"success","amount":"30.00"}]}]}
            """, "7: 1 orders, 7000", "8: 1 orders, 7000"),
        Shop(
            "a cancelled amount was never paid, and a credit memo may be dated a second after the order update that includes it",
            "format: magento",
            """
            {"entity_id":1,"increment_id":"1","state":"complete","grand_total":129.9,"total_canceled":69.9,"order_currency_code":"EUR","customer_id":7,"created_at":"2025-09-14 08:12:31","updated_at":"2025-09-20 10:00:00"}
            {"entity_id":2,"increment_id":"2","state":"complete","grand_total":129.9,"total_refunded":40,"order_currency_code":"EUR","customer_id":8,"created_at":"2025-09-14 08:12:31","updated_at":"2025-09-20 10:00:00"}
            {"entity_id":5,"order_id":2,"adjustment":0,"state":2,"grand_total":40,"order_currency_code":"EUR","created_at":"2025-09-20 10:00:01"}
            """, "7: 1 orders, 6000", "8: 1 orders, 8990"),
        Shop(
            "an uncontested chargeback is lost", "format: square",
            """
            {"type":"payment.updated","data":{"object":{"payment":{"id":"P1","customer_id":"C7","total_money":{"amount":10000,"currency":"EUR"},"status":"COMPLETED","created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-14T08:12:31Z"}}}}
            {"type":"dispute.state.updated","data":{"object":{"dispute":{"id":"D1","state":"ACCEPTED","disputed_payment":{"payment_id":"P1"},"amount_money":{"amount":10000,"currency":"EUR"},"updated_at":"2025-09-24T08:12:31Z"}}}}
            """, "C7: 0 orders, 0"),
        Shop(
            "refunds with and without returned goods", "format: youzan",
            """
            {"type":"trade_TradePaid","msg":"%7B%22full_order_info%22%3A%7B%22pay_info%22%3A%7B%22payment%22%3A%22100.00%22%7D%2C%22buyer_info%22%3A%7B%22yz_open_id%22%3A%22u7%22%7D%2C%22order_info%22%3A%7B%22tid%22%3A%22E1%22%2C%22created%22%3A%222025-09-14%2010%3A00%3A00%22%7D%7D%7D"}
            {"type":"trade_refund_RefundSellerAgree","msg":"%7B%22tid%22%3A%22E1%22%2C%22refund_id%22%3A%22R1%22%2C%22refunded_fee%22%3A%2240.00%22%2C%22update_time%22%3A%222025-09-15%2010%3A00%3A00%22%7D"}
            {"type":"youzan_trade_RefundSuccess","msg":{"tid":"E1","refund_id":"R1","refunded_fee":"40.00","update_time":"2025-09-15 10:00:00"}}
            """, "u7: 1 orders, 6000"),
        Shop(
            "an order may be delivered and refunded, or still be a cart", debeziumInput,
            """
            {"op":"c","after":{"id":1,"customer_id":1,"status":"delivered","payment_status":"refunded","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":2,"customer_id":2,"status":"pending","payment_status":"paid","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":3,"customer_id":3,"state":"cart","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":4,"customer_id":4,"refunded":1,"total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":5,"customer_id":5,"refunded":0,"refunded_amount":"3.00","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":6,"customer_id":6,"refunded":"1.00","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            """, "2: 1 orders, 1000", "4: 0 orders, 0", "5: 1 orders, 700", "6: 1 orders, 900"),
        Shop(
            "a Shopify Payments refund is pending at first", "format: shopify",
            """
            {"id":1,"created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-14T08:12:31Z","financial_status":"paid","customer":{"id":7},"currency":"EUR","current_total_price":"100.00"}
            {"id":900,"order_id":1,"created_at":"2025-09-16T08:00:00Z","refund_line_items":[],"transactions":[{"kind":"refund","status":"pending","amount":"30.00","currency":"EUR"}]}
            """, "7: 1 orders, 7000"),
        Shop(
            "a reversal refunds everything, unless it reverses a refund", "format: adyen",
            """
            {"live":"true","notificationItems":[{"NotificationRequestItem":{"additionalData":{"tokenization.shopperReference":"ann"},"amount":{"currency":"EUR","value":1000},"eventCode":"AUTHORISATION","eventDate":"2025-05-20T10:00:00+01:00","pspReference":"A1","success":"true"}}]}
            {"live":"true","notificationItems":[{"NotificationRequestItem":{"additionalData":{"modification.action":"refund"},"amount":{"currency":"EUR","value":1000},"eventCode":"REVERSAL","eventDate":"2025-05-21T10:00:00+01:00","pspReference":"B1","originalReference":"A1","success":"true"}}]}
            """, "ann: 0 orders, 0"),
        Shop(
            "a masked name is anonymous",
            "format: mapped\nintake: true\nevents: [{ type: purchase }]\nfields: { order_id: /no, customer_id: [/nick, { of: nobody }], amount: /sum, currency: { value: EUR }, occurred_at: /at }",
            #"{"no":1,"nick":"碎**","sum":"10.00","at":"2025-09-14T10:00:00Z"}"#),
        Shop(
            "an amount is the sum of two columns",
            "format: mapped\nintake: true\nevents: [{ type: purchase }]\nfields: { order_id: /no, customer_id: /who, amount: { sum: [/net, /tax] }, currency: { value: EUR }, occurred_at: /at }",
            """
            {"no":1,"who":"ann","net":"10.00","tax":"1.90","at":"2025-09-14T10:00:00Z"}
            {"no":2,"who":"ann","net":"10.00","tax":null,"at":"2025-09-14T10:00:00Z"}
            """, "ann: 2 orders, 2190"),
        Shop(
            "numeric timestamps without a zone are local times", debeziumInput + "\nzone: Asia/Shanghai",
            """
            {"op":"c","after":{"id":1,"customer_id":1,"status":"paid","total":"50.00","refund_amount":"0.00","currency":"EUR","created_at":1757837551000,"updated_at":1757837551000}}
            {"op":"c","after":{"id":2,"type":"refund","orig_order_id":1,"customer_id":1,"status":"done","refund_amount":"20.00","currency":"EUR","created_at":"2025-09-14T05:00:00Z"}}
            """, "1: 1 orders, 3000"),
        Shop(
            "other columns show that an order is cancelled or unpaid", debeziumInput,
            """
            {"op":"c","after":{"id":1,"customer_id":1,"state":"canceled","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":2,"customer_id":2,"payment_status":"unpaid","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":3,"customer_id":3,"cancelled_at":"2025-09-15T08:12:31Z","total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":4,"customer_id":4,"state":"CA","cancelled_at":null,"total":"10.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            """, "4: 1 orders, 1000"),
        Shop(
            "an updated refund row counts once, and a credit note is a refund too", debeziumInput,
            """
            {"op":"c","after":{"id":1,"type":"order","customer_id":5,"total":"100.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}
            {"op":"c","after":{"id":2,"type":"refund","order_id":1,"customer_id":5,"total":"30.00","currency":"EUR","created_at":"2025-09-15T08:12:31Z"}}
            {"op":"u","after":{"id":2,"type":"refund","order_id":1,"customer_id":5,"total":"30.00","currency":"EUR","created_at":"2025-09-15T08:12:31Z","note":"sent"}}
            {"op":"c","after":{"id":3,"type":"credit_note","order_id":1,"customer_id":5,"total":"10.00","currency":"EUR","created_at":"2025-09-16T08:12:31Z"}}
            """, "5: 1 orders, 6000"),
        Shop(
            "the total takes precedence over a net amount", debeziumInput,
            #"{"op":"c","after":{"id":1,"customer_id":5,"amount":"84.03","tax":"15.97","total":"100.00","currency":"EUR","created_at":"2025-09-14T08:12:31Z"}}"#,
            "5: 1 orders, 10000"),
        Shop(
            "a credit is a refund", "format: jdbc",
            """
            {"ORDER_ID":1,"CUSTOMER_ID":5,"ORDER_TYPE":"ORDER","TOTAL":100.0,"CURRENCY":"EUR","CREATED_AT":1757887200000}
            {"ORDER_ID":2,"CUSTOMER_ID":5,"ORDER_TYPE":"CREDIT","ORIG_ORDER_ID":1,"TOTAL":20.0,"CURRENCY":"EUR","CREATED_AT":1757973600000}
            """, "5: 1 orders, 8000"),
        Shop(
            "a payment already includes a refund that is still pending", "format: square",
            """
            {"type":"payment.updated","data":{"object":{"payment":{"id":"P1","customer_id":"C1","status":"COMPLETED","total_money":{"amount":5000,"currency":"EUR"},"created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-14T08:12:35Z"}}}}
            {"type":"payment.updated","data":{"object":{"payment":{"id":"P1","customer_id":"C1","status":"COMPLETED","total_money":{"amount":5000,"currency":"EUR"},"refunded_money":{"amount":1500,"currency":"EUR"},"created_at":"2025-09-14T08:12:31Z","updated_at":"2025-09-15T09:00:01Z"}}}}
            {"type":"refund.updated","data":{"object":{"refund":{"id":"R1","payment_id":"P1","status":"COMPLETED","amount_money":{"amount":1500,"currency":"EUR"},"created_at":"2025-09-15T09:00:00Z","updated_at":"2025-09-15T09:04:00Z"}}}}
            """, "C1: 1 orders, 3500"),
        Shop(
            "a refund belongs to the original customer even if they have logged in since",
            "format: REPOSITORY/docs/examples/ga4.yaml",
            """
            {"event_name":"purchase","event_timestamp":"1757837551000000","user_id":null,"user_pseudo_id":"1.2","ecommerce":{"transaction_id":"T1","purchase_revenue":100.0},"event_params":[]}
            {"event_name":"refund","event_timestamp":"1757923951000000","user_id":"u7","user_pseudo_id":"1.2","ecommerce":{"transaction_id":"T1","refund_value":100.0},"event_params":[]}
            """, "1.2: 0 orders, 0"),
        Shop(
            "an order keeps its original customer even if they have registered since", "format: jdbc",
            """
            {"id":1,"customer_id":null,"email":"a@x.de","total":"50.00","currency":"EUR","status":"paid","created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-01T10:00:00Z"}
            {"id":1,"customer_id":77,"email":"a@x.de","total":"50.00","currency":"EUR","status":"cancelled","created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-02T10:00:00Z"}
            """, "a@x.de: 0 orders, 0"),
        Shop(
            "placeholder cancellation times mean not cancelled", "format: jdbc",
            """
            {"id":1,"customer_id":1,"total":"1.00","currency":"EUR","status":"paid","cancelled_at":0,"created_at":"2025-09-01T10:00:00Z"}
            {"id":2,"customer_id":1,"total":"2.00","currency":"EUR","status":"paid","cancelled_at":false,"created_at":"2025-09-01T10:00:00Z"}
            {"id":3,"customer_id":1,"total":"4.00","currency":"EUR","status":"paid","cancelled_at":"0000-00-00 00:00:00","created_at":"2025-09-01T10:00:00Z"}
            {"id":4,"customer_id":1,"total":"8.00","currency":"EUR","status":"paid","cancelled_at":"1970-01-01T00:00:00Z","created_at":20250901}
            {"id":5,"customer_id":1,"total":"16.00","currency":"EUR","status":"paid","cancelled_at":1757887200000,"created_at":"2025-09-01T10:00:00Z"}
            """, "1: 4 orders, 1500"),
        Shop(
            "two refunds of one order, and a rejected return", "format: jdbc",
            """
            {"id":1,"customer_id":7,"total":"50.00","currency":"EUR","status":"paid","created_at":"2025-09-01T10:00:00Z"}
            {"id":91,"order_id":1,"order_type":"refund","customer_id":7,"total":"10.00","currency":"EUR","created_at":"2025-09-02T10:00:00Z"}
            {"id":92,"order_id":1,"order_type":"refund","customer_id":7,"total":"15.00","currency":"EUR","created_at":"2025-09-03T10:00:00Z"}
            {"id":93,"customer_id":7,"order_type":"return","original_order_id":1,"total":"25.00","currency":"EUR","status":"rejected","created_at":"2025-09-02T10:00:00Z"}
            """, "7: 1 orders, 2500"),
        Shop(
            "a second payment attempt, a free item and no payment time",
            "format: mapped\nevents: [{ type: order }]\nfields: { order_id: /id, customer_id: /c, amount: { sum: \"/lines/*/price\", times: n }, currency: { value: EUR }, status: { at: \"/payments/*/state\", counts: [paid], gone: [failed], pending: [\"*\"] }, occurred_at: [/paid, /at] }",
            """
            {"id":1,"c":"c1","paid":false,"at":"2025-09-01T10:00:00Z","payments":[{"state":"failed"},{"state":"paid"}],"lines":[{"price":10,"n":3},{"price":null,"n":1}]}
            {"id":2,"c":"c2","paid":false,"at":"2025-09-01T10:00:00Z","payments":[{"state":"failed"},{"state":"failed"}],"lines":[{"price":10,"n":3}]}
            """, "c1: 1 orders, 3000"),
    ]

    #if SLOW_TESTS
    @Test(arguments: shops) func recordsProduceTheExpectedCustomers(shop: Shop) throws {
        let found = try EngineTopicTests.customers(TopicCase(input: shop.input, shop.records))
        #expect(found == shop.customers, "\(found)")
    }
    #endif
}
