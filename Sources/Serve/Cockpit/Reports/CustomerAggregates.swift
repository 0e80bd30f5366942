// The aggregates from one scan of all customers, which all views share.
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
        /// The number of their counted orders in the last 90 days.
        var orders = 0
        /// The number of customers who have ordered, and the sum of their days since the last order.
        var buyers = 0
        var recency: Int64 = 0

        mutating func add(_ other: Rung) {
            customers += other.customers
            for place in spend.indices { spend[place] += other.spend[place] }
            orders += other.orders
            buyers += other.buyers
            recency += other.recency
        }
    }

    var standpoint = Standpoint(all: 0)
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
    var almostBest = 0
    var followUp = FollowUpSum()
    var days: OrderDays
    var grid: ValueGrid
    /// The last batch of each shard that the aggregates include.
    var batches: [Int32: UInt64] = [:]
    /// The lag of the shard that is furthest behind the daemon, in milliseconds.
    var behind: Int64 = 0
    /// No events were emitted for changes before this time, in milliseconds.
    var toldFrom: Int64 = .min
    /// When the scan started, in milliseconds on the monotonic clock, and how long it took.
    var takenAt: Int64 = 0
    var milliseconds: Int64 = 0
    /// When the scan started, in milliseconds on the wall clock.
    var countedAt: Int64 = 0

    /// The currency of all amounts.
    let currency: String

    init(_ rules: Ruleset, currency: String, today: Int64) {
        (self.rules, self.currency, self.today) = (rules, currency, today)
        ladders = rules.ladders.map { ladder in ladder.source.rungs.map { _ in Rung() } }
        warnings = rules.warnings.map { _ in 0 }
        days = OrderDays(today: today, count: rules.longestWindow)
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
        almostBest += other.almostBest
        followUp.add(other.followUp)
        days.add(other.days)
        grid.add(other.grid)
        batches.merge(other.batches) { $1 }
        behind = max(behind, other.behind)
        toldFrom = max(toldFrom, other.toldFrom)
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
    var orders: [Int64]
    /// Revenue net of refunds, in minor units.
    var revenue: [Int64]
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

    var first: Int64 { today - Int64(orders.count) + 1 }

    mutating func add(_ other: OrderDays) {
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
        let place = Int(min(day, today) - first)
        guard place >= 0 else { return }
        revenue[place] &+= net
        if isCounted { orders[place] += 1 }
    }

    /// Adds one customer, given the sorted days of their counted orders.
    mutating func addBuyer(_ days: [Int64]) {
        let end = orders.count
        func place(_ day: Int64) -> Int { Int(min(max(day - first, 0), Int64(end))) }
        for (period, length) in CustomerAggregates.periods.enumerated() {
            // An order belongs to every period that ends within `length` days, starting with the day of the order.
            var (isBuyer, isRepeater) = (Int64.min, Int64.min)
            for (number, day) in days.enumerated() {
                let over = day + Int64(length)
                buyers[period][place(max(day, isBuyer))] += 1
                buyers[period][place(over)] -= 1
                isBuyer = over
                guard number > 0, days[number - 1] + Int64(length) > day else { continue }
                let bothOver = days[number - 1] + Int64(length)
                repeaters[period][place(max(day, isRepeater))] += 1
                repeaters[period][place(bothOver)] -= 1
                isRepeater = bothOver
            }
        }
    }

    /// Returns the buyers and repeat buyers of the period that ends on each day, starting with the first day whose
    /// period is fully covered. `period` is an index into `CustomerAggregates.periods`.
    func repeats(_ period: Int) -> [(day: Int64, buyers: Int64, repeaters: Int64)] {
        var (buying, repeating) = (Int64(0), Int64(0))
        var found: [(day: Int64, buyers: Int64, repeaters: Int64)] = []
        for place in orders.indices {
            buying += buyers[period][place]
            repeating += repeaters[period][place]
            if place >= CustomerAggregates.periods[period] - 1 {
                found.append((first + Int64(place), buying, repeating))
            }
        }
        return found
    }
}

/// A histogram of the customers who have ordered, by days since the last order and by total spend.
struct ValueGrid: Sendable {
    /// The first and last day of each recency band. The last band is open-ended.
    static let recency: [(first: Int64, last: Int64?)] = [(0, 7), (8, 30), (31, 60), (61, 90), (91, nil)]

    /// A bucket holds the amounts of one order of magnitude that share their first two digits.
    private static let stepsPerDigit = 90
    private static let steps = 10 + 18 * stepsPerDigit

    private let rungs: Int
    /// Indexed by band and bucket. `customersByRung` is also indexed by the rung on the first ladder.
    private var customers: [Int32]
    private var value: [Int128]
    private var onRungs: [Int32]

    init(rungs: Int) {
        self.rungs = rungs
        customers = Array(repeating: 0, count: ValueGrid.recency.count * ValueGrid.steps)
        value = Array(repeating: 0, count: customers.count)
        onRungs = Array(repeating: 0, count: customers.count * rungs)
    }

    mutating func add(_ other: ValueGrid) {
        for place in customers.indices where other.customers[place] != 0 {
            customers[place] += other.customers[place]
            value[place] += other.value[place]
            for rung in 0..<rungs { onRungs[place * rungs + rung] += other.onRungs[place * rungs + rung] }
        }
    }

    static func step(_ spend: Int64) -> Int {
        if spend < 10 { return Int(max(0, spend)) }
        var (rest, digits) = (spend, 0)
        while rest >= 100 {
            rest /= 10
            digits += 1
        }
        return 10 + digits * stepsPerDigit + Int(rest - 10)
    }

    /// Returns the smallest amount in a bucket, in minor units.
    static func least(_ step: Int) -> Int64 {
        if step < 10 { return Int64(step) }
        let (digits, rest) = (step - 10).quotientAndRemainder(dividingBy: stepsPerDigit)
        return (0..<digits).reduce(Int64(rest + 10)) { amount, _ in amount * 10 }
    }

    /// Adds one customer. `rung` is nil if the rules do not have the customer's rung.
    mutating func add(recency: Int64, spend: Int64, rung: Int?) {
        let band = ValueGrid.recency.lastIndex { recency >= $0.first } ?? 0
        let place = band * ValueGrid.steps + ValueGrid.step(spend)
        customers[place] += 1
        value[place] += Int128(spend)
        if let rung { onRungs[place * rungs + rung] += 1 }
    }

    struct Cell: Sendable, Equatable {
        var customers = 0
        var value: Int128 = 0
        /// The most common rung among the cell's customers.
        var rung: Int?
    }

    /// The first bucket of each column, starting with 0. The columns are quintiles of the customers, as closely as the
    /// buckets allow.
    private var cuts: [Int] {
        let bands = ValueGrid.recency.indices
        let counts = (0..<ValueGrid.steps).map { step in
            bands.reduce(0) { $0 + Int(customers[$1 * ValueGrid.steps + step]) }
        }
        let all = counts.reduce(0, +)
        var (cuts, below) = ([0], 0)
        for (step, count) in counts.enumerated() {
            if cuts.count < 5, below * 5 >= all * cuts.count, below > 0, count > 0 { cuts.append(step) }
            below += count
        }
        return cuts
    }

    /// The minimum spend of each column in minor units, and the cells by band and column.
    var columns: (least: [Int64], cells: [[Cell]]) {
        let cuts = cuts
        let ends = cuts.dropFirst() + [ValueGrid.steps]
        let cells = ValueGrid.recency.indices.map { band in
            zip(cuts, ends).map { first, end in
                var cell = Cell()
                var counts = [Int](repeating: 0, count: rungs)
                for place in (band * ValueGrid.steps + first)..<(band * ValueGrid.steps + end)
                where customers[place] > 0 {
                    cell.customers += Int(customers[place])
                    cell.value += value[place]
                    for rung in 0..<rungs { counts[rung] += Int(onRungs[place * rungs + rung]) }
                }
                if let most = counts.max(), most > 0 { cell.rung = counts.firstIndex(of: most) }
                return cell
            }
        }
        return (cuts.map(ValueGrid.least), cells)
    }
}
