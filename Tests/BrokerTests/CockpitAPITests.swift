// Tests what a running cockpit offers to other programs: responses that match the OpenAPI description, metrics, and an
// initial load that misses no events. The cockpit is rfmd's web UI and query API. An initial load is an export of all
// customers, together with the offsets in the output topics from which a consumer must continue.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct CockpitAPI {
        @Test(.needsKafka) func everyResponseMatchesTheOpenAPIDescription() throws {
            let shop = try ShopWithCockpit("openapi")
            try shop.simulate(days: 60)
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            // Lookups wait for the first confirmed catch-up, and then follow new orders.
            func orders() throws -> Int {
                let arguments = [
                    "-s", "--unix-socket", shop.files.url("socket").path, "http://localhost/v1/profiles/c1",
                ]
                return try Command.run("curl", arguments).outputText.firstMatch(of: /"orders_total":(\d+)/).flatMap {
                    Int($0.1)
                } ?? 0
            }
            try wait(for: "a profile") { try orders() == 20 }
            try shop.simulate(days: 3)
            try wait(for: "a newer profile") { try orders() == 21 }
            try shop.awaitExpectedState(cockpit)
            let script = Repository.root.appending(path: "Tests/BrokerTests/Support/openapi.py").path()
            // Only Debian's own interpreter can import the Debian package that the script needs.
            let run = try Command.run("/usr/bin/python3", [script, shop.files.url("socket").path, "c1"])
            #expect(run.status == 0 && run.outputText.wholeMatch(of: /\d\d+ responses\n/) != nil, "\(run)")

            // The health and metrics endpoints need no session and reveal no customer data.
            let found = try #require(cockpit.log.firstRange(of: #/http://127\.0\.0\.1:\d+/#))
            let address = String(cockpit.log[found])
            #expect(try WebResponse.fetch("\(address)/v1/customers").status == 401)
            let ready = try WebResponse.fetch("\(address)/readyz?verbose&behind=60")
            #expect(ready.body == "[+]brokers ok\n[+]shards ok\n[+]behind ok\ncheck passed\n")
            let metrics = try WebResponse.fetch("\(address)/metrics").body
            #expect(try Promtool.run(["check", "metrics"], input: metrics) == "")
            #expect(
                metrics.contains("\nrfmd_cockpit_defects_total 0\n")
                    && metrics.contains("\nrfmd_cockpit_shards_away 0\n"))
            #expect(!metrics.contains("c1"))
            try daemon.stop()
            try cockpit.stop()
        }

        /// The state as a CRM would keep it: each customer's rung (segment) in each ladder (segmentation), and their
        /// warnings.
        private struct CRMState: Equatable {
            var rungs: [String: [String: String]] = [:]
            var warnings: [String: Set<String>] = [:]

            init(_ lines: some Sequence<Substring>, ladders: [String]) throws {
                for line in lines {
                    let row = try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
                    let id = try #require(row["customer_id"] as? String)
                    for ladder in ladders { rungs[id, default: [:]][ladder] = row[ladder] as? String }
                    warnings[id] = Set(row["warnings"] as? [String] ?? [])
                }
            }

            mutating func apply(_ event: StoredRecord, ladder: String?) throws {
                let value = try JSONSerialization.jsonObject(with: Data(event.value ?? [])) as? [String: Any]
                let data = try #require(value?["data"] as? [String: Any])
                let id = try #require(data["customer_id"] as? String)
                if let ladder {
                    rungs[id, default: [:]][ladder] = data["to"] as? String
                    if warnings[id] == nil { warnings[id] = [] }
                } else if let warning = data["warning"] as? String {
                    if (value?["type"] as? String)?.contains("resolved") == true {
                        warnings[id, default: []].remove(warning)
                    } else {
                        warnings[id, default: []].insert(warning)
                    }
                }
            }
        }

        /// This shop has an intake, the stage that maps and repartitions records. Once the daemon has stopped, nothing
        /// confirms that the intake has read all of its sources, so a query returns the state as of the last batch.
        @Test(.timeLimit(.minutes(2))) func queriesWorkAfterTheDaemonStops() throws {
            let shop = try ShopWithCockpit("stopped")
            shop.clock = "wall"
            try shop.addSource()
            let now = ISO8601DateFormatter().string(from: Date())
            try shop.fixture.producer().send(
                (0..<9).map { NewRecord("c\($0)", purchase("c\($0)", "e\($0)", "10.00", now)) }, to: shop.inputs[0])
            let daemon = try shop.startDaemon().awaitReady()
            try wait(for: "all nine customers", context: "\(daemon.log)") { try shop.queriedState().count == 9 }
            try daemon.stop()
            let minuteLater = PlannedFault(action: .shiftClock, point: "clock", milliseconds: 60_000)
            let query =
                try minuteLater.environment.map { "\($0)=\($1)" }
                + [Repository.binary(), "query", "--config", daemon.configuration]
            let rows = try Command.run("env", query + ["--json", "--sort", "customer_id"])
            #expect(rows.outputText.split(separator: "\n").count == 9, "\(rows.errorText)")
            let count = try Command.run("env", query + ["--count"])
            #expect(count.outputText == "9\n")
            #expect(count.errorText.contains("there has been no update from the daemon since"), "\(count.errorText)")
        }

        @Test func initialLoadListsMutedWarnings() throws {
            let fixture = try DaemonFixture("muted", partitions: 1)
            let backfill = [RecordHeader(name: "rfm-backfill", value: Array("true".utf8))]
            try fixture.producer().send(
                [("old", backfill), ("new", [])].map {
                    NewRecord($0, purchase($0, "e", "10", "2025-01-01T00:00:00Z"), headers: $1)
                },
                to: fixture.inputs[0])
            let daemon = try fixture.startDaemon {
                $0.extraYAML = """
                    warnings: [{ name: once, severity: low, when: "orders_total == 1" }]
                    cockpit: { socket: "\(fixture.folder.url("socket").path)" }
                    """
            }.awaitReady()
            try fixture.awaitDrained(daemon)
            let load = try Command.run(
                try Repository.binary(), ["query", "--json", "--offsets", "--config", daemon.configuration])
            let suffixes = load.outputText.split(separator: "\n").dropFirst().map {
                $0.split(separator: "\"warnings\":").last
            }
            #expect(suffixes == [#"["once"],"muted_warnings":["once"]}"#, #"["once"]}"#], "\(load.errorText)")
            try daemon.stop()
        }

        /// Orders keep arriving during each load.
        @Test func initialLoadPlusLaterEventsGivesTheCurrentState() throws {
            let shop = try ShopWithCockpit("loaded")
            let outputs = shop.fixture.outputs
            let ladders = outputs.ladders.keys.sorted()
            try shop.simulate(days: 30)
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            let configuration = try shop.writeConfiguration()
            var loads: [URL] = []
            for iteration in 0..<4 {
                let file = shop.files.url("load-\(iteration)")
                let load = try BackgroundProcess(
                    try Repository.binary(), ["query", "--json", "--offsets", "--config", configuration],
                    environment: ProcessInfo.processInfo.environment, log: file)
                // The limit keeps the shop's days, which begin in 2025, from running into the future.
                for _ in 0..<60 where load.process.isRunning {
                    try shop.simulate(days: 2, customers: 40 + 10 * iteration)
                    usleep(50_000)
                }
                #expect(try load.waitForExit() == 0)
                loads.append(file)
            }
            // After a slow load, everyone is in the top tier, so only new customers change the state.
            try shop.simulate(days: 10, customers: 140)
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            let expected = try CRMState(try shop.queriedState().map { $0[...] }, ladders: ladders)
            for file in loads {
                let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
                let first =
                    try JSONSerialization.jsonObject(with: Data(try #require(lines.first).utf8)) as? [String: Any]
                let offsets = try #require(first?["next_offsets"] as? [String: [Int64]])
                #expect(Set(offsets.keys) == Set(shop.fixture.eventTopics))
                var crm = try CRMState(lines.dropFirst(), ladders: ladders)
                let before = crm
                for ladder in ladders.map({ Optional($0) }) + [nil] {
                    let topic = ladder.map(outputs.topic(ofLadder:)) ?? outputs.warnings
                    for event in try shop.fixture.read(topic)
                    where event.offset >= offsets[topic]?[Int(event.partition.partition)] ?? .max {
                        try crm.apply(event, ladder: ladder)
                    }
                }
                #expect(crm == expected)
                #expect(before != expected, "no event changed the state after the load")
            }
            try daemon.stop()
            try cockpit.stop()
        }
    }
}
