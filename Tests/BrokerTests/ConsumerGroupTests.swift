// Tests two processes in one consumer group: shards move between them, a zombie is fenced, and a duplicate instance
// name is reported.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct ConsumerGroups {
        private func startLoad(_ fixture: DaemonFixture, seed: UInt64) throws -> LoadGenerator {
            LoadGenerator(
                EventGenerator(seed: seed, customers: 1_000, meanInterval: 120_000), try fixture.producer(),
                topics: fixture.inputs,
                count: 300_000,
                perSecond: 1_500)
        }

        /// Waits until the daemon's status shows that it is running with `count` shards.
        private func awaitShards(_ count: Int, _ daemon: DaemonProcess) throws {
            try wait(for: "\(count) shards", seconds: 60, context: "\(daemon.status)\n\(daemon.log.suffix(3_000))") {
                daemon.status.hasPrefix("running; \(count) shards, ")
            }
        }

        @Test func shardsMoveBetweenTwoProcesses() throws {
            var random = TestRandom("shardsMoveBetweenTwoProcesses")
            let fixture = try DaemonFixture("two", partitions: 4)
            let load = try startLoad(fixture, seed: random.seed)
            let first = try fixture.startDaemon { $0.instance = "first" }.awaitReady()
            let collector = try JournalCollector(fixture)
            var second = try fixture.startDaemon { $0.instance = "second" }
            try awaitShards(2, second)
            for iteration in 0..<TestMode.choose(short: 2, long: 6) {
                usleep(UInt32(random.nextInt(1_000)) * 1_000)
                try second.kill9()
                // In every other iteration, the process stays down until the group has reassigned its shards.
                if iteration % 2 == 1 { try awaitShards(4, first) }
                second = try fixture.startDaemon { $0.instance = "second" }
                try awaitShards(2, second)
            }
            try first.stop()
            try awaitShards(4, second)
            let restarted = try fixture.startDaemon { $0.instance = "first" }
            try awaitShards(2, restarted)
            try load.stop()
            try fixture.awaitDrained(restarted)
            try restarted.stop()
            try second.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.batches > 50, "seed \(random.seed)")
        }

        @Test func zombieIsFencedAndRejoins() throws {
            let fixture = try DaemonFixture("zombie", partitions: 4)
            let load = try startLoad(fixture, seed: 11)
            let zombie = try fixture.startDaemon { $0.instance = "zombie" }.awaitReady()
            let collector = try JournalCollector(fixture)
            let other = try fixture.startDaemon { $0.instance = "other" }
            try awaitShards(2, other)
            try awaitShards(2, zombie)
            zombie.signal(SIGSTOP)
            try awaitShards(4, other)
            zombie.signal(SIGCONT)
            try awaitShards(2, other)
            try awaitShards(2, zombie)
            #expect(zombie.isRunning)
            try load.stop()
            try fixture.awaitDrained(other)
            try zombie.stop()
            try other.stop()
            try Auditor(fixture).run(collector)
        }

        @Test func duplicateInstanceNameIsReported() throws {
            let fixture = try DaemonFixture("twice")
            let producer = try fixture.producer()
            let first = try fixture.startDaemon { $0.instance = "same" }.awaitReady()
            let collector = try JournalCollector(fixture)
            let second = try fixture.startDaemon { $0.instance = "same" }
            #expect(try first.waitForExit(seconds: 60) == 1)
            #expect(first.log.contains("another process with the instance name 'same'"))
            try second.awaitReady()
            try producer.send(
                [NewRecord("c1", purchase("c1", "e1", "1.00", "2025-01-01T00:00:00Z"), timestamp: 1_735_689_600_000)],
                to: fixture.inputs[0])
            try fixture.awaitDrained(second)
            try second.stop()
            try Auditor(fixture).run(collector)
        }
    }
}
