// Tests the order of a batch's messages, and the handling of messages that the broker rejects as too large.
import Codec
import Model
import Rules
import Testing

@testable import Worker

private final class NoMembership: Membership {}

@Suite struct BatchWriterTests {
    private static let topics = OutputTopics(
        ladders: [:], warnings: "warnings", deadLetters: "letters", journal: "journal", versions: "versions")
    private static let source = TopicPartition(topic: "in", partition: 2)

    private static func deadLetter(_ offset: Int64, bytes: Int, key: [UInt8]) -> DeadLetter {
        DeadLetter(
            source: source, offset: offset, timestamp: 5, key: key,
            value: [UInt8](repeating: UInt8(truncatingIfNeeded: offset), count: bytes),
            headers: [RecordHeader(name: "own", value: [1])], rejection: Rejection(.notJSON))
    }

    /// Returns a batch whose messages 0 and 1 go to the journal, the topic that records each committed batch. The other
    /// messages are dead letters with values of 1,000, 900, 400 and 0 bytes.
    private static func batch() -> SealedBatch {
        func part(_ shard: Int32, _ deadLetters: [DeadLetter]) -> SealedBatch.Part {
            SealedBatch.Part(
                shard: shard, genesis: .zero, batch: 1, effects: ByteBuffer(), sections: [], deadLetters: deadLetters,
                journal: [UInt8](repeating: 9, count: 5_000), offsets: [(source, 7)])
        }
        let deadLetters = [
            deadLetter(10, bytes: 1_000, key: [1]),
            deadLetter(11, bytes: 900, key: [UInt8](repeating: 2, count: 70_000)),
            deadLetter(12, bytes: 400, key: [3]), deadLetter(13, bytes: 0, key: [4]),
        ]
        return SealedBatch(
            parts: [part(0, []), part(1, deadLetters)], membership: NoMembership(), versions: [], encoders: [:])
    }

    private static func writer(_ outcomes: [CommitOutcome]) -> (RecordingSink, BatchWriter) {
        let sink = RecordingSink()
        sink.outcomes = outcomes
        return (sink, BatchWriter(sink, topics: topics, format: .structured))
    }

    @Test func acceptedDeadLettersAreNotTruncated() throws {
        let (sink, writer) = BatchWriterTests.writer([.committed(offsets: [1, 2])])
        #expect(try writer.commit(BatchWriterTests.batch()) == [1, 2])
        #expect(writer.deadLetters == 4 && writer.truncated == 0 && writer.events == 0)
        #expect(sink.recorded.map(\.topic) == ["journal", "journal", "letters", "letters", "letters", "letters"])
        #expect(sink.recorded.map(\.isTracked) == [true, true, false, false, false, false])
        #expect(sink.recorded[2].value == Digest(of: [UInt8](repeating: 10, count: 1_000)))
        #expect(
            sink.recorded[2].headers.first == RecordHeader(name: "own", value: [1])
                && sink.recorded[2].headers.count == 12)
    }

    /// The broker also rejects any messages that are sent together with an oversized one, so each attempt truncates
    /// only the largest dead letters. Here the one with a huge key is truncated first.
    @Test func largestRejectedDeadLettersAreTruncatedFirst() throws {
        let (sink, writer) = BatchWriterTests.writer([
            .refused(tooLarge: [1, 2, 3, 4, 5]), .refused(tooLarge: [2, 4]), .committed(offsets: [1, 2]),
        ])
        #expect(try writer.commit(BatchWriterTests.batch()) == [1, 2])
        #expect(writer.deadLetters == 4 && writer.truncated == 2)
        let attempts = [0, 1, 2].map { Array(sink.recorded[$0 * 6..<$0 * 6 + 6]) }
        #expect(
            attempts.allSatisfy { $0.map(\.topic) == attempts[0].map(\.topic) },
            "every attempt has the same message order")
        for (attempt, truncatedMessages) in [(0, [Int]()), (1, [3]), (2, [2, 3])] {
            for number in 2...5 {
                let isTruncated = attempts[attempt][number].headers.contains { $0.name == "__rfmd.errors.truncated" }
                #expect(isTruncated == truncatedMessages.contains(number), "attempt \(attempt), message \(number)")
                #expect((attempts[attempt][number].value != attempts[0][number].value) == isTruncated)
            }
        }
        #expect(attempts[2][2].key == [1] && attempts[2][3].key == nil, "a huge key is dropped too")
        let placeholder =
            "{\"truncated\":true,\"topic\":\"in\",\"partition\":2,\"offset\":10,\"length\":1000,\"xxh3_128\":\"\(Digest(of: [UInt8](repeating: 10, count: 1_000)))\"}"
        #expect(attempts[2][2].value == Digest(of: Array(placeholder.utf8)))
    }

    @Test func onlyDeadLettersAreTruncated() {
        let (_, writer) = BatchWriterTests.writer([.refused(tooLarge: [0, 1])])
        #expect(throws: TransportFailure.self) { try writer.commit(BatchWriterTests.batch()) }
    }

    /// A record's headers alone can make it too large, but its dead letter must still be delivered.
    @Test func deadLetterWithOversizedHeadersIsTruncated() throws {
        var oversized = BatchWriterTests.deadLetter(10, bytes: 0, key: [1])
        oversized.value = nil
        oversized.headers = [RecordHeader(name: "trace", value: [UInt8](repeating: 7, count: 100_000))]
        let part = SealedBatch.Part(
            shard: 0, genesis: .zero, batch: 1, effects: ByteBuffer(), sections: [], deadLetters: [oversized],
            journal: [9],
            offsets: [(BatchWriterTests.source, 7)])
        let batch = SealedBatch(parts: [part], membership: NoMembership(), versions: [], encoders: [:])
        let (sink, writer) = BatchWriterTests.writer([.refused(tooLarge: [1]), .committed(offsets: [1])])
        #expect(try writer.commit(batch) == [1])
        #expect(writer.truncated == 1)
        #expect(sink.recorded[1].headers.contains { $0.name == "trace" } && sink.recorded[1].value == nil)
        #expect(!sink.recorded[3].headers.contains { $0.name == "trace" } && sink.recorded[3].value != nil)
    }

    /// A cancelled producer may already have been replaced. A retry would start another transaction, which would fence
    /// the new producer.
    @Test func cancelledBatchIsNotRetried() {
        let (sink, writer) = BatchWriterTests.writer([.refused(tooLarge: [2]), .committed(offsets: [1, 2])])
        #expect(throws: TransportFailure.self) { try writer.commit(BatchWriterTests.batch()) { true } }
        #expect(sink.recorded.count == 6 && sink.outcomes.count == 1)
    }

    @Test func truncationDoesNotCarryOverToTheNextBatch() throws {
        let (sink, writer) = BatchWriterTests.writer([
            .refused(tooLarge: [2]), .committed(offsets: [1, 2]), .committed(offsets: [3, 4]),
        ])
        _ = try writer.commit(BatchWriterTests.batch())
        #expect(writer.truncated == 1)
        #expect(try writer.commit(BatchWriterTests.batch()) == [3, 4])
        #expect(writer.truncated == 0 && sink.recorded[14].value == sink.recorded[2].value)
    }

    /// The client adds partitions to a transaction in sequential requests, each triggered by the first message for a
    /// new partition. Every partition should therefore get a message early in the batch.
    @Test func everyPartitionGetsAnEarlyMessageAndKeepsMessageOrder() throws {
        let rules = try Ruleset(
            ladders: [], warnings: [WarningSource(name: "quiet", severity: .low, rule: "idle > 1d")], zone: .utc,
            currencyExponent: 2, halfLives: [1, 2])
        let customers = (0..<100).map { "c\($0)" }
        let parts = (0..<3).map { shard in
            SealedBatch.Part(
                shard: Int32(shard), genesis: .zero, batch: 1, effects: BatchWriterTests.warnings(customers),
                sections: [(0, .zero)], deadLetters: [], journal: [1], offsets: [])
        }
        let (sink, writer) = BatchWriterTests.writer([.committed(offsets: [1, 2, 3])])
        _ = try writer.commit(
            SealedBatch(
                parts: parts, membership: NoMembership(), versions: [],
                encoders: [.zero: EventEncoder(source: "/rfmd/c/g", rules: rules, version: .zero)]))
        #expect(writer.events == 300 && sink.recorded.count == 303)
        #expect(Set(sink.recorded.prefix(60).map { "\($0.topic) \($0.partition)" }).count == 6)
        for shard in 0..<3 {
            let keys = sink.recorded.filter { $0.topic == "warnings" && $0.partition == shard }.compactMap(\.key)
            #expect(keys == customers.map { Array($0.utf8) }, "shard \(shard)")
        }
        #expect(Set(sink.recorded.compactMap(\.value)).count == 301, "each event has a unique id")
    }

    private static func warnings(_ customers: [String]) -> ByteBuffer {
        let effects = ByteBuffer()
        let none = UnsafeRawBufferPointer(start: nil, count: 0)
        let windows = [(orders: Int64(0), spend: Int64(0))]
        for customer in customers {
            Array("quietlow\(customer)".utf8).withUnsafeBytes { texts in
                windows.withUnsafeBufferPointer {
                    effects.appendEffect(
                        .warningRaised, cause: .deadline, rung: 0, decidedAt: 0, raisedAt: 0, recency: -1, windows: $0,
                        name: UnsafeRawBufferPointer(rebasing: texts[..<5]), from: none,
                        to: UnsafeRawBufferPointer(rebasing: texts[5..<8]),
                        customer: UnsafeRawBufferPointer(rebasing: texts[8...]), event: none)
                }
            }
        }
        return effects
    }
}
