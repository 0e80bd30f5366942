// Damages each page of the web dashboard's SQLite files in turn, and checks that the damage is always detected.
// `history.db` is the log of customers' segment changes. `ticks.db` holds the marks with which users record that a
// follow-up is done.
import Foundation
import History
import Synchronization
import TestSupport
import Testing

@Suite struct DamagedFileTests {
    private let folder: TemporaryFolder
    private static let pageSize = 4_096
    private static let limits = HistoryStore.Limits(days: 200, bytes: 1 << 30)
    private static let mark = FollowUpMark(reason: "overdue", episode: 7, by: "mei", at: 1)

    init() throws { folder = try TemporaryFolder() }

    /// Makes one copy of the file per page, with that page zeroed out. Returns the paths of the copies.
    private func damagedCopies(of name: String) throws -> [String] {
        let whole = try Data(contentsOf: folder.url(name))
        return try stride(from: 0, to: whole.count, by: DamagedFileTests.pageSize).map { start in
            var data = whole
            data.resetBytes(in: start..<start + DamagedFileTests.pageSize)
            try data.write(to: folder.url("\(start)-\(name)"))
            return folder.url("\(start)-\(name)").path
        }
    }

    private func writeHistory() throws {
        var batch = HistoryBatch()
        batch.changes = (0..<300).map { (number: Int64) in
            Change(
                at: number, day: 0, customer: Array("c\(number)".utf8), kind: .rung, subject: "tier", from: nil,
                to: "best", cause: .event, version: "v1")
        }
        batch.offsets[.init("changes", 0)] = 300
        try HistoryStore(folder.url("history.db").path, DamagedFileTests.limits).write(batch)
    }

    @Test func aHistoryWithAnyDamagedPageIsReplaced() throws {
        try writeHistory()
        let copies = try damagedCopies(of: "history.db")
        #expect(copies.count > 12)
        for path in copies {
            var store = try HistoryStore(path, DamagedFileTests.limits)
            if store.damageAtOpening == nil {
                store.checkIntegrity()
                #expect(store.damage != nil, "\(path)")
                store = try store.replacement()
            }
            store.checkIntegrity()
            #expect(try store.offsets().isEmpty && store.damage == nil)
            #expect(FileManager.default.fileExists(atPath: path + ".damaged.aside"))
        }
    }

    @Test func aQueryNoticesDamage() throws {
        try writeHistory()
        var failures = 0
        for path in try damagedCopies(of: "history.db") {
            let store = try HistoryStore(path, DamagedFileTests.limits)
            let hasFailed = (try? store.changes(.init(), limit: 1_000)) == nil
            #expect(hasFailed == (store.damage != nil))
            if hasFailed { failures += 1 }
        }
        #expect(failures > 0)
    }

    @Test func damagedMarksAreRefusedAndLeftInPlace() throws {
        try FollowUpStore(folder.url("ticks.db").path).add(DamagedFileTests.mark, of: [1])
        for path in try damagedCopies(of: "ticks.db") + [folder.write("", to: "empty.db")] {
            let before = FileManager.default.contents(atPath: path)
            let failure = #expect(throws: DatabaseFailure.self) { _ = try FollowUpStore(path) }
            #expect(failure?.isCorrupt == true && FileManager.default.contents(atPath: path) == before)
        }
    }

    @Test func marksAreWrittenAgainIfTheOpenFileIsDamaged() throws {
        let url = folder.url("ticks.db")
        let repairs = Mutex(0)
        let store = try FollowUpStore(url.path) { _ in repairs.withLock { $0 += 1 } }
        try store.add(DamagedFileTests.mark, of: [1])
        try FileHandle(forWritingTo: url).write(contentsOf: Data(count: 2 * DamagedFileTests.pageSize))
        try store.add(DamagedFileTests.mark, of: [2])
        let count = repairs.withLock { $0 }
        #expect(count == 1)
        #expect(try FollowUpStore(url.path).marks == [[1]: [DamagedFileTests.mark], [2]: [DamagedFileTests.mark]])
    }
}
