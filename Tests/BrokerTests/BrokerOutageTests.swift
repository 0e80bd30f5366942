// Tests broker outages. rfmd must wait, report that it is waiting, and then resume.
import Foundation
import KafkaTransport
import Rules
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct BrokerOutages {
        private static let records = TestMode.choose(short: 30_000, long: 60_000)
        /// A stop that takes more seconds than this has waited for one of Kafka's timeouts.
        private let promptStop = 15.0

        private func startLoad(_ fixture: DaemonFixture, seed: UInt64, count: Int = BrokerOutages.records) throws
            -> LoadGenerator
        {
            LoadGenerator(
                EventGenerator(seed: seed, customers: 1_000, meanInterval: 120_000), try fixture.producer(),
                topics: fixture.inputs,
                count: count, perSecond: 3_000)
        }

        /// Injects `fault` under load, and calls `afterwards` once all of the load is committed.
        private func runUnderLoad(
            _ fixture: DaemonFixture, _ fault: (DaemonProcess) throws -> Void,
            afterwards: (DaemonProcess) throws -> Void = { _ in }
        ) throws {
            let load = try startLoad(fixture, seed: 5)
            // Use the default transaction timeout, which is longer than a killed broker needs to restart. The test
            // brokers check for timed-out transactions every second, so with a shorter timeout they would often leave a
            // transaction hanging (docs/development/decisions/0010).
            let daemon = try fixture.startDaemon {
                $0.properties.removeAll { $0.0 == "transaction.timeout.ms" }
                // The test's collector reads the journal, the topic that describes each committed batch. The daemon
                // trims the journal up to its oldest snapshot and may reconnect before the collector does, so keep many
                // snapshots.
                $0.snapshotsKept = 30
            }.awaitReady()
            let collector = try JournalCollector(fixture)
            try fault(daemon)
            try load.finish()
            try fixture.awaitDrained(daemon)
            try afterwards(daemon)
            try daemon.awaitCurrentStatus("running; \(fixture.partitions) shards")
            try daemon.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts.consumed == UInt64(try fixture.inputs.flatMap { try fixture.read($0) }.count))
        }

        /// The only broker is first restarted cleanly and then killed. Finally, it is down while the daemon starts. The
        /// broker is killed between transactions, because the outcome of an open transaction would depend on Kafka
        /// (docs/development/decisions/0010).
        @Test func daemonSurvivesOutagesOfTheOnlyBroker() throws {
            let cluster = try TestCluster(brokers: 1)
            try cluster.start()
            let fixture = try DaemonFixture("outage", cluster: cluster)
            try runUnderLoad(fixture) { daemon in
                try restartBroker(after: SIGTERM, cluster, daemon)
            } afterwards: { daemon in
                let reader = try cluster.reader()
                defer { reader.close() }
                let outputPartitions = fixture.outputs.partitions(
                    shards: [0, 1], ladders: Presets.fourTierLadders, using: [])
                try wait(for: "the end of the last transaction") {
                    try reader.openTransactions(in: outputPartitions).isEmpty
                }
                var extraLoad: LoadGenerator?
                try restartBroker(after: SIGKILL, cluster, daemon) {
                    extraLoad = try startLoad(fixture, seed: 6, count: 6_000)
                }
                try extraLoad?.finish()
                try fixture.awaitDrained(daemon)
            }
            try cluster.stop(0, with: SIGTERM)
            let stoppedWhileWaiting = try fixture.startDaemon()
            try stoppedWhileWaiting.awaitStatus("waiting for the brokers")
            try stoppedWhileWaiting.stop(seconds: promptStop)
            #expect(!stoppedWhileWaiting.isReady && stoppedWhileWaiting.log.contains("code=stopping_before_start"))

            let startedWhileDown = try fixture.startDaemon {
                $0.snapshotEvery = "1h"
                // The session must outlast the broker's shutdown, or the daemon gives up its shards first.
                $0.properties[0] = ("session.timeout.ms", "30000")
            }
            try startedWhileDown.awaitStatus("waiting for the brokers")
            try startedWhileDown.awaitLog("code=brokers_unreachable")
            #expect(!startedWhileDown.isReady)
            try cluster.start()
            try startedWhileDown.awaitReady()
            try startedWhileDown.awaitLog("code=topic_single_replica")
            #expect(startedWhileDown.log.contains("'\(fixture.outputs.journal)'"), "\(startedWhileDown.log)")
            #expect(startedWhileDown.log.contains(/have one replica.* code=topic_single_replica/))

            // If the daemon has no pending records, losing the broker must not block the daemon's shutdown or final
            // snapshot. This holds even if a shard has skipped an aborted transaction since its last batch.
            let upstream = try TestProducer(cluster.bootstrap, transactionalID: "\(fixture.name)-shop")
            try upstream.begin()
            try upstream.send([lastPurchase("nobody")], to: fixture.inputs[0], partition: 0)
            try upstream.abort()
            try fixture.producer().send([lastPurchase("last-one")], to: fixture.inputs[0], partition: 1)
            try fixture.awaitEvents("the events of the last record", startedWhileDown) {
                $0.contains { $0.valueText.contains("last-one") }
            }
            let before = try snapshots(of: fixture)
            try cluster.stop(0, with: SIGTERM)
            try startedWhileDown.awaitCurrentStatus("waiting for a broker")
            try startedWhileDown.stop(seconds: promptStop)
            let written = Set(try snapshots(of: fixture)).subtracting(before)
            #expect(written.count { $0.contains(".0000000001.") } == 1, "\(written)\n\(startedWhileDown.log)")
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

        /// The journal ends with an open transaction. Recovery waits for the transaction to end, but a shutdown does
        /// not. The transaction could be the daemon's own, in which case nothing else would end it. The daemon
        /// therefore writes to that partition in a new transaction and aborts it. None of this is visible to consumers.
        @Test func shutdownDuringRecoveryIsClean() throws {
            let fixture = try DaemonFixture("recovering")
            try fixture.startDaemon().awaitReady().stop()
            let collector = try JournalCollector(fixture)
            let other = try TestProducer(fixture.cluster.bootstrap, transactionalID: "\(fixture.name)-other")
            try other.begin()
            try other.send([NewRecord("k", "{}")], to: fixture.outputs.journal, partition: 0)
            let daemon = try fixture.startDaemon()
            try daemon.awaitCurrentStatus("recovering")
            try daemon.stop(seconds: promptStop)
            #expect(!daemon.isReady)
            let next = try fixture.startDaemon()
            try next.awaitLog("code=hanging_transaction", count: 1)
            #expect(next.log.contains("\(fixture.outputs.journal)[0]"), "\(next.log)")
            #expect(!next.isReady)
            try other.abort()
            try next.awaitReady()
            let load = try startLoad(fixture, seed: 7, count: 3_000)
            try load.finish()
            try fixture.awaitDrained(next)
            try next.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts.consumed == 3_000)
        }

        /// The daemon cannot tell this transaction from one of its own whose aborts keep losing their markers.
        @Test func recoveryKeepsAbortingUntilItsStateCanBeRead() throws {
            let fixture = try DaemonFixture("blocked")
            try fixture.startDaemon().awaitReady().stop()
            let other = try TestProducer(fixture.cluster.bootstrap, transactionalID: "\(fixture.name)-other")
            try other.begin()
            try other.send([NewRecord("k", "{}")], to: fixture.outputs.journal, partition: 0)
            let daemon = try fixture.startDaemon()
            try daemon.awaitLog("code=hanging_transaction", count: 4)
            try other.abort()
            try daemon.awaitReady().stop()
        }

        @Test(.enabled(if: TestMode.isLong, "it is slow: run `make long`"))
        func daemonSurvivesLosingOneOfThreeBrokers() throws {
            let cluster = try TestCluster(brokers: 3)
            try cluster.start()
            let fixture = try DaemonFixture("three", cluster: cluster, partitions: 3)
            try runUnderLoad(fixture) { daemon in
                #expect(!daemon.log.contains("one replica"))
                for broker in 0..<3 {
                    try cluster.stop(broker, with: broker == 1 ? SIGTERM : SIGKILL)
                    try cluster.start()
                    try cluster.awaitInSync()
                }
            }
        }
    }
}
