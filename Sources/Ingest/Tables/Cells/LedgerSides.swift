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
        let end = cell.last == UInt8(ascii: ".") ? cell.count - 1 : cell.count
        guard end > 3, cell[end - 1] | 0x20 == UInt8(ascii: "r"), cell[0] &- 0x30 < 10 else { return nil }
        let side = String(decoding: cell[(end - 3)..<end], as: UTF8.self).lowercased()
        let (isDebit, isCredit) = (side == " dr", side == " cr")
        let digits = UnsafeRawBufferPointer(rebasing: cell[..<(end - 3)])
        guard isDebit || isCredit, CellAmount.shape(digits) != nil else { return nil }
        var count = columns[column] ?? (lastRow: 0, excessOfDebits: 0)
        if row > count.lastRow { count = (row, count.excessOfDebits + (isDebit ? 1 : -1)) }
        (columns[column], hasDebits) = (count, hasDebits || isDebit)
        // In a text without debits, `Cr` may stand for crore.
        guard isNumber || hasDebits || isCreditPositive[column] != nil else { return nil }
        return isCredit == (isCreditPositive[column] ?? hasMostlyCredits(column))
            ? Array(digits) : [UInt8(ascii: "-")] + Array(digits)
    }
}
