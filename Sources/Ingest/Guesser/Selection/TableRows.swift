// Splits a sheet into several tables where a new header changes the column layout.
import Tables

/// The rows of another source from row `first` up to, but not including, row `end`.
final class TableRows: RowSource {
    private let rows: any RowSource
    private let first: Int
    private let end: Int

    private init(_ rows: any RowSource, from first: Int, until end: Int) {
        (self.rows, self.first, self.end) = (rows, first, end)
    }

    func rewind() throws(Refusal) { try rows.rewind() }

    func next() throws(Refusal) -> Row? {
        while let row = try rows.next() {
            if row.number < first { continue }
            if row.number >= end { return nil }
            return row
        }
        return nil
    }

    struct Part {
        var rows: any RowSource
        /// The row number of the part's first header.
        var header: Int
        var names: [String]
    }

    /// Each part reads the rows above it again, so their number is limited.
    private static let maxParts = 100

    /// Splits `rows` into tables. Someone who inserts a column partway down a sheet usually repeats the header there.
    /// `best` is the table as read with the highest-scoring header.
    static func parts(of rows: any RowSource, _ best: Table) throws(Refusal) -> [Part] {
        var parts: [(row: Int, names: [String])] = []
        try rows.rewind()
        while let row = try rows.next(), row.number <= max(best.headerRow, best.lastHeaderRow) {
            guard best.mayBeHeader(row) else { continue }
            let names = row.texts
            // A header does not start a new table if it merely repeats the previous one, as at a page break, or only
            // adds columns at the end.
            if let last = parts.last, haveSameLayout(last.names, names) {
                if names.count > last.names.count { parts[parts.count - 1].names = names }
            } else {
                parts.append((row.number, names))
            }
            if parts.count > maxParts {
                throw Refusal(
                    FileProblem(.columns, best.name, row: row.number),
                    "\(best.name), row \(row.number): the columns have changed \(maxParts) times. Save the parts as separate "
                        + "files, or give them the same columns")
            }
        }
        return parts.indices.map { index in
            let next = index + 1 < parts.count ? parts[index + 1].row : .max
            let part = parts.count == 1 ? rows : TableRows(rows, from: index == 0 ? 1 : parts[index].row, until: next)
            return Part(rows: part, header: parts[index].row, names: parts[index].names)
        }
    }

    /// Returns whether every name that occurs in both headers is in the same column.
    private static func haveSameLayout(_ one: [String], _ other: [String]) -> Bool {
        one.indices.allSatisfy { index in
            let otherIndex = one[index].isEmpty ? nil : other.firstIndex(of: one[index])
            return otherIndex == nil || otherIndex == index
        }
    }
}
