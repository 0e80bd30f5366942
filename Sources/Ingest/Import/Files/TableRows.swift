// Splits a sheet into several tables where a new header changes the column layout.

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

    /// Splits `rows` into tables. Someone who inserts a column partway down a sheet usually repeats the header there.
    /// `best` is the table as read with the highest-scoring header.
    static func parts(of rows: any RowSource, _ best: Table) throws(Refusal) -> [Part] {
        let known = Set(best.columns.map(\.text).filter { !$0.isEmpty })
        var parts: [(row: Int, names: [String])] = []
        var count = 0
        try rows.rewind()
        while count < Table.sampleRows, let row = try rows.next() {
            count += 1
            guard let first = (0..<min(row.count, 4)).first(where: { !row[$0].isEmpty }),
                known.contains(row.text(first))
            else { continue }
            let names = row.texts
            let filled = names.count { !$0.isEmpty }
            guard filled >= 3, names.count(where: known.contains) * 2 > filled else { continue }
            // A header does not start a new table if it merely repeats the previous one, as at a page break, or only
            // adds columns at the end.
            if let last = parts.last, haveSameLayout(last.names, names) {
                if names.count > last.names.count { parts[parts.count - 1].names = names }
            } else {
                parts.append((row.number, names))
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
