// The aggregates from one scan of all customers, which all views of the dashboard share. They include totals for each
// rung (segment) of each ladder (segmentation), daily order totals, and a histogram of recency and spend.
import Model
import Rules

struct CustomerAggregates: Sendable {
    /// The lengths of the reporting periods, in days.
    static let periods = [7, 30, 90]

    /// The aggregates of the customers on one rung.
    struct Rung: Sendable {
        var customers = 0
        /// Their spend in each period, in minor units.
        var spend = [Int128](repeating: 0, count: CustomerAggregates.periods.count)
        /// Their spend in the last 365 days, in minor units.
        var yearlySpend: Int128 = 0
        /// The number of their counted orders in the last 90 days.
        var orders = 0
        /// The number of customers who have ordered, and the sum of their days since the last order.
        var buyers = 0
        var recencySum: Int64 = 0

        mutating func add(_ other: Rung) {
            customers += other.customers
            for index in spend.indices { spend[index] += other.spend[index] }
            yearlySpend += other.yearlySpend
            orders += other.orders
            buyers += other.buyers
            recencySum += other.recencySum
        }
    }

    var metadata = QueryMetadata(shardCount: 0)
    let rules: Ruleset
    /// The day of the scan, in the time zone of the rules.
    let today: Int64
    var ladders: [[Rung]]
    /// The number of open warnings of each kind.
    var warnings: [Int]
    var customers = 0
    var ordered = 0
    var orderedAgain = 0
    /// The number of customers who are one order short of the top rung.
    var oneOrderShort = 0
    /// The number of customers whose yearly spend lacks orders, because a size limit rolled them up (replaced them with
    /// totals) early.
    var customersWithIncompleteYear = 0
    var followUp = FollowUpSum()
    var days: OrderDays
    var grid: ValueGrid
    /// The last batch of each shard that the aggregates include.
    var batches: [Int32: UInt64] = [:]
    /// The lag of the shard that is furthest behind the daemon, in milliseconds.
    var lag: Int64 = 0
    /// No events were emitted for changes before this time, in milliseconds.
    var emitFrom: Int64 = .min
    /// When the scan started, in milliseconds on the monotonic clock, and how long it took.
    var startedAt: Int64 = 0
    var duration: Int64 = 0
    /// When the scan started, in milliseconds on the wall clock.
    var wallClockStart: Int64 = 0

    /// The currency of all amounts.
    let currency: String

    init(_ rules: Ruleset, currency: String, today: Int64) {
        (self.rules, self.currency, self.today) = (rules, currency, today)
        ladders = rules.ladders.map { ladder in ladder.source.rungs.map { _ in Rung() } }
        warnings = rules.warnings.map { _ in 0 }
        days = OrderDays(today: today, count: rules.retentionDays)
        grid = ValueGrid(rungs: rules.ladders.first?.source.rungs.count ?? 0)
    }

    /// Adds the aggregates of another shard, which must have been computed with the same rules.
    mutating func add(_ other: CustomerAggregates) {
        for ladder in ladders.indices {
            for rung in ladders[ladder].indices { ladders[ladder][rung].add(other.ladders[ladder][rung]) }
        }
        for warning in warnings.indices { warnings[warning] += other.warnings[warning] }
        customers += other.customers
        ordered += other.ordered
        orderedAgain += other.orderedAgain
        oneOrderShort += other.oneOrderShort
        customersWithIncompleteYear += other.customersWithIncompleteYear
        followUp.add(other.followUp)
        days.add(other.days)
        grid.add(other.grid)
        batches.merge(other.batches) { $1 }
        lag = max(lag, other.lag)
        emitFrom = max(emitFrom, other.emitFrom)
    }

    /// Returns the number of customers on each rung of a ladder, by rung name.
    func counts(_ ladder: Int) -> [String: Int64] {
        let rungs = rules.ladders[ladder].source.rungs
        return Dictionary(uniqueKeysWithValues: zip(rungs, ladders[ladder]).map { ($0.name, Int64($1.customers)) })
    }
}

/// Daily order aggregates, for as many days as orders are retained.
struct OrderDays: Sendable {
    /// The last day that is covered.
    let today: Int64
    private var orders: [Int64]
    /// Revenue net of refunds, in minor units.
    private var revenue: [Int64]
    /// The day of the oldest order that was added, and the day of the newest order that was rolled up.
    private var oldestOrder = Int64.max
    private var newestRolledUp = Int64.min
    /// For each period length, the number of customers with at least one order, and with at least two, in the period
    /// that ends on each day. Both are difference arrays: a day's count is the sum of the elements up to that day.
    private var buyers: [[Int64]]
    private var repeaters: [[Int64]]

    init(today: Int64, count: Int) {
        self.today = today
        orders = Array(repeating: 0, count: count)
        revenue = orders
        buyers = CustomerAggregates.periods.map { _ in Array(repeating: 0, count: count + 1) }
        repeaters = buyers
    }

    /// The day of the first element of each array.
    private var start: Int64 { today - Int64(orders.count) + 1 }

    /// The first day whose orders are all known. Before the shop's oldest order, there may have been orders that rfmd
    /// never received. The last 90 days are always retained.
    var first: Int64 {
        max(start, min(max(oldestOrder, newestRolledUp + 1), today - Int64(Limits.minLongestWindowDays) + 1))
    }

    /// The revenue of each day from `first` on, in minor units.
    var revenueByDay: [Int64: Int64] {
        Dictionary(uniqueKeysWithValues: (first...today).map { ($0, revenue[Int($0 - start)]) })
    }

    /// Notes that an order of this day is no longer known individually.
    mutating func addRolledUp(day: Int64) {
        (oldestOrder, newestRolledUp) = (min(oldestOrder, day), max(newestRolledUp, day))
    }

    mutating func add(_ other: OrderDays) {
        (oldestOrder, newestRolledUp) = (min(oldestOrder, other.oldestOrder), max(newestRolledUp, other.newestRolledUp))
        for day in orders.indices {
            orders[day] += other.orders[day]
            revenue[day] &+= other.revenue[day]
        }
        for period in buyers.indices {
            for day in buyers[period].indices {
                buyers[period][day] += other.buyers[period][day]
                repeaters[period][day] += other.repeaters[period][day]
            }
        }
    }

    mutating func add(_ net: Int64, day: Int64, isCounted: Bool) {
        oldestOrder = min(oldestOrder, day)
        let index = Int(min(day, today) - start)
        guard index >= 0 else { return }
        revenue[index] &+= net
        if isCounted { orders[index] += 1 }
    }

    /// Adds one customer, given the sorted days of their counted orders.
    mutating func addBuyer(_ days: [Int64]) {
        let dayCount = orders.count
        func index(_ day: Int64) -> Int { Int(min(max(day - start, 0), Int64(dayCount))) }
        for (period, length) in CustomerAggregates.periods.enumerated() {
            // An order counts in the periods that end on the day of the order or on one of the next `length - 1` days.
            var (buyerUntil, repeaterUntil) = (Int64.min, Int64.min)
            for (orderIndex, day) in days.enumerated() {
                let end = day + Int64(length)
                buyers[period][index(max(day, buyerUntil))] += 1
                buyers[period][index(end)] -= 1
                buyerUntil = end
                guard orderIndex > 0, days[orderIndex - 1] + Int64(length) > day else { continue }
                let pairEnd = days[orderIndex - 1] + Int64(length)
                repeaters[period][index(max(day, repeaterUntil))] += 1
                repeaters[period][index(pairEnd)] -= 1
                repeaterUntil = pairEnd
            }
        }
    }

    /// Returns the buyers and repeat buyers of the period that ends on each day, starting with the first day whose
    /// period is fully covered. `period` is an index into `CustomerAggregates.periods`.
    func buyerCounts(_ period: Int) -> [(day: Int64, buyers: Int64, repeaters: Int64)] {
        var (buyerCount, repeaterCount) = (Int64(0), Int64(0))
        var result: [(day: Int64, buyers: Int64, repeaters: Int64)] = []
        for index in orders.indices {
            buyerCount += buyers[period][index]
            repeaterCount += repeaters[period][index]
            let day = start + Int64(index)
            if day - Int64(CustomerAggregates.periods[period]) + 1 >= first {
                result.append((day, buyerCount, repeaterCount))
            }
        }
        return result
    }
}

/// A histogram of the customers who have ordered, by days since the last order and by total spend.
struct ValueGrid: Sendable {
    /// The first and last day of each recency band. The last band is open-ended.
    static let recency: [(first: Int64, last: Int64?)] = [(0, 7), (8, 30), (31, 60), (61, 90), (91, nil)]

    /// A bucket holds the amounts of one order of magnitude that share their first two digits.
    private static let bucketsPerDigit = 90
    private static let bucketCount = 10 + 18 * bucketsPerDigit

    private let rungs: Int
    /// Indexed by band and bucket. `customersByRung` is also indexed by the rung on the first ladder.
    private var customers: [Int32]
    private var value: [Int128]
    private var customersByRung: [Int32]

    init(rungs: Int) {
        self.rungs = rungs
        customers = Array(repeating: 0, count: ValueGrid.recency.count * ValueGrid.bucketCount)
        value = Array(repeating: 0, count: customers.count)
        customersByRung = Array(repeating: 0, count: customers.count * rungs)
    }

    mutating func add(_ other: ValueGrid) {
        for index in customers.indices where other.customers[index] != 0 {
            customers[index] += other.customers[index]
            value[index] += other.value[index]
            for rung in 0..<rungs {
                customersByRung[index * rungs + rung] += other.customersByRung[index * rungs + rung]
            }
        }
    }

    static func bucket(_ spend: Int64) -> Int {
        if spend < 10 { return Int(max(0, spend)) }
        var (rest, digits) = (spend, 0)
        while rest >= 100 {
            rest /= 10
            digits += 1
        }
        return 10 + digits * bucketsPerDigit + Int(rest - 10)
    }

    /// Returns the smallest amount in a bucket, in minor units.
    static func minimum(_ bucket: Int) -> Int64 {
        if bucket < 10 { return Int64(bucket) }
        let (digits, rest) = (bucket - 10).quotientAndRemainder(dividingBy: bucketsPerDigit)
        return (0..<digits).reduce(Int64(rest + 10)) { amount, _ in amount * 10 }
    }

    /// Adds one customer. `rung` is nil if the rules do not have the customer's rung.
    mutating func add(recency: Int64, spend: Int64, rung: Int?) {
        let band = ValueGrid.recency.lastIndex { recency >= $0.first } ?? 0
        let index = band * ValueGrid.bucketCount + ValueGrid.bucket(spend)
        customers[index] += 1
        value[index] += Int128(spend)
        if let rung { customersByRung[index * rungs + rung] += 1 }
    }

    struct Cell: Sendable, Equatable {
        var customers = 0
        var value: Int128 = 0
        /// The most common rung among the cell's customers.
        var rung: Int?
    }

    /// The first bucket of each column, starting with 0. The columns are quintiles of the customers, as closely as the
    /// buckets allow.
    private var columnStarts: [Int] {
        let bands = ValueGrid.recency.indices
        let counts = (0..<ValueGrid.bucketCount).map { bucket in
            bands.reduce(0) { $0 + Int(customers[$1 * ValueGrid.bucketCount + bucket]) }
        }
        let total = counts.reduce(0, +)
        var (columnStarts, below) = ([0], 0)
        for (bucket, count) in counts.enumerated() {
            if columnStarts.count < 5, below * 5 >= total * columnStarts.count, below > 0, count > 0 {
                columnStarts.append(bucket)
            }
            below += count
        }
        return columnStarts
    }

    /// The minimum spend of each column in minor units, and the cells by band and column.
    var columns: (minimum: [Int64], cells: [[Cell]]) {
        let columnStarts = columnStarts
        let ends = columnStarts.dropFirst() + [ValueGrid.bucketCount]
        let cells = ValueGrid.recency.indices.map { band in
            zip(columnStarts, ends).map { first, end in
                var cell = Cell()
                var counts = [Int](repeating: 0, count: rungs)
                for index in (band * ValueGrid.bucketCount + first)..<(band * ValueGrid.bucketCount + end)
                where customers[index] > 0 {
                    cell.customers += Int(customers[index])
                    cell.value += value[index]
                    for rung in 0..<rungs { counts[rung] += Int(customersByRung[index * rungs + rung]) }
                }
                if let highest = counts.max(), highest > 0 { cell.rung = counts.firstIndex(of: highest) }
                return cell
            }
        }
        return (columnStarts.map(ValueGrid.minimum), cells)
    }
}
