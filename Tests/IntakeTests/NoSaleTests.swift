// Tests that the built-in formats count each sale once, for the customer who paid, and count nothing else.
import Testing

@Suite struct NoSaleTests {
    /// Runs the records through the mapping and the engine. Returns the reason for each rejected record, followed by
    /// each customer's id, order count and total spend in cents.
    private func customers(_ input: String, _ records: String...) throws -> [String] {
        try EngineTopicTests.customers(TopicCase(input: "format: \(input)", records.joined(separator: "\n")))
    }

    // MARK: WooCommerce

    private func wooOrder(_ id: Int, _ more: String) -> String {
        #"{"id":\#(id),"order_key":"k","status":"completed","total":"10.00","currency":"EUR","date_created_gmt":"2025-09-01T10:00:00",\#(more)}"#
    }

    @Test func anonymisedOrderKeepsItsKnownCustomerOrIsSkipped() throws {
        let anonymised = #""customer_id":0,"billing":{"email":"Deleted@site.invalid"}"#
        let found = try customers(
            "woocommerce", wooOrder(1, #""customer_id":7"#), wooOrder(1, anonymised), wooOrder(2, anonymised))
        #expect(found == ["7: 1 orders, 1000"])
    }

    @Test func placeholderAddressFallsBackToTheNextAlternative() throws {
        let input = "native\nfields: { customer_id: [{ join: [/shop, /mail] }, { at: /mail, prefix: de- }, /phone] }"
        let purchase =
            #"{"type":"purchase","shop":"de","mail":"none@shop.de","phone":"555","amount":1,"occurred_at":"2025-09-01T10:00:00Z"}"#
        #expect(try customers(input, purchase) == ["555: 1 orders, 100"])
    }

    @Test func subOrdersDoNotCountButInstalmentsDo() throws {
        let found = try customers(
            "woocommerce", wooOrder(1, #""customer_id":7,"parent_id":0"#),
            wooOrder(2, #""customer_id":7,"parent_id":1,"created_via":"dokan""#),
            wooOrder(3, #""customer_id":7,"parent_id":"1""#),
            wooOrder(4, #""customer_id":7,"parent_id":1,"created_via":"wc_deposits""#),
            wooOrder(5, #""customer_id":7,"parent_id":1,"created_via":"yith_wcdp_balance_order""#))
        #expect(found == ["7: 3 orders, 3000"])
    }

    // MARK: Database tables

    private static let tableFormats = [
        "jdbc", "debezium\nintake: true", "debezium-mongodb",
        "jdbc\nfields: { status: { value: counts } }",
    ]

    private func row(_ more: String) -> String {
        #"{"id":1,"customer_id":7,"total":"10.00","currency":"EUR","created_at":"2025-09-01T10:00:00Z",\#(more)}"#
    }

    #if SLOW_TESTS
    @Test(arguments: tableFormats) func softDeletedRowStopsCountingUntilItIsRestored(format: String) throws {
        let live = row(#""note":1"#)
        let marks = [
            #""deleted_at":"2025-09-02T10:00:00Z""#, #""DELETED_AT":"2025-09-02 10:00:00""#,
            #""deletedAt":{"$date":1756807200000}"#, #""deleted_on":19900"#, #""delete_time":1756807200"#,
            #""discarded_at":1756807200000000"#, #""deleted":true"#, #""deleted":1,"__deleted":"false""#,
            #""isDeleted":"Y""#, #""is_deleted":"AQ==""#, #""del_flag":"2""#,
            #""deleted_at":"2025-10-09 22:00:00""#,
        ]
        for mark in marks {
            #expect(try customers(format, live, row(mark)) == ["7: 0 orders, 0"], "\(mark)")
        }
        #expect(try customers(format, live, row(marks[0]), live) == ["7: 1 orders, 1000"])
    }

    @Test(arguments: tableFormats) func rowWithAnUnsetDeletionMarkerStillCounts(format: String) throws {
        let marks = [
            #""deleted_at":null"#, #""deleted_at":0"#, #""deleted_at":"0000-00-00 00:00:00""#,
            #""deleted_at":"1970-01-01T08:00:00Z""#, #""deleted_at":"2099-12-31""#, #""deleted_at":253402300799000"#,
            #""deleted":false"#, #""is_deleted":"N""#, #""is_deleted":"AA==""#, #""delete_status":"normal""#,
            #""delete_at":"2025-10-12T00:00:00Z""#,
        ]
        for mark in marks { #expect(try customers(format, row(mark)) == ["7: 1 orders, 1000"], "\(mark)") }
    }
    #endif

    @Test func softDeletedEventRowsRemoveAPurchaseAndAddNothing() throws {
        let format = "debezium\nintake: true"
        let (purchase, mark) = (row(#""type":"purchase""#), #""deleted_at":"2025-09-02T10:00:00Z""#)
        #expect(try customers(format, purchase, row(#""type":"purchase",\#(mark)"#)) == ["7: 0 orders, 0"])
        #expect(try customers(format, purchase, row(#""type":"refund",\#(mark)"#)) == ["7: 1 orders, 1000"])
        #expect(try customers(format, row(#""status":"paid""#), row(#""status":"deleted""#)) == ["7: 0 orders, 0"])
    }

    @Test func anEmptyBasketKeepsItsCustomerWhenItIsPaid() throws {
        let format = "jdbc\nfree_orders: skip"
        let (empty, paid) = (row(#""state":"cart","grand_total":0"#), row(#""status":"paid""#))
        let refund = #"{"id":1,"order_type":"refund","amount":"4.00","refunded_at":"2025-09-02T10:00:00Z"}"#
        #expect(try customers(format, empty, paid, refund) == ["7: 1 orders, 600"])
    }

    @Test(arguments: ["jdbc", "debezium\nintake: true"])
    func softDeletedRowMattersOnlyIfItMayHaveCounted(format: String) throws {
        let (live, basket) = (row(#""status":"paid""#), row(#""state":"cart","deleted":true"#))
        let erased = #"{"id":1,"customer_id":null,"deleted":true}"#
        #expect(try customers(format, basket).isEmpty)
        #expect(try customers(format, erased).isEmpty)
        #expect(try customers(format, live, basket) == ["7: 0 orders, 0"])
        #expect(try customers(format, live, erased) == ["7: 0 orders, 0"])
    }

    // MARK: Gift cards

    private func shopifyOrder(_ id: Int, _ total: Int, day: Int = 1, _ more: String) -> String {
        #"{"id":\#(id),"customer":{"id":7},"currency":"EUR","financial_status":"paid","current_total_price":"\#(total).00","created_at":"2025-09-01T10:00:00Z","updated_at":"2025-09-0\#(day)T10:00:00Z",\#(more)}"#
    }

    #if SLOW_TESTS
    @Test func shopifyCountsAGiftCardWhenItIsSpent() throws {
        let cards = #"{"gift_card":true,"price":"25.00","quantity":2}"#
        let shirt = #"{"gift_card":false,"price":"30.00","quantity":1}"#
        let partlyByCard = shopifyOrder(2, 70, #""payment_gateway_names":["gift_card","shopify_payments"]"#)
        let onlyCards = shopifyOrder(1, 50, #""line_items":[\#(cards)]"#)
        let mixed = shopifyOrder(1, 80, #""line_items":[\#(cards),\#(shirt)]"#)
        #expect(try customers("shopify", onlyCards, partlyByCard) == ["7: 1 orders, 7000"])
        #expect(try customers("shopify", mixed, partlyByCard) == ["7: 2 orders, 10000"])
        #expect(try customers("shopify\nfields: { excluded: { value: 0 } }", mixed) == ["7: 1 orders, 8000"])

        let refund =
            #"{"id":9,"order_id":1,"created_at":"2025-09-02T10:00:00Z","transactions":[{"kind":"refund","status":"success","amount":"50.00","currency":"EUR"}]}"#
        let refundedCards = #"{"gift_card":true,"price":"25.00","quantity":2,"current_quantity":0}"#
        let afterRefund = shopifyOrder(1, 30, day: 2, #""line_items":[\#(refundedCards),\#(shirt)]"#)
        #expect(try customers("shopify", mixed, refund, afterRefund) == ["7: 1 orders, 3000"])

        let node = #"{"isGiftCard":true,"originalTotalSet":{"shopMoney":{"amount":"50.0"}}}"#
        for items in [#"{"nodes":[\#(node)]}"#, #"{"edges":[{"node":\#(node)}]}"#] {
            #expect(try customers("shopify", shopifyOrder(1, 80, #""lineItems":\#(items)"#)) == ["7: 1 orders, 3000"])
        }
    }

    @Test func shopifyExcludesOnlyTheUnrefundedPriceOfGiftCards() throws {
        let cards = #""gift_card":true,"price":"50.00","quantity":2,"discount_allocations":[{"amount":"20.00"}]"#
        let refunds =
            #""refunds":[{"refund_line_items":[{"subtotal":40,"line_item":{"gift_card":true}},{"subtotal":5,"line_item":{"gift_card":false}}]}]"#
        let node =
            #""isGiftCard":true,"originalTotalSet":{"shopMoney":{"amount":"100.0"}},"discountAllocations":[{"allocatedAmountSet":{"shopMoney":{"amount":"20.0"}}}]"#
        let refundedNode = #"{"subtotalSet":{"shopMoney":{"amount":"40.0"}},"lineItem":{"isGiftCard":true}}"#
        let orders: [(total: Int, items: String)] = [
            (95, #""line_items":[{\#(cards)}]"#), (55, #""line_items":[{\#(cards)}],\#(refunds)"#),
            (55, #""line_items":[{\#(cards),"current_quantity":1}],\#(refunds)"#),
            (95, #""line_items":[{\#(cards)},{\#(cards),"current_quantity":0}]"#),
            (95, #""lineItems":{"nodes":[{\#(node)}]}"#),
            (15, #""lineItems":{"edges":[{"node":{\#(node),"currentQuantity":0}}]}"#),
            (55, #""lineItems":{"nodes":[{\#(node)}]},"refunds":[{"refundLineItems":{"nodes":[\#(refundedNode)]}}]"#),
        ]
        for (total, items) in orders {
            #expect(try customers("shopify", shopifyOrder(1, total, items)) == ["7: 1 orders, 1500"], "\(items)")
        }
    }
    #endif

    @Test func squareCountsAGiftCardWhenItIsBought() throws {
        func payment(_ brand: String) -> String {
            #"{"type":"payment.updated","data":{"object":{"payment":{"id":"\#(brand)","customer_id":"c","status":"COMPLETED","card_details":{"card":{"card_brand":"\#(brand)"}},"total_money":{"amount":500,"currency":"EUR"},"created_at":"2025-09-01T10:00:00Z"}}}}"#
        }
        #expect(try customers("square", payment("VISA"), payment("SQUARE_GIFT_CARD")) == ["c: 1 orders, 500"])
    }

    // MARK: Adyen

    private func adyen(_ code: String, _ reference: String, of payment: String? = nil, method: String = "mc") -> String
    {
        let original = payment.map { #","originalReference":"\#($0)""# } ?? ""
        return
            #"{"notificationItems":[{"NotificationRequestItem":{"eventCode":"\#(code)","pspReference":"\#(reference)"\#(original),"paymentMethod":"\#(method)","additionalData":{"shopperReference":"c"},"amount":{"value":500,"currency":"EUR"},"eventDate":"2025-09-01T10:00:00Z"}}]}"#
    }

    @Test(arguments: ["adyen", "adyen-captures"]) func adyenHandlesGiftCardsVoidedRefundsAndChargebacks(format: String)
        throws
    {
        let paid = [adyen("AUTHORISATION", "P"), adyen("CAPTURE", "C1", of: "P"), adyen("CAPTURE", "C1", of: "P")]
            .joined(separator: "\n")
        let (kept, lost) = (["c: 1 orders, 500"], ["c: 0 orders, 0"])
        let byCard = [
            adyen("AUTHORISATION", "G", method: "givex"), adyen("CAPTURE", "C2", of: "G", method: "givex"),
            adyen("REFUND", "R2", of: "G", method: "givex"),
        ].joined(separator: "\n")
        #expect(try customers(format, paid, byCard) == kept)
        let refund = adyen("REFUND", "R", of: "P")
        #expect(try customers(format, paid, refund, adyen("VOID_PENDING_REFUND", "V", of: "P")) == kept)
        let defended = adyen("CHARGEBACK", "D", of: "P") + "\n" + adyen("CHARGEBACK_REVERSED", "P")
        #expect(try customers(format, paid, defended) == kept)
        #expect(try customers(format, paid, defended, adyen("SECOND_CHARGEBACK", "P")) == lost)
    }

    // MARK: WeChat Shop and Sensors

    @Test func weChatGiftCountsForItsGiver() throws {
        func order(_ status: Int) -> String {
            #"{"order":{"order_id":"1","status":\#(status),"create_time":1757000000,"openid":"friend","present_giver_openid":"giver","order_detail":{"price_info":{"order_price":900}}}}"#
        }
        let refund =
            #"{"after_sale_order":{"after_sale_order_id":"2","order_id":"1","status":"MERCHANT_REFUND_SUCCESS","openid":"friend","present_giver_openid":"giver","refund_info":{"amount":200},"update_time":1757000900}}"#
        #expect(try customers("wechat-shop", order(20), refund) == ["giver: 1 orders, 700"])
        #expect(try customers("wechat-shop", order(20), order(190)) == ["giver: 0 orders, 0"])
    }

    @Test(arguments: ["$PlanMsgSendDone", "$PlanMsgArrived", "$PlanAudienceEnter", "$JourneyComponentEnter"])
    func sensorsCampaignEventIsNotAClick(event: String) throws {
        let record = #"{"type":"track","event":"\#(event)","distinct_id":"u","time":1756720800000}"#
        #expect(try customers("sensors", record).isEmpty)
    }
}
