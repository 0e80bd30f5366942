// Tests that an order counts once, and for the same customer, whichever command or input reads it.
import Foundation
import TestSupport
import Testing

@Suite struct OrderOwnerCommandTests {
    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        _ = try folder.write("identity: {}\nerasure: {}\n", to: "shop.yaml")
    }

    private func rfmd(_ arguments: String) throws -> Command {
        try Command.run("bash", ["-c", "cd \(folder.url.path) && \(try Repository.binary()) \(arguments)"])
    }

    /// Returns each buyer's number of orders and spend, from lines of JSON.
    private func buyers(_ lines: String) throws -> Set<String> {
        let rows = try lines.split(separator: "\n").compactMap {
            try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any]
        }
        return Set(
            rows.filter { $0["orders_total"] as? Int != 0 }.map { row in
                ["customer_id", "orders_total", "spend_total"].map { "\(row[$0] ?? "")" }.joined(separator: " ")
            })
    }

    private func replayed() throws -> String {
        let replay = try rfmd("replay -c shop.yaml --state state events.ndjson")
        try #require(replay.status == 0, "\(replay.errorText)")
        return try String(contentsOf: folder.url("state"), encoding: .utf8)
    }

    private func explored(_ files: String) throws -> Set<String> {
        try buyers(RunningExplorer("$RFMD explore -c shop.yaml \(files)", in: folder.url).text("/v1/customers.ndjson"))
    }

    private func time(_ day: Int) -> String {
        Date(timeIntervalSince1970: Double(1_704_110_400 + day * 86_400)).formatted(.iso8601)
    }

    private func order(_ id: Int, of customer: Int, day: Int, updated: Int? = nil, status: String = "counts") -> String
    {
        let update = updated.map { #","updated_at":"\#(time($0))""# } ?? ""
        return
            #"{"type":"order","event_id":"e","order_id":"o\#(id)","customer_id":"c\#(customer)","amount":"\#(id + 1)","status":"\#(status)","occurred_at":"\#(time(day))"\#(update)}"#
            + "\n"
    }

    #if SLOW_TESTS
    @Test(arguments: 1...3) func exploreAgreesWithReplayOnMovesMergesAndErasures(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        var lines = ""
        for day in 0..<300 {
            let id = max(0, day - random.int(0...12)) / 3
            lines += order(
                id, of: random.int(1...40), day: id * 3,
                updated: random.int(0...1) == 0 ? nil : day - random.int(0...9),
                status: ["counts", "counts", "counts", "pending", "gone"][random.int(0...4)])
            guard day % 25 == 0 else { continue }
            lines +=
                #"{"type":"\#(day % 100 == 0 ? "erase" : "merge")","customer_id":"c\#(random.int(1...40))","into":"c\#(random.int(1...40))"}"#
                + "\n"
        }
        _ = try folder.write(lines, to: "events.ndjson")
        let expected = try buyers(replayed())
        #expect(expected.count > 10)
        #expect(try explored("events.ndjson") == expected)
    }

    /// The file is sorted by customer, so the times that the undated orders get say nothing about when they were known.
    @Test func aBacktestIgnoresStaleMoves() throws {
        var plain = ""
        var stale = ""
        for id in 0..<2_400 {
            let day = id / 8 + id % 8 * (5 + id / 8 % 60)
            plain += order(id, of: id / 8, day: day)
            if id % 5 == 0 { stale += order(id, of: 1_000 + id, day: day, updated: day - 1) }
        }
        _ = try folder.write(plain, to: "plain.ndjson")
        _ = try folder.write(plain + stale, to: "events.ndjson")
        _ = try folder.write("money: { currency: USD }\n", to: "plain.yaml")
        let expected = try rfmd("backtest -c plain.yaml plain.ndjson")
        try #require(expected.status == 0, "\(expected.errorText)")
        #expect(try rfmd("backtest -c shop.yaml events.ndjson").outputText == expected.outputText)
    }
    #endif

    @Test func anEventMovesAnExportedOrder() throws {
        _ = try folder.write("Order ID,Customer ID,Date,Total,Currency\no4,c1,\(time(0)),5.00,USD\n", to: "orders.csv")
        _ = try folder.write(order(4, of: 2, day: 0, updated: 1), to: "events.ndjson")
        #expect(try explored("orders.csv events.ndjson") == ["c2 1 5.00"])
    }

    @Test func theAdvisedLineKeepsATrackersLinkButNotItsOrder() throws {
        let tracker = "  - topic: clicks\n    format: segment\n"
        let kafka = "kafka: { bootstrap: \"broker.invalid:9092\" }\nsnapshots: { folder: \(folder.url.path) }\n"
        let yaml = kafka + "identity: {}\ninputs:\n  - { topic: hooks, format: shopify }\n" + tracker
        _ = try folder.write(yaml, to: "shop.yaml")
        let warning = try rfmd("validate -c shop.yaml").errorText
        try #require(warning.contains("counts twice") && warning.contains("set overlap: all"), "\(warning)")
        let line = "    overlap: all\n"
        _ = try folder.write(yaml + line, to: "shop.yaml")
        let check = try rfmd("validate -c shop.yaml")
        #expect(check.status == 0 && !check.errorText.contains("counts twice"), "\(check.errorText)")
        _ = try folder.write(
            "identity: {}\ninputs:\n" + tracker + line + "  - { topic: hooks, format: shopify }\n", to: "shop.yaml")
        _ = try folder.write(
            """
            {"type":"track","event":"Product Viewed","messageId":"1","anonymousId":"ck","timestamp":"\(time(0))"}
            {"type":"track","event":"Order Completed","messageId":"2","anonymousId":"ck","userId":"7",\
            "properties":{"order_id":"#1001","total":5},"timestamp":"\(time(1))"}
            """, to: "events.ndjson")
        let state = try replayed()
        #expect(try buyers(state).isEmpty && state.contains(#""former_ids":["ck"]"#), "\(state)")
    }
}
