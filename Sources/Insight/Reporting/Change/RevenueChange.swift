// Compares the revenue of two periods: who gained and lost most, and which changes chance does not explain
// (decision 0057).
import Model
import Rules

package struct RevenueChange: Sendable {
    enum Measure: String { case revenue, orders }

    /// The change of a customer, a region or a value of a dimension.
    package struct Cause: Sendable {
        /// It is empty for a customer, whose id is then the `text`.
        package let field: String
        package let text: [UInt8]
        let measure: Measure
        /// The measure in the later and in the earlier period. Revenue is in minor units.
        package let now: Int128
        package let before: Int128
        /// The change in revenue that it accounts for, in minor units, had both periods been as long as the later one.
        /// It is an estimate if the measure is orders.
        let impact: Double
        package let link: Link
        /// The relative change per day, or nil if there was nothing before.
        let growth: Double?
        /// Whether its customers only switched to or from other values, and spent about as much as before.
        var isSwitch = false
        /// Those other values, with their change among all customers.
        var counterparts: [Cause] = []
        /// The change among the orders that have this value beside others, which `now` and `before` then leave out.
        var sharedChange: Int128 = 0

        package var value: String { String(decoding: text, as: UTF8.self) }
        var fell: Bool { impact < 0 }
        package var difference: Int128 { now - before }
        package var isCustomer: Bool { field.isEmpty }

        func isSame(as other: Cause) -> Bool { field == other.field && text == other.text }
    }

    /// Those who gained and lost most in one field, which is empty for the customers.
    package struct Table: Sendable {
        package let field: String
        let gained: [Cause]
        let lost: [Cause]
        /// The change among the orders that have no value in the field.
        var unassigned: Int128 = 0
        /// The orders with several values, if there are any. The other rows then have only the orders with one.
        package var mixed: (now: Int128, before: Int128)?

        package var rows: [Cause] { gained + lost }
    }

    private typealias Field = (name: String, split: OrderBreakdown.Split)

    /// The probability of naming any cause, and that of reporting the total, when nothing has changed.
    private static let level = 0.02
    /// The smallest relative change of the total that is reported.
    static let minChange = 0.05
    /// The smallest impact of a cause, as a share of the earlier period's revenue.
    private static let minImpact = 0.01
    private static let maxCauses = 4
    /// In a shorter period, an order that comes a day later than usual would pass for a cause.
    static let minDaysForCause: Int64 = 7

    /// The number of causes that are checked for a switch.
    private static let maxCandidates = 8

    package let periods: PeriodPair
    package let total: OrderChange
    private let kinds: [(kind: OrderBreakdown.CustomerKind, change: OrderChange)]
    /// The parts of the change by when the customers ordered. They add up to the change.
    package let split: [(part: SplitPart, change: OrderChange, link: Link)]
    /// Whether the total changed by more than the usual noise.
    package let isReal: Bool
    /// Whether the report's filter alone may explain any change.
    package let isWithheld: Bool
    /// Whether this is the change after refunds, although many of them are still to come. It then has no headline.
    let isPremature: Bool
    /// What is known about the orders without a customer, which the totals leave out.
    package var guests: GuestRevenue?
    /// The values that moved both against their own past and against the others, the largest impact first.
    /// Those that run against a real change do not explain it, and come last.
    private(set) var candidates: [Cause] = []
    /// The customers' table comes first. There is none if the change is withheld.
    package private(set) var tables: [Table] = []
    /// The customers' names by id, if the user may see them. They are never cached.
    package var names: [[UInt8]: String] = [:]

    package var customerIDs: [[UInt8]] { tables.first?.rows.map(\.text) ?? [] }
    var causes: [Cause] { Array(candidates.prefix(Self.maxCauses)) }
    /// The relative change of the total per day.
    package var growth: Double { periods.growth(total.now.revenue, from: total.before.revenue) ?? 0 }

    /// The part of the change that the number of orders explains, at the earlier average order.
    package var fromOrders: Int128 {
        total.before.revenue * Int128(total.now.orders - total.before.orders) / Int128(total.before.orders)
    }
    package var fromOrderSize: Int128 { total.difference - fromOrders }

    /// Returns nil if the earlier period has no revenue to compare with, or if `scan` fails. It counts the customers
    /// into empty breakdowns.
    package init?(
        _ aggregates: CustomerAggregates, _ periods: PeriodPair, scan: ([OrderBreakdown]) -> [OrderBreakdown]?
    ) {
        let schema = aggregates.rules.schema
        let empty = OrderBreakdown(periods, region: aggregates.regionField, schema)
        guard let breakdown = scan([empty])?.first, breakdown.all.before.revenue > 0 else { return nil }
        let total = breakdown.all
        let steady = aggregates.days.steadyShares(breakdown.days, earlier: breakdown.earlier)
        (self.total, self.periods, isWithheld) = (total, periods, aggregates.selectsOnBehaviour)
        isPremature = !periods.isBeforeRefunds && aggregates.days.awaitsRefunds(periods.days)
        kinds = OrderBreakdown.CustomerKind.allCases.map { ($0, breakdown.kinds[$0] ?? OrderChange()) }
        split = SplitPart.allCases.map { part in
            let filter = OrderFilter(split: SplitPart.Filter(part: part, periods: periods))
            return (part, breakdown.parts[part] ?? OrderChange(), aggregates.narrowed(filter.link))
        }
        isReal =
            total.revenue.differs(from: steady, by: Self.minChange)
            && [total.revenue, total.orders].contains {
                GroupTest.chance(of: $0.score(against: steady) * Double(total.difference.signum())) < Self.level / 4
            }
        var fields: [Field] = []
        if let field = aggregates.regionField { fields.append((schema.attributes[field].name, breakdown.regions)) }
        if breakdown.hasAllDimensions { fields += zip(schema.dimensions, breakdown.dimensions).map { ($0, $1) } }
        fields.removeAll { $0.split.values.entries.count < 2 }
        if periods.days.length >= Self.minDaysForCause {
            candidates = Array(findCauses(fields, aggregates, steady).prefix(Self.maxCandidates))
        }
        // A second scan counts what else the customers of each value ordered. A customer has only one region.
        let foci = candidates.enumerated().compactMap { index, cause -> (index: Int, customers: OrderBreakdown)? in
            guard let dimension = schema.dimensions.firstIndex(of: cause.field) else { return nil }
            var customers = empty
            customers.focus = (dimension, cause.text)
            return (index, customers)
        }
        guard let counted = foci.isEmpty ? [] : scan(foci.map(\.customers)) else { return nil }
        for (index, customers) in zip(foci.map(\.index), counted) {
            guard let (dimension, text) = customers.focus else { continue }
            let split = breakdown.dimensions[dimension]
            let others = split.counterparts(of: text, among: customers.dimensions[dimension], periods, steady)
            let counterparts = others.map { other in
                var counterpart = cause(other, of: schema.dimensions[dimension], split, aggregates)
                counterpart.isSwitch = true
                return counterpart
            }
            (candidates[index].isSwitch, candidates[index].counterparts) = (!others.isEmpty, counterparts)
        }
        // Both sides of a move must agree. Suppose a store loses 100, and its customers spend 55 in a new one. Their
        // loss of 45 is under half of the old store's change, but over half of the new one's. Neither is a switch.
        let real = candidates.filter { !$0.isSwitch }
        for (index, cause) in candidates.enumerated() {
            let hasSmallerSide = cause.counterparts.contains { other in
                real.contains { $0.isSame(as: other) && abs($0.impact) < abs(cause.impact) }
            }
            if hasSmallerSide { candidates[index].isSwitch = false }
        }
        if !isWithheld { tables = rank(breakdown, fields, aggregates) }
    }

    /// Returns the tables of the customers, and of each field that is known in both periods.
    private func rank(_ breakdown: OrderBreakdown, _ fields: [Field], _ aggregates: CustomerAggregates) -> [Table] {
        func customer(_ row: Movers.Row) -> Cause {
            Cause(
                field: "", text: row.text, measure: .revenue, now: row.now, before: row.before,
                impact: Double(row.difference), link: [], growth: nil)
        }
        let customers = breakdown.customers
        let known: [Cause] = candidates + candidates.filter(\.isSwitch).flatMap(\.counterparts)
        var tables = [Table(field: "", gained: customers.gained.map(customer), lost: customers.lost.map(customer))]
        for (name, split) in fields {
            if aggregates.rules.schema.dimensions.contains(name) && !breakdown.isComparable(split) { continue }
            var movers = Movers()
            for (index, (text, group)) in split.values.entries.enumerated() {
                let shared = split.hasAmounts ? OrderChange() : split.shared.entries[index].row
                movers.add(
                    text, now: group.now.revenue - shared.now.revenue,
                    before: group.before.revenue - shared.before.revenue)
            }
            func value(_ row: Movers.Row) -> Cause {
                let plain = cause(row.text, of: name, split, aggregates)
                let whole = known.first(where: plain.isSame) ?? plain
                if split.hasAmounts { return whole }
                return Cause(
                    field: name, text: row.text, measure: .revenue, now: row.now, before: row.before,
                    impact: Double(row.difference), link: whole.link, growth: periods.growth(row.now, from: row.before),
                    isSwitch: whole.isSwitch, sharedChange: split.shared[row.text].difference)
            }
            let table = Table(
                field: name, gained: movers.gained.map(value), lost: movers.lost.map(value),
                unassigned: total.difference - split.known.difference,
                mixed: split.hasAmounts ? nil : (split.mixed.now.revenue, split.mixed.before.revenue))
            if !table.rows.isEmpty { tables.append(table) }
        }
        return tables
    }

    private func cause(
        _ text: [UInt8], of field: String, _ split: OrderBreakdown.Split, _ aggregates: CustomerAggregates,
        orderValue: Double = 1
    ) -> Cause {
        let (group, change) = (split.values[text], split.change(split.values[text], periods))
        let (now, before) = (split.size(group.now), split.size(group.before))
        // A fall leads to those who used to buy, and a rise to those who buy now.
        let days = now < before ? periods.earlier : periods.days
        let window = min(aggregates.today - days.lowerBound + 1, Int64(aggregates.rules.retentionDays))
        let condition =
            aggregates.rules.schema.dimensions.contains(field)
            ? "orders(\(window)d, \(field) == \(RuleExpression.literal(text))) > 0" : RuleExpression.has(field, text)
        return Cause(
            field: field, text: text, measure: split.hasAmounts ? .revenue : .orders, now: now, before: before,
            impact: change * (split.hasAmounts ? 1 : orderValue),
            link: OrderFilter(ordered: days).link + [("where", aggregates.narrowed(condition))],
            growth: periods.growth(now, from: before))
    }

    private func findCauses(_ fields: [Field], _ aggregates: CustomerAggregates, _ steady: ClosedRange<Double>)
        -> [Cause]
    {
        var causes: [Cause] = []
        for (name, split) in fields {
            // Each field gets an equal part of the level, so that thousands of products do not hide a region.
            let level = Self.level / Double(fields.count * split.values.entries.count)
            let valuesPerOrder = split.values.entries.reduce(0) { $0 + $1.row.orders.all } / split.known.orders.all
            let orderValue = total.revenue.all / total.orders.all / valuesPerOrder
            for (text, group) in split.values.entries where split.isUnusual(group, steady, level: level) {
                let cause = cause(text, of: name, split, aggregates, orderValue: orderValue)
                if abs(cause.impact) >= Self.minImpact * periods.scaled(total.revenue.earlier) { causes.append(cause) }
            }
        }
        causes.sort { (abs($0.impact), $1.value) > (abs($1.impact), $0.value) }
        func runsAgainst(_ cause: Cause) -> Bool { isReal && cause.fell != (total.difference < 0) }
        return causes.filter { !runsAgainst($0) } + causes.filter(runsAgainst)
    }

    func write(digits: Int, to json: JSONWriter) {
        let leading = leadingCause
        func write(_ key: String, _ causes: [Cause]) {
            json.objects(key, causes) { cause in
                json.decimal("now", cause.now, digits: cause.measure == .revenue ? digits : 0)
                json.decimal("before", cause.before, digits: cause.measure == .revenue ? digits : 0)
                json.bool("leading", leading?.isSame(as: cause) == true && leading?.measure == cause.measure)
                if cause.isCustomer {
                    json.string("customer_id", cause.value)
                    json.string("display_name", names[cause.text])
                    return
                }
                json.string("field", cause.field)
                json.string("value", cause.value)
                json.string("measure", cause.measure.rawValue)
                json.ratio("growth", cause.growth)
                json.bool("switched", cause.isSwitch)
                json.link(cause.link)
            }
        }
        json.bool("significant", isReal)
        json.ratio("growth", growth)
        json.bool("per_day", periods.differsInLength)
        json.string("subject", subject)
        json.objects("headline", headline) { clause in
            json.string("phrase", clause.phrase)
            write("causes", clause.causes)
            write("from", [])
        }
        for (key, totals) in [("now", total.now), ("before", total.before)] {
            json.object(key) {
                json.decimal("revenue", totals.revenue, digits: digits)
                json.number("orders", Int64(totals.orders))
            }
        }
        json.objects("customers", kinds) { kind, change in
            json.string("kind", kind.rawValue)
            json.number("customers", Int64(change.customers))
            json.decimal("change", change.difference, digits: digits)
        }
        json.objects("split", split) { part, change, link in
            json.string("part", part.rawValue)
            json.number("customers", Int64(change.customers))
            json.decimal("change", change.difference, digits: digits)
            json.link(link)
        }
        json.decimal("from_orders", fromOrders, digits: digits)
        json.decimal("from_order_size", fromOrderSize, digits: digits)
        write("causes", causes)
        write("counterparts", counterparts)
        func write(_ table: Table) {
            json.string("field", table.field.isEmpty ? nil : table.field)
            write("gained", table.gained)
            write("lost", table.lost)
            guard let mixed = table.mixed else { return }
            json.object("mixed") {
                json.decimal("now", mixed.now, digits: digits)
                json.decimal("before", mixed.before, digits: digits)
            }
        }
        json.objects("movers", tables.filter { $0.mixed == nil }) { write($0) }
        json.objects("partial_movers", tables.filter { $0.mixed != nil }) { write($0) }
    }
}

extension OrderBreakdown.Split {
    /// The probability that chance alone makes a value look like the other side of a switch.
    private static let switchLevel = 0.01

    /// Returns the revenue, or the number of orders if the values have no amounts.
    func size(_ totals: OrderDays.Totals) -> Int128 { hasAmounts ? totals.revenue : Int128(totals.orders) }

    /// Returns by how much a group's size changed, had both periods been as long as the later one.
    fileprivate func change(_ group: OrderChange, _ periods: PeriodPair) -> Double {
        Double(size(group.now)) - periods.scaled(Double(size(group.before)))
    }

    /// Returns the values that the customers of `text` switched to or from, the largest first. `theirs` counts only
    /// those customers. If a store gains 100, that is a switch when its customers spent at least 50 less in other
    /// stores, and their spend in all stores together changed by less than 50.
    fileprivate func counterparts(
        of text: [UInt8], among theirs: Self, _ periods: PeriodPair, _ steady: ClosedRange<Double>
    ) -> [[UInt8]] {
        func change(_ group: OrderChange) -> Double { self.change(group, periods) }
        let own = change(values[text])
        let against: Double = own < 0 ? 1 : -1
        let found = theirs.values.entries.filter { other, group in
            let score = (hasAmounts ? group.revenue : group.orders).score(against: steady)
            return GroupTest.chance(of: against * score) < Self.switchLevel && against * change(values[other]) > 0
        }
        guard found.reduce(0, { $0 + against * change($1.row) }) >= abs(own) / 2 else { return [] }
        // Their total may also have followed that of the other customers.
        let trend = periods.growth(
            size(known.now) - size(theirs.known.now), from: size(known.before) - size(theirs.known.before))
        let expected = [0, (trend ?? 0) * periods.scaled(Double(size(theirs.known.before)))].sorted()
        let total = change(theirs.known)
        guard max(expected[0] - total, total - expected[1]) < abs(own) / 2 else { return [] }
        return found.sorted { abs(change($0.row)) > abs(change($1.row)) }.prefix(2).map(\.text)
    }

    /// Returns whether a group's change is large, and significant in its orders or its revenue. Only orders with a value
    /// are compared, so a field that the shop began to send recently explains nothing.
    fileprivate func isUnusual(_ group: OrderChange, _ steady: ClosedRange<Double>, level: Double) -> Bool {
        let measures = (hasAmounts ? [(group.revenue, known.revenue)] : []) + [(group.orders, known.orders)]
        let (shown, whole) = measures[0]
        let others = (whole.recent - shown.recent) / max(1, whole.all - shown.all)
        let expected = min(others, steady.lowerBound)...max(others, steady.upperBound)
        guard shown.differs(from: expected, by: GroupTest.minChange) else { return false }
        let sign: Double = shown.recent < shown.earlier ? -1 : 1
        return measures.contains { own, whole in
            let score = min(sign * own.score(against: steady), sign * own.score(within: whole))
            return GroupTest.chance(of: score) < level / Double(2 * measures.count)
        }
    }
}

extension OrderDays {
    /// Returns the later period's shares of both periods' orders that the calendar alone explains. Subscriptions bring
    /// the same in every month, whereas other sales follow the number of days, or of the shop's busy weekdays.
    fileprivate func steadyShares(_ days: DayRange, earlier: DayRange) -> ClosedRange<Double> {
        var weekdays = [Double](repeating: 1, count: 7)
        func weekday(_ day: Int64) -> Int { Int((days.upperBound - day) % 7) }
        for day in DayRange(length: 28, until: days.upperBound) {
            weekdays[weekday(day)] += Double(totals(day...day)?.orders ?? 0)
        }
        func weight(_ days: DayRange) -> Double { days.reduce(0) { $0 + weekdays[weekday($1)] } }
        let byWeekdays = weight(days) / (weight(days) + weight(earlier))
        let byLength = Double(days.length) / Double(days.length + earlier.length)
        return min(0.5, byWeekdays, byLength)...max(0.5, byWeekdays, byLength)
    }
}
