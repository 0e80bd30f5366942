// Checks the history store against a naive computation. The store records customers' moves between rungs (segments).
import FoundationEssentials
import History
import Model
import TestSupport
import Testing

@Suite struct HistoryStoreTests {
    private let folder: TemporaryFolder
    private static let day = CivilTime.millisecondsPerDay

    init() throws { folder = try TemporaryFolder() }

    private var path: String { folder.url("history.db").path }

    private func store(days: Int64 = 200, bytes: Int64 = 1 << 30) throws -> HistoryStore {
        try HistoryStore(path, .init(days: days, bytes: bytes))
    }

    /// Customers who move randomly between three rungs for a number of days.
    private struct RandomWalk {
        var changes: [Change] = []
        /// The rung of each customer at the end of each day.
        var rungsAtDayEnd: [[Int: String]] = []

        init(days: Int64, seed: UInt64) {
            var random = SplitMix64(seed: seed)
            var now: [Int: String] = [:]
            for day in 0..<days {
                for step in 0..<20 {
                    let customer = Int(random.next() % 60)
                    let to = ["best", "good", "lost"][Int(random.next() % 3)]
                    if now[customer] == to { continue }
                    changes.append(
                        Change(
                            at: day * HistoryStoreTests.day + Int64(step) * 1_000, day: day,
                            customer: Array("c\(customer)".utf8), kind: .rung, subject: "tier", from: now[customer],
                            to: to, cause: .event, version: "v1"))
                    now[customer] = to
                }
                rungsAtDayEnd.append(now)
            }
        }

        func counts(_ day: Int) -> HistoryStore.Counts {
            rungsAtDayEnd[day].values.reduce(into: [:]) { $0[$1, default: 0] += 1 }
        }
    }

    private func historyBatch(_ changes: some Sequence<Change>, next: Int64) -> HistoryBatch {
        var historyBatch = HistoryBatch()
        historyBatch.changes = Array(changes)
        historyBatch.offsets = [HistoryBatch.Partition("t", 0): next]
        return historyBatch
    }

    @Test(arguments: [1, 2, 3] as [UInt64]) func earlierDaysAreReconstructed(seed: UInt64) throws {
        let walk = RandomWalk(days: 40, seed: seed)
        let store = try store()
        for (index, change) in walk.changes.enumerated() {
            try store.write(historyBatch([change], next: Int64(index + 1)))
        }
        // Days that are already stored are not changed.
        try store.fillInRungCounts("tier", backTo: 30, from: 40, walk.counts(39)) { ($0 + 1) * Self.day - 1 }
        try store.fillInRungCounts("tier", backTo: 0, from: 40, ["best": 1_000]) { ($0 + 1) * Self.day - 1 }
        let rungCounts = try store.rungCounts(on: "tier", Array(0..<40))
        for day in 0..<40 {
            #expect((rungCounts[Int64(day)] ?? [:]).filter { $0.value != 0 } == walk.counts(day), "day \(day)")
        }
        #expect(try store.firstDayWithRungCounts(on: "tier") == 0)
    }

    @Test(arguments: [4, 5] as [UInt64]) func movesCountOnlyNetChanges(seed: UInt64) throws {
        let walk = RandomWalk(days: 30, seed: seed)
        let store = try store()
        try store.write(historyBatch(walk.changes, next: 9))
        let (before, now) = (walk.rungsAtDayEnd[9], walk.rungsAtDayEnd[29])
        var expected: [HistoryStore.Move: Int] = [:]
        for (customer, rung) in now where before[customer] != rung {
            expected[HistoryStore.Move(from: before[customer], to: rung), default: 0] += 1
        }
        let after = 10 * HistoryStoreTests.day - 1
        #expect(try store.moves(on: "tier", after: after) == expected)
        for (move, count) in expected {
            let customerIDs = try store.customers(
                on: "tier", after: after, from: move.from.map { .rung($0) } ?? .noRung, to: [move.to])
            #expect(
                customerIDs.count == count && customerIDs == customerIDs.sorted { $0.lexicographicallyPrecedes($1) })
        }
        // Some of the periods overlap, and one is disjoint from the rest.
        let periods = [(9, 29), (12, 20), (0, 3), (19, 20)]
        let bounds = periods.map { first, last in
            HistoryStore.CrossingPeriod(
                after: Int64(first + 1) * HistoryStoreTests.day - 1, until: Int64(last + 1) * HistoryStoreTests.day - 1)
        }
        for (rungs, isArrival) in [(["lost"], true), (["lost", "good"], true), (["best"], false)] {
            let expected = periods.map { first, last in
                walk.rungsAtDayEnd[first].count { customer, rung in
                    rungs.contains(rung) != isArrival
                        && rungs.contains(walk.rungsAtDayEnd[last][customer] ?? "") == isArrival
                }
            }
            let counts = try store.count(.init(ladder: "tier", rungs: rungs, isArrival: isArrival), in: bounds)
            #expect(counts.map { Int($0) } == expected)
        }
    }

    @Test func writingResumesAtTheStoredOffsets() throws {
        let changes = RandomWalk(days: 3, seed: 6).changes
        do { try store().write(historyBatch(changes.prefix(10), next: 10)) }
        let reopened = try store()
        #expect(try reopened.offsets() == [HistoryBatch.Partition("t", 0): 10])
        try reopened.write(historyBatch(changes.dropFirst(10), next: 99))
        var filter = HistoryStore.Filter()
        filter.customer = changes[0].customer
        let stored = try reopened.changes(filter, limit: 1_000)
        #expect(stored.map(\.to) == changes.filter { $0.customer == changes[0].customer }.reversed().map(\.to))
        filter = HistoryStore.Filter()
        filter.to = "lost"
        #expect(try reopened.changes(filter, limit: 5).allSatisfy { $0.to == "lost" })
    }

    /// Pruning deletes the oldest changes first and keeps the daily aggregates.
    @Test func pruningEnforcesTheLimits() throws {
        let walk = RandomWalk(days: 60, seed: 7)
        let store = try store(days: 20)
        try store.write(historyBatch(walk.changes, next: 1))
        try store.fillInRungCounts("tier", backTo: 0, from: 60, walk.counts(59)) { ($0 + 1) * Self.day - 1 }
        #expect(try store.prune(today: 60) { $0 * HistoryStoreTests.day })
        #expect(try store.oldestChangeTime().map { $0 / HistoryStoreTests.day } == 40)
        #expect(try store.rungCounts(on: "tier", [5]).count == 1)
        let small = try HistoryStore(path, .init(days: 200, bytes: 1))
        #expect(try small.prune(today: 60) { $0 * HistoryStoreTests.day })
        #expect(try small.oldestChangeTime().map { $0 >= 59 * HistoryStoreTests.day } ?? true)
    }

    @Test func aDamagedFileIsMovedAside() throws {
        _ = try folder.write("this is no database, and was one perhaps", to: "history.db")
        #expect(try store().offsets().isEmpty)
        #expect(try String(contentsOfFile: path + ".damaged.aside", encoding: .utf8).hasPrefix("this is no database"))
    }

    @Test func aNewerFileIsRefused() throws {
        do { _ = try store() }
        let database = try Database(path)
        try database.execute("PRAGMA user_version = 99")
        #expect(throws: DatabaseFailure.self) { _ = try store() }
    }

    @Test func followUpMarksPersist() throws {
        let path = folder.url("ticks.db").path
        let mark = FollowUpMark(reason: "overdue", episode: 7, by: "梅", at: 1)
        do { try FollowUpStore(path).add(mark, of: Array("a'b".utf8)) }
        let store = try FollowUpStore(path)
        #expect(store.marks == [Array("a'b".utf8): [mark]])
        try store.remove(mark, of: Array("a'b".utf8))
        #expect(try FollowUpStore(path).marks.isEmpty)
    }
}
