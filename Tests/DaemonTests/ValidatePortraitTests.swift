// Runs `rfmd validate` on records with portrait data: customer attributes, order dimensions and click actions. The
// records are read both directly and through the intake, which is the mapping stage.
import Foundation
import TestSupport
import Testing

@Suite struct ValidatePortraitTests {
    @Test(arguments: ["false", "true"]) func valuesAreShownWithTheirPathsAndContactsAreHidden(intake: String) throws {
        let folder = try TemporaryFolder()
        let configuration = try folder.write(
            """
            attributes: { region: text, born: date, points: number, vip: flag, email: contact }
            dimensions: [product]
            actions: [cart]
            inputs: [{ topic: t, format: segment, intake: \(intake) }]
            """, to: "rfmd.yaml")
        let common = #""messageId":"m","userId":"u","timestamp":"2025-09-01T10:00:00Z""#
        let sample = """
            {"type":"identify",\(common),"traits":{"address":{"state":"Ohio"},"birthday":null,"points":2.50,"vip":"maybe","email":"ann@example.com"}}
            {"type":"track","event":"Order Completed",\(common),"properties":{"total":5,"products":[{"sku":"A"},{"sku":"B"}]}}
            {"type":"track","event":"Product Added",\(common)}
            """
        let result = try Command.run(
            try Repository.binary(), ["validate", configuration, "--sample", "-"], input: Data(sample.utf8))
        #expect(result.status == 0, "\(result.errorText)")
        let lines = result.outputText.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
        let expected = [
            "region Ohio /traits/address/state", "born (cleared) /traits/birthday", "points 2.5 /traits/points",
            "email (hidden) /traits/email", "dropped 1 unusable value see docs/rules/portraits.md",
            "product A, B /properties/products/*/sku", "action cart /event", "1 profile",
        ]
        for line in expected { #expect(lines.contains(line), "\(result.outputText)") }
        #expect(!result.outputText.contains("ann@"))
        withExtendedLifetime(folder) {}
    }
}
