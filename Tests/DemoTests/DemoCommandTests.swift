// Runs `rfmd demo` as a user does, end to end through the embedded broker, and checks its summary.
import Foundation
import TestSupport
import Testing

@Suite struct DemoCommandTests {
    @Test func demoEndsWithAllRecordsProcessed() throws {
        let demo = try Command.run(try Repository.binary(), ["demo", "--duration", "3s", "--json"])
        #expect(demo.status == 0, "\(demo.errorText)")
        let summary = try #require(try JSONSerialization.jsonObject(with: demo.output) as? [String: Int])
        #expect(Set(summary.keys) == ["events", "customers", "tier_changes", "warnings", "lag"])
        #expect(summary["lag"] == 0)
        #expect(summary["events", default: 0] > 1_000)
        #expect(summary["tier_changes", default: 0] > 0)
        #expect(summary["warnings", default: 0] > 0)
    }

    /// With `--stay`, the cockpit shows the demo's shop, including its history. The shop is old enough for a fit.
    @Test func demoShowsItsShopInTheCockpit() throws {
        let folder = try TemporaryFolder()
        let log = folder.url("log")
        let demo = try BackgroundProcess(
            Repository.binary(), ["demo", "--duration", "9s", "--stay"], environment: [:], log: log)
        defer { demo.signal(SIGKILL) }
        var link = ""
        try wait(for: "the cockpit's link", seconds: 90) {
            let text = try String(contentsOf: log, encoding: .utf8)
            link = text.firstMatch(of: #/http://127\.0\.0\.1:\d+/enter\?token=\w+/#).map { String($0.0) } ?? ""
            return !link.isEmpty
        }
        let output = try String(contentsOf: log, encoding: .utf8)
        #expect(output.contains(#/fitted on \d+ customers: churn_risk looks \d+ days ahead/#), "\(output)")
        // Only a daemon that has taken up the fit emits a risk.
        #expect(output.contains(#/: warning \w+, \w+, risk \d+ %/#), "\(output)")
        #expect(output.contains(#/downgrades +[1-9]\d* announced/#), "\(output)")
        let script = """
            import http.client, json, sys, time, urllib.parse
            link = urllib.parse.urlparse(sys.argv[1])
            def ask(path, cookie=""):
                connection = http.client.HTTPConnection(link.netloc, timeout=20)
                connection.request("GET", path, headers={"Cookie": cookie})
                return connection.getresponse()
            cookie = ask(f"{link.path}?{link.query}").getheader("Set-Cookie").split(";")[0]
            for _ in range(60):
                points = json.loads(ask("/v1/trend?days=28", cookie).read())["points"]
                if all(sum(point["customers"].values()) > 0 for point in points if None not in point["customers"].values()):
                    if None not in points[0]["customers"].values(): break
                time.sleep(0.5)
            print(len(points), None not in points[0]["customers"].values())
            """
        let run = try Command.run("python3", ["-c", script, link])
        #expect(run.outputText == "5 True\n", "\(run.errorText)")
        demo.signal(SIGINT)
        #expect(try demo.waitForExit() == 0)
    }
}
