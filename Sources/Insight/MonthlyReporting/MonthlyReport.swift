// The values in the monthly report (docs/cockpit/report.md). They come from the same aggregates that the dashboard
// uses. A ladder is a customer segmentation, and a rung is one of its segments.
import History
import Reporting
import Rules

package struct MonthlyReport {
    enum Metric: CaseIterable {
        case sales, refunds, revenue, orders, averageOrder, buyers, newCustomers, repeatRate, secondOrderRate, churnRate

        /// Whether the metric grows in proportion to the days of a month.
        var isSum: Bool { [.sales, .refunds, .revenue, .orders, .newCustomers, .churnRate].contains(self) }
        var isMoney: Bool { [.sales, .refunds, .revenue, .averageOrder].contains(self) }
        var isRate: Bool { [.repeatRate, .secondOrderRate, .churnRate].contains(self) }
    }

    /// How reliable a historical value is, from most to least reliable.
    enum Origin: Comparable { case recorded, reconstructed, estimated }

    package struct Ladder {
        package let source: LadderSource
        /// The day that `counts` refers to. It is today if the month-end counts are unknown.
        let day: Int64
        let counts: HistoryStore.Counts
        let countsAtStart: HistoryStore.Counts?
        let moves: [HistoryStore.Move: Int]?
        let isRestated: Bool
    }

    let aggregates: CustomerAggregates
    let period: Period
    let past: ReconstructedPast
    /// The known values of each metric for each of `months`. Money is in minor units.
    private(set) var values: [Metric: [DayRange: Double]] = [:]
    /// The month's revenue from customers who placed their first order that month.
    let newRevenue: Int128?
    /// Whether a ladder counted other customers in that month than it does today.
    let hasFormerBasis: Bool
    package private(set) var ladders: [Ladder] = []

    package var previous: DayRange { period.days(comparedBy: .previous) }
    var awaitsRefunds: Bool { aggregates.days.awaitsRefunds(period.days) }
    var yearBefore: DayRange { period.days(comparedBy: .year) }
    /// The thirteen months up to and including the report's month. If that month is unfinished, the other months are
    /// truncated to the same number of days.
    var months: [DayRange] { [yearBefore] + period.series }
    /// The month in the form 2026-11.
    package var name: String { CalendarUnit.month.name(of: CalendarUnit.month.number(of: period.days.lowerBound)) }

    /// True if some shards are missing or behind, or the days before the recorded history are still being reconstructed
    /// from orders.
    package var isProvisional: Bool {
        let metadata = aggregates.metadata
        return metadata.respondingShards < metadata.shardCount || !metadata.staleShards.isEmpty || past.isRunning
    }

    package init(_ daily: DailyAggregates, _ period: Period, _ past: ReconstructedPast) throws(DatabaseFailure) {
        let daily = try daily.showing(period)
        hasFormerBasis = !daily.archivedLadders.isEmpty
        (aggregates, self.period, self.past) = (daily.aggregates, period, past)
        newRevenue = daily.aggregates.days.newRevenue(period.days)
        let orders = aggregates.days
        let common = [previous, yearBefore].map { PeriodPair(period.days, earlier: $0).commonDays }
        for days in Set(months + common.flatMap { [$0.days, $0.earlier] }) {
            let found: [Metric: Double?] = [
                .sales: orders.hasManyRefunds ? orders.sales(days).map { Double($0) } : nil,
                .refunds: orders.hasManyRefunds ? orders.refunds(days).map { Double($0) } : nil,
                .revenue: daily.revenue(days).map { Double($0) },
                .orders: orders.totals(days).map { Double($0.orders) },
                .averageOrder: orders.totals(days)?.averageOrder.map { Double($0) },
                .buyers: orders.buyers(days, period.kind).map { Double($0.all) },
                .newCustomers: orders.covers(days) ? Double(orders.newCustomers(days)) : nil,
                .repeatRate: try daily.repeatRate(days, period.kind), .secondOrderRate: secondOrderRate(days),
            ]
            for (metric, value) in found { values[metric, default: [:]][days] = value }
        }
        values[.churnRate] = try daily.churnRates(months)
        if try daily.smallChurnBase(period.days) != nil { values[.churnRate]?[period.days] = nil }
        if values[.churnRate]?[period.days] == 0, try !daily.hasLostCustomers(after: period.days) {
            values[.churnRate]?[period.days] = nil
        }
        for days in months.dropLast() where try !daily.hasLostCustomers(before: days) {
            values[.churnRate]?[days] = nil
        }
        for index in aggregates.ladders.indices { ladders.append(try ladder(index, daily)) }
    }

    func value(_ metric: Metric, in days: DayRange) -> Double? { values[metric]?[days] }

    /// Returns the metric in this month and in an earlier one, adjusted for their lengths. Returns nil if the report's
    /// filter alone may explain the difference, or the refunds that are still to come.
    func likeForLike(_ metric: Metric, since earlier: DayRange) -> (now: Double, before: Double)? {
        guard !aggregates.selectsOnBehaviour, let values = values[metric] else { return nil }
        if awaitsRefunds && metric != .sales && metric != .churnRate { return nil }
        if metric == .averageOrder { return values[period.days].flatMap { now in values[earlier].map { (now, $0) } } }
        return PeriodPair(period.days, earlier: earlier).likeForLike(values, isSum: metric.isSum)
    }

    /// Returns whether the history of these days was recorded as it happened, reconstructed from orders afterwards, or
    /// reconstructed from incomplete data and thus estimated.
    func origin(of days: DayRange) -> Origin {
        guard let stored = past.stored, stored.firstDay <= stored.lastDay, days.lowerBound <= stored.lastDay,
            days.upperBound >= stored.firstDay
        else { return .recorded }
        return days.lowerBound <= stored.estimates.values.max() ?? .min ? .estimated : .reconstructed
    }

    /// Returns the share of the previous month's new customers who ordered in `days`, as in the cohort report. Returns
    /// nil for the shop's first cohort, which may include customers who predate the data.
    private func secondOrderRate(_ days: DayRange) -> Double? {
        let cohort = CalendarUnit.month.number(of: days.lowerBound) - 1
        let cohortDays = CalendarUnit.month.days(of: cohort)
        guard cohortDays.lowerBound > aggregates.days.opening else { return nil }
        let size = aggregates.days.newCustomers(cohortDays)
        guard size > 0, let returned = aggregates.days.returningCustomers(of: cohort, in: days) else { return nil }
        return Double(returned) / Double(size)
    }

    private func ladder(_ index: Int, _ daily: DailyAggregates) throws(DatabaseFailure) -> Ladder {
        let source = aggregates.rules.ladders[index].source
        let (start, end) = (period.days.lowerBound - 1, period.days.upperBound)
        let atEnd = try daily.rungCounts(on: index, end)
        let isComparable =
            try daily.objection(toComparing: start...end, on: index, among: [.tooEarly]) == nil && atEnd != nil
        let day = atEnd == nil ? aggregates.today : end
        return Ladder(
            source: source, day: day,
            counts: atEnd ?? aggregates.counts(index),
            countsAtStart: isComparable ? try daily.rungCounts(on: index, start) : nil,
            moves: try daily.moves(on: index, in: period.days), isRestated: atEnd != nil && daily.isRestated(index))
    }
}
