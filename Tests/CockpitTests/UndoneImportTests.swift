// Tests that the cockpit's stores forget an import that was taken back.
import Foundation
import History
import Model
import TestSupport
import Testing

@Suite struct UndoneImportTests {
    @Test func theLayoutAndTheOrdersOfTheFileAreForgotten() throws {
        let folder = try TemporaryFolder()
        let (store, copy) = (UploadStore(in: folder.url.path), UploadStore(file: folder.url("copy.db").path))
        let (right, wrong) = (Digest(high: 1, low: 1), Digest(high: 2, low: 2))
        for each in [store, copy] { try each.save([(id: "a", time: 5)], of: right) }
        try store.save([(id: "b", time: 5)], of: wrong)
        try store.rewind(to: copy)
        let found = try store.orders(of: wrong, in: 0...9)
        let (isNew, hasOrder) = (found.isNew, found.contains("b"))
        #expect(isNew && !hasOrder)
    }

    /// The file comes at 10 ms, and Ann's correction a day later. Ben's round trip is real, and Cy gets no correction.
    @Test func reversedChangesAndThoseOfStrangersGo() throws {
        let store = try HistoryStore(":memory:", .init(days: 400, bytes: 1 << 30))
        var batch = HistoryBatch()
        func move(_ id: String, at time: Int64, _ from: String?, _ to: String?, _ cause: Change.Cause = .event) {
            batch.changes.append(
                Change(
                    at: time, day: 0, customer: Array(id.utf8), kind: .rung, subject: "tier", from: from, to: to,
                    cause: cause, version: ""))
        }
        move("ann", at: 1, nil, "silver")
        move("ann", at: 11, "silver", "gold")
        move("ben", at: 12, "silver", "gold")
        move("ben", at: 13, "gold", "silver")
        move("cy", at: 14, nil, "silver")
        move("guest", at: 15, "silver", nil, .merge)
        move("ann", at: 86_400_000, "gold", "silver", .version)
        move("ann", at: 86_400_001, "silver", "gold")
        try store.write(batch)
        let ids = try store.idsChanged(from: 10, to: 20).map { String(decoding: $0, as: UTF8.self) }
        #expect(ids.sorted() == ["ann", "ben", "cy"])
        try store.finishUndo(since: 10, gone: [Array("cy".utf8)])
        #expect(try store.changes(.init(), limit: 10).map(\.at) == [86_400_001, 13, 12, 1])
    }
}
