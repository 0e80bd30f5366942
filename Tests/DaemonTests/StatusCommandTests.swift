// Checks that `rfmd status` and `rfmd top` show the state of a running daemon, and explain what to do if they cannot
// reach one.
import Foundation
import TestSupport
import Testing
import Worker

@testable import Commands
@testable import Processes

@Suite struct StatusCommandTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func configuration(_ extra: String) throws -> String {
        try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1", properties: { sasl.password: { file: /nowhere } } }
            inputs: [{ topic: t }]
            snapshots: { folder: \(folder.url("snapshots").path) }
            \(extra)
            """, to: "rfmd.yaml")
    }

    @Test(arguments: ["status", "top"]) func unreachableDaemonIsReportedWithAdvice(command: String) throws {
        let withoutHTTP = try Command.run(Repository.binary(), [command, "--config", configuration("")])
        #expect(
            withoutHTTP.status == 1
                && withoutHTTP.errorText.contains("Add http: { listen: \"127.0.0.1:9469\" } to it, and restart"))
        let stoppedConfig = try configuration("http: { listen: \"127.0.0.1:\(try reservePort())\" }")
        let refused = try Command.run(Repository.binary(), [command, "--config", stoppedConfig])
        #expect(refused.status == 1)
        if command == "status" {
            #expect(refused.errorText.contains("cannot reach the daemon at http://127.0.0.1:"))
            #expect(refused.errorText.contains("Is it running (systemctl status rfmd)"))
        }
    }

    #if SLOW_TESTS
    @Test func aRunningDaemonIsShown() throws {
        let config = try configuration("http: { listen: \"127.0.0.1:\(try reservePort())\" }")
        // No broker responds, so the daemon waits and reports that it is not ready.
        let plain = try String(contentsOfFile: config, encoding: .utf8)
            .replacing(", properties: { sasl.password: { file: /nowhere } }", with: "")
        let running = try folder.write(plain, to: "running.yaml")
        let child = try BackgroundProcess(
            Repository.binary(), ["run", "--config", running], environment: [:], log: folder.url("log"))
        defer {
            child.signal(SIGKILL)
            child.process.pollUntilExit()
        }
        try wait(for: "the daemon to respond", seconds: 20) {
            try Command.run(Repository.binary(), ["status", "--config", config]).status == 0
        }
        let report = try Command.run(Repository.binary(), ["status", "--config", config]).outputText
        #expect(report.contains("\nnot ready: brokers failed: no broker has responded yet\n"), "\(report)")
        #expect(report.contains("\nrecords     0: 0 accepted, 0 duplicate, 0 skipped, 0 rejected\n"), "\(report)")
        let json = try Command.run(Repository.binary(), ["status", "--json", "--config", config]).output
        let object = try #require(try JSONSerialization.jsonObject(with: json) as? [String: Any])
        #expect(object["ready"] as? Bool == false && object["version"] as? String == programVersion)
        #expect((object["records_total"] as? [String: Int])?["accepted"] == 0)
        #expect(try top(config).contains("not ready: brokers failed"))
    }
    #endif

    /// Runs `rfmd top` in a pseudo-terminal, quits it with `q`, and returns its output.
    private func top(_ config: String) throws -> String {
        let script = """
            import os, pty, select, sys
            child, terminal = pty.fork()
            if child == 0: os.execv(sys.argv[1], sys.argv[1:])
            seen = b""
            while seen.count(b"dead letters") < 2:
                if not select.select([terminal], [], [], 20)[0]: sys.exit("silent after " + repr(seen))
                seen += os.read(terminal, 65536)
            os.write(terminal, b"q")
            try:
                while True:
                    if not select.select([terminal], [], [], 20)[0]: sys.exit("does not end")
                    more = os.read(terminal, 65536)
                    if not more: break
                    seen += more
            except OSError: pass
            sys.stdout.buffer.write(seen)
            sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
            """
        let run = try Command.run("python3", ["-c", script, Repository.binary(), "top", "--config", config])
        #expect(run.status == 0, "\(run.errorText)")
        #expect(run.outputText.hasSuffix("\u{1B}[?25h\u{1B}[?1049l"), "the terminal must be restored")
        return run.outputText
    }

    /// The first text is what a daemon reported after its broker had come back empty.
    @Test(arguments: [
        "Subscribed topic not available: events: Broker: Unknown topic or partition",
        "Subscribed topic not available: events: Broker: Topic authorization failed", "Connection refused",
    ])
    func aMissingTopicIsToldFromAnOutage(problem: String) {
        let status = DaemonStatus(scrapedAt: 0, metrics: "", readiness: "[+]loops ok\n[-]brokers failed: \(problem)\n")
        #expect(status.lacksTopic == problem.contains("Unknown topic"))
    }

    /// Covers rates, ages and the list of the shards with the highest lag.
    @Test func metricsAreFormattedForHumans() {
        let readiness = "[+]loops ok\n[+]brokers ok\ncheck passed\n"
        let first = DaemonStatus(scrapedAt: 10, metrics: MetricsTests.text(), readiness: readiness)
        let second = DaemonStatus(
            scrapedAt: 12,
            metrics: MetricsTests.text {
                for _ in 0..<3_000 { $0.topics["shop", default: .init()].records.count(.accepted) }
            },
            readiness: readiness)
        let text = second.text(at: "here", since: first, rows: 1)
        #expect(text.contains("\nready\n\n"))
        let edited = DaemonStatus(
            scrapedAt: 0, metrics: "rfmd_edits_in_force 2\nrfmd_edits_overridden 3", readiness: readiness)
        #expect(edited.text(at: "here").contains(/overridden +3 edits; .* 'rfmd edits --discard --overridden'/))
        #expect(edited.text(at: "here").contains("with 2 edits") && !text.contains("edits"))
        #expect(
            text.contains("3,001 (1,500 per second): 3,000 accepted, 0 duplicate, 0 skipped, 1 rejected"), "\(text)")
        #expect(text.contains("lag         10 records, the oldest 1 min 30 s old"), "\(text)")
        #expect(text.contains("rejected    not_json 1\n"), "\(text)")
        #expect(text.contains("\nand 1 more with less lag\n"), "\(text)")
    }
}
