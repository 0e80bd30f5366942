// Formats a customer as a row of a list, either as JSON or as a line of a table.
import Codec
import Engine
import Model
import Rules

package enum RowFormat: String, Sendable {
    case json, ndjson, csv
    /// Tab-separated text for a terminal. Cells never contain tabs.
    case table
    /// CSV for Excel, in a locale whose decimal separator is a comma or a point. Ids and phone numbers stay text.
    case excelWithComma, excelWithPoint

    /// Creates the CSV format that the `excel` parameter selects.
    package init(csv parameters: [String: String]) throws(Problem) {
        switch parameters["excel"] ?? "" {
        case "": self = .csv
        case "comma": self = .excelWithComma
        case "point": self = .excelWithPoint
        case let other: throw .invalidParameter("excel", other, "expected the decimal separator: comma or point")
        }
    }

    package var isCSV: Bool { self == .csv || self == .excelWithComma || self == .excelWithPoint }

    package var contentType: String {
        switch self {
        case .json: "application/json"
        case .ndjson: "application/x-ndjson"
        case .csv, .excelWithComma, .excelWithPoint: "text/csv; charset=utf-8; header=present"
        case .table: "text/plain; charset=utf-8"
        }
    }
}

/// One shard's rows of a list. It is only valid while that shard is being queried.
struct ShardRows {
    let header: [UInt8]
    /// Appends a customer's row, or nothing if they are not on the list.
    let append: (_ ordinal: Int, ByteBuffer) -> Void
    private let out = ByteBuffer(capacity: 1_024)

    func text(of ordinal: Int) -> [UInt8]? {
        out.removeAll()
        append(ordinal, out)
        return out.count == 0 ? nil : out.array
    }
}

/// Writes the rows of one shard's customers. It is only valid while that shard is being queried.
package struct RowWriter {
    private let format: RowFormat
    private let reader: ScoredReader
    private let rules: Ruleset
    private let line: StateLine
    private let cells: CellWriter
    private let portraitFields: PortraitFields
    /// The scores that have a column. A terminal has no room for all of them.
    private let scores: [Score]
    /// The names of the ladders (segmentations) on which a grace period can delay a downgrade. Each has a column for
    /// the time at which the downgrade takes effect.
    private let laddersWithGrace: [String]

    package init(_ format: RowFormat, _ reader: ScoredReader, showsContacts: Bool) {
        let rules = reader.decisions.query.rules
        (self.format, self.reader, self.rules) = (format, reader, rules)
        line = StateLine(rules)
        cells = CellWriter(format: format, zone: rules.zone)
        portraitFields = PortraitFields(rules, showsContacts: showsContacts)
        let shown: [Score] = format == .table ? [.churnRisk, .recency, .frequency, .monetary] : Score.allCases
        scores = shown.filter { !rules.hasLadder(named: $0.name) }
        laddersWithGrace = rules.ladders.map(\.source).filter { $0.grace > 0 }.map(\.name)
            .filter { !rules.hasLadder(named: "\($0)_downgrade_at") }
    }

    /// The rules' time windows in display order, shortest first.
    private var windows: [(number: Int, days: Int)] {
        rules.windows.enumerated().map { ($0.offset, $0.element) }.sorted { $0.days < $1.days }
    }

    /// Returns the header row, or no bytes if the format has no header. The columns start with the id and
    /// `extraColumns`, and end with `lastColumns` followed by the customer's attributes and tags.
    package func header(_ extraColumns: [String] = [], last lastColumns: [String] = []) -> [UInt8] {
        guard format.isCSV || format == .table else { return [] }
        var names =
            ["customer_id"] + extraColumns + rules.ladders.map(\.source.name) + [
                "recency", "orders_total", "spend_total",
            ]
            + windows.flatMap { ["orders_\($0.days)d", "spend_\($0.days)d"] }
            + ["first_seen", "last_order", "last_event", "warnings"]
        names += scores.map(\.name) + laddersWithGrace.map { "\($0)_downgrade_at" } + lastColumns
        names += portraitFields.columns(isForFile: format.isCSV)
        return header(naming: names)
    }

    package var mailHeader: [UInt8] { header(naming: ["customer_id"] + portraitFields.mailColumns.map(\.name)) }

    package func appendForMail(_ ordinal: Int, to out: ByteBuffer) {
        let portrait = reader.decisions.portrait(of: ordinal)
        let values = portraitFields.mailColumns.map { portraitFields.cell($0.field, portrait) }
        reader.withCustomer(ordinal) { cells.append([.id($0.id)] + values, to: out) }
    }

    private func header(naming names: [String]) -> [UInt8] {
        let out = ByteBuffer(capacity: 512)
        // Without a byte order mark, Excel assumes the Windows code page instead of UTF-8.
        if format.isCSV { out.append(contentsOf: [0xEF, 0xBB, 0xBF]) }
        cells.append(names.map { .text($0) }, to: out)
        return out.array
    }

    /// Appends a customer's row. `fields` adds members to a JSON row. In a table row, `extraCells` and `lastCells` fill
    /// the additional columns that were passed to `header`.
    package func append(
        _ ordinal: Int, to out: ByteBuffer, fields: ((JSONWriter) -> Void)? = nil,
        cells extraCells: [CellWriter.Cell] = [], last lastCells: [CellWriter.Cell] = []
    ) {
        var (allFields, lastCells) = (fields, lastCells)
        if format.isCSV || format == .table {
            lastCells += portraitFields.cells(reader.decisions.portrait(of: ordinal), isForFile: format.isCSV)
        } else if !portraitFields.members.isEmpty {
            allFields = { json in
                fields?(json)
                portraitFields.write(portraitFields.members, of: reader.decisions.portrait(of: ordinal), to: json)
            }
        }
        reader.withCustomer(ordinal) { append($0, to: out, allFields, extraCells, lastCells) }
    }

    private func append(
        _ customer: CustomerView, to out: ByteBuffer, _ fields: ((JSONWriter) -> Void)?,
        _ extraCells: [CellWriter.Cell], _ lastCells: [CellWriter.Cell]
    ) {
        switch format {
        case .json, .ndjson:
            line.appendUnclosed(customer, to: out)
            if let fields {
                let json = JSONWriter()
                json.object { fields(json) }
                out.append(contentsOf: ",")
                out.append(contentsOf: Array(json.out.array.dropFirst().dropLast()))
            }
            out.append(contentsOf: "}")
            if format == .ndjson { out.append(contentsOf: "\n") }
        case .csv, .excelWithComma, .excelWithPoint, .table:
            var row: [CellWriter.Cell] = [.id(customer.id)] + extraCells + customer.rungs.map { .text($0) }
            row += [
                .number(customer.recency), .number(customer.ordersTotal),
                .money(customer.spendTotal, rules.currencyExponent),
            ]
            for (number, _) in windows {
                row.append(.number(customer.windows[number].orders))
                row.append(.money(customer.windows[number].spend, rules.currencyExponent))
            }
            row += [.timestamp(customer.firstSeen), .timestamp(customer.lastOrder), .timestamp(customer.lastEvent)]
            row.append(.text(customer.warnings.joined(separator: " ")))
            row += scores.map { cell($0, of: customer) }
            row += laddersWithGrace.map { name in .timestamp(customer.pendingDowngrades.first { $0.ladder == name }?.at)
            }
            cells.append(row + lastCells, to: out)
        }
    }

    private func cell(_ score: Score, of customer: CustomerView) -> CellWriter.Cell {
        let value = customer.scores.isEmpty ? nil : customer.scores[Int(score.rawValue)]
        switch score.unit {
        case .millionths: return format == .table ? .money(value.map { ($0 + 5_000) / 10_000 }, 2) : .money(value, 6)
        case .minorUnits: return .money(value, rules.currencyExponent)
        case .whole: return .number(value)
        }
    }
}
