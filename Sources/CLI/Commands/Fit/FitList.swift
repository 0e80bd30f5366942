// Formats the output of `rfmd fit --list`: the published fits, newest first, each with its status under the configured
// rules. A fit is a churn model plus population statistics. The active fit is "in force". A scheduled fit that would
// move too many customers to another segment is "held back": it is published but not activated.
import Codec
import Config
import Model
import Rules
import TextIO
import Worker

struct FitList {
    private enum Status: String {
        case inForce = "in_force"
        case heldBack = "held_back"
        /// The fit is not active, but `--restore` could activate it.
        case unused
        /// The fit does not provide everything that the rules need.
        case unusable
    }

    private let rows: [(record: FitRecord, status: Status, remark: String)]

    init(_ fits: PublishedFits, _ configuration: Configuration) {
        let inForce = fits.inForce(for: configuration.compiled)
        // A held-back fit that was later restored has two records. List each fit only once.
        var listedIDs: Set<String> = []
        let records = fits.records.filter { listedIDs.insert($0.fit.id).inserted || $0 == inForce }
        rows = records.map { record in
            if record == inForce { return (record, .inForce, "in force") }
            if record == fits.heldBack, let ratio = record.movedRatio {
                return (record, .heldBack, "held back: would move \(Int((ratio * 100).rounded())) %")
            }
            return record.fit.shortfall(for: configuration.compiled).map { (record, .unusable, $0) } ?? (
                record, .unused, ""
            )
        }
    }

    var text: String {
        if rows.isEmpty { return "No fit has been published.\n" }
        let lines = rows.map { record, _, remark in
            [
                record.fit.id, String(CivilTime.text(record.publishedAt).prefix(16)) + "Z",
                String(CivilTime.text(record.fit.asOf).prefix(10)), String(record.fit.customers),
                record.fit.model.map { "\($0.horizon)d" } ?? "no model", remark,
            ]
        }
        return TextTable.lines([["fit", "published", "data up to", "customers", "horizon", "status"]] + lines)
            .map { $0 + "\n" }.joined()
    }

    /// The fits as JSON, one object per line.
    var json: String {
        rows.map { record, status, _ in
            "{\"id\":\"\(record.fit.id)\",\"status\":\"\(status.rawValue)\",\"published_at\":\"\(CivilTime.text(record.publishedAt))\","
                + "\"as_of\":\"\(CivilTime.text(record.fit.asOf))\",\"customers\":\(record.fit.customers),"
                + "\"horizon_days\":\(record.fit.model.map { String($0.horizon) } ?? "null")}\n"
        }.joined()
    }
}
