// Turns amounts such as `50.00 Dr` and `12.00 Cr` into signed numbers. A sale is a debit in the customer's column and a
// credit in that of the tax, so the side that a column mostly has is the positive one, unless the user names it.

package final class LedgerSides {
    /// Each row is counted once. A table is profiled in full before its orders are read, so the signs are final by then.
    private var columns: [Int: (lastRow: Int, excessOfDebits: Int)] = [:]
    private var hasDebits = false
    /// The user's answers, by column.
    package var isCreditPositive: [Int: Bool] = [:]

    package func hasMostlyCredits(_ column: Int) -> Bool { (columns[column]?.excessOfDebits ?? 0) < 0 }

    /// Returns nil if the cell is not such an amount.
    func number(_ cell: UnsafeRawBufferPointer, row: Int, column: Int, isNumber: Bool) -> [UInt8]? {
        guard let (digits, isDebit) = Self.split(cell) else { return nil }
        var count = columns[column] ?? (lastRow: 0, excessOfDebits: 0)
        if row > count.lastRow { count = (row, count.excessOfDebits + (isDebit ? 1 : -1)) }
        (columns[column], hasDebits) = (count, hasDebits || isDebit)
        // In a text without debits, `Cr` may stand for crore.
        guard isNumber || hasDebits || isCreditPositive[column] != nil else { return nil }
        return isDebit != (isCreditPositive[column] ?? hasMostlyCredits(column))
            ? Array(digits) : [UInt8(ascii: "-")] + Array(digits)
    }

    /// Separates a number from the mark before or after it.
    private static func split(_ cell: UnsafeRawBufferPointer) -> (digits: UnsafeRawBufferPointer, isDebit: Bool)? {
        guard cell.count > 3 else { return nil }
        let (space, point) = (UInt8(ascii: " "), UInt8(ascii: "."))
        var (start, end) = (0, cell.last == point ? cell.count - 1 : cell.count)
        let isLeading = cell[0] &- 0x30 >= 10
        let mark = isLeading ? 0 : end - 2
        let (side, second): (UInt8, UInt8) = (cell[mark] | 0x20, cell[mark + 1] | 0x20)
        guard second == UInt8(ascii: "r"), side == UInt8(ascii: "d") || side == UInt8(ascii: "c") else { return nil }
        if isLeading {
            start = cell[2] == point ? 3 : 2
            if cell[start] == space { start += 1 }
        } else {
            end = cell[mark - 1] == space ? mark - 1 : mark
        }
        guard start < end, cell[start] &- 0x30 < 10 else { return nil }
        let digits = UnsafeRawBufferPointer(rebasing: cell[start..<end])
        // Every column is read in this way, and `CR 1001` or `12DR` may be an id.
        let hasCents = digits.count > 3 && ".,".utf8.contains(cell[end - 3])
        let isSeparateSuffix = end < mark
        guard hasCents || isSeparateSuffix, CellAmount.shape(digits) != nil else { return nil }
        return (digits, side == UInt8(ascii: "d"))
    }
}
