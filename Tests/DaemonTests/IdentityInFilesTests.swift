// Tests how `rfmd replay`, `rfmd explore` and `rfmd import` handle customer merges, erasures and orders that move
// between customers. A link is a merge that rfmd infers because two ids of one person appear together.
import Foundation
import TestSupport
import Testing

@Suite struct IdentityInFilesTests {
    private let folder: TemporaryFolder
    /// Each person's order count after all events have been applied.
    private let expected = ["ann": 2, "bo": 1, "new": 2, "from": 1, "to": 1, "back": 1]

    init() throws {
        folder = try TemporaryFolder()
        func order(_ id: Int, _ customer: String, day: Int, updated: Int? = nil, also: String? = nil) -> String {
            let further = also.map { #","also":["\#($0)"]"# } ?? ""
            return
                #"{"type":"order","event_id":"\#(id)-\#(customer)","order_id":"o\#(id)","customer_id":"\#(customer)","amount":"10.00","currency":"EUR","status":"counts","occurred_at":"2025-03-\#(day)T10:00:00Z","updated_at":"2025-03-\#(updated ?? day)T10:00:00Z"\#(further)}"#
        }
        let lines = [
            order(1, "device", day: 10), order(2, "ann", day: 11, also: "device"),
            order(3, "bo", day: 12, also: "device"), order(4, "old", day: 13), order(5, "new", day: 14),
            #"{"type":"merge","customer_id":"old","into":"new","occurred_at":"2025-03-15T10:00:00Z"}"#,
            order(6, "from", day: 16), order(7, "from", day: 17), order(7, "to", day: 17, updated: 18),
            order(8, "gone", day: 19), order(9, "back", day: 19),
            #"{"type":"erase","customer_id":"gone","occurred_at":"2025-03-20T10:00:00Z"}"#,
            #"{"type":"erase","customer_id":"back","occurred_at":"2025-03-20T10:00:00Z"}"#,
            order(8, "gone", day: 19), order(10, "back", day: 21),
        ]
        _ = try folder.write(lines.joined(separator: "\n"), to: "events.ndjson")
        _ = try folder.write("money: { currency: EUR }\nidentity: {}\nerasure: { within: 30d }\n", to: "shop.yaml")
        _ = try folder.write(
            """
            Order ID,Customer ID,Email,Order Date,Total,Currency
            1001,,ann@x.de,2025-03-01T10:00:00Z,10.00,EUR
            1002,71,ann@x.de,2025-03-02T10:00:00Z,20.00,EUR
            1003,72,bo@x.de,2025-03-03T10:00:00Z,30.00,EUR
            """, to: "orders.csv")
    }

    private func rfmd(_ arguments: String) throws -> Command {
        try Command.run("bash", ["-c", "cd \(folder.url.path) && \(try Repository.binary()) \(arguments)"])
    }

    private func orderCounts(_ lines: String) throws -> [String: Int] {
        var counts: [String: Int] = [:]
        for line in lines.split(separator: "\n") {
            let row = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any] ?? [:]
            if let id = row["customer_id"] as? String { counts[id] = row["orders_total"] as? Int }
        }
        return counts
    }

    private func explore(_ arguments: String) throws -> (counts: [String: Int], log: String) {
        let explorer = try RunningExplorer("$RFMD explore \(arguments)", in: folder.url)
        return (try orderCounts(try explorer.text("/v1/customers.ndjson")), explorer.log)
    }

    /// The requests have no time, so they take that of the first dated record, or else the end of the replay.
    @Test(arguments: [true, false]) func replayDatesTheRequestsThatAFileBeginsWith(hasOrder: Bool) throws {
        let lines = [
            #"{"type":"merge","customer_id":"old","into":"new"}"#, #"{"type":"erase","customer_id":"gone"}"#,
            #"{"type":"purchase","event_id":"e","order_id":"o","customer_id":"old","amount":"5","occurred_at":"2025-03-01T10:00:00Z"}"#,
        ]
        _ = try folder.write(lines.prefix(hasOrder ? 3 : 2).joined(separator: "\n"), to: "undated.ndjson")
        let run = try rfmd("replay --config shop.yaml --until 2025-03-02T10:00:00Z undated.ndjson")
        let events = try run.outputText.split(separator: "\n").map { line in
            let event = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any] ?? [:]
            return ["type", "subject", "time"].compactMap { event[$0] as? String }.joined(separator: " ")
        }
        let time = "2025-03-0\(hasOrder ? 1 : 2)T10:00:00.000Z"
        #expect(events.prefix(2) == ["rfm.customer.merged.v1 old \(time)", "rfm.customer.erased.v1 gone \(time)"])
        #expect(events.dropFirst(2).allSatisfy { $0.hasSuffix(" new \(time)") } && (events.count > 2) == hasOrder)
    }

    @Test func replayMergesAndErasesCustomers() throws {
        let run = try rfmd("replay --config shop.yaml events.ndjson --state state.ndjson")
        #expect(run.status == 0, "\(run.errorText)")
        let state = try String(contentsOf: folder.url("state.ndjson"), encoding: .utf8)
        #expect(try orderCounts(state) == expected)
        #expect(state.contains(#""former_ids":["device"]"#) && state.components(separatedBy: "former_ids").count == 3)
        #expect(run.outputText.contains("rfm.customer.merged.v1") && run.outputText.contains("rfm.customer.erased.v1"))
    }

    /// Replays the updates of one order, and returns the customers who have the order afterwards.
    private func ownersAfterReplay(_ lines: [String]) throws -> [String] {
        _ = try folder.write(
            """
            identity: {}
            erasure: { within: 30d }
            inputs:
              - topic: t
                format: mapped
                events:
                  - { type: erase, when: { /status: erased }, fields: { customer_id: /who, occurred_at: /changed } }
                  - type: order
                    when: { /status: [counts, gone, pending] }
                    fields:
                      order_id: /no
                      customer_id: [/who, { of: order }]
                      amount: /total
                      status: /status
                      occurred_at: /at
                      updated_at: /changed
            """, to: "owners.yaml")
        _ = try folder.write(lines.joined(separator: "\n"), to: "updates.ndjson")
        let run = try rfmd("replay --config owners.yaml updates.ndjson --state state.ndjson")
        try #require(run.status == 0, "\(run.errorText)")
        let state = try String(contentsOf: folder.url("state.ndjson"), encoding: .utf8)
        return try orderCounts(state).filter { $0.value > 0 }.keys.sorted()
    }

    private func update(_ customer: String, _ status: String, day: Int) -> String {
        #"{"no":"1","who":"\#(customer)","total":"10.00","status":"\#(status)","#
            + #""at":"2025-03-10T10:00:00Z","changed":"2025-03-\#(day)T10:00:00Z"}"#
    }

    /// As in the daemon, an older update follows a cancellation only until another customer is named for the order.
    @Test func replayForgetsACancellationOnceTheOrderHasAnotherOwner() throws {
        let lines = [update("ann", "gone", day: 12), update("bo", "pending", day: 13), update("cy", "counts", day: 11)]
        #expect(try ownersAfterReplay(lines) == ["cy"])
    }

    @Test func replayForgetsThatAnErasedCustomerOwnedAnOrder() throws {
        let lines = [
            update("ann", "counts", day: 12), update("ann", "erased", day: 20), update("bo", "counts", day: 11),
        ]
        #expect(try ownersAfterReplay(lines) == ["bo"])
    }

    @Test func exploreShowsTheSameCustomersAsReplay() throws {
        #expect(try explore("--config shop.yaml events.ndjson").counts == expected)
    }

    @Test func exploreLinksWithoutAConfiguration() throws {
        let export = try explore("orders.csv")
        #expect(export.counts == ["71": 2, "72": 1] && export.log.contains("1 guest was linked"))
        let events = try explore("events.ndjson")
        #expect(events.counts["ann"] == 2 && events.log.contains("as if 'identity' were configured"))
    }

    @Test func importLinksIDsOnlyWithTheLinkFlagOrIdentity() throws {
        #expect(try rfmd("import orders.csv").outputText.contains("3 orders of 3 customers"))
        for option in ["--link", "--config shop.yaml"] {
            #expect(try rfmd("import orders.csv \(option)").outputText.contains("3 orders of 2 customers"))
        }
        _ = try folder.write("money: { currency: EUR }\n", to: "plain.yaml")
        #expect(try rfmd("import orders.csv --link --config plain.yaml").errorText.contains("Add 'identity: {}'"))
    }
}
