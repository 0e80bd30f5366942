// Tests the example in docs/consent.md of a refusal that outlives an erasure, which the oracle relies on.
import TestSupport
import Testing

@Suite struct ErasedRefusalTests {
    @Test(arguments: [("ann-2", "ann", false), ("ann-2", "ann-2", true), ("ann", "ann-2", false)])
    func onlyAnIDThatRefusedLiftsTheRefusalOfAllIDs(granter: String, returnsAs: String, isRefused: Bool) throws {
        let configuration = """
            inputs: [{ topic: shop }]
            time: { clock: event }
            attributes: { marketing: consent }
            identity: {}
            erasure: { within: 30d }
            tags: [{ name: refused, when: "customer.marketing == false" }]
            """
        let events = [
            ("purchase", "ann", #","order_id":"1","amount":"1""#),
            ("purchase", "ann-2", #","order_id":"2","amount":"1""#),
            ("profile", "ann", #","attributes":{"marketing":false}"#),
            ("profile", granter, #","attributes":{"marketing":true}"#),
            ("merge", "ann-2", #","into":"ann""#), ("erase", "ann", ""),
            ("purchase", returnsAs, #","order_id":"3","amount":"1""#),
        ]
        let lines = zip(1..., events).map { day, event in
            let (type, id, rest) = event
            return
                #"{"type":"\#(type)","event_id":"e\#(day)","customer_id":"\#(id)","occurred_at":"2026-01-0\#(day)T00:00:00Z"\#(rest)}"#
        }
        let folder = try TemporaryFolder()
        let file = try folder.write(lines.joined(separator: "\n"), to: "events.ndjson")
        let run = try Command.run(
            try Repository.binary(), ["replay", "-c", try folder.write(configuration, to: "rfmd.yaml"), file])
        let afterReturn = run.outputText.split(separator: "\n").filter { $0.contains(#""event_id":"e7""#) }
        try #require(!afterReturn.isEmpty, "\(run.errorText)")
        #expect(afterReturn.contains { $0.contains("rfm.tag.entered.v1") } == isRefused)
    }
}
