// Decides which days an alert may be about, and which may be its baseline. Otherwise the first start, an import or a
// recount would look like a change in the customers' behaviour.
import History
import Model
import Rules

struct ObservedDays {
    /// The last day that rfmd did not watch from start to end with its present customers.
    private var lastUnobserved = Int64.min
    /// The recorded days before an import or a recount, whose counts are about other customers.
    private var outdated: DayRange?

    init(_ daily: DailyAggregates) throws(DatabaseFailure) {
        let aggregates = daily.aggregates
        // Files are all past, and their alerts are not published.
        if aggregates.days.hasArchive { return }
        if aggregates.emitFrom != .min { lastUnobserved = aggregates.rules.zone.day(of: aggregates.emitFrom) }
        guard let store = daily.history?.store else { return }
        let firstRecorded = try store.reconstruction().map { $0.lastDay + 1 } ?? .min
        let jump = try store.lastJumpDay() ?? .min
        lastUnobserved = max(lastUnobserved, firstRecorded, jump)
        if jump > firstRecorded { outdated = firstRecorded...jump }
    }

    func covers(_ alert: Alerts.Alert) -> Bool { alert.since.map { $0 > lastUnobserved } ?? true }

    func baselinePeriods(for days: DayRange) -> [DayRange] {
        Alerts.baselinePeriods(for: days).filter { outdated?.overlaps($0) != true }
    }
}
