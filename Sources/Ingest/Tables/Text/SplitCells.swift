// Finds the rows of a comma-separated file in which a comma without quotes has split a cell, as in the amount `5,50`.
// Such a row is wider than its header, and the cells after the comma are in the wrong columns.

package struct SplitCells {
    private let columns: [ColumnName]
    /// False for a currency such as yen, in which a comma can only separate the thousands.
    private let hasCents: Bool
    /// The number of cells in the narrowest row. Some programs end every row with a comma or with an unnamed column.
    private var narrowest = Int.max
    /// The number of the first suspicious row of each width.
    private var suspects: [Int: Int] = [:]
    /// The first row that has the rest of an amount after the last named column.
    private var certain: Int?

    package init(_ columns: [ColumnName], hasCents: Bool) { (self.columns, self.hasCents) = (columns, hasCents) }

    /// The number of the first row that has a split cell.
    package var firstRow: Int? { (suspects.filter { $0.key > narrowest }.values + [certain].compactMap(\.self)).min() }

    package mutating func check(_ row: Row) {
        guard row.isCommaSeparated else { return }
        narrowest = min(narrowest, row.count)
        guard row.count > columns.count, certain == nil else { return }
        let hasSplitAmount = columns.indices.contains { splitsAmount(row, at: $0) }
        // A comma in a text, as in `Mug, large`, pushes the last column's number out of the table.
        let displacesNumber = holdsMoney(columns.count - 1) && CellAmount.shape(row[columns.count]) != nil
        // After any other column, the number may be the next column's own, such as a quantity.
        let endsInSplitAmount = columns.lastIndex { !$0.text.isEmpty }.map { splitsAmount(row, at: $0) } == true
        if endsInSplitAmount && !row[row.count - 1].isEmpty {
            certain = row.number
        } else if hasSplitAmount || displacesNumber, suspects[row.count] == nil {
            suspects[row.count] = row.number
        }
    }

    private func holdsMoney(_ column: Int) -> Bool {
        columns[column].hasAny(.money) && !columns[column].hasAny([.quantity, .number])
    }

    /// Returns whether the column has a whole number, and the next cell may be its cents, or a group of three digits
    /// as in `1,250.00`.
    private func splitsAmount(_ row: Row, at column: Int) -> Bool {
        let isDigit = { (byte: UInt8) in (0x30...0x39).contains(byte) }
        let (whole, rest) = (row[column], row[column + 1])
        guard holdsMoney(column), whole.last.map(isDigit) == true, CellAmount.shape(rest) != nil else { return false }
        let digits = rest.prefix(while: isDigit).count
        if digits == 3 { return !whole.contains(0x2E) }
        // In `1.250,50`, the point separates the thousands.
        let isComplete = whole.lastIndex(of: 0x2E).map { whole.count - $0 != 4 } ?? false
        return hasCents && (1...2).contains(digits) && !rest.contains(0x2E) && !isComplete
    }
}
