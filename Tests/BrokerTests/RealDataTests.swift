// Sends a real shop's data through Kafka, and checks that the daemon emits the same events as `rfmd replay`.
import Foundation
import TestSupport
import Testing
import Worker

private let dataFolder = ProcessInfo.processInfo.environment["RFMD_TEST_DATA"].flatMap { $0.isEmpty ? nil : $0 }

extension BrokerTests {
    @Suite(.enabled(if: dataFolder != nil, "no data: set RFMD_TEST_DATA to a folder with cdnow/CDNOW_master.txt.xz"))
    struct RealData {
        /// The test takes one in this many customers.
        private let share = TestMode.choose(short: 20, long: 1)

        /// Returns the CDNOW purchases sorted by date. The file's columns are customer id, date, number of CDs, and
        /// dollars.
        private func cdnow() throws -> [(customer: String, json: String, time: Int64)] {
            let script = "xz -dc \"$0\" | awk '$1 % \(share) == 0'"
            let text = try Command.run("sh", ["-c", script, "\(dataFolder ?? "")/cdnow/CDNOW_master.txt.xz"]).outputText
            var rows: [(customer: String, date: String, amount: String)] = []
            for line in text.split(whereSeparator: \.isNewline) {
                let fields = line.split(separator: " ", omittingEmptySubsequences: true).map(String.init)
                if fields.count == 4, Int(fields[1]) != nil { rows.append((fields[0], fields[1], fields[3])) }
            }
            return try rows.enumerated().sorted { ($0.element.date, $0.offset) < ($1.element.date, $1.offset) }.map {
                number, row in
                let date = row.date
                let at = "\(date.prefix(4))-\(date.dropFirst(4).prefix(2))-\(date.suffix(2))T00:00:00Z"
                let timestamp = try Date(at, strategy: .iso8601)
                return (
                    row.customer, purchase(row.customer, "\(number)", row.amount, at),
                    Int64(timestamp.timeIntervalSince1970) * 1_000
                )
            }
        }

        @Test func cdnowThroughKafkaEqualsReplay() throws {
            let rows = try cdnow()
            #expect(rows.count > 60_000 / share)
            let fixture = try DaemonFixture("cdnow", partitions: 1)
            try fixture.producer().send(
                rows.map { NewRecord($0.customer, $0.json, timestamp: $0.time) }, to: fixture.inputs[0])
            let file = try fixture.folder.write(rows.map(\.json).joined(separator: "\n") + "\n", to: "cdnow.ndjson")
            let config = try fixture.folder.write(fixture.yaml(), to: "replay.yaml")
            let replay = try Command.run(try Repository.binary(), ["replay", "--config", config, file])
            #expect(replay.status == 0, "\(replay.errorText)")
            var expected: [StoredRecord] = []
            for line in replay.outputText.split(separator: "\n") {
                let object = try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
                let type = try #require(object["type"] as? String)
                let topic =
                    type.contains("warning")
                    ? fixture.outputs.warnings : "\(fixture.name).\(type.split(separator: ".")[1])"
                expected.append(
                    StoredRecord(
                        partition: TopicPartition(topic: topic, partition: 0), offset: 0, timestamp: nil,
                        key: (object["subject"] as? String).map { Array($0.utf8) }, value: Array(line.utf8), headers: []
                    ))
            }

            let daemon = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            // Some timers may still be due after the last record, because the daemon fires only a limited number at a
            // time.
            try fixture.awaitEvents("as many events as the replay has", daemon) { $0.count >= expected.count }
            try daemon.stop()
            let actual = try fixture.events()
            print("cdnowThroughKafkaEqualsReplay: \(rows.count) records, \(actual.count) events")
            #expect(actual.count > 100_000 / share)
            #expect(firstDifference(eventsByCustomer(actual) { $0 }, eventsByCustomer(expected) { $0 }) == nil)
            try Auditor(fixture).run(collector)
        }
    }
}
