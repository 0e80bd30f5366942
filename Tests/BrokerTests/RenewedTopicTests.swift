// Tests an input topic that is deleted and recreated. Its offsets restart at 0, and the new records must not be mixed
// with the old ones.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct RenewedTopics {
        private func delete(_ scene: Scene, topic: String? = nil) throws {
            try scene.cluster.delete(topic ?? scene.inputs[0])
        }

        /// Deletes the only input and recreates it with a few records.
        private func recreateInput(_ scene: Scene) throws {
            try delete(scene)
            // A broker accepts the name again only when the old topic has been fully deleted.
            try wait(for: "the topic to be recreated", seconds: 30) {
                do {
                    try scene.cluster.create(scene.inputs, partitions: scene.partitions)
                    return true
                } catch is TransportFailure { return false }
            }
            var generator = EventGenerator(seed: 8, customers: 10, step: 1_000)
            try scene.producer().send((0..<20).map { _ in generator.next() }, to: scene.inputs[0])
        }

        private func startAndDrain(_ label: String) throws -> (Scene, DaemonProcess, [StoredRecord]) {
            let scene = try Scene(label)
            var generator = EventGenerator(seed: 7, customers: 50, step: 600_000)
            try scene.producer().send((0..<2_000).map { _ in generator.next() }, to: scene.inputs[0])
            let daemon = try scene.start().awaitReady()
            try scene.awaitDrained(daemon)
            try wait(for: "events") { try !scene.events().isEmpty }
            return (scene, daemon, try scene.events())
        }

        private func expectRefusal(_ daemon: DaemonProcess, _ scene: Scene, _ before: [StoredRecord]) throws {
            #expect(try daemon.waitForEnd(seconds: 90) == 1)
            for part in [scene.inputs[0], "deleted and recreated", "a new kafka.group"] {
                #expect(daemon.log.contains(part), "\(part) in:\n\(daemon.log.suffix(2_000))")
            }
            #expect(try scene.events().count == before.count)
        }

        @Test func recreatedInputIsRefusedEvenWithRebuild() throws {
            let (scene, daemon, before) = try startAndDrain("renewed")
            try daemon.stop()
            try recreateInput(scene)
            try expectRefusal(try scene.start(), scene, before)
            try expectRefusal(try scene.start(arguments: ["--rebuild"]), scene, before)
        }

        /// The daemon must exit even though librdkafka 2.0.2 may hang while destroying a client whose topic was
        /// deleted.
        @Test func daemonShutsDownCleanlyAfterItsInputIsDeleted() throws {
            let (scene, daemon, _) = try startAndDrain("deleted")
            try delete(scene)
            // The consumer that reads the topic reports the error. If a batch was still uncommitted, the worker's next
            // session reports it when it subscribes.
            try wait(for: "a log line about the deleted topic", context: daemon.log) {
                daemon.log.contains("cannot fetch from") || daemon.log.contains("code=inputs_unavailable")
                    || daemon.log.contains("Subscribed topic not available")
            }
            daemon.signal(SIGTERM)
            #expect(try daemon.waitForEnd(seconds: 20) == 0)
        }

        /// The topic's events are lost, and later events wait for it. The log names the topic, and a restart recreates
        /// it.
        @Test func deletedOutputTopicIsReportedAndRecreated() throws {
            let (scene, daemon, _) = try startAndDrain("output")
            let topic = try #require(scene.outputs.ladders["tier"])
            try delete(scene, topic: topic)
            var generator = EventGenerator(seed: 9, customers: 50, step: 600_000)
            try scene.producer().send((0..<500).map { _ in generator.next() }, to: scene.inputs[0])
            try daemon.awaitLog("the topic '\(topic)' no longer exists: restart rfmd to create it")
            daemon.signal(SIGTERM)
            #expect(try daemon.waitForEnd(seconds: 30) == 0)
            let after = try scene.start().awaitReady()
            try scene.awaitDrained(after)
            try after.stop()
            #expect(try !scene.read(topic).isEmpty)
        }

        @Test func recreatedInputStopsARunningDaemon() throws {
            let (scene, daemon, before) = try startAndDrain("renewed-alive")
            try recreateInput(scene)
            try expectRefusal(daemon, scene, before)
        }
    }
}
