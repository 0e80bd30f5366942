// Checks that a state saved by `rfmd replay` can be queried without Kafka, and that the results match its NDJSON dump.
import Foundation
import TestSupport
import Testing

@Suite struct SavedStateTests {
    private let folder: TemporaryFolder
    private static let configuration = Repository.root.appending(path: "docs/examples/first-run.yaml").path()
    private static let events = Repository.root.appending(path: "docs/examples/events.ndjson").path()

    init() throws { folder = try TemporaryFolder() }

    private func saveState(_ name: String) throws -> String {
        let path = folder.url(name).path
        let run = try Command.run(
            try Repository.binary(),
            [
                "replay", "--config", SavedStateTests.configuration, "--until", "2026-03-01T00:00:00Z", "--state", path,
                SavedStateTests.events,
            ])
        try #require(run.status == 0, "\(run.errorText)")
        return path
    }

    private func rfmd(_ arguments: String...) throws -> Command { try Command.run(try Repository.binary(), arguments) }

    #if SLOW_TESTS
    @Test func snapshotQueriesMatchTheNDJSONDump() throws {
        let (state, text) = (try saveState("all.snapshot"), try saveState("all.ndjson"))
        let lines = try String(contentsOfFile: text, encoding: .utf8)
        #expect(lines.split(separator: "\n").count == 2)
        // The query output also contains scores, which the query computes for itself because the state has no fitted
        // model.
        let queried = try rfmd("query", "--state", state, "--json", "--sort", "customer_id").outputText
        #expect(queried != lines && queried.replacing(/,"scores":\{[^}]*\}/, with: "") == lines)
        let risky = try rfmd("query", "--state", state, "--csv", "churn_risk > 0.5")
        #expect(risky.status == 0 && risky.errorText.contains("the model needs 100 customers"), "\(risky)")
        #expect(try rfmd("query", "--state", state, "--count", "orders(45d) >= 1").outputText == "1\n")
        let explanation = try rfmd("explain", "--state", state, "ann")
        #expect(explanation.status == 0 && explanation.outputText.hasPrefix("ann: "), "\(explanation)")
        let whatIf = try rfmd("whatif", "--state", state, SavedStateTests.configuration)
        let expected = """
            these rules need a fit, and none is in force: 'rfmd fit' shows which customers a fit would move
            0 of 1 customer would move, and 0 events would be sent

            """
        #expect(whatIf.outputText == expected, "\(whatIf)")
        // The commands leave no other files behind.
        #expect(
            try FileManager.default.contentsOfDirectory(atPath: folder.url.path).sorted() == [
                "all.ndjson", "all.snapshot",
            ])
    }
    #endif

    @Test func aListIsDeliveredFromAStateFile() throws {
        let configuration = try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1" }
            inputs: [{ topic: t }]
            cockpit: { socket: \(folder.url("socket").path), lists: [{ name: all, folder: \(folder.url.path) }] }
            """, to: "rfmd.yaml")
        let state = try saveState("all.snapshot")
        let run = try rfmd("query", "--config", configuration, "--list", "all", "--deliver", "--state", state)
        #expect(run.status == 0 && run.outputText.hasPrefix("2 customers: "), "\(run.errorText)")
    }

    #if SLOW_TESTS
    @Test func longListIsSortedAndLimited() throws {
        let events = (1...100_002).map {
            #"{"type":"purchase","event_id":"e","customer_id":"c\#($0)","amount":\#($0),"occurred_at":"2026-01-01T00:00:00Z"}"#
        }
        let (file, state) = (
            try folder.write(events.joined(separator: "\n"), to: "many"), folder.url("many.snapshot").path
        )
        try #require(try rfmd("replay", "--config", SavedStateTests.configuration, "--state", state, file).status == 0)
        let topSpenders = try rfmd("query", "--state", state, "--csv", "--sort", "-spend_total", "--limit", "10002")
        let ids = topSpenders.outputText.split(whereSeparator: \.isNewline).dropFirst().map { $0.prefix { $0 != "," } }
        #expect(ids.count == 10_002 && ids.first == "c100002" && ids.last == "c90001")
        #expect(
            try rfmd("query", "--state", state, "--csv", "--limit", "100001").errorText.contains(
                "the maximum is 100000"))
        #expect(try rfmd("query", "--state", state, "--csv").output.count { $0 == 0x0A } == 100_003)
    }
    #endif

    /// `rfmd whatif` refuses a change of currency, because a reload of the daemon would reject it too.
    @Test func anotherCurrencyIsRefused() throws {
        let state = try saveState("all.snapshot")
        let text = try String(contentsOfFile: SavedStateTests.configuration, encoding: .utf8)
        let other = try folder.write(
            text.replacing("currency: USD, rates: { EUR: \"1.08\" }", with: "currency: EUR"), to: "other.yaml")
        let whatIf = try rfmd("whatif", "--state", state, other)
        #expect(whatIf.status != 0 && whatIf.errorText.contains("money.currency cannot change"), "\(whatIf)")
    }

    @Test func anEventFileIsReplayedAndQueried() throws {
        let (configuration, events) = (SavedStateTests.configuration, SavedStateTests.events)
        let state = folder.url("end.snapshot").path
        try #require(try rfmd("replay", "-c", configuration, "--state", state, events).status == 0)
        let saved = try rfmd("query", "--state", state, "--json", "--sort", "customer_id")
        let direct = try rfmd("query", "-c", configuration, "--state", events, "--json", "--sort", "customer_id")
        #expect(direct.status == 0 && !direct.output.isEmpty && direct.outputText == saved.outputText, "\(direct)")
        #expect(direct.errorText.contains("Left out: 1 rejected record."), "\(direct)")
    }

    @Test func ordersOnOneDayGiveNoPurchaseInterval() throws {
        let lines = [9, 10].map {
            #"{"type":"purchase","event_id":"e\#($0)","order_id":"o\#($0)","customer_id":"ann","amount":"5.00","#
                + #""currency":"USD","occurred_at":"2026-01-01T\#($0 + 1):00:00Z"}"#
        }
        let events = try folder.write(lines.joined(separator: "\n"), to: "day.ndjson")
        let run = try rfmd("explain", "-c", SavedStateTests.configuration, "--state", events, "ann")
        #expect(run.outputText.contains("\nall orders were placed on one day\n"), "\(run)")
    }

    @Test func commandsWithoutKafkaPointToFiles() throws {
        let configuration = try folder.write("preset: adaptive\n", to: "files.yaml")
        for run in [
            try rfmd("query", "recency > 1", SavedStateTests.events),
            try rfmd("explain", "ann", SavedStateTests.events),
            try rfmd("query", "-c", configuration, "recency > 1"),
        ] {
            #expect(run.status != 0 && run.errorText.contains("add --state FILE"), "\(run)")
        }
        let validation = try rfmd("validate", configuration)
        #expect(
            validation.status != 0 && validation.errorText.contains("is sufficient for the commands that work on files")
        )
    }

    @Test func invalidStateFileIsReported() throws {
        let text = try rfmd("query", "--state", try saveState("all.ndjson"))
        #expect(
            text.status == 1
                && text.errorText.contains("give 'rfmd replay --state' a file name that ends with .snapshot"))
        #expect(try rfmd("query", "--state", folder.url("none").path).errorText.contains("there is no such file"))
        let state = try saveState("cut.snapshot")
        let bytes = try Data(contentsOf: URL(filePath: state))
        try bytes.dropLast(9).write(to: URL(filePath: state))
        let truncated = try rfmd("query", "--state", state)
        #expect(truncated.status == 1 && truncated.errorText.contains("cut.snapshot"), "\(truncated)")
    }
}
