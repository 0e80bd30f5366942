// The dashboard's overview report. It holds the KPIs, the alerts, and the size of each rung (segment) of each ladder
// (segmentation).
import History
import Model
import Rules

struct Overview {
    let aggregates: CustomerAggregates
    let period: Period
    /// The history, or nil if this cockpit has none.
    let history: HistoryQueries?
    /// The share of customers who would change rung under a newly fitted model that is being held back, or nil if there
    /// is none.
    var heldBackRefit: Double?

    /// A KPI and its past values.
    private struct KPI {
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
        let daily = try DailyAggregates(aggregates, history, churnPeriods: [period.index, Alerts.churnPeriodIndex])
        json.number("period_days", period.days)
        json.object("since") {
            json.string("orders", dayText(daily.firstRevenueDay))
            json.string("changes", daily.firstRungCountDay.map(dayText))
        }
        let kpis = kpis(daily)
        json.array("kpis") { for kpi in kpis { write(kpi, to: json) } }
        json.array("ladders") {
            for (index, ladder) in aggregates.rules.ladders.enumerated() {
                json.object {
                    json.string("name", ladder.source.name)
                    json.array("rungs") {
                        write(index, daily.rungCounts[index][aggregates.today - period.comparisonOffset], to: json)
                    }
                }
            }
        }
        let alerts = try Alerts.heldBackRefit(heldBackRefit) + Alerts(aggregates, daily, history).alerts
        json.array("alerts") { for alert in alerts { alert.write(to: json) } }
    }

    private func write(_ ladder: Int, _ before: HistoryStore.Counts?, to json: JSONWriter) {
        let source = aggregates.rules.ladders[ladder].source
        for (index, totals) in aggregates.ladders[ladder].enumerated() {
            let rung = source.rungs[index]
            json.object {
                json.string("rung", rung.name)
                source.writeRankAndLost(of: index, to: json)
                json.number("customers", Int64(totals.customers))
                json.number("customers_before", before.map { $0[rung.name] ?? 0 })
                json.decimal("spend", totals.spend[period.index], digits: aggregates.rules.currencyExponent)
                json.string("where", RuleExpression.isOn(source.name, rung.name))
            }
        }
    }

    // MARK: The five KPIs

    private func kpis(_ daily: DailyAggregates) -> [KPI] {
        let days = period.days
        var kpis = [
            KPI(
                id: "revenue", unit: .money, better: "up", value: { daily.revenue(days, until: $0) },
                condition: "spend(\(days)d) > 0")
        ]
        if let top = TopRung(aggregates.rules) {
            kpis.append(
                KPI(
                    id: "best", unit: .count, better: "up", value: { daily.customers(on: 0, top.name, $0) },
                    condition: RuleExpression.isOn(top.ladder, top.name)))
        }
        kpis.append(
            KPI(
                id: "repeat_rate", unit: .share, better: "up", value: { daily.repeatRate(period.index, until: $0) },
                condition: "orders(\(days)d) >= 2"))
        if let lost = LostRungs(aggregates.rules) {
            let (condition, moved) = lost.arrivals(within: days)
            kpis.append(
                KPI(
                    id: "churn_rate", unit: .share, better: "down",
                    value: { daily.churnRate(period.index, until: $0) }, condition: condition, moved: moved))
        }
        kpis.append(KPI(id: "value_at_risk", unit: .money, better: "down", value: { daily.atRisk($0) }))
        return kpis
    }

    private func write(_ kpi: KPI, to json: JSONWriter) {
        let digits = kpi.unit == .money ? aggregates.rules.currencyExponent : kpi.unit == .share ? 4 : 0
        func write(_ key: String?, _ value: Double?) {
            let scale = kpi.unit == .share ? 10_000.0 : 1
            json.decimal(key, value.map { Int128(($0 * scale).rounded()) }, digits: digits)
        }
        json.object {
            json.string("id", kpi.id)
            json.string("unit", kpi.unit.rawValue)
            json.string("better", kpi.better)
            write("value", kpi.value(aggregates.today))
            write("previous", kpi.value(aggregates.today - period.comparisonOffset))
            json.array("series") {
                for week in (0..<HistoryQueries.weeks).reversed() { write(nil, kpi.value(aggregates.today - 7 * week)) }
            }
            json.string("where", kpi.condition)
            MovementQuery.write(kpi.moved, to: json)
        }
    }
}

/// Builds rule expressions that select customers.
enum RuleExpression {
    /// Returns a rule that selects the customers on a rung. Ladder and rung names are plain words, so they need no
    /// escaping.
    static func isOn(_ ladder: String, _ rung: String) -> String { "\(ladder) == \"\(rung)\"" }
}
