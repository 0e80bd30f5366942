// Tests that uniting the copies of the erased list and the contact ledger loses nothing, whichever is newer.
import Codec
import Intake
import Model
import Testing
import Worker

@testable import Backup

@Suite struct LastingRecordsTests {
    private func list(salt: String, _ erasures: [String: String]) -> ErasedList {
        var list = ErasedList()
        load((Array("salt".utf8), Array(salt.utf8)), into: &list)
        for (id, times) in erasures {
            let key = Array(id.utf8).withUnsafeBytes(list.digest).description
            load((Array(key.utf8), Array(times.utf8)), into: &list)
        }
        return list
    }

    private func load(_ record: ErasedList.Record, into list: inout ErasedList) {
        CopiedRecord(key: record.key, value: record.value).withBytes { list.load(key: $0, value: $1) }
    }

    @Test(arguments: ["same", "other"]) func theNewerErasureWinsUnderAnySalt(salt: String) {
        var stored = list(salt: "same", ["a": "5 5", "again": "1 1 2", "back": "3 3 4"])
        var united = stored
        united.unite(with: list(salt: salt, ["b": "6 6", "again": "7 7", "back": "3 3"]))
        for record in united.records(missingFrom: stored) { load(record, into: &stored) }
        let found = ["a", "b", "again", "back", "nobody"].map { stored[Array($0.utf8)] }
        #expect(found.map { $0?.cutoff } == [5, 6, 7, 3, nil])
        #expect(found.map { $0?.returnedAt } == [nil, nil, nil, 4, nil])
        #expect(united.records(missingFrom: stored).isEmpty)
    }

    @Test(arguments: [false, true]) func eachObjectKeepsItsNewerEdit(isReversed: Bool) {
        var copies = [[("a", 1), ("a", 2), ("b", 5)], [("a", 1), ("b", 3), ("a", 4), ("c", 6)]].map { edits in
            var copy = LastingRecords(group: "new")
            for (number, (name, time)) in zip(1..., edits) {
                let revision = Revision(
                    number: number, nonce: Digest(high: 0, low: UInt64(time)), author: "",
                    time: 1_796_000_000_000 + Int64(time),
                    edits: [Edit(object: .init(kind: .tag, name: name), change: .set("\(time)"))])
                let (key, value) = EditLog(group: "old").record(of: revision, id: .zero)
                copy.add(CopiedRecord(key: key, value: value), of: .versions, writer: "old")
            }
            return copy
        }
        if isReversed { copies.reverse() }
        var united = copies[0]
        for _ in 1...2 { united.unite(with: copies[1]) }
        let revisions = united.published.edits.revisions
        #expect(revisions.starts(with: copies[0].published.edits.revisions) && revisions.map(\.number) == Array(1...6))
        #expect(revisions.latestEdits.map(\.change) == [.set("4"), .set("5"), .set("6")])
    }

    @Test func aSecondErasureWithTheSameCutoffWinsOverTheReturn() {
        var united = list(salt: "same", ["a": "5 5 6"])
        united.unite(with: list(salt: "same", ["a": "5 7 #=2 shop=4,7"]))
        #expect(united.records(missingFrom: ErasedList()).last?.value == Array("5 7 #=2 shop=4,7".utf8))
    }

    @Test(arguments: [false, true]) func refusalsAndPausesMoveToAnotherGroup(isReversed: Bool) throws {
        let id = Array("a".utf8)
        var copies = try [("mail", "1"), ("sms", "2")].map { consent, pauses in
            let history = ContactHistory(statements: [.init(consent, at: 1, isRefusal: true)])
            let refusal = id.withUnsafeBytes { ContactLedger(group: "old").add(history, for: $0, writer: "0") }
            let counters = [("paused", pauses), ("resumed", "1")].map {
                (Array("contacts:old:\($0)".utf8), Array($1.utf8))
            }
            var copy = LastingRecords(group: "new")
            for (key, value) in try [#require(refusal)] + counters {
                copy.add(CopiedRecord(key: key, value: value), of: .versions, writer: "old")
            }
            return copy
        }
        if isReversed { copies.reverse() }
        copies[0].unite(with: copies[1])
        #expect(copies[0].ledger[id]?.statements.map(\.consent).sorted() == ["mail", "sms"])
        #expect(copies[0].published.pause.isPaused)
    }
}
