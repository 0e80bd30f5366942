// Tests how the intake adopts the marks of a pull, and when actions wait for one.
import Codec
import Intake
import Testing
import Worker

@testable import ImportSending

/// 2025-06-15T15:06:40Z.
private let start: Int64 = 1_750_000_000_000
private let minute: Int64 = 60_000

private func mark(polledAt: Int64?, slowest: Int64 = 0) -> PullMark {
    var mark = PullMark()
    (mark.cursor, mark.slowest) = (polledAt, slowest)
    mark.apply(.historyBegan(at: start, reread: .owed))
    mark.apply(.historyEnded(at: start))
    if let polledAt { mark.apply(.pollEnded(at: polledAt)) }
    return mark
}

private func makeWatch(_ records: [SourceWatch.Record] = [], holdsActions: Bool = true) -> SourceWatch {
    var options = SourceWatch.Options(topics: ["shop"], holdsActions: holdsActions)
    options.pullPatience = ["shop": 3 * minute]
    return SourceWatch(options, records: Dictionary(records.map { ($0.key, $0.value) }) { $1 }, now: start)
}

extension SourceWatch {
    fileprivate func holds(at time: Int64, adopting mark: PullMark? = nil) -> Bool {
        notePulls(mark.map { ["shop": $0] } ?? [:], now: time)
        catchUp(to: time)
        return areActionsHeld
    }
}

@Suite struct PullWatchTests {
    @Test(arguments: [nil, "", "trash  100 7"] as [String?]) func aMarkHasItsDocumentedText(position: String?) throws {
        let text = "18446744073709551615 -2 3 4 5 1 7 8 9 10" + (position.map { " \($0)" } ?? "")
        let mark = try #require(PullMark(text))
        #expect([mark.file, mark.batch, mark.cursor, mark.polledAt] == [-2, 3, 4, 5])
        #expect([mark.pass?.beganAt, mark.slowest, mark.oldest] == [7, 9, 10] && mark.reread == .done(at: 8))
        #expect(mark.hasHistory && mark.pass?.position == position)
        #expect(mark.text == text)
    }

    @Test(arguments: [
        "", "1 2 3", "1 2 3 x 5 1 7 8 9 10 11", "1 2 3 4 -5 1 7 8 9 10", "1 2 3 \(Int64.max) 5 1 7 8 9 10",
    ])
    func aDamagedMarkIsIgnored(text: String) { #expect(PullMark(text) == nil) }

    @Test func aMarkIsAdoptedOnlyOnceItsRecordsAreRead() throws {
        let pulls = PullExchange()
        pulls.begin([:])
        let session = try #require(pulls.session)
        for end in 1...Int64(100) { pulls.offer(mark(polledAt: end), of: "shop", after: end * 10, session: session) }
        #expect(pulls.take(readUpTo: ["shop": [9, 500]]).isEmpty)
        #expect(pulls.take(readUpTo: ["shop": [29]])["shop"]?.polledAt == 2)
        #expect(pulls.latest(of: "shop")?.polledAt == 100)
        pulls.end()
        #expect(pulls.session == nil)
        pulls.begin(["shop": mark(polledAt: 1)])
        pulls.offer(mark(polledAt: 101), of: "shop", after: 0, session: session)
        #expect(pulls.take(readUpTo: ["shop": [1_000]]).isEmpty)
        #expect(pulls.latest(of: "shop")?.polledAt == 1)
    }

    @Test(arguments: [true, false]) func aHistoryAlwaysHoldsActions(waitsForOrders: Bool) {
        let watch = makeWatch(holdsActions: waitsForOrders)
        #expect(watch.holds(at: start))
        #expect(watch.holds(at: start, adopting: mark(polledAt: nil)))
        #expect(!watch.holds(at: start, adopting: mark(polledAt: start)))
        #expect(watch.announcements.map(\.kind) == [.ordersMissing, .ordersComplete])
        #expect(watch.holds(at: start + 4 * minute) == waitsForOrders)
    }

    @Test(arguments: [(0, 3), (4, 11)] as [(Int64, Int64)])
    func anOverduePullHoldsActionsAfterARestart(queryMinutes: Int64, allowedMinutes: Int64) {
        let first = makeWatch()
        #expect(!first.holds(at: start, adopting: mark(polledAt: start, slowest: queryMinutes * minute)))
        let (watch, limit) = (makeWatch(first.takeRecords()), start + allowedMinutes * minute)
        #expect(!watch.holds(at: limit))
        #expect(watch.holds(at: limit + 1))
        watch.options.pullPatience = [:]
        #expect(watch.followsPulls)
        #expect(!watch.holds(at: limit + 1))
        #expect(!watch.followsPulls)
        #expect(watch.pullMarks["shop"]?.polledAt == start)
    }

    @Test(arguments: [0, start]) func anAcceptanceLastsUntilThePullAdvances(polledAt: Int64) {
        let (first, later) = (makeWatch(), start + 10 * minute)
        #expect(first.holds(at: later, adopting: mark(polledAt: polledAt)))
        let watch = makeWatch(first.takeRecords() + first.stalledPulls(at: later).map(\.acceptance))
        #expect(!watch.holds(at: later) && !watch.isPullingHistory)
        #expect(watch.holds(at: later, adopting: mark(polledAt: start + 1)))
        #expect(watch.holds(at: later, adopting: PullMark()))
    }

    @Test func aReplayNeverWaitsForAPull() {
        let watch = makeWatch()
        watch.catchUp(to: start)
        #expect(!watch.areActionsHeld)
    }

    @Test(arguments: ["shop", "another"]) func aQuietPullAdvisesNoImport(pulled: String) {
        let watch = makeWatch()
        (watch.options.pullPatience, watch.options.coveredByPulls) = ([pulled: 3 * minute], ["shop"])
        let times = (0..<24 * 28).map { (hour: Int64) in start + hour * 60 * minute }
        for time in times { watch.note(.order, at: time, from: watch["shop"], arrivedAt: time) }
        let later = start + 35 * 86_400_000
        watch.catchUp(to: later)
        #expect(watch.status.filter { $0.problem != nil }.map { $0.remedy.contains("import") } == [false])
        watch.note(.order, at: later, from: watch["shop"], arrivedAt: later)
        #expect(watch.status.compactMap(\.gapAdvice) == [])
    }

    @Test func updatesOfOldOrdersAfterAHistoryAreNoSilence() {
        let watch = makeWatch()
        let times = (0..<24 * 28).map { (hour: Int64) in start - hour * 60 * minute }
        for time in times { watch.note(.order, at: time, from: nil, arrivedAt: start) }
        for time in times.dropFirst(24 * 7) { watch.note(.order, at: time, from: watch["shop"], arrivedAt: start) }
        #expect(!watch.holds(at: start, adopting: mark(polledAt: start)))
        // The rhythm of the whole shop still reveals a real silence.
        let later = start + 7 * 86_400_000
        #expect(watch.holds(at: later, adopting: mark(polledAt: later)))
    }

    @Test func anIncompleteHistoryIsNoSilence() {
        let watch = makeWatch()
        let times = (24 * 7..<24 * 28).map { (hour: Int64) in start - hour * 60 * minute }
        for time in times { watch.note(.order, at: time, from: nil, arrivedAt: start) }
        #expect(watch.holds(at: start, adopting: mark(polledAt: nil)))
        #expect(watch.status.compactMap(\.problem) == [])
        #expect(watch.holds(at: start, adopting: mark(polledAt: start)))
        #expect(watch.status.compactMap(\.problem) == [.quiet])
    }

    @Test func onlyOrdersFromBeforeAPullMayBeImported() {
        var mark = mark(polledAt: start)
        #expect(PullOverlap.advice(onOrdersUntil: start, PullMark()) == "Wait until it has fetched the history")
        #expect(PullOverlap.advice(onOrdersUntil: start, mark) == nil)
        mark.oldest = start
        #expect(PullOverlap.advice(onOrdersUntil: start - 1, mark) == nil)
        #expect(PullOverlap.advice(onOrdersUntil: start, mark)?.contains("before 2025-06-15") == true)
    }
}
