// Finds out whether a table's rows without a date, a customer and a number may be subtotals. Until the user says so,
// they are further items of the order above them.
import Guesser
import Tables

struct UndatedRows {
    private let cells: [Int]
    private let answer: ImportChoices.Undated?
    /// The sum of the other rows before each order, and then that of all.
    private var sums: [Int64] = [0]
    private var rows: [(number: Int, amount: Int64, ordersAbove: Int)] = []

    init(_ columns: Columns, answer: ImportChoices.Undated?) {
        cells = columns.times + columns.customers + columns.guestName + [columns.orderKey].compactMap(\.self)
        self.answer = answer
    }

    private func isUndated(_ row: Row) -> Bool { cells.allSatisfy { row[$0].isEmpty } }

    func isSubtotal(_ row: Row) -> Bool { answer == .subtotals && isUndated(row) }

    /// Notes a row that has been added to an order.
    mutating func add(_ row: Row, _ amount: Int64, beginsOrder: Bool) {
        if answer != nil { return }
        if isUndated(row) { return rows.append((row.number, amount, sums.count - 1)) }
        if beginsOrder { sums.append(sums[sums.count - 1]) }
        sums[sums.count - 1] &+= amount
    }

    /// The first row that equals the sum of two or more orders directly above or below it.
    var possibleSubtotal: Int? {
        if rows.isEmpty { return nil }
        // The undated rows before a subtotal may be smaller subtotals, or real items of those orders.
        var (withItems, items, next) = (sums, 0 as Int64, 0)
        for above in sums.indices {
            for row in rows[next...].prefix(while: { $0.ordersAbove <= above }) {
                (items, next) = (items &+ row.amount, next + 1)
            }
            withItems[above] &+= items
        }
        let (counts, countsWithItems) = (Self.positions(sums), Self.positions(withItems))
        return rows.first { _, amount, above in
            let ends = [
                counts[sums[above] &- amount], counts[sums[above] &+ amount],
                countsWithItems[withItems[above] &- 2 &* amount],
            ]
            return amount != 0 && ends.contains { abs(($0 ?? above) - above) > 1 }
        }?.number
    }

    private static func positions(_ sums: [Int64]) -> [Int64: Int] { Dictionary(zip(sums, 0...)) { first, _ in first } }
}
