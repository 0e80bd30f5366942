// Tests a rebalance storm, in which members keep joining and leaving the group under load.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct RebalanceStorms {
        @Test func joinsAndLeavesChangeNothing() throws {
            let fixture = try DaemonFixture("storm", partitions: 4)
            let load = LoadGenerator(
                EventGenerator(seed: 44, customers: 1_000, meanInterval: 240_000), try fixture.producer(),
                topics: fixture.inputs,
                count: 400_000, perSecond: 1_000)
            func options(_ name: String) -> (inout DaemonFixture.Options) -> Void {
                {
                    $0.instance = name
                    $0.properties.removeAll { $0.0 == "heartbeat.interval.ms" }
                    $0.properties.append(("heartbeat.interval.ms", "300"))
                }
            }
            let one = try fixture.startDaemon(options("one")).awaitReady()
            let collector = try JournalCollector(fixture)
            let two = try fixture.startDaemon(options("two")).awaitReady()
            for _ in 0..<TestMode.choose(short: 6, long: 20) {
                // The extra member takes shards from the daemons, reads nothing, and leaves.
                let member = try GroupMember(fixture.cluster.bootstrap, group: fixture.group, topics: fixture.inputs)
                try member.awaitAssignment()
                member.leave()
            }
            for daemon in [one, two] { try daemon.awaitCurrentStatus("running; 2 shards", seconds: 30) }
            try load.stop()
            try fixture.awaitDrained(one)
            for daemon in [one, two] { try daemon.stop() }
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.batches > 20)
        }
    }
}
