// Runs the commands in the "With Kafka" section of README.md. Only the broker address and the paths are changed.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct ReadmeFirstRun {
        /// Returns the section's code lines.
        private func commands() throws -> [String] {
            let text = try Repository.text("README.md")
            let start = try #require(text.range(of: "\n## With Kafka\n"))
            let end = try #require(text.range(of: "\n## ", range: start.upperBound..<text.endIndex))
            return text[start.upperBound..<end.lowerBound].components(separatedBy: "\n").filter { $0.hasPrefix("    ") }
        }

        @Test func readmeKafkaCommandsWork() throws {
            let cluster = try TestCluster(brokers: 1)
            try cluster.start()
            let folder = try TemporaryFolder()
            let binary = try Repository.binary()
            let commands = try commands().map {
                "cd \(folder.url.path) && exec "
                    + $0.trimmingCharacters(in: .whitespaces)
                    .replacingOccurrences(of: "localhost:9092", with: cluster.bootstrap)
                    .replacingOccurrences(of: ".build/release/rfmd", with: binary)
                    .replacingOccurrences(of: "docs/", with: "\(Repository.root.path)/docs/")
            }
            // The first two commands start a broker. They are skipped because the test has its own.
            try #require(commands.count == 6)
            let topic = try Command.run("bash", ["-c", commands[2]])
            #expect(topic.status == 0, "\(topic.outputText)\(topic.errorText)")

            let log = folder.url("log")
            var environment = ProcessInfo.processInfo.environment
            environment["BOOTSTRAP"] = cluster.bootstrap
            let daemon = try BackgroundProcess("/bin/bash", ["-c", commands[3]], environment: environment, log: log)
            func logText() -> String { (try? String(contentsOf: log, encoding: .utf8)) ?? "" }
            try wait(for: "rfmd to be ready", seconds: 60, context: logText()) { logText().contains("code=ready") }

            let sent = try Command.run("bash", ["-c", commands[4].replacingOccurrences(of: "exec sed", with: "sed")])
            #expect(sent.status == 0, "\(sent.outputText)\(sent.errorText)")
            let consumed = try Command.run("bash", ["-c", commands[5] + " --max-messages 3 --timeout-ms 30000"])
            let tiers = consumed.outputText.components(separatedBy: "\n").filter { $0.contains("rfm.tier.changed.v1") }
            #expect(tiers.count == 3, "\(consumed.outputText)\(consumed.errorText)\(logText())")
            #expect(tiers.contains { $0.contains("\"subject\":\"ann\"") && $0.contains("\"to\":\"high_value\"") })

            daemon.signal(SIGINT)
            #expect(try daemon.waitForExit(seconds: 60, context: { logText() }) == 0)
            #expect(logText().contains("code=stopped records=12 accepted=9 duplicates=1 skipped=1 rejected=1"))
            #expect(FileManager.default.fileExists(atPath: folder.url("rfmd-state").path))
        }
    }
}
