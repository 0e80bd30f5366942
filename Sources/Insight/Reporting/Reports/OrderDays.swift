// Per-day order aggregates. The totals for any reporting period are summed from them, so one customer scan serves all
// periods.
import Engine

package struct OrderDays: Sendable {
    /// `net` is the amount after refunds in minor units. A fully refunded order is not counted.
    typealias Order = (day: Int64, net: Int64, isCounted: Bool)

    package struct Totals: Sendable, Equatable {
        /// The revenue after refunds, in minor units.
        package var revenue: Int128 = 0
        package var orders = 0

        /// The revenue per order, rounded to minor units.
        package var averageOrder: Int128? { orders == 0 ? nil : (revenue + Int128(orders / 2)) / Int128(orders) }

        mutating func add(_ other: Totals) {
            revenue += other.revenue
            orders += other.orders
        }
    }

    /// Customer counts: `all` have at least one order, and `repeating` have at least two.
    package struct Buyers: Sendable, Equatable {
        package var all: Int64 = 0
        var repeating: Int64 = 0

        mutating func add(_ other: Buyers) {
            all += other.all
            repeating += other.repeating
        }
    }

    /// Reports go back at most twenty years, so that an order with a mistyped year costs no memory.
    static let maxDays = 7_305
    /// Without an archive of all orders, reports go back 37 months. The daemon's state keeps imported orders for 400
    /// days after the import, however old they are.
    private static let daysWithoutArchive = 37 * 31
    private static let maxOrdinaryRefunds = 0.05
    /// The number of days after a period's end in which its refunds are taken to arrive.
    private static let refundDays: Int64 = 60
    /// The number of monthly cohorts to track, not counting the current month.
    static let cohorts = 25
    /// An upper bound on the number of days that the tracked cohorts span, including the current month.
    private static let cohortDays = (cohorts + 1) * 31

    /// The last day that is covered.
    let today: Int64
    /// Whether an archive still has the individual orders that the state has rolled up into totals. That is the case
    /// when the data comes from files.
    package let hasArchive: Bool
    /// The day of the shop's first order, or tomorrow if it has none. Earlier days are unknown, because there may have
    /// been orders that rfmd never received. `finish` sets it, but a filtered scan uses the whole shop's value instead.
    package var opening: Int64
    /// A period that a report shows even though it begins before `opening`. Its values include only the known orders.
    var openingPeriod: DayRange?
    /// The buyers of the dates that a report has chosen.
    var rangeBuyers: RangeBuyers?
    /// The day of the newest order that has been rolled up into a total.
    private var newestRolledUp = Int64.min
    /// The same for an order that is only in the archive, which lacks its refunds.
    var newestArchived = Int64.min
    /// Whether refunds took over `maxOrdinaryRefunds` of the last year's sales. A filtered scan gets the shop's value.
    package var hasManyRefunds = false

    /// The arrays below hold one or more runs, stored back to back. A run has `dayCount` elements, one for each day
    /// from `start` to today.
    private let start: Int64
    private let dayCount: Int
    /// The month number of each day.
    private let months: [Int64]
    private var totals: [Totals]
    /// What has been refunded of each day's orders, in minor units.
    private var refunds: [Int128]
    /// The revenue from customers whose first order was in the same month.
    private var newRevenue: [Int128]
    /// One run for each rung (segment) of each ladder (segmentation).
    private var rungTotals: [Totals]
    /// One run for each of `Period.lengths`. Each element is a delta: the buyer count for the period that ends on that
    /// day, minus the count for the period that ends a day earlier.
    private var rollingBuyers: [Buyers]
    /// One run for each calendar unit. Each element counts the customers whose first order in the calendar period fell
    /// on that day, and those whose second order did.
    private var calendarBuyers: [Buyers]

    /// The number of customers who placed their very first order on each day, from today backwards.
    private var firstOrders = [Int](repeating: 0, count: OrderDays.maxDays)
    /// The number of returning customers, indexed by cohort and then by day, both newest first. A customer is counted
    /// once in each month after their cohort's, on the day of their first order in that month.
    private var returns = [Int](repeating: 0, count: (OrderDays.cohorts + 1) * OrderDays.cohortDays)

    /// `rungs` is the number of rungs across all ladders.
    init(today: Int64, retentionDays: Int, hasArchive: Bool, rungs: Int) {
        (self.today, self.hasArchive, opening) = (today, hasArchive, today + 1)
        dayCount =
            hasArchive ? OrderDays.maxDays : min(max(retentionDays, OrderDays.daysWithoutArchive), OrderDays.maxDays)
        start = today - Int64(dayCount) + 1
        months = (start...today).map(CalendarUnit.month.number)
        totals = Array(repeating: Totals(), count: dayCount)
        refunds = Array(repeating: 0, count: dayCount)
        newRevenue = Array(repeating: 0, count: dayCount)
        rungTotals = Array(repeating: Totals(), count: rungs * dayCount)
        rollingBuyers = Array(repeating: Buyers(), count: Period.lengths.count * dayCount)
        calendarBuyers = Array(repeating: Buyers(), count: CalendarUnit.allCases.count * dayCount)
    }

    // MARK: Counting

    /// Adds one customer, who is on the given rungs. `orders` must be sorted by day. `rolledUp` is the date range of
    /// the customer's rolled-up orders.
    mutating func addCustomer(_ orders: [Order], rolledUp: DayRange?, rungs: [Int]) {
        if let rolledUp { newestRolledUp = max(newestRolledUp, rolledUp.upperBound) }
        let firstDay = min(rolledUp?.lowerBound ?? .max, orders.first(where: \.isCounted)?.day ?? .max)
        guard firstDay <= today else { return }
        if today - firstDay < OrderDays.maxDays { firstOrders[Int(today - firstDay)] += 1 }
        let cohort = firstDay >= start ? months[Int(firstDay - start)] : CalendarUnit.month.number(of: firstDay)
        let cohortAge = Int(months[dayCount - 1] - cohort)
        // The indices of the customer's two latest counted orders so far.
        var (previous, beforePrevious): (Int?, Int?)
        for order in orders where order.day >= start && order.day <= today {
            let index = Int(order.day - start)
            let added = Totals(revenue: Int128(order.net), orders: order.isCounted ? 1 : 0)
            totals[index].add(added)
            for rung in rungs { rungTotals[rung * dayCount + index].add(added) }
            if months[index] == cohort { newRevenue[index] += added.revenue }
            guard order.isCounted else { continue }
            addRollingBuyer(index, previous, beforePrevious)
            addCalendarBuyer(index, previous, beforePrevious)
            if cohortAge <= OrderDays.cohorts, months[index] > max(cohort, previous.map { months[$0] } ?? cohort) {
                returns[cohortAge * OrderDays.cohortDays + Int(today - order.day)] += 1
            }
            (previous, beforePrevious) = (index, previous)
        }
    }

    mutating func add(_ refund: OrderRefund) {
        if refund.day >= start && refund.day <= today { refunds[Int(refund.day - start)] += Int128(refund.amount) }
    }

    /// Counts the customer as a buyer or repeat buyer in each rolling period that contains this order, unless their
    /// earlier orders already did so. An order belongs to the periods that end on its day or in the next `length - 1`
    /// days.
    private mutating func addRollingBuyer(_ index: Int, _ previous: Int?, _ beforePrevious: Int?) {
        for (run, length) in Period.lengths.enumerated() {
            let (offset, end) = (run * dayCount, index + Int(length))
            let buyerFrom = max(index, previous.map { $0 + Int(length) } ?? index)
            if buyerFrom < dayCount { rollingBuyers[offset + buyerFrom].all += 1 }
            if end < dayCount { rollingBuyers[offset + end].all -= 1 }
            guard buyerFrom > index else { continue }
            let repeaterFrom = max(index, beforePrevious.map { $0 + Int(length) } ?? index)
            if repeaterFrom < dayCount { rollingBuyers[offset + repeaterFrom].repeating += 1 }
            if buyerFrom < dayCount { rollingBuyers[offset + buyerFrom].repeating -= 1 }
        }
    }

    private mutating func addCalendarBuyer(_ index: Int, _ previous: Int?, _ beforePrevious: Int?) {
        let (month, previousMonth) = (months[index], previous.map { months[$0] } ?? .min)
        let monthBeforePrevious = beforePrevious.map { months[$0] } ?? .min
        // This runs for every order. Inlining makes the divisors constant, which is much faster.
        @inline(__always) func add(_ unit: CalendarUnit) {
            let firstMonth = month - month % unit.months
            if previousMonth < firstMonth {
                calendarBuyers[run(of: unit) * dayCount + index].all += 1
            } else if monthBeforePrevious < firstMonth {
                calendarBuyers[run(of: unit) * dayCount + index].repeating += 1
            }
        }
        add(.month)
        add(.quarter)
        add(.year)
    }

    private func run(of unit: CalendarUnit) -> Int {
        switch unit {
        case .month: 0
        case .quarter: 1
        case .year: 2
        }
    }

    /// Adds the aggregates of another shard, which must have been created with the same arguments.
    mutating func add(_ other: OrderDays) {
        newestRolledUp = max(newestRolledUp, other.newestRolledUp)
        for index in totals.indices { totals[index].add(other.totals[index]) }
        newestArchived = max(newestArchived, other.newestArchived)
        for index in refunds.indices { refunds[index] += other.refunds[index] }
        for index in newRevenue.indices { newRevenue[index] += other.newRevenue[index] }
        for index in rungTotals.indices { rungTotals[index].add(other.rungTotals[index]) }
        for index in rollingBuyers.indices { rollingBuyers[index].add(other.rollingBuyers[index]) }
        for index in calendarBuyers.indices { calendarBuyers[index].add(other.calendarBuyers[index]) }
        for index in firstOrders.indices { firstOrders[index] += other.firstOrders[index] }
        for index in returns.indices { returns[index] += other.returns[index] }
    }

    /// Finds the shop's first order, after all customers have been added. It skips stray orders, such as those with a
    /// mistyped year. The oldest orders are ignored if a gap of more than a year follows them, up to a limit of one
    /// order or 1% of all orders, whichever is more.
    mutating func finish() {
        let orders = firstOrders.indices.map {
            max(firstOrders[$0], $0 < dayCount ? totals[dayCount - 1 - $0].orders : 0)
        }
        let maxStrays = max(1, orders.reduce(0, +) / 100)
        var (earlierOrders, previousAge) = (0, Int.max)
        for age in orders.indices.reversed() where orders[age] > 0 && earlierOrders <= maxStrays {
            if previousAge - age > 365 { opening = today - Int64(age) }
            earlierOrders += orders[age]
            previousAge = age
        }
        let year = min(max(first, newestArchived + 1, today - 364), today)...today
        if let refunded = refunds(year), let sold = sales(year) {
            hasManyRefunds = Double(refunded) > OrderDays.maxOrdinaryRefunds * Double(sold)
        }
    }

    // MARK: Reading

    /// The first day from which every individual order is known, or tomorrow if there is no such day.
    var first: Int64 { min(max(start, opening, newestRolledUp + 1), today + 1) }

    /// Returns true if every individual order in `days` is known.
    package func covers(_ days: DayRange) -> Bool {
        if days == openingPeriod { return days.lowerBound >= max(start, newestRolledUp + 1) }
        return days.lowerBound >= first && days.upperBound <= today
    }

    private func indices(_ days: DayRange, run: Int = 0) -> ClosedRange<Int> {
        run * dayCount + Int(days.lowerBound - start)...run * dayCount + Int(days.upperBound - start)
    }

    /// The revenue of each day from `first` on, in minor units.
    var revenueByDay: [Int64: Int64] {
        Dictionary(
            uniqueKeysWithValues: (first..<today + 1).map { ($0, Int64(clamping: totals[Int($0 - start)].revenue)) })
    }

    /// Returns the totals for the whole shop, or for the customers who are currently on `rung`.
    package func totals(_ days: DayRange, rung: Int? = nil) -> Totals? {
        guard covers(days) else { return nil }
        return (rung == nil ? totals : rungTotals)[indices(days, run: rung ?? 0)].reduce(into: Totals()) { $0.add($1) }
    }

    /// Returns what has been refunded of the orders of `days`, or nil unless all those orders are retained.
    package func refunds(_ days: DayRange) -> Int128? {
        covers(days) && days.lowerBound > newestArchived ? refunds[indices(days)].reduce(0, +) : nil
    }

    /// Returns the value of the orders before refunds.
    package func sales(_ days: DayRange) -> Int128? {
        refunds(days).flatMap { refunded in totals(days).map { $0.revenue + refunded } }
    }

    /// Returns whether so many refunds of these days may be still to come that only their sales can be compared.
    package func awaitsRefunds(_ days: DayRange) -> Bool {
        hasManyRefunds && today - days.upperBound < OrderDays.refundDays
    }

    /// Returns the revenue from customers in the month of their first order.
    package func newRevenue(_ days: DayRange) -> Int128? { covers(days) ? newRevenue[indices(days)].reduce(0, +) : nil }

    /// Returns the buyer counts for `days`. The range must have one of `Period.lengths`, lie within one calendar
    /// period, or be counted in `rangeBuyers`.
    package func buyers(_ days: DayRange, _ kind: Period.Kind) -> Buyers? {
        guard covers(days) else { return nil }
        let elements: ArraySlice<Buyers>
        switch kind {
        case .range: return rangeBuyers?.counts[days]
        case .days:
            guard let run = Period.lengths.firstIndex(of: days.length) else { return nil }
            elements = rollingBuyers[indices(start...days.upperBound, run: run)]
        case .calendar(let unit):
            // Customers are counted on the day of their first order in the calendar period, so the period must have no
            // orders before `days`.
            let periodStart = max(start, unit.days(of: unit.number(of: days.lowerBound)).lowerBound)
            guard totals[indices(periodStart...days.lowerBound)].dropLast().allSatisfy({ $0.orders == 0 })
            else { return nil }
            elements = calendarBuyers[indices(days, run: run(of: unit))]
        }
        return elements.reduce(into: Buyers()) { $0.add($1) }
    }

    /// Returns the number of customers whose first order falls within `days`. The range must not extend past today.
    package func newCustomers(_ days: DayRange) -> Int {
        days.reduce(0) { $0 + (today - $1 < OrderDays.maxDays ? firstOrders[Int(today - $1)] : 0) }
    }

    /// Returns how many customers in a cohort ordered in `days`. `cohort` is the month number of their first order, and
    /// `days` must start on the first day of a later month.
    package func returningCustomers(of cohort: Int64, in days: DayRange) -> Int? {
        let cohortAge = Int(months[dayCount - 1] - cohort)
        guard covers(days), cohortAge <= OrderDays.cohorts else { return nil }
        return days.reduce(0) { $0 + returns[cohortAge * OrderDays.cohortDays + Int(today - $1)] }
    }
}
