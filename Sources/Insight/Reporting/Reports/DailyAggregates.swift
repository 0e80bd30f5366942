// The historical values behind the dashboard's KPIs and charts. They come from the latest customer scan for the days
// that it covers, and from the SQLite history store for the rest. A value is nil unless it is fully known.
import History
import Model
import Rules

package struct DailyAggregates {
    package private(set) var aggregates: CustomerAggregates
    /// The history, or nil if none is stored or the aggregates are filtered.
    package let history: HistoryQueries?
    /// The history of filtered aggregates.
    package private(set) var selection: SelectionHistory?
    /// The revenue of each day from `firstRevenueDay` to today.
    private let revenue: [Int64: Int64]
    /// The first day whose revenue is known, or tomorrow if there is none.
    let firstRevenueDay: Int64
    private(set) var firstRungCountDay: Int64?
    /// The first day for which any shop-wide value is known.
    package private(set) var firstDay: Int64
    /// Whether this is the demo's shop. It opened with its first order, has no guests, and keeps nothing for a later day.
    package var isSimulated = false
    /// Contains `old_orders` if the filter leaves out revenue that is only in the history. Otherwise it is empty.
    package private(set) var omittedOrders: [ReportFilter.Omission] = []
    /// The ladders whose counts all come from their archive, so that no comparison mixes two bases.
    package var archivedLadders: Set<Int> = []
    /// The source of each ladder's past, by the ladder's index. The default is the whole record.
    package var sources: [Int: RungSource] = [:]
    /// For the alerts: each ladder's recent breaks, each with its grace period.
    package var disturbedDays: [Int: [DayRange]] = [:]

    package init(_ aggregates: CustomerAggregates, _ history: HistoryQueries?) throws(DatabaseFailure) {
        (self.aggregates, self.history) = (aggregates, history)
        let days = aggregates.days
        var first = days.first
        let stored =
            try history?.store.dailyValues(
                HistoryQueries.revenueKey(aggregates.currency), from: days.today - Int64(OrderDays.maxDays),
                to: first - 1) ?? [:]
        while stored[first - 1] != nil { first -= 1 }
        // A store can hold zeros for the days before the shop's first order.
        while first < days.opening, stored[first] == 0 { first += 1 }
        revenue = stored.merging(days.revenueByDay) { $1 }
        firstRevenueDay = first
        firstDay = first
        firstRungCountDay = try aggregates.ladders.indices.first.flatMap(firstCountedDay)
        firstDay = min(first, max(firstRungCountDay ?? .max, days.opening))
    }

    /// Returns the values for a filtered scan. They offer the same periods as the unfiltered values.
    package func filtered(_ selection: CustomerAggregates, _ past: SelectionHistory?) throws(DatabaseFailure)
        -> DailyAggregates
    {
        var daily = try DailyAggregates(selection, nil)
        (daily.firstDay, daily.selection) = (firstDay, past)
        daily.isSimulated = isSimulated
        daily.aggregates.days.hasManyRefunds = aggregates.days.hasManyRefunds
        if selection.rules.schema == aggregates.rules.schema {
            daily.aggregates.shopRegionField = aggregates.regionField
        }
        daily.firstRungCountDay = try selection.ladders.indices.first.flatMap(daily.firstCountedDay)
        if firstRevenueDay < daily.firstRevenueDay { daily.omittedOrders = [.oldOrders] }
        return daily
    }

    /// Returns a copy for a report on `period`. If the shop's first order falls within the period, the period's values
    /// cover the days since that order, so that a new shop can see its revenue. Any other period that begins before the
    /// first order stays unknown, because comparing with it would be misleading.
    package func showing(_ period: Period) throws(DatabaseFailure) -> DailyAggregates {
        var daily = self
        if period.days.lowerBound < aggregates.days.opening { daily.aggregates.days.openingPeriod = period.days }
        guard let history, !period.isCurrent else { return daily }
        let (rules, bounds) = (aggregates.rules, [period.days.lowerBound - 1, period.days.upperBound])
        for ladder in rules.ladders.indices where source(ladder).log === history {
            let archived = try history.store.rungCounts(on: rules.archive(of: ladder), bounds)
            if try archived.count > history.rungCounts(on: ladder, rules, bounds).count {
                daily.archivedLadders.insert(ladder)
            }
        }
        return daily
    }

    package var recordedSource: RungSource { RungSource(log: history ?? selection?.shop, selection: selection) }

    package func source(_ ladder: Int) -> RungSource { sources[ladder] ?? recordedSource }

    package func isRestated(_ ladder: Int) -> Bool { source(ladder).restatement != nil }

    /// The calendar of the recorded changes.
    package var calendar: ChangeCalendar {
        get throws(DatabaseFailure) { try ChangeCalendar(aggregates.rules.zone, recordedSource.log?.store) }
    }

    func sourceCalendar(_ ladder: Int) throws(DatabaseFailure) -> ChangeCalendar {
        try ChangeCalendar(aggregates.rules.zone, source(ladder).log?.store)
    }

    package func firstCountedDay(on ladder: Int) throws(DatabaseFailure) -> Int64? {
        let source = self.source(ladder)
        let first: Int64?
        if let selection = source.selection {
            first = try selection.firstCountedDay(on: ladder)
        } else {
            first = try source.log?.firstCountedDay(on: ladder, aggregates.rules)
        }
        return first.map { max($0, source.days.lowerBound) }
    }

    private func hasRevenue(_ days: DayRange) -> Bool {
        days.lowerBound >= firstRevenueDay || aggregates.days.covers(days)
    }

    /// Returns the revenue in minor units.
    package func revenue(_ days: DayRange) -> Int128? {
        hasRevenue(days) ? days.reduce(0) { $0 + Int128(revenue[$1] ?? 0) } : nil
    }

    /// Returns the value at risk at the end of `day`, or the current value if `day` is today. The value at risk is what
    /// the at-risk customers on the follow-up list would spend in 90 days at their usual rate.
    func atRisk(_ day: Int64) throws(DatabaseFailure) -> Double? {
        if day == aggregates.today { return Double(aggregates.followUp.value) }
        return try stored(HistoryQueries.atRiskKey(aggregates.currency), day).map { Double($0) }
    }

    /// Returns the revenue that the follow-up list was expected to lose within `horizon` days of `day`.
    func expectedLoss(_ day: Int64, horizon: Int64) throws(DatabaseFailure) -> Double? {
        if day == aggregates.today { return Double(aggregates.followUp.expectedLoss) }
        return try stored(HistoryQueries.expectedLossKey(aggregates.currency, days: horizon), day).map { Double($0) }
    }

    /// Returns the same for all buyers, which is the figure that the backtest checks.
    func revenueAtRisk(_ day: Int64, horizon: Int64) throws(DatabaseFailure) -> Double? {
        if day == aggregates.today { return Double(aggregates.revenueAtRisk) }
        return try stored(HistoryQueries.revenueAtRiskKey(aggregates.currency, days: horizon), day).map { Double($0) }
    }

    package mutating func use(_ buyers: RangeBuyers?) { aggregates.days.rangeBuyers = buyers }

    /// Returns the share of buyers who ordered at least twice.
    package func repeatRate(_ days: DayRange, _ kind: Period.Kind) throws(DatabaseFailure) -> Double? {
        guard hasRevenue(days) else { return nil }
        var buyers = aggregates.days.buyers(days, kind)
        if buyers == nil, let all = try stored(HistoryQueries.buyersKey(days.length), days.upperBound),
            let repeating = try stored(HistoryQueries.repeatersKey(days.length), days.upperBound)
        {
            buyers = OrderDays.Buyers(all: all, repeating: repeating)
        }
        guard let buyers, buyers.all > 0 else { return nil }
        return Double(buyers.repeating) / Double(buyers.all)
    }

    /// Returns the number of customers on each rung (segment) of a ladder (segmentation) at the end of `day`, or the
    /// current counts if `day` is today. A restated ladder counts those who qualify, even today.
    package func rungCounts(on ladder: Int, _ day: Int64) throws(DatabaseFailure) -> HistoryStore.Counts? {
        if archivedLadders.contains(ladder) {
            return try history?.store.rungCounts(on: aggregates.rules.archive(of: ladder), [day])[day]
        }
        if day == aggregates.today && !isRestated(ladder) { return aggregates.counts(ladder) }
        let source = self.source(ladder)
        guard try objection(toComparing: day...day, on: ladder, among: [.beyondBreak]) == nil else { return nil }
        if let selection = source.selection { return try selection.rungCounts(on: ladder, day) }
        return try source.log?.rungCounts(on: ladder, aggregates.rules, [day])[day]
    }

    /// Returns the day on which customers are counted for a period: today for the current period, and otherwise the
    /// period's last day.
    package func countingDay(_ days: DayRange) -> Int64 {
        days.upperBound == aggregates.lastWholeDay ? aggregates.today : days.upperBound
    }

    /// Returns the history that has all of a ladder's moves in `days`, or nil if the ladder's source lacks some.
    package func changeLog(on index: Int, in days: DayRange) throws(DatabaseFailure) -> HistoryQueries? {
        guard let log = source(index).log, !archivedLadders.contains(index),
            try objection(toComparing: days.withEve, on: index, among: [.otherBasis, .beyondBreak]) == nil,
            try log.hasMoves(on: aggregates.rules.ladders[index].source.name, in: days)
        else { return nil }
        return log
    }

    /// Returns how many customers made each net move on a ladder, or nil if the stored changes do not cover all of
    /// `days`.
    package func moves(on index: Int, in days: DayRange) throws(DatabaseFailure) -> [HistoryStore.Move: Int]? {
        guard let log = try changeLog(on: index, in: days) else { return nil }
        let ladder = aggregates.rules.ladders[index].source.name
        let (after, until) = try sourceCalendar(index).bounds(of: days)
        return try log.store.moves(on: ladder, after: after, until: until, of: source(index).selection?.members)
    }

    /// Returns whether some customer was already lost when `days` began. Before that, the history may be too short for
    /// anyone to count as lost, so the churn rate of these days is no basis for a comparison.
    package func hasLostCustomers(before days: DayRange) throws(DatabaseFailure) -> Bool {
        guard let lost = LostRungs(aggregates.rules) else { return false }
        let counts = try rungCounts(on: lost.index, days.lowerBound - 1) ?? [:]
        return lost.names.contains { counts[$0] ?? 0 > 0 }
    }

    /// Returns whether some customer was lost when `days` ended. If not, a churn rate of zero says nothing.
    package func hasLostCustomers(after days: DayRange) throws(DatabaseFailure) -> Bool {
        let next = days.upperBound + 1
        return try hasLostCustomers(before: next...next)
    }

    /// Returns each period's churn rate: the share of customers who became lost during the period, out of those who
    /// were not lost at its start. A period that begins or ends within a file gets its share of the whole files' rate.
    package func churnRates(_ periods: [DayRange]) throws(DatabaseFailure) -> [DayRange: Double] {
        guard let lost = LostRungs(aggregates.rules) else { return [:] }
        let wholeFiles = periods.map(try sourceCalendar(lost.index).wholeFiles)
        let rates = try churnRates(ofWholeFiles: unbroken(wholeFiles, on: lost.index), lost)
        return zip(periods, wholeFiles).reduce(into: [:]) { shares, pair in
            let (days, whole) = pair
            shares[days] = rates[whole].map { $0 * (Double(days.length) / Double(whole.length)) }
        }
    }

    private func churnRates(
        ofWholeFiles periods: [DayRange], _ lost: LostRungs
    ) throws(DatabaseFailure) -> [DayRange: Double] {
        guard let history = source(lost.index).log else { return [:] }
        var rates: [DayRange: Double] = [:]
        var counts: [DayRange: Int64] = [:]
        let crossing = HistoryStore.Crossing.arrivals(at: lost)
        if archivedLadders.contains(lost.index) {
            let basis = aggregates.rules.basis(of: lost.index).other
            for days in periods {
                counts[days] = try stored(basis.archived(crossing.key(days.length)), days.upperBound)
            }
        } else if let selection = source(lost.index).selection {
            counts = try selection.count(crossing, in: periods)
        } else {
            counts = try history.count(crossing, in: periods, aggregates.rules.zone)
        }
        for (days, arrivals) in counts {
            let base = try notLost(lost, on: days.lowerBound - 1)
            if base > 0 { rates[days] = Double(arrivals) / Double(base) }
        }
        return rates
    }

    /// Returns the number of customers of whom the churn rate of `days` is a share, if they are fewer than half of those
    /// who are not lost at the end. That happens if `days` begin soon after the first order.
    package func smallChurnBase(_ days: DayRange) throws(DatabaseFailure) -> Int64? {
        guard let lost = LostRungs(aggregates.rules) else { return nil }
        let base = try notLost(lost, on: sourceCalendar(lost.index).wholeFiles(days).lowerBound - 1)
        let atEnd = try notLost(lost, on: countingDay(days))
        return base > 0 && 2 * base < atEnd ? base : nil
    }

    private func notLost(_ lost: LostRungs, on day: Int64) throws(DatabaseFailure) -> Int64 {
        try (rungCounts(on: lost.index, day) ?? [:]).filter { !lost.names.contains($0.key) }.values.reduce(0, +)
    }

    /// Returns the request parameters that list the customers whom `query` selects, or nil if the changes that it needs
    /// are not stored.
    func link(_ query: MovementQuery) throws(DatabaseFailure) -> Link? {
        guard case .range(let days) = query.span, let ladder = query.ladder else { return query.link }
        guard let index = aggregates.rules.ladders.firstIndex(where: { $0.source.name == ladder }),
            try changeLog(on: index, in: days) != nil
        else { return nil }
        var query = query
        query.isRestated = isRestated(index)
        return aggregates.narrowed(query.link)
    }

    /// Returns the request parameters that list the customers who ordered in `days`, or nil if the individual orders
    /// are not available.
    func link(orderedIn days: DayRange, minOrders: Int = 1) -> Link? {
        aggregates.days.covers(days) ? aggregates.narrowed(OrderFilter(ordered: days, minOrders: minOrders).link) : nil
    }

    private func stored(_ name: String, _ day: Int64) throws(DatabaseFailure) -> Int64? {
        try history?.store.dailyValues(name, from: day, to: day)[day]
    }
}
