// Keeps breaks out of the alerts about moves. An alert's value always counts recorded moves. Its baseline is restated
// for the periods before the last break's grace period ended, because other rules have another usual number of moves.
import History
import Model

extension DailyAggregates {
    /// The same values without any restatement.
    var record: DailyAggregates {
        var record = self
        record.sources = [:]
        return record
    }

    /// Returns the usual value for `days`, or nil if too few earlier periods are known.
    func baseline(
        for days: DayRange, on ladder: Int,
        _ measure: (DailyAggregates, [DayRange]) throws(DatabaseFailure) -> [DayRange: Double]
    ) throws(DatabaseFailure) -> Double? {
        let periods = Alerts.baselinePeriods(for: days)
        var before: [DayRange] = []
        for period in periods where try objection(toComparing: period, on: ladder, among: [.disturbed]) != nil {
            before.append(period)
        }
        let since = periods.filter { !before.contains($0) }
        let known = try Array(measure(self, before).values) + Array(measure(record, since).values)
        guard known.count >= Alerts.minWeeks, let usual = Alerts.median(known) else { return nil }
        if try objection(toComparing: days, on: ladder, among: [.disturbed]) == nil { return usual }
        // Those who move during the grace period began to wait under the former rules.
        return max(usual, Alerts.median(Array(try measure(record, periods).values)) ?? 0)
    }
}
