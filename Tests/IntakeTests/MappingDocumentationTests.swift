// Checks that the example in docs/orders/mapping.md is correct, and that every format and mapping key is documented.
import Foundation
import Intake
import Settings
import TestSupport
import Testing

@Suite struct MappingDocumentationTests {
    private func blocks(_ language: String) throws -> [String] {
        let page = try Repository.text("docs/orders/mapping.md").components(separatedBy: "\n## Orders that change\n")[1]
        return page.components(separatedBy: "```\(language)\n").dropFirst().map {
            $0.components(separatedBy: "\n```")[0]
        }
    }

    @Test func exampleProducesTheDocumentedEvent() throws {
        let input = try #require(blocks("yaml").last { $0.hasPrefix("topic: ") })
        let json = try blocks("json")
        try #require(json.count == 2)
        let lines = input.split(separator: "\n").dropFirst().joined(separator: "\n")
        let mapper = RecordMapper(try TestMapping.read(lines), owners: TestOwners())
        #expect(mapper.texts(json[0]).events == [json[1]])
    }

    /// Returns the YAML blocks below a heading, up to the next heading.
    private func recipes(_ heading: String) throws -> [String] {
        let section = try Repository.text("docs/orders/mapping.md").components(separatedBy: "\n### \(heading)\n")[1]
        return section.components(separatedBy: "\n#")[0].components(separatedBy: "```yaml\n").dropFirst().map {
            $0.components(separatedBy: "\n```")[0]
        }
    }

    /// Runs the records through an input whose settings include `recipe`. Returns the reason for each rejected record,
    /// followed by each customer's id, order count and total spend in cents.
    private func customers(_ format: String, _ recipe: String, _ records: String...) throws -> [String] {
        try EngineTopicTests.customers(
            TopicCase(input: "format: \(format)\nintake: true\n\(recipe)", records.joined(separator: "\n")))
    }

    private func row(_ id: Int, _ more: String = "") -> String {
        #"{"id":\#(id),"customer_id":7,"total":"10.00","currency":"EUR","created_at":"2025-09-01T10:00:00Z"\#(more)}"#
    }

    private func wooOrder(_ id: Int, total: String = "10.00", _ more: String = "") -> String {
        #"{"id":\#(id),"order_key":"k","status":"completed","customer_id":7,"total":"\#(total)","currency":"EUR","date_created_gmt":"2025-01-01T10:00:00"\#(more)}"#
    }

    #if SLOW_TESTS
    @Test func theRecipesForDeletedOrdersRemoveThem() throws {
        let recipes = try recipes("Deleted orders")
        try #require(recipes.count == 3)
        let oneLeft = ["7: 1 orders, 1000"]
        #expect(try customers("jdbc", recipes[0], row(1), row(2), row(2, #","storniert_am":"02.09.2025""#)) == oneLeft)
        #expect(try customers("jdbc", "deleted: []", row(1, #","is_deleted":1"#)) == oneLeft)
        let webhook = "X-WC-Webhook-Topic:order.deleted\t{\"id\":2}"
        // Released configurations have this recipe with WooCommerce's header.
        let released = recipes[1].replacing("X-Shopify-Topic: orders/delete", with: "X-WC-Webhook-Topic: order.deleted")
        for recipe in [released, "trashed_orders: remove"] {
            #expect(try customers("woocommerce", recipe, wooOrder(1), wooOrder(2), webhook) == oneLeft)
        }
        let removals = [
            #"{"op":"d","before":{"id":2},"after":null}"#, row(2, #","__deleted":"true""#),
            #"{"schema":null,"payload":{"op":"d","before":{"id":2},"after":null}}"#,
            #"{"payload":{"op":"d","before":{"id":2},"after":null}}"#, #"{"id":2,"total":"0.00","__deleted":"true"}"#,
        ]
        for removal in removals {
            #expect(try customers("debezium", "", row(1), row(2), removal) == ["7: 2 orders, 2000"])
            #expect(try customers("debezium", recipes[2], row(1), row(2), removal) == oneLeft)
        }
    }
    #endif

    @Test func theRecipeForSubOrdersCountsOnlyTheParent() throws {
        let found = try customers(
            "jdbc", recipes("Sub-orders")[0], row(1), row(2, #","parent_id":0"#), row(3, #","parent_id":2"#))
        #expect(found == ["7: 2 orders, 2000"])
    }

    @Test func theRecipeForGiftCardsSubtractsTheGiftCardAmount() throws {
        let found = try customers(
            "jdbc", recipes("Gift cards")[0], row(1), row(2, #","gift_card_amount":"4.00""#),
            row(3, #","gift_card_amount":-10"#), row(4, #","gift_card_amount":"some""#))
        #expect(found == ["wrong_field", "7: 2 orders, 1600"])
    }

    @Test func theRecipeForAdyenAlsoExcludesGenericGiftCards() throws {
        let payments = ["visa", "givex", "genericgiftcard"].map {
            #"{"notificationItems":[{"NotificationRequestItem":{"eventCode":"AUTHORISATION","pspReference":"\#($0)","paymentMethod":"\#($0)","additionalData":{"shopperReference":"c"},"amount":{"value":500,"currency":"EUR"},"eventDate":"2025-09-01T10:00:00Z"}}]}"#
        }
        let found = try customers("adyen", recipes("Gift cards")[1], payments.joined(separator: "\n"))
        #expect(found == ["c: 1 orders, 500"])
    }

    @Test func theRecipeForFreeOrdersSkipsThem() throws {
        let recipe = try recipes("Free orders")[0]
        let free = wooOrder(2, total: "0.00")
        #expect(try customers("woocommerce", recipe, free, free).isEmpty)
        #expect(try customers("woocommerce", recipe, wooOrder(1), wooOrder(2), free) == ["7: 1 orders, 1000"])
        #expect(try customers("woocommerce", recipe, free, wooOrder(2)) == ["7: 1 orders, 1000"])
        let purchase =
            #"{"type":"purchase","event_id":"e","customer_id":"c","amount":0,"occurred_at":"2025-09-01T10:00:00Z"}"#
        #expect(try customers("native", recipe, purchase).isEmpty)
        #expect(try customers("native", "", purchase) == ["c: 1 orders, 0"])
    }

    @Test func theRecipeForLatePaymentsUsesThePaymentDate() throws {
        let input = "format: woocommerce\n\(try recipes("Late payments")[0])"
        let mapper = RecordMapper(try TestMapping.read(input), owners: TestOwners())
        let paid = mapper.texts(wooOrder(1, #","date_paid_gmt":"2025-05-06T07:00:00""#)).events
        #expect(paid.first?.contains(#""occurred_at":"2025-05-06T07:00:00.000Z""#) == true)
        let unpaid = mapper.texts(wooOrder(2, #","date_paid_gmt":null"#)).events
        #expect(unpaid.first?.contains(#""occurred_at":"2025-01-01T10:00:00.000Z""#) == true)
    }

    @Test func theRecipeForSeveralIDsJoinsThemByAddress() throws {
        func charge(_ id: Int, _ address: String) -> String {
            #"{"type":"charge.succeeded","created":1757000000,"data":{"object":{"id":"ch_\#(id)","customer":"cus_\#(id)","billing_details":{"email":"\#(address)"},"captured":true,"amount":500,"currency":"eur","status":"succeeded","created":1757000000}}}"#
        }
        let found = try customers(
            "stripe", recipes("Several ids for one customer")[0], charge(1, "Ann@example.com"),
            charge(2, "ann@example.com"), charge(3, "noemail@example.com"))
        #expect(found == ["ann@example.com: 2 orders, 1000", "cus_3: 1 orders, 500"])
    }

    @Test func everyFormatHasADescription() {
        #expect(BuiltInFormats.names.count >= 11)
        for name in BuiltInFormats.names {
            #expect(BuiltInFormats.summary(name).count > 20 && BuiltInFormats.file(name)?.first == 0x23, "\(name)")
        }
    }

    /// Every key that a mapping may contain must appear in docs/orders/mapping.md or in its details page.
    @Test func everyMappingKeyIsDocumented() throws {
        let details = try Repository.text("docs/development/details/mapping.md")
        let text = try Repository.text("docs/orders/mapping.md") + details
        let reader = try Repository.text("Sources/Config/Settings/Loader/MappingReader.swift")
        let keys = Set(
            reader.matches(
                of:
                    /(?:section|kind|inner)\.(?:node|text|nonEmpty|checked|integer|flag|choice|section|items|required)\("(\w+)"/
            ).map {
                String($0.1)
            })
        #expect(keys.count > 15)
        for key in keys {
            #expect(text.contains(try Regex("[`{ ]\(key)[`:]")), "docs/orders/mapping.md does not mention '\(key)'")
        }
    }
}
