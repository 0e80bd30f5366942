// Compares the contents of the history store with the results of a naive computation.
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
    private struct Wandering {
        var changes: [Change] = []
        /// The rung of each customer at the end of each day.
        var ends: [[Int: String]] = []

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
                ends.append(now)
            }
        }

        func counts(_ day: Int) -> HistoryStore.Counts {
            ends[day].values.reduce(into: [:]) { $0[$1, default: 0] += 1 }
        }
    }

    private func chapter(_ changes: some Sequence<Change>, next: Int64) -> Chapter {
        var chapter = Chapter()
        chapter.changes = Array(changes)
        chapter.positions = [Chapter.Place("t", 0): next]
        return chapter
    }

    @Test(arguments: [1, 2, 3] as [UInt64]) func earlierDaysAreCountedBack(seed: UInt64) throws {
        let wandering = Wandering(days: 40, seed: seed)
        let store = try store()
        for (place, change) in wandering.changes.enumerated() {
            try store.write(chapter([change], next: Int64(place + 1)))
        }
        // Days that are already stored are not changed.
        try store.complete("tier", back: 30, from: 40, wandering.counts(39))
        try store.complete("tier", back: 0, from: 40, ["best": 1_000])
        let standing = try store.standing(on: "tier", Array(0..<40))
        for day in 0..<40 {
            #expect((standing[Int64(day)] ?? [:]).filter { $0.value != 0 } == wandering.counts(day), "day \(day)")
        }
        #expect(try store.firstStanding(on: "tier") == 0)
    }

    @Test(arguments: [4, 5] as [UInt64]) func movesAreNet(seed: UInt64) throws {
        let wandering = Wandering(days: 30, seed: seed)
        let store = try store()
        try store.write(chapter(wandering.changes, next: 9))
        let (before, now) = (wandering.ends[9], wandering.ends[29])
        var expected: [HistoryStore.Move: Int] = [:]
        for (customer, rung) in now where before[customer] != rung {
            expected[HistoryStore.Move(from: before[customer], to: rung), default: 0] += 1
        }
        let after = 10 * HistoryStoreTests.day - 1
        #expect(try store.moves(on: "tier", after: after) == expected)
        for (move, count) in expected {
            let who = try store.customers(
                on: "tier", after: after, from: move.from.map { .rung($0) } ?? .nowhere, to: move.to)
            #expect(who.count == count && who == who.sorted { $0.lexicographicallyPrecedes($1) })
        }
        let lost = now.filter { $0.value == "lost" && before[$0.key] != nil && before[$0.key] != "lost" }.count
        #expect(try store.arrivals(on: "tier", at: "lost", after: after, until: .max) == lost)
        let left = before.filter { $0.value == "best" && now[$0.key] != "best" }.count
        #expect(try store.departures(on: "tier", from: "best", after: after, until: .max) == left)
    }

    @Test func whatIsWrittenGoesOnWhereItStopped() throws {
        let changes = Wandering(days: 3, seed: 6).changes
        do { try store().write(chapter(changes.prefix(10), next: 10)) }
        let again = try store()
        #expect(try again.positions() == [Chapter.Place("t", 0): 10])
        try again.write(chapter(changes.dropFirst(10), next: 99))
        var filter = HistoryStore.Filter()
        filter.customer = changes[0].customer
        let told = try again.changes(filter, limit: 1_000)
        #expect(told.map(\.to) == changes.filter { $0.customer == changes[0].customer }.reversed().map(\.to))
        filter = HistoryStore.Filter()
        filter.to = "lost"
        #expect(try again.changes(filter, limit: 5).allSatisfy { $0.to == "lost" })
    }

    /// Pruning deletes the oldest changes first and keeps the daily aggregates.
    @Test func limitsAreKept() throws {
        let wandering = Wandering(days: 60, seed: 7)
        let store = try store(days: 20)
        try store.write(chapter(wandering.changes, next: 1))
        try store.complete("tier", back: 0, from: 60, wandering.counts(59))
        #expect(try store.prune(today: 60) { $0 * HistoryStoreTests.day })
        #expect(try store.firstChange().map { $0 / HistoryStoreTests.day } == 40)
        #expect(try store.standing(on: "tier", [5]).count == 1)
        let small = try HistoryStore(path, .init(days: 200, bytes: 1))
        #expect(try small.prune(today: 60) { $0 * HistoryStoreTests.day })
        #expect(try small.firstChange().map { $0 >= 59 * HistoryStoreTests.day } ?? true)
    }

    @Test func aDamagedFileIsPutAside() throws {
        _ = try folder.write("this is no database, and was one perhaps", to: "history.db")
        #expect(try store().positions().isEmpty)
        #expect(try String(contentsOfFile: path + ".damaged", encoding: .utf8).hasPrefix("this is no database"))
    }

    @Test func aNewerFileIsRefused() throws {
        do { _ = try store() }
        let database = try Database(path)
        try database.execute("PRAGMA user_version = 99")
        #expect(throws: DatabaseFailure.self) { _ = try store() }
    }

    @Test func ticksStay() throws {
        let path = folder.url("ticks.db").path
        let tick = FollowUpMark(reason: "overdue", episode: 7, by: "梅", at: 1)
        do { try FollowUpStore(path).add(tick, of: Array("a'b".utf8)) }
        let store = try FollowUpStore(path)
        #expect(store.ticks == [Array("a'b".utf8): [tick]])
        try store.remove(reason: "overdue", episode: 7, of: Array("a'b".utf8))
        #expect(try FollowUpStore(path).ticks.isEmpty)
    }
}
