// Tests which ids a refusal reaches after an erasure or a merge. The oracle relies on the example in
// docs/people/consent.md.
import TestSupport
import Testing

@Suite struct RefusalReachTests {
    private typealias Event = (type: String, customer: String, fields: String)

    /// Replays one event a day, with the ids e1, e2 and so on. Returns the output, in which a tag marks who refuses.
    private func replay(_ events: [Event], settings: String = "") throws -> [Substring] {
        let configuration = """
            inputs: [{ topic: shop }]
            time: { clock: event }
            attributes: { marketing: consent }
            identity: {}
            tags: [{ name: refused, when: "customer.marketing == false" }]
            \(settings)
            """
        let lines = zip(1..., events).map { day, event in
            let (type, id, rest) = event
            return
                #"{"type":"\#(type)","event_id":"e\#(day)","customer_id":"\#(id)","occurred_at":"2026-01-0\#(day)T00:00:00Z"\#(rest)}"#
        }
        let folder = try TemporaryFolder()
        let file = try folder.write(lines.joined(separator: "\n"), to: "events.ndjson")
        let run = try Command.run(
            try Repository.binary(), ["replay", "-c", try folder.write(configuration, to: "rfmd.yaml"), file])
        try #require(run.status == 0, "\(run.errorText)")
        return run.outputText.split(separator: "\n")
    }

    @Test(arguments: [("ann-2", "ann", false), ("ann-2", "ann-2", true), ("ann", "ann-2", false)])
    func onlyAnIDThatRefusedLiftsTheRefusalOfAllIDs(granter: String, returnsAs: String, isRefused: Bool) throws {
        let events: [Event] = [
            ("purchase", "ann", #","order_id":"1","amount":"1""#),
            ("purchase", "ann-2", #","order_id":"2","amount":"1""#),
            ("profile", "ann", #","attributes":{"marketing":false}"#),
            ("profile", granter, #","attributes":{"marketing":true}"#),
            ("merge", "ann-2", #","into":"ann""#), ("erase", "ann", ""),
            ("purchase", returnsAs, #","order_id":"3","amount":"1""#),
        ]
        let output = try replay(events, settings: "erasure: { within: 30d }")
        let afterReturn = output.filter { $0.contains(#""event_id":"e7""#) }
        try #require(!afterReturn.isEmpty)
        #expect(afterReturn.contains { $0.contains("rfm.tag.entered.v1") } == isRefused)
    }

    /// A cookie refuses, and is merged into a plain address. Returns whether another spelling of it then refuses too.
    private func isRespellingRefused(orderingOnDay day: Int) throws -> Bool {
        var events: [Event] = [
            ("purchase", "cookie", #","order_id":"1","amount":"1","attributes":{"marketing":false}"#),
            ("merge", "cookie", #","into":"ann@shop.example""#),
        ]
        events.insert(("purchase", "mailto:ann@shop.example", #","order_id":"2","amount":"1""#), at: day - 1)
        return try replay(events).contains {
            $0.contains("rfm.tag.entered.v1") && $0.contains(#""customer_id":"mailto:ann@shop.example""#)
        }
    }

    @Test func aCustomerWhoOrdersAfterTheMergeBeginsWithTheRefusal() throws {
        #expect(try isRespellingRefused(orderingOnDay: 3))
    }

    @Test func aCustomerWhoOrderedBeforeTheMergeGetsTheRefusal() throws {
        #expect(try isRespellingRefused(orderingOnDay: 1))
    }
}
