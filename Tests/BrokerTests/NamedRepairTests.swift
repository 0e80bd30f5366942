// Loses the snapshots, and then one of rfmd's own topics after the other. Each time, the command that the refusal names
// must bring the shop back.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct NamedRepairs: ProcessShop {
        private let fixture: DaemonFixture
        let files: TemporaryFolder

        init() throws {
            (fixture, files) = (try DaemonFixture("named", partitions: 1), try TemporaryFolder())
            (fixture.hasIdentity, fixture.hasErasure) = (true, true)
        }

        var yaml: String {
            fixture.yaml {
                ($0.clock, $0.emitFrom) = ("wall", "first-start")
                $0.properties[0...1] = [("session.timeout.ms", "3000"), ("heartbeat.interval.ms", "300")]
                $0.extraYAML = """
                    partitions: 1
                    identity: {}
                    erasure: {}
                    cockpit: { socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit").path)" }
                    deliver: { folder: "\(files.url("queues").path)" }
                    backup: { folder: "\(files.url("backups").path)" }
                    """
            }
        }

        private func order(_ id: String) throws {
            let time = ISO8601DateFormatter().string(from: Date())
            try fixture.producer().send([NewRecord(id, purchase(id, id, "9.00", time))], to: fixture.inputs[0])
        }

        private func awaitCustomers(_ expected: [String], _ daemon: DaemonProcess) throws {
            let probe = files.url("probe.rfmbackup").path
            var found: [String] = []
            try wait(for: "\(expected)", context: "\(found)\n\(daemon.log)") {
                guard try command("backup", probe).status == 0 else { return false }
                let rows = try Command.run(Repository.binary(), ["query", "--state", probe, "--json"]).outputText
                found = rows.matches(of: /"customer_id":"(\w+)"/).map { String($0.1) }.sorted()
                return found == expected
            }
        }

        /// Deletes the topics, runs the command that rfmd then names, and expects these customers afterwards.
        private func lose(_ topics: [String], repair: String, customers: [String]) throws {
            for topic in topics { try fixture.cluster.delete(topic) }
            try DaemonProcess(yaml).runRepair(containing: repair)
            #expect(try !command("status").errorText.contains("To repair this"))
            let daemon = try DaemonProcess(yaml).awaitReady()
            try awaitCustomers(customers, daemon)
            try daemon.stop()
        }

        @Test func theNamedCommandRepairsEachLostTopic() throws {
            let daemon = try DaemonProcess(yaml).awaitReady()
            for id in ["ann", "old", "gone"] { try order(id) }
            try awaitCustomers(["ann", "gone", "old"], daemon)
            try command("merge", "old", "ann", "--yes")
            try command("erase", "gone", "--yes")
            try awaitCustomers(["ann"], daemon)
            try #require(try command("backup").status == 0)
            try order("bo")
            try awaitCustomers(["ann", "bo"], daemon)
            try daemon.stop()

            try FileManager.default.removeItem(at: fixture.folder.url)
            try lose([fixture.outputs.journal], repair: " restore ", customers: ["ann", "bo"])
            let outputs = fixture.outputs
            for topic in [outputs.intake, outputs.erased, outputs.events] {
                try lose([topic], repair: " restore ", customers: ["ann", "bo"])
            }
            let admin = try KafkaAdmin(fixture.cluster.options)
            defer { admin.close() }
            let own = try admin.topics().keys.filter { $0.hasPrefix(fixture.name) && $0 != fixture.inputs[0] }
            try lose(own, repair: " restore ", customers: ["ann", "bo"])

            // Without any copy, only the inputs and the list of erased ids are left.
            try FileManager.default.removeItem(at: files.url("backups"))
            try FileManager.default.removeItem(at: fixture.folder.url)
            try lose([outputs.intake], repair: " recount ", customers: ["ann", "bo", "old"])
        }
    }
}
