// Reports in API responses which days of the history were reconstructed from orders, and which of those are estimates.
import History
import Model

package struct ReconstructedPast {
    package let isRunning: Bool
    /// Whether figures are missing because the last replay failed.
    private let hasFailed: Bool
    package let stored: Reconstruction?

    package init(isRunning: Bool, hasFailed: Bool = false, stored: Reconstruction?) {
        (self.isRunning, self.hasFailed, self.stored) = (isRunning, hasFailed, stored)
    }

    package func write(to json: JSONWriter) {
        // A reconstruction has no days if all of its orders are from the first recorded day.
        let past = stored.flatMap { $0.firstDay <= $0.lastDay ? $0 : nil }
        guard isRunning || hasFailed || past != nil else { return json.string("reconstruction", nil) }
        json.object("reconstruction") {
            json.bool("running", isRunning)
            if hasFailed { json.bool("failed", true) }
            json.string("from", past.map { dayText($0.firstDay) })
            json.string("until", past.map { dayText($0.lastDay) })
            json.array("estimates") {
                for reason in Reconstruction.Estimate.allCases {
                    guard let day = past?.estimates[reason] else { continue }
                    json.object {
                        json.string("reason", reason.rawValue)
                        json.string("until", dayText(day))
                    }
                }
            }
        }
    }

    /// Writes whether the segment sizes of a day are reconstructed, and whether they are an estimate.
    package func writeMarks(day: Int64, to json: JSONWriter) {
        write(isReconstructed: stored.map { $0.firstDay <= day && day <= $0.lastDay } ?? false, day: day, to: json)
    }

    /// Writes whether a change is reconstructed, and whether it is an estimate.
    package func writeMarks(_ change: HistoryStore.StoredChange, _ zone: ZoneTable, to json: JSONWriter) {
        write(
            isReconstructed: change.isReconstructed, day: min(zone.day(of: change.at), stored?.lastDay ?? .max),
            to: json
        )
    }

    private func write(isReconstructed: Bool, day: Int64, to json: JSONWriter) {
        json.bool("reconstructed", isReconstructed)
        json.bool("estimated", isReconstructed && day <= stored?.estimates.values.max() ?? .min)
    }
}
