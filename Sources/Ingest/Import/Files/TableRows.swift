// A part of a sheet: where it names its columns anew, another table begins.

/// Rows from one on, and before another.
final class TableRows: RowSource {
    private let rows: any RowSource
    private let first: Int
    /// nil: to the end.
    private let end: Int?

    private init(_ rows: any RowSource, from first: Int, until end: Int?) {
        (self.rows, self.first, self.end) = (rows, first, end)
    }

    func rewind() throws(Refusal) { try rows.rewind() }

    func next() throws(Refusal) -> Row? {
        while let row = try rows.next() {
            if row.number < first { continue }
            if let end, row.number >= end { return nil }
            return row
        }
        return nil
    }

    struct Part {
        var rows: any RowSource
        /// Where its names stand first.
        var header: Int
        var names: [String]
    }

    /// The tables of which `rows` consist: where somebody added a column between others, he wrote the names once more. `best`: the table as its best
    /// header has it.
    static func parts(of rows: any RowSource, _ best: Table) throws(Refusal) -> [Part] {
        let known = Set(best.columns.map(\.text).filter { !$0.isEmpty })
        var headers: [(row: Int, names: [String])] = []
        var count = 0
        try rows.rewind()
        while count < Table.sampleRows, let row = try rows.next() {
            count += 1
            guard let first = (0..<min(row.count, 4)).first(where: { !row[$0].isEmpty }),
                known.contains(row.text(first))
            else { continue }
            let names = row.texts
            let filled = names.count { !$0.isEmpty }
            if filled >= 3, names.count(where: known.contains) * 2 > filled { headers.append((row.number, names)) }
        }
        var parts: [(row: Int, names: [String])] = []
        for header in headers {
            // The same once more, as between pages, or with a column behind the last.
            if let last = parts.last, areInOnePlace(last.names, header.names) {
                if header.names.count > last.names.count { parts[parts.count - 1].names = header.names }
            } else {
                parts.append(header)
            }
        }
        return parts.indices.map { place in
            let next = place + 1 < parts.count ? parts[place + 1].row : nil
            let part = parts.count == 1 ? rows : TableRows(rows, from: place == 0 ? 1 : parts[place].row, until: next)
            return Part(rows: part, header: parts[place].row, names: parts[place].names)
        }
    }

    /// Every name that both have stands in the same column.
    private static func areInOnePlace(_ one: [String], _ other: [String]) -> Bool {
        one.indices.allSatisfy { place in
            let there = one[place].isEmpty ? nil : other.firstIndex(of: one[place])
            return there == nil || there == place
        }
    }
}
