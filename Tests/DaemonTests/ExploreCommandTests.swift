// Runs `rfmd explore` on exports and event files, and checks that the dashboard that it serves matches the results of
// `rfmd fit` and `rfmd replay`.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct ExploreCommandTests {
    private struct Order {
        var customer: Int
        var time: Date
        var cents: Int

        var amount: String { String(format: "%d.%02d", cents / 100, cents % 100) }
        var timeText: String { time.formatted(.iso8601) }
    }

    private let folder: TemporaryFolder
    /// The orders of 400 customers who come and go between 2023-01-01 and 2024-06-30, sorted by time.
    private let orders: [Order]

    init() throws {
        folder = try TemporaryFolder()
        var (random, orders) = (RandomSource(seed: 7), [Order]())
        for customer in 1...400 {
            var day = customer == 1 ? 0 : random.int(0...530)
            let (gap, end) = (random.int(10...60), customer == 1 ? 546 : min(546, day + random.int(0...700)))
            while day <= end {
                let time = Date(timeIntervalSince1970: Double(1_672_531_200 + day * 86_400 + random.int(0...86_399)))
                orders.append(Order(customer: customer, time: time, cents: random.int(500...20_000)))
                day += customer == 1 ? 7 : random.int(1...2 * gap)
            }
        }
        self.orders = orders.sorted { $0.time < $1.time }
    }

    private func writeExport(currency: (Int) -> String? = { _ in nil }) throws {
        let rows = orders.enumerated().map {
            "\($0),c\($1.customer),\($1.timeText),\($1.amount)\(currency($0).map { ",\($0)" } ?? "")\n"
        }
        let header = "Order ID,Customer ID,Order Date,Total\(currency(0) == nil ? "" : ",Currency")\n"
        _ = try folder.write(header + rows.joined(), to: "orders.csv")
    }

    private func writeEvents(_ orders: [Order], to name: String) throws {
        let lines = orders.map {
            #"{"type":"purchase","event_id":"\#($0.customer)-\#($0.timeText)","customer_id":"c\#($0.customer)","amount":"\#($0.amount)","currency":"EUR","occurred_at":"\#($0.timeText)"}"#
        }
        _ = try folder.write(lines.joined(separator: "\n"), to: name)
    }

    private func explore(_ arguments: String) throws -> RunningExplorer {
        try RunningExplorer("$RFMD explore \(arguments)", in: folder.url)
    }

    private func shell(_ command: String) throws -> Command {
        try Command.run("bash", ["-c", "cd \(folder.url.path) && RFMD=\(try Repository.binary()) && \(command)"])
    }

    private func trend(_ explorer: RunningExplorer) throws -> [String: [String: Int]] {
        let points = try explorer.rows("/v1/trend?days=540", "points")
        return Dictionary(
            uniqueKeysWithValues: points.map {
                ($0["day"] as? String ?? "", ($0["customers"] as? [String: Int] ?? [:]).filter { $0.value > 0 })
            })
    }

    @Test func theHistoryEqualsAReplayWithTheSameFit() throws {
        try writeExport()
        _ = try folder.write("preset: adaptive\nmoney: { currency: EUR }\n", to: "shop.yaml")
        let replay = try shell(
            """
            $RFMD import orders.csv --currency EUR -o events > /dev/null && $RFMD fit -c shop.yaml events --until 2024-06-30 -o fit > /dev/null \
                && $RFMD replay -c shop.yaml --fit fit --until 2024-06-30 --state state events
            """)
        try #require(replay.status == 0, "\(replay.errorText)")
        let events = try replay.outputText.split(separator: "\n").map {
            try #require(JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
        func data(_ event: [String: Any], _ key: String) -> String {
            (event["data"] as? [String: Any])?[key] as? String ?? ""
        }
        let explorer = try explore("orders.csv --currency EUR")
        let state = try String(contentsOf: folder.url("state"), encoding: .utf8)
        #expect(try explorer.text("/v1/customers.ndjson?sort=customer_id") == state)

        let moves = events.filter { $0["type"] as? String == "rfm.tier.changed.v1" }
        let points = try trend(explorer)
        #expect(points.count == 78 && points["2024-06-30"]?.count == 4)
        for (day, counts) in points {
            var rungs: [String: String] = [:]
            for move in moves where data(move, "decided_at").prefix(10) <= day {
                rungs[data(move, "customer_id")] = data(move, "to")
            }
            #expect(counts == Dictionary(rungs.values.map { ($0, 1) }, uniquingKeysWith: +), "\(day)")
        }
        for customer in ["c1", "c2", "c3", "c4", "c5"] {
            let expected = events.filter {
                data($0, "customer_id") == customer && ($0["type"] as? String)?.contains("downgrade") == false
            }.map { "\(data($0, "decided_at")) \(data($0, "warning")) \(data($0, "to"))" }
            let rows = try explorer.rows("/v1/changes?customer=\(customer)&limit=1000", "rows")
            #expect(rows.reversed().map { "\($0["at"] ?? "") \($0["warning"] ?? "") \($0["to"] ?? "")" } == expected)
            #expect(!rows.isEmpty)
            #expect(rows.allSatisfy { $0["reconstructed"] as? Bool == true && $0["estimated"] as? Bool == false })
        }
    }

    @Test func exploreDescribesItsDataAndLeavesNoFiles() throws {
        try writeExport()
        let explorer = try explore("orders.csv --currency eur")
        let source = try #require(try explorer.json("/v1/session")["source"] as? [String: Any])
        #expect(source["kind"] as? String == "files" && source["files"] as? [String] == ["orders.csv"])
        #expect(source["until"] as? String == "2024-06-30T23:59:59.999Z")
        // The first month is beyond the state's 400-day order retention.
        let january = try #require(try explorer.rows("/v1/revenue", "months").first)
        let cents = orders.filter { $0.timeText < "2023-02" }.reduce(0) { $0 + $1.cents }
        #expect(Double("\(january["revenue"] ?? "")").map { Int(($0 * 100).rounded()) } == cents)
        explorer.process.signal(SIGINT)
        #expect(try explorer.process.waitForExit() == 0)
        for line in [
            "\(orders.count) orders of 400 customers", "Showing 400 customers as of 2024-06-30, in EUR",
            "rfmd serve orders.csv --currency eur\n",
        ] { #expect(explorer.log.contains(line), "\(explorer.log)") }
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder.url.path) == ["orders.csv"])
    }

    @Test func eventFilesGiveTheSameHistoryInAnyOrderAndFromAPipe() throws {
        try writeExport()
        let expected = try trend(try explore("orders.csv --currency EUR"))
        let stray = Order(customer: 1, time: Date(timeIntervalSince1970: 1_735_000_000), cents: 100)
        try writeEvents(orders.sorted { $0.customer < $1.customer } + [stray], to: "by-customer")
        let piped = try explore("- < <(cat by-customer)")
        #expect(try trend(piped) == expected)
        #expect(try piped.json("/v1/names")["currency"] as? String == "EUR")
        #expect(piped.log.contains("have been sorted") && piped.log.contains("Left out: 1 event dated"), "\(piped.log)")
        try writeEvents(orders.filter { $0.customer % 2 == 0 }, to: "even.ndjson")
        try writeEvents(orders.filter { $0.customer % 2 == 1 }, to: "odd.ndjson")
        #expect(try trend(try explore("even.ndjson odd.ndjson")) == expected)
        try FileManager.default.createDirectory(at: folder.url("parts"), withIntermediateDirectories: false)
        try writeEvents(Array(orders.dropFirst(5)), to: "parts/a.ndjson")
        try writeEvents(Array(orders.prefix(5)), to: "parts/b.ndjson")
        #expect(try trend(try explore("parts")) == expected)
    }

    @Test func theLastDayCountsOnlyIfItIsComplete() throws {
        // The shop takes an order at 09:00 and one at 18:00 each day until 2023-03-01.
        let all = (0..<120).map { (half: Int) in
            let seconds = 1_672_531_200 + half / 2 * 86_400 + (half % 2 + 1) * 32_400
            return Order(customer: half, time: Date(timeIntervalSince1970: Double(seconds)), cents: 100)
        }
        func lastDay(_ orders: [Order], _ name: String) throws -> String? {
            let rows = orders.map { "c\($0.customer),\($0.timeText),\($0.amount)\n" }
            _ = try folder.write("Customer,Date,Total\n" + rows.joined(), to: name)
            return (try explore("\(name) --currency EUR").json("/v1/overview")["period"] as? [String: Any])?["to"]
                as? String
        }
        #expect(try lastDay(all, "whole.csv") == "2023-03-01")
        #expect(try lastDay(all.dropLast(), "morning.csv") == "2023-02-28")
        #expect(try lastDay(all, "orders-2024-05-05.csv") == "2023-03-01")
    }

    @Test func aConfigurationNeedsOnlyItsRules() throws {
        try writeExport { $0 % 10 == 9 ? "USD" : "GBP" }
        _ = try folder.write("preset: four-tier\n", to: "rules.yaml")
        let explorer = try explore("orders.csv --config rules.yaml --exported 2024-07-02T12:00:00Z")
        let names = try explorer.json("/v1/names")
        #expect(names["currency"] as? String == "GBP" && names["windows"] as? [Int] == [90])
        #expect(try explorer.json("/v1/overview")["as_of"] as? String == "2024-07-02T12:00:00.000Z")
        #expect(explorer.log.contains("Left out: \(orders.count / 10) events (unknown_currency)"), "\(explorer.log)")
    }

    @Test func aMissingCurrencyIsPromptedForOnlyAtATerminal() throws {
        try writeExport()
        let refused = try shell("$RFMD explore orders.csv")
        #expect(refused.status == 1 && refused.errorText.contains("--currency"), "\(refused.errorText)")
        let terminal = #"python3 -uc 'import pty, sys; pty.spawn(sys.argv[1:])' setpriv --pdeathsig KILL"#
        let explorer = try RunningExplorer(
            "\(terminal) $RFMD explore orders.csv < <(echo chf; echo yes; sleep 5)", in: folder.url)
        #expect(try explorer.json("/v1/names")["currency"] as? String == "CHF")
    }

    @Test func aPortInUseAndUnusableFilesAreRefused() throws {
        try writeExport()
        let explorer = try explore("orders.csv --currency EUR --listen 127.0.0.1:0")
        let port = try #require(explorer.link?.firstMatch(of: /:(\d+)\//)?.1)
        let taken = try shell("$RFMD explore orders.csv --currency EUR --listen \(port)")
        #expect(taken.status == 1 && taken.errorText.contains("--listen"), "\(taken.errorText)")
        let unusable = try shell(#"echo '{"id":1}' | $RFMD explore -"#)
        #expect(unusable.status == 1 && unusable.errorText.contains("no record could be used"))
        let missing = try shell("$RFMD explore other.csv")
        #expect(missing.status == 1 && missing.errorText.contains("cannot open 'other.csv'"))
    }

    @Test(
        .enabled(if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil, "set RFMD_TEST_DATA"),
        .enabled(if: TestMode.isLong, "it is slow: run `make long`"),
        arguments: [
            ("xz -dc $RFMD_TEST_DATA/online_retail/*.csv.xz", "--currency GBP --zone Europe/London", 4_339),
            (
                #"xz -dc $RFMD_TEST_DATA/cdnow/CDNOW_master.txt.xz | sed -E 's/^ +//; s/ +/,/g'"#,
                "--currency USD --zone America/New_York", 23_570
            ),
        ])
    func aRealShopHasNoEmptyChart(unpack: String, options: String, customers: Int) throws {
        try #require(try shell("\(unpack) > orders.csv").status == 0)
        let explorer = try explore("orders.csv \(options)")
        #expect(try explorer.json("/v1/count")["total"] as? Int == customers)
        for period in ["30d", "90d", "month", "quarter"] {
            for kpi in try explorer.rows("/v1/overview?period=\(period)", "kpis") {
                let isOfToday = ["value_at_risk", "expected_loss", "revenue_at_risk"].contains(kpi["id"] as? String)
                let isCompared = isOfToday || kpi["withheld"] as? Bool == true || !(kpi["previous"] is NSNull)
                #expect(!(kpi["value"] is NSNull) && isCompared, "\(period): \(kpi)")
            }
            #expect(try explorer.rows("/v1/tiers?period=\(period)", "flows").count > 3)
        }
        #expect(try explorer.rows("/v1/trend?days=364", "points").allSatisfy { $0["customers"] is [String: Int] })
        #expect(try explorer.rows("/v1/revenue", "months").count >= 13)
        #expect(try explorer.rows("/v1/cohorts", "cohorts").count >= 3)
        #expect(try explorer.rows("/v1/follow-up", "rows").count >= 20)
    }

    /// The rule of Potential is "under 70 days since the last order", but 483 of its customers have been silent longer.
    @Test(
        .enabled(if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil, "set RFMD_TEST_DATA"),
        .enabled(if: TestMode.isLong, "it is slow: run `make long`"))
    func onlineRetailsRulesAccountForThoseWhoDoNotMeetThem() throws {
        try #require(try shell("xz -dc $RFMD_TEST_DATA/online_retail/*.csv.xz > orders.csv").status == 0)
        let tiers = try explore("orders.csv --currency GBP --zone Europe/London").rows("/v1/tiers", "rungs")
        let kept = try #require(tiers.first { $0["rung"] as? String == "potential" }?["kept"] as? [String: Any])
        #expect(["by_margin", "by_hold", "by_grace"].compactMap { kept[$0] as? Int }.reduce(0, +) == 483)
    }

    @Test(.enabled(if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil, "set RFMD_TEST_DATA"))
    func theFirstCallsReachTheRevenueThatOnlineRetailLoses() throws {
        // This writes the rows before the cut to a file, and prints the net spend of each customer who never returns.
        let split = try shell(
            """
            xz -dc $RFMD_TEST_DATA/online_retail/*.csv.xz | awk -F, '
                NR == 1 || $(NF-3) < "2011-09-09" { print > "orders.csv"; spend[$(NF-1) + 0] += $(NF-4) * $(NF-2); next }
                $(NF-4) > 0 { back[$(NF-1) + 0] = 1 }
                END { for (id in spend) if (!(id in back) && spend[id] > 0) print id, spend[id] }'
            """)
        let gone = split.outputText.split(separator: "\n").map { $0.split(separator: " ").compactMap { Double($0) } }
        try #require(split.status == 0 && gone.count > 1_000, "\(split.errorText)")
        let rows = try explore("orders.csv --currency GBP --zone Europe/London").rows("/v1/follow-up?limit=100", "rows")
        let listed = Set(rows.compactMap { Double($0["customer_id"] as? String ?? "") })
        let reached = gone.filter { listed.contains($0[0]) }.reduce(0.0) { $0 + $1[1] }
        let share = reached / gone.reduce(0.0) { $0 + $1[1] }
        print("The first 100 follow-ups hold \(share) of the yearly spend that is lost.")
        #expect(listed.count == 100 && share >= 0.12)
    }
}
#endif
