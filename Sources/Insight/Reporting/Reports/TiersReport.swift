// The dashboard's tiers report. For one ladder (segmentation), it shows the revenue of each rung (segment) and the
// moves between rungs over a period.
import History
import Rules

package struct TiersReport {
    let daily: DailyAggregates
    let period: Period
    /// The index of the ladder.
    let ladder: Int
    let atStart: RevenueByRung?

    package init(daily: DailyAggregates, period: Period, ladder: Int, atStart: RevenueByRung?) {
        (self.daily, self.period, self.ladder) = (daily, period, ladder)
        self.atStart = atStart
    }

    private var aggregates: CustomerAggregates { daily.aggregates }

    package func write(to json: JSONWriter) throws(DatabaseFailure) {
        let source = aggregates.rules.ladders[ladder].source
        let moveDays = try daily.sourceCalendar(ladder).moveDays(period.days, of: period)
        let moves = try daily.moves(on: ladder, in: moveDays)
        let past = daily.source(ladder)
        let since = try past.log?.store.firstDayWithRungCounts(on: source.name)
        period.write(firstDay: daily.firstDay, to: json)
        json.string("ladder", source.name)
        json.string("since", since.map { dayText(max($0, past.days.lowerBound)) })
        json.bool("restated", daily.isRestated(ladder))
        json.bool(
            "filling", try daily.objection(toComparing: period.days.withEve, on: ladder, among: [.tooEarly]) != nil)
        json.array("rungs") {
            for rung in source.rungs.indices { write(rung: rung, of: source, moves, to: json) }
        }
        writeRevenueAtStart(of: source, to: json)
        json.object("moves_period") { moveDays.write(to: json) }
        if let moves { write(moves, on: source.name, in: moveDays, to: json) } else { json.string("flows", nil) }
        aggregates.writeNonBuyers(to: json)
        json.object("matrix") { writeMatrix(to: json) }
        json.array("funnel") { writeFunnel(to: json) }
    }

    private var digits: Int { aggregates.rules.currencyExponent }

    private func write(
        rung index: Int, of source: LadderSource, _ moves: [HistoryStore.Move: Int]?, to json: JSONWriter
    ) {
        let (rung, name) = (aggregates.ladders[ladder][index], source.rungs[index].name)
        let totals = aggregates.days.totals(period.days, rung: aggregates.position(of: index, on: ladder))
        json.object {
            json.string("rung", name)
            source.writeRankAndLostFlag(of: index, to: json)
            json.number("customers", Int64(rung.customers))
            json.number("prospects", Int64(rung.prospects))
            json.object("kept") { rung.kept.write(to: json) }
            json.decimal("spend", totals?.revenue, digits: digits)
            json.decimal("average_order", totals?.averageOrder, digits: digits)
            json.ratio("orders_per_customer", totals?.orders, of: rung.customers)
            json.ratio("mean_recency", Int(rung.recencySum), of: rung.buyers)
            json.number("entered", moves.map { Int64($0.arrivals(at: name)) })
            json.number("left", moves.map { Int64($0.departures(from: name)) })
            json.string("where", aggregates.members(of: name, on: ladder))
        }
    }

    private func writeRevenueAtStart(of source: LadderSource, to json: JSONWriter) {
        guard let atStart else { return json.string("at_start", nil) }
        json.objects("at_start", atStart.ranked(by: source)) { rung, row in
            json.string("rung", rung)
            json.number("customers", Int64(row.customers))
            json.decimal("spend", row.totals.revenue, digits: digits)
            json.decimal("average_order", row.totals.averageOrder, digits: digits)
            json.ratio("orders_per_customer", row.totals.orders, of: row.customers)
        }
    }

    private func write(_ moves: [HistoryStore.Move: Int], on ladder: String, in days: DayRange, to json: JSONWriter) {
        json.objects("flows", moves.largestFirst) { move, count in
            json.string("from", move.from)
            json.string("to", move.to)
            json.number("customers", Int64(count))
            let from: HistoryStore.Origin = move.from.map { .rung($0) } ?? .noRung
            var query = MovementQuery(span: .range(days), ladder: ladder, from: from, to: [move.to])
            query.isRestated = daily.isRestated(self.ladder)
            json.link(aggregates.narrowed(query.link))
        }
    }

    // MARK: Recency and spend matrix

    private func writeMatrix(to json: JSONWriter) {
        let (minimum, cells) = aggregates.grid.columns
        let ends = minimum.dropFirst().map { Optional($0) } + [nil]
        json.array("recency") {
            for band in ValueGrid.recency {
                json.array {
                    json.number(nil, band.first)
                    json.number(nil, band.last)
                }
            }
        }
        json.array("spend") {
            for (index, end) in ends.enumerated() {
                json.array {
                    json.decimal(nil, index == 0 ? nil : Int128(minimum[index]), digits: digits)
                    json.decimal(nil, end.map { Int128($0) }, digits: digits)
                }
            }
        }
        let rungs = aggregates.rules.ladders.first?.source.rungs ?? []
        json.array("cells") {
            for (band, row) in cells.enumerated() {
                for (column, cell) in row.enumerated() {
                    json.object {
                        json.number("recency", Int64(band))
                        json.number("spend", Int64(column))
                        json.number("customers", Int64(cell.customers))
                        json.decimal("value", cell.value, digits: digits)
                        json.string("main_rung", cell.rung.map { rungs[$0].name })
                        json.string("where", condition(band, column == 0 ? nil : minimum[column], ends[column]))
                    }
                }
            }
        }
    }

    private func condition(_ band: Int, _ minimum: Int64?, _ end: Int64?) -> String {
        let (first, last) = ValueGrid.recency[band]
        var parts = ["recency >= \(first)"]
        if let last { parts.append("recency <= \(last)") }
        if let minimum { parts.append("spend_total >= \(JSONWriter.decimal(Int128(minimum), digits: digits))") }
        if let end { parts.append("spend_total < \(JSONWriter.decimal(Int128(end), digits: digits))") }
        return aggregates.narrowed(parts.joined(separator: " && "))
    }

    private func writeFunnel(to json: JSONWriter) {
        var steps = [
            ("seen", aggregates.customers, "orders_total >= 0"), ("ordered", aggregates.ordered, "orders_total >= 1"),
            ("ordered_again", aggregates.orderedAgain, "orders_total >= 2"),
        ].map { ($0, $1, aggregates.narrowed($2)) }
        if let top = TopRung(aggregates.rules) {
            steps.append(
                ("best", aggregates.ladders[0][top.index].customers, aggregates.members(of: top.name, on: 0)))
        }
        for (step, customers, condition) in steps {
            json.object {
                json.string("step", step)
                json.number("customers", Int64(customers))
                json.string("where", condition)
            }
        }
    }
}

extension [HistoryStore.Move: Int] {
    package func arrivals(at rung: String) -> Int { filter { $0.key.to == rung }.values.reduce(0, +) }

    package func departures(from rung: String) -> Int { filter { $0.key.from == rung }.values.reduce(0, +) }

    package var largestFirst: [Element] {
        filter { !$0.key.isRemoval }.sorted {
            ($1.value, $0.key.to, $0.key.from ?? "") < ($0.value, $1.key.to, $1.key.from ?? "")
        }
    }
}
