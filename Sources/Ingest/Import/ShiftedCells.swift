// Recognises a printed report whose cells do not stand under their headers. No option can read such a file, so its
// refusal must not advise any.
import Guesser
import Tables

enum ShiftedCells {
    static func refusal(for table: Table) -> Refusal? {
        areShifted(table.sample, below: table.columns.map(\.text)) ? refusal(table.name) : nil
    }

    /// Judges a text file in which no header was found. Rows of unequal widths can hide the file's separator.
    static func refusal(for file: any ImportFile) -> Refusal? {
        guard let bytes = try? file.firstBytes(16_384) else { return nil }
        let lines = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        for separator: Character in [";", "\t", ","] {
            let rows = lines.map { $0.split(separator: separator, omittingEmptySubsequences: false).map(String.init) }
            let header = rows.firstIndex { row in row.count { !ColumnName($0).concepts.isEmpty } >= 3 }
            if let header, areShifted(Array(rows[(header + 1)...]), below: rows[header]) {
                return refusal(file.shortName)
            }
        }
        return nil
    }

    /// Returns whether most rows have a value below no header, and none below the header of an amount, a time or
    /// a customer.
    private static func areShifted(_ rows: [[String]], below header: [String]) -> Bool {
        let named = Set(header.indices.filter { !header[$0].isEmpty })
        guard let first = named.min(), let last = named.max(), last - first >= named.count else { return false }
        let needed = named.filter { ColumnName(header[$0]).hasAny([.total, .amount, .price, .time, .customer]) }
        return rows.mostly { row in
            let filled = Set(row.indices.filter { !row[$0].isEmpty })
            return !filled.isSubset(of: named) && !needed.isSubset(of: filled)
        }
    }

    private static func refusal(_ name: String) -> Refusal {
        Refusal(
            FileProblem(.shifted, name),
            "\(name): its cells are not under their headers, as in a report that is laid out for printing. Export "
                + "the orders as plain data, with one column for each header")
    }
}
