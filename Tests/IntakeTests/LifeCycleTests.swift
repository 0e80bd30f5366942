// Tests orders that are edited, partly captured, closed or refunded, in each source system's format.
import Testing

#if SLOW_TESTS
@Suite struct LifeCycleTests {
    /// Each case ends with the expected customers: their id, order count and total spend in cents.
    typealias Shop = OrdinaryRecordsTests.Shop

    static let shops = [
        Shop(
            "Shopify: an item is refunded, followed by a refund without items", "format: shopify",
            """
            {"id":1,"customer":{"id":7},"currency":"EUR","financial_status":"partially_refunded","total_price":"100.00","presentment_currency":"EUR","current_total_price":"70.00","created_at":"2025-09-01T10:00:00Z","refunds":[{"refund_line_items":[{"quantity":1}],"transactions":[{"kind":"refund","status":"success","amount":"30.00","currency":"EUR"}]},{"refund_line_items":[],"transactions":[{"kind":"refund","status":"success","amount":"5.00"}]}]}
            """, "7: 1 orders, 6500"),
        Shop(
            "Shopify: a refund in the buyer's currency", "format: shopify",
            """
            {"id":1,"customer":{"id":7},"currency":"EUR","financial_status":"partially_refunded","total_price":"100.00","current_total_price":"100.00","created_at":"2025-09-01T10:00:00Z","refunds":[{"refund_line_items":[],"transactions":[{"kind":"refund","status":"success","amount":"120.00","currency":"SEK"}],"order_adjustments":[{"kind":"refund_discrepancy","amount_set":{"shop_money":{"amount":"-10.00"}}}]}],"presentment_currency":"SEK"}
            """, "7: 1 orders, 9000"),
        Shop(
            "Shopify: the refund for items removed by an edit is deducted once", "format: shopify",
            """
            {"id":1,"customer":{"id":7},"currency":"EUR","financial_status":"partially_refunded","total_price":"100.00","current_total_price":"50.00","created_at":"2025-09-01T10:00:00Z","refunds":[{"refund_line_items":[{"quantity":1}],"transactions":[]},{"refund_line_items":[],"transactions":[{"kind":"refund","status":"success","amount":"30.00"}]},{"refund_line_items":[{"quantity":1}],"transactions":[]}]}
            """, "7: 1 orders, 5000"),
        Shop(
            "Stripe: a partial capture is partly refunded", "format: stripe",
            """
            {"type":"charge.refunded","api_version":"2025-03-31.basil","created":1757000100,"data":{"object":{"id":"ch_new","customer":"new","captured":true,"amount":500,"amount_captured":300,"amount_refunded":100,"currency":"eur","status":"succeeded","created":1757000000}}}
            {"type":"charge.refunded","api_version":"2024-06-20","created":1757000100,"data":{"object":{"id":"ch_old","customer":"old","captured":true,"amount":500,"amount_captured":300,"amount_refunded":300,"currency":"eur","status":"succeeded","created":1757000000}}}
            """, "new: 1 orders, 200", "old: 1 orders, 200"),
        Shop(
            "Magento: closed orders with and without a remaining amount", "format: magento",
            """
            {"entity_id":1,"increment_id":"001","customer_id":1,"grand_total":105,"order_currency_code":"EUR","state":"closed","created_at":"2025-09-01 10:00:00","updated_at":"2025-09-01 10:00:00","total_refunded":100}
            {"entity_id":2,"increment_id":"002","customer_id":2,"grand_total":105,"order_currency_code":"EUR","state":"closed","created_at":"2025-09-01 10:00:00","updated_at":"2025-09-01 10:00:00","total_refunded":105}
            {"entity_id":3,"increment_id":"003","customer_id":3,"grand_total":105,"order_currency_code":"EUR","state":"closed","created_at":"2025-09-01 10:00:00","updated_at":"2025-09-01 10:00:00","total_refunded":0}
            """, "1: 1 orders, 500", "2: 0 orders, 0"),
        Shop(
            "Magento: a credit memo from one of several shops", "format: magento\nprefix: de-",
            """
            {"entity_id":1,"increment_id":"001","customer_id":1,"grand_total":105,"order_currency_code":"EUR","state":"complete","created_at":"2025-09-01 10:00:00","updated_at":"2025-09-01 10:00:00"}
            {"entity_id":2,"increment_id":"002","customer_id":null,"grand_total":105,"order_currency_code":"EUR","state":"complete","created_at":"2025-09-01 10:00:00","updated_at":"2025-09-01 10:00:00","customer_email":"Bo@e.com"}
            {"entity_id":1,"order_id":2,"adjustment":0,"grand_total":100,"created_at":"2025-09-02 10:00:00"}
            """, "bo@e.com: 1 orders, 500", "de-1: 1 orders, 10500"),
        Shop(
            "Debezium: cancelled in the same second as it was placed", "format: debezium\nintake: true",
            """
            {"after":{"id":1,"customer_id":5,"total":"9.90","currency":"EUR","status":"paid","created_at":"2025-09-01T10:00:00Z","updated_at":null},"source":{"ts_ms":1756720800400},"op":"c"}
            {"after":{"id":1,"customer_id":5,"total":"9.90","currency":"EUR","status":"cancelled","created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-01T10:00:00Z"},"source":{"ts_ms":1756720800900},"op":"u"}
            """, "5: 0 orders, 0"),
        Shop(
            "Debezium: a payload without its schema", "format: debezium\nintake: true",
            """
            {"payload":{"after":{"id":1,"customer_id":5,"total":"9.90","currency":"EUR","status":"paid","created_at":"2025-09-01T10:00:00Z","updated_at":null},"source":{"ts_ms":1756720800400},"op":"c"}}
            {"payload":{"after":{"id":8,"order_id":1,"total":"1.00","created_at":"2025-09-01T10:00:00Z"},"source":{"ts_ms":1756720800500,"table":"order_items"},"op":"c"}}
            """, "5: 1 orders, 990"),
        Shop(
            "Taobao: messages as its SDKs deliver them", "format: taobao",
            """
            {"topic":"taobao_trade_TradeBuyerPay","time":1756720800000,"content":{"tid":1,"buyer_nick":"li","payment":"1.00"}}
            {"Topic":"taobao_trade_TradeBuyerPay","PubTime":"2025-09-01 10:00:00","Content":{"tid":2,"buyer_nick":"li","payment":"2.00"}}
            """, "li: 2 orders, 300"),
        Shop(
            "Youzan: either message type marks the order as paid", "format: youzan",
            """
            {"type":"trade_TradeBuyerPay","msg":{"full_order_info":{"order_info":{"tid":"E1","created":"2025-09-01 10:00:00"},"buyer_info":{"yz_open_id":"li"},"pay_info":{"payment":"1.00"}}}}
            {"type":"trade_TradePaid","msg":{"full_order_info":{"order_info":{"tid":"E1","created":"2025-09-01 10:00:00"},"buyer_info":{"yz_open_id":"li"},"pay_info":{"payment":"1.00"}}}}
            {"type":"trade_TradeBuyerPay","msg":{"full_order_info":{"order_info":{"tid":"E2","created":"2025-09-01 10:00:00"},"buyer_info":{"yz_open_id":"li"},"pay_info":{"payment":"1.00"}}}}
            """, "li: 2 orders, 200"),
        Shop(
            "Sensors: an app start by the system is not a click", "format: sensors",
            """
            {"type":"track","event":"$AppStartPassively","distinct_id":"asleep","time":1756720800000,"properties":{}}
            {"type":"track","event":"$AppClick","distinct_id":"awake","time":1756720800000,"properties":{}}
            """, "awake: 0 orders, 0"),
    ]

    @Test(arguments: shops) func totalsReflectOrderChanges(shop: Shop) throws {
        #expect(try EngineTopicTests.customers(TopicCase(input: shop.input, shop.records)) == shop.customers)
    }
}
#endif
