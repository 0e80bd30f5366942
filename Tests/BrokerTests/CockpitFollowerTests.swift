// Checks that the cockpit's follower converges on the daemon's state after failures of either process, and never
// reports a false replay mismatch. The cockpit is rfmd's web UI and query API. Its follower keeps a copy of the
// daemon's state by replaying the journal, the topic that describes each committed batch.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct CockpitFollower {
        @Test func theCockpitHasTheStateOfTheDaemon() throws {
            let shop = try ShopWithCockpit("followed")
            try shop.simulate(days: 60)
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            // The cockpit keeps up with the daemon, even after either process is killed.
            try shop.simulate(days: 20)
            try daemon.kill9()
            let second = try shop.startDaemon().awaitReady()
            try shop.simulate(days: 20)
            try shop.fixture.awaitDrained(second)
            try shop.awaitExpectedState(cockpit)
            try cockpit.kill9()
            let other = try shop.startCockpit()
            try shop.awaitExpectedState(other)
            try second.stop()
            try other.stop()
        }

        @Test(.needsKafka) func shardsThatMoveAreFollowed() throws {
            let shop = try ShopWithCockpit("two")
            try shop.simulate(days: 20)
            let first = try shop.startDaemon("first").awaitReady()
            let cockpit = try shop.startCockpit()
            let second = try shop.startDaemon("second")
            for daemon in [first, second] { try daemon.awaitCurrentStatus("running; 1 shard, ") }
            try shop.simulate(days: 20)
            try shop.awaitExpectedState(cockpit)
            try first.kill9()
            try shop.simulate(days: 20)
            try second.awaitCurrentStatus("running; 2 shards, ")
            try shop.fixture.awaitDrained(second)
            try shop.awaitExpectedState(cockpit)
            // A slow follower may find that the journal was trimmed, and then restarts from a snapshot.
            let unavailableLines = cockpit.log.split(separator: "\n").filter {
                $0.contains("code=follower_shard_unavailable")
            }
            #expect(unavailableLines.allSatisfy { $0.contains("are gone") }, "\(cockpit.log)")
            try second.stop()
            try cockpit.stop()
        }

        /// The follower starts from a snapshot if the journal's first record was trimmed. `--rebuild` starts each shard
        /// again from a new first record, and the follower then restarts from that record.
        @Test func followerHandlesTrimmedAndRebuiltJournals() throws {
            let shop = try ShopWithCockpit("rebuilt")
            let daemon = try shop.startDaemon().awaitReady()
            try shop.awaitTrimmedJournal(daemon)
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            #expect(cockpit.log.contains("from=\"snapshot of batch"), "\(cockpit.log)")
            try daemon.stop()
            try deleteSnapshots(shop.fixture)
            let rebuilt = try shop.startDaemon("a", "--rebuild").awaitReady()
            try shop.simulate(days: 10)
            try shop.fixture.awaitDrained(rebuilt)
            try shop.awaitExpectedState(cockpit)
            #expect(cockpit.log.contains("the daemon reset the shard"), "\(cockpit.log)")
            try rebuilt.stop()
            try cockpit.stop()
        }

        /// Input records that the daemon has processed may be deleted before the cockpit reads them.
        @Test(.needsKafka) func followerUsesASnapshotWhenInputsAreDeleted() throws {
            let shop = try ShopWithCockpit("gone")
            try shop.simulate(days: 20)
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            cockpit.signal(SIGSTOP)
            // The broker still answers the cockpit's last fetch, with these records.
            try shop.simulate(days: 10)
            try shop.fixture.awaitDrained(daemon)
            try shop.simulate(days: 10)
            let expected = try shop.replayedState()
            try shop.fixture.awaitDrained(daemon)
            try daemon.stop()
            let reader = try shop.fixture.brokers.reader()
            defer { reader.close() }
            let admin = try shop.fixture.brokers.admin()
            defer { admin.close() }
            for index in 0..<shop.fixture.partitions {
                let partition = TopicPartition(topic: shop.fixture.inputs[0], partition: index)
                try admin.deleteRecords(before: [(partition, try reader.range(of: partition).end)])
            }
            cockpit.signal(SIGCONT)
            try shop.awaitExpectedState(cockpit, to: expected)
            #expect(cockpit.log.contains("code=follower_shard_unavailable"), "\(cockpit.log)")
            try cockpit.stop()
        }

        /// A query result states the time up to which it is complete. That time must stop advancing when no intake is
        /// reading a source topic, because orders may be waiting there. The intake is the stage that maps and
        /// repartitions records. The source is added after the cockpit has started.
        @Test func followerClockWaitsForAnAddedSource() throws {
            let shop = try ShopWithCockpit("source")
            shop.clock = "wall"
            let now = ISO8601DateFormatter().string(from: Date())
            try shop.fixture.producer().send(
                [NewRecord("c1", purchase("c1", "e1", "10.00", now))], to: shop.inputs[0])
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            func awaitResultTime(after date: Date) throws {
                try wait(for: "a result later than \(date)", context: "\(cockpit.log)") {
                    try shop.asOfTime(of: "c1").map { $0 > date } ?? false
                }
            }
            try awaitResultTime(after: Date())
            try daemon.stop()
            try shop.addSource()
            let second = try shop.startDaemon().awaitReady()
            try awaitResultTime(after: Date())
            try second.kill9()
            let end = Date() + 4
            try shop.awaitLagMeasurement(by: cockpit, after: end + 2)
            #expect(try #require(try shop.asOfTime(of: "c1")) < end, "\(cockpit.log)")
            try cockpit.stop()
        }

        /// The daemon and the cockpit are not upgraded at the same moment, so their engine versions can differ for a
        /// while.
        @Test(.needsKafka) func followerWaitsWhileEngineVersionsDiffer() throws {
            let shop = try ShopWithCockpit("engines")
            try shop.simulate(days: 20)
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try shop.awaitExpectedState(cockpit)
            try daemon.stop()

            let other = try OlderEngineWorker(shop.fixture)
            try shop.simulate(days: 20)
            try wait(for: "the other engine", context: cockpit.log) { other.isRunning }
            try cockpit.awaitLog("must run the same version of rfmd; restart the older one")
            try shop.fixture.awaitDrained(cockpit)
            try other.stop()

            let upgraded = try shop.startDaemon().awaitReady()
            try shop.simulate(days: 20)
            try shop.fixture.awaitDrained(upgraded)
            try shop.awaitExpectedState(cockpit)
            try upgraded.stop()
            try cockpit.stop()
        }

        /// The input is added after the cockpit has started.
        @Test func anInputThatIsAddedIsFollowed() throws {
            let shop = try ShopWithCockpit("added")
            try shop.simulate(days: 20)
            let daemon = try shop.startDaemon().awaitReady()
            let cockpit = try shop.startCockpit()
            try shop.fixture.awaitDrained(daemon)
            try daemon.stop()
            let added = "\(shop.fixture.name).more"
            try shop.fixture.brokers.create(
                [added], partitions: shop.fixture.partitions, configuration: [("retention.ms", "-1")])
            shop.inputs.append(added)
            try shop.simulate(days: 20)
            let second = try shop.startDaemon().awaitReady()
            try shop.simulate(days: 10)
            try shop.fixture.awaitDrained(second, inputs: shop.inputs)
            try shop.awaitExpectedState(cockpit)
            try second.stop()
            try cockpit.stop()
        }
    }
}
