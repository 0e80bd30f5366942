// Checks that the simulated shoppers are deterministic, and that they produce enough events for a demo.
import Demo
import Foundation
import TestSupport
import Testing

@Suite struct ShopperGeneratorTests {
    /// 2026-01-01.
    private static let start: Int64 = 1_767_225_600_000

    private func days(_ count: Int, seed: UInt64 = 1, shoppers: Int = 400) -> [DemoRecord] {
        var generator = ShopperGenerator(seed: seed, shoppers: shoppers, start: ShopperGeneratorTests.start)
        return (0..<count).flatMap { _ in generator.nextDay() }
    }

    #if SLOW_TESTS
    @Test func theSameSeedGivesTheSameRecords() {
        #expect(days(40) == days(40))
        #expect(days(40) != days(40, seed: 2))
    }
    #endif

    @Test func recordsAreInTimeOrderWithinTheGeneratedDays() {
        let records = days(40)
        #expect(zip(records, records.dropFirst()).allSatisfy { $0.occurredAt <= $1.occurredAt })
        #expect(records.allSatisfy { (0..<40 * 86_400_000).contains($0.occurredAt - ShopperGeneratorTests.start) })
    }

    @Test func everyKindAndEveryPartitionIsUsed() {
        let records = days(40)
        #expect(Set(records.map(\.kind)).count == 5)
        #expect(Set(records.map { $0.partition(of: 4) }) == [0, 1, 2, 3])
        var partitions: [[UInt8]: Int32] = [:]
        for record in records {
            #expect(
                partitions.updateValue(record.partition(of: 4), forKey: record.key) ?? record.partition(of: 4)
                    == record.partition(of: 4))
        }
    }

    @Test func visitsReachEveryPartition() {
        var generator = ShopperGenerator(seed: 1, shoppers: 400, start: ShopperGeneratorTests.start)
        let visits = generator.visits(at: ShopperGeneratorTests.start + 5, partitions: 4)
        #expect(visits.map { $0.partition(of: 4) }.sorted() == [0, 1, 2, 3])
        #expect(visits.allSatisfy { $0.kind == .click && $0.occurredAt == ShopperGeneratorTests.start + 5 })
    }

    #if SLOW_TESTS
    /// Fits the `adaptive` preset to the 200 days of the default demo, and checks the customers on the last day.
    @Test func theLastDayHasCustomersInEverySegmentAndSteadyChurn() throws {
        let records = days(200)
        #expect(records.count < 30_000, "expected few enough records for an unoptimised build to keep up")
        let folder = try TemporaryFolder()
        let (events, fit, state) = (folder.url("events.ndjson"), folder.url("fit.yaml"), folder.url("end.snapshot"))
        try Data(records.flatMap { $0.value + [0x0A] }).write(to: events)
        let configuration = try folder.write(
            "kafka: { bootstrap: \"127.0.0.1:1\" }\ninputs: [ { topic: shop.events } ]\npreset: adaptive\n",
            to: "rfmd.yaml")
        func rfmd(_ arguments: String...) throws -> String {
            let result = try Command.run(try Repository.binary(), arguments + ["--config", configuration])
            try #require(result.status == 0, "\(result.errorText)")
            return result.outputText
        }
        _ = try rfmd("fit", events.path, "--output", fit.path)
        let changes = try rfmd("replay", events.path, "--fit", fit.path, "--state", state.path)

        // The number of customers lost in the last 30 days is about the same as in the previous 30, so there is no
        // churn alert.
        let tierChanges = changes.split(separator: "\n").filter { $0.contains("rfm.tier.changed.v1") }
        let lossDays = tierChanges.filter { $0.contains(#""to":"lost""#) }.compactMap { line in
            line.firstMatch(of: #/"decided_at":"([\d-]{10})/#).map { String($0.1) }
        }
        let earlier = lossDays.count { $0 >= "2026-05-21" && $0 < "2026-06-20" }
        let recent = lossDays.count { $0 >= "2026-06-20" }
        #expect(earlier > 50 && recent < earlier * 12 / 10, "\(earlier), then \(recent)")

        let tiers = ["high_value", "potential", "ordinary", "lost"].map { "tier == \"\($0)\"" }
        let stages = ["prospect", "new", "active", "dormant", "churned"].map { "lifecycle == \"\($0)\"" }
        let recencies = [(0, 7), (8, 30), (31, 60), (61, 90), (91, 180), (181, 200)].map {
            "recency >= \($0.0) && recency <= \($0.1)"
        }
        // The follow-up list shows the most severe warning of each customer who is not lost.
        let followUps = [
            #"warned("slipping") && !warned("overdue")"#, #"warned("overdue") && !warned("leaving")"#,
            #"warned("leaving")"#,
        ].map { "tier != \"lost\" && recency >= 7 && \($0)" }
        for rule in tiers + stages + recencies + followUps {
            let output = try rfmd("query", rule, "--state", state.path, "--count")
            let least = followUps.contains(rule) ? 15 : 30
            #expect(Int(output.trimmingCharacters(in: .whitespacesAndNewlines)) ?? 0 >= least, "\(rule): \(output)")
        }
    }

    /// The default demo has 200 days, of which the last is unfinished. Each argument starts it on another weekday.
    @Test(arguments: [Int64(0), 3, 58]) func theOverviewNamesTheStoresSlump(daysLater: Int64) throws {
        let start = ShopperGeneratorTests.start + (daysLater - 365) * 86_400_000
        var generator = ShopperGenerator(seed: UInt64(1 + daysLater), shoppers: 400, start: start, slumpDay: 169)
        let orders = (0..<199).flatMap { _ in generator.nextDay() }.filter { $0.kind == .purchase }
        let folder = try TemporaryFolder()
        try Data(orders.flatMap { $0.value + [0x0A] }).write(to: folder.url("events.ndjson"))
        let shop = try RunningExplorer("$RFMD explore events.ndjson --currency USD --zone UTC", in: folder.url)
        let change = try shop.json("/v1/overview")["change"] as? [String: Any]
        let cause = (change?["causes"] as? [[String: Any]])?.first { $0["value"] as? String == "store" }
        #expect(cause?["leading"] as? Bool == true, "\(change ?? [:])")

        // A segment of those who have not ordered for 30 days has lost its revenue by definition, which is no news.
        let rule = "recency%3E=30%26%26tier%20in%20[%22high_value%22,%22potential%22]"
        let silent = try #require(try shop.json("/v1/overview?where=\(rule)")["change"] as? [String: Any])
        #expect(silent["growth"] as? Double ?? 0 < -0.8 && (silent["headline"] as? [Any])?.isEmpty == true)
        try checkPreviewOfTopTenth(shop)
    }
    #endif

    /// A top tier of "the top 10 %" previews 16 %, and has 23 % right after the change. The preview must explain both.
    private func checkPreviewOfTopTenth(_ shop: RunningExplorer) throws {
        let top = try #require(try shop.rows("/v1/rules", "ladders").first?["rungs"] as? [[String: Any]])
            .first { $0["rung"] as? String == "high_value" }
        let rule = try #require(top?["expression"] as? String).replacing(", 80)", with: ", 90)")
        let preview = try shop.json("/v1/rules/preview", post: #"{"ladders":{"tier":{"high_value":"\#(rule)"}}}"#)
        let kept = try #require((preview["kept"] as? [[String: Any]])?.first { $0["rung"] as? String == "high_value" })
        let moves = preview["moves"] as? [[String: Any]] ?? []
        let waiting = moves.filter { $0["from"] as? String == "high_value" && $0["effective_at"] is String }
        let counts = ["by_margin", "by_hold", "by_grace"].map { kept[$0] } + waiting.map { $0["customers"] }
        let qualifying = counts.reduce(top?["customers"] as? Int ?? 0) { $0 - ($1 as? Int ?? 0) }
        let share = Double(qualifying) / Double(preview["customers"] as? Int ?? 0)
        #expect(abs(share - 0.1) < 0.01, "\(share), \(counts)")
    }

    #if SLOW_TESTS
    @Test func newcomersArriveAndRevenueGrowsGently() throws {
        var customers: Set<[UInt8]> = []
        var newcomers = [Int](repeating: 0, count: 5)
        var revenue = [Double](repeating: 0, count: 5)
        for record in days(200) where record.kind == .purchase {
            let period = Int((record.occurredAt - ShopperGeneratorTests.start) / (40 * 86_400_000))
            if customers.insert(record.key).inserted { newcomers[period] += 1 }
            let fields = try JSONSerialization.jsonObject(with: Data(record.value)) as? [String: Any]
            revenue[period] += try #require((fields?["amount"] as? String).flatMap { Double($0) })
        }
        #expect(newcomers.allSatisfy { $0 > 150 }, "\(newcomers)")
        #expect(zip(revenue, revenue.dropFirst()).allSatisfy { $1 > $0 * 0.98 && $1 < $0 * 1.15 }, "\(revenue)")
    }

    /// Runs the records of a 6 s demo (60 simulated days) through the real decoder and engine.
    @Test func shortDemoEmitsTierChangesAndBothWarnings() throws {
        let records = days(60)
        let folder = try TemporaryFolder()
        var lines = Data()
        for record in records { lines.append(contentsOf: record.value + [0x0A]) }
        try lines.write(to: folder.url("events.ndjson"))
        let configuration = try folder.write(
            "preset: adaptive\n", to: "rfmd.yaml")
        let result = try Command.run(
            try Repository.binary(), ["replay", "--config", configuration, folder.url("events.ndjson").path])
        try #require(result.status == 0, "\(result.errorText)")
        let events = result.outputText.split(separator: "\n")
        func count(_ texts: String...) -> Int { events.count { event in texts.allSatisfy { event.contains($0) } } }
        for rung in ["high_value", "potential"] {
            #expect(count("\"type\":\"rfm.tier.changed.v1\"", "\"to\":\"\(rung)\"") > 10, "\(rung)")
        }
        for warning in ["overdue", "slipping"] {
            #expect(count("raised.v1", "\"warning\":\"\(warning)\"") > 5, "\(warning)")
            #expect(count("resolved.v1", "\"warning\":\"\(warning)\"") > 0, "\(warning)")
        }
        #expect(count("\"kind\":\"deadline\"") > 50)
        let last = try #require(result.errorText.split(separator: "\n").last)
        let counts = try #require(try JSONSerialization.jsonObject(with: Data(last.utf8)) as? [String: Any])
        #expect(counts["rejected"] as? Int == records.count { $0.kind == .bad })
        #expect(counts["duplicates"] as? Int == records.count { $0.kind == .duplicate })
        #expect(counts["consumed"] as? Int == records.count)
        #expect(counts["refund_unmatched"] as? Int == 0)
    }
    #endif
}
