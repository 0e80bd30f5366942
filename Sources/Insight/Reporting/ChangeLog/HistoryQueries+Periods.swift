// Saves the aggregates for past days and periods in the history store, so that they outlive the orders and changes that
// they were computed from.
import History
import Model
import Rules

extension HistoryQueries {
    // MARK: Daily order aggregates

    static func revenueKey(_ currency: String) -> String { "revenue \(currency)" }
    static func atRiskKey(_ currency: String) -> String { "at risk \(currency)" }
    static func expectedLossKey(_ currency: String, days: Int64) -> String { "expected loss \(days)d \(currency)" }
    static func revenueAtRiskKey(_ currency: String, days: Int64) -> String { "revenue at risk \(days)d \(currency)" }
    static func buyersKey(_ length: Int64) -> String { "buyers \(length)d" }
    static func repeatersKey(_ length: Int64) -> String { "repeaters \(length)d" }

    func saveOrderAggregates(_ aggregates: CustomerAggregates, rewritesAllDays: Bool) throws(DatabaseFailure) {
        let days = aggregates.days
        // When the dashboard shows data from files instead of a daemon, an archive keeps every order, so nothing needs
        // to be saved.
        if days.hasArchive { return }
        let first = max(days.first, rewritesAllDays ? Int64.min : aggregates.today - 1)
        try store.setDailyValues(
            HistoryQueries.revenueKey(aggregates.currency), days.revenueByDay.filter { $0.key >= first })
        try store.setDailyValues(
            HistoryQueries.atRiskKey(aggregates.currency),
            [aggregates.today: Int64(clamping: aggregates.followUp.value)])
        if let horizon = aggregates.riskHorizon {
            try store.setDailyValues(
                HistoryQueries.expectedLossKey(aggregates.currency, days: horizon),
                [aggregates.today: Int64(clamping: aggregates.followUp.expectedLoss)])
            try store.setDailyValues(
                HistoryQueries.revenueAtRiskKey(aggregates.currency, days: horizon),
                [aggregates.today: Int64(clamping: aggregates.revenueAtRisk)])
        }
        // Buyer counts, keyed by period length and then by the period's last day.
        var buyers: [Int64: [Int64: OrderDays.Buyers]] = [:]
        for period in Period.allCurrent(lastWholeDay: aggregates.lastWholeDay) {
            let ranges: [DayRange] =
                switch period.kind {
                case .days: (first..<aggregates.today + 1).map { DayRange(length: period.days.length, until: $0) }
                case .calendar, .range: rewritesAllDays ? HistoryQueries.ranges(toSaveFor: period) : []
                }
            for range in ranges {
                if let found = days.buyers(range, period.kind) {
                    buyers[range.length, default: [:]][range.upperBound] = found
                }
            }
        }
        for (length, byDay) in buyers {
            try store.setDailyValues(HistoryQueries.buyersKey(length), byDay.mapValues(\.all))
            try store.setDailyValues(HistoryQueries.repeatersKey(length), byDay.mapValues(\.repeating))
        }
    }

    /// Returns the day ranges that the overview reads for a current period. For a calendar period, the result also
    /// includes each earlier period in full.
    private static func ranges(toSaveFor period: Period) -> [DayRange] {
        let ranges = period.series + Period.Comparison.allCases.map(period.days(comparedBy:))
        guard case .calendar(let unit) = period.kind else { return ranges }
        return ranges + period.series.dropLast().map { unit.days(of: unit.number(of: $0.lowerBound)) }
    }

    // MARK: Arrivals and departures

    /// Returns true if the store has every move between the segments of `ladder` (a segmentation) during `days`.
    package func hasMoves(on ladder: String, in days: DayRange) throws(DatabaseFailure) -> Bool {
        try firstDayWithMoves(on: ladder).map { $0 < days.lowerBound } ?? false
    }

    /// Returns the number of customers who made a crossing in each period, omitting periods whose count is unknown. A
    /// crossing is a net move into a group of segments (an arrival) or out of it (a departure). Counts for finished
    /// periods are saved, so they are computed only once.
    func count(
        _ crossing: HistoryStore.Crossing, in periods: [DayRange], _ zone: ZoneTable
    ) throws(DatabaseFailure) -> [DayRange: Int64] {
        let firstKnownDay = try firstDayWithMoves(on: crossing.ladder) ?? .max
        // A count that began before the basis changed must not be found in the cache afterwards.
        let basis = try store.basis(of: crossing.ladder) ?? .buyers
        let calendar = try ChangeCalendar(zone, store)
        var counts: [DayRange: Int64] = [:]
        var missing: [String: (days: DayRange, period: HistoryStore.CrossingPeriod)] = [:]
        for days in Set(periods) {
            let (key, day) = (crossing.key(days.length), days.upperBound)
            counts[days] = try store.dailyValues(key, from: day, to: day)[day]
            guard counts[days] == nil, days.lowerBound > firstKnownDay else { continue }
            // The period's count is final if the segment sizes for its last day are stored, because they are saved only
            // after all of that day's changes.
            let isFinal = try !store.rungCounts(on: crossing.ladder, [day]).isEmpty
            let (after, until) = calendar.bounds(of: days)
            missing["\(key) \(day) \(isFinal) \(basis)"] = (
                days, .init(after: after, until: until, savedAs: isFinal ? (key, day) : nil)
            )
        }
        let computed = try cached(Array(missing.keys)) { names throws(DatabaseFailure) in
            try store.count(crossing, in: names.compactMap { missing[$0]?.period })
        }
        for (name, entry) in missing { counts[entry.days] = computed[name] }
        return counts
    }

    /// Saves the arrival and departure counts for finished periods, before the underlying changes are pruned.
    func saveMoveCounts(_ aggregates: CustomerAggregates) throws(DatabaseFailure) {
        // When the data comes from files, the history lasts only as long as the process, so its counts are computed on
        // demand.
        if aggregates.days.hasArchive { return }
        let (rules, yesterday) = (aggregates.rules, aggregates.today - 1)
        func save(_ crossing: HistoryStore.Crossing, _ periods: [DayRange]) throws(DatabaseFailure) {
            if try store.rungCounts(on: crossing.ladder, [yesterday]).isEmpty { return }
            _ = try count(crossing, in: periods, rules.zone)
        }
        if let lost = LostRungs(rules) {
            try save(.arrivals(at: lost), Period.allCurrent(lastWholeDay: yesterday).flatMap(HistoryQueries.ranges))
        }
        if let top = TopRung(rules) {
            let week = DayRange(length: 7, until: yesterday)
            try save(.departures(from: top), [week] + Alerts.baselinePeriods(for: week))
        }
    }
}

extension HistoryStore.Crossing {
    static func arrivals(at lost: LostRungs) -> Self { Self(ladder: lost.ladder, rungs: lost.names, isArrival: true) }

    static func departures(from top: TopRung) -> Self { Self(ladder: top.ladder, rungs: [top.name], isArrival: false) }

    /// Returns the name of the stored daily series for periods of `length` days. Each period's count is stored under
    /// its last day.
    func key(_ length: Int64) -> String {
        "\(isArrival ? "to" : "from") \(ladder)/\(rungs.joined(separator: ",")) \(length)d"
    }
}

extension ZoneTable {
    /// Returns the last millisecond before `days` and the last millisecond within `days`.
    package func bounds(of days: DayRange) -> (after: Int64, until: Int64) {
        (end(of: days.lowerBound - 1), end(of: days.upperBound))
    }
}
