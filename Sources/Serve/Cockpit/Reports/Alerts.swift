// Detects unusual values, such as a rise in churn or in dead letters, for the dashboard's overview. The baseline comes
// from the stored daily history, and no alert is raised if the history is too short.
import Glibc
import History
import Model
import Rules
import Worker

struct Alerts {
    struct Alert {
        enum Severity: String { case high, medium, opportunity }

        var id: String
        var severity: Severity
        /// The first day that the value covers.
        var since: Int64?
        var value: Double
        var baseline: Double?
        var isShare = false
        var view = "customers"
        var condition: String?
        var moved: MovementQuery?

        func write(to json: JSONWriter) {
            func write(_ key: String, _ value: Double?) {
                json.decimal(
                    key, value.map { Int128(($0 * (isShare ? 10_000 : 1)).rounded()) }, digits: isShare ? 4 : 0)
            }
            json.object {
                json.string("id", id)
                json.string("severity", severity.rawValue)
                json.string("since", since.map(dayText))
                write("value", value)
                write("usual", baseline)
                json.string("unit", isShare ? "share" : "count")
                json.string("view", view)
                json.string("where", condition)
                MovementQuery.write(moved, to: json)
            }
        }
    }

    /// The index of the 30-day period, over which the churn rate is checked.
    static let churnPeriodIndex = 1
    /// The past weeks that form the baseline, and how many of them must have data.
    private static let (weeks, minWeeks): (ClosedRange<Int64>, Int) = (1...8, 4)

    private(set) var alerts: [Alert] = []

    init(_ aggregates: CustomerAggregates, _ daily: DailyAggregates, _ history: HistoryQueries?) throws(DatabaseFailure)
    {
        if let history {
            try addDepartures(aggregates, history)
            addChurn(aggregates, daily)
            try addRejections(history)
        }
        addOneOrderShort(aggregates)
    }

    /// Returns the alert that a newly fitted model was not applied, because this share of customers would change
    /// segment. The result is empty if `share` is nil.
    static func heldBackRefit(_ share: Double?) -> [Alert] {
        share.map { [Alert(id: "refit_held_back", severity: .medium, value: $0, isShare: true, view: "rules")] } ?? []
    }

    /// Returns true if a count exceeds the baseline by more than chance is likely to explain: by three standard
    /// deviations of a Poisson count, and by at least five.
    static func isSignificantlyHigher(_ value: Double, than baseline: Double) -> Bool {
        value >= baseline + max(5, 3 * baseline.squareRoot())
    }

    static func median(_ values: [Double]) -> Double? {
        let sorted = values.sorted()
        return sorted.isEmpty ? nil : (sorted[(sorted.count - 1) / 2] + sorted[sorted.count / 2]) / 2
    }

    private mutating func addDepartures(_ aggregates: CustomerAggregates, _ history: HistoryQueries)
        throws(DatabaseFailure)
    {
        guard let top = TopRung(aggregates.rules) else { return }
        let name = HistoryQueries.departuresKey(top)
        let stored = try history.store.dailyValues(
            name, from: aggregates.today - 7 * Alerts.weeks.upperBound, to: aggregates.today)
        let weeks = Alerts.weeks.compactMap { stored[aggregates.today - 7 * $0].map { Double($0) } }
        guard weeks.count >= Alerts.minWeeks, let baseline = Alerts.median(weeks) else { return }
        let after = aggregates.rules.zone.end(of: aggregates.today - 7)
        let value = Double(
            try history.cached(name) { () throws(DatabaseFailure) in
                Int64(try history.store.departures(on: top.ladder, from: top.name, after: after, until: .max))
            })
        if Alerts.isSignificantlyHigher(value, than: baseline) {
            alerts.append(
                Alert(
                    id: "left_best", severity: .high, since: aggregates.today - 6, value: value, baseline: baseline,
                    moved: MovementQuery(days: 7, ladder: top.ladder, from: .rung(top.name), to: nil)))
        }
    }

    private mutating func addChurn(_ aggregates: CustomerAggregates, _ daily: DailyAggregates) {
        let weeks = Alerts.weeks.compactMap {
            daily.churnRate(Alerts.churnPeriodIndex, until: aggregates.today - 7 * $0)
        }
        guard weeks.count >= Alerts.minWeeks, let baseline = Alerts.median(weeks),
            let lost = LostRungs(aggregates.rules),
            let value = daily.churnRate(Alerts.churnPeriodIndex, until: aggregates.today)
        else { return }
        let standardDeviation = (baseline * (1 - baseline) / Double(max(1, aggregates.customers))).squareRoot()
        if value > baseline + max(0.005, 3 * standardDeviation) {
            let days = Int64(CustomerAggregates.periods[Alerts.churnPeriodIndex])
            let (condition, moved) = lost.arrivals(within: days)
            alerts.append(
                Alert(
                    id: "churn", severity: .high, since: aggregates.today - days + 1, value: value, baseline: baseline,
                    isShare: true, condition: condition, moved: moved))
        }
    }

    private mutating func addRejections(_ history: HistoryQueries) throws(DatabaseFailure) {
        let (now, day) = (TrustedClock.systemClocks().real, CivilTime.millisecondsPerDay)
        func count(_ since: Int64, _ until: Int64) throws(DatabaseFailure) -> Double {
            let traffic = try history.store.traffic(byDeadLetterReason: true, since: since, until: until)
            return traffic.reduce(0) { $0 + Double($1.count) }
        }
        let value = try count(now - day, .max)
        guard value > 0 else { return }
        // Days without rejections have no rows in the store, so they count as zero.
        var days: [Double] = []
        for daysAgo in 1...Int64(14) { days.append(try count(now - (daysAgo + 1) * day, now - daysAgo * day)) }
        let baseline = Alerts.median(days) ?? 0
        if Alerts.isSignificantlyHigher(value, than: baseline) {
            alerts.append(
                Alert(id: "rejected", severity: .medium, value: value, baseline: baseline, view: "operations"))
        }
    }

    private mutating func addOneOrderShort(_ aggregates: CustomerAggregates) {
        guard let condition = Alerts.oneOrderShortCondition(aggregates.rules), aggregates.oneOrderShort > 0 else {
            return
        }
        alerts.append(
            Alert(
                id: "one_order_short", severity: .opportunity, value: Double(aggregates.oneOrderShort),
                condition: condition))
    }

    /// Returns a rule that selects the customers who are one order short of the top rung. Returns nil if that rung's
    /// rule does not require a number of orders.
    static func oneOrderShortCondition(_ rules: Ruleset) -> String? {
        guard let top = TopRung(rules), let rule = top.rule else { return nil }
        return RuleText(rule).oneOrderShort.map { "\($0) && \(top.ladder) != \"\(top.name)\"" }
    }
}
