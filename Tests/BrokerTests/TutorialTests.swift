// Runs the commands in docs/start/tutorial.md against a real broker, and compares their output with what the page
// shows.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

/// An `sh` block in the tutorial, and the `text` block that follows it.
private struct TutorialStep {
    var command: String
    var shown = ""

    static func all(in page: String) -> [TutorialStep] {
        var steps: [TutorialStep] = []
        for block in page.matches(of: /```(sh|text)\n([^`]*)\n```/) {
            if block.1 == "sh" {
                steps.append(TutorialStep(command: String(block.2)))
            } else {
                steps[steps.count - 1].shown = String(block.2)
            }
        }
        return steps
    }

    /// Returns whether `output` contains everything that the page shows, in order. Dates, `…` and line breaks match
    /// anything.
    func isShown(in output: String) -> Bool {
        var rest = output[...]
        for part in shown.split(separator: /…|\n *|\d{4}-\d\d-\d\d/) {
            guard let found = rest.firstRange(of: part) else { return false }
            rest = rest[found.upperBound...]
        }
        return !shown.isEmpty
    }
}

/// Runs the tutorial's steps in turn, in a folder that contains the binary and the docs.
private final class TutorialReader {
    /// A launched command and the file that captures its output.
    struct Terminal {
        let process: BackgroundProcess
        let log: URL

        var output: String { (try? String(contentsOf: log, encoding: .utf8)) ?? "" }

        func pressControlC() throws {
            process.signal(SIGINT)
            #expect(try process.waitForExit(context: { output }) == 0, "\(output)")
        }
    }

    let folder: TemporaryFolder
    private(set) var steps: ArraySlice<TutorialStep>

    init(_ page: String) throws {
        folder = try TemporaryFolder()
        steps = TutorialStep.all(in: page)[...]
        for (name, target) in [("rfmd", try Repository.binary()), ("docs", Repository.root.path + "/docs")] {
            try FileManager.default.createSymbolicLink(atPath: folder.url(name).path, withDestinationPath: target)
        }
    }

    /// Takes the next step, which must contain `words`.
    @discardableResult
    func take(_ words: String) throws -> TutorialStep {
        let next = steps.popFirst()
        let step = try #require(next, "the tutorial ends before '\(words)'")
        try #require(step.command.contains(words), "expected '\(words)' in: \(step.command)")
        return step
    }

    private func launch(_ command: String) throws -> Terminal {
        var environment = ProcessInfo.processInfo.environment
        environment["PATH"] = "\(folder.url.path):\(environment["PATH"] ?? "/usr/bin:/bin")"
        for name in ["JOURNAL_STREAM", "INVOCATION_ID"] { environment[name] = nil }
        let log = folder.url("\(UUID().uuidString).log")
        let script = "set -eo pipefail; cd '\(folder.url.path)'\n\(command)"
        return Terminal(
            process: try BackgroundProcess("/bin/bash", ["-c", script], environment: environment, log: log), log: log)
    }

    private func awaitOutput(of step: TutorialStep, in terminal: Terminal) throws {
        try wait(for: "this output:\n\(step.shown)", seconds: 120, context: "but got:\n\(terminal.output)") {
            step.isShown(in: terminal.output)
        }
    }

    /// Starts the next step as a long-running command, and waits for its output.
    func start(_ words: String) throws -> Terminal {
        let step = try take(words)
        let terminal = try launch("exec \(step.command)")
        try awaitOutput(of: step, in: terminal)
        return terminal
    }

    /// Runs the next step to completion, and checks its output against the page. If `other` is given, the output is
    /// expected in that terminal instead.
    func run(_ words: String, showing other: Terminal? = nil) throws {
        let step = try take(words)
        let terminal = try launch(step.command)
        let status = try terminal.process.waitForExit(seconds: 120, context: { terminal.output })
        try #require(status == 0, "\(step.command)\n\(terminal.output)")
        if let other {
            try awaitOutput(of: step, in: other)
        } else {
            #expect(step.isShown(in: terminal.output), "\(step.shown)\nbut got:\n\(terminal.output)")
        }
    }

    /// Signs in to the running cockpit (rfmd's web UI and query API) with a new link, and returns the array of objects
    /// under `key` in the response for `path`.
    func rows(_ path: String, _ key: String) throws -> [RunningExplorer.JSON] {
        try RunningExplorer("./rfmd cockpit link --config rfmd.yaml", in: folder.url).rows(path, key)
    }
}

extension BrokerTests {
    @Suite struct Tutorial {
        /// Returns the committed events from all event topics. Timer events are left out, because timers can fire at
        /// any moment.
        private func events(on cluster: TestCluster) throws -> [String] {
            let reader = try cluster.reader()
            defer { reader.close() }
            var events: [String] = []
            for name in ["tier-changes", "lifecycle-changes", "churn-warnings", "pending-downgrades"] {
                for index in 0..<Int32(12) {
                    let partition = TopicPartition(topic: "rfm.\(name)", partition: index)
                    let (first, end) = try reader.rangeAwaitingLeader(of: partition)
                    try reader.read(
                        partition, from: first, end: end, progress: {},
                        body: { (raw: RawRecord) throws(TransportFailure) in
                            events.append(String(decoding: raw.value.map { [UInt8]($0) } ?? [], as: UTF8.self))
                        })
                }
            }
            return events.filter { !$0.contains(#""cause":{"kind":"deadline""#) }
        }

        /// Waits until the cockpit has all customers, a churn rate, and a trend that it has reconstructed from the
        /// imported orders.
        private func awaitReconstructedPast(_ reader: TutorialReader) throws {
            var seen = ""
            try wait(for: "the reconstructed past", seconds: 120, context: seen) {
                guard let points = try? reader.rows("/v1/trend", "points"),
                    let kpis = try? reader.rows("/v1/overview", "kpis")
                else { return false }
                seen = "\(points)\n\(kpis)"
                let totals = points.map { ($0["customers"] as? [String: Int] ?? [:]).values.reduce(0, +) }
                let reconstructed = zip(points, totals).filter { $0["reconstructed"] as? Bool == true && $1 > 400 }
                let churnRate = kpis.first { $0["id"] as? String == "churn_rate" }?["value"] as? Double ?? 0
                return totals.last == 600 && reconstructed.count >= 20 && churnRate > 0.05
            }
        }

        /// Adds a warning that falls due in 20 seconds, because the built-in ones take hours, and waits for its event.
        private func awaitTimedWarning(_ reader: TutorialReader, consumed: @escaping () -> String) throws {
            let orders = try String(contentsOf: reader.folder.url("orders.csv"), encoding: .utf8)
            let times = orders.split(separator: "\n").map { $0.split(separator: ",") }.filter { $0[1] == "c087" }
            let latest = try Date(try #require(times.map { String($0[2]) }.max()), strategy: .iso8601)
            let seconds = Int(Date().timeIntervalSince(latest)) + 20
            let file = reader.folder.url("rfmd.yaml")
            let warning = "  - { name: soon, when: 'spend_total == 1510.79 && since_order > \(seconds)s' }\n"
            _ = try reader.folder.write(try String(contentsOf: file, encoding: .utf8) + warning, to: "rfmd.yaml")
            let reload = try Command.run(try Repository.binary(), ["reload", "--config", file.path])
            try #require(reload.status == 0, "\(reload.errorText)")
            var seen = ""
            try wait(for: "the timed warning", seconds: 120, context: seen) {
                seen = consumed()
                return seen.contains(#""warning":"soon""#)
            }
        }

        @Test func tutorialLeadsFromAnExportToAWarning() throws {
            let cluster = try TestCluster(brokers: 1)
            try cluster.start()
            let address = "127.0.0.1:\(try reservePort())"
            let reader = try TutorialReader(
                try Repository.text("docs/start/tutorial.md").replacing("localhost:9092", with: cluster.bootstrap)
                    .replacing("127.0.0.1:9470", with: address))

            // The test has its own binary and its own broker, so it skips the two steps that provide them.
            try reader.take("make dev")
            try reader.run("orders.py")
            try reader.start("rfmd explore").pressControlC()
            try reader.take("kafka-server-start.sh")

            try reader.run("rfmd init")
            let written = try String(contentsOf: reader.folder.url("rfmd.yaml"), encoding: .utf8)
                .replacing(/\nhttp: .*/, with: "\nhttp: { listen: \"127.0.0.1:\(try reservePort())\" }")
            _ = try reader.folder.write(
                written.replacing("\ncockpit:\n", with: "\ncockpit:\n  listen: \"\(address)\"\n"), to: "rfmd.yaml")
            let daemon = try reader.start("rfmd run")
            try reader.run("rfmd import")
            try reader.run("rfmd topic append")
            let cockpit = try reader.start("rfmd cockpit")
            try awaitReconstructedPast(reader)
            try reader.run("rfmd query")
            #expect(try events(on: cluster) == [], "the import must emit no events")
            let logUntilImport = daemon.output

            try reader.run("rfmd reload")
            let consumer = try reader.start("kafka-console-consumer.sh")
            #expect(try events(on: cluster).count == 1, "the new rule must warn about one customer")
            try awaitTimedWarning(reader) { consumer.output }
            try reader.run("kafka-console-producer.sh", showing: consumer)
            try reader.run("rfmd validate")
            #expect(reader.steps.isEmpty, "the tutorial has a step that this test does not run")

            try cockpit.pressControlC()
            try daemon.pressControlC()
            let summary = "code=stopped records=2933 accepted=2933 duplicates=0 skipped=0 rejected=0"
            #expect(daemon.output.contains(summary), "\(daemon.output)")
            // The import fences the intake. If the intake commits just while Kafka's coordinator prepares the fence,
            // the broker answers with an unknown error. That looks like a broker's fault, so rfmd must warn about it.
            let fencing = /WARN .*(code=worker_restarting worker=intake(?!.*EndTxn.*Unknown broker error)|old epoch)/
            #expect(!daemon.output.contains(fencing), "an import is no fault: \(daemon.output)")
            let laterLog = daemon.output.dropFirst(logUntilImport.count)
            #expect(!laterLog.contains(/WARN .*code=worker_restarting worker=intake/), "\(laterLog)")
        }
    }
}
