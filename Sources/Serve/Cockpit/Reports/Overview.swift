// The overview report, which holds the KPIs and alerts that managers check each morning.
import History
import Model
import Rules

struct Overview {
    let census: CustomerAggregates
    let period: Period
    /// The history, or nil if this cockpit has none.
    let past: HistoryQueries?

    /// A KPI and its past values.
    private struct Figure {
        enum Unit: String { case money, count, share }

        var id: String
        var unit: Unit
        var better: String
        /// Returns the value for the period that ends on a day, or nil if it is unknown.
        var value: (Int64) -> Double?
        var condition: String?
        var moved: MovementQuery?
    }

    func write(to json: JSONWriter) throws(DatabaseFailure) {
        let known = try KnownDays(census, past, lostIn: [period.place, Alerts.period])
        json.number("period_days", period.days)
        json.object("since") {
            json.text("orders", dayText(known.firstRevenue))
            json.text("changes", known.firstStanding.map(dayText))
        }
        let figures = figures(known)
        json.array("kpis") { for figure in figures { write(figure, to: json) } }
        json.array("ladders") {
            for (place, ladder) in census.rules.ladders.enumerated() {
                json.object {
                    json.text("name", ladder.source.name)
                    json.array("rungs") { write(place, known.standing[place][census.today - period.back], to: json) }
                }
            }
        }
        let alerts = try Alerts(census, known, past).found
        json.array("alerts") { for alert in alerts { alert.write(to: json) } }
    }

    private func write(_ ladder: Int, _ before: HistoryStore.Counts?, to json: JSONWriter) {
        let source = census.rules.ladders[ladder].source
        for (rung, counted) in zip(source.rungs, census.ladders[ladder]) {
            json.object {
                json.text("rung", rung.name)
                json.number("customers", Int64(counted.customers))
                json.number("customers_before", before.map { $0[rung.name] ?? 0 })
                json.decimal("spend", counted.spend[period.place], digits: census.rules.currencyExponent)
                json.text("where", Condition.isOn(source.name, rung.name))
            }
        }
    }

    // MARK: The five KPIs

    private func figures(_ known: KnownDays) -> [Figure] {
        let days = period.days
        var figures = [
            Figure(
                id: "revenue", unit: .money, better: "up", value: { known.revenue(days, until: $0) },
                condition: "spend(\(days)d) > 0")
        ]
        if let best = HistoryQueries.best(census) {
            figures.append(
                Figure(
                    id: "best", unit: .count, better: "up", value: { known.customers(on: 0, best.rung, $0) },
                    condition: Condition.isOn(best.ladder, best.rung)))
        }
        figures.append(
            Figure(
                id: "repeat_rate", unit: .share, better: "up", value: { known.repeatRate(period.place, until: $0) },
                condition: "orders(\(days)d) >= 2"))
        if let lost = HistoryQueries.lost(census) {
            figures.append(
                Figure(
                    id: "churn_rate", unit: .share, better: "down",
                    value: { known.lostRate(period.place, until: $0) },
                    moved: MovementQuery(days: days, ladder: lost.ladder, from: .somewhere, to: lost.rung)))
        }
        figures.append(Figure(id: "value_at_risk", unit: .money, better: "down", value: { known.atRisk($0) }))
        return figures
    }

    private func write(_ figure: Figure, to json: JSONWriter) {
        let digits = figure.unit == .money ? census.rules.currencyExponent : figure.unit == .share ? 4 : 0
        func write(_ key: String?, _ value: Double?) {
            let scale = figure.unit == .share ? 10_000.0 : 1
            json.decimal(key, value.map { Int128(($0 * scale).rounded()) }, digits: digits)
        }
        json.object {
            json.text("id", figure.id)
            json.text("unit", figure.unit.rawValue)
            json.text("better", figure.better)
            write("value", figure.value(census.today))
            write("previous", figure.value(census.today - period.back))
            json.array("series") {
                for week in (0..<HistoryQueries.weeks).reversed() { write(nil, figure.value(census.today - 7 * week)) }
            }
            json.text("where", figure.condition)
            MovementQuery.write(figure.moved, to: json)
        }
    }
}

/// Builds rule expressions that select customers.
enum Condition {
    /// Returns a rule that selects the customers on a rung. Ladder and rung names are plain words, so they need no
    /// escaping.
    static func isOn(_ ladder: String, _ rung: String) -> String { "\(ladder) == \"\(rung)\"" }
}
