// Maintains the daily aggregates of past days. They come from the history store and from the orders that the state
// still holds.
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
        /// The day whose starting rung counts have been saved, and the hour in which the order aggregates of all days
        /// were last written.
        var day: Int64 = .min
        var hour: Int64 = .min
        var prunedDay: Int64 = .min
        var problem: String?
        var askedAt: Int64 = .min / 2
        /// Whether the last attempt saved everything.
        var isKept = false
    }
    private let state = Mutex(State())
    private let counted = Mutex<[String: (value: Int64, until: Int64)]>([:])
    private let observe: @Sendable (String) -> Void

    /// Aggregates are not saved if the followers lag the daemon by this many milliseconds or more.
    private static let mostBehind: Int64 = 2_000

    package init(_ store: HistoryStore, _ feed: HistoryFeed, observe: @escaping @Sendable (String) -> Void) {
        (self.store, self.feed, self.observe) = (store, feed, observe)
    }

    /// Whether it is time for another scan. Scans are frequent until today's starting counts are saved, and then run a
    /// few times an hour. Reading true restarts the interval.
    var isDue: Bool {
        let now = TrustedClock.monotonic()
        return state.withLock { state in
            let rest: Int64 = state.isKept ? 600_000 : 3_000
            guard now - state.askedAt >= rest else { return false }
            state.askedAt = now
            return true
        }
    }

    /// Returns a count that is expensive to compute. The result is cached for ten times as long as it took to compute.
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

    /// Saves the aggregates of today and of earlier days from a scan. Anything that fails is retried after the next
    /// scan.
    func keep(_ census: CustomerAggregates) {
        // A follower that is still catching up has outdated state.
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

    // MARK: Daily order aggregates

    static func revenue(_ currency: String) -> String { "revenue \(currency)" }
    static func atRisk(_ currency: String) -> String { "at risk \(currency)" }
    static func buyers(_ period: Int) -> String { "buyers \(period)d" }
    static func repeaters(_ period: Int) -> String { "repeaters \(period)d" }

    private func keepOrders(_ census: CustomerAggregates) throws(DatabaseFailure) {
        let hour = TrustedClock.machine().real / 3_600_000
        // Refunds can change days far in the past. Rewriting those days once an hour is enough.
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

    // MARK: Daily rung counts

    /// Saves how many customers were on each rung at the end of earlier days, by working backwards from this scan. The
    /// scan and the stored changes must cover the same batches.
    private func keepStanding(_ census: CustomerAggregates) throws(DatabaseFailure) {
        guard state.withLock({ $0.day != census.today }) else { return }
        // The followers' batches were committed before the scan started. The feed must have read that far, and must
        // have caught up once before the scan.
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

    // MARK: Arrivals and departures

    /// Returns the rung for lost customers, if the rules have a rung called `lost` or `churned`.
    static func lost(_ census: CustomerAggregates) -> (ladder: String, rung: String)? {
        for name in ["lost", "churned"] {
            for ladder in census.rules.ladders where ladder.source.rungs.contains(where: { $0.name == name }) {
                return (ladder.source.name, name)
            }
        }
        return nil
    }

    /// Returns the first rung of the first ladder.
    static func best(_ census: CustomerAggregates) -> (ladder: String, rung: String)? {
        guard let ladder = census.rules.ladders.first?.source, let rung = ladder.rungs.first else { return nil }
        return (ladder.name, rung.name)
    }

    static func lostFigure(_ at: (ladder: String, rung: String), _ period: Int) -> String {
        "to \(at.ladder)/\(at.rung) \(period)d"
    }

    static func leftFigure(_ at: (ladder: String, rung: String)) -> String { "from \(at.ladder)/\(at.rung) 7d" }

    /// The number of weeks that charts cover.
    static let weeks: Int64 = 12

    /// Saves the arrivals and departures of periods that ended on earlier days. Each period is counted only once.
    private func keepRates(_ census: CustomerAggregates) throws(DatabaseFailure) {
        let zone = census.rules.zone
        func fill(
            _ name: String, _ ladder: String, period: Int64,
            _ count: (_ after: Int64, _ until: Int64) throws(DatabaseFailure) -> Int
        ) throws(DatabaseFailure) {
            guard let begins = try store.firstStanding(on: ladder) else { return }
            // The weekly values feed the charts. The other two days are those that the current period is compared with.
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
    /// Returns the first millisecond of a day.
    func start(of day: Int64) -> Int64 { instant(ofLocal: day * CivilTime.millisecondsPerDay) }

    /// Returns the last millisecond of a day.
    func end(of day: Int64) -> Int64 { start(of: day + 1) - 1 }
}
