// The counts behind the portraits report, which breaks customers down by their attributes, tags and purchases. They
// cover the selected customers of one shard, or of all shards.
import Engine
import Model
import Rules

struct PortraitCounts: Mergeable {
    /// The number of orders that share some property, and the number of customers who placed them.
    struct Cell: Mergeable {
        private(set) var orders = 0
        private(set) var customers = 0
        /// The number of customers on each rung (segment). Only the report's heat map needs it. The heat map plots the
        /// rungs against one dimension of the orders, such as the category, so only the cells that may be in it use it.
        private(set) var byRung: [Int]
        private var lastCustomer = -1

        init(rungs: Int = 0) { byRung = Array(repeating: 0, count: rungs) }

        /// Counts an order. Each customer's orders must be counted consecutively.
        mutating func count(orderOf customer: Int, rung: Int? = nil) {
            orders += 1
            if customer == lastCustomer { return }
            (customers, lastCustomer) = (customers + 1, customer)
            if let rung { byRung[rung] += 1 }
        }

        mutating func add(_ other: Cell) {
            orders += other.orders
            customers += other.customers
            byRung.add(other.byRung)
        }
    }

    struct Region: Mergeable {
        var (customers, buyers, repeatBuyers, orders) = (0, 0, 0, 0)
        /// The revenue after refunds, in minor units.
        var revenue: Int128 = 0
        /// The number of customers who have a churn risk, and the sum of their risks in millionths.
        var (scored, riskSum) = (0, 0)

        mutating func add(_ other: Region) {
            customers += other.customers
            buyers += other.buyers
            repeatBuyers += other.repeatBuyers
            orders += other.orders
            revenue += other.revenue
            scored += other.scored
            riskSum += other.riskSum
        }
    }

    let layout: PortraitLayout
    private(set) var customers = 0
    private(set) var attributes: [Distribution]
    private(set) var tags: [Int]
    private(set) var rungs: [Int]
    /// Whether `rungs` leaves out a customer without an order.
    var omitsProspects = false
    private(set) var dimensions: [TextTable<Cell>]
    /// One cell for each hour of the week, starting on Monday at 00:00.
    private(set) var hours = [Cell](repeating: Cell(), count: 7 * 24)
    /// The number of orders in each of `hours` that appear to have only a date.
    private(set) var untimedOrders = [Int](repeating: 0, count: 7 * 24)
    private(set) var sales: OrderBreakdown
    /// Whether all orders of the earlier period in `sales` are known.
    let isCompared: Bool
    /// Whether refunds that are still to come would make every value seem to rise.
    let awaitsRefunds: Bool
    /// Whether `sales` covers other days than the window of the other counts.
    let hasChosenPeriod: Bool
    /// Whether orders of the chosen period may have been rolled up, which deletes their dimensions.
    private(set) var lacksDimensions = false
    private(set) var regions = TextTable(emptyRow: Region())
    private(set) var unknownRegion = Region()

    init(_ layout: PortraitLayout, shop: CustomerAggregates, chosen: PeriodPair?) {
        self.layout = layout
        hasChosenPeriod = chosen != nil
        // A comparison needs whole days. Without one, today's orders count too.
        let wholeDays = DayRange(length: layout.days, until: shop.lastWholeDay)
        let earlier = chosen?.earlier ?? wholeDays.earlier(by: layout.days)
        isCompared = shop.days.covers(earlier)
        let window = isCompared ? wholeDays : DayRange(length: layout.days, until: shop.today)
        sales = OrderBreakdown(
            PeriodPair(chosen?.days ?? window, earlier: earlier), region: layout.region, layout.schema)
        awaitsRefunds = shop.days.awaitsRefunds(chosen?.days ?? window)
        let (schema, rungCount) = (layout.schema, layout.ladderSource?.rungs.count ?? 0)
        attributes = schema.attributes.indices.filter { schema.attributes[$0].type != .contact }
            .map { Distribution(schema, field: $0) }
        tags = layout.tags.map { _ in 0 }
        rungs = Array(repeating: 0, count: rungCount)
        dimensions = schema.dimensions.indices.map {
            TextTable(emptyRow: Cell(rungs: layout.dimension ?? $0 == $0 ? rungCount : 0))
        }
    }

    /// The heat map's dimension. Unless the request has chosen one, it is the category or the first that has any value.
    var plottedDimension: Int? {
        let preferred = [layout.schema.dimensions.firstIndex(of: "category")].compactMap(\.self) + dimensions.indices
        return layout.dimension ?? preferred.first { !dimensions[$0].entries.isEmpty } ?? preferred.first
    }

    /// Counts one customer. `risk` is their churn risk in millionths.
    mutating func count(_ ordinal: Int, _ reader: CustomerReader, rung: Int?, risk: Int64?) {
        sales.count(ordinal, reader)
        if hasChosenPeriod, reader.rolledUpDays(of: ordinal)?.overlaps(sales.days) == true { lacksDimensions = true }
        let portrait = reader.portrait(of: ordinal)
        let customer = customers
        customers += 1
        for index in attributes.indices { attributes[index].count(portrait) }
        let tagBits = portrait.tags
        for tag in tags.indices where tagBits >> tag & 1 == 1 { tags[tag] += 1 }
        if let rung { rungs[rung] += 1 }
        var totals = Region()
        for order in portrait.orders where order.day > portrait.day - layout.days {
            totals.orders += 1
            totals.revenue += Int128(order.net)
            let hour = (portrait.weekday(of: order) - 1) * 24 + portrait.hour(of: order)
            hours[hour].count(orderOf: customer)
            if order.isUntimed(in: reader.query.rules) { untimedOrders[hour] += 1 }
            for dimension in dimensions.indices {
                let rung = layout.dimension ?? dimension == dimension ? rung : nil
                for value in portrait.values(of: order, dimension: dimension) {
                    dimensions[dimension].update(code: value.code, portrait) { $0.count(orderOf: customer, rung: rung) }
                }
            }
        }
        guard let field = layout.region else { return }
        (totals.customers, totals.buyers, totals.repeatBuyers) = (1, min(1, totals.orders), totals.orders > 1 ? 1 : 0)
        if let risk { (totals.scored, totals.riskSum) = (1, Int(risk)) }
        guard let code = portrait.attribute(field) else { return unknownRegion.add(totals) }
        regions.update(code: UInt32(code), portrait) { $0.add(totals) }
    }

    /// Adds the counts of another shard, which must have the same layout.
    mutating func add(_ other: PortraitCounts) {
        customers += other.customers
        attributes.add(other.attributes)
        tags.add(other.tags)
        rungs.add(other.rungs)
        omitsProspects = omitsProspects || other.omitsProspects
        dimensions.add(other.dimensions)
        hours.add(other.hours)
        untimedOrders.add(other.untimedOrders)
        sales.add(other.sales)
        lacksDimensions = lacksDimensions || other.lacksDimensions
        regions.add(other.regions)
        unknownRegion.add(other.unknownRegion)
    }
}

extension Portrait.Order {
    /// Whether the time is one that stands for a date alone: exactly midnight or noon, in UTC or in the shop's zone.
    func isUntimed(in rules: Ruleset) -> Bool {
        let (quarterHour, halfDay): (Int64, Int64) = (900_000, CivilTime.millisecondsPerDay / 2)
        // Zones differ from UTC by quarters of an hour, which rules out most orders cheaply.
        guard time % quarterHour == 0 else { return false }
        return time % halfDay == 0 || time == rules.zone.start(of: day)
            || time == rules.zone.timestamp(ofLocal: day * CivilTime.millisecondsPerDay + halfDay)
    }
}
