// Detects unusual values for the overview. The baseline comes from the history store, and no alert is raised if the
// history is too short.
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
        var usual: Double?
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
                json.text("id", id)
                json.text("severity", severity.rawValue)
                json.text("since", since.map(dayText))
                write("value", value)
                write("usual", usual)
                json.text("unit", isShare ? "share" : "count")
                json.text("view", view)
                json.text("where", condition)
                MovementQuery.write(moved, to: json)
            }
        }
    }

    /// The index of the 30-day period, over which the churn rate is checked.
    static let period = 1
    /// The past weeks that form the baseline, and how many of them must have data.
    private static let (weeks, leastWeeks): (ClosedRange<Int64>, Int) = (1...8, 4)

    private(set) var found: [Alert] = []

    init(_ census: CustomerAggregates, _ known: KnownDays, _ past: HistoryQueries?) throws(DatabaseFailure) {
        if let past {
            try addDepartures(census, past)
            addLosses(census, known)
            try addRejections(past)
        }
        addAlmostBest(census)
    }

    /// Returns true if a count exceeds the baseline by more than chance is likely to explain: by three standard
    /// deviations of a Poisson count, and by at least five.
    static func isMore(_ value: Double, than usual: Double) -> Bool {
        value >= usual + max(5, 3 * usual.squareRoot())
    }

    static func median(_ values: [Double]) -> Double? {
        let sorted = values.sorted()
        return sorted.isEmpty ? nil : (sorted[(sorted.count - 1) / 2] + sorted[sorted.count / 2]) / 2
    }

    private mutating func addDepartures(_ census: CustomerAggregates, _ past: HistoryQueries) throws(DatabaseFailure) {
        guard let best = HistoryQueries.best(census) else { return }
        let name = HistoryQueries.leftFigure(best)
        let known = try past.store.figures(name, from: census.today - 7 * Alerts.weeks.upperBound, to: census.today)
        let weeks = Alerts.weeks.compactMap { known[census.today - 7 * $0].map { Double($0) } }
        guard weeks.count >= Alerts.leastWeeks, let usual = Alerts.median(weeks) else { return }
        let after = census.rules.zone.end(of: census.today - 7)
        let value = Double(
            try past.remembered(name) { () throws(DatabaseFailure) in
                Int64(try past.store.departures(on: best.ladder, from: best.rung, after: after, until: .max))
            })
        if Alerts.isMore(value, than: usual) {
            found.append(
                Alert(
                    id: "left_best", severity: .high, since: census.today - 6, value: value, usual: usual,
                    moved: MovementQuery(days: 7, ladder: best.ladder, from: .rung(best.rung), to: nil)))
        }
    }

    private mutating func addLosses(_ census: CustomerAggregates, _ known: KnownDays) {
        let weeks = Alerts.weeks.compactMap { known.lostRate(Alerts.period, until: census.today - 7 * $0) }
        guard weeks.count >= Alerts.leastWeeks, let usual = Alerts.median(weeks),
            let lost = HistoryQueries.lost(census),
            let value = known.lostRate(Alerts.period, until: census.today)
        else { return }
        let spread = (usual * (1 - usual) / Double(max(1, census.customers))).squareRoot()
        if value > usual + max(0.005, 3 * spread) {
            let days = Int64(CustomerAggregates.periods[Alerts.period])
            found.append(
                Alert(
                    id: "churn", severity: .high, since: census.today - days + 1, value: value, usual: usual,
                    isShare: true,
                    moved: MovementQuery(days: days, ladder: lost.ladder, from: .somewhere, to: lost.rung)))
        }
    }

    private mutating func addRejections(_ past: HistoryQueries) throws(DatabaseFailure) {
        let (now, day) = (TrustedClock.machine().real, CivilTime.millisecondsPerDay)
        func count(_ since: Int64, _ until: Int64) throws(DatabaseFailure) -> Double {
            let traffic = try past.store.traffic(areReasons: true, since: since, until: until)
            return traffic.reduce(0) { $0 + Double($1.count) }
        }
        let value = try count(now - day, .max)
        guard value > 0 else { return }
        // Days without rejections have no rows in the store, so they count as zero.
        var days: [Double] = []
        for back in 1...Int64(14) { days.append(try count(now - (back + 1) * day, now - back * day)) }
        let usual = Alerts.median(days) ?? 0
        if Alerts.isMore(value, than: usual) {
            found.append(
                Alert(id: "rejected", severity: .medium, value: value, usual: usual, view: "operations"))
        }
    }

    private mutating func addAlmostBest(_ census: CustomerAggregates) {
        guard let condition = Alerts.almostBest(census.rules), census.almostBest > 0 else { return }
        found.append(
            Alert(
                id: "one_order_short", severity: .opportunity, value: Double(census.almostBest), condition: condition))
    }

    /// Returns a rule that selects the customers who are one order short of the top rung. Returns nil if that rung's
    /// rule does not require a number of orders.
    static func almostBest(_ rules: Ruleset) -> String? {
        guard let ladder = rules.ladders.first?.source, let rung = ladder.rungs.first, let rule = rung.rule else {
            return nil
        }
        return RuleText(rule).oneOrderShort.map { "\($0) && \(ladder.name) != \"\(rung.name)\"" }
    }
}
