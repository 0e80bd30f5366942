// Adds columns to a table, whose cells are looked up in another table.
import Tables

final class LookupRows: RowSource {
    let table: Table
    private let appendCells: (_ original: Row, _ extended: Row) -> Void
    private let row = Row()

    fileprivate init(_ table: Table, _ appendCells: @escaping (Row, Row) -> Void) {
        (self.table, self.appendCells) = (table, appendCells)
    }

    func rewind() throws(Refusal) { try table.rows.rewind() }

    func next() throws(Refusal) -> Row? {
        guard let original = try table.rows.next() else { return nil }
        row.begin(original.number, from: original.copy, width: table.columns.count)
        if !original.isBlank { appendCells(original, row) }
        return row
    }
}

extension Table {
    /// Returns this table with further columns. `note` is added to the description of its format.
    package func appending(
        _ names: [String], note: String = "", _ appendCells: @escaping (_ original: Row, _ extended: Row) -> Void
    ) throws(Refusal) -> Table {
        let extended = try Table(
            file: file, sheet: sheet, rows: LookupRows(self, appendCells), format: format + note,
            header: (headerRow, columns.map(\.text) + names), isContinuation: isContinuation)
        return extended ?? self
    }

    /// Returns the cells of the `values` columns by the id in `key`. `subject` says what such an id stands for.
    func lookup(_ values: [Int], by key: Int, subject: String) throws(Refusal) -> [String: [(String, isNumber: Bool)]] {
        var cells: [String: [(String, isNumber: Bool)]] = [:]
        try rewind()
        while let row = try rows.next() {
            guard let id = CustomerText.identifier(row[key]) else { continue }
            let earlier = cells.updateValue(values.map { (row.text($0), row.isNumber($0)) }, forKey: id)
            if let earlier, earlier.map(\.0) != values.map(row.text) {
                throw Refusal(
                    FileProblem(.duplicate, name, row: row.number, cell: id),
                    "\(name), row \(row.number): an earlier row also has the \(subject) '\(id)'. Keep one of them")
            }
        }
        return cells
    }
}

extension Row {
    package func appendCell(_ text: String, isNumber: Bool = false) {
        append(Array(text.utf8))
        endCell(isNumber: isNumber)
    }
}
