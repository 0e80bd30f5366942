// Tests external changes to the daemon's topics and snapshot folder. If the daemon cannot continue, it must exit with
// one message that explains what happened and what to do.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct ExternalChanges {
        private func runTopicsTool(_ fixture: DaemonFixture, _ arguments: [String]) throws {
            let result = try Kafka.tool(
                "kafka-topics.sh", ["--bootstrap-server", fixture.cluster.bootstrap] + arguments)
            #expect(result.status == 0, "\(result.errorText)")
        }

        private func startAndDrain(_ fixture: DaemonFixture) throws -> (DaemonProcess, EventGenerator) {
            var generator = EventGenerator(seed: 51, customers: 100, meanInterval: 600_000)
            for input in fixture.inputs {
                try fixture.producer().send((0..<1_000).map { _ in generator.next() }, to: input)
            }
            // By default librdkafka checks for new partitions only every five minutes.
            let daemon = try fixture.startDaemon {
                $0.properties.append(("topic.metadata.refresh.interval.ms", "1000"))
            }
            try daemon.awaitReady()
            try fixture.awaitDrained(daemon)
            return (daemon, generator)
        }

        private func expectFatalExit(
            _ daemon: DaemonProcess, mentioning parts: [String], _ location: SourceLocation = #_sourceLocation
        )
            throws
        {
            #expect(try daemon.waitForExit(seconds: 60) == 1, sourceLocation: location)
            let last = daemon.log.split(separator: "\n").last { $0.contains("code=fatal_error") } ?? ""
            for part in parts {
                #expect(
                    last.contains(part), "expected '\(part)' in:\n\(daemon.log.suffix(3_000))", sourceLocation: location
                )
            }
        }

        @Test(arguments: [["only"], ["one", "two"]])
        func addingInputPartitionsStopsTheDaemon(inputs: [String]) throws {
            let fixture = try DaemonFixture("more", inputs: inputs.map { "more-\(UUID().uuidString.prefix(6)).\($0)" })
            let (daemon, _) = try startAndDrain(fixture)
            try runTopicsTool(fixture, ["--alter", "--topic", fixture.inputs[0], "--partitions", "3"])
            try expectFatalExit(daemon, mentioning: [fixture.inputs[0], "more than 2 partitions", " restore "])
            let refused = try fixture.startDaemon()
            if inputs.count > 1 { return try expectFatalExit(refused, mentioning: fixture.inputs + ["same number"]) }
            try expectFatalExit(refused, mentioning: [fixture.outputs.journal, "3 partitions", "had 2"])
            try refused.runRepair(containing: " backup ")
            try fixture.startDaemon().awaitReady().stop()
        }

        /// The daemon falls behind, and input records are deleted before it has read them.
        @Test func deletingUnreadRecordsStopsTheDaemon() throws {
            let fixture = try DaemonFixture("lost", partitions: 1)
            var (daemon, generator) = try startAndDrain(fixture)
            let collector = try JournalCollector(fixture)
            daemon.signal(SIGSTOP)
            // The first record is sent separately, so that a fetch that is already in flight returns only that record.
            let producer = try fixture.producer()
            try producer.send([generator.next()], to: fixture.inputs[0])
            try producer.send((1..<1_000).map { _ in generator.next() }, to: fixture.inputs[0])
            let admin = try KafkaAdmin(fixture.cluster.options)
            defer { admin.close() }
            try admin.deleteRecords(before: [(TopicPartition(topic: fixture.inputs[0], partition: 0), 1_500)])
            daemon.signal(SIGCONT)
            let messageParts = [
                "to 1499 of \(fixture.inputs[0])[0] were deleted before they were read", "--rebuild",
            ]
            try expectFatalExit(daemon, mentioning: messageParts)
            let refused = try fixture.startDaemon()
            try expectFatalExit(refused, mentioning: messageParts)
            let before = try fixture.events().count
            daemon = try refused.startNamedRebuild().awaitReady()
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            #expect(try fixture.events().count > before)
            try collector.stop()
        }

        @Test func deletingTheJournalStopsTheDaemon() throws {
            let fixture = try DaemonFixture("nojournal")
            var (daemon, generator) = try startAndDrain(fixture)
            let before = try fixture.events().count
            try fixture.cluster.delete(fixture.outputs.journal)
            try fixture.producer().send((0..<100).map { _ in generator.next() }, to: fixture.inputs[0])
            try expectFatalExit(daemon, mentioning: [fixture.outputs.journal, "no longer exists", "--rebuild"])
            #expect(try fixture.events().count == before)
        }

        /// Copies a snapshot from another group with another input into the folder, once under its original name and
        /// once under the name of this group's newest snapshot.
        @Test func aSnapshotOfAnotherGroupIsNotUsed() throws {
            let fixture = try DaemonFixture("own", partitions: 1)
            let other = try DaemonFixture("other", partitions: 1)
            var daemons: [DaemonProcess] = []
            for one in [fixture, other] { daemons.append(try startAndDrain(one).0) }
            let collector = try JournalCollector(fixture)
            for daemon in daemons { try daemon.stop() }
            let newest = try #require(try snapshots(of: fixture).last)
            let foreign = try #require(try snapshots(of: other).last)
            try deleteSnapshots(fixture)
            for name in [newest, foreign] {
                try FileManager.default.copyItem(at: other.folder.url(foreign), to: fixture.folder.url(name))
            }
            let restarted = try fixture.startDaemon().awaitReady()
            #expect(restarted.log.contains("code=snapshot_unusable"), "\(restarted.log)")
            #expect(restarted.log.contains("from=genesis"), "\(restarted.log)")
            try restarted.stop()
            try Auditor(fixture).run(collector)
            #expect(try snapshots(of: fixture).contains(foreign))
        }
    }
}
