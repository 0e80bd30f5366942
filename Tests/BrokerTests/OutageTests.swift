// Tests broker outages. rfmd must wait, report that it is waiting, and then resume.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Outages {
        private static let records = TestForm.choose(short: 30_000, long: 60_000)

        private func load(_ scene: Scene, seed: UInt64, count: Int = Outages.records) throws -> LoadGenerator {
            LoadGenerator(
                EventGenerator(seed: seed, customers: 1_000, step: 120_000), try scene.producer(), topics: scene.inputs,
                count: count, perSecond: 3_000)
        }

        /// Injects `fault` under load, and calls `afterwards` once all of the load is committed.
        private func run(
            _ scene: Scene, _ fault: (DaemonProcess) throws -> Void,
            afterwards: (DaemonProcess) throws -> Void = { _ in }
        ) throws {
            let load = try load(scene, seed: 5)
            // Use the default transaction timeout, which is longer than a killed broker needs to restart. The test
            // brokers check for timed-out transactions every second, so they hit the gap described in
            // docs/development/decisions/0010 more often than other brokers.
            let daemon = try scene.start {
                $0.properties.removeAll { $0.0 == "transaction.timeout.ms" }
                // The daemon may reconnect before the collector does, and must not trim journal records that the
                // collector has not read yet.
                $0.snapshotsKept = 30
            }.awaitReady()
            let collector = try JournalCollector(scene)
            try fault(daemon)
            try load.finish()
            try scene.awaitDrained(daemon)
            try afterwards(daemon)
            try daemon.awaitCurrentStatus("running; \(scene.partitions) shards")
            try daemon.stop()
            let audit = try Auditor(scene).run(collector)
            #expect(audit.counts.consumed == UInt64(try scene.inputs.flatMap { try scene.read($0) }.count))
        }

        /// The only broker is first restarted cleanly, then killed, and finally down when the daemon starts. It is
        /// killed between transactions, because the outcome of an open transaction would depend on Kafka
        /// (docs/development/decisions/0010).
        @Test func daemonSurvivesOutagesOfTheOnlyBroker() throws {
            let cluster = try TestCluster(brokers: 1)
            try cluster.start()
            let scene = try Scene("outage", cluster: cluster)
            try run(scene) { daemon in
                try restartBroker(after: SIGTERM, cluster, daemon)
            } afterwards: { daemon in
                let reader = try cluster.reader()
                defer { reader.close() }
                let written = scene.outputs.partitions(shards: [0, 1], ladders: scene.outputs.ladders.keys.sorted())
                try wait(for: "the end of the last transaction") { try reader.openTransactions(in: written).isEmpty }
                var more: LoadGenerator?
                try restartBroker(after: SIGKILL, cluster, daemon) { more = try load(scene, seed: 6, count: 6_000) }
                try more?.finish()
                try scene.awaitDrained(daemon)
            }
            try cluster.stop(0, with: SIGTERM)
            let early = try scene.start()
            try early.awaitStatus("waiting for the brokers")
            let stopRequestedAt = Date()
            try early.stop(seconds: 20)
            #expect(Date().timeIntervalSince(stopRequestedAt) < 2)
            #expect(!early.isReady)

            let late = try scene.start { $0.snapshotEvery = "1h" }
            try late.awaitStatus("waiting for the brokers")
            try late.awaitLog("code=brokers_unreachable")
            #expect(!late.isReady)
            try cluster.start()
            try late.awaitReady()
            #expect(late.log.contains("'\(scene.outputs.journal)'"), "\(late.log)")
            #expect(late.log.contains(/have one replica.* code=topic_single_replica/))

            // If the daemon has no pending records, losing the broker must not block its shutdown or its final
            // snapshot. This holds even if a shard has skipped an aborted transaction since its last batch.
            let shop = try TestProducer(cluster.bootstrap, transactionalID: "\(scene.name)-shop")
            try shop.begin()
            try shop.send([lastPurchase("nobody")], to: scene.inputs[0], partition: 0)
            try shop.abort()
            try scene.producer().send([lastPurchase("last-one")], to: scene.inputs[0], partition: 1)
            try scene.awaitEvents("the events of the last record", late) {
                $0.contains { $0.valueText.contains("last-one") }
            }
            let before = try snapshots(of: scene)
            try cluster.stop(0, with: SIGTERM)
            try late.awaitCurrentStatus("waiting for a broker")
            let secondStopRequestedAt = Date()
            try late.stop(seconds: 20)
            #expect(Date().timeIntervalSince(secondStopRequestedAt) < 15)
            #expect(Set(try snapshots(of: scene)).subtracting(before).count == 1)
        }

        private func lastPurchase(_ customer: String) -> NewRecord {
            NewRecord(customer, purchase(customer, "p1", "20", "2025-03-01T12:00:00Z"), timestamp: 1_740_830_400_000)
        }

        private func restartBroker(
            after signal: Int32, _ cluster: TestCluster, _ daemon: DaemonProcess, meanwhile: () throws -> Void = {}
        ) throws {
            try cluster.stop(0, with: signal)
            try daemon.awaitCurrentStatus("waiting for a broker")
            try meanwhile()
            try cluster.start()
            try daemon.awaitCurrentStatus("running; 2 shards")
        }

        /// The journal ends with an open transaction. Recovery waits for it to finish, but a shutdown does not. The
        /// transaction could be the daemon's own, which nothing else would end, so the daemon aborts a transaction of
        /// its own in that partition. Consumers see nothing of this.
        @Test func shutdownDuringRecoveryIsClean() throws {
            let scene = try Scene("recovering")
            try scene.start().awaitReady().stop()
            let collector = try JournalCollector(scene)
            let other = try TestProducer(scene.cluster.bootstrap, transactionalID: "\(scene.name)-other")
            try other.begin()
            try other.send([NewRecord("k", "{}")], to: scene.outputs.journal, partition: 0)
            let daemon = try scene.start()
            try daemon.awaitCurrentStatus("recovering")
            let stopRequestedAt = Date()
            try daemon.stop(seconds: 20)
            #expect(Date().timeIntervalSince(stopRequestedAt) < 15)
            #expect(!daemon.isReady)
            let next = try scene.start()
            try next.awaitLog("code=hanging_transaction", count: 1)
            #expect(next.log.contains("\(scene.outputs.journal)[0]"), "\(next.log)")
            #expect(!next.isReady)
            try other.abort()
            try next.awaitReady()
            let load = try load(scene, seed: 7, count: 3_000)
            try load.finish()
            try scene.awaitDrained(next)
            try next.stop()
            let audit = try Auditor(scene).run(collector)
            #expect(audit.counts.consumed == 3_000)
        }

        @Test func daemonSurvivesLosingOneOfThreeBrokers() throws {
            let cluster = try TestCluster(brokers: 3)
            try cluster.start()
            let scene = try Scene("three", cluster: cluster, partitions: 3)
            try run(scene) { daemon in
                #expect(!daemon.log.contains("one replica"))
                for broker in 0..<TestForm.choose(short: 2, long: 3) {
                    try cluster.stop(broker, with: broker == 1 ? SIGTERM : SIGKILL)
                    try cluster.start()
                    try cluster.awaitInSync()
                }
            }
        }
    }
}
