// Computes daily aggregates, such as revenue and the number of customers on each rung (segment), and saves them in the
// SQLite history store. They come from the stored changes and from periodic scans of all customers.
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
        var lastDueAt: Int64 = .min / 2
        /// Whether the last attempt saved everything.
        var isSaved = false
    }
    private let state = Mutex(State())
    private let cachedCounts = Mutex<[String: (value: Int64, until: Int64)]>([:])
    private let reportProblem: @Sendable (String) -> Void

    /// Aggregates are not saved if the followers, which replicate the shards, lag the daemon by this many milliseconds
    /// or more.
    private static let maxLag: Int64 = 2_000

    package init(_ store: HistoryStore, _ feed: HistoryFeed, reportProblem: @escaping @Sendable (String) -> Void) {
        (self.store, self.feed, self.reportProblem) = (store, feed, reportProblem)
    }

    /// Whether it is time for another scan. Scans are frequent until today's starting counts are saved, and then run a
    /// few times an hour. Reading true restarts the interval.
    var isDue: Bool {
        let now = TrustedClock.monotonic()
        return state.withLock { state in
            let interval: Int64 = state.isSaved ? 600_000 : 3_000
            guard now - state.lastDueAt >= interval else { return false }
            state.lastDueAt = now
            return true
        }
    }

    /// Returns a count that is expensive to compute. The result is cached for ten times as long as it took to compute.
    func cached(
        _ name: String, _ count: () throws(DatabaseFailure) -> Int64
    ) throws(DatabaseFailure) -> Int64 {
        let now = TrustedClock.monotonic()
        if let entry = cachedCounts.withLock({ $0[name] }), entry.until > now { return entry.value }
        let value = try count()
        let finishedAt = TrustedClock.monotonic()
        cachedCounts.withLock { $0[name] = (value, finishedAt + 10 * (finishedAt - now)) }
        return value
    }

    /// Saves the aggregates of today and of earlier days from a scan. Anything that fails is retried after the next
    /// scan.
    func save(_ aggregates: CustomerAggregates) {
        // A follower that is still catching up has outdated state.
        guard aggregates.metadata.respondingShards == aggregates.metadata.shardCount,
            aggregates.lag < HistoryQueries.maxLag
        else {
            return
        }
        do throws(DatabaseFailure) {
            try saveOrderAggregates(aggregates)
            try saveRungCounts(aggregates)
            try saveMoveCounts(aggregates)
            try prune(aggregates)
            state.withLock { state in
                (state.problem, state.isSaved) = (nil, state.day == aggregates.today)
            }
        } catch {
            let hasChanged = state.withLock { state in
                defer { state.problem = error.text }
                return state.problem != error.text
            }
            if hasChanged { reportProblem("the history cannot be written: \(error.text)") }
        }
    }

    // MARK: Daily order aggregates

    static func revenueKey(_ currency: String) -> String { "revenue \(currency)" }
    static func atRiskKey(_ currency: String) -> String { "at risk \(currency)" }
    static func buyersKey(_ period: Int) -> String { "buyers \(period)d" }
    static func repeatersKey(_ period: Int) -> String { "repeaters \(period)d" }

    private func saveOrderAggregates(_ aggregates: CustomerAggregates) throws(DatabaseFailure) {
        let hour = TrustedClock.systemClocks().real / 3_600_000
        // Refunds can change days far in the past. Rewriting those days once an hour is enough.
        let rewritesAllDays = state.withLock { state in
            defer { state.hour = hour }
            return state.hour != hour
        }
        let first = rewritesAllDays ? Int64.min : aggregates.today - 1
        let days = aggregates.days
        let revenueByDay = days.revenueByDay.filter { $0.key >= first }
        try store.setDailyValues(HistoryQueries.revenueKey(aggregates.currency), revenueByDay)
        try store.setDailyValues(
            HistoryQueries.atRiskKey(aggregates.currency),
            [aggregates.today: Int64(clamping: aggregates.followUp.value)])
        for (index, length) in CustomerAggregates.periods.enumerated() {
            let counts = days.buyerCounts(index).filter { $0.day >= first }
            try store.setDailyValues(
                HistoryQueries.buyersKey(length), Dictionary(uniqueKeysWithValues: counts.map { ($0.day, $0.buyers) }))
            try store.setDailyValues(
                HistoryQueries.repeatersKey(length),
                Dictionary(uniqueKeysWithValues: counts.map { ($0.day, $0.repeaters) })
            )
        }
    }

    // MARK: Daily rung counts

    /// Saves how many customers were on each rung at the end of earlier days, by working backwards from this scan. The
    /// scan and the stored changes must cover the same batches.
    private func saveRungCounts(_ aggregates: CustomerAggregates) throws(DatabaseFailure) {
        guard state.withLock({ $0.day != aggregates.today }) else { return }
        // The followers' batches were committed before the scan started. The feed must have read that far, and must
        // have caught up once before the scan.
        let deadline = TrustedClock.monotonic() + 5_000
        while (feed.caughtUp?.at ?? .min) < aggregates.wallClockStart {
            if TrustedClock.monotonic() > deadline { return }
            usleep(100_000)
        }
        guard let first = feed.caughtUp?.first, first + HistoryQueries.maxLag < aggregates.wallClockStart else {
            return
        }
        let unapplied = feed.recent(after: aggregates.batches)
        let firstEmittedDay =
            aggregates.emitFrom == .min ? Int64.min : aggregates.rules.zone.day(of: aggregates.emitFrom)
        let firstKnownDay = try store.metadataValue(HistoryFeed.firstDayKey) ?? .min
        for (index, ladder) in aggregates.rules.ladders.enumerated() {
            let name = ladder.source.name
            var counts = aggregates.counts(index)
            for (move, count) in try store.flows(on: name, from: aggregates.today) {
                if let from = move.from { counts[from, default: 0] += count }
                counts[move.to, default: 0] -= count
            }
            for change in unapplied where change.ladder == name {
                if let from = change.move.from { counts[from, default: 0] -= 1 }
                counts[change.move.to, default: 0] += 1
            }
            let firstChange = try store.firstDayWithChanges(on: name) ?? aggregates.today
            let earliestDay = max(firstEmittedDay, firstKnownDay, firstChange, aggregates.today - 400)
            try store.fillInRungCounts(name, backTo: earliestDay, from: aggregates.today, counts)
        }
        state.withLock { $0.day = aggregates.today }
    }

    // MARK: Arrivals and departures

    static func arrivalsKey(_ target: LostRungs, _ period: Int) -> String {
        "to \(target.ladder)/\(target.names.joined(separator: ",")) \(period)d"
    }

    static func departuresKey(_ origin: TopRung) -> String { "from \(origin.ladder)/\(origin.name) 7d" }

    /// The number of weeks that charts cover.
    static let weeks: Int64 = 12

    /// Saves the arrivals and departures of periods that ended on earlier days. Each period is counted only once.
    private func saveMoveCounts(_ aggregates: CustomerAggregates) throws(DatabaseFailure) {
        let zone = aggregates.rules.zone
        func fill(
            _ name: String, _ ladder: String, period: Int64,
            _ count: (_ after: Int64, _ until: Int64) throws(DatabaseFailure) -> Int
        ) throws(DatabaseFailure) {
            guard let firstKnownDay = try store.firstDayWithRungCounts(on: ladder) else { return }
            // The weekly values feed the charts. The other two days are those that the current period is compared with.
            let days =
                (1...HistoryQueries.weeks).map { aggregates.today - 7 * $0 } + [
                    aggregates.today - period, aggregates.today - 365,
                ]
            let stored = try store.dailyValues(name, from: days.min() ?? 0, to: aggregates.today)
            for day in Set(days) {
                guard stored[day] == nil, day - period >= firstKnownDay else { continue }
                let value = try count(zone.end(of: day - period), zone.end(of: day))
                try store.setDailyValues(name, [day: Int64(value)])
            }
        }
        if let lost = LostRungs(aggregates.rules) {
            for period in CustomerAggregates.periods {
                try fill(HistoryQueries.arrivalsKey(lost, period), lost.ladder, period: Int64(period)) {
                    (after, until) throws(DatabaseFailure) in
                    try store.arrivals(on: lost.ladder, at: lost.names, after: after, until: until)
                }
            }
        }
        if let topRung = TopRung(aggregates.rules) {
            try fill(HistoryQueries.departuresKey(topRung), topRung.ladder, period: 7) {
                (after, until) throws(DatabaseFailure) in
                try store.departures(on: topRung.ladder, from: topRung.name, after: after, until: until)
            }
        }
    }

    private func prune(_ aggregates: CustomerAggregates) throws(DatabaseFailure) {
        guard state.withLock({ $0.prunedDay != aggregates.today }) else { return }
        _ = try store.prune(today: aggregates.today) { aggregates.rules.zone.start(of: $0) }
        state.withLock { $0.prunedDay = aggregates.today }
    }
}

extension ZoneTable {
    /// Returns the first millisecond of a day.
    func start(of day: Int64) -> Int64 { timestamp(ofLocal: day * CivilTime.millisecondsPerDay) }

    /// Returns the last millisecond of a day.
    func end(of day: Int64) -> Int64 { start(of: day + 1) - 1 }
}
