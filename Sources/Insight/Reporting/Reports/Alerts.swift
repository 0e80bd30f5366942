// Detects unusual values, such as a rise in churn or in dead letters, for the dashboard's overview. Each value is
// compared with a baseline from earlier days. The alerts about segments and churn are not raised until the stored
// history has enough weeks for their baseline.
import History
import Intake
import Model
import Rules
import Threads
import Worker

package struct Alerts {
    package struct Alert {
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
        var link: Link?
        /// The ladder (segmentation) and rung (segment) that the alert is about, if any. For a region alert, `ladder`
        /// holds the attribute's name and `rung` holds its value. For an alert about a source, `rung` holds its topic.
        var ladder: String?
        var rung: String?
        /// The relative change in clicks per customer, for the alert about clicks.
        var clicksRise: Double?
        var isAboutSource = false
        var lastDelivery: Int64?
        /// For the alert about a problem in the shop's health. `rung` holds its kind, and `ladder` its subject.
        var problem: HealthProblem?

        func write(to json: JSONWriter) {
            json.object {
                json.string("id", id)
                writeMeasurement(to: json)
                json.string("view", view)
                json.string("where", condition)
                json.link(link)
                if id == RungEngagement.alertID {
                    json.string("ladder", ladder)
                    json.string("rung", rung)
                }
                writeDetails(to: json)
            }
        }

        /// Writes the fields that only one kind of alert has.
        func writeDetails(to json: JSONWriter) {
            if id == RungEngagement.alertID {
                json.ratio("clicks_rise", clicksRise)
            } else if id == RegionOrders.alertID {
                json.string("attribute", ladder)
                json.string("region", rung)
            } else if isAboutSource {
                json.string("input", rung == Flow.wholeShop ? nil : rung)
                json.timestamp("last_delivery", lastDelivery)
            } else if id == AlertDecision.problemID {
                json.string("problem", rung)
                json.string("about", ladder)
                json.string("text", problem?.text)
                json.string("remedy", problem?.remedy)
            }
        }

        /// Writes the fields that appear both in the overview and in the alert's events.
        func writeMeasurement(to json: JSONWriter) {
            func write(_ key: String, _ value: Double?) {
                if isShare { return json.ratio(key, value) }
                json.decimal(key, value.map { Int128($0.rounded()) }, digits: 0)
            }
            json.string("severity", severity.rawValue)
            json.string("since", since.map(dayText))
            write("value", value)
            write("usual", baseline)
            json.string("unit", isShare ? "share" : isAboutSource ? "hours" : "count")
        }
    }

    /// The measurement for an alert, whether or not it is unusual enough to raise the alert.
    package struct Reading {
        var alert: Alert
        var isUnusual = false
        /// Whether a rung's or region's change is large enough to matter, even if it is not significant.
        var isLarge = false
        /// One reading per rung or region, most significant first. It is empty unless the alert tests such groups.
        var groups: [Reading] = []
    }

    /// The past weeks that form the baseline, and how many of them must have data.
    static let (weeks, minWeeks): (ClosedRange<Int64>, Int) = (1...8, 4)
    private static let churnDays: Int64 = 30
    package static let lookbackDays = churnDays + 7 * weeks.upperBound
    /// The maximum number of rungs or regions that the overview lists for one alert.
    private static let maxGroups = 3

    /// An alert has no reading if the history lacks its value or its baseline.
    package private(set) var readings: [Reading] = []
    private var opportunities: [Alert] = []
    private let observed: ObservedDays

    var alerts: [Alert] {
        readings.flatMap { ($0.groups.isEmpty ? [$0] : $0.groups).filter(\.isUnusual).prefix(Alerts.maxGroups) }
            .map(\.alert) + opportunities
    }

    package init(_ daily: DailyAggregates) throws(DatabaseFailure) {
        observed = try ObservedDays(daily)
        if let history = daily.history {
            try addDepartures(daily)
            try addChurn(daily)
            try addRejections(history)
            if let reading = try RungEngagement.reading(daily.aggregates, history.store, observed) {
                readings.append(reading)
            }
        }
        addRegions(daily.aggregates)
        addOneOrderShort(daily.aggregates)
        // A usual value is kept, so that it resolves an open alert.
        readings = readings.filter { !$0.isUnusual || observed.covers($0.alert) }
    }

    /// Returns the periods whose values form the baseline for `days`.
    static func baselinePeriods(for days: DayRange) -> [DayRange] { weeks.map { days.earlier(by: 7 * $0) } }

    /// Returns an alert saying that a newly fitted model was held back because `share` of the customers would change
    /// segment. Returns an empty array if `share` is nil.
    static func heldBackRefit(_ share: Double?) -> [Alert] {
        share == nil ? [] : [refit(heldBack: share).alert]
    }

    package static func refit(heldBack share: Double?) -> Reading {
        Reading(
            alert: Alert(id: "refit_held_back", severity: .medium, value: share ?? 0, isShare: true, view: "rules"),
            isUnusual: share != nil)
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

    private mutating func addDepartures(_ daily: DailyAggregates) throws(DatabaseFailure) {
        let rules = daily.aggregates.rules
        var alert = Alert(id: "left_best", severity: .high, value: 0)
        guard let top = TopRung(rules) else { return readings.append(Reading(alert: alert)) }
        let (week, record) = (DayRange(length: 7, until: daily.aggregates.lastWholeDay), daily.record)
        let objection = try record.objection(toComparing: week, on: 0, among: [.otherBasis, .movesOfBreak])
        guard daily.history != nil, objection != .otherBasis else { return }
        let days = try daily.calendar.wholeFiles(week)
        // A file brings all the moves of its days at once, so the earlier weeks are scaled to as many days.
        func departures(_ past: DailyAggregates, _ weeks: [DayRange]) throws(DatabaseFailure) -> [DayRange: Double] {
            let (source, calendar) = (past.source(0), try past.sourceCalendar(0))
            let covered = try past.unbroken(weeks.map(calendar.wholeFiles), on: 0)
            let found = try source.log?.count(.departures(from: top), in: covered, rules.zone) ?? [:]
            var counts: [DayRange: Double] = [:]
            for week in weeks {
                let whole = calendar.wholeFiles(week)
                counts[week] = found[whole].map { Double($0 * days.length) / Double(whole.length) }
            }
            return counts
        }
        // An empty reading resolves an open alert, which repeated breaks would otherwise keep open.
        if objection == .movesOfBreak { return readings.append(Reading(alert: alert)) }
        guard let value = try departures(record, [week])[week],
            let baseline = try daily.baseline(for: week, on: 0, departures)
        else { return }
        (alert.since, alert.value, alert.baseline) = (days.lowerBound, value, baseline)
        (alert.ladder, alert.rung) = (top.ladder, top.name)
        alert.link = try record.link(
            MovementQuery(span: .range(days), ladder: top.ladder, from: .rung(top.name), to: []))
        readings.append(Reading(alert: alert, isUnusual: Alerts.isSignificantlyHigher(value, than: baseline)))
    }

    private mutating func addChurn(_ daily: DailyAggregates) throws(DatabaseFailure) {
        let aggregates = daily.aggregates
        let days = DayRange(length: Alerts.churnDays, until: aggregates.lastWholeDay)
        var alert = Alert(id: "churn", severity: .high, value: 0, isShare: true)
        guard let lost = LostRungs(aggregates.rules) else { return readings.append(Reading(alert: alert)) }
        // During the grace period, new rules already decide whether a waiting customer becomes lost.
        if try daily.objection(toComparing: days, on: lost.index, among: [.disturbed]) != nil {
            return readings.append(Reading(alert: alert))
        }
        let baseline = try daily.baseline(for: days, on: lost.index) { past, earlier throws(DatabaseFailure) in
            try past.churnRates(earlier)
        }
        guard let value = try daily.record.churnRates([days])[days], let baseline else { return }
        (alert.since, alert.value, alert.baseline) = (days.lowerBound, value, baseline)
        alert.link = try daily.record.link(lost.arrivals(in: days))
        let hasLost = try daily.record.hasLostCustomers(before: days)
        let standardDeviation = (baseline * (1 - baseline) / Double(max(1, aggregates.counted(on: lost.index))))
            .squareRoot()
        readings.append(
            Reading(alert: alert, isUnusual: hasLost && value > baseline + max(0.005, 3 * standardDeviation)))
    }

    private mutating func addRejections(_ history: HistoryQueries) throws(DatabaseFailure) {
        let (now, day) = (TrustedClock.systemClocks().real, CivilTime.millisecondsPerDay)
        func count(_ since: Int64, _ until: Int64) throws(DatabaseFailure) -> Double {
            let traffic = try history.store.traffic(byDeadLetterReason: true, since: since, until: until)
            return traffic.reduce(0) { $0 + Double($1.count) }
        }
        let value = try count(now - day, .max)
        var alert = Alert(id: "rejected", severity: .medium, value: value, view: "operations")
        guard value > 0 else { return readings.append(Reading(alert: alert)) }
        // Days without rejections have no rows in the store, so they count as zero.
        var days: [Double] = []
        for daysAgo in 1...Int64(14) { days.append(try count(now - (daysAgo + 1) * day, now - daysAgo * day)) }
        let baseline = Alerts.median(days) ?? 0
        alert.baseline = baseline
        readings.append(Reading(alert: alert, isUnusual: Alerts.isSignificantlyHigher(value, than: baseline)))
    }

    private mutating func addRegions(_ aggregates: CustomerAggregates) {
        let schema = aggregates.rules.schema
        readings.append(
            RegionOrders.reading(
                aggregates.regions, attribute: aggregates.regionField.map { schema.attributes[$0].name } ?? "",
                since: aggregates.today - GroupTest.days, opening: aggregates.days.opening))
    }

    private mutating func addOneOrderShort(_ aggregates: CustomerAggregates) {
        guard let condition = Alerts.oneOrderShortCondition(aggregates.rules), aggregates.oneOrderShort > 0 else {
            return
        }
        opportunities.append(
            Alert(
                id: "one_order_short", severity: .opportunity, value: Double(aggregates.oneOrderShort),
                condition: aggregates.counted(condition, on: 0)))
    }

    /// Returns a rule that selects the customers who are one order short of the top rung. Returns nil if that rung's
    /// rule does not require a number of orders.
    static func oneOrderShortCondition(_ rules: Ruleset) -> String? {
        guard let top = TopRung(rules), let rule = top.rule else { return nil }
        return RuleText(rule).oneOrderShort.map { "\($0) && \(top.ladder) != \"\(top.name)\"" }
    }
}
