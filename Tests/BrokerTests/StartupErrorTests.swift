// Tests the conditions under which rfmd refuses to start. Each error must name the cause and the fix.
//
// A shard is the customer state of one partition. Its journal is the log of its committed batches, and the first of
// these is the genesis. `--rebuild` lets a shard that cannot be recovered start again from the remaining input.
import Codec
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct StartupErrors {
        private func expectRefusal(
            _ daemon: DaemonProcess, mentioning parts: [String], _ location: SourceLocation = #_sourceLocation
        ) throws {
            #expect(try daemon.waitForExit(seconds: 60) == 1, sourceLocation: location)
            for part in parts {
                #expect(
                    daemon.log.contains(part), "expected '\(part)' in:\n\(daemon.log.suffix(2_000))",
                    sourceLocation: location)
            }
            #expect(!daemon.isReady, sourceLocation: location)
        }

        @Test func inputsMustHaveTheSameNumberOfPartitions() throws {
            let fixture = try DaemonFixture(
                "uneven", inputs: ["uneven-a-\(UUID())", "uneven-b-\(UUID())"], createsInputs: false)
            try fixture.cluster.create([fixture.inputs[0]], partitions: 2)
            try expectRefusal(try fixture.startDaemon(), mentioning: [fixture.inputs[1], "does not exist"])
            try fixture.cluster.create([fixture.inputs[1]], partitions: 3)
            try expectRefusal(
                try fixture.startDaemon(), mentioning: [fixture.inputs[0], fixture.inputs[1], "2", "3", "same number"])
        }

        /// A new topic takes a moment to become visible on every broker, so the daemon retries before giving up.
        @Test func inputCreatedJustAfterStartIsFound() throws {
            let fixture = try DaemonFixture("late", createsInputs: false)
            let daemon = try fixture.startDaemon()
            try daemon.awaitStatus("retrying: the input topic '\(fixture.inputs[0])' does not exist")
            try fixture.cluster.create(fixture.inputs, partitions: fixture.partitions)
            try daemon.awaitReady().stop()
        }

        @Test func misconfiguredExistingTopicsAreRefused() throws {
            let wrongPartitions = try DaemonFixture("wrong")
            try wrongPartitions.cluster.create([wrongPartitions.outputs.warnings], partitions: 3)
            try expectRefusal(
                try wrongPartitions.startDaemon(),
                mentioning: [wrongPartitions.outputs.warnings, "has 3 partitions, but must have 2"])

            let compactedJournal = try DaemonFixture("compacted")
            try compactedJournal.cluster.create(
                [compactedJournal.outputs.journal], partitions: 2, configuration: [("cleanup.policy", "compact")])
            try expectRefusal(
                try compactedJournal.startDaemon(),
                mentioning: [compactedJournal.outputs.journal, "cleanup.policy=delete"])

            let compactedDLQ = try DaemonFixture("dlq-topic")
            try compactedDLQ.cluster.create(
                [compactedDLQ.outputs.deadLetters], partitions: 2, configuration: [("cleanup.policy", "compact")])
            try expectRefusal(
                try compactedDLQ.startDaemon(), mentioning: [compactedDLQ.outputs.deadLetters, "cleanup.policy=delete"])

            let compactedInput = try DaemonFixture("input", createsInputs: false)
            try compactedInput.cluster.create(
                compactedInput.inputs, partitions: 2, configuration: [("cleanup.policy", "compact")])
            try expectRefusal(
                try compactedInput.startDaemon(),
                mentioning: [compactedInput.inputs[0], "compacted", "min.compaction.lag.ms"])
        }

        /// The daemon runs its local checks before it creates any topic.
        @Test func noTopicIsCreatedIfTheSnapshotFolderIsUnusable() throws {
            let fixture = try DaemonFixture("folder")
            let file = try fixture.folder.write("", to: "file")
            let yaml = fixture.yaml().replacing("folder: \(fixture.folder.url.path),", with: "folder: \(file)/below,")
            try expectRefusal(try DaemonProcess(yaml), mentioning: ["\(file)/below", "Not a directory"])
            let admin = try KafkaAdmin(fixture.cluster.options)
            defer { admin.close() }
            #expect(try admin.topics().keys.filter { $0.hasPrefix(fixture.name) } == fixture.inputs)
        }

        /// Runs a daemon until it has processed some records, and then stops it.
        private func runAndStop(_ label: String, snapshotEvery: String = "1s") throws -> (
            DaemonFixture, JournalCollector
        ) {
            let fixture = try DaemonFixture(label)
            var generator = EventGenerator(seed: 21, customers: 100, meanInterval: 600_000)
            try fixture.producer().send((0..<3_000).map { _ in generator.next() }, to: fixture.inputs[0])
            let daemon = try fixture.startDaemon { $0.snapshotEvery = snapshotEvery }.awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            return (fixture, collector)
        }

        @Test func externallyMovedOffsetIsReported() throws {
            let (fixture, collector) = try runAndStop("moved")
            let last = try #require(try collector.catchUp(fixture).entries[0]?.last).record
            let offset = try #require(last.offsets[fixture.inputs[0]])
            let groupOffsets = try GroupOffsetClient(fixture.cluster.bootstrap, group: fixture.group)
            let partition = TopicPartition(topic: fixture.inputs[0], partition: 0)
            // A static member leaves the group only when its session times out.
            try wait(for: "the group to be empty") { groupOffsets.set(partition, to: 17) }
            #expect(groupOffsets.set(TopicPartition(topic: fixture.inputs[0], partition: 1), to: 18))
            let daemon = try fixture.startDaemon()
            try expectRefusal(daemon, mentioning: ["\(partition)", "17", "\(offset)"])
            // One command must repair every partition.
            try daemon.runRepair(containing: "kafka-consumer-groups.sh")
            let repaired = try fixture.startDaemon().awaitReady()
            var generator = EventGenerator(seed: 25, customers: 100, meanInterval: 600_000)
            try fixture.producer().send((0..<100).map { _ in generator.next() }, to: fixture.inputs[0])
            try fixture.awaitDrained(repaired)
            try repaired.stop()
            try Auditor(fixture).run(collector)
        }

        @Test func deletedJournalRequiresAnExplicitRebuild() throws {
            let (fixture, collector) = try runAndStop("gone")
            try collector.stop()
            try fixture.cluster.delete(fixture.outputs.journal)
            let refused = try fixture.startDaemon()
            try expectRefusal(refused, mentioning: ["its journal is empty"])
            try refused.startNamedRebuild().awaitReady().stop()
        }

        /// With the default topic names, two groups can easily end up with the same journal.
        @Test func twoGroupsDoNotShareAJournal() throws {
            let (fixture, collector) = try runAndStop("shared")
            for arguments in [[], ["--rebuild"]] {
                try expectRefusal(
                    try fixture.startDaemon({ $0.group = "\(fixture.group)-2" }, arguments: arguments),
                    mentioning: [
                        "\(fixture.outputs.journal)[0] is the journal of the group '\(fixture.group)'",
                        "this rfmd uses the group '\(fixture.group)-2'", "outputs.topics.journal",
                    ])
            }
            var generator = EventGenerator(seed: 23, customers: 100, meanInterval: 600_000)
            try fixture.producer().send((0..<500).map { _ in generator.next() }, to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            try Auditor(fixture).run(collector)
        }

        /// Both groups may write a genesis. The order of those two records then decides which group owns the shard.
        @Test func onlyOneOfTwoRacingGroupsOwnsAShard() throws {
            let fixture = try DaemonFixture("race")
            var generator = EventGenerator(seed: 24, customers: 100, meanInterval: 600_000)
            try fixture.producer().send((0..<2_000).map { _ in generator.next() }, to: fixture.inputs[0])
            let groups = [fixture.group, "\(fixture.group)-2"]
            let daemons = try groups.map { group in try fixture.startDaemon { $0.group = group } }
            try wait(for: "one group to be refused", context: daemons.map(\.log).joined(separator: "\n----\n")) {
                daemons.contains { $0.log.contains(" is the journal of the group '") }
            }
            for daemon in daemons where daemon.isRunning { try daemon.kill9() }
            for partition in 0..<fixture.partitions {
                let records = try fixture.read(fixture.outputs.journal).filter { $0.partition.partition == partition }
                let journal = try records.map {
                    try #require($0.value.flatMap { $0.withUnsafeBytes { JournalRecord($0) } })
                }
                #expect(Set(journal.filter { $0.batch > 0 }.map(\.genesis.group)).count <= 1)
            }
        }

        @Test func missingSnapshotsAndGenesisRequireARebuild() throws {
            let (fixture, collector) = try runAndStop("rebuild")
            // Process more records until the journal is trimmed, which happens after the second snapshot.
            let trimmed = try runUntilTrimmed(fixture)
            #expect(trimmed > 0)
            try deleteSnapshots(fixture)
            let refused = try fixture.startDaemon()
            try expectRefusal(
                refused, mentioning: ["there is no usable snapshot", "neither a snapshot nor an input holds"])
            let before = try fixture.events().count
            let deadLetters = try fixture.read(fixture.outputs.deadLetters).count

            let rebuilt = try refused.startNamedRebuild().awaitReady()
            try rebuilt.awaitLog("code=shard_rebuilt")
            try fixture.awaitDrained(rebuilt)
            try rebuilt.stop()
            #expect(try fixture.events().count == before)
            #expect(try fixture.read(fixture.outputs.deadLetters).count == deadLetters)

            try fixture.producer().send(
                [NewRecord("new", purchase("new", "n1", "9.00", "2026-06-01T00:00:00Z"), timestamp: 1_780_272_000_000)],
                to: fixture.inputs[0])
            let after = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(after)
            try after.stop()
            #expect(try fixture.events().count > before)
            try Auditor(fixture).run(collector)
        }

        /// Sends small batches until every journal partition's genesis has been trimmed. Returns the number of trimmed
        /// partitions.
        private func runUntilTrimmed(_ fixture: DaemonFixture) throws -> Int {
            let daemon = try fixture.startDaemon().awaitReady()
            let producer = try fixture.producer()
            let reader = try fixture.cluster.reader()
            defer { reader.close() }
            var generator = EventGenerator(seed: 22, customers: 100, meanInterval: 600_000)
            var trimmed = 0
            try wait(for: "the journal to be trimmed", context: daemon.log) {
                try producer.send((0..<20).map { _ in generator.next() }, to: fixture.inputs[0])
                trimmed = try (0..<fixture.partitions).filter {
                    try reader.range(of: TopicPartition(topic: fixture.outputs.journal, partition: $0)).first > 0
                }.count
                return trimmed == Int(fixture.partitions)
            }
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            return trimmed
        }
    }
}

/// Returns the names of the fixture's snapshot files, sorted by shard and batch.
func snapshots(of fixture: DaemonFixture) throws -> [String] {
    try FileManager.default.contentsOfDirectory(atPath: fixture.folder.url.path).filter { $0.hasSuffix(".snapshot") }
        .sorted()
}

func deleteSnapshots(_ fixture: DaemonFixture) throws {
    for file in try snapshots(of: fixture) { try FileManager.default.removeItem(at: fixture.folder.url(file)) }
}
