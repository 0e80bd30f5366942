// Shows the first rows of a SQL source as rfmd understands them, and asks whether to add it.
import Config
import Import
import Intake
import Model
import Pull
import Settings
import Tables
import TextIO

extension PullAddition {
    private static let shownRows = 5
    private static let shownStatuses = 20
    private static let checkedRows = 1_000

    func preview(_ source: SQLSource) throws {
        let rows = try firstRows(of: source)
        let columns = source.columnNames
        if request.query != nil { declareUsualFields(among: columns) }
        let configuration = try change.load()
        let preview = try PullPreview(rows.map(\.value), topic: topic, configuration)
        let translation = Self.caseExpression(for: preview.unknownStatuses)
        if let reason = preview.reasonIfAllAreRejected {
            change.reporter.result(translation.map { ShellText.escaped($0) + "\n" }.joined())
            throw TextFailure(
                text: "nothing was changed, because every row would be rejected: \(ShellText.escaped(reason))")
        }
        let zone = source.zone
        var lines = rows.isEmpty ? ["The query returns no rows yet."] : table(of: rows, preview.reports, zone: zone)
        lines += preview.rejectionNotes(among: "first") + preview.skipNotes(among: "first") + translation
        if source.endsWithLimit { lines.append("Remove the query's LIMIT, or rfmd will miss the orders beyond it.") }
        if let note = noteOnUnread(columns, configuration) { lines.append(note) }
        lines += [
            "Times without a zone are read in \(zone.name)."
                + (zone.name == "UTC" ? "" : " If the database stores UTC, add --set pull.zone=UTC.")
        ]
        if columns.contains("updated_at") {
            lines.append(
                "A row whose time of change is NULL is fetched only if the query allows for that (docs/orders/sql.md).")
        }
        change.reporter.result(lines.map { ShellText.escaped($0) + "\n" }.joined())
        if change.changesText { try confirm(preview) }
    }

    /// Returns the lines that show how the query can translate these statuses.
    private static func caseExpression(for statuses: [String]) -> [String] {
        if statuses.isEmpty { return [] }
        let branches = statuses.prefix(shownStatuses).map {
            "    WHEN '\($0.replacing("'", with: "''"))' THEN '\(StatusWords.mappingStatus($0) ?? "?")'"
        }
        return [
            "Translate the statuses in the query, with your own column in place of COLUMN. Check that each gets 'counts' if",
            "such an order is paid, 'gone' if it is cancelled, or else 'pending':", "  CASE CONCAT(COLUMN)",
        ] + branches + ["    ELSE CONCAT(COLUMN) END AS status"]
    }

    private func firstRows(of source: SQLSource) throws(PullFailure) -> [PulledOrder] {
        // Only an error ends a read early.
        let enough = PullFailure("the preview is complete", remedy: "")
        var (rows, values) = ([PulledOrder](), [String: [UInt8]]())
        do throws(PullFailure) {
            _ = try source.read(since: nil, from: nil) { row throws(PullFailure) in
                let earlier = values.updateValue(row.value, forKey: row.id)
                if let earlier, earlier != row.value { throw PullFailure.repeated(row.id) }
                rows.append(row)
                if rows.count == Self.checkedRows { throw enough }
            }
        } catch {
            if error != enough { throw error }
        }
        return rows
    }

    private func declareUsualFields(among columns: [String]) {
        let usual = PortraitSchema.usual
        change.declare(
            PortraitSchema(
                attributes: usual.attributes.filter { columns.contains($0.name) },
                dimensions: usual.dimensions.filter { columns.contains($0) }))
    }

    private func table(of rows: [PulledOrder], _ reports: [RecordReport], zone: ZoneTable) -> [String] {
        let cells = zip(rows, reports).prefix(Self.shownRows).map { row, report -> [String] in
            if case .rejected = report.outcome { return [row.id, "", "", "", "", "rejected"] }
            guard case .event = report.outcome else { return [row.id, "", "", "", "", report.category] }
            func cell(_ name: String) -> String { report.lines.first { $0.name == name }?.value ?? "" }
            let local = CivilTime.parse(cell("time")).map(zone.local)
            let placed = local.map { String(CivilTime.text($0).prefix(16)).replacing("T", with: " ") } ?? ""
            return [cell("order"), cell("customer"), placed, cell("amount"), cell("returned"), cell("status")]
        }
        let heading = ["order", "customer", "placed (\(zone.name))", "amount", "returned", "status"]
        return ["The first rows, as rfmd understands them:"] + TextTable.lines([heading] + cells)
    }

    private func noteOnUnread(_ columns: [String], _ configuration: Configuration) -> String? {
        let known = configuration.sources.filter { $0.topic == topic }.flatMap(\.usedMembers).sorted()
        let unread = columns.filter { !known.contains($0) }.map { $0 + Spelling.hint($0, among: known) }
        return unread.isEmpty
            ? nil : "rfmd stores these columns, but does not read them: \(unread.joined(separator: ", "))."
    }
}
