// Decides what the overview and the monthly report say about orders without a customer, which no figure includes. Only
// imports know their amount.
import History
import Model
import Rules

package struct GuestRevenue: Sendable {
    /// The raw values are part of the API, and name the page's texts.
    package enum Statement: String {
        case unknown
        /// There are such orders, but nobody knows which of them the report's filter would select.
        case unfiltered
        case atLeast = "at_least"
        case amount
        /// The amount, and the change in revenue with guests.
        case compared
    }

    package let periods: PeriodPair
    /// Nil if neither period has such orders.
    package private(set) var statement: Statement?
    /// The guests' revenue in the later period, and that period's revenue with it, in minor units.
    package private(set) var revenue: Int128?
    package private(set) var total: Int128?
    /// The guests' revenue in the earlier period, and the change in revenue with guests.
    package private(set) var earlierRevenue: Int128?
    package private(set) var growth: Double?

    /// Returns nil for a report on customers who are selected by their behaviour, which a guest does not have.
    package init?(_ sales: GuestSales, _ periods: PeriodPair, _ daily: DailyAggregates) {
        let aggregates = daily.aggregates
        guard !aggregates.selectsOnBehaviour else { return nil }
        let zone = aggregates.rules.zone
        func sum(_ days: DayRange) -> Int128 {
            let times = zone.start(of: days.lowerBound)..<zone.start(of: days.upperBound + 1)
            return sales.reduce(0) { $0 + (times.contains($1.key) ? Int128($1.value.amount) : 0) }
        }
        // A live source may have guests too, and so may the files that were imported before these.
        let hasOnlyFiles = aggregates.days.hasArchive || aggregates.ordersKnownUntil != nil
        let firstDay = sales.keys.min().map(zone.day) ?? .max
        func isComplete(_ days: DayRange) -> Bool {
            daily.isSimulated || hasOnlyFiles && firstDay <= max(days.lowerBound, aggregates.days.opening)
        }
        let (now, before) = (sum(periods.days), sum(periods.earlier))
        self.periods = periods
        guard aggregates.filter == nil else {
            statement = now > 0 || before > 0 ? .unfiltered : isComplete(periods.days) ? nil : .unknown
            return
        }
        guard isComplete(periods.days) else {
            (statement, revenue) = now > 0 ? (.atLeast, now) : (.unknown, nil)
            return
        }
        (revenue, total) = (now, daily.revenue(periods.days).map { $0 + now })
        if let total, isComplete(periods.earlier), let earlier = daily.revenue(periods.earlier) {
            (earlierRevenue, growth) = (before, periods.growth(total, from: earlier + before))
        }
        statement = growth != nil && (now != 0 || before != 0) ? .compared : now > 0 ? .amount : nil
    }

    /// Whether guests are known to have ordered.
    package var isPresent: Bool { statement != nil && statement != .unknown }

    func write(digits: Int, to json: JSONWriter) {
        json.string("statement", statement?.rawValue)
        json.decimal("revenue", revenue, digits: digits)
        json.decimal("revenue_before", earlierRevenue, digits: digits)
        json.decimal("total", total, digits: digits)
        json.ratio("growth", growth)
        json.bool("per_day", periods.differsInLength)
    }
}
