// Tests `kill -9` at named points: between any two calls in a batch's transaction, while Kafka requests are in flight,
// at every step of a commit to the embedded log, and at every step of a snapshot.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite struct CrashPoints {
        /// The daemon passes a crash point up to `maxHits` times before it crashes, so that it has work to lose.
        private typealias Point = (point: String, maxHits: Int)

        private static let kafkaPoints: [Point] = [
            ("before rd_kafka_init_transactions", 1), ("after rd_kafka_init_transactions", 1),
            ("sent InitProducerId", 1), ("sent JoinGroup", 1), ("sent SyncGroup", 1), ("sent OffsetFetch", 1),
            ("before rd_kafka_begin_transaction", 10), ("after rd_kafka_begin_transaction", 10),
            ("before rd_kafka_producev", 1_000), ("after rd_kafka_producev", 1_000), ("deadline", 100),
            ("sent AddPartitionsToTxn", 10), ("sent Produce", 20),
            ("before rd_kafka_send_offsets_to_transaction", 10), ("sent AddOffsetsToTxn", 10),
            ("sent TxnOffsetCommit", 10), ("after rd_kafka_send_offsets_to_transaction", 10),
            ("before rd_kafka_commit_transaction", 10), ("sent EndTxn", 10),
            ("after rd_kafka_commit_transaction", 10),
            ("before rd_kafka_DeleteRecords", 2), ("sent DeleteRecords", 2), ("after rd_kafka_DeleteRecords", 2),
        ]
        private static let logPoints: [Point] = [
            ("before flock", 60), ("after flock", 60), ("before pwrite64", 400), ("after pwrite64", 400),
            ("before fdatasync", 20), ("after fdatasync", 20),
        ]
        private static let snapshotPoints: [Point] = [
            ("before write", 3), ("inside write", 3), ("after write", 3), ("before fsync of a file", 3),
            ("after fsync of a file", 3), ("before rename", 3), ("after rename", 3), ("before fsync of a folder", 3),
            ("after fsync of a folder", 3), ("before unlink", 2), ("after unlink", 2),
        ]

        /// The short mode tests every fourth point, starting from a random one, but all of the log's own.
        private func points(on transport: Transport, _ random: inout TestRandom) -> [Point] {
            let (step, from) = TestMode.isLong ? (1, 0) : (4, random.nextInt(4))
            let sampled = (transport == .kafka ? Self.kafkaPoints : []) + Self.snapshotPoints
            return (transport == .log ? Self.logPoints : [])
                + stride(from: from, to: sampled.count, by: step).map { sampled[$0] }
        }

        @Test(arguments: Transport.available)
        func aCrashAtAnyNamedPointChangesNothing(on transport: Transport) throws {
            var random = TestRandom("aCrashAtAnyNamedPointChangesNothing")
            let fixture = try DaemonFixture("points", on: transport, partitions: 4)
            // The backlog spans 41 days, and the preset's timers begin to fire after 30.
            let load = LoadGenerator(
                EventGenerator(seed: random.seed, customers: 3_000, meanInterval: 240_000), try fixture.producer(),
                topics: fixture.inputs, count: 400_000, perSecond: 1_000, backlog: 15_000)
            let first = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try first.kill9()
            for (point, maxHits) in points(on: transport, &random) {
                let fault = PlannedFault(action: .kill, point: point, every: 1 + random.nextInt(maxHits))
                let daemon = try fixture.startDaemon(fault: fault)
                let code = try daemon.waitForExit(seconds: 60)
                #expect(code == -SIGKILL && daemon.log.contains(fault.logLine), "\(fault): \(daemon.log.suffix(1_000))")
                if point.hasSuffix(" write") {
                    let files = try FileManager.default.subpathsOfDirectory(atPath: fixture.folder.url.path)
                    #expect(files.contains { $0.hasSuffix(".tmp") }, "\(fault) did not hit a snapshot write: \(files)")
                }
            }
            try load.stop()
            let last = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(last)
            try last.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.causes[.deadline, default: 0] > 0 && audit.counts.rejected > 0, "seed \(random.seed)")

            let baseline = try fixture.baseline()
            let uninterrupted = try baseline.startDaemon().awaitReady()
            try baseline.awaitDrained(uninterrupted)
            try uninterrupted.stop()
            let withCrashes = eventsByCustomer(try fixture.events()) {
                $0.replacingOccurrences(of: fixture.name, with: "")
            }
            let withoutCrashes = eventsByCustomer(try baseline.events()) {
                $0.replacingOccurrences(of: baseline.name, with: "")
            }
            #expect(!withCrashes.isEmpty)
            #expect(firstDifference(withCrashes, withoutCrashes) == nil, "seed \(random.seed)")
        }

        /// Swift terminates a process when an allocation fails, wherever that happens.
        @Test(arguments: Transport.available)
        func failedAllocationIsRecoveredLikeAnyCrash(on transport: Transport) throws {
            var random = TestRandom("failedAllocationIsRecoveredLikeAnyCrash")
            let fixture = try DaemonFixture("memory", on: transport, partitions: 2)
            let load = LoadGenerator(
                EventGenerator(seed: random.seed, customers: 1_000, meanInterval: 240_000), try fixture.producer(),
                topics: fixture.inputs, count: 400_000, perSecond: 1_000)
            let first = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try first.kill9()
            for _ in 0..<TestMode.choose(short: 3, long: 8) {
                let fault = PlannedFault(
                    action: .failAllocation, point: "malloc", every: 1_000 + random.nextInt(60_000))
                let daemon = try fixture.startDaemon(fault: fault)
                try daemon.awaitLog(fault.logLine)
                // A library may tolerate the failed allocation, in which case the daemon keeps running.
                try wait(for: "the daemon to exit or become ready", seconds: 60, context: "\(fault): \(daemon.log)") {
                    !daemon.isRunning || daemon.isReady
                }
                if daemon.isRunning { try daemon.kill9() }
            }
            try load.stop()
            let last = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(last)
            try last.stop()
            try Auditor(fixture).run(collector)
        }

        /// A worker is killed, or suspended for longer than its session timeout, after it has sent its offsets but
        /// before its commit completes. Its shards move to another worker, and then the failed worker rejoins.
        @Test(.needsKafka) func shardsMoveWhenAWorkerFailsBetweenOffsetsAndCommit() throws {
            let fixture = try DaemonFixture("mid-commit", partitions: 4)
            let load = LoadGenerator(
                EventGenerator(seed: 17, customers: 1_000, meanInterval: 240_000), try fixture.producer(),
                topics: fixture.inputs,
                count: 400_000, perSecond: 1_000)
            func options(_ name: String) -> (inout DaemonFixture.Options) -> Void {
                {
                    $0.instance = name
                    $0.properties = [
                        ("session.timeout.ms", "3000"), ("heartbeat.interval.ms", "500"),
                        ("transaction.timeout.ms", "5000"),
                    ]
                }
            }
            let other = try fixture.startDaemon(options("other")).awaitReady()
            let collector = try JournalCollector(fixture)
            for point in ["after rd_kafka_send_offsets_to_transaction", "sent EndTxn"] {
                let kill = PlannedFault(action: .kill, point: point, every: 15)
                let killed = try fixture.startDaemon(options("one"), fault: kill)
                #expect(try killed.waitForExit() == -SIGKILL)
                #expect(killed.log.contains(kill.logLine))
                try other.awaitCurrentStatus("running; 4 shards")

                let stop = PlannedFault(action: .stop, point: point, every: 15)
                let stopped = try fixture.startDaemon(options("one"), fault: stop)
                try stopped.awaitLog(stop.logLine)
                try other.awaitCurrentStatus("running; 4 shards")
                stopped.signal(SIGCONT)
                try other.awaitCurrentStatus("running; 2 shards")
                try stopped.awaitCurrentStatus("running; 2 shards")
                try stopped.stop()
            }
            try other.awaitCurrentStatus("running; 4 shards")
            try load.stop()
            try fixture.awaitDrained(other)
            try other.stop()
            try Auditor(fixture).run(collector)
        }
    }
}
