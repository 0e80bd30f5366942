// Runs `rfmd init` on the topics in the OwnTopics folder, with and without a terminal, and compares every customer.
import Foundation
import Model
import TestSupport
import Testing

@testable import Setup

#if SLOW_TESTS
@Suite struct OwnTopicTests {
    private static let folder = "Tests/IntakeTests/OwnTopics"

    private static var names: [String] {
        get throws {
            try Repository.files(folder, suffixes: ["expect.json"]).map {
                String($0.split(separator: "/").dropLast().last ?? "")
            }
        }
    }

    @Test(arguments: try names) func aTopicIsReadRightlyOrWithAWarning(name: String) throws {
        let expected = try TopicCase.object(Repository.text("\(Self.folder)/\(name)/expect.json"))
        let options = try #require(expected["options"] as? [String: String])
        let (currency, zone) = (try #require(options["currency"]), try #require(options["zone"]))
        let unit = pow(10, try #require(Currencies.exponent(currency)))
        let buyers = try #require(expected["customers"] as? [String: [String: Any]]).mapValues { customer in
            let spend = (customer["spend"] as? [String: String] ?? [:]).values.compactMap {
                Foundation.Decimal(string: $0)
            }
            return [
                Int64(customer["orders"] as? Int ?? 0), NSDecimalNumber(decimal: spend.reduce(0, +) * unit).int64Value,
            ]
        }
        let records = try Repository.text("\(Self.folder)/\(name)/records.ndjson").split(separator: "\n").map(
            TopicCase.record)
        var draft = try InitialDraft(TopicSample(records), currency: currency, zone: zone)
        let answers = expected["answers"] as? [String]
        if (try? draft.replay().buyers) != buyers {
            #expect(draft.warnings.contains("warning:"), "wrong without a warning:\n\(draft.draft.text)")
            #expect(answers != nil || expected["unsupported"] != nil, "wrong without a terminal:\n\(draft.draft.text)")
        }
        guard expected["unsupported"] == nil else { return }
        try draft.answer(answers)
        #expect(try draft.replay().buyers == buyers, "\(draft.screen)\n\(draft.draft.text)")
        if expected["source"] == nil { #expect(draft.answerCount <= 3, "\(draft.screen)") }
    }

    @Test(arguments: ["C", ""]) func refundsWithNumbersOfTheirOwnGetAWarning(prefix: String) throws {
        func record(_ number: String, _ customer: Int, _ amount: String) -> Substring {
            let value = """
                {"invoice_no":"\(number)","customer_id":\(customer),"amount":\(amount),\
                "invoice_date":"2025-04-01T10:10:00Z"}
                """
            return #"{"key":null,"headers":{},"timestamp":1743502200000,"value":\#(value)}"#[...]
        }
        let lines =
            (1...8).map { record("410\($0)", $0, "48.90") } + (1...3).map { record("\(prefix)410\($0)", $0, "-8.90") }
        let draft = try InitialDraft(TopicSample(lines.map(TopicCase.record)), currency: "EUR", zone: "UTC")
        #expect(draft.warnings.contains("No refund has the number") == !prefix.isEmpty, "\(draft.warnings)")
    }
}
#endif
