// Joins an order table that has no amounts with the table of its items or payments. For example, `orders.csv` names the
// customer and the date, and `order_items.csv` has the prices. The joined table has one row per item.
import Tables

extension TableSelection {
    /// Joins each table that `isPart` accepts with the order tables that it refers to. The joined table replaces them.
    mutating func join(asPayments: Bool = false, _ isPart: (ColumnFinder) -> Bool) throws(Refusal) {
        let unjoined = saleTables.filter(\.orderTables.isEmpty).map(finder)
        let orderTables = unjoined.filter { $0.hasCustomerAndTime && !$0.hasAmount }
        if orderTables.isEmpty { return }
        let parts = unjoined.filter(isPart)
        var joins: [(part: Table, rows: JoinedRows)] = []
        for part in asPayments ? newestFirst(parts) : parts {
            let candidates = orderTables.compactMap { orders in
                part.sharedKey(with: orders).map { (table: orders.table, key: $0) }
            }
            let found = closest(candidates, to: part.table, \.table)
            guard let key = found.first?.key else { continue }
            let tables = found.map(\.table)
            try refuseRivals(tables, as: "the orders of \(part.table.name)")

            // The items of one order table may be split over several files, which then share one index of its orders.
            let earlier = joins.first { $0.rows.orders.tables.contains { $0 === tables[0] } }
            let orders: OrderRows
            if let earlier {
                let subject = "the \(asPayments ? "payments" : "items") of \(tables[0].name)"
                try refuseRivals([earlier.part, part.table], as: subject)
                orders = earlier.rows.orders
            } else {
                orders = try OrderRows(tables, key: key.orders, mayHaveLines: asPayments)
            }

            var payments = asPayments ? JoinedRows.Payments(cents: try centsColumn(of: part)) : nil
            if asPayments && parts.count > 1 {
                payments?.repeatedRows = try repeatedRows(of: part, key: key.items, orders)
            }
            joins.append((part.table, try JoinedRows(part.table, key: key.items, orders, payments: payments)))
        }
        for (part, rows) in joins { try replace(part, withJoin: rows) }
    }

    private mutating func replace(_ part: Table, withJoin rows: JoinedRows) throws(Refusal) {
        let joined = try Table(
            file: part.file, sheet: part.sheet, rows: rows,
            format: "\(part.format), joined with \(rows.orders.name) on '\(rows.header[rows.orders.key])'",
            header: (part.headerRow, rows.header))
        replace(part, with: joined)
        for table in rows.orders.tables { replace(table, with: nil) }
    }

    /// Throws if tables that would play the same role have different columns. With the same columns, they are pieces of
    /// one table.
    private func refuseRivals(_ tables: [Table], as subject: String) throws(Refusal) {
        guard let other = tables.first(where: { !$0.hasSameColumns(tables[0]) }) else { return }
        throw Refusal(
            FileProblem(.overlap, "\(tables[0].name) + \(other.name)"),
            "both \(tables[0].name) and \(other.name) could list \(subject), and their columns differ: name only the "
                + "files to join, or the sheets with --sheet NAME,NAME")
    }
}
