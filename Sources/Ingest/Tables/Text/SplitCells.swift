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
    /// Whether every row so far can be read as having a split amount. No narrower row gives such a table away.
    private var areAllSplit = true
    private var endsInCommas = true
    /// Whether a row has one digit where its cents would be. If all rows end in a comma, that is the next column's own.
    private var hasSingleDigit = false

    package init(_ columns: [ColumnName], hasCents: Bool) { (self.columns, self.hasCents) = (columns, hasCents) }

    /// The number of the first row that has a split cell.
    package var firstRow: Int? {
        let isUniform = areAllSplit && !(endsInCommas && hasSingleDigit)
        let rows = suspects.filter { isUniform || $0.key > narrowest }.values
        return (rows + [certain].compactMap(\.self)).min()
    }

    package mutating func check(_ row: Row) {
        guard row.isCommaSeparated else { return }
        narrowest = min(narrowest, row.count)
        if row.count <= columns.count { areAllSplit = false }
        guard row.count > columns.count, certain == nil else { return }
        let split = columns.indices.first { splitsAmount(row, at: $0) }
        if areAllSplit, let split, fitsWhenJoined(row, at: split) {
            endsInCommas = endsInCommas && row[row.count - 1].isEmpty
            hasSingleDigit = hasSingleDigit || row[split + 1].count == 1
        } else {
            areAllSplit = false
        }
        // A comma in a text, as in `Mug, large`, pushes the last column's number out of the table.
        let displacesNumber = holdsMoney(columns.count - 1) && CellAmount.shape(row[columns.count]) != nil
        // After any other column, the number may be the next column's own, such as a quantity.
        let endsInSplitAmount = columns.lastIndex { !$0.text.isEmpty }.map { splitsAmount(row, at: $0) } == true
        if endsInSplitAmount && !row[row.count - 1].isEmpty {
            certain = row.number
        } else if split != nil || displacesNumber, suspects[row.count] == nil {
            suspects[row.count] = row.number
        }
    }

    /// Returns false if joining the amount would leave a later column without its number. Under `Total,Quantity`, the
    /// row `10,2,web` would have the quantity `web`.
    private func fitsWhenJoined(_ row: Row, at split: Int) -> Bool {
        let lastFilled = (0..<row.count).last { !row[$0].isEmpty } ?? 0
        let shifts = 1...(row.count - columns.count)
        return columns.indices.dropFirst(split + 1).allSatisfy { column in
            guard columns[column].hasAny([.quantity, .amount, .total, .price, .tax]) else { return true }
            return shifts.contains { shift in
                let cell = row[column + shift]
                return cell.isEmpty ? column + shift < lastFilled : CellAmount.shape(cell) != nil
            }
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
