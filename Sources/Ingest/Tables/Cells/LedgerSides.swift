// Turns amounts such as `50.00 Dr` and `12.00 Cr` into signed numbers. A sale is a debit in the customer's column and a
// credit in that of the tax, so the side that a column mostly has is the positive one, unless the user names it.

package final class LedgerSides {
    private struct Marks {
        /// Each row is counted once. A table is profiled in full before its orders are read, so the signs are final by then.
        var lastRow = 0
        var excessOfDebits = 0
        var hasDebits = false
        var hasCents = false
    }

    private var columns: [Int: Marks] = [:]
    /// The columns of money below each header, from top to bottom. In any other column, `12 DR` may be an id.
    private var tables: [(headerRow: Int, money: [Int], hasDebits: Bool)] = []
    /// The user's answers, by column.
    package var isCreditPositive: [Int: Bool] = [:]

    package var markedColumns: [Int] { Array(columns.keys) }
    package func hasCents(_ column: Int) -> Bool { columns[column]?.hasCents == true }
    package func hasMostlyCredits(_ column: Int) -> Bool { (columns[column]?.excessOfDebits ?? 0) < 0 }

    package static func isMarked(_ text: String) -> Bool { Array(text.utf8).withUnsafeBytes { split($0) != nil } }

    /// Converts the texts in these columns from now on. Until then, their marks are only counted.
    package func convert(_ money: [Int], below headerRow: Int) {
        let hasDebits = money.contains { columns[$0]?.hasDebits == true }
        tables.append((headerRow, money, hasDebits))
    }

    /// Returns nil if the cell is not such an amount.
    func number(_ cell: UnsafeRawBufferPointer, row: Int, column: Int, isNumber: Bool) -> [UInt8]? {
        guard let (digits, isDebit, isSeparateSuffix) = Self.split(cell) else { return nil }
        // `CR 1001` or `12DR` may be a reference, even under a name such as `Payment`.
        let hasCents = digits.count > 3 && ".,".utf8.contains(digits[digits.count - 3])
        guard hasCents || isSeparateSuffix else { return nil }
        let marks = columns[column] ?? Marks()
        if row > marks.lastRow {
            columns[column] = Marks(
                lastRow: row, excessOfDebits: marks.excessOfDebits + (isDebit ? 1 : -1),
                hasDebits: marks.hasDebits || isDebit, hasCents: marks.hasCents || hasCents)
        }
        if !isNumber {
            guard let table = tables.last(where: { $0.headerRow < row }), table.money.contains(column) else {
                return nil
            }
            // In a text without debits, `Cr` may stand for crore.
            guard table.hasDebits || isCreditPositive[column] != nil else { return nil }
        }
        return isDebit != (isCreditPositive[column] ?? hasMostlyCredits(column))
            ? Array(digits) : [UInt8(ascii: "-")] + Array(digits)
    }

    /// Separates a number from the mark before or after it.
    private static func split(_ cell: UnsafeRawBufferPointer) -> (
        digits: UnsafeRawBufferPointer, isDebit: Bool, isSeparateSuffix: Bool
    )? {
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
        guard CellAmount.shape(digits) != nil else { return nil }
        return (digits, side == UInt8(ascii: "d"), end < mark)
    }
}
