// Tests that a session's id does not become a customer unnoticed, beginning with the manual's first mapping.
import Foundation
import TestSupport
import Testing
import Worker

@testable import Setup

@Suite struct AnonymousClickTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func example(_ language: String) throws -> String {
        let page = try Repository.text("docs/orders/mapping.md")
        return page.components(separatedBy: "```\(language)\n")[1].components(separatedBy: "```")[0]
    }

    private func rfmd(_ command: String, _ yaml: String, _ arguments: String..., input: String = "") throws -> Command {
        let path = try folder.write("kafka: { bootstrap: b }\n\(yaml)", to: "rfmd.yaml")
        let run = try Command.run(
            Repository.binary(), [command, "--config", path] + arguments, input: Data(input.utf8))
        try #require(run.status == 0, "\(run.errorText)")
        return run
    }

    private func customers(under yaml: String) throws -> [String] {
        let records = try example("json").split(separator: "\n")
        let orders = try folder.write("\(records[0])\n", to: "orders.ndjson")
        let clicks = try folder.write("\(records[1])\n\(records[2])\n", to: "clicks.ndjson")
        let state = folder.url("state.ndjson")
        _ = try rfmd(
            "replay", yaml, "--input", "shop.orders=\(orders)", "--input", "shop.clicks=\(clicks)", "--state",
            state.path)
        return try String(contentsOf: state, encoding: .utf8).matches(of: /"customer_id":"([^"]+)"/).map {
            String($0.1)
        }
    }

    @Test func theManualsExampleKeepsTheSessionAVisitor() throws {
        #expect(try customers(under: example("yaml")) == ["ann"])
        #expect(try !rfmd("validate", example("yaml")).errorText.contains("anonymous"))
    }

    /// A tracker's amounts are rounded, and its purchases give way to other sources.
    @Test func anonymousClicksDoNotMakeAShopsTopicATracker() throws {
        let yaml = try example("yaml").replacing("  - topic: shop.clicks\n    format: mapped\n    events:\n", with: "")
        let order = #"{"orderId":"1","userId":"ann","total":"9.999","placedAt":"2025-09-14T08:12:31Z"}"#
        let path = try folder.write("kafka: { bootstrap: b }\n\(yaml)", to: "rfmd.yaml")
        let run = try Command.run(Repository.binary(), ["validate", path, "--sample", "-"], input: Data(order.utf8))
        #expect(run.outputText.contains("too_many_digits"), "\(run.outputText)\(run.errorText)")
    }

    @Test func validateNamesTheKeyThatIsMissing() throws {
        let mistake = try example("yaml").replacing(" anonymous: /sessionId,", with: "")
        #expect(try customers(under: mistake).sorted() == ["ann", "s-42"])
        #expect(try rfmd("validate", mistake).errorText.contains("add 'anonymous: /sessionId'"))
    }

    @Test(arguments: [
        (#""customer_id":"7f3a","session_id":"7f3a""#, true), (#""customer_id":"sess-7f3a""#, true),
        (#""customer_id":"sess-7f3a","anonymous":true"#, false), (#""customer_id":"ann","session_id":"7f3a""#, false),
    ])
    func initAndValidateNoticeASessionInTheRecords(ids: String, isNoticed: Bool) throws {
        let click = #"{"type":"click","event_id":"e1",\#(ids),"occurred_at":"2025-01-01T00:00:00Z"}"#
        let report = try rfmd("validate", "inputs: [{ topic: t }]", "--sample", "-", input: click).outputText
        #expect(report.contains("'anonymous'") == isNoticed, "\(report)")
        var draft = ConfigurationDraft(brokers: "b", topics: ["t"], zone: "UTC")
        let sample = TopicSample(records: [CopiedRecord(value: Array(click.utf8))])
        draft.inputs[0].detection = try FormatDetection(sample, currency: "USD", zone: "UTC")
        #expect(draft.findings.joined().contains("'anonymous'") == isNoticed, "\(draft.findings)")
    }
}
