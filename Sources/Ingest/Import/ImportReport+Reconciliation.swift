// Formats the reconciliation section of the import report. It shows that every row and every amount in the files was
// either imported or left out for a reason.
import Guesser
import Tables

extension Importer {
    private typealias Line = (tally: Tally, text: String)

    /// The maximum number of rows to list for each reason.
    private static let maxListedRows = 20

    var reconciliationSection: String {
        let reconciliation = ledger.reconciliation
        var lines: [Line] = [(reconciliation.read, "in the files")]
        for adjustment in Reconciliation.Adjustment.allCases {
            if let tally = reconciliation.adjustments[adjustment] { lines.append((tally, adjustment.rawValue)) }
        }
        if lines.count > 1 { lines.append((reconciliation.total, "in all")) }
        lines.append((reconciliation.orders, "imported as orders"))
        let others: [Line] =
            [
                (reconciliation.refunds, "imported as refunds"),
                (reconciliation.earlierRefunds, "imported as refunds of earlier imports' orders"),
            ] + exclusionLines
            + [(reconciliation.difference, "not accounted for: please report this bug")]
        return "Reconciliation\n" + aligned(lines + others.filter { !$0.tally.isEmpty }) + fillDownCustomerHint
    }

    private var exclusionLines: [Line] {
        tables.indices.flatMap { table in
            ExclusionReason.allCases.map { reason -> Line in
                let exclusion = ledger.reconciliation.exclusion(reason, table: table)
                let rows = rowList(
                    of: Set(exclusion.rowNumbers).sorted(), count: exclusion.tally.rows, tables[table],
                    ofOrders: reason == .noItems || reason == .noPayments)
                return (exclusion.tally, "left out, \(reason.rawValue): \(rows)")
            }
        }
    }

    /// Formats the lines as a table, with one column for the row count and one for each currency.
    private func aligned(_ lines: [Line]) -> String {
        let currencies = Set(lines.flatMap(\.tally.sums.keys)).sorted()
        var columns = [["rows"] + lines.map { $0.tally.rows == 0 ? "" : "\($0.tally.rows)" }]
        for index in currencies {
            let (code, exponent) = index < 0 ? ("no currency", 2) : ledger.currencies[Int(index)]
            columns.append([code] + lines.map { line in line.tally.sums[index].map { money($0, exponent) } ?? "" })
        }
        var rows = Array(repeating: "", count: lines.count + 1)
        for column in columns {
            let width = (column.map(\.count).max() ?? 0) + 2
            for (row, cell) in column.enumerated() {
                rows[row] += String(repeating: " ", count: width - cell.count) + cell
            }
        }
        return zip(rows.dropFirst(), lines).reduce("\(rows[0])\n") { "\($0)\($1.0)  \($1.1.text)\n" }
    }

    /// Formats the first few row numbers, followed by "and N more" if needed. `count` is the total number of rows.
    /// The rows of a joined table are those of its items, unless `ofOrders` is set.
    func rowList(of rows: [Int], count: Int, _ parsed: ParsedTable, ofOrders: Bool = false) -> String {
        let name = (ofOrders ? parsed.table.orderTables : [parsed.table]).map(\.name).joined(separator: " or ")
        let listed = rows.prefix(Importer.maxListedRows)
        let count = max(count, rows.count)
        let suffix = count > listed.count ? " and \(count - listed.count) more" : ""
        let numbers = listed.map { "\($0)" }.joined(separator: ", ")
        return
            "\(tables.count > 1 || !parsed.table.orderTables.isEmpty ? "\(name), " : "")row\(listed.count > 1 ? "s" : "") \(numbers)\(suffix)"
    }

    /// A hint about `--named-once`, or an empty string. The hint is given only if a table seems to name the customer on
    /// just the first row of each group. In any other table, the option would attribute anonymous sales to the customer
    /// of the previous row.
    private var fillDownCustomerHint: String {
        let mayApply = tables.indices.contains { index in
            let profile = tables[index].table.profiles[tables[index].columns.customers[0]]
            return profile.isMostlyDistinct && profile.filledRows < profile.rows
                && !ledger.reconciliation.exclusion(.noCustomer, table: index).tally.isEmpty
        }
        return mayApply && !choices.inheritsCustomerFromAbove
            ? "  Use --named-once to fill empty customer cells from the row above, but only if none is an anonymous sale.\n"
            : ""
    }
}
