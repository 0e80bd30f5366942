// Keeps breaks out of the alerts about moves. An alert's value always counts recorded moves. Its baseline is restated
// for the periods before the last break's grace period ended, because other rules have another usual number of moves.
import History
import Model

struct AlertPeriods {
    let record: DailyAggregates
    private let restated: DailyAggregates
    private let calendar: ChangeCalendar
    private let disturbed: [DayRange]

    init(_ daily: DailyAggregates, on ladder: Int) throws(DatabaseFailure) {
        var record = daily
        record.sources = [:]
        (self.record, restated) = (record, daily)
        (calendar, disturbed) = (try daily.calendar, daily.disturbedDays[ladder] ?? [])
    }

    /// Whether a break or its grace period lies within `days`, or after them.
    func isDisturbed(_ days: DayRange) -> Bool { disturbed.contains { reaches($0, days) || follows($0, days) } }

    /// Whether `days` precede a break or have its own moves, which come at once or when its grace period ends.
    func hasMovesOfBreak(_ days: DayRange) -> Bool {
        disturbed.contains { span in
            // A break may be noted a day late, and its span has a day to spare.
            let (start, end) = (span.lowerBound, max(span.lowerBound, span.upperBound - 2)...span.upperBound)
            return reaches(start...start, days) || reaches(end, days) || follows(span, days)
        }
    }

    /// Returns the usual value for `days`, or nil if too few earlier periods are known.
    func baseline(
        for days: DayRange, _ measure: (DailyAggregates, [DayRange]) throws(DatabaseFailure) -> [DayRange: Double]
    ) throws(DatabaseFailure) -> Double? {
        let periods = Alerts.baselinePeriods(for: days)
        let (before, since) = (periods.filter(isDisturbed), periods.filter { !isDisturbed($0) })
        let known = try Array(measure(restated, before).values) + Array(measure(record, since).values)
        guard known.count >= Alerts.minWeeks, let usual = Alerts.median(known) else { return nil }
        guard isDisturbed(days) else { return usual }
        // Those who move during the grace period began to wait under the former rules.
        return max(usual, Alerts.median(Array(try measure(record, periods).values)) ?? 0)
    }

    /// In a shop that lives on files, an import is dated by the orders, and an edit by the clock.
    private func reaches(_ span: DayRange, _ days: DayRange) -> Bool {
        span.overlaps(calendar.wholeFiles(days)) || span.overlaps(decisionDays(days))
    }

    private func follows(_ span: DayRange, _ days: DayRange) -> Bool {
        let isDatedByOrders = span.lowerBound <= record.aggregates.today
        return span.lowerBound > (isDatedByOrders ? days : decisionDays(days)).upperBound
    }

    private func decisionDays(_ days: DayRange) -> DayRange {
        let (after, until) = calendar.bounds(of: calendar.wholeFiles(days))
        return calendar.zone.day(of: min(after + 1, until))...calendar.zone.day(of: until)
    }
}
