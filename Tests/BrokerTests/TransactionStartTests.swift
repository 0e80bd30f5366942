// Runs the daemon on one broker with Kafka's default settings for its internal topics, which need three brokers.
import Foundation
import TestSupport
import Testing

extension BrokerTests {
    @Suite struct TransactionStart {
        private let defaults = [
            ("transaction.state.log.replication.factor", "3"), ("transaction.state.log.min.isr", "2"),
            ("offsets.topic.replication.factor", "3"),
        ]

        @Test func tooFewBrokersForTransactionsAreNamedUntilTheSettingsFit() throws {
            let cluster = try TestCluster(brokers: 1, settings: defaults)
            try cluster.start()
            let fixture = try DaemonFixture("defaults", cluster: cluster, partitions: 1)
            let address = "127.0.0.1:\(try reservePort())"
            let daemon = try fixture.startDaemon { $0.extraYAML = "http: { listen: \"\(address)\" }" }
            /// Returns what the service manager, `/readyz` and `rfmd status` say.
            func reports() throws -> [String] {
                let status = try Command.run(Repository.binary(), ["status", "--config", daemon.configuration])
                let readiness = try WebResponse.fetch("http://\(address)/readyz").body
                return [daemon.status, readiness, status.outputText + status.errorText]
            }

            try daemon.awaitCurrentStatus("transactions cannot begin")
            try daemon.awaitLog("code=transactions_unavailable")
            for report in try reports() + [daemon.log] {
                for part in ["transactions cannot begin", "has 1 broker,"] + defaults.map({ "\($0)=\($1)" }) {
                    #expect(report.contains(part), "expected '\(part)' in:\n\(report)")
                }
                #expect(!report.contains("waiting for the consumer group"))
            }
            #expect(!daemon.isReady)

            try cluster.stop(0, with: SIGTERM)
            try daemon.awaitCurrentStatus("waiting for a broker")
            for report in try reports() { #expect(!report.contains("transactions cannot begin")) }

            try cluster.setSettings([])
            try cluster.start()
            try daemon.awaitCurrentStatus("running; ", seconds: 120)
            #expect(try WebResponse.fetch("http://\(address)/readyz").body == "ok\n")
            try daemon.stop()
        }
    }
}
