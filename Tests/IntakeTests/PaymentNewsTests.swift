// Tests the later news of payments in each vendor's format, and records that should hold an order but do not.
import Codec
import Testing

@testable import Intake

private func stripe(_ type: String, _ second: Int, _ object: String) -> String {
    #"{"type":"\#(type)","api_version":"2025-03-31.basil","created":\#(1_757_000_000 + second),"data":{"object":{"customer":"c","currency":"eur","created":1757000000,\#(object)}}}"#
}

private func dispute(_ second: Int, _ status: String) -> String {
    stripe("charge.dispute.closed", second, #""id":"dp_1","charge":"py_1","amount":500,"status":"\#(status)""#)
}

private func invoice(_ id: String, _ reason: String = "cycle", _ amounts: String) -> String {
    stripe("invoice.paid", 0, #""id":"\#(id)","status":"paid","billing_reason":"subscription_\#(reason)",\#(amounts)"#)
}

private func shopify(_ status: String, current: String, refunds: String = "") -> String {
    #"{"id":1,"customer":{"id":7},"currency":"EUR","financial_status":"\#(status)","total_price":"100.00","current_total_price":"\#(current)","created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-01T10:00:00Z","refunds":[\#(refunds)]}"#
}

private func later(_ order: String) -> String {
    order.replacing(#""updated_at":"2025-09-01"#, with: #""updated_at":"2025-09-04"#)
}

private func chargeback(_ day: Int, _ status: String) -> String {
    #"{"id":5,"order_id":1,"type":"chargeback","amount":"100.00","currency":"EUR","status":"\#(status)","finalized_on":"2025-09-0\#(day)T10:00:00Z"}"#
}

private func square(_ day: Int, _ state: String) -> String {
    #"{"type":"dispute.state.updated","data":{"object":{"dispute":{"id":"D","state":"\#(state)","disputed_payment":{"payment_id":"P"},"amount_money":{"amount":500,"currency":"EUR"},"updated_at":"2025-09-0\#(day)T10:00:00Z"}}}}"#
}

private func row(deletedAt: String) -> String {
    #"{"id":1,"customer_id":5,"total":"9.90","currency":"EUR","created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-01T10:00:00Z","deleted_at":\#(deletedAt)}"#
}

@Suite struct PaymentNewsTests {
    private static let charge = stripe(
        "charge.succeeded", 0, #""id":"py_1","captured":true,"amount":500,"amount_refunded":0,"status":"succeeded""#)
    private static let failure = stripe("charge.failed", 9, #""id":"py_1","amount":500,"status":"failed""#)
    private static let paid = shopify("paid", current: "100.00")
    private static let item =
        #"{"refund_line_items":[{"quantity":1}],"transactions":[{"kind":"refund","status":"success","amount":"30.00"}]}"#
    private static let goodwill =
        #"{"id":9,"order_id":1,"created_at":"2025-09-01T10:00:00Z","transactions":[{"kind":"refund","status":"success","amount":"20.00","currency":"EUR"}]}"#
    private static let adjustment =
        #"{"order_adjustments":[{"kind":"refund_discrepancy","amount_set":{"shop_money":{"amount":"-20.00"}}}]}"#
    private static let shipping = #"{"order_adjustments":[{"kind":"shipping_refund","amount":"-20.00"}]}"#
    private static let itemEvent =
        #"{"id":8,"order_id":1,"created_at":"2025-09-01T10:00:00Z",\#(item.dropFirst())"#
    private static let payment =
        #"{"type":"payment.updated","data":{"object":{"payment":{"id":"P","customer_id":"c","status":"COMPLETED","total_money":{"amount":500,"currency":"EUR"},"created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-01T10:00:00Z"}}}}"#
    private static let error = #"{"code":"woocommerce_rest_cannot_view","data":{"status":401}}"#

    /// Each case has a format, records, and the rejections and customers that result, with the spend in cents.
    static let cases: [(format: String, records: [String], result: [String])] = [
        ("stripe", [charge, dispute(1, "lost")], ["c: 0 orders, 0"]),
        ("stripe", [charge, dispute(1, "won")], ["c: 1 orders, 500"]),
        ("stripe", [charge, dispute(1, "lost"), dispute(2, "won"), dispute(1, "lost")], ["c: 1 orders, 500"]),
        (
            "stripe", [charge, dispute(1, "lost"), dispute(2, "won").replacing("closed", with: "updated")],
            ["c: 1 orders, 500"]
        ),
        ("stripe", [invoice("a", "update", #""total":500,"amount_due":0,"amount_paid":0"#)], ["c: 1 orders, 0"]),
        (
            "stripe",
            [invoice("a", "cycle", #""total":500,"amount_due":500,"amount_paid":500,"paid_out_of_band":true"#)],
            ["c: 1 orders, 500"]
        ),
        ("stripe", [charge, failure], ["c: 0 orders, 0"]),
        ("stripe", [failure], []),
        (
            "stripe", [invoice("a", "cycle", #""total":500,"amount_due":500,"amount_paid":500"#), charge],
            ["c: 1 orders, 500"]
        ),
        ("stripe", [invoice("a", "cycle", #""total":500,"amount_due":0,"amount_paid":0"#)], ["c: 1 orders, 0"]),
        (
            "stripe", [invoice("a", "cycle", #""subtotal":500,"total":0,"amount_due":0,"amount_paid":0"#)],
            ["c: 1 orders, 0"]
        ),
        ("stripe", [invoice("a", "create", #""subtotal":0,"total":0,"amount_due":0,"amount_paid":0"#)], []),
        ("stripe", [invoice("a", "update", #""total":-200,"amount_due":0,"amount_paid":0"#)], []),
        (
            "stripe", [invoice("a", "cycle", #""total":500,"amount_due":500,"amount_paid":0,"paid_out_of_band":true"#)],
            ["c: 1 orders, 500"]
        ),
        (
            "stripe", [invoice("a", "cycle", #""total":500,"amount_paid":500,"amount_paid_off_stripe":500"#)],
            ["c: 1 orders, 500"]
        ),
        ("square", [payment, square(2, "LOST"), square(3, "WON")], ["c: 1 orders, 500"]),
        ("shopify", [paid, chargeback(2, "lost"), later(paid)], ["7: 0 orders, 0"]),
        ("shopify", [paid, chargeback(2, "lost"), chargeback(3, "won")], ["7: 1 orders, 10000"]),
        ("shopify", [shopify("refunded", current: "0.00", refunds: item), paid], ["7: 0 orders, 0"]),
        ("shopify", [shopify("partially_refunded", current: "70.00", refunds: item), paid], ["7: 1 orders, 7000"]),
        ("shopify", [paid, later(shopify("expired", current: "100.00"))], ["7: 0 orders, 0"]),
        ("shopify", [paid, goodwill, paid], ["7: 1 orders, 8000"]),
        (
            "shopify", [paid, goodwill, shopify("partially_refunded", current: "100.00", refunds: adjustment)],
            ["7: 1 orders, 8000"]
        ),
        (
            "shopify", [paid, goodwill, shopify("partially_refunded", current: "100.00", refunds: #"{"id":9}"#)],
            ["7: 1 orders, 8000"]
        ),
        (
            "shopify", [paid, goodwill, shopify("partially_refunded", current: "80.00", refunds: shipping)],
            ["7: 1 orders, 8000"]
        ),
        (
            "shopify",
            [
                paid, shopify("partially_refunded", current: "100.00", refunds: adjustment),
                goodwill.replacing("10:00:00", with: "10:00:01"),
            ], ["7: 1 orders, 8000"]
        ),
        ("shopify", [paid, goodwill, shopify("paid", current: "100.00", refunds: adjustment)], ["7: 1 orders, 8000"]),
        (
            "shopify",
            [
                paid, goodwill, goodwill.replacing(#""id":9"#, with: #""id":10"#),
                shopify("partially_refunded", current: "100.00", refunds: goodwill + #",{"id":10}"#),
            ], ["7: 1 orders, 6000"]
        ),
        (
            "shopify",
            [
                paid, itemEvent, goodwill,
                shopify("partially_refunded", current: "70.00", refunds: item + #",{"id":9}"#),
            ],
            ["7: 1 orders, 5000"]
        ),
        (
            "shopify",
            [
                paid, goodwill,
                shopify("partially_refunded", current: "100.00", refunds: adjustment)
                    .replacing(#""current_total_price":"100.00","#, with: ""),
            ], ["7: 1 orders, 8000"]
        ),
        // The newer record has the amount that is left, so the older one's total must not be subtracted from it.
        (
            "shopify",
            [
                later(shopify("partially_refunded", current: "50.00", refunds: shipping)),
                shopify("partially_refunded", current: "70.00", refunds: item),
            ], ["7: 1 orders, 5000"]
        ),
        (
            "shopify\nfields: { amount: /current_total_price }",
            [shopify("partially_refunded", current: "70.00", refunds: item)], ["7: 1 orders, 7000"]
        ),
        ("jdbc", ["null", #""2025-09-02T10:00:00Z""#, "null"].map(row), ["5: 1 orders, 990"]),
        (
            "woocommerce",
            [
                #"{"id":1,"status":"completed","total":"5.00","currency":"EUR","customer_id":7,"date_created_gmt":"2025-09-01T10:00:00"}"#
            ],
            ["7: 1 orders, 500"]
        ),
        (
            "woocommerce", [error, "X-WC-Webhook-Topic:order.created\t{\"order\":{\"id\":1}}"],
            ["no_order", "no_order"]
        ),
        (
            "woocommerce",
            ["X-WC-Webhook-Topic:order.deleted\t{\"id\":1}", "X-WC-Webhook-Topic:product.updated\t\(error)"], []
        ),
        ("stripe", [#"{"object":"v2.core.event","type":"v1.charge.succeeded","livemode":true}"#], ["no_order"]),
        ("stripe", [#"{"object":"v2.core.event","type":"v1.charge.succeeded","livemode":false}"#], []),
        ("stripe", [#"{"object":"v2.core.event","type":"v2.core.event_destination.ping","livemode":true}"#], []),
        ("stripe", [#"{"type":"charge.succeeded","data":{}}"#], ["no_order"]),
        (
            "shopify", ["X-Shopify-Topic:orders/paid\t{\"id\":1}", "X-Shopify-Topic:orders/delete\t{\"id\":1}"],
            ["no_order"]
        ),
        ("shopify", [#"{"errors":[{"message":"Throttled"}]}"#], ["no_order"]),
        ("square", [#"{"type":"payment.updated","data":{"id":"P"}}"#], ["no_order"]),
        ("magento", [#"{"message":"The consumer isn't authorized to access %resources."}"#], ["no_order"]),
        ("wechat-shop", [#"{"errcode":40001,"errmsg":"invalid credential"}"#], ["no_order"]),
    ]

    #if SLOW_TESTS
    @Test(arguments: cases + repeatedCases + incompleteCases)
    func recordsLeaveTheirResult(format: String, records: [String], result: [String]) throws {
        let topic = try TopicCase(input: "format: \(format)", records.joined(separator: "\n"))
        #expect(try EngineTopicTests.customers(topic) == result)
    }
    #endif

    private static let edit = #"{"refund_line_items":[{"quantity":1}],"transactions":[]}"#
    private static let failedGoodwill = goodwill.replacing("success", with: "failure")

    /// In these cases, a Shopify order lists two refunds for the same money, or one that has returned none.
    static let repeatedCases: [(format: String, records: [String], result: [String])] = [
        (
            "shopify", [shopify("partially_refunded", current: "80.00", refunds: edit + "," + adjustment)],
            ["7: 1 orders, 8000"]
        ),
        (
            "shopify",
            [
                shopify("partially_refunded", current: "80.00", refunds: edit + "," + adjustment)
                    .replacing(#""currency""#, with: #""presentment_currency":"SEK","currency""#)
            ], ["7: 1 orders, 8000"]
        ),
        (
            "shopify",
            [
                shopify(
                    "partially_refunded", current: "80.00",
                    refunds: edit + #",{"transactions":[{"kind":"refund","amount":"230.00","currency":"SEK"}],"#
                        + adjustment.dropFirst())
            ], ["7: 1 orders, 8000"]
        ),
        (
            "shopify",
            [
                paid, goodwill.replacing("success", with: "pending"),
                later(shopify("paid", current: "100.00", refunds: failedGoodwill)),
            ], ["7: 1 orders, 10000"]
        ),
        (
            "shopify",
            [
                paid, goodwill.replacing("success", with: "pending"), goodwill.replacing(#""id":9"#, with: #""id":10"#),
                later(shopify("partially_refunded", current: "100.00", refunds: failedGoodwill + "," + goodwill)),
            ], ["7: 1 orders, 8000"]
        ),
    ]

    @Test func aRefundWhoseTransactionIsNotListedYetCountsOnce() throws {
        let records = [Self.paid, Self.itemEvent, shopify("paid", current: "70.00", refunds: Self.edit)]
        let customers = try EngineTopicTests.customers(
            TopicCase(input: "format: shopify", records.joined(separator: "\n")))
        withKnownIssue("The update cannot be told from an edit, which lowers the amount without a refund.") {
            #expect(customers == ["7: 1 orders, 7000"])
        } matching: { _ in
            customers == ["7: 1 orders, 4000"]
        }
    }

    private static let wooOrder =
        #"{"id":1,"status":"completed","total":"100.00","currency":"EUR","customer_id":7,"date_created_gmt":"2025-09-01T10:00:00","date_modified_gmt":"2025-09-02T10:00:00"}"#

    /// In these cases, a later record does not show all the money that has gone back.
    static let incompleteCases: [(format: String, records: [String], result: [String])] = [
        (
            "shopify", [paid, itemEvent, goodwill, shopify("partially_refunded", current: "70.00")],
            ["7: 1 orders, 5000"]
        ),
        ("shopify", [shopify("partially_refunded", current: "120.00", refunds: item)], ["7: 1 orders, 12000"]),
        (
            "shopify",
            [shopify("paid", current: "90.00"), chargeback(2, "lost"), later(shopify("paid", current: "90.00"))],
            ["7: 0 orders, 0"]
        ),
        (
            "shopify",
            [
                paid, itemEvent, chargeback(2, "lost").replacing("100.00", with: "70.00"),
                later(shopify("partially_refunded", current: "70.00", refunds: item)),
            ], ["7: 0 orders, 0"]
        ),
        // A return is opened and then cancelled.
        ("shopify", [shopify("paid", current: "70.00"), later(paid)], ["7: 1 orders, 10000"]),
        (
            "square",
            [
                payment, square(2, "LOST"),
                payment.replacing(#"updated_at":"2025-09-01"#, with: #"updated_at":"2025-09-04"#),
            ],
            ["c: 0 orders, 0"]
        ),
        ("stripe", [charge, dispute(20, "lost"), dispute(25, "lost"), dispute(22, "won")], ["c: 0 orders, 0"]),
        (
            "magento",
            [
                #"{"entity_id":3,"order_id":1,"adjustment":0,"grand_total":60,"order_currency_code":"EUR","customer_id":7,"created_at":"2025-09-01 10:00:05"}"#,
                #"{"entity_id":1,"increment_id":"1","state":"processing","grand_total":100,"order_currency_code":"EUR","customer_id":7,"created_at":"2025-09-01 10:00:00","updated_at":"2025-09-01 10:00:00"}"#,
            ], ["7: 1 orders, 4000"]
        ),
        (
            "stripe",
            [
                stripe(
                    "charge.refunded", 0,
                    #""id":"c","captured":true,"amount":500,"amount_refunded":200,"status":"succeeded""#),
                stripe("charge.captured", 1, #""id":"c","amount":500,"amount_captured":500,"status":"succeeded""#),
            ], ["c: 1 orders, 300"]
        ),
        // An empty list does say that the refund was deleted.
        (
            "woocommerce",
            [
                wooOrder.replacing("{", with: #"{"refunds":[{"total":"-60.00"}],"#),
                wooOrder.replacing("09-02", with: "09-03").replacing("{", with: #"{"refunds":[],"#),
            ], ["7: 1 orders, 10000"]
        ),
        (
            "woocommerce",
            [
                wooOrder.replacing("{", with: #"{"refunds":[{"total":"-60.00"}],"#),
                wooOrder.replacing("09-02", with: "09-03"),
            ], ["7: 1 orders, 4000"]
        ),
        (
            "stripe",
            [
                charge.replacing(#""amount_refunded":0"#, with: #""amount_refunded":200"#)
                    .replacing("charge.succeeded", with: "charge.refunded"),
                charge.replacing(#"1757000000,"data""#, with: #"1757000001,"data""#),
            ], ["c: 1 orders, 300"]
        ),
    ]

    /// With several sources, the intake combines the records of an order before the engine sees them.
    @Test func aSalesReportKeepsRefundsAndCancellations() {
        func report(_ time: Int64, _ status: SaleReport.Status = .counts, returned: Int64? = 0) -> SaleReport {
            var report = SaleReport(role: .shop, shop: "s", id: "1", occurredAt: 0)
            (report.updatedAt, report.status, report.amount, report.returned) = (time, status, 100, returned)
            report.isImported = time == 9
            return report
        }
        func dispute(_ time: Int64, _ amount: Int64) -> SaleReport {
            var report = report(0, .unknown)
            report.changes = [.init(key: 1, time: time, refund: amount)]
            return report
        }
        func left(_ records: SaleReport...) -> Int64 {
            let last = records.dropFirst().reduce(into: records[0]) { $0.apply($1, isPurchase: false) }
            return last.status == .counts ? last.amount - last.refunded : 0
        }
        #expect(left(report(1), report(1, .gone), report(1, .gone), report(1)) == 0)
        #expect(left(report(1, .gone), report(1)) == 100)
        #expect(left(report(9), report(1, .gone), report(9)) == 0)
        #expect(left(report(9), report(1), report(2, .gone)) == 0)
        #expect(left(report(1, returned: 10), report(3, returned: nil), report(2, returned: 30)) == 70)
        #expect(left(report(3), report(2, returned: 30)) == 100)
        #expect(left(report(9), report(1, returned: 30), report(1, returned: 60)) == 40)
        #expect(left(report(1), dispute(2, 0), dispute(3, 70)) == 30)
        #expect(left(report(1), dispute(2, 70), dispute(2, 0), dispute(2, 70)) == 100)
    }

    @Test func aRejectionNamesItsRemedy() throws {
        let mapper = RecordMapper(try TestMapping.read("format: woocommerce"), owners: TestOwners())
        guard case .rejected(let rejection) = mapper.texts(PaymentNewsTests.error).outcome else {
            Issue.record("the error was not rejected")
            return
        }
        #expect(rejection.message.hasPrefix("expected an order, but WooCommerce sent an error"))
        #expect(rejection.message.contains("create the webhook again"))
    }
}
