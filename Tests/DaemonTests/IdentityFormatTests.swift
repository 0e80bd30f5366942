// Uses `rfmd replay` to test how the built-in input formats merge and erase customers, and move orders between them. A
// link is a merge that rfmd infers because an event lists additional ids for its customer, for example in `also`.
import Foundation
import TestSupport
import Testing

@Suite struct IdentityFormatTests {
    private let folder: TemporaryFolder
    private static let time = "2025-03-01T10:00:00Z"
    private static let shop = #""shop_id":1,"shop_domain":"tea.example","customer":{"id":7,"email":"al@example.org"}"#

    init() throws { folder = try TemporaryFolder() }

    private func run(_ command: [String], _ input: String, _ settings: String, _ records: [String]) throws -> Command {
        let path = try folder.write("inputs: [{ topic: t, \(input) }]\n\(settings)\n", to: "rfmd.yaml")
        return try Command.run(
            try Repository.binary(), command + ["-c", path], input: Data(records.joined(separator: "\n").utf8))
    }

    /// Returns "id orders spend" for each customer who has an order.
    private func buyers(_ input: String, _ settings: String, _ records: String..., rejected: Int = 0) throws -> [String]
    {
        let state = folder.url("state.ndjson")
        let result = try run(["replay", "--state", state.path, "-"], input, settings, records)
        try #require(
            result.errorText.contains("\"rejected\":\(rejected)") && (result.status == 0 || rejected > 0),
            "\(result.errorText)")
        return try String(contentsOf: state, encoding: .utf8).split(separator: "\n").compactMap { line -> String? in
            let row = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any] ?? [:]
            guard let orders = row["orders_total"] as? Int, orders > 0 else { return nil }
            return "\(row["customer_id"] ?? "") \(orders) \(row["spend_total"] ?? "")"
        }.sorted()
    }

    private func shopify(_ order: Int, _ customer: Int, day: Int = 1) -> String {
        #"{"id":\#(order),"customer":{"id":\#(customer)},"financial_status":"paid","current_total_price":"5","created_at":"\#(Self.time)","updated_at":"2025-03-0\#(day)T10:00:00Z"}"#
    }

    private func purchase(_ event: String, _ customer: String, _ more: String = "") -> String {
        #"{"type":"purchase","event_id":"\#(event)","customer_id":"\#(customer)","amount":"5","occurred_at":"\#(Self.time)"\#(more)}"#
    }

    @Test func aGuestWhoRegistersStaysOneCustomer() throws {
        let orders = [0, 41].map {
            #"{"id":10\#($0),"order_key":"k","status":"completed","total":"5","customer_id":\#($0),"number":"n\#($0)","billing":{"email":"Ida@example.org"},"date_created_gmt":"2025-03-01T10:00:00"}"#
        }
        #expect(try buyers("format: woocommerce", "identity:", orders[0], orders[1]) == ["41 2 10.00"])
        let own = "format: woocommerce, fields: { customer_id: /billing/none }"
        #expect(try buyers(own, "identity:", orders[0], orders[1]) == ["41 1 5.00", "ida@example.org 1 5.00"])
    }

    @Test func anOrderMovesToTheCustomerOfItsLatestUpdate() throws {
        #expect(try buyers("format: shopify", "identity:", shopify(1, 7), shopify(1, 8, day: 2)) == ["8 1 5.00"])
        let rows = [7, 8].map {
            #"{"op":"u","after":{"id":1,"customer_id":\#($0),"total":"5","status":"paid","created_at":"\#(Self.time)","updated_at":"2025-03-0\#($0)T10:00:00Z"}}"#
        }
        #expect(try buyers("format: debezium, intake: true", "identity:", rows[0], rows[1]) == ["8 1 5.00"])
    }

    @Test(arguments: [
        (#""orders_to_redact":[1]"#, true), (#""orders_to_redact":[]"#, true), (#""orders_requested":[1]"#, false),
        (#""orders_requested":[],"data_request":{"id":9}"#, false),
    ]) func onlyShopifysRedactErases(members: String, erases: Bool) throws {
        let found = try buyers("format: shopify", "erasure:", shopify(1, 7), "{\(Self.shop),\(members)}")
        #expect(found == (erases ? [] : ["7 1 5.00"]))
    }

    @Test(arguments: ["completed", "failed"]) func onlyACompletedShopifyMergeIsApplied(status: String) throws {
        let merge =
            #"{"admin_graphql_api_customer_kept_id":"gid://shopify/Customer/8","admin_graphql_api_customer_deleted_id":"gid://shopify/Customer/7","status":"\#(status)"}"#
        let found = try buyers("format: shopify", "identity:", shopify(1, 7), shopify(2, 8), merge)
        #expect(found == (status == "completed" ? ["8 2 10.00"] : ["7 1 5.00", "8 1 5.00"]))
    }

    @Test(arguments: [#""g""#, #"["g"]"#])
    func theAlsoFieldLinksIDsUnlessItIsDeclaredAsADimension(also: String) throws {
        let (guest, member) = (purchase("a", "g"), purchase("b", "c", ",\"also\":\(also)"))
        #expect(try buyers("format: native", "identity:", guest, member) == ["c 2 10.00"])
        #expect(try buyers("format: native", "identity:\ndimensions: [also]", guest, member).count == 2)
    }

    @Test func aSegmentAliasCallLinksTwoIDs() throws {
        let order =
            #"{"event":"Order Completed","messageId":"m","anonymousId":"g","properties":{"total":5},"timestamp":"\#(Self.time)"}"#
        let alias = #"{"type":"alias","userId":"c","previousId":"g","timestamp":"\#(Self.time)"}"#
        #expect(try buyers("format: segment", "identity:", order, alias) == ["c 1 5.00"])
    }

    @Test(arguments: ["", "identity:", "erasure:"])
    func inputOverridesWorkTheSameWithIdentityOrErasure(settings: String) throws {
        let lines = ["a", "b"].map { purchase($0, "c", #","order_id":"o","cents":250"#) }
        let input = "format: debezium, same_order: add, fields: { amount: { at: /after/cents, unit: minor } }"
        let rows = lines.map { #"{"op":"c","after":\#($0)}"# }
        #expect(try buyers(input, settings, rows[0], rows[1]) == ["c 1 5.00"])
    }

    @Test(arguments: ["format: native", "format: cloudevents", "intake: true", "kind: { click: [erase] }"])
    func anEraseRequestIsNeverSkipped(input: String) throws {
        let request = #"{"type":"erase","customer_id":"c","also":"g"}"#
        let result = try run(["replay", "-"], input, "", [request])
        #expect(result.errorText.contains("erasure_off") != input.contains("click"), "\(result.errorText)")
    }

    @Test(arguments: ["format: cloudevents", "format: cloudevents, intake: true"])
    func onlyACloudEventAboutTheCustomerAsksForAnErasure(input: String) throws {
        for (type, isRequest) in [("com.shop.wishlist.erase", false), ("com.shop.customer.erase.v1", true)] {
            let result = try run(["replay", "-"], input, "", [#"{"type":"\#(type)","subject":"c"}"#])
            #expect(result.errorText.contains("erasure_off") == isRequest, "\(result.errorText)")
        }
    }

    @Test func additionalIDsGetThePrefixOfTheCustomerID() throws {
        let input = "intake: true, fields: { customer_id: { at: /customer_id, prefix: de- } }"
        let order =
            #"{"type":"purchase","event_id":"e","customer_id":"old","amount":"5","occurred_at":"2025-01-01T00:00:00Z"}"#
        let merge = #"{"type":"merge","customer_id":"old","into":"c7"}"#
        #expect(try buyers(input, "identity: {}", order, merge) == ["de-c7 1 5.00"])
    }

    private func update(_ customer: String, placed: String = "2025-01-01", updated: String?) -> String {
        #"{"type":"order","event_id":"e","order_id":"o","customer_id":"\#(customer)","amount":"5","status":"counts","#
            + (updated.map { #""updated_at":"\#($0)T00:00:00Z","# } ?? "") + #""occurred_at":"\#(placed)T00:00:00Z"}"#
    }

    @Test(arguments: [("2150-01-01", "2025-01-02"), ("2025-01-01", "2150-01-02")])
    func aRejectedUpdateMovesNoOrder(placed: String, updated: String) throws {
        let (first, wrong) = (update("a", updated: "2025-01-01"), update("b", placed: placed, updated: updated))
        let last = update("b", updated: "2025-01-03")
        #expect(try buyers("format: native", "identity: {}", first, wrong, last, rejected: 1) == ["b 1 5.00"])
    }

    @Test func anUpdateOlderThanAnUndatedOneMovesNoOrder() throws {
        let (undated, older) = (update("a", updated: nil), update("b", updated: "2025-01-02"))
        #expect(
            try buyers("format: native", "identity: {}", purchase("p", "c"), undated, older) == [
                "a 1 5.00", "c 1 5.00",
            ])
    }

    @Test func anUpdateOlderThanTheCancellationCountsForNobody() throws {
        let cancelled = shopify(1, 7, day: 3).replacing("paid", with: "voided")
        #expect(try buyers("format: shopify", "identity:", cancelled, shopify(1, 8, day: 2)) == [])
        #expect(try buyers("format: shopify", "identity:", cancelled, shopify(1, 7), shopify(1, 8, day: 2)) == [])
        #expect(try buyers("format: shopify", "identity:", cancelled, shopify(1, 8, day: 4)) == ["8 1 5.00"])
    }

    @Test func validateShowsRequests() throws {
        let records = [
            #"{"type":"erase","customer_id":"c","also":"g"}"#, #"{"type":"merge","customer_id":"a","into":"b"}"#,
        ]
        let result = try run(["validate", "--sample", "-"], "format: native", "identity:\nerasure:", records)
        let words = result.outputText.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        for part in ["also g", "into b", "1 erase", "1 merge"] { #expect(words.contains(part), "\(words)") }
    }
}
