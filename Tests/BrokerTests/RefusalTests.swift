// Tests the conditions under which rfmd refuses to start. Each error must name the cause and the fix.
import Codec
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct Refusals {
        private func expectRefusal(
            _ daemon: DaemonProcess, mentioning parts: [String], _ location: SourceLocation = #_sourceLocation
        ) throws {
            #expect(try daemon.waitForEnd(seconds: 60) == 1, sourceLocation: location)
            for part in parts {
                #expect(daemon.log.contains(part), "\(part) in:\n\(daemon.log.suffix(2_000))", sourceLocation: location)
            }
            #expect(!daemon.isReady, sourceLocation: location)
        }

        @Test func inputsMustHaveTheSameNumberOfPartitions() throws {
            let scene = try Scene("uneven", inputs: ["uneven-a-\(UUID())", "uneven-b-\(UUID())"], createsInputs: false)
            try scene.cluster.create([scene.inputs[0]], partitions: 2)
            try expectRefusal(try scene.start(), mentioning: [scene.inputs[1], "does not exist"])
            try scene.cluster.create([scene.inputs[1]], partitions: 3)
            try expectRefusal(
                try scene.start(), mentioning: [scene.inputs[0], scene.inputs[1], "2", "3", "same number"])
        }

        /// A broker learns of a new topic shortly after it is created, so the daemon retries before it gives up.
        @Test func inputCreatedJustAfterStartIsFound() throws {
            let scene = try Scene("late", createsInputs: false)
            let daemon = try scene.start()
            try daemon.awaitStatus("retrying: the input topic '\(scene.inputs[0])' does not exist")
            try scene.cluster.create(scene.inputs, partitions: scene.partitions)
            try daemon.awaitReady().stop()
        }

        @Test func misconfiguredExistingTopicsAreRefused() throws {
            let wrong = try Scene("wrong")
            try wrong.cluster.create([wrong.outputs.warnings], partitions: 3)
            try expectRefusal(
                try wrong.start(), mentioning: [wrong.outputs.warnings, "has 3 partitions and must have 2"])

            let journal = try Scene("compacted")
            try journal.cluster.create(
                [journal.outputs.journal], partitions: 2, configuration: [("cleanup.policy", "compact")])
            try expectRefusal(try journal.start(), mentioning: [journal.outputs.journal, "cleanup.policy=delete"])

            let deadLetters = try Scene("letters")
            try deadLetters.cluster.create(
                [deadLetters.outputs.deadLetters], partitions: 2, configuration: [("cleanup.policy", "compact")])
            try expectRefusal(
                try deadLetters.start(), mentioning: [deadLetters.outputs.deadLetters, "cleanup.policy=delete"])

            let input = try Scene("input", createsInputs: false)
            try input.cluster.create(input.inputs, partitions: 2, configuration: [("cleanup.policy", "compact")])
            try expectRefusal(try input.start(), mentioning: [input.inputs[0], "compacted", "min.compaction.lag.ms"])
        }

        /// Checks that need no broker run before any topic is created.
        @Test func noTopicIsCreatedIfTheSnapshotFolderIsUnusable() throws {
            let scene = try Scene("folder")
            let file = try scene.folder.write("", to: "file")
            let yaml = scene.yaml().replacing("folder: \(scene.folder.url.path),", with: "folder: \(file)/below,")
            try expectRefusal(try DaemonProcess(yaml), mentioning: ["\(file)/below", "Not a directory"])
            let admin = try KafkaAdmin(scene.cluster.options)
            defer { admin.close() }
            #expect(try admin.topics().keys.filter { $0.hasPrefix(scene.name) } == scene.inputs)
        }

        /// Runs a daemon until it has processed some records, and then stops it.
        private func runAndStop(_ label: String, snapshotEvery: String = "1s") throws -> (Scene, JournalCollector) {
            let scene = try Scene(label)
            var generator = EventGenerator(seed: 21, customers: 100, step: 600_000)
            try scene.producer().send((0..<3_000).map { _ in generator.next() }, to: scene.inputs[0])
            let daemon = try scene.start { $0.snapshotEvery = snapshotEvery }.awaitReady()
            let collector = try JournalCollector(scene)
            try scene.awaitDrained(daemon)
            try daemon.stop()
            return (scene, collector)
        }

        @Test func externallyMovedOffsetIsReported() throws {
            let (scene, collector) = try runAndStop("moved")
            let last = try #require(try collector.catchUp(scene).entries[0]?.last).record
            let offset = try #require(last.offsets[scene.inputs[0]])
            let groupOffsets = try GroupOffsetClient(scene.cluster.bootstrap, group: scene.group)
            let partition = TopicPartition(topic: scene.inputs[0], partition: 0)
            // A static member leaves the group only when its session times out.
            try wait(for: "the group to be empty") { groupOffsets.set(partition, to: 17) }
            let daemon = try scene.start()
            try expectRefusal(daemon, mentioning: ["\(partition)", "17", "\(offset)"])
            // The command in the error message must work exactly as printed.
            let command = try #require(daemon.log.firstMatch(of: /reset the offset: (\S+) (.*--execute)/))
            let words = command.2.split(separator: " ").map(String.init)
            var toolOutput = ""
            try wait(for: "the command to work", context: toolOutput) {
                let tool = try Kafka.tool(String(command.1), words)
                toolOutput = tool.outputText + tool.errorText
                return groupOffsets.committed([partition]) == [partition: offset]
            }
            try scene.start().awaitReady().stop()
            try Auditor(scene).run(collector)
        }

        @Test func deletedJournalRequiresAnExplicitRebuild() throws {
            let (scene, collector) = try runAndStop("gone")
            try collector.stop()
            try scene.cluster.delete(scene.outputs.journal)
            try expectRefusal(try scene.start(), mentioning: ["its journal is empty", "--rebuild"])
        }

        /// With the default topic names, two groups can easily end up with the same journal.
        @Test func twoGroupsDoNotShareAJournal() throws {
            let (scene, collector) = try runAndStop("shared")
            for arguments in [[], ["--rebuild"]] {
                try expectRefusal(
                    try scene.start({ $0.group = "\(scene.group)-2" }, arguments: arguments),
                    mentioning: [
                        "\(scene.outputs.journal)[0] is the journal of the group '\(scene.group)'",
                        "this rfmd uses the group '\(scene.group)-2'", "outputs.topics.journal",
                    ])
            }
            var generator = EventGenerator(seed: 23, customers: 100, step: 600_000)
            try scene.producer().send((0..<500).map { _ in generator.next() }, to: scene.inputs[0])
            let daemon = try scene.start().awaitReady()
            try scene.awaitDrained(daemon)
            try daemon.stop()
            try Auditor(scene).run(collector)
        }

        /// Both groups may write a genesis. The order in the journal then decides which group owns the shard.
        @Test func onlyOneOfTwoRacingGroupsOwnsAShard() throws {
            let scene = try Scene("atonce")
            var generator = EventGenerator(seed: 24, customers: 100, step: 600_000)
            try scene.producer().send((0..<2_000).map { _ in generator.next() }, to: scene.inputs[0])
            let groups = [scene.group, "\(scene.group)-2"]
            let daemons = try groups.map { group in try scene.start { $0.group = group } }
            try wait(for: "one group to be refused", context: daemons.map(\.log).joined(separator: "\n----\n")) {
                daemons.contains { $0.log.contains(" is the journal of the group '") }
            }
            for daemon in daemons where daemon.isRunning { try daemon.kill9() }
            for partition in 0..<scene.partitions {
                let records = try scene.read(scene.outputs.journal).filter { $0.partition.partition == partition }
                let journal = try records.map {
                    try #require($0.value.flatMap { $0.withUnsafeBytes { JournalRecord($0) } })
                }
                #expect(Set(journal.filter { $0.batch > 0 }.map(\.genesis.group)).count <= 1)
            }
        }

        @Test func missingSnapshotsAndGenesisRequireARebuild() throws {
            let (scene, collector) = try runAndStop("rebuild")
            // Process more records until the journal is trimmed, which happens after the second snapshot.
            let trimmed = try runUntilTrimmed(scene)
            #expect(trimmed > 0)
            try deleteSnapshots(scene)
            try expectRefusal(
                try scene.start(),
                mentioning: ["there is no usable snapshot", "--rebuild", "the records that the inputs still contain"])
            let before = try scene.events().count
            let deadLetters = try scene.read(scene.outputs.deadLetters).count

            let rebuilt = try scene.start(arguments: ["--rebuild"]).awaitReady()
            try rebuilt.awaitLog("code=shard_rebuilt")
            try scene.awaitDrained(rebuilt)
            try rebuilt.stop()
            #expect(try scene.events().count == before)
            #expect(try scene.read(scene.outputs.deadLetters).count == deadLetters)

            try scene.producer().send(
                [NewRecord("new", purchase("new", "n1", "9.00", "2026-06-01T00:00:00Z"), timestamp: 1_780_272_000_000)],
                to: scene.inputs[0])
            let after = try scene.start().awaitReady()
            try scene.awaitDrained(after)
            try after.stop()
            #expect(try scene.events().count > before)
            try Auditor(scene).run(collector)
        }

        /// Sends small batches until every journal partition's genesis has been trimmed. Returns the number of trimmed
        /// partitions.
        private func runUntilTrimmed(_ scene: Scene) throws -> Int {
            let daemon = try scene.start().awaitReady()
            let producer = try scene.producer()
            let reader = try scene.cluster.reader()
            defer { reader.close() }
            var generator = EventGenerator(seed: 22, customers: 100, step: 600_000)
            var trimmed = 0
            try wait(for: "the journal to be trimmed", context: daemon.log) {
                try producer.send((0..<20).map { _ in generator.next() }, to: scene.inputs[0])
                trimmed = try (0..<scene.partitions).filter {
                    try reader.range(of: TopicPartition(topic: scene.outputs.journal, partition: $0)).first > 0
                }.count
                return trimmed == Int(scene.partitions)
            }
            try scene.awaitDrained(daemon)
            try daemon.stop()
            return trimmed
        }
    }
}

/// Returns the names of the scene's snapshot files, sorted by shard and batch.
func snapshots(of scene: Scene) throws -> [String] {
    try FileManager.default.contentsOfDirectory(atPath: scene.folder.url.path).filter { $0.hasSuffix(".snapshot") }
        .sorted()
}

func deleteSnapshots(_ scene: Scene) throws {
    for file in try snapshots(of: scene) { try FileManager.default.removeItem(at: scene.folder.url(file)) }
}
