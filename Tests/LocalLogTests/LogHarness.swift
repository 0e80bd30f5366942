// Runs the contract tests on the embedded log. Each clause gets a folder of its own.
import Foundation
import LocalLog
import PortContract
import TestSupport
import Threads
import Worker

final class LogHarness: ClusterHarness {
    let name = "contract"
    let hasTransactionMarkers = false
    let trustedClock = TrustedClock()
    var watches: [any IntakeWatch] = []
    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        try log("harness").create()
        try createTopics()
    }

    deinit { for watch in watches { watch.stop() } }

    private func log(_ instance: String) -> LocalLog {
        LocalLog(folder: folder.url("data").path, group: name, instance: instance)
    }

    func brokers(_ instance: String) -> any Brokers { log(instance) }

    func create(_ topics: [String], partitions: Int32, configuration: [(String, String)]) throws {
        try log("harness").admin().create(
            topics.map { TopicSpecification(name: $0, partitions: partitions, configuration: configuration) })
    }

    func send(_ records: [ContractRecord], to partition: TopicPartition) throws {
        for case let failure? in try confirm(records.map { (partition, $0) }) { throw failure }
    }

    func sendInOpenTransaction(_ records: [ContractRecord], to partition: TopicPartition) throws -> (ContractOutcome)
        throws -> Void
    {
        let sink = try sink("shop")
        try sink.initialize { false }
        try ContractTransaction(messages: records.map { (partition, $0) }).produce(to: sink)
        return { outcome in
            switch outcome {
            case .committed: _ = try sink.commit(.none)
            case .aborted: try sink.abort(.none)
            }
        }
    }

    func whileDaemonRuns(_ instance: String, _ body: () throws -> Void) throws {
        let yaml = """
            instance: \(instance)
            data: data
            kafka: { group: \(name) }
            inputs: [{ topic: \(input) }]
            preset: four-tier

            """
        let daemon = try BackgroundProcess(
            try Repository.binary(), ["run", "--config", try folder.write(yaml, to: "rfmd.yaml")], environment: [:],
            log: folder.url("daemon.log"))
        func output() -> String { (try? String(contentsOf: folder.url("daemon.log"), encoding: .utf8)) ?? "" }
        let journal = TopicPartition(topic: "rfm.journal", partition: 0)
        try wait(for: "the daemon's first commit", context: output()) {
            (try? reader().range(of: journal).end) ?? 0 > 0
        }
        try body()
        daemon.signal(SIGTERM)
        guard try daemon.waitForExit(context: output) == 0 else { throw UnmetExpectation(output()) }
    }
}
