// Tests that `rfmd validate` suggests a setting when its sample shows a known pattern, such as deleted or free orders,
// and that the suggestion disappears once the setting is applied.
import Foundation
import TestSupport
import Testing

@Suite struct ShopPatternsTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func validate(_ input: String, _ records: [String]) throws -> String {
        let text = "kafka: { bootstrap: b }\ninputs: [{ topic: t, \(input) }]\n"
        let result = try Command.run(
            try Repository.binary(), ["validate", try folder.write(text, to: "rfmd.yaml"), "--sample", "-"],
            input: Data(records.joined(separator: "\n").utf8))
        #expect(result.status == 0, "\(result.errorText)")
        return result.outputText
    }

    private static func row(_ id: Int, customer: Int = 7, amount: Int = 5, _ more: String = "") -> String {
        #"{"op":"c","after":{"type":"purchase","event_id":"e\#(id)","order_id":\#(id),"customer_id":\#(customer),"amount":\#(amount),"occurred_at":"2025-01-01T10:00:00Z"\#(more)}}"#
    }

    private static let patterns: [(section: String, record: String)] = [
        ("deleted-orders", row(2, #","is_deleted":true"#)), ("sub-orders", row(2, #","parent_id":1"#)),
        ("free-orders", row(2, amount: 0)), ("late-payments", row(2, #","paid_at":"2025-03-01T10:00:00Z""#)),
        ("several-ids-for-one-customer", row(2, customer: 8, #","email":"Ann@example.com""#)),
    ]

    #if SLOW_TESTS
    @Test(arguments: patterns) func applyingTheSuggestedLineRemovesTheAdvice(section: String, record: String) throws {
        let records = [ShopPatternsTests.row(1, #","email":"ann@example.com""#), record]
        let output = try validate("format: debezium", records)
        #expect(output.components(separatedBy: "docs/orders/mapping.md#").count == 2, "\(output)")
        #expect(output.contains("docs/orders/mapping.md#\(section)"))
        let heading = "### " + section.replacing("-", with: "[- ]")
        #expect(try Repository.text("docs/orders/mapping.md").lowercased().contains(Regex(heading)))
        let line = try #require(output.split(separator: "\n").last).trimmingCharacters(in: .whitespaces)
        let isField = output.replacing("\n", with: " ").contains("input's fields")
        let corrected = try validate("format: debezium, \(isField ? "fields: { \(line) }" : line)", records)
        #expect(!corrected.contains("docs/orders/mapping.md#"), "\(corrected)")
    }
    #endif

    @Test(arguments: ["format: debezium", "format: debezium, intake: true"])
    func aSkippedDeletionIsPointedOut(input: String) throws {
        let records = [ShopPatternsTests.row(1), #"{"op":"d","before":{"order_id":1},"after":null}"#]
        #expect(try validate(input, records).contains("docs/orders/mapping.md#deleted-orders"))
    }

    @Test(arguments: [("debezium", "unit: any, zone: input }"), ("jdbc", "unit: any }")])
    func paymentTimeIsParsedLikeOtherTimestamps(format: String, options: String) throws {
        let row =
            #"{"id":1,"customer_id":7,"total":5,"created_at":"2025-01-01T10:00:00Z","paid_at":"2025-03-01T10:00:00Z"}"#
        #expect(try validate("format: \(format), zone: Asia/Shanghai", [row]).contains("at: /paid_at, \(options)"))
    }

    @Test func anOrdinarySampleGetsNoSuchAdvice() throws {
        let records = [
            ShopPatternsTests.row(1, #","email":"none@shop.de","paid_at":"2025-01-04T10:00:00Z","parent_id":0"#),
            ShopPatternsTests.row(2, customer: 8, #","email":"none@shop.de","deleted_at":null"#),
        ]
        #expect(try !validate("format: debezium", records).contains("docs/orders/mapping.md#"))
    }
}
