// Tests changes that are made to topics while the daemon is running. The daemon must exit with one message that
// explains what happened and what to do.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Edges {
        private func runTopicsTool(_ scene: Scene, _ arguments: [String]) throws {
            let result = try Kafka.tool("kafka-topics.sh", ["--bootstrap-server", scene.cluster.bootstrap] + arguments)
            #expect(result.status == 0, "\(result.errorText)")
        }

        private func startAndDrain(_ scene: Scene) throws -> (DaemonProcess, EventGenerator) {
            var generator = EventGenerator(seed: 51, customers: 100, step: 600_000)
            for input in scene.inputs {
                try scene.producer().send((0..<1_000).map { _ in generator.next() }, to: input)
            }
            // By default librdkafka checks for new partitions only every five minutes.
            let daemon = try scene.start { $0.properties.append(("topic.metadata.refresh.interval.ms", "1000")) }
            try daemon.awaitReady()
            try scene.awaitDrained(daemon)
            return (daemon, generator)
        }

        private func expectFatalExit(
            _ daemon: DaemonProcess, mentioning parts: [String], _ location: SourceLocation = #_sourceLocation
        )
            throws
        {
            #expect(try daemon.waitForEnd(seconds: 60) == 1, sourceLocation: location)
            let last = daemon.log.split(separator: "\n").last { $0.contains("code=fatal_error") } ?? ""
            for part in parts {
                #expect(last.contains(part), "\(part) in:\n\(daemon.log.suffix(3_000))", sourceLocation: location)
            }
        }

        @Test(arguments: [["only"], ["one", "two"]])
        func addingInputPartitionsStopsTheDaemon(inputs: [String]) throws {
            let scene = try Scene("more", inputs: inputs.map { "more-\(UUID().uuidString.prefix(6)).\($0)" })
            let (daemon, _) = try startAndDrain(scene)
            try runTopicsTool(scene, ["--alter", "--topic", scene.inputs[0], "--partitions", "3"])
            try expectFatalExit(daemon, mentioning: [scene.inputs[0], "more than 2 partitions", "a new kafka.group"])
            try expectFatalExit(
                try scene.start(),
                mentioning: inputs.count == 1
                    ? [scene.outputs.journal, "3 partitions", "had 2", "a new kafka.group"]
                    : scene.inputs + ["same number"])
        }

        /// The daemon falls behind, and input records are deleted before it has read them.
        @Test func deletingUnreadRecordsStopsTheDaemon() throws {
            let scene = try Scene("lost", partitions: 1)
            var (daemon, generator) = try startAndDrain(scene)
            let collector = try JournalCollector(scene)
            daemon.signal(SIGSTOP)
            // The first record is sent separately, so that a fetch that is already in flight returns only that record.
            let producer = try scene.producer()
            try producer.send([generator.next()], to: scene.inputs[0])
            try producer.send((1..<1_000).map { _ in generator.next() }, to: scene.inputs[0])
            let admin = try KafkaAdmin(scene.cluster.options)
            defer { admin.close() }
            try admin.deleteRecords(before: [(TopicPartition(topic: scene.inputs[0], partition: 0), 1_500)])
            daemon.signal(SIGCONT)
            let messageParts = [
                "to 1499 of \(scene.inputs[0])[0] were deleted before they were read", "--rebuild",
            ]
            try expectFatalExit(daemon, mentioning: messageParts)
            try expectFatalExit(try scene.start(), mentioning: messageParts)
            let before = try scene.events().count
            daemon = try scene.start(arguments: ["--rebuild"]).awaitReady()
            try scene.awaitDrained(daemon)
            try daemon.stop()
            #expect(try scene.events().count > before)
            try collector.stop()
        }

        @Test func deletingTheJournalStopsTheDaemon() throws {
            let scene = try Scene("nojournal")
            var (daemon, generator) = try startAndDrain(scene)
            let before = try scene.events().count
            try runTopicsTool(scene, ["--delete", "--topic", scene.outputs.journal])
            try scene.producer().send((0..<100).map { _ in generator.next() }, to: scene.inputs[0])
            try expectFatalExit(daemon, mentioning: [scene.outputs.journal, "no longer exists", "--rebuild"])
            #expect(try scene.events().count == before)
        }

        /// Copies in a snapshot of another group and input, both under its own name and under the name of this group's
        /// newest snapshot.
        @Test func aSnapshotOfAnotherGroupIsNotUsed() throws {
            let scene = try Scene("own", partitions: 1)
            let other = try Scene("other", partitions: 1)
            var daemons: [DaemonProcess] = []
            for one in [scene, other] { daemons.append(try startAndDrain(one).0) }
            let collector = try JournalCollector(scene)
            for daemon in daemons { try daemon.stop() }
            let newest = try #require(try snapshots(of: scene).last)
            let foreign = try #require(try snapshots(of: other).last)
            try deleteSnapshots(scene)
            for name in [newest, foreign] {
                try FileManager.default.copyItem(at: other.folder.url(foreign), to: scene.folder.url(name))
            }
            let restarted = try scene.start().awaitReady()
            #expect(restarted.log.contains("code=snapshot_unusable"), "\(restarted.log)")
            #expect(restarted.log.contains("from=genesis"), "\(restarted.log)")
            try restarted.stop()
            try Auditor(scene).run(collector)
            #expect(try snapshots(of: scene).contains(foreign))
        }
    }
}
