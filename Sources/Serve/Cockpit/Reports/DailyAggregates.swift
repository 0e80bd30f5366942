// The daily values behind the dashboard's KPIs and charts. Recent days come from the latest scan of all customers, and
// older ones from the SQLite history store.
import History
import Model
import Rules

struct DailyAggregates {
    private let aggregates: CustomerAggregates
    private var revenue: [Int64: Int64]
    private var atRisk: [Int64: Int64]
    /// Indexed by period, and then keyed by day.
    private var buyers: [[Int64: Int64]] = []
    private var repeaters: [[Int64: Int64]] = []
    /// The number of customers who moved to a rung (segment) that counts as lost, by period index and day. Only the
    /// requested periods are loaded.
    private var lost: [Int: [Int64: Int64]] = [:]
    /// The number of customers on each rung, by ladder and day.
    private(set) var rungCounts: [[Int64: HistoryStore.Counts]]
    let firstRevenueDay: Int64
    let firstRungCountDay: Int64?
    private static let year: Int64 = 365

    /// Loads the aggregates. `churnPeriods` holds the indices of the periods for which `churnRate` will be called.
    init(_ aggregates: CustomerAggregates, _ history: HistoryQueries?, churnPeriods periodIndices: Set<Int>)
        throws(DatabaseFailure)
    {
        self.aggregates = aggregates
        let (today, days) = (aggregates.today, aggregates.days)
        revenue = [:]
        atRisk = [:]
        var first = days.first
        if let history {
            let earliestDay = today - 2 * DailyAggregates.year
            revenue = try history.store.dailyValues(
                HistoryQueries.revenueKey(aggregates.currency), from: earliestDay, to: today)
            atRisk = try history.store.dailyValues(
                HistoryQueries.atRiskKey(aggregates.currency), from: earliestDay, to: today)
            first = min(first, revenue.keys.min() ?? first)
        }
        revenue.merge(days.revenueByDay) { $1 }
        atRisk[today] = Int64(clamping: aggregates.followUp.value)
        firstRevenueDay = first
        for (index, length) in CustomerAggregates.periods.enumerated() {
            var (ordered, orderedAgain): ([Int64: Int64], [Int64: Int64]) = ([:], [:])
            if let history {
                ordered = try history.store.dailyValues(
                    HistoryQueries.buyersKey(length), from: today - DailyAggregates.year - 90, to: today)
                orderedAgain = try history.store.dailyValues(
                    HistoryQueries.repeatersKey(length), from: today - DailyAggregates.year - 90, to: today)
            }
            for entry in days.buyerCounts(index) {
                (ordered[entry.day], orderedAgain[entry.day]) = (entry.buyers, entry.repeaters)
            }
            buyers.append(ordered)
            repeaters.append(orderedAgain)
        }
        // Collect every day on which a KPI's period or a chart's period starts or ends.
        let weeks = (0..<HistoryQueries.weeks).map { today - 7 * $0 }
        let ends = weeks + [today - DailyAggregates.year] + CustomerAggregates.periods.map { today - Int64($0) }
        let neededDays = Set(ends + CustomerAggregates.periods.flatMap { length in ends.map { $0 - Int64(length) } })
        var (rungCounts, lost): ([[Int64: HistoryStore.Counts]], [Int: [Int64: Int64]]) = ([], [:])
        for (index, ladder) in aggregates.rules.ladders.enumerated() {
            var byDay = try history?.store.rungCounts(on: ladder.source.name, Array(neededDays)) ?? [:]
            byDay[today] = aggregates.counts(index)
            rungCounts.append(byDay)
        }
        if let history, let lostRungs = LostRungs(aggregates.rules) {
            for index in periodIndices {
                let length = CustomerAggregates.periods[index]
                let name = HistoryQueries.arrivalsKey(lostRungs, length)
                var byDay = try history.store.dailyValues(name, from: today - 2 * DailyAggregates.year, to: today)
                let after = aggregates.rules.zone.end(of: today - Int64(length))
                byDay[today] = try history.cached(name) { () throws(DatabaseFailure) in
                    Int64(
                        try history.store.arrivals(on: lostRungs.ladder, at: lostRungs.names, after: after, until: .max)
                    )
                }
                lost[index] = byDay
            }
        }
        (self.rungCounts, self.lost) = (rungCounts, lost)
        firstRungCountDay = try aggregates.rules.ladders.first.flatMap { ladder throws(DatabaseFailure) in
            try history?.store.firstDayWithRungCounts(on: ladder.source.name)
        }
    }

    /// Returns the revenue of the `length` days that end with `day`, in minor units.
    func revenue(_ length: Int64, until day: Int64) -> Double? {
        guard day - length + 1 >= firstRevenueDay else { return nil }
        return (day - length + 1...day).reduce(0.0) { $0 + Double(revenue[$1] ?? 0) }
    }

    func atRisk(_ day: Int64) -> Double? { atRisk[day].map { Double($0) } }

    /// Returns the share of buyers who ordered at least twice in the period that ends with `day`.
    func repeatRate(_ index: Int, until day: Int64) -> Double? {
        guard let ordered = buyers[index][day], let orderedAgain = repeaters[index][day], ordered > 0 else {
            return nil
        }
        return Double(orderedAgain) / Double(ordered)
    }

    func customers(on ladder: Int, _ rung: String, _ day: Int64) -> Double? {
        rungCounts[ladder][day].map { Double($0[rung] ?? 0) }
    }

    /// Returns the share of customers who were not lost at the start of the period and are lost at its end.
    func churnRate(_ index: Int, until day: Int64) -> Double? {
        guard let lostRungs = LostRungs(aggregates.rules), let arrivals = lost[index]?[day],
            let before = rungCounts[lostRungs.index][day - Int64(CustomerAggregates.periods[index])]
        else { return nil }
        let notLost = before.filter { !lostRungs.names.contains($0.key) }.values.reduce(0, +)
        return notLost > 0 ? Double(arrivals) / Double(notLost) : nil
    }
}
