// Tests that the daemon remembers which records are one sale, and that `validate` warns where it cannot know.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct SeveralSourcesCommandTests {
    private let folder: TemporaryFolder
    private let now = Int(Date().timeIntervalSince1970) - 600

    init() throws { folder = try TemporaryFolder() }

    private func configure(_ name: String, shop: String = "woocommerce", _ more: String = "") throws -> String {
        try folder.write(
            """
            data: \(name)
            partitions: 3
            emit_from: "2000-01-01T00:00:00Z"
            money: { currency: EUR }
            identity: {}
            inputs: [{ topic: shop, format: \(shop) }, { topic: stripe, format: stripe\(more) }]
            ladders:
              - name: tier
                rungs:
                  - { name: twice, rank: 1, when: "orders_total >= 2" }
                  - { name: whole, rank: 2, when: "spend_total == 40" }
                  - { name: refunded, rank: 3, when: "spend_total == 30" }
                  - { name: other, rank: 4 }
            """, to: "\(name).yaml")
    }

    @discardableResult private func rfmd(_ config: String, _ words: String..., input: String = "") throws -> Command {
        let result = try Command.run(Repository.binary(), words + ["--config", config], input: Data(input.utf8))
        try #require(result.status == 0, "\(result.outputText)\(result.errorText)")
        return result
    }

    private func charge(refunded: Int, metadata: String = #""order_id":"2502""#) -> String {
        #"{"type":"charge.\#(refunded == 0 ? "succeeded" : "refunded")","created":\#(now + refunded / 100),"data":{"object":{"id":"ch_1","captured":true,"status":"succeeded","customer":"cus_1","amount":4000,"amount_refunded":\#(refunded),"currency":"eur","created":\#(now),"metadata":{\#(metadata)}}}}"#
            + "\n"
    }

    /// Runs the daemon until the latest tier of `customer` is `tier`, and returns all changes of tier so far.
    private func runDaemon(_ config: String, until customer: String, _ tier: String) throws -> [String] {
        func changes() -> [String] {
            let result = try? Command.run(
                Repository.binary(), ["topic", "read", "rfm.tier-changes", "--config", config])
            return (result?.outputText ?? "").split(separator: "\n").map {
                "\($0.firstMatch(of: /"customer_id":"(\w+)"/)?.1 ?? "") \($0.firstMatch(of: /"to":"(\w+)"/)?.1 ?? "")"
            }
        }
        let log = folder.url("log")
        let daemon = try BackgroundProcess(
            Repository.binary(), ["run", "--config", config], environment: [:], log: log)
        try wait(for: "the tier", context: "\(changes()) \((try? String(contentsOf: log, encoding: .utf8)) ?? "")") {
            changes().contains("\(customer) \(tier)")
        }
        daemon.signal(SIGTERM)
        #expect(try daemon.waitForExit() == 0)
        return changes().sorted()
    }

    @Test func aSaleIsOneAcrossARestartAndARestore() throws {
        let (old, new) = (try configure("old"), try configure("new"))
        try rfmd(old, "topic", "append", "stripe", input: charge(refunded: 0))
        #expect(try runDaemon(old, until: "cus_1", "whole") == ["cus_1 whole"])
        let time = Date(timeIntervalSince1970: Double(now - 5)).ISO8601Format().dropLast()
        try rfmd(
            old, "topic", "append", "shop",
            input:
                #"{"id":600195,"number":"2502","order_key":"k","status":"processing","customer_id":7,"total":"40.00","currency":"EUR","date_created_gmt":"\#(time)","date_modified_gmt":"\#(time)"}"#
                + "\n")
        #expect(try runDaemon(old, until: "7", "whole") == ["7 whole", "cus_1 whole"])
        let backup = folder.url("backup").path
        try rfmd(old, "backup", backup)
        try rfmd(new, "restore", backup, "--old-config", old, "--yes")
        try rfmd(new, "topic", "append", "stripe", input: charge(refunded: 1_000))
        #expect(try runDaemon(new, until: "7", "refunded") == ["7 refunded"])
        // Only the ledger's record of the order makes this the shop's date, and not that of the charge.
        #expect(try rfmd(new, "topic", "read", "rfm.events").outputText.contains(#""occurred_at":"\#(time).000Z""#))
    }

    @Test func validateNamesTheSettingUnlessTheRecordsProveTheOverlap() throws {
        #expect(try rfmd(configure("a", shop: "shopify"), "validate").errorText.contains("inputs[1].overlap: "))
        #expect(
            try !rfmd(configure("b", shop: "shopify", ", overlap: likely"), "validate").errorText.contains("overlap"))
        let proven = try configure("c")
        #expect(try !rfmd(proven, "validate").errorText.contains("overlap"))
        for (metadata, warns) in [("", true), (#""order_id":"2502""#, false)] {
            let sample = charge(refunded: 0, metadata: metadata)
            let output = try rfmd(proven, "validate", "--input", "stripe", "--sample", "-", input: sample).outputText
            #expect(output.contains("overlap: likely") == warns, "\(output)")
        }
    }
}
#endif
