// Decides to which day a stored change belongs.
//
// A change has the time at which it was decided. In a shop that lives on files, that is the time of the upload, which
// may be days or years after the orders. Reports count an upload's changes on the last whole day of its files.
import History
import Model

package struct ChangeCalendar: Sendable {
    let zone: ZoneTable
    /// The last whole day of each upload, and a time in ms by which its changes had been decided, oldest first.
    private var files: [(day: Int64, decidedBy: Int64)] = []
    /// The uploads whose changes were recorded. A reconstructed change already has the time of its order.
    private var recorded: [(day: Int64, decidedBy: Int64)] = []

    private static let (filesKey, latestKey) = ("file decided by", "orders known until")

    package init(_ zone: ZoneTable, _ store: HistoryStore?) throws(DatabaseFailure) {
        self.zone = zone
        guard let store else { return }
        files = try store.dailyValues(Self.filesKey, from: .min, to: .max).map { ($0, $1) }.sorted { $0.day < $1.day }
        if files.isEmpty { return }
        let lastReconstructedDay = try store.reconstruction()?.lastDay ?? .min
        recorded = files.filter { $0.day >= lastReconstructedDay }
    }

    /// Stores the time of the first scan that shows an upload.
    static func noteFile(_ aggregates: CustomerAggregates, in store: HistoryStore) throws(DatabaseFailure) {
        guard let known = aggregates.ordersKnownUntil, let now = aggregates.metadata.latestTime,
            try store.metadataValue(latestKey) != known
        else { return }
        try store.setDailyValues(filesKey, [aggregates.lastWholeDay: now])
        try store.setMetadataValue(latestKey, known)
    }

    /// Returns the time of the last change that can belong to `day`.
    func end(of day: Int64) -> Int64 { max(zone.end(of: day), recorded.last { $0.day <= day }?.decidedBy ?? .min) }

    /// Returns the period (`after`, `until`] in which the changes of `days` were decided.
    package func bounds(of days: DayRange) -> (after: Int64, until: Int64) {
        (end(of: days.lowerBound - 1), end(of: days.upperBound))
    }

    /// Returns `days`, extended at both ends so that it has either all or none of the days of each upload.
    func wholeFiles(_ days: DayRange) -> DayRange {
        func enclosing(_ day: Int64) -> DayRange {
            guard let before = recorded.last(where: { $0.day <= day }),
                let after = recorded.first(where: { $0.day >= day })
            else { return day...day }
            return before.day...after.day
        }
        return enclosing(days.lowerBound - 1).lowerBound + 1...enclosing(days.upperBound).upperBound
    }

    /// Returns the days whose moves a report on `period` can show for `days`. Chosen dates may lie within one upload,
    /// where nobody would seem to move.
    func moveDays(_ days: DayRange, of period: Period) -> DayRange { period.isRange ? wholeFiles(days) : days }

    /// Returns how far the files had reached before a change was decided at `time`. The first files emit no events, so
    /// they precede every change.
    func endOfFiles(before time: Int64) -> Int64 {
        (files.last { $0.decidedBy < time } ?? files.first).map { min(time, zone.end(of: $0.day)) } ?? time
    }
}
