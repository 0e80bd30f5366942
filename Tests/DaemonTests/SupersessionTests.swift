// Tests which dead letters may still be replayed after rfmd has read the inputs again. That happens after `rfmd
// recount`, which deletes all state, and in a rebuild of state that cannot be recovered. A dead letter is superseded if
// replaying it could count its record twice.
import Model
import Testing
import Worker

@testable import DeadLetters

@Suite struct SupersessionTests {
    private enum Entry {
        case deadLetter(String, offset: Int64, timestamp: Int64 = 5, isReplayed: Bool = false)
        case recount(firstOffset: Int64 = 0, isRestore: Bool = false)
    }

    private static let shop = TopicPartition(topic: "shop", partition: 0)

    /// Writes the entries to one partition. Returns one element per unreplayed dead letter: the reason why it is
    /// superseded, or nil if it can still be replayed.
    private func causes(_ entries: Entry..., rebuilt: Range<Int64>? = nil) -> [Supersession.Cause?] {
        var supersession = Supersession(intakeOutput: "events")
        supersession.rebuilt[SupersessionTests.shop] = rebuilt
        var (waiting, replayed) = ([StoredDeadLetter](), Set<DeadLetterID>())
        for (index, entry) in entries.enumerated() {
            let id = DeadLetterID(partition: 0, offset: Int64(index))
            var record = CopiedRecord(
                RawRecord(offset: id.offset, timestamp: 1, key: nil, value: nil, message: nil), headers: [])
            switch entry {
            case .recount(let first, let isRestore):
                record.headers =
                    RecountMarker(firstOffsets: [SupersessionTests.shop: first], isRestore: isRestore).headers
            case .deadLetter(let topic, let offset, let timestamp, let isReplayed):
                let headers: [(String, String)] = [
                    ("topic", topic), ("partition", "0"), ("offset", "\(offset)"), ("timestamp", "\(timestamp)"),
                    ("reason", "not_json"),
                ]
                record.headers = headers.map {
                    RecordHeader(name: DeadLetter.headerPrefix + $0.0, value: Array($0.1.utf8))
                }
                if isReplayed { replayed.insert(id) }
            }
            supersession.add(record, at: id)
            if !replayed.contains(id), let deadLetter = StoredDeadLetter(record, at: id, isReplayed: false) {
                waiting.append(deadLetter)
            }
        }
        return waiting.map { supersession.cause(for: $0, replayed: replayed) }
    }

    @Test func aRecountSupersedesOnlyWhatItReadsAgain() {
        let found = causes(
            .deadLetter("shop", offset: 9), .deadLetter("shop", offset: 10), .recount(firstOffset: 10),
            .deadLetter("shop", offset: 10))
        #expect(found == [nil, .recount, nil])
    }

    @Test func aRestoreSupersedesItsGapAndKeepsAnEarlierRecount() {
        let found = causes(
            .deadLetter("shop", offset: 1), .recount(), .deadLetter("shop", offset: 2), .deadLetter("shop", offset: 3),
            .recount(firstOffset: 3, isRestore: true))
        #expect(found == [.recount, nil, .recount])
    }

    @Test func onlyOneDeadLetterPerRecordIsReplayed() {
        #expect(causes(.deadLetter("shop", offset: 1), .deadLetter("shop", offset: 1)) == [.otherDeadLetter, nil])
        let found = causes(.deadLetter("shop", offset: 1, isReplayed: true), .recount(), .deadLetter("shop", offset: 1))
        #expect(found == [.otherDeadLetter])
    }

    @Test func aRecreatedTopicHasDifferentRecordsAtTheSameOffsets() {
        let input = causes(
            .deadLetter("shop", offset: 1, isReplayed: true), .recount(), .deadLetter("shop", offset: 1, timestamp: 6))
        let intake = causes(
            .deadLetter("events", offset: 1, isReplayed: true), .recount(), .deadLetter("events", offset: 1))
        #expect(input == [nil] && intake == [nil])
    }

    @Test func aRebuildSupersedesOnlyWhatItReadsAgain() {
        let found = causes(
            .deadLetter("shop", offset: 1), .deadLetter("shop", offset: 2), .deadLetter("shop", offset: 3),
            rebuilt: 2..<3)
        #expect(found == [nil, .rebuild, nil])
    }
}
