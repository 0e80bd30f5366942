// Checks that the documented input fields and the default rules match the code.
import Codec
import Foundation
import Rules
import TestSupport
import Testing

@testable import Config

@Suite struct InputsDocumentationTests {
    /// Returns the text between `heading` and the next heading.
    private static func section(_ heading: String, of text: String) throws -> String {
        let start = try #require(text.range(of: "\n\(heading)\n"), "\(heading) is missing")
        let rest = text[start.upperBound...]
        return String(rest[..<(rest.range(of: "\n##")?.lowerBound ?? rest.endIndex)])
    }

    /// Checks the table of the four event types against the decoder. A record that lacks a field must be rejected if,
    /// and only if, the table marks that field as required.
    @Test func requiredFieldsMatchTheDecoder() throws {
        let section = try InputsDocumentationTests.section(
            "## The four events", of: try Repository.text("docs/orders/inputs.md"))
        let allFields = [
            "event_id": "\"e1\"", "customer_id": "\"c1\"", "order_id": "\"o1\"", "amount": "\"1.00\"",
            "currency": "\"USD\"", "occurred_at": "\"2026-01-01T00:00:00Z\"",
            "status": "\"counts\"", "updated_at": "\"2026-01-01T00:00:00Z\"", "returned": "0",
        ]
        let decoder = RecordDecoder(.native(topic: "t"), money: MoneyRules(currency: "USD", exponent: 2))
        var checked = 0
        for line in section.split(separator: "\n") {
            guard let name = line.prefixMatch(of: /\| `(\w+)` \|/)?.1, allFields[String(name)] != nil else { continue }
            let cells = line.split(separator: "|").map { $0.trimmingPrefix(" ") }
            for (column, kind) in ["purchase", "refund", "click", "order"].enumerated() {
                let fields = allFields.filter { $0.key != name }.map { "\"\($0.key)\":\($0.value)" }.joined(
                    separator: ",")
                let record = Array("{\"type\":\"\(kind)\",\(fields)}".utf8)
                let decoded = record.withUnsafeBytes { bytes in
                    if case .event = decoder.decode(bytes) { return true } else { return false }
                }
                #expect(decoded == !cells[1 + column].hasPrefix("required"), "\(name) of a \(kind)")
                checked += 1
            }
        }
        #expect(checked == 36)
    }

    @Test func thePresetIsDocumented() throws {
        let section = try InputsDocumentationTests.section(
            "## The default preset", of: try Repository.text("docs/development/details/language.md"))
        func cell(_ rule: String?) -> String { rule.map { " `\($0.replacing("||", with: "\\|\\|"))`" } ?? "" }
        var rows: [String] = []
        for rung in Presets.fourTierLadders.flatMap(\.rungs) {
            let labels = "\(rung.labels["en"] ?? "") | \(rung.labels["zh"] ?? "")"
            rows.append("| `\(rung.name)` | \(labels) |\(cell(rung.rule)) |")
        }
        for warning in Presets.fourTierWarnings {
            let days = warning.cooldown / 86_400_000
            rows.append("| `\(warning.name)` | \(warning.severity.rawValue) | \(days)d |\(cell(warning.rule)) |")
        }
        let found = section.split(separator: "\n").filter { $0.hasPrefix("| `") }.map { String($0) }
        #expect(found == rows)
        for ladder in Presets.fourTierLadders { #expect(section.contains("\n`\(ladder.name)`:\n")) }
    }
}
