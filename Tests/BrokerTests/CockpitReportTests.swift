// Tests that the cockpit's aggregates and history match the state that the engine computes from the events up to each
// day. The cockpit is rfmd's web UI and query API.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct CockpitReports {
        /// A shop that runs on event time and has a history of orders.
        final class Shop: ProcessShop {
            let fixture: DaemonFixture
            let files: TemporaryFolder
            private let producer: any RecordProducer
            private var sent: [(day: Int, json: String)] = []
            private(set) var today = -1

            init(_ label: String) throws {
                fixture = try DaemonFixture(label, partitions: 2)
                files = try TemporaryFolder()
                producer = try fixture.producer()
            }

            var yaml: String {
                fixture.yaml {
                    $0.extraYAML = """
                        cockpit:
                          { listen: "127.0.0.1:0", socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit-data").path)",
                            lists: [ { name: call-today, where: "recency >= 0", sort: -spend_total, limit: 7, folder: "\(files.url.path)",
                              mail: [ mei@shop.example ] } ] }
                        """
                }
            }

            /// Produces events for frequent, occasional and lapsed customers. Each day ends with a click in both
            /// partitions.
            func simulate(days: Int) throws {
                for _ in 0..<days {
                    today += 1
                    for number in 0..<60 where today >= number && (today + number) % (number % 12 + 2) == 0 {
                        if number % 5 == 0 && today > 70 { continue }
                        let id = "c\(number)-\(today)"
                        try send(number, purchase("c\(number)", id, "\(number * 4 + 20).50", time(9)))
                    }
                    for number in 0..<2 { try send(number, click("c\(number)", "k\(number)-\(today)", time(23))) }
                }
                try producer.flush()
            }

            /// Produces records that are not valid JSON.
            func sendInvalid(_ count: Int) throws {
                for number in 0..<count {
                    try producer.send(NewRecord("c1", "no JSON \(number)"), to: fixture.inputs[0], partition: 1)
                }
                try producer.flush()
            }

            private func time(_ hour: Int) -> String {
                let start = Date(timeIntervalSince1970: 1_735_689_600)
                return (start + Double(today) * 86_400 + Double(hour) * 3_600).ISO8601Format()
            }

            private func send(_ number: Int, _ json: String) throws {
                sent.append((today, json))
                try producer.send(NewRecord("c\(number)", json), to: fixture.inputs[0], partition: Int32(number % 2))
            }

            /// Returns the number of customers per tier at the end of `day`, by replaying the events up to then.
            func replayedTierCounts(until day: Int) throws -> [String: Int] {
                let events = sent.filter { $0.day <= day }.map { $0.json + "\n" }.joined()
                let file = try files.write(events, to: "until.ndjson")
                let end = Date(timeIntervalSince1970: 1_735_689_600 + Double(day + 1) * 86_400 - 1)
                let run = try command(
                    "replay", "--until", end.ISO8601Format(), "--state",
                    files.url("state").path, file)
                guard run.status == 0 else { throw UnmetExpectation("rfmd replay failed: \(run.errorText)") }
                var counts: [String: Int] = [:]
                for line in try String(contentsOf: files.url("state"), encoding: .utf8).split(separator: "\n") {
                    let customer = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
                    if let tier = customer?["tier"] as? String { counts[tier, default: 0] += 1 }
                }
                return counts
            }

            /// Sends an HTTP request over the Unix socket, as any local program would.
            func request(_ path: String, _ parameters: [String: String] = [:], post: String? = nil) throws -> (
                status: Int, body: [String: Any]
            ) {
                var arguments = ["-sS", "--max-time", "60", "--unix-socket", files.url("socket").path]
                arguments += parameters.flatMap { ["--url-query", "\($0.key)=\($0.value)"] }
                if let post { arguments += ["--json", post] }
                let run = try Command.run(
                    "curl", arguments + ["-w", "%{stderr}%{http_code}", "http://localhost\(path)"])
                guard let status = Int(run.errorText) else {
                    throw UnmetExpectation("no valid response: \(run.errorText)")
                }
                if run.output.isEmpty { return (status, [:]) }
                return (status, try JSONSerialization.jsonObject(with: run.output) as? [String: Any] ?? [:])
            }

            /// Waits until the trend is complete and returns its points, keyed by the number of days since the shop
            /// opened.
            func trend(_ cockpit: DaemonProcess) throws -> [Int: [String: Int]] {
                try cockpit.awaitReady()
                var points: [Int: [String: Int]] = [:]
                try wait(
                    for: "the history up to day \(today)", seconds: 60,
                    context: "\(cockpit.status)\n\(cockpit.log.suffix(2_000))"
                ) {
                    let response = try request("/v1/trend", ["days": "56"])
                    guard response.status == 200, let reported = response.body["points"] as? [[String: Any]] else {
                        return false
                    }
                    points = [:]
                    for (index, point) in reported.reversed().enumerated() {
                        guard let counts = point["customers"] as? [String: Int] else { return false }
                        points[today - 7 * index] = counts.filter { $0.value > 0 }
                    }
                    let last = try replayedTierCounts(until: today)
                    return points[today] == last
                }
                return points
            }
        }

        @Test func historyMatchesAReplayOfEachDay() throws {
            let shop = try Shop("daily-counts")
            try shop.simulate(days: 100)
            let daemon = try shop.start()
            try shop.fixture.awaitDrained(daemon)
            let cockpit = try DaemonProcess(shop.yaml, subcommand: "cockpit")
            let points = try shop.trend(cockpit)
            #expect(points.count == 9)
            let expected = try Dictionary(
                uniqueKeysWithValues: points.keys.map { ($0, try shop.replayedTierCounts(until: $0)) })
            #expect(points == expected)
            try checkAggregatesMatchTheirQueries(shop)
            try checkFollowUpMarks(shop)
            try checkListDelivery(shop)
            try checkAlerts(shop)
            // The cockpit is down for several days, and later loses its database. It must recover everything from
            // the topics.
            try cockpit.kill9()
            try shop.simulate(days: 7)
            try shop.fixture.awaitDrained(daemon)
            let second = try DaemonProcess(shop.yaml, subcommand: "cockpit")
            let later = try shop.trend(second)
            #expect(later.filter { $0.key < 100 } == points.filter { $0.key > 44 })
            try second.stop()
            for name in ["history.db", "history.db-wal", "history.db-shm"] {
                try? FileManager.default.removeItem(at: shop.files.url("cockpit-data").appending(path: name))
            }
            let third = try DaemonProcess(shop.yaml, subcommand: "cockpit")
            #expect(try shop.trend(third) == later)
            try third.stop()
            try daemon.stop()
        }

        /// Checks that each aggregate equals the number of customers that its drill-down query selects.
        private func checkAggregatesMatchTheirQueries(_ shop: Shop) throws {
            var checked = 0
            func check(_ aggregate: [String: Any], _ name: String) throws {
                guard let value = aggregate["customers"] as? Int else { return }
                var query: [String: String] = [:]
                if let rule = aggregate["where"] as? String { query["where"] = rule }
                if let moved = aggregate["moved"] as? [String: String] { query.merge(moved) { $1 } }
                guard !query.isEmpty else { return }
                let count = try shop.request("/v1/count", query).body["total"] as? Int
                #expect(count == value, "\(name): \(query)")
                checked += 1
            }
            let tiers = try shop.request("/v1/tiers", ["period": "30d"]).body
            for name in ["rungs", "flows", "funnel"] {
                for aggregate in try #require(tiers[name] as? [[String: Any]]) { try check(aggregate, name) }
            }
            let matrix = try #require(tiers["matrix"] as? [String: Any])
            for cell in try #require(matrix["cells"] as? [[String: Any]]) { try check(cell, "matrix") }
            let rules = try shop.request("/v1/rules").body
            for warning in try #require(rules["warnings"] as? [[String: Any]]) { try check(warning, "warnings") }
            let cohorts = try #require(try shop.request("/v1/cohorts").body["cohorts"] as? [[String: Any]])
            #expect(cohorts.compactMap { $0["customers"] as? Int }.reduce(0, +) > 50)
            for cohort in cohorts {
                try check(cohort, "cohorts")
                for month in try #require(cohort["retained"] as? [[String: Any]]) { try check(month, "retained") }
            }
            #expect(try shop.request("/v1/names").body["has_clicks"] as? Bool == true)
            #expect(checked > 30)
            // The shop's last day is unfinished, so the period ends a day earlier.
            let period = try #require(tiers["period"] as? [String: Any])
            #expect(period["from"] as? String == "2025-03-11" && period["to"] as? String == "2025-04-09")
            let count = try shop.command("query", "--moved", "2025-03-11..2025-04-09", "--count").outputText
            let flows = try #require(tiers["flows"] as? [[String: Any]])
            #expect(count == "\(flows.reduce(0) { $0 + ($1["customers"] as? Int ?? 0) })\n")
            // The counts in a rules preview must also match their queries.
            let draft = #"{"ladders":{"tier":{"high_value":"orders(90d) >= 3"}}}"#
            let preview = try shop.request("/v1/rules/preview", post: draft)
            #expect(preview.status == 200 && (preview.body["moved"] as? Int ?? 0) > 0)
            let moves = try #require(preview.body["moves"] as? [[String: Any]])
            #expect(moves.allSatisfy { $0["where"] is String })
            for move in moves { try check(move, "preview") }
            #expect((preview.body["configuration"] as? String)?.contains("when: 'orders(90d) >= 3'") == true)
            let wrong = try shop.request(
                "/v1/rules/preview", post: #"{"ladders":{"tier":{"high_value":"orders(90d) >> 3"}}}"#)
            #expect(wrong.status == 422 && wrong.body["rung"] as? String == "high_value" && wrong.body["offset"] is Int)
        }

        /// Checks the alerts for rejected records and for customers who are one order short of the highest tier.
        private func checkAlerts(_ shop: Shop) throws {
            func alerts() throws -> [String: [String: Any]] {
                let all = try #require(try shop.request("/v1/overview").body["alerts"] as? [[String: Any]])
                return Dictionary(uniqueKeysWithValues: all.map { ($0["id"] as? String ?? "", $0) })
            }
            #expect(try alerts()["rejected"] == nil)
            try shop.sendInvalid(8)
            try wait(for: "the alert", seconds: 30) { try alerts()["rejected"]?["value"] as? Int == 8 }
            let reasons = try shop.request("/v1/operations").body["rejected"] as? [[String: Any]]
            #expect(reasons?.map { $0["reason"] as? String } == ["not_json"])
            if let short = try alerts()["one_order_short"] {
                let rule = try #require(short["where"] as? String)
                #expect(try shop.request("/v1/count", ["where": rule]).body["total"] as? Int == short["value"] as? Int)
            }
        }

        /// Checks that a list is written to its folder and passed to the local sendmail.
        private func checkListDelivery(_ shop: Shop) throws {
            let program = try shop.files.write(
                "#!/bin/sh\necho \"$@\" > \"$0.sent\"\ncat >> \"$0.sent\"\n", to: "sendmail")
            #expect(chmod(program, 0o755) == 0)
            let configuration = try shop.writeConfiguration()
            let run = try Command.run(
                "env",
                [
                    "PATH=\(shop.files.url.path):/usr/bin:/bin", try Repository.binary(), "query", "--config",
                    configuration,
                    "--list", "call-today", "--deliver",
                ])
            #expect(run.status == 0 && run.outputText.hasPrefix("7 customers: "), "\(run.errorText)")
            let names = try FileManager.default.contentsOfDirectory(atPath: shop.files.url.path)
            let file = try #require(names.first { $0.hasPrefix("call-today-") && $0.hasSuffix(".csv") })
            let table = try Data(contentsOf: shop.files.url(file))
            #expect(table.split(separator: 0x0A).count == 8)
            let mail = try String(contentsOfFile: program + ".sent", encoding: .utf8)
            #expect(mail.hasPrefix("-i -- mei@shop.example\nTo: mei@shop.example\nSubject: call-today: 7 customers\n"))
            let attached = try #require(mail.split(separator: "\n\n").last?.split(separator: "\n--").first)
            #expect(Data(base64Encoded: String(attached.replacing("\n", with: ""))) == table)
            let none = try shop.command("query", "--list", "other")
            #expect(none.status == 64 && none.errorText.contains("the configured lists are call-today"))
        }

        private func checkFollowUpMarks(_ shop: Shop) throws {
            let list = try shop.request("/v1/follow-up").body
            let rows = try #require(list["rows"] as? [[String: Any]])
            let customer = try #require(rows.first?["customer_id"] as? String)
            let all = try #require((list["all"] as? [String: Any])?["customers"] as? Int)
            #expect(try shop.request("/v1/follow-up/\(customer)", post: #"{"done":true}"#).status == 204)
            #expect(try (shop.request("/v1/follow-up").body["all"] as? [String: Any])?["customers"] as? Int == all - 1)
            let done = try shop.request("/v1/follow-up", ["reason": "done"]).body["rows"] as? [[String: Any]]
            #expect(done?.map { $0["customer_id"] as? String } == [customer])
            #expect(try shop.request("/v1/follow-up/\(customer)", post: #"{"done":false}"#).status == 204)
            #expect(try (shop.request("/v1/follow-up").body["all"] as? [String: Any])?["customers"] as? Int == all)
            #expect(try shop.request("/v1/follow-up/nobody", post: #"{"done":true}"#).status == 404)
        }
    }
}
