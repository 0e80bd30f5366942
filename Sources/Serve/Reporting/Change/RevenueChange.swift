// Decides whether revenue really changed between two periods, and which regions or values of a dimension explain it
// (decision 0057).
import Model
import Rules

package struct RevenueChange: Sendable {
    enum Measure: String { case revenue, orders }

    /// A region, or a value of a dimension, that moved both against its own past and against the others.
    struct Cause: Sendable {
        let field: String
        let value: String
        let measure: Measure
        /// The measure in the later and in the earlier period. Revenue is in minor units.
        let now: Int128
        let before: Int128
        /// The change in revenue that it accounts for, in minor units. It is an estimate if the measure is orders.
        let impact: Double
        let link: Link

        var fell: Bool { now < before }
    }

    /// The probability of naming any cause, and that of reporting the total, when nothing has changed.
    private static let level = 0.02
    /// The smallest relative change of the total that is reported.
    private static let minChange = 0.05
    /// The smallest impact of a cause, as a share of the earlier period's revenue.
    private static let minImpact = 0.01
    private static let maxCauses = 4

    let total: OrderChange
    /// The parts of the change by kind of customer. They add up to the change.
    let kinds: [(kind: OrderBreakdown.CustomerKind, change: OrderChange)]
    /// Whether the total changed by more than the usual noise.
    package let isReal: Bool
    /// The causes, the largest impact first. Those that run against a real change do not explain it, and come last.
    private(set) var causes: [Cause] = []

    /// The causes that the opening sentence names. They all point the same way.
    var leadingCauses: [Cause] { Array(causes.prefix(2).filter { $0.fell == causes[0].fell }) }

    /// The part of the change that the number of orders explains, at the earlier average order.
    var fromOrders: Int128 {
        total.before.revenue * Int128(total.now.orders - total.before.orders) / Int128(total.before.orders)
    }
    var fromOrderSize: Int128 { total.difference - fromOrders }

    /// Returns nil if the earlier period has no revenue to compare with.
    package init?(_ breakdown: OrderBreakdown, _ aggregates: CustomerAggregates) {
        guard breakdown.all.before.revenue > 0 else { return nil }
        let total = breakdown.all
        let steady = aggregates.days.steadyShares(breakdown.days, earlier: breakdown.earlier)
        self.total = total
        kinds = OrderBreakdown.CustomerKind.allCases.map { ($0, breakdown.kinds[$0] ?? OrderChange()) }
        isReal =
            total.revenue.differs(from: steady, by: Self.minChange)
            && [total.revenue, total.orders].contains {
                GroupTest.chance(of: $0.score(against: steady) * Double(total.difference.signum())) < Self.level / 4
            }
        causes = Array(findCauses(breakdown, aggregates, steady).prefix(Self.maxCauses))
    }

    private func findCauses(
        _ breakdown: OrderBreakdown, _ aggregates: CustomerAggregates, _ steady: ClosedRange<Double>
    )
        -> [Cause]
    {
        let schema = aggregates.rules.schema
        var fields: [(name: String, split: OrderBreakdown.Split, isRegion: Bool)] = []
        if let field = schema.regionField { fields.append((schema.attributes[field].name, breakdown.regions, true)) }
        if breakdown.hasAllDimensions { fields += zip(schema.dimensions, breakdown.dimensions).map { ($0, $1, false) } }
        fields.removeAll { $0.split.values.entries.count < 2 }
        var causes: [Cause] = []
        for (name, split, isRegion) in fields {
            // Each field gets an equal part of the level, so that thousands of products do not hide a region.
            let level = Self.level / Double(fields.count * split.values.entries.count)
            let valuesPerOrder = split.values.entries.reduce(0) { $0 + $1.row.orders.all } / split.known.orders.all
            for (text, group) in split.values.entries where split.isUnusual(group, steady, level: level) {
                let now = split.hasAmounts ? group.now.revenue : Int128(group.now.orders)
                let before = split.hasAmounts ? group.before.revenue : Int128(group.before.orders)
                let unitValue = split.hasAmounts ? 1 : total.revenue.all / total.orders.all / valuesPerOrder
                let impact = Double(now - before) * unitValue
                guard abs(impact) >= Self.minImpact * total.revenue.earlier else { continue }
                // A fall leads to those who used to buy, and a rise to those who buy now.
                let days = now < before ? breakdown.earlier : breakdown.days
                let window = min(aggregates.today - days.lowerBound + 1, Int64(aggregates.rules.retentionDays))
                let condition =
                    isRegion
                    ? RuleExpression.has(name, text)
                    : "orders(\(window)d, \(name) == \(RuleExpression.literal(text))) > 0"
                causes.append(
                    Cause(
                        field: name, value: String(decoding: text, as: UTF8.self),
                        measure: split.hasAmounts ? .revenue : .orders, now: now, before: before, impact: impact,
                        link: OrderFilter(ordered: days).link + [("where", aggregates.narrowed(condition))]))
            }
        }
        causes.sort { (abs($0.impact), $1.value) > (abs($1.impact), $0.value) }
        func runsAgainst(_ cause: Cause) -> Bool { isReal && cause.fell != (total.difference < 0) }
        return causes.filter { !runsAgainst($0) } + causes.filter(runsAgainst)
    }

    func write(digits: Int, to json: JSONWriter) {
        json.bool("significant", isReal)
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
        json.decimal("from_orders", fromOrders, digits: digits)
        json.decimal("from_order_size", fromOrderSize, digits: digits)
        json.objects("causes", causes.enumerated()) { index, cause in
            json.string("field", cause.field)
            json.string("value", cause.value)
            json.string("measure", cause.measure.rawValue)
            json.decimal("now", cause.now, digits: cause.measure == .revenue ? digits : 0)
            json.decimal("before", cause.before, digits: cause.measure == .revenue ? digits : 0)
            json.bool("leading", index < leadingCauses.count)
            json.link(cause.link)
        }
    }
}

extension OrderBreakdown.Split {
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
        let share = weight(days) / (weight(days) + weight(earlier))
        return min(0.5, share)...max(0.5, share)
    }
}
