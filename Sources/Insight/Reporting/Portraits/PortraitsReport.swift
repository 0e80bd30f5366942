// The dashboard's portraits report: who the selected customers are, what they buy, and when. Each count comes with the
// rule that selects those customers.
import Model
import Rules

package struct PortraitsReport {
    let metadata: QueryMetadata
    let caveats: Caveats
    let counts: PortraitCounts
    let currency: String
    /// The request's `where` parameter, which every rule in the report includes.
    let filter: String?
    let selectsOnBehaviour: Bool

    private static let (maxValues, maxHeatMapRows, maxRegions) = (20, 12, 300)

    private var layout: PortraitLayout { counts.layout }

    package func write(to json: JSONWriter) {
        metadata.write(to: json)
        caveats.write(to: json)
        json.number("total", Int64(counts.customers))
        json.number("days", layout.days)
        json.string("currency", currency)
        json.bool("selects_on_behaviour", selectsOnBehaviour)
        json.bool("awaits_refunds", counts.awaitsRefunds)
        json.object("sales_period") { counts.sales.days.write(to: json) }
        if counts.isCompared {
            json.object("comparison") { counts.sales.earlier.write(to: json) }
        } else {
            json.string("comparison", nil)
        }
        json.objects("attributes", counts.attributes) { attribute in write(attribute, to: json) }
        json.objects("tags", zip(layout.tags, counts.tags)) { name, customers in
            json.string("name", name)
            write(customers, where: "tagged(\"\(name)\")", to: json)
        }
        json.objects("dimensions", counts.dimensions.indices) { dimension in write(dimension: dimension, to: json) }
        writeHeatMap(to: json)
        json.objects("by_time", counts.hours.enumerated()) { index, cell in
            let (weekday, hour) = (Int64(index / 24 + 1), Int64(index % 24))
            json.number("weekday", weekday)
            json.number("hour", hour)
            json.number("untimed_orders", Int64(counts.untimedOrders[index]))
            json.number("orders", Int64(cell.orders))
            write(cell.customers, where: hasOrder("weekday == \(weekday) && hour == \(hour)"), to: json)
        }
        writeRegions(to: json)
    }

    private func write(_ customers: Int, where condition: String, to json: JSONWriter) {
        json.number("customers", Int64(customers))
        json.string("where", RuleExpression.narrow(condition, to: filter))
    }

    private func write(value text: [UInt8]?, to json: JSONWriter) {
        json.string("value", text.map { String(decoding: $0, as: UTF8.self) })
    }

    private func hasOrder(_ condition: String) -> String { "orders(\(layout.days)d, \(condition)) > 0" }

    private func hasOrder(with text: [UInt8], in dimension: Int) -> String {
        hasOrder("\(layout.schema.dimensions[dimension]) == \(RuleExpression.literal(text))")
    }

    private func write(sales: OrderChange, hasAmounts: Bool = true, isCompared: Bool, to json: JSONWriter) {
        json.object("sales") {
            for (suffix, totals) in [("", sales.now), ("_before", isCompared ? sales.before : nil)] {
                json.decimal("revenue" + suffix, hasAmounts ? totals?.revenue : nil, digits: layout.currencyExponent)
                json.number("orders" + suffix, totals.map { Int64($0.orders) })
            }
        }
    }

    // MARK: Attributes

    private func write(_ distribution: Distribution, to json: JSONWriter) {
        let (values, other, unknown) = distribution.bars(total: counts.customers)
        json.string("name", distribution.attribute.name)
        json.string("type", distribution.attribute.type.rawValue)
        json.number("distinct", distribution.distinctTexts.map { Int64($0) })
        json.array("values") { for bar in values { write(nil, bar, to: json) } }
        if let other { write("other", other, to: json) } else { json.string("other", nil) }
        write("unknown", unknown, to: json)
    }

    private func write(_ key: String?, _ bar: Distribution.Bar, to json: JSONWriter) {
        func writeBand(_ from: Int64? = nil, _ to: Int64? = nil, digits: Int = 0) {
            json.decimal("from", from.map { Int128($0) }, digits: digits)
            json.decimal("to", to.map { Int128($0) }, digits: digits)
        }
        json.object(key) {
            switch bar.label {
            case .text(let text):
                write(value: text, to: json)
                writeBand()
            case .flag(let flag):
                json.bool("value", flag)
                writeBand()
            case .band(let from, let to, let digits):
                write(value: nil, to: json)
                writeBand(from, to, digits: digits)
            case nil: break
            }
            write(bar.customers, where: bar.condition, to: json)
        }
    }

    // MARK: Dimensions

    private func write(dimension: Int, to json: JSONWriter) {
        let table = counts.dimensions[dimension]
        func writeTop(_ key: String, by rank: (PortraitCounts.Cell) -> Int) {
            let top = table.top(PortraitsReport.maxValues, by: rank)
            json.objects(key, top) { text, cell in
                write(value: text, to: json)
                json.number("orders", Int64(cell.orders))
                write(cell.customers, where: hasOrder(with: text, in: dimension), to: json)
            }
        }
        json.string("name", layout.schema.dimensions[dimension])
        json.number("distinct", Int64(table.entries.count))
        writeTop("by_orders") { $0.orders }
        writeTop("by_customers") { $0.customers }
        json.array("by_sales") { writeSales(of: dimension, to: json) }
    }

    /// Writes the values that sold most in either period, so that a value whose sales collapsed is still listed.
    private func writeSales(of dimension: Int, to json: JSONWriter) {
        if counts.lacksDimensions { return }
        let split = counts.sales.dimensions[dimension]
        let isCompared = counts.isCompared && counts.sales.hasAllDimensions && counts.sales.isComparable(split)
        let top = split.values.top(PortraitsReport.maxValues) {
            max(split.size($0.now), isCompared ? split.size($0.before) : 0)
        }
        for (text, sales) in top where isCompared || sales.now.orders > 0 {
            json.object {
                write(value: text, to: json)
                write(sales: sales, hasAmounts: split.hasAmounts, isCompared: isCompared, to: json)
                let customers = counts.dimensions[dimension][text].customers
                write(customers, where: hasOrder(with: text, in: dimension), to: json)
            }
        }
    }

    private func writeHeatMap(to json: JSONWriter) {
        guard let dimension = counts.plottedDimension, let ladder = layout.ladderSource else {
            return json.string("by_rung", nil)
        }
        let isCounted = counts.omitsProspects ? " && \(RuleExpression.hasOrder)" : ""
        let isOnRung = ladder.rungs.map { RuleExpression.isOn(ladder.name, $0.name) + isCounted }
        func writeRow(_ text: [UInt8], _ cell: PortraitCounts.Cell) {
            write(value: text, to: json)
            json.array("cells") {
                for (isOn, customers) in zip(isOnRung, cell.byRung) {
                    let condition = "\(isOn) && \(hasOrder(with: text, in: dimension))"
                    json.object { write(customers, where: condition, to: json) }
                }
            }
        }
        let rows = counts.dimensions[dimension].top(PortraitsReport.maxHeatMapRows) { $0.customers }
        json.object("by_rung") {
            json.string("dimension", layout.schema.dimensions[dimension])
            json.string("ladder", ladder.name)
            json.objects("rungs", ladder.rungs.enumerated()) { index, rung in
                json.string("rung", rung.name)
                write(counts.rungs[index], where: isOnRung[index], to: json)
            }
            json.objects("rows", rows) { text, cell in writeRow(text, cell) }
        }
    }

    // MARK: Regions

    /// Those that sold in a chosen period come first, because they may have sold nothing since.
    private func topRegions() -> [TextTable<PortraitCounts.Region>.Entry] {
        let limit = PortraitsReport.maxRegions
        let recent = counts.regions.top(limit) { $0.revenue }
        guard counts.hasChosenPeriod else { return recent }
        let sold = counts.sales.regions.values.top(limit) { max($0.now.revenue, $0.before.revenue) }
        var texts: [[UInt8]] = sold.map { $0.text }
        for entry in recent where !texts.contains(entry.text) { texts.append(entry.text) }
        return texts.prefix(limit).map { (text: $0, row: counts.regions[$0]) }
    }

    private func writeRegions(to json: JSONWriter) {
        guard let field = layout.region else { return json.string("regions", nil) }
        let name = layout.schema.attributes[field].name
        let rows = topRegions()
        let all = counts.regions.entries.reduce(into: counts.unknownRegion) { $0.add($1.row) }
        json.object("regions") {
            json.string("attribute", name)
            json.number("distinct", Int64(counts.regions.entries.count))
            json.objects("rows", rows) { text, region in
                write(region, text, where: RuleExpression.has(name, text), to: json)
                write(sales: counts.sales.regions.values[text], isCompared: counts.isCompared, to: json)
            }
            json.object("unknown") { write(counts.unknownRegion, nil, where: "!has(customer.\(name))", to: json) }
            json.object("all") {
                write(all, nil, where: "orders_total >= 0", to: json)
                write(sales: counts.sales.all, isCompared: counts.isCompared, to: json)
            }
        }
    }

    private func write(_ region: PortraitCounts.Region, _ text: [UInt8]?, where condition: String, to json: JSONWriter)
    {
        write(value: text, to: json)
        write(region.customers, where: condition, to: json)
        json.decimal("revenue", region.revenue, digits: layout.currencyExponent)
        json.number("orders", Int64(region.orders))
        json.ratio("repeat_rate", region.repeatBuyers, of: region.buyers)
        json.ratio("risk", region.riskSum, of: region.scored * 1_000_000)
        let orders = "\(condition) && orders(\(layout.days)d)"
        json.object("buyers") { write(region.buyers, where: "\(orders) >= 1", to: json) }
        json.object("repeat_buyers") { write(region.repeatBuyers, where: "\(orders) >= 2", to: json) }
    }
}

extension OrderBreakdown {
    /// Returns false if a much smaller share of the orders has a value in one period than in the other. The shop then
    /// probably began or ceased to record the dimension, and every value would seem to rise or fall.
    func isComparable(_ split: Split) -> Bool {
        let now = Double(split.known.now.orders) * Double(all.before.orders)
        let before = Double(split.known.before.orders) * Double(all.now.orders)
        return min(now, before) >= 0.8 * max(now, before)
    }
}
