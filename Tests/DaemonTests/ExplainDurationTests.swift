// Tests that `rfmd explain` prints a duration near the limit of 64 bits.
import Foundation
import TestSupport
import Testing

@Test func explainPrintsAHugeDuration() throws {
    let folder = try TemporaryFolder()
    let rules = "warnings: [{ name: huge, severity: low, when: since_order * 100000000 > 1d }]"
    let events = """
        {"type":"purchase","event_id":"1","customer_id":"a","amount":"1","occurred_at":"2026-01-01T00:00:00Z"}
        {"type":"purchase","event_id":"2","customer_id":"b","amount":"1","occurred_at":"2026-07-20T00:00:00Z"}
        """
    let options = ["--config", try folder.write(rules, to: "rfmd.yaml"), "--state", folder.url("a.snapshot").path]
    let replay = try Command.run(Repository.binary(), ["replay", folder.write(events, to: "events")] + options)
    try #require(replay.status == 0, "\(replay.errorText)")
    let explain = try Command.run(Repository.binary(), ["explain", "a"] + options)
    #expect(explain.outputText.contains("actual 20000000000d"), "\(explain.outputText)\(explain.errorText)")
}
