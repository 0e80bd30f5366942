// Tries out playbooks with `rfmd replay`, `whatif` and `explain`, as a user would before switching one on. A playbook
// is a configured campaign that reacts to a warning, a segment change or a tag. Its reach is the number of customers
// who would have entered it in the last 90 days, including those who are held out as a control group.
import Analysis
import Codec
import Foundation
import Model
import Rules
import Settings
import TestSupport
import Testing

@testable import Cockpit
@testable import Config
@testable import Offline
@testable import Reporting

@Suite struct PlaybookReachTests {
    private typealias JSON = [String: Any]
    private typealias Order = (customer: String, day: Int64, amount: Int)

    private static let rules = """
        preset: none
        ladders: [{ name: tier, rungs: [{ name: active, when: "recency < 20" }, { name: quiet }] }]
        warnings: [{ name: silent, when: "recency >= 20" }]

        """
    private static let playbooks = """
        playbooks:
          - { name: win_back, trigger: { warning: silent }, wait: 2d, when: "spend_total >= 50", holdout: 25% }
          - { name: call, trigger: { ladder: tier, from: active } }

        """
    /// Noon on 2025-01-01, which is day 0.
    private static let firstNoon: Int64 = 1_735_732_800_000

    /// The input ends on day 200. A customer enters win_back 22 days after their last order, and only c7 is held out.
    private static let smallShop: [Order] = [
        ("old", 0, 100), ("c8", 100, 100), ("c7", 130, 100), ("c8", 135, 100), ("small", 140, 10), ("客7", 150, 100),
        ("客7", 171, 100), ("soon", 179, 100), ("last", 200, 10),
    ]

    /// This shop has so many triggers that old ones are discarded during the replay.
    private static let largeShop: [Order] = {
        var random = SplitMix64(seed: 3)
        return (0..<12_000).map { index in
            ("c\(random.next() % 2_000)", Int64(index * 360 / 12_000), 5 + Int(random.next() % 30))
        }
    }()

    private let folder: TemporaryFolder
    private let plain: String
    private let proposed: String
    private var state: String { folder.url("shop.snapshot").path }

    init() throws {
        folder = try TemporaryFolder()
        plain = try folder.write(Self.rules, to: "plain.yaml")
        proposed = try folder.write(Self.rules + Self.playbooks, to: "new.yaml")
    }

    private func rfmd(_ arguments: String...) throws -> Command {
        let result = try Command.run(try Repository.binary(), arguments)
        try #require(result.status == 0, "\(result.errorText)")
        return result
    }

    private func file(_ orders: [Order]) throws -> String {
        let lines = orders.enumerated().map { index, order in
            let time = CivilTime.text(Self.firstNoon + order.day * CivilTime.millisecondsPerDay)
            return
                #"{"type":"purchase","event_id":"e\#(index)","customer_id":"\#(order.customer)","amount":"\#(order.amount)","occurred_at":"\#(time)"}"#
        }
        return try folder.write(lines.joined(separator: "\n") + "\n", to: "events.ndjson")
    }

    private func replay(_ orders: [Order], _ configuration: String) throws -> Command {
        try rfmd("replay", "--config", configuration, "--state", state, try file(orders))
    }

    private func object(_ text: some StringProtocol) throws -> JSON {
        try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? JSON)
    }

    /// Returns `reach.playbooks` from the last line of `output`.
    private func reach(_ output: String) throws -> [JSON] {
        let summary = try object(try #require(output.split(separator: "\n").last))
        return try #require((summary["reach"] as? JSON)?["playbooks"] as? [JSON])
    }

    @Test func replayCountsTheLastQuarter() throws {
        #expect(try !replay(Self.smallShop, plain).errorText.contains("reach"))
        let summary = try replay(Self.smallShop, proposed).errorText
        let counts = try reach(summary)[0]
        let keys = ["triggered", "entered", "customers", "held_out", "actions"]
        #expect(keys.map { counts[$0] as? Int } == [6, 4, 3, 1, 3])
        #expect(counts["skipped"] as? [String: Int] == ["ordered": 1, "condition": 1])
        // Only the 30-day measurement windows of c7 and c8 have ended. c8 entered twice, but counts once.
        #expect(counts["conversion"] as? Double == 0.5 && counts["detectable_lift"] is NSNull)
        #expect(summary.contains(#""from":"2025-04-21T12:00:00"#) && summary.contains(#""estimate":false"#))
    }

    @Test func aLaterErasureLeavesTheEntriesCounted() throws {
        let orders = try String(contentsOfFile: file(Self.smallShop), encoding: .utf8)
        let events = try folder.write(orders + #"{"type":"erase","customer_id":"c8"}"#, to: "erased.ndjson")
        let configuration = try folder.write(Self.rules + Self.playbooks + "erasure: {}", to: "erasure.yaml")
        let counts = try reach(rfmd("replay", "--config", configuration, events).errorText)[0]
        #expect(["entered", "customers"].map { counts[$0] as? Int } == [4, 3])
        #expect(counts["conversion"] as? Double == 0)
    }

    #if SLOW_TESTS
    @Test func reachAgreesWithThePrintedEventsAndWithWhatIf() throws {
        let replayed = try replay(Self.largeShop, proposed)
        let day = CivilTime.millisecondsPerDay
        let end = Self.firstNoon + 359 * day
        let entries = try replayed.outputText.split(separator: "\n").filter {
            $0.contains("rfm.trial.entered.v1") && $0.contains(#""playbook":"call""#)
        }.map { line in
            let data = try #require(try object(line)["data"] as? JSON)
            let time = try #require((data["decided_at"] as? String).flatMap { CivilTime.parse($0) })
            return (customer: try #require(data["customer_id"] as? String), time: time)
        }
        #expect(entries.count > 4_096)
        let recent = entries.filter { $0.time > end - 90 * day }
        let customers = Set(recent.map(\.customer)).count
        let measured = entries.filter { $0.time > end - 120 * day && $0.time <= end - 30 * day }
        let firstEntries = Dictionary(measured.map { ($0.customer, $0.time) }, uniquingKeysWith: min)
        let buyers = Self.largeShop.filter { order in
            firstEntries[order.customer].map { ($0..<$0 + 30 * day).contains(Self.firstNoon + order.day * day) } == true
        }
        let conversion = Double(Set(buyers.map(\.customer)).count) / Double(firstEntries.count)
        let lift = try #require(Experiment.detectableLift(customers: customers, holdout: 0.5, conversion: conversion))

        let counts = try reach(replayed.errorText)
        #expect(counts[1]["entered"] as? Int == recent.count && counts[1]["customers"] as? Int == customers)
        #expect(abs(try #require(counts[1]["conversion"] as? Double) - conversion) < 0.001)
        #expect(abs(try #require(counts[1]["detectable_lift_at_half"] as? Double) - lift) < 0.001)
        #expect(counts[1]["detectable_lift"] is NSNull && counts[0]["detectable_lift"] is Double)

        _ = try replay(Self.largeShop, plain)
        let previewed = try reach(try rfmd("whatif", "--json", "--state", state, proposed).outputText)
        #expect(previewed.map { NSDictionary(dictionary: $0) } == counts.map { NSDictionary(dictionary: $0) })
        let text = try rfmd("whatif", "--state", state, proposed).outputText
        let sentence =
            "with half held out, a 90-day test could detect a lift in conversion of \(Int((lift * 100).rounded())) %"
        #expect(text.contains("  without a holdout, its effect cannot be measured\n  \(sentence)\n"), "\(text)")
    }

    @Test(arguments: [(500, 1_000_000), (50_000, 3_000)])
    func aLargeShopIsSampledAndMarked(maxCustomers: Int, maxOrders: Int) throws {
        _ = try replay(Self.largeShop, proposed)
        let shards = FollowedShards()
        shards.start([try SavedState.read(state)])
        defer { shards.stop() }
        let version = try Configuration.load(
            text: Array((Self.rules + Self.playbooks).utf8), file: "new.yaml", origin: .operatorFile, usesTopics: false
        ).version
        let end = Self.firstNoon + 359 * CivilTime.millisecondsPerDay
        let exact = try PlaybookReach(AllShards(shards), version, until: end).playbooks[1]
        let sampled = try PlaybookReach(
            AllShards(shards), version, until: end, maxCustomers: maxCustomers, maxOrders: maxOrders
        ).playbooks[1]
        #expect(exact.estimates == [] && sampled.estimates == [.sample])
        #expect(sampled.conversion != exact.conversion && abs(sampled.entered - exact.entered) < exact.entered / 5)
    }
    #endif

    @Test func whatIfDescribesTheReach() throws {
        _ = try replay(Self.smallShop, plain)
        let text = try rfmd("whatif", "--state", state, proposed).outputText
        let expected = """
            campaign win_back would have reached 3 customers in the last 90 days
              6 triggers: 3 actions, 1 held out, 2 skipped (1 ordered, 1 condition)
              50 % ordered within 30 days anyway
              with 25 % held out, a 90-day test is too short to detect a lift
            """
        #expect(text.contains(expected), "\(text)")
    }

    #if SLOW_TESTS
    @Test func aSavedStateKeepsWaitsActionsAndEntries() throws {
        _ = try replay(Self.smallShop, proposed)
        func rows(_ customer: String, _ key: String, _ columns: String...) throws -> [[String]] {
            let details = try object(try rfmd("explain", "--json", "--state", state, customer).outputText)
            return try #require(details[key] as? [JSON]).map { row in
                columns.map { String((row[$0] as? String ?? "-").prefix(10)) }
            }
        }
        #expect(
            try rows("soon", "playbooks", "playbook", "state", "arm", "since", "until") == [
                ["win_back", "waiting", "-", "2025-07-19", "2025-07-21"],
                ["call", "action_due", "action", "2025-07-19", "2025-07-22"],
            ])
        #expect(
            try rows("c7", "playbooks", "state", "arm", "since", "until")[0] == [
                "entered", "holdout", "2025-06-02", "-",
            ])
        #expect(try rows("客7", "playbooks", "state", "arm", "until")[0] == ["entered", "action", "2025-08-12"])
        #expect(
            try rows("last", "playbooks_ahead", "at", "playbook", "event", "reason") == [
                ["2025-08-09", "call", "entered", "-"], ["2025-08-09", "call", "action_due", "-"],
                ["2025-08-11", "win_back", "skipped", "condition"],
            ])
        #expect(try rows("last", "ahead", "ladder", "warning") == [["tier", "-"], ["-", "silent"]])

        let held = try rfmd("explain", "--state", state, "c7").outputText
        #expect(held.contains("  win_back, in the holdout: spend_total >= 50\n"), "\(held)")
        // The state does not know whether the sender has delivered the action.
        let soon = try rfmd("explain", "--state", state, "soon").outputText
        #expect(soon.contains("entered on 2025-07-19; the action was issued, and expires on 2025-07-22\n"), "\(soon)")
        #expect(soon.contains("triggered on 2025-07-19; waiting until 2025-07-21 00:"), "\(soon)")
        let last = try rfmd("explain", "--state", state, "last").outputText
        #expect(last.contains("  2025-08-11  campaign win_back: the customer is skipped (condition)\n"), "\(last)")
    }

    /// Playbook triggers refer to ladders and warnings. `rfmd suggest` replaces the ladders and drops the warnings, so
    /// it must ignore the playbooks.
    @Test(arguments: ["backtest", "suggest"]) func playbooksDoNotChangeAnAnalysis(command: String) throws {
        let events = try file(Self.largeShop)
        let outputs = try [plain, proposed].map { try rfmd(command, "--json", "--config", $0, events).outputText }
        #expect(outputs[0] == outputs[1] && !outputs[0].isEmpty)
    }

    @Test func whatIfFitsAStatisticThatOnlyAPlaybookNeeds() throws {
        _ = try replay(Self.largeShop, plain)
        let playbooks = Self.playbooks.replacing("spend_total >= 50", with: "spend(90d) >= percentile(spend(90d), 50)")
        let fitted = try folder.write(Self.rules + playbooks, to: "fitted.yaml")
        let counts = try reach(try rfmd("whatif", "--json", "--state", state, fitted).outputText)[0]
        #expect(counts["estimated"] as? [String] == ["fit"] && counts["entered"] as? Int ?? 0 > 0)
    }
    #endif
}
