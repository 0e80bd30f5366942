// Tests that each invalid record reaches the dead-letter topic intact and with its reason, and that processing
// continues.
import Codec
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct BadInput {
        private static let noon = 1_735_732_800_000 as Int64
        private static let noonText = "2025-01-01T12:00:00Z"

        /// One record for each way in which a record can be invalid. Rejections at a limit are tested separately.
        private static var invalidRecords: [(reason: RejectionReason, record: NewRecord)] {
            func record(_ reason: RejectionReason, _ json: (String) -> String, key: [UInt8]? = nil) -> (
                RejectionReason, NewRecord
            ) {
                let customer = "bad-\(reason.name)"
                let headers = [
                    RecordHeader(name: "trace", value: Array(reason.name.utf8)), RecordHeader(name: "trace", value: []),
                    RecordHeader(name: "none", value: nil),
                ]
                return (
                    reason,
                    NewRecord(
                        key: key ?? Array(customer.utf8), value: Array(json(customer).utf8), timestamp: noon,
                        headers: headers)
                )
            }
            let long = String(repeating: "x", count: 256)
            return [
                record(.notJSON, { _ in "{\"type\":\"purchase\"" }),
                record(
                    .missingField,
                    {
                        "{\"type\":\"purchase\",\"event_id\":\"e\",\"customer_id\":\"\($0)\",\"occurred_at\":\"\(noonText)\"}"
                    }
                ),
                record(.wrongField, { purchase($0, "e", "much", noonText) }),
                record(.timeOutOfRange, { purchase($0, "e", "1", "1850-01-01T00:00:00Z") }),
                record(.tooFarInFuture, { purchase($0, "e", "1", "2025-01-01T12:10:01Z") }),
                record(.negativeAmount, { purchase($0, "e", "-0.01", noonText) }),
                record(.tooManyDigits, { purchase($0, "e", "1.001", noonText) }),
                record(.amountOutOfRange, { purchase($0, "e", "1000000000000.01", noonText) }),
                record(.unknownCurrency, { purchase($0, "e", "1", noonText, extraFields: ",\"currency\":\"SEK\"") }),
                record(.customerIDLength, { _ in purchase(long, "e", "1", noonText) }, key: Array(long.utf8)),
                record(.eventIDLength, { purchase($0, String(repeating: "e", count: 1_025), "1", noonText) }),
                record(.keyMismatch, { purchase($0 + "-other", "e", "1", noonText) }),
            ]
        }

        @Test func everyRejectionReasonYieldsAnIntactDeadLetter() throws {
            let fixture = try DaemonFixture("bad", partitions: 1)
            let producer = try fixture.producer()
            for (_, record) in BadInput.invalidRecords { try producer.send(record, to: fixture.inputs[0]) }
            // A tombstone and a record of an unmapped type are skipped. A record without a key is rejected.
            try producer.send(
                NewRecord(key: Array("gone".utf8), value: nil, timestamp: BadInput.noon), to: fixture.inputs[0])
            try producer.send(
                NewRecord("c1", "{\"type\":\"newsletter\"}", timestamp: BadInput.noon), to: fixture.inputs[0])
            try producer.send(
                NewRecord(
                    key: nil, value: Array(purchase("nokey", "e", "1", BadInput.noonText).utf8),
                    timestamp: BadInput.noon),
                to: fixture.inputs[0])
            try producer.send(
                [NewRecord("c1", purchase("c1", "good", "1", BadInput.noonText), timestamp: BadInput.noon)],
                to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let audit = try Auditor(fixture).run(collector)
            let expected = BadInput.invalidRecords.map(\.reason.name) + [RejectionReason.keyMismatch.name]
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.map { $0.header("__rfmd.errors.reason") } == expected)
            #expect(deadLetters.dropLast().map(\.key) == BadInput.invalidRecords.map(\.record.key))
            #expect(deadLetters.dropLast().map(\.value) == BadInput.invalidRecords.map(\.record.value))
            #expect(deadLetters.allSatisfy { $0.header("__rfmd.errors.timestamp") == "\(BadInput.noon)" })
            #expect(deadLetters.first?.headers.prefix(3).map(\.value) == [Array("not_json".utf8), [], nil])
            #expect(audit.counts.skipped == 2)
            #expect(audit.counts.accepted == 1)
            #expect(audit.counts.consumed == UInt64(expected.count + 3))
            #expect(try fixture.read(fixture.name + ".tier").count == 1)
            #expect(daemon.log.contains("key_mismatch=2"))
        }

        /// Covers the per-customer limits: the number of stored entries and the total spend.
        @Test func recordsBeyondCustomerLimitsAreRejected() throws {
            let fixture = try DaemonFixture("limits", partitions: 1)
            let producer = try fixture.producer()
            for number in 0...8_192 {
                try producer.send(
                    NewRecord(
                        "whale", purchase("whale", "w\(number)", "1", BadInput.noonText), timestamp: BadInput.noon),
                    to: fixture.inputs[0])
            }
            // Old orders are rolled up, but they still count towards the total. Each new order is later than those
            // already rolled up, so it is not treated as a duplicate.
            for number in 0...50_001 {
                let at = CivilTime.text(1_577_836_800_000 + Int64(number) * 1_000)
                try producer.send(
                    NewRecord(
                        "rich", purchase("rich", "r\(number)", "1000000000000", at), timestamp: BadInput.noon),
                    to: fixture.inputs[0])
            }
            try producer.flush()
            let daemon = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts.reasons[Int(RejectionReason.limitEntries.rawValue)] > 0)
            #expect(audit.counts.reasons[Int(RejectionReason.limitSpend.rawValue)] > 0)
        }

        /// The dead-letter topic has a lower size limit than the input. If a record does not fit, its dead letter holds
        /// only a reference to the record. Records that fit stay intact, even if their combined size exceeds the limit
        /// or they fit only when compressed.
        @Test(.needsKafka) func oversizedDeadLetterIsTruncated() throws {
            let fixture = try DaemonFixture("huge", partitions: 1)
            try fixture.brokers.create(
                [fixture.outputs.deadLetters], partitions: 1, configuration: [("max.message.bytes", "40000")])
            let producer = try TestProducer(fixture.cluster.bootstrap, compression: "gzip")
            // Random text does not compress well.
            var random = RandomSource(seed: 7)
            func noise(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8(random.int(33...122)) } }
            let small =
                (0..<99).map {
                    NewRecord(key: Array("s\($0)".utf8), value: noise(2_000), timestamp: BadInput.noon)
                } + [
                    NewRecord(
                        "wide", "{\"no\":\"\(String(repeating: "x", count: 3_000_000))\"", timestamp: BadInput.noon)
                ]
            try producer.send(small, to: fixture.inputs[0])
            try producer.send(
                [NewRecord(key: Array("huge".utf8), value: noise(200_000), timestamp: BadInput.noon)],
                to: fixture.inputs[0])
            try producer.send(
                [NewRecord("c1", purchase("c1", "good", "1", BadInput.noonText), timestamp: BadInput.noon)],
                to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            #expect(daemon.log.contains("code=dead_letter_topic_too_small") && daemon.log.contains("max.message.bytes"))
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.count == 101)
            #expect(deadLetters.prefix(100).map(\.value) == small.map(\.value))
            let truncated = try #require(deadLetters.last)
            let note = try #require(
                try JSONSerialization.jsonObject(with: Data(truncated.value ?? [])) as? [String: Any])
            #expect(note["truncated"] as? Bool == true)
            #expect(note["offset"] as? Int == 100)
            #expect(note["length"] as? Int == 200_000)
            #expect(truncated.key == Array("huge".utf8))
            #expect(daemon.log.contains("letters=1"))
            #expect(try fixture.read(fixture.name + ".tier").count == 1)
        }
    }
}
