// Tests how stored dead letters are parsed, and how rfmd's headers are told apart from those of the original record.
import Model
import Testing
import Worker

@testable import Daemon

@Suite struct LetterTests {
    private func letter(_ headers: [(String, String)]) -> StoredDeadLetter? {
        let raw = RawRecord(offset: 7, timestamp: 1, key: nil, value: nil, message: nil)
        let record = KeptRecord(
            raw,
            headers: headers.map { RecordHeader(name: DeadLetter.headerPrefix + $0.0, value: Array($0.1.utf8)) })
        return StoredDeadLetter(record, at: DeadLetterID(partition: 0, offset: 7), isReplayed: false)
    }

    private static let own = [
        ("topic", "shop.events"), ("partition", "3"), ("offset", "17"), ("timestamp", "5"), ("reason", "not_json"),
    ]

    /// This happens when somebody copies a dead letter back to the input with all of its headers.
    @Test func headersThatCameWithTheRecordSayNothing() throws {
        let copied = [("topic", "old"), ("offset", "1"), ("reason", "limit_bytes"), ("truncated", "true")]
        let letter = try #require(self.letter(copied + LetterTests.own))
        #expect(!letter.isTruncated)
        #expect(letter.reason == "not_json" && letter.source.topic == "shop.events" && letter.offset == 17)
        #expect(try #require(self.letter(copied + LetterTests.own + [("truncated", "true")])).isTruncated)
    }

    /// Any client can write to the dead-letter topic, so rfmd must not try to fetch a record at an invalid offset.
    @Test(arguments: ["-1", "9223372036854775807", "9223372036854775808", "x"])
    func offsetsThatAreNoneMakeNoLetter(offset: String) {
        #expect(letter([("topic", "t"), ("partition", "0"), ("offset", offset), ("reason", "not_json")]) == nil)
    }
}
