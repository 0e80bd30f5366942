// Starts a daemon with two workers on state left by an older engine. Only one of the shards has a current snapshot.
import Codec
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Upgrade {
        /// Lets an older engine process some records. Then deletes the snapshots of shard 1, as if the engine had
        /// crashed before writing them.
        private func crashOlderEngine(
            _ fixture: DaemonFixture, _ generator: inout EventGenerator, decidesDifferently: Bool
        ) throws -> JournalCollector {
            let daemon = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try daemon.stop()
            try fixture.producer().send((0..<1_000).map { _ in generator.next() }, to: fixture.inputs[0])
            let older = try OlderEngineWorker(fixture, decidesDifferently: decidesDifferently)
            try fixture.awaitDrained(daemon)
            try older.stop()
            for file in try snapshots(of: fixture) where file.contains(".0000000001.") {
                try FileManager.default.removeItem(at: fixture.folder.url(file))
            }
            try fixture.producer().send((0..<200).map { _ in generator.next() }, to: fixture.inputs[0])
            return collector
        }

        private func withTwoWorkers(_ options: inout DaemonFixture.Options) { options.extraYAML = "workers: 2" }

        @Test func theStateOfACrashedOlderEngineIsUpgraded() throws {
            let fixture = try DaemonFixture("upgrade")
            var generator = EventGenerator(seed: 41, customers: 100, meanInterval: 600_000)
            let collector = try crashOlderEngine(fixture, &generator, decidesDifferently: false)
            let daemon = try fixture.startDaemon(withTwoWorkers).awaitReady()
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            #expect(daemon.log.contains("code=upgrade_checking"), "\(daemon.log)")
            #expect(!daemon.log.contains("code=upgrade_results_differ"), "\(daemon.log)")
            let journals = try collector.catchUp(fixture).entries
            #expect(journals.count == 2 && journals.values.allSatisfy { $0.filter { $0.record.batch == 0 }.count == 1 })
            let ids = try fixture.events().map { try #require($0.valueText.firstMatch(of: #/"id":"[^"]+"/#)).0 }
            #expect(ids.count > 100 && Set(ids).count == ids.count)
        }

        @Test func aRefusedUpgradeWritesNothingAndRebuildKeepsTheState() throws {
            let fixture = try DaemonFixture("upgrade-refused")
            var generator = EventGenerator(seed: 42, customers: 100, meanInterval: 600_000)
            try crashOlderEngine(fixture, &generator, decidesDifferently: true).stop()
            let reader = try fixture.cluster.reader()
            defer { reader.close() }
            let written =
                (0..<2).map { TopicPartition(topic: fixture.outputs.journal, partition: $0) }
                + [TopicPartition(topic: fixture.outputs.versions, partition: 0)]
            func endOffsets() throws -> [Int64] { try written.map { try reader.rangeAwaitingLeader(of: $0).end } }
            let before = try (ends: endOffsets(), files: snapshots(of: fixture))

            // This configuration needs a topic that does not exist yet.
            let topic = "\(fixture.name).renamed"
            let yaml = fixture.yaml(withTwoWorkers).replacing(fixture.outputs.warnings, with: topic)
            let refused = try DaemonProcess(yaml)
            #expect(try refused.waitForExit() == 1)
            #expect(refused.log.contains("shard 1: no snapshot covers batch"), "\(refused.log)")
            #expect(try endOffsets() == before.ends && snapshots(of: fixture) == before.files)
            #expect(throws: TransportFailure.missing("\(topic)[0] does not exist")) {
                _ = try reader.openTransactions(in: [TopicPartition(topic: topic, partition: 0)])
            }

            let accepted = try fixture.startDaemon(withTwoWorkers, arguments: ["--rebuild"]).awaitReady()
            try fixture.awaitDrained(accepted)
            try accepted.stop()
            #expect(accepted.log.contains("code=upgrade_results_differ"), "\(accepted.log)")
            #expect(!accepted.log.contains("code=shard_rebuilt"), "\(accepted.log)")
        }
    }
}
