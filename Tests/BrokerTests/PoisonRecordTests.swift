// Tests records that are crafted to break a parser, and records that are larger than a fetch. Each one is either
// counted or dead-lettered intact, and processing continues.
import Codec
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct PoisonRecords {
        private static let noon = 1_735_732_800_000 as Int64
        private static let noonText = "2025-01-01T12:00:00Z"

        private static func bytes(_ parts: Any...) -> [UInt8] {
            parts.flatMap { ($0 as? String).map { Array($0.utf8) } ?? ($0 as? [UInt8]) ?? [] }
        }

        /// Returns a purchase by c1 with `text` inserted verbatim as its amount.
        private static func purchaseWithAmount(_ text: String) -> [UInt8] {
            bytes(
                "{\"type\":\"purchase\",\"event_id\":\"e\",\"customer_id\":\"c1\",\"amount\":\(text),\"occurred_at\":\"\(noonText)\"}"
            )
        }

        private static func clickWithExtraField(_ value: [UInt8]) -> [UInt8] {
            bytes(
                "{\"type\":\"click\",\"event_id\":\"e\",\"customer_id\":\"c1\",\"occurred_at\":\"\(noonText)\",\"x\":",
                value,
                "}")
        }

        private static var invalidValues: [(reason: RejectionReason, value: [UInt8])] {
            let deep = String(repeating: "[", count: 100_000)
            let closing = String(repeating: "]", count: 100_000)
            let deeper = String(repeating: "{\"a\":", count: 50_000)
            return [
                (.notJSON, bytes(deep)), (.notJSON, bytes(deep, closing)),
                (.notJSON, clickWithExtraField(bytes(deep, closing))),
                (.notJSON, bytes(deeper)),
                (.notJSON, clickWithExtraField(bytes(deeper, "1", String(repeating: "}", count: 50_000)))),
                (.notJSON, []), (.notJSON, [0]), (.notJSON, [0xFF, 0xFE, 0x7B, 0x00]),
                // Invalid UTF-8: a lone continuation byte, an overlong form, a surrogate, and a code point beyond
                // Unicode's range.
                (.notJSON, clickWithExtraField(bytes("\"", [0x80] as [UInt8], "\""))),
                (.notJSON, clickWithExtraField(bytes("\"", [0xC0, 0xAF] as [UInt8], "\""))),
                (.notJSON, clickWithExtraField(bytes("\"", [0xED, 0xA0, 0x80] as [UInt8], "\""))),
                (.notJSON, clickWithExtraField(bytes("\"", [0xF5, 0x80, 0x80, 0x80] as [UInt8], "\""))),
                (.notJSON, clickWithExtraField(bytes("\"", [0x00] as [UInt8], "\""))),
                (.notJSON, purchaseWithAmount("NaN")), (.notJSON, purchaseWithAmount("-Infinity")),
                (.notJSON, purchaseWithAmount("0x10")),
                (.wrongField, purchaseWithAmount("\"NaN\"")), (.wrongField, purchaseWithAmount("\"Infinity\"")),
                (.missingField, purchaseWithAmount("null")), (.wrongField, purchaseWithAmount("[1]")),
                (.wrongField, purchaseWithAmount("true")),
                (.amountOutOfRange, purchaseWithAmount("\"1" + String(repeating: "0", count: 100_000) + "\"")),
            ]
        }

        @Test func poisonRecordsAreDeadLetteredIntact() throws {
            let fixture = try DaemonFixture("poison", partitions: 1)
            let producer = try fixture.producer()
            for (_, value) in PoisonRecords.invalidValues {
                try producer.send(
                    NewRecord(key: Array("c1".utf8), value: value, timestamp: PoisonRecords.noon), to: fixture.inputs[0]
                )
            }
            // A key that is not valid UTF-8 matches no customer, whatever the value contains.
            let other = PoisonRecords.bytes(purchase("c1", "e", "1", PoisonRecords.noonText))
            try producer.send(
                NewRecord(key: [0xFF], value: other, timestamp: PoisonRecords.noon), to: fixture.inputs[0])
            // Random bytes cover cases that the list misses.
            var random = TestRandom("poisonRecordsAreDeadLetteredIntact")
            let noise = (0..<500).map { _ in (0...random.nextInt(400)).map { _ in UInt8(random.nextInt(256)) } }
            for value in noise {
                try producer.send(
                    NewRecord(key: Array("c1".utf8), value: value, timestamp: PoisonRecords.noon), to: fixture.inputs[0]
                )
            }
            try producer.send(
                [NewRecord("c1", purchase("c1", "good", "1", PoisonRecords.noonText), timestamp: PoisonRecords.noon)],
                to: fixture.inputs[0])
            let daemon = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let audit = try Auditor(fixture).run(collector)
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.map(\.value) == PoisonRecords.invalidValues.map(\.value) + [other] + noise)
            let reasons = PoisonRecords.invalidValues.map(\.reason.name) + [RejectionReason.keyMismatch.name]
            for (deadLetter, reason) in zip(deadLetters, reasons) {
                #expect(
                    deadLetter.header("__rfmd.errors.reason") == reason,
                    "\(String(decoding: (deadLetter.value ?? []).prefix(150), as: UTF8.self))")
            }
            #expect(audit.counts.accepted == 1)
            #expect(try fixture.read(fixture.name + ".tier").count == 1)
        }

        /// The records are larger than the fetch size, and also exceed the client's response size limit unless that
        /// limit is raised.
        @Test(.needsKafka) func hugeRecordsAreProcessedOrDeadLetteredIntact() throws {
            let fixture = try DaemonFixture("large", partitions: 1, createsInputs: false)
            try fixture.brokers.create(
                fixture.inputs, partitions: 1,
                configuration: [("max.message.bytes", "19000000"), ("retention.ms", "-1")])
            var random = RandomSource(seed: 7)
            // The text is random so that it compresses poorly.
            func noise(_ count: Int) -> String {
                // Each word is eight of the 32 characters from "8" to "W", none of which needs an escape.
                let words = (0..<count / 8).map { _ in random.next() & 0x1F1F_1F1F_1F1F_1F1F + 0x3838_3838_3838_3838 }
                return words.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            }
            let producer = try fixture.producer()
            var broken: [[UInt8]] = []
            for (number, size) in [1_000_000, 5_000_000, 18_500_000].enumerated() {
                let text = noise(size)
                try producer.send(
                    NewRecord(
                        "c\(number)",
                        purchase("c\(number)", "e", "1", PoisonRecords.noonText, extraFields: ",\"x\":\"\(text)\""),
                        timestamp: PoisonRecords.noon), to: fixture.inputs[0])
                broken.append(Array("{\"\(text)".utf8))
                try producer.send(
                    NewRecord(key: Array("bad".utf8), value: broken[number], timestamp: PoisonRecords.noon),
                    to: fixture.inputs[0])
            }
            try producer.flush()
            let daemon = try fixture.startDaemon {
                $0.properties += [
                    ("fetch.message.max.bytes", "10000"), ("fetch.max.bytes", "1000000"),
                    ("receive.message.max.bytes", "2000000"), ("message.max.bytes", "1000000"),
                ]
            }.awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let audit = try Auditor(fixture).run(collector)
            #expect(audit.counts.accepted == 3)
            #expect(try fixture.read(fixture.outputs.deadLetters).map(\.value) == broken)
            #expect(try fixture.read(fixture.name + ".tier").count == 3)
        }
    }
}
