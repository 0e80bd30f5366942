// The order aggregates of each day, from which the totals of any reporting period are summed. One scan of the customers
// therefore serves all periods.
import Model

struct OrderDays: Sendable {
    /// `net` is the amount after refunds in minor units. A fully refunded order is not counted.
    typealias Order = (day: Int64, net: Int64, isCounted: Bool)

    struct Totals: Sendable, Equatable {
        /// The revenue after refunds, in minor units.
        var revenue: Int128 = 0
        var orders = 0

        mutating func add(_ other: Totals) {
            revenue += other.revenue
            orders += other.orders
        }
    }

    /// The numbers of customers with at least one order, and with at least two.
    struct Buyers: Sendable, Equatable {
        var all: Int64 = 0
        var repeating: Int64 = 0

        mutating func add(_ other: Buyers) {
            all += other.all
            repeating += other.repeating
        }
    }

    /// Reports reach back twenty years at most, so that an order with a mistyped year costs no memory.
    static let maxDays = 7_305
    /// Without an archive of all orders, reports reach back 37 months. The daemon's state keeps imported orders for 400
    /// days after the import, however old they are.
    private static let stateDays = 37 * 31
    /// The number of monthly cohorts before the current month whose later orders are counted, and the days they span.
    static let cohorts = 25
    private static let cohortDays = (cohorts + 1) * 31

    /// The last day that is covered.
    let today: Int64
    /// Whether an archive still has the individual orders that the state has rolled up into totals. That is the case
    /// when the data comes from files.
    let hasArchive: Bool
    /// The day of the shop's first order, or tomorrow if it has none. Earlier days are unknown, because there may have
    /// been orders that rfmd never received. `finish` sets it, except for a selection of customers.
    var opening: Int64
    /// A period that a report shows although it begins before `opening`. It counts the orders that are known.
    var openingPeriod: DayRange?
    /// The day of the newest order that is known only as part of a total.
    private var newestRolledUp = Int64.min

    /// The arrays below hold one or more runs of `dayCount` elements, each from the day `start` to today.
    private let start: Int64
    private let dayCount: Int
    /// The number of each day's month.
    private let months: [Int64]
    private var totals: [Totals]
    /// The revenue from customers whose first order was in the same month.
    private var newRevenue: [Int128]
    /// One run for each rung (segment) of each ladder (segmentation).
    private var rungTotals: [Totals]
    /// One run for each of `Period.lengths`. An element is the difference between the buyers of the period that ends on
    /// its day and those of the period that ends a day earlier.
    private var rollingBuyers: [Buyers]
    /// One run for each calendar unit. An element counts the customers who placed their first, and their second, order
    /// of the calendar period on its day.
    private var calendarBuyers: [Buyers]

    /// The number of customers who placed their very first order on each day, from today backwards.
    private var firstOrders = [Int](repeating: 0, count: OrderDays.maxDays)
    /// For each cohort from the current one backwards, and each day from today backwards, the number of its customers
    /// who placed their first order of a later month on that day.
    private var returns = [Int](repeating: 0, count: (OrderDays.cohorts + 1) * OrderDays.cohortDays)

    /// `rungs` is the number of rungs on all ladders together.
    init(today: Int64, retentionDays: Int, hasArchive: Bool, rungs: Int) {
        (self.today, self.hasArchive, opening) = (today, hasArchive, today + 1)
        dayCount = hasArchive ? OrderDays.maxDays : min(max(retentionDays, OrderDays.stateDays), OrderDays.maxDays)
        start = today - Int64(dayCount) + 1
        months = (start...today).map(CalendarUnit.month.number)
        totals = Array(repeating: Totals(), count: dayCount)
        newRevenue = Array(repeating: 0, count: dayCount)
        rungTotals = Array(repeating: Totals(), count: rungs * dayCount)
        rollingBuyers = Array(repeating: Buyers(), count: Period.lengths.count * dayCount)
        calendarBuyers = Array(repeating: Buyers(), count: CalendarUnit.allCases.count * dayCount)
    }

    // MARK: Counting

    /// Adds one customer, who is on the given rungs. `orders` must be sorted by day. `rolledUp` spans the customer's
    /// orders that are known only as totals.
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

    /// An order counts in the periods that end on its day or on one of the next `length - 1` days. This adds the
    /// customer to those in which their earlier orders have not already made them a buyer, or a repeat buyer.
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
        // This runs for every order. Inlined, it divides by constants, which is much faster.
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
        for index in newRevenue.indices { newRevenue[index] += other.newRevenue[index] }
        for index in rungTotals.indices { rungTotals[index].add(other.rungTotals[index]) }
        for index in rollingBuyers.indices { rollingBuyers[index].add(other.rollingBuyers[index]) }
        for index in calendarBuyers.indices { calendarBuyers[index].add(other.calendarBuyers[index]) }
        for index in firstOrders.indices { firstOrders[index] += other.firstOrders[index] }
        for index in returns.indices { returns[index] += other.returns[index] }
    }

    /// Finds the shop's first order, after all customers have been added. It skips stray orders, such as those with a
    /// mistyped year: a single order, or up to 1 % of all, after which none follows for more than a year.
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
    }

    // MARK: Reading

    /// The first day whose orders are all known one by one. It is tomorrow if there is no such day.
    var first: Int64 { min(max(start, opening, newestRolledUp + 1), today + 1) }

    /// Returns true if all orders of these days are known one by one.
    func covers(_ days: DayRange) -> Bool {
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

    /// Returns the totals of the shop, or of the customers who are on a rung today.
    func totals(_ days: DayRange, rung: Int? = nil) -> Totals? {
        guard covers(days) else { return nil }
        return (rung == nil ? totals : rungTotals)[indices(days, run: rung ?? 0)].reduce(into: Totals()) { $0.add($1) }
    }

    /// Returns the revenue from customers in the month of their first order.
    func newRevenue(_ days: DayRange) -> Int128? { covers(days) ? newRevenue[indices(days)].reduce(0, +) : nil }

    /// Returns the buyers of days that have one of `Period.lengths`, or that lie in one calendar period.
    func buyers(_ days: DayRange, _ kind: Period.Kind) -> Buyers? {
        guard covers(days) else { return nil }
        let elements: ArraySlice<Buyers>
        switch kind {
        case .days:
            guard let run = Period.lengths.firstIndex(of: days.length) else { return nil }
            elements = rollingBuyers[indices(start...days.upperBound, run: run)]
        case .calendar(let unit):
            // Each customer is counted on their first day in the period, which must not precede `days`.
            let periodStart = max(start, unit.days(of: unit.number(of: days.lowerBound)).lowerBound)
            guard totals[indices(periodStart...days.lowerBound)].dropLast().allSatisfy({ $0.orders == 0 })
            else { return nil }
            elements = calendarBuyers[indices(days, run: run(of: unit))]
        }
        return elements.reduce(into: Buyers()) { $0.add($1) }
    }

    /// Returns the number of customers whose first order was on one of these days, which must not lie after today.
    func newCustomers(_ days: DayRange) -> Int {
        days.reduce(0) { $0 + (today - $1 < OrderDays.maxDays ? firstOrders[Int(today - $1)] : 0) }
    }

    /// Returns how many customers of a cohort ordered in `days`, which start with the first day of a later month.
    /// `cohort` is the number of the month of their first order.
    func returningCustomers(of cohort: Int64, in days: DayRange) -> Int? {
        let cohortAge = Int(months[dayCount - 1] - cohort)
        guard covers(days), cohortAge <= OrderDays.cohorts else { return nil }
        return days.reduce(0) { $0 + returns[cohortAge * OrderDays.cohortDays + Int(today - $1)] }
    }
}
