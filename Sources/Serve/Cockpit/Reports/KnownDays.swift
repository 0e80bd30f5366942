// Daily aggregates for today and for the earlier days that have data. Recent days come from the scan, and older ones
// from the history store.
import History
import Model
import Rules

struct KnownDays {
    private let census: CustomerAggregates
    private var revenue: [Int64: Int64]
    private var atRisk: [Int64: Int64]
    /// Indexed by period, and then keyed by day.
    private var buyers: [[Int64: Int64]] = []
    private var repeaters: [[Int64: Int64]] = []
    /// The number of customers who arrived on the lost rung, by period index and day. Only the requested periods are
    /// loaded.
    private var lost: [Int: [Int64: Int64]] = [:]
    /// The number of customers on each rung, by ladder and day.
    private(set) var standing: [[Int64: HistoryStore.Counts]]
    let firstRevenue: Int64
    let firstStanding: Int64?
    private static let year: Int64 = 365

    /// Loads the aggregates. `churnPeriods` holds the indices of the periods for which `churnRate` will be called.
    init(_ census: CustomerAggregates, _ past: HistoryQueries?, lostIn places: Set<Int>) throws(DatabaseFailure) {
        self.census = census
        let (today, days) = (census.today, census.days)
        revenue = [:]
        atRisk = [:]
        var first = days.first
        if let past {
            let back = today - 2 * KnownDays.year
            revenue = try past.store.figures(HistoryQueries.revenue(census.currency), from: back, to: today)
            atRisk = try past.store.figures(HistoryQueries.atRisk(census.currency), from: back, to: today)
            first = min(first, revenue.keys.min() ?? first)
        }
        for (place, value) in days.revenue.enumerated() { revenue[days.first + Int64(place)] = value }
        atRisk[today] = Int64(clamping: census.followUp.value)
        firstRevenue = first
        for (place, length) in CustomerAggregates.periods.enumerated() {
            var (ordered, again): ([Int64: Int64], [Int64: Int64]) = ([:], [:])
            if let past {
                ordered = try past.store.figures(
                    HistoryQueries.buyers(length), from: today - KnownDays.year - 90, to: today)
                again = try past.store.figures(
                    HistoryQueries.repeaters(length), from: today - KnownDays.year - 90, to: today)
            }
            for one in days.repeats(place) { (ordered[one.day], again[one.day]) = (one.buyers, one.repeaters) }
            buyers.append(ordered)
            repeaters.append(again)
        }
        // Collect every day on which a KPI's period or a chart's period starts or ends.
        let weeks = (0..<HistoryQueries.weeks).map { today - 7 * $0 }
        let ends = weeks + [today - KnownDays.year] + CustomerAggregates.periods.map { today - Int64($0) }
        let wanted = Set(ends + CustomerAggregates.periods.flatMap { length in ends.map { $0 - Int64(length) } })
        var (standing, lost): ([[Int64: HistoryStore.Counts]], [Int: [Int64: Int64]]) = ([], [:])
        for (place, ladder) in census.rules.ladders.enumerated() {
            var known = try past?.store.standing(on: ladder.source.name, Array(wanted)) ?? [:]
            known[today] = census.counts(place)
            standing.append(known)
        }
        if let past, let at = HistoryQueries.lost(census) {
            for place in places {
                let length = CustomerAggregates.periods[place]
                let name = HistoryQueries.lostFigure(at, length)
                var known = try past.store.figures(name, from: today - 2 * KnownDays.year, to: today)
                let after = census.rules.zone.end(of: today - Int64(length))
                known[today] = try past.remembered(name) { () throws(DatabaseFailure) in
                    Int64(try past.store.arrivals(on: at.ladder, at: at.rung, after: after, until: .max))
                }
                lost[place] = known
            }
        }
        (self.standing, self.lost) = (standing, lost)
        firstStanding = try census.rules.ladders.first.flatMap { ladder throws(DatabaseFailure) in
            try past?.store.firstStanding(on: ladder.source.name)
        }
    }

    /// Returns the revenue of the `length` days that end with `day`, in minor units.
    func revenue(_ length: Int64, until day: Int64) -> Double? {
        guard day - length + 1 >= firstRevenue else { return nil }
        return (day - length + 1...day).reduce(0.0) { $0 + Double(revenue[$1] ?? 0) }
    }

    func atRisk(_ day: Int64) -> Double? { atRisk[day].map { Double($0) } }

    /// Returns the share of buyers who ordered at least twice in the period that ends with `day`.
    func repeatRate(_ place: Int, until day: Int64) -> Double? {
        guard let ordered = buyers[place][day], let again = repeaters[place][day], ordered > 0 else { return nil }
        return Double(again) / Double(ordered)
    }

    func customers(on ladder: Int, _ rung: String, _ day: Int64) -> Double? {
        standing[ladder][day].map { Double($0[rung] ?? 0) }
    }

    /// Returns the share of customers who were not lost at the start of the period and are lost at its end.
    func lostRate(_ place: Int, until day: Int64) -> Double? {
        guard let at = HistoryQueries.lost(census), let came = lost[place]?[day],
            let ladder = census.rules.ladders.firstIndex(where: { $0.source.name == at.ladder }),
            let before = standing[ladder][day - Int64(CustomerAggregates.periods[place])]
        else { return nil }
        let others = before.filter { $0.key != at.rung }.values.reduce(0, +)
        return others > 0 ? Double(came) / Double(others) : nil
    }
}
