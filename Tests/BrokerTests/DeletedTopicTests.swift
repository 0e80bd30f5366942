// Tests an input topic that is deleted and recreated. Its offsets restart at 0, and the new records must not be mixed
// with the old ones.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct DeletedTopics {
        private func delete(_ fixture: DaemonFixture, topic: String? = nil) throws {
            try fixture.cluster.delete(topic ?? fixture.inputs[0])
        }

        /// Deletes the only input and recreates it with a few records.
        private func recreateInput(_ fixture: DaemonFixture) throws {
            try delete(fixture)
            // A broker accepts the name again only after the old topic has been fully deleted.
            try wait(for: "the topic to be recreated", seconds: 30) {
                do {
                    try fixture.cluster.create(fixture.inputs, partitions: fixture.partitions)
                    return true
                } catch is TransportFailure { return false }
            }
            var generator = EventGenerator(seed: 8, customers: 10, meanInterval: 1_000)
            try fixture.producer().send((0..<20).map { _ in generator.next() }, to: fixture.inputs[0])
        }

        private func startAndDrain(_ label: String) throws -> (DaemonFixture, DaemonProcess, [StoredRecord]) {
            let fixture = try DaemonFixture(label)
            var generator = EventGenerator(seed: 7, customers: 50, meanInterval: 600_000)
            try fixture.producer().send((0..<2_000).map { _ in generator.next() }, to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(daemon)
            try wait(for: "events") { try !fixture.events().isEmpty }
            return (fixture, daemon, try fixture.events())
        }

        /// An open transaction keeps the read waiting. Each poll takes a second, and a read gives up after 180 of them.
        @Test func aReadEndsSoonAfterItsTopicIsDeleted() throws {
            let fixture = try DaemonFixture("deleted-read", partitions: 1)
            let producer = try TestProducer(fixture.cluster.bootstrap, transactionalID: "\(fixture.name).shop")
            try producer.begin()
            try producer.send([NewRecord("c", "{}")], to: fixture.inputs[0])
            let (reader, partition) = (
                try fixture.brokers.reader(), TopicPartition(topic: fixture.inputs[0], partition: 0)
            )
            defer { reader.close() }
            var polls = 0
            func deleteAndCount() throws(TransportFailure) {
                polls += 1
                if polls == 2 { try? delete(fixture) }
                if polls > 40 { throw .abort("the read is still waiting") }
            }
            let failure = #expect(throws: TransportFailure.self) {
                try reader.read(partition, from: 0, end: 1, progress: deleteAndCount, body: { _ in })
            }
            #expect(failure?.text.contains("has disappeared") == true, "\(failure?.text ?? "")")
        }

        private func expectRefusal(_ daemon: DaemonProcess, _ fixture: DaemonFixture, _ before: [StoredRecord]) throws {
            #expect(try daemon.waitForExit(seconds: 90) == 1)
            for part in [fixture.inputs[0], "deleted and recreated"] {
                #expect(daemon.log.contains(part), "expected '\(part)' in:\n\(daemon.log.suffix(2_000))")
            }
            #expect(try fixture.events().count == before.count)
        }

        @Test func recreatedInputIsRefusedEvenWithRebuild() throws {
            let (fixture, daemon, before) = try startAndDrain("new-input")
            try daemon.stop()
            try recreateInput(fixture)
            try expectRefusal(try fixture.startDaemon(), fixture, before)
            let refused = try fixture.startDaemon(arguments: ["--rebuild"])
            try expectRefusal(refused, fixture, before)
            // There is no backup, but the snapshots hold what the former topic had.
            try refused.runRepair(containing: " restore ")
            try fixture.startDaemon().awaitReady().stop()
        }

        /// The daemon must exit even though librdkafka 2.0.2 may hang while destroying a client whose topic was
        /// deleted.
        @Test func daemonShutsDownCleanlyAfterItsInputIsDeleted() throws {
            let (fixture, daemon, _) = try startAndDrain("deleted")
            try delete(fixture)
            // The consumer that reads the topic reports the error. If a batch was still uncommitted, the worker's next
            // session reports the error on subscribing.
            try wait(for: "a log line about the deleted topic", context: daemon.log) {
                daemon.log.contains("cannot fetch from") || daemon.log.contains("code=inputs_unavailable")
                    || daemon.log.contains("Subscribed topic not available")
            }
            daemon.signal(SIGTERM)
            #expect(try daemon.waitForExit(seconds: 20) == 0)
        }

        /// The events in the deleted topic are lost, and later events are held until it exists again. The log names the
        /// topic, and a restart recreates it.
        @Test func deletedOutputTopicIsReportedAndRecreated() throws {
            let (fixture, daemon, _) = try startAndDrain("output")
            let topic = try #require(fixture.outputs.ladders["tier"])
            try delete(fixture, topic: topic)
            var generator = EventGenerator(seed: 9, customers: 50, meanInterval: 600_000)
            try fixture.producer().send((0..<500).map { _ in generator.next() }, to: fixture.inputs[0])
            try daemon.awaitLog("the topic '\(topic)' no longer exists: restart rfmd to create it")
            daemon.signal(SIGTERM)
            #expect(try daemon.waitForExit(seconds: 30) == 0)
            let after = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(after)
            try after.stop()
            #expect(try !fixture.read(topic).isEmpty)
        }

        @Test func recreatedInputStopsARunningDaemon() throws {
            let (fixture, daemon, before) = try startAndDrain("new-input-running")
            try recreateInput(fixture)
            try expectRefusal(daemon, fixture, before)
        }
    }
}
