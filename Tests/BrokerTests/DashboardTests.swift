// Evaluates the Grafana dashboard's queries with promtool, on the metrics of a daemon with the file of `rfmd init`.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct Dashboard {
        /// Returns each panel's queries, with the dashboard's variables filled in.
        private func queries() throws -> [(panel: String, query: String)] {
            let panels = try jsonObject(Repository.text("docs/alerts/rfmd.json"))["panels"] as? [[String: Any]] ?? []
            return panels.flatMap { panel in
                (panel["targets"] as? [[String: Any]] ?? []).map { target in
                    let query = (target["expr"] as? String ?? "").replacing("$job", with: "rfmd")
                        .replacing("$instance", with: ".*").replacing("$__rate_interval", with: "5m")
                    return (panel["title"] as? String ?? "", query)
                }
            }
        }

        /// Returns the value of each series, with the labels that Prometheus adds.
        private func scrape(_ address: String) throws -> [String: String] {
            let lines = try WebResponse.fetch("http://\(address)/metrics").body.split(separator: "\n")
            return lines.reduce(into: [:]) { series, line in
                guard let match = line.wholeMatch(of: /(\w+)(?:\{(.*)\})? (\S+)/) else { return }
                series[#"\#(match.1){job="rfmd",instance="a",\#(match.2 ?? "")}"#] = String(match.3)
            }
        }

        @Test func everyPanelHasDataAndCountsTheIntakesRejections() throws {
            let fixture = try DaemonFixture("dashboard")
            let path = fixture.folder.url("rfmd.yaml").path
            let options = [
                "--brokers", fixture.cluster.bootstrap, "--topic", fixture.inputs[0], "--name", fixture.name,
            ]
            try #require(try Command.run(Repository.binary(), ["init", path] + options).status == 0)
            let address = "127.0.0.1:\(try reservePort())"
            let yaml = try String(contentsOfFile: path, encoding: .utf8).replacing(
                /127\.0\.0\.1:\d+" \}/, with: "\(address)\" }")
            let daemon = try DaemonProcess(yaml.replacing("snapshots:\n", with: "snapshots:\n  every: 1s\n"))
                .awaitReady()
            try daemon.awaitStatus("intake lag 0")
            let before = try scrape(address)
            let now = ISO8601DateFormatter().string(from: Date())
            let records =
                (0..<6).map { NewRecord("c\($0)", "not JSON") } + [NewRecord("c", purchase("c", "e", "9", now))]
            try fixture.producer().send(records, to: fixture.inputs[0])
            try daemon.awaitStatus("rejected 6")
            try wait(for: "a snapshot of the customer", context: daemon.status) {
                try daemon.status.contains("1 customer,")
                    && scrape(address).keys.contains { $0.hasPrefix("rfmd_snapshot_duration_seconds") }
            }
            let after = try scrape(address)
            try daemon.stop()

            // The first sample is a day before the last, so `increase` has nothing to extrapolate.
            let series = after.map { ["series": $0, "values": "\(before[$0] ?? "0")x1438 \($1)x1"] }
            func check(_ query: String, is value: Int) -> [String: Any] {
                ["expr": query, "eval_time": "1d", "exp_samples": [["labels": "{}", "value": value]]]
            }
            let all = try queries()
            func query(_ panel: String, _ index: Int = 0) -> String { all.filter { $0.panel == panel }[index].query }
            // No shard rejects a record that the intake has mapped.
            let checks =
                all.map(\.query).filter { $0 != query("Rejected records by reason") }.map {
                    check("count(\($0)) > bool 0", is: 1)
                } + [
                    check("round(\(query("Rejected in the last day")))", is: 6), check(query("Customers"), is: 1),
                    check("\(query("Events, dead letters and timers per second", 1)) > bool 0", is: 1),
                    check("sum(\(query("Records per second, by result", 1))) > bool 0", is: 1),
                ]
            let test = ["tests": [["interval": "1m", "input_series": series, "promql_expr_test": checks]]]
            let file = fixture.folder.url("test.yml")
            try JSONSerialization.data(withJSONObject: test, options: .withoutEscapingSlashes).write(to: file)
            #expect(try Promtool.run(["test", "rules", file.path]) == "")
        }
    }
}
