// Formats a customer as a row of a list, either as JSON or as a line of a table.
import Codec
import Engine
import Model
import Rules

enum RowFormat: String, Sendable {
    case json, ndjson, csv
    /// Tab-separated text for a terminal. Cells never contain tabs.
    case table

    var contentType: String {
        switch self {
        case .json: "application/json"
        case .ndjson: "application/x-ndjson"
        case .csv: "text/csv; charset=utf-8; header=present"
        case .table: "text/plain; charset=utf-8"
        }
    }
}

/// Writes customer rows for one rules version.
struct RowWriter {
    private let format: RowFormat
    private let rules: Ruleset
    private let line: StateLine
    private let cells: CellWriter

    init(_ format: RowFormat, _ rules: Ruleset) {
        (self.format, self.rules) = (format, rules)
        line = StateLine(rules)
        cells = CellWriter(isForSpreadsheet: format == .csv, zone: rules.zone)
    }

    /// The windows in display order, shortest first.
    private var windows: [(number: Int, days: Int)] {
        rules.windows.enumerated().map { ($0.offset, $0.element) }.sorted { $0.days < $1.days }
    }

    /// Returns the header row, which is empty for formats that have none. `extraColumns` follow the id.
    func header(_ extraColumns: [String] = []) -> [UInt8] {
        guard format == .csv || format == .table else { return [] }
        let names =
            ["customer_id"] + extraColumns + rules.ladders.map(\.source.name) + [
                "recency", "orders_total", "spend_total",
            ]
            + windows.flatMap { ["orders_\($0.days)d", "spend_\($0.days)d"] }
            + ["first_seen", "last_order", "last_event", "warnings"]
        let out = ByteBuffer(capacity: 512)
        // Without a byte order mark, Excel assumes the Windows code page instead of UTF-8.
        if format == .csv { out.append(contentsOf: [0xEF, 0xBB, 0xBF]) }
        cells.append(names.map { .text($0) }, to: out)
        return out.array
    }

    /// Appends a customer's row. `fields` adds members to a JSON row, and `cells` adds cells to a table row.
    func append(
        _ customer: CustomerView, to out: ByteBuffer, fields: ((JSONWriter) -> Void)? = nil,
        cells extraCells: [CellWriter.Cell] = []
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
        case .csv, .table:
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
            cells.append(row, to: out)
        }
    }
}
