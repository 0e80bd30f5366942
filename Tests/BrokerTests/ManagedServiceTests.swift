// Tests the first start on a real broker whose policy limits new topics, as managed Kafka services do.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct ManagedServices {
        @Test func topicsAreCreatedWithinTheLimitsAndThenChecked() throws {
            let cluster = try TestCluster(brokers: 1)
            cluster.mainProgram = "\(Repository.root.path)/Tests/ManagedKafka/ManagedBroker.java"
            try cluster.start()
            let confluent = try intakeSettings(cluster, "confluent", "erasure: {}")
            #expect(confluent["segment.bytes"] == "67108864" && confluent["max.compaction.lag.ms"] == "86400000")
            #expect(try intakeSettings(cluster, "serverless", "")["cleanup.policy"] == "compact")
            #expect(try intakeSettings(cluster, "weekly", "erasure: {}")["max.compaction.lag.ms"] == "604800000")
            for (service, erasure, message) in [
                ("weekly", "erasure: { within: 2d }", "would keep an erased id for longer"),
                ("serverless", "erasure: {}", "refuse to create the topic"),
                ("uncompacted", "", "(not on this plan): have it created with partitions=1"),
            ] {
                let (fixture, daemon) = try start(cluster, service, erasure)
                #expect(try daemon.waitForExit() == 1 && daemon.log.contains(message), "\(fixture.name): \(daemon.log)")
            }
        }

        private func start(
            _ cluster: TestCluster, _ service: String, _ erasure: String
        ) throws -> (DaemonFixture, DaemonProcess) {
            let fixture = try DaemonFixture(service, cluster: cluster, partitions: 1)
            fixture.hasIdentity = true
            fixture.hasErasure = !erasure.isEmpty
            return (fixture, try fixture.startDaemon { $0.extraYAML = "identity: {}\npartitions: 1\n\(erasure)" })
        }

        /// Sends a purchase through a new installation, and returns the settings of the intake's state topic.
        private func intakeSettings(
            _ cluster: TestCluster, _ service: String, _ erasure: String
        ) throws -> [String: String] {
            let (fixture, daemon) = try start(cluster, service, erasure)
            try daemon.awaitReady().awaitLog("the brokers limit topic settings")
            let record = NewRecord("c1", purchase("c1", "e1", "9.00", "2025-01-01T00:00:00Z"))
            try fixture.producer().send([record], to: fixture.inputs[0], partition: 0)
            _ = try fixture.awaitEvents("the buyer's tier", daemon) { !$0.isEmpty }
            try daemon.stop()
            let admin = try KafkaAdmin(cluster.options)
            defer { admin.close() }
            return try admin.configuration(of: fixture.outputs.intake)
        }
    }
}
