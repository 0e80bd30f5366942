// Tests an input that is deleted, recreated and grows beyond the offsets that rfmd had read. The new records are older
// than the former ones, so neither their offsets nor their timestamps show that they are unread.
import Foundation
import KafkaTransport
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite final class RecreatedInputs: ProcessShop {
        private let fixture: DaemonFixture
        let files: TemporaryFolder
        private var usesIntake = false
        private var snapshotEvery = "1s"
        /// Each customer has one order. The first letter of their id says which topic had it.
        private let former = (10..<20).map { "f\($0)" }
        private let new = (10..<40).map { "n\($0)" }

        init() throws { (fixture, files) = (try DaemonFixture("recreated"), try TemporaryFolder()) }

        private var input: String { fixture.inputs[0] }

        var yaml: String {
            fixture.yaml {
                ($0.emitFrom, $0.snapshotEvery) = ("first-start", snapshotEvery)
                $0.properties[0...1] = [("session.timeout.ms", "3000"), ("heartbeat.interval.ms", "300")]
                $0.inputYAML = "  - { topic: \(input), intake: \(usesIntake) }"
                $0.extraYAML = """
                    \(usesIntake ? "partitions: 2" : "")
                    cockpit: { socket: "\(files.url("socket").path)", folder: "\(files.url("cockpit").path)" }
                    deliver: { folder: "\(files.url("queues").path)" }
                    backup: { folder: "\(files.url("backups").path)" }
                    """
            }
        }

        private func orders(of customers: [String], hoursAgo: Int64) -> [NewRecord] {
            let time = wallClockMilliseconds() - hoursAgo * 3_600_000
            let text = ISO8601DateFormatter().string(from: Date(timeIntervalSince1970: Double(time / 1_000)))
            return customers.map { NewRecord($0, purchase($0, $0, "9.00", text), timestamp: time) }
        }

        private func awaitCustomers(_ expected: [String]) throws {
            try awaitBackup(with: expected, savingTo: nil) { path in
                let rows = try Command.run(Repository.binary(), ["query", "--state", path, "--json"]).outputText
                return rows.matches(of: /"customer_id":"(\w+)"/).map { String($0.1) }.sorted()
            }
        }

        private func startWithFormerOrders() throws -> DaemonProcess {
            try fixture.producer().send(orders(of: former, hoursAgo: 1), to: input)
            let daemon = try start()
            try awaitCustomers(former)
            return daemon
        }

        private func replaceTopic(configuration: [(String, String)] = []) throws {
            try fixture.cluster.delete(input)
            try wait(for: "the topic to be recreated", seconds: 30) {
                (try? fixture.cluster.create([input], partitions: fixture.partitions, configuration: configuration))
                    != nil
            }
        }

        private func recreateInput() throws {
            try replaceTopic()
            try fixture.producer().send(orders(of: new, hoursAgo: 2), to: input)
        }

        private func expireAllRecords() throws {
            let (admin, reader) = (try fixture.brokers.admin(), try fixture.brokers.reader())
            let partitions = try admin.topics().partitions(of: input)
            try admin.deleteRecords(before: partitions.map { ($0, try reader.range(of: $0).end) })
        }

        @discardableResult
        private func expectRefusal(_ daemon: DaemonProcess) throws -> DaemonProcess {
            try #require(try daemon.waitForExit() == 1, "\(daemon.log)")
            #expect(daemon.log.contains("deleted and recreated") && !daemon.log.contains(" bug"), "\(daemon.log)")
            return daemon
        }

        enum Backup: CaseIterable { case none, earlier, afterExpiry }

        @Test(arguments: [false, true], Backup.allCases)
        func theNamedRestoreReadsARecreatedInputFromItsStart(usesIntake: Bool, backup: Backup) throws {
            self.usesIntake = usesIntake
            try startWithFormerOrders().stop()
            if backup == .afterExpiry { try expireAllRecords() }
            if backup != .none { try rfmd("backup") }
            try recreateInput()
            try expectRefusal(DaemonProcess(yaml)).runRepair(containing: " restore ")
            let daemon = try start()
            try awaitCustomers(former + new)
            try daemon.stop()
        }

        @Test func aRebuildReadsARecreatedSourceFromItsStart() throws {
            usesIntake = true
            try startWithFormerOrders().stop()
            try recreateInput()
            let rebuilt = try start("run", ["--rebuild"])
            try awaitCustomers(former + new)
            try rebuilt.stop()
            let later = try start()
            try fixture.producer().send(orders(of: ["z"], hoursAgo: 0), to: input)
            try awaitCustomers(former + new + ["z"])
            try later.stop()
        }

        /// Every reader of the state must replay the batches of the former topic.
        @Test func anInputThatIsRecreatedBeforeTheFirstSnapshotIsNoBug() throws {
            snapshotEvery = "1h"
            let daemon = try startWithFormerOrders()
            try daemon.kill9()
            try recreateInput()
            try expectRefusal(DaemonProcess(yaml, arguments: ["--rebuild"]))
            #expect(try rfmd("backup", backup, status: 1).contains("deleted and recreated"))
            let cockpit = try DaemonProcess(yaml, subcommand: "cockpit")
            try cockpit.awaitLog("deleted and recreated")
            #expect(!cockpit.log.contains(" bug"), "\(cockpit.log)")
            try cockpit.stop()
            try expectRefusal(DaemonProcess(yaml)).runRepair(containing: " recount ")
            let recounted = try start()
            try awaitCustomers(new)
            try recounted.stop()
        }

        /// Each batch of orders is an hour later than the one before, so it closes a segment for the broker's cleaner.
        @Test func aSourceWhoseReadRecordsWereCompactedIsAccepted() throws {
            usesIntake = true
            try replaceTopic(configuration: [
                ("cleanup.policy", "compact"), ("segment.ms", "1000"), ("min.cleanable.dirty.ratio", "0"),
            ])
            try fixture.producer().send(orders(of: former, hoursAgo: 2), to: input)
            let first = try start()
            try awaitCustomers(former)
            try first.stop()
            try fixture.producer().send(orders(of: former, hoursAgo: 1), to: input)
            try fixture.producer().send(orders(of: new, hoursAgo: 0), to: input)
            try wait(for: "the read records to be compacted", seconds: 120) {
                try fixture.read(input).count == former.count + new.count
            }
            let second = try start()
            try awaitCustomers(former + new)
            try second.stop()
        }

        /// The offsets after the last record hold markers and an aborted record. Then retention deletes that record.
        @Test(arguments: [false, true]) func anInputThatOnlyLostReadRecordsIsAccepted(usesIntake: Bool) throws {
            self.usesIntake = usesIntake
            let producer = try TestProducer(fixture.cluster.bootstrap, transactionalID: "\(fixture.name).shop")
            try producer.begin()
            try producer.send(orders(of: former, hoursAgo: 1), to: input)
            try producer.commit()
            try producer.begin()
            try producer.send(orders(of: new, hoursAgo: 1), to: input)
            try producer.abort()
            var expected = former
            for step in ["x", "y", "z"] {
                let daemon = try start()
                if step != "x" {
                    try fixture.producer().send(orders(of: [step], hoursAgo: 0), to: input)
                    expected.append(step)
                }
                try awaitCustomers(expected)
                try daemon.stop()
                if step == "y" { try expireAllRecords() }
            }
        }
    }
}
