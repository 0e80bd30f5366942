// Joins a table of items with the tables of their orders. The result reads like an export with one row per item, so
// the same rules detect its columns. The orders are held in memory, and the items are streamed. Payments are joined as
// if they were items.
import Codec
import Tables

/// The rows of order tables with the same columns, by order number.
package final class OrderRows {
    let tables: [Table]
    let key: Int
    private(set) var rows: [Row.Copy] = []
    private(set) var indexes: [String: Int] = [:]
    /// Whether any item table has an item for each of `rows`.
    var hasItems: [Bool] = []
    /// The cells that identify each payment of these orders. They are collected only from several tables of payments.
    var payments: Set<[String]> = []

    var name: String { tables.map(\.name).joined(separator: " and ") }

    /// With `mayHaveLines`, an order may have a row for each of its products, of which the first is kept.
    init(_ tables: [Table], key: Int, mayHaveLines: Bool) throws(Refusal) {
        self.tables = tables
        self.key = key
        let (names, first) = (tables[0].columns, Row())
        let orderColumns = names.indices.filter {
            !names[$0].hasAny([.item, .quantity]) && names[$0].normalised != "id"
        }
        for table in tables {
            try table.rewind()
            while let row = try table.rows.next() {
                if table.isDecoration(row) { continue }
                let (number, copy) = (IDSpelling.number(row.text(key)), row.copy)
                if let earlier = indexes[number] {
                    if rows[earlier].bytes == copy.bytes { continue }
                    first.begin(0, from: rows[earlier], width: names.count)
                    if mayHaveLines && orderColumns.allSatisfy({ first[$0].elementsEqual(row[$0]) }) { continue }
                    throw Refusal(
                        FileProblem(.duplicate, table.name, row: row.number, cell: number),
                        "\(table.name), row \(row.number): an earlier row also has the order number '\(number)', so its items cannot be "
                            + "assigned. Keep one row per order, or put each export with its items in a folder of its own"
                    )
                }
                if !number.isEmpty { indexes[number] = rows.count }
                rows.append(copy)
                hasItems.append(false)
            }
        }
    }
}

/// Yields the header, each item with its order's cells in front, and then the orders that have no items. A row has the
/// row number of its item, if there is one.
final class JoinedRows: RowSource {
    /// What is special about items that are payments.
    struct Payments {
        /// A column whose amounts are in minor units.
        var cents: Int?
        /// The numbers of the rows that another table has too.
        var repeatedRows: Set<Int> = []
    }

    let orders: OrderRows
    let header: [String]
    let items: Table
    private let key: Int
    private let payments: Payments?
    /// Whether each order's own amounts have counted in another table of payments.
    private let isOrderSeenElsewhere: [Bool]
    private let itemColumns: [Int]
    /// Only one of the item tables that share `orders` yields the orders without items.
    private let listsEmptyOrders: Bool
    private let row = Row()
    private var isAtHeader = true
    private var isOrderSeen: [Bool] = []
    /// The orders that remain to be checked for items, once all items have been read.
    private var remaining: Range<Int>?

    var listsPayments: Bool { payments != nil }

    init(_ items: Table, key: Int, _ orders: OrderRows, payments: Payments?) throws(Refusal) {
        (self.items, self.key, self.orders, self.payments) = (items, key, orders, payments)
        let listsPayments = payments != nil
        isOrderSeenElsewhere = orders.hasItems.map { $0 && listsPayments }
        listsEmptyOrders = !orders.hasItems.contains(true)
        // The order's date decides. An item's own date matters only if it is that of a return or a cancellation.
        itemColumns = items.columns.indices.filter {
            $0 != key && (!items.profiles[$0].isTime || items.columns[$0].hasAny([.returned, .cancelled]))
        }
        var names = orders.tables[0].columns.map(\.text)
        names[orders.key] = items.columns[key].text
        let taken = Set(names.map(ColumnName.normalised) + ["id", "name"]).subtracting([""])
        header =
            names
            + itemColumns.map { column in
                let name = items.columns[column]
                // A payment's `kind` tells a sale from a refund, and is known as a status only by its full name.
                if listsPayments && name.normalised == "kind" { return "transaction \(name.text)" }
                let prefix = !taken.contains(name.normalised) ? "" : listsPayments ? "payment " : "item "
                return prefix + name.text + (column == payments?.cents ? " (cents)" : "")
            }
        var hasMatch = false
        try items.rewind()
        while let item = try items.rows.next() {
            guard let index = order(of: item) else { continue }
            orders.hasItems[index] = true
            hasMatch = true
        }
        if hasMatch { return }
        throw Refusal(
            FileProblem(.join, items.name, column: items.columns[key].text),
            "\(items.name): none of the order numbers in '\(items.columns[key].text)', such as '\(items.profiles[key].example)', is in "
                + "\(orders.name). Export both for the same period, or name the column that they share with --order COLUMN"
        )
    }

    private func order(of item: Row) -> Int? { orders.indexes[IDSpelling.number(item.text(key))] }

    func rewind() throws(Refusal) {
        try items.rewind()
        (isAtHeader, remaining) = (true, nil)
        isOrderSeen = isOrderSeenElsewhere
    }

    func next() throws(Refusal) -> Row? {
        if exchange(&isAtHeader, with: false) {
            row.begin(items.headerRow)
            for name in header {
                row.append(Array(name.utf8))
                row.endCell()
            }
            return row
        }
        while remaining == nil, let item = try items.rows.next() {
            if !item.isBlank { return joined(item) }
        }
        if remaining == nil { remaining = listsEmptyOrders ? orders.rows.indices : 0..<0 }
        while let index = remaining?.popFirst() {
            if orders.hasItems[index] { continue }
            row.begin(orders.rows[index].number, from: orders.rows[index], width: header.count)
            row.exclusion = listsPayments ? .noPayments : .noItems
            return row
        }
        return nil
    }

    private func joined(_ item: Row) -> Row {
        let index = order(of: item)
        // The order's own amounts, such as freight, count only on its first row.
        let isRepeat = index.map { exchange(&isOrderSeen[$0], with: true) } ?? false
        row.begin(
            item.number, from: index.map { orders.rows[$0] }, width: header.count - itemColumns.count,
            isRepeat: isRepeat)
        if index == nil { row.exclusion = items.isDecoration(item) ? .total : listsPayments ? .strayPayment : .noOrder }
        if payments?.repeatedRows.contains(item.number) == true { row.exclusion = .duplicate }
        for column in itemColumns {
            row.append(item[column])
            row.endCell(
                isNumber: item.isNumber(column), isMergedCopy: item.isMergedCopy(column),
                isPercent: item.isPercent(column))
        }
        return row
    }
}
