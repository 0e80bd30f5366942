// Tests that a refusal reaches a customer whose id is another spelling of the refused address.
import TestSupport
import Testing

@Suite struct RespelledRefusalTests {
    /// A cookie refuses, and is merged into a plain address. Returns whether the respelled id then refuses too.
    private func isRefused(orderingOnDay orderDay: Int) throws -> Bool {
        let configuration = """
            inputs: [{ topic: shop }]
            time: { clock: event }
            attributes: { marketing: consent }
            identity: {}
            tags: [{ name: refused, when: "customer.marketing == false" }]
            """
        var events = [
            ("purchase", "cookie", #""order_id":"1","amount":"1","attributes":{"marketing":false}"#),
            ("merge", "cookie", #""into":"ann@shop.example""#),
        ]
        events.insert(("purchase", "mailto:ann@shop.example", #""order_id":"2","amount":"1""#), at: orderDay - 1)
        let lines = zip(1..., events).map { day, event in
            let (type, id, rest) = event
            return
                #"{"type":"\#(type)","event_id":"e\#(day)","customer_id":"\#(id)","occurred_at":"2026-01-0\#(day)T00:00:00Z",\#(rest)}"#
        }
        let folder = try TemporaryFolder()
        let file = try folder.write(lines.joined(separator: "\n"), to: "events.ndjson")
        let run = try Command.run(
            try Repository.binary(), ["replay", "-c", try folder.write(configuration, to: "rfmd.yaml"), file])
        try #require(run.status == 0, "\(run.errorText)")
        return run.outputText.split(separator: "\n").contains {
            $0.contains("rfm.tag.entered.v1") && $0.contains(#""customer_id":"mailto:ann@shop.example""#)
        }
    }

    @Test func aCustomerWhoOrdersAfterTheMergeBeginsWithTheRefusal() throws {
        #expect(try isRefused(orderingOnDay: 3))
    }

    @Test func aCustomerWhoOrderedBeforeTheMergeGetsTheRefusal() throws {
        let isRefused = try isRefused(orderingOnDay: 1)
        withKnownIssue("a merge passes a refusal to its survivor, but not to the other users of that address") {
            #expect(isRefused)
        }
    }
}
