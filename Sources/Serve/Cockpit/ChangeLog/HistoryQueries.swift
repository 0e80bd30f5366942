// What is known of earlier days: from the history, and from orders that the state still holds.
import Glibc
import History
import Model
import Rules
import Synchronization
import Worker

package final class HistoryQueries: Sendable {
    let store: HistoryStore
    private let feed: HistoryFeed
    private struct State {
        /// The day whose beginning is kept already, and the hour in which all days of orders were written.
        var day: Int64 = .min
        var hour: Int64 = .min
        var prunedDay: Int64 = .min
        var problem: String?
        var askedAt: Int64 = .min / 2
        /// Everything was written last time.
        var isKept = false
    }
    private let state = Mutex(State())
    private let counted = Mutex<[String: (value: Int64, until: Int64)]>([:])
    private let observe: @Sendable (String) -> Void

    /// Behind the daemon by more, ms, no followers' figures are kept for a day.
    private static let mostBehind: Int64 = 2_000

    package init(_ store: HistoryStore, _ feed: HistoryFeed, observe: @escaping @Sendable (String) -> Void) {
        (self.store, self.feed, self.observe) = (store, feed, observe)
    }

    /// Whether it is time for another count: often until this day's beginning is kept, and then a few times an hour.
    var isDue: Bool {
        let now = TrustedClock.monotonic()
        return state.withLock { state in
            let rest: Int64 = state.isKept ? 600_000 : 3_000
            guard now - state.askedAt >= rest else { return false }
            state.askedAt = now
            return true
        }
    }

    /// A number that takes its time to count: again only after ten times as long.
    func remembered(
        _ name: String, _ count: () throws(DatabaseFailure) -> Int64
    ) throws(DatabaseFailure) -> Int64 {
        let now = TrustedClock.monotonic()
        if let known = counted.withLock({ $0[name] }), known.until > now { return known.value }
        let value = try count()
        let over = TrustedClock.monotonic()
        counted.withLock { $0[name] = (value, over + 10 * (over - now)) }
        return value
    }

    /// Writes what a count tells of this day and of earlier ones. Whatever fails is tried again with the next.
    func keep(_ census: CustomerAggregates) {
        // A follower that still catches up stands in the past.
        guard census.standpoint.answering == census.standpoint.all, census.behind < HistoryQueries.mostBehind else {
            return
        }
        do throws(DatabaseFailure) {
            try keepOrders(census)
            try keepStanding(census)
            try keepRates(census)
            try prune(census)
            state.withLock { state in
                (state.problem, state.isKept) = (nil, state.day == census.today)
            }
        } catch {
            let isNews = state.withLock { state in
                defer { state.problem = error.text }
                return state.problem != error.text
            }
            if isNews { observe("the history cannot be written: \(error.text)") }
        }
    }

    // MARK: Orders by day

    static func revenue(_ currency: String) -> String { "revenue \(currency)" }
    static func atRisk(_ currency: String) -> String { "at risk \(currency)" }
    static func buyers(_ period: Int) -> String { "buyers \(period)d" }
    static func repeaters(_ period: Int) -> String { "repeaters \(period)d" }

    private func keepOrders(_ census: CustomerAggregates) throws(DatabaseFailure) {
        let hour = TrustedClock.machine().real / 3_600_000
        // Refunds change days that are long over; once an hour is enough for them.
        let isAll = state.withLock { state in
            defer { state.hour = hour }
            return state.hour != hour
        }
        let first = isAll ? Int64.min : census.today - 1
        let days = census.days
        var revenue: [Int64: Int64] = [:]
        for (place, value) in days.revenue.enumerated() where days.first + Int64(place) >= first {
            revenue[days.first + Int64(place)] = value
        }
        try store.set(HistoryQueries.revenue(census.currency), revenue)
        try store.set(HistoryQueries.atRisk(census.currency), [census.today: Int64(clamping: census.followUp.value)])
        for (place, length) in CustomerAggregates.periods.enumerated() {
            let known = days.repeats(place).filter { $0.day >= first }
            try store.set(
                HistoryQueries.buyers(length), Dictionary(uniqueKeysWithValues: known.map { ($0.day, $0.buyers) }))
            try store.set(
                HistoryQueries.repeaters(length), Dictionary(uniqueKeysWithValues: known.map { ($0.day, $0.repeaters) })
            )
        }
    }

    // MARK: Who stood where

    /// How many stood on each rung when earlier days ended, counted back from this count. Both sides must speak of the same batches.
    private func keepStanding(_ census: CustomerAggregates) throws(DatabaseFailure) {
        guard state.withLock({ $0.day != census.today }) else { return }
        // What the followers have was committed before the count: the feed must have read that far, and once before.
        let deadline = TrustedClock.monotonic() + 5_000
        while (feed.caughtUp?.at ?? .min) < census.countedAt {
            if TrustedClock.monotonic() > deadline { return }
            usleep(100_000)
        }
        guard let first = feed.caughtUp?.first, first + HistoryQueries.mostBehind < census.countedAt else { return }
        let late = feed.recent(behind: census.batches)
        let toldFrom = census.toldFrom == .min ? Int64.min : census.rules.zone.day(of: census.toldFrom)
        let begins = try store.fact(HistoryFeed.firstDay) ?? .min
        for (place, ladder) in census.rules.ladders.enumerated() {
            let name = ladder.source.name
            var counts = census.counts(place)
            for (move, count) in try store.flows(on: name, from: census.today) {
                if let from = move.from { counts[from, default: 0] += count }
                counts[move.to, default: 0] -= count
            }
            for one in late where one.ladder == name {
                if let from = one.move.from { counts[from, default: 0] -= 1 }
                counts[one.move.to, default: 0] += 1
            }
            let firstChange = try store.firstChange(on: name) ?? census.today
            let back = max(toldFrom, begins, firstChange, census.today - 400)
            try store.complete(name, back: back, from: census.today, counts)
        }
        state.withLock { $0.day = census.today }
    }

    // MARK: Who came and went

    /// The rung on which customers are lost, if the rules have one by that name.
    static func lost(_ census: CustomerAggregates) -> (ladder: String, rung: String)? {
        for name in ["lost", "churned"] {
            for ladder in census.rules.ladders where ladder.source.rungs.contains(where: { $0.name == name }) {
                return (ladder.source.name, name)
            }
        }
        return nil
    }

    /// The first rung of the first ladder.
    static func best(_ census: CustomerAggregates) -> (ladder: String, rung: String)? {
        guard let ladder = census.rules.ladders.first?.source, let rung = ladder.rungs.first else { return nil }
        return (ladder.name, rung.name)
    }

    static func lostFigure(_ at: (ladder: String, rung: String), _ period: Int) -> String {
        "to \(at.ladder)/\(at.rung) \(period)d"
    }

    static func leftFigure(_ at: (ladder: String, rung: String)) -> String { "from \(at.ladder)/\(at.rung) 7d" }

    /// Weeks that charts look back.
    static let weeks: Int64 = 12

    /// Arrivals and departures of the periods that ended on earlier days: each is counted once.
    private func keepRates(_ census: CustomerAggregates) throws(DatabaseFailure) {
        let zone = census.rules.zone
        func fill(
            _ name: String, _ ladder: String, period: Int64,
            _ count: (_ after: Int64, _ until: Int64) throws(DatabaseFailure) -> Int
        ) throws(DatabaseFailure) {
            guard let begins = try store.firstStanding(on: ladder) else { return }
            // Weeks are for charts; with the others this period is compared.
            let days =
                (1...HistoryQueries.weeks).map { census.today - 7 * $0 } + [census.today - period, census.today - 365]
            let known = try store.figures(name, from: days.min() ?? 0, to: census.today)
            for day in Set(days) {
                guard known[day] == nil, day - period >= begins else { continue }
                let value = try count(zone.end(of: day - period), zone.end(of: day))
                try store.set(name, [day: Int64(value)])
            }
        }
        if let lost = HistoryQueries.lost(census) {
            for period in CustomerAggregates.periods {
                try fill(HistoryQueries.lostFigure(lost, period), lost.ladder, period: Int64(period)) {
                    (after, until) throws(DatabaseFailure) in
                    try store.arrivals(on: lost.ladder, at: lost.rung, after: after, until: until)
                }
            }
        }
        if let best = HistoryQueries.best(census) {
            try fill(HistoryQueries.leftFigure(best), best.ladder, period: 7) {
                (after, until) throws(DatabaseFailure) in
                try store.departures(on: best.ladder, from: best.rung, after: after, until: until)
            }
        }
    }

    private func prune(_ census: CustomerAggregates) throws(DatabaseFailure) {
        guard state.withLock({ $0.prunedDay != census.today }) else { return }
        _ = try store.prune(today: census.today) { census.rules.zone.start(of: $0) }
        state.withLock { $0.prunedDay = census.today }
    }
}

extension ZoneTable {
    /// The first instant of a day, ms.
    func start(of day: Int64) -> Int64 { instant(ofLocal: day * CivilTime.millisecondsPerDay) }

    /// The last.
    func end(of day: Int64) -> Int64 { start(of: day + 1) - 1 }
}
