// The report that shows the user how the files were interpreted: columns, orders, totals, rows that were left out, and
// three example rows with their events.
import Model

extension Importer {
    package var report: String {
        var text = ""
        for place in tables.indices { text += describe(tables[place]) + "\n" }
        text += withoutOrders + totals + oldNames + leftOut + doubts + examples
        return text.filtered
    }

    // MARK: Columns

    private func describe(_ read: ReadTable) -> String {
        let table = read.table
        var lines: [(role: String, column: String, why: String)] = []
        let columns = read.columns
        var reasons = columns.reasons
        for role in ImportChoices.Role.allCases {
            if let column = choices.column(role, in: table) { reasons[column] = "by --\(role.rawValue)" }
        }
        if let column = columns.chosenStatus { reasons[column] = "it has the statuses in --sales" }
        func add(_ role: String, _ column: Int?, _ said: String...) {
            guard let column else { return }
            let example = "such as \(table.looks[column].example.prefix(32))"
            lines.append(
                (role, table.columns[column].text, ([example] + said.filter { !$0.isEmpty }).joined(separator: "; ")))
        }
        func take(_ role: String, _ column: Int?, _ how: String = "") {
            guard let column else { return }
            add(
                role, column,
                reasons[column] ?? (table.columns[column].concepts.isEmpty ? "by its values" : "by its name"), how)
        }
        take("order", columns.id ?? columns.key, columns.areNumbersReused ? "a number is used again on other days" : "")
        if columns.key == nil {
            lines.append(("order", "none", "each row is an order: use --order to choose a column of order numbers"))
        }
        if columns.id != nil { add("  its rows", columns.key) }
        for (place, column) in columns.customers.enumerated() {
            let name = table.columns[column]
            let isName = table.looks[column].isWord && !name.hasAny([.login, .number, .email])
            take(
                place == 0 ? "customer" : "  else", column,
                isName ? "two people with the same name count as one customer" : "")
        }
        add("  with", columns.fullName.map { $0.given == columns.customers[0] ? $0.family : $0.given })
        for (place, column) in columns.times.enumerated() {
            let isWritten = read.dates != nil && table.looks[column].isTime
            take(
                place == 0 ? "time" : "  else", column,
                isWritten ? (read.dates == .dayFirst ? "the day first" : "the month first") : "")
        }
        add("  its time", columns.clock)
        add("  its zone", columns.zone)
        switch columns.amount {
        case .column(let column):
            take(
                "amount", column,
                read.isSummed && !read.isLedBySum ? "the rows of an order are added up" : "once for each order")
        case .product(let price, let quantity):
            let rows = read.isSummed ? "the rows of an order are added up" : "a duplicate row counts once"
            take("amount", price, "times '\(table.columns[quantity].text)', \(rows)")
        case .parts(let plus, let minus):
            for (place, column) in plus.enumerated() { take(place == 0 ? "amount" : "  plus", column) }
            for column in minus { add("  less", column) }
        }
        add("  plus", columns.shipping, "once for each order")
        for discount in columns.discounts {
            let isShare = discount.form != .money && discount.form != .moneyOfTheOrder
            add("  less", discount.column, isShare ? "a share" : discount.form == .money ? "" : "once for each order")
        }
        take("returned", columns.returned ?? columns.returnedList)
        add("  left", columns.remaining)
        take("currency", columns.currency)
        for column in columns.statuses {
            take("status", column, columns.parcels.contains(column) ? "only for cancellations and returns" : "")
        }
        take("paid", columns.paidAt, "not paid where it is empty")
        take("paid", columns.isPaid, "yes or no")
        take("paid", columns.paid, "not paid where it is 0")
        take("owed", columns.owed, "not paid where it is the whole amount")
        take("paid", columns.impact, "not paid where it is Memo")
        take("canceled", columns.isCancelled ?? columns.cancelledAt)
        for (column, why) in rivals(table, columns) { add("not read", column, why) }
        for column in unread(table, columns).prefix(5) {
            let why =
                isOtherSum(column, table, columns)
                ? "a total that differs from the amount"
                : table.columns[column].concepts.isEmpty
                    ? "its name is not recognised" : "its effect on an order is not known"
            add("not read", column, why)
        }
        let time =
            read.age > .min
            ? ", as of \(CivilTime.text(read.age + read.offset).prefix(16).replacing("T", with: " "))" : ""
        let header = table.headerRow == 1 ? "" : ", columns are named in row \(table.headerRow)"
        if !read.isAgeKnown && read.tellsReturns {
            lines.append(
                (
                    "exported", "time unknown",
                    "later refunds in the live topic may be deducted twice: add --exported TIME"
                ))
        }
        let widths = (lines.map(\.role.count).max() ?? 0, lines.map { min($0.column.count, 32) }.max() ?? 0)
        return lines.reduce("\(table.name): \(read.rows) rows, \(table.form)\(header)\(time)\n") { text, line in
            "\(text)  \(line.role.padded(widths.0))  \(line.column.padded(widths.1))  \(line.why)\n"
        }
    }

    /// Returns the unused columns that may affect whether an order counts, or its amount, but whose meaning is not
    /// recognised.
    private func unread(_ table: Table, _ columns: Columns) -> [Int] {
        table.columns.indices.filter { column in
            let look = table.looks[column]
            let name = table.columns[column]
            guard !name.text.isEmpty, look.filled > 0, !columns.told.contains(column), column != columns.paid,
                column != columns.owed, look.nonzero > 0 || !look.isAmount
            else { return false }
            // The column has the date of a refund. List it if no other column describes the refund.
            if name.has(.returned) && look.isTime {
                return columns.returned ?? columns.isReturned ?? columns.returnedList == nil && columns.statuses.isEmpty
            }
            if name.has(.status) && !name.hasAny([.shipping, .other, .aside, .customer, .item, .tax]) && !look.isAmount
            {
                return (2...20).contains(look.values.count) && columns.statuses.isEmpty && columns.isPaid == nil
            }
            if isOtherSum(column, table, columns) { return true }
            guard name.concepts.isEmpty else { return false }
            return look.isAmount || (2...6).contains(look.values.count) && look.filled > look.values.count
        }
    }

    /// Returns the unused columns that could also be the customer or the order time, and that differ from the chosen
    /// ones.
    private func rivals(_ table: Table, _ columns: Columns) -> [(column: Int, why: String)] {
        let others: ColumnName.Concepts = [
            .later, .future, .paid, .other, .aside, .status, .item, .phone, .email, .tax,
        ]
        return table.columns.indices.compactMap { column in
            let (name, look) = (table.columns[column], table.looks[column])
            guard !columns.told.contains(column), look.filled * 2 > look.rows, !name.hasAny(others) else { return nil }
            if look.isTime {
                let differs = table.sample.contains {
                    !$0[column].isEmpty && $0[column].prefix(10) != $0[columns.times[0]].prefix(10)
                }
                return differs ? (column, "differs from the order date: choose it with --time") : nil
            }
            let tellsMore = look.values.count > table.looks[columns.customers[0]].values.count
            return name.has(.customer) && name.hasAny([.number, .name]) && tellsMore
                ? (column, "it tells more customers apart: choose it with --buyer") : nil
        }
    }

    /// Returns whether the column could also be the amount, and differs from the chosen amount column.
    private func isOtherSum(_ column: Int, _ table: Table, _ columns: Columns) -> Bool {
        let others: ColumnName.Concepts = [
            .part, .shipping, .tax, .discount, .returned, .quantity, .converted, .lifetime, .unit, .item, .status,
            .later,
            .zone, .future, .net, .price, .number, .customer,
        ]
        guard case .column(let amount) = columns.amount, table.looks[column].isAmount else { return false }
        let name = table.columns[column]
        return name.hasAny([.total, .amount]) && !name.hasAny(others)
            && table.sample.contains { !$0[column].isEmpty && $0[column] != $0[amount] }
    }

    // MARK: Customers

    private var withoutOrders: String {
        var text = ""
        for other in passedOver {
            if case .returns = other.what {
                text += "\(other.table.name): no amounts. \(other.named) orders that it lists were returned in full\n"
                continue
            }
            let what = other.what == .customers ? "one row for each customer, and no orders" : "no orders"
            text += "\(other.table.name): \(what). It is left out\n"
            if other.named == 0 { continue }
            text +=
                "  It has the numbers of \(other.named) customers whom the orders identify differently: --customers \(other.path.shellQuoted) identifies them by number\n"
        }
        return text.isEmpty ? "" : "\(text)\n"
    }

    /// Reports the customers who are missing from the customer export (`--customers`).
    private var oldNames: String {
        if known.file.isEmpty { return "" }
        let strangers = Set(known.strangers(among: customers))
        if strangers.isEmpty { return "" }
        let orders = settlement.orders.count {
            strangers.contains(book.customers[Int(book.orders[Int($0.place)].customer)])
        }
        let some = strangers.sorted().prefix(3).map { "'\($0)'" }.joined(separator: ", ")
        return
            "  \(strangers.count) customers with \(orders) orders are not in \(known.file), and keep their original ids, such as \(some).\n"
            + "    Anyone who has a customer number would become two customers: export all customers again. Guests have no number\n"
    }

    // MARK: Orders

    private var totals: String {
        guard let first = settlement.orders.first, let last = settlement.orders.last else { return "No orders.\n" }
        var sums = Array(repeating: (count: 0, paid: Int64(0), returned: Int64(0)), count: book.currencies.count)
        var customers = Set<Int32>()
        for order in settlement.orders {
            let known = book.orders[Int(order.place)]
            customers.insert(known.customer)
            sums[Int(known.currency)].count += 1
            sums[Int(known.currency)].paid &+= order.amount
            sums[Int(known.currency)].returned &+= order.returned
        }
        let (from, until) = (
            book.orders[Int(first.place)].day(of: first.time), book.orders[Int(last.place)].day(of: last.time)
        )
        var text = "\(settlement.orders.count) orders of \(customers.count) customers, from \(from) to \(until)\n"
        for (currency, sum) in zip(book.currencies, sums) where sum.count > 0 {
            text += "  \(currency.code) \(money(sum.paid, currency.exponent))"
            text += sum.returned > 0 ? ", of which \(money(sum.returned, currency.exponent)) was refunded\n" : "\n"
        }
        return text
    }

    private func money(_ units: Int64, _ exponent: Int) -> String {
        let buffer = ByteBuffer()
        Decimal.append(units, exponent: exponent, to: buffer)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }

    /// The maximum number of row numbers that are listed for each reason.
    private static let rowsNamed = 20

    private var leftOut: String {
        var text = ""
        for (read, left) in zip(tables, settlement.leftOut) {
            for reason in LeftOut.allCases {
                let rows = left.filter { $0.reason == reason }.map(\.row)
                if rows.isEmpty { continue }
                let hint =
                    reason == .nobody && !choices.isNamedOnce ? "    If it is the customer above: --named-once\n" : ""
                text += "  \(rows.count) \(reason.rawValue): \(place(of: rows, read))\n\(hint)"
            }
        }
        let twins = book.orders.count { $0.isReplaced }
        if twins > 0 {
            text +=
                "  \(twins) order\(twins > 1 ? "s appear" : " appears") in several tables, and count\(twins > 1 ? "" : "s") once\n"
        }
        if let (kept, other) = book.differing.first.map({ (book.orders[$0.kept], book.orders[$0.other]) }) {
            let currency = book.currencies[max(0, Int(kept.currency))].exponent
            func sum(_ order: Order) -> String {
                "\(money(order.amount.sum, currency)) in \(tables[Int(order.table)].table.name)"
            }
            text +=
                "    \(book.differing.count) of them with different amounts: '\(kept.id)' counts with \(sum(kept)), and not with \(sum(other))\n"
        }
        return text.isEmpty ? "" : "Left out\n\(text)"
    }

    private func place(of rows: [Int], _ read: ReadTable) -> String {
        let named = rows.prefix(Importer.rowsNamed).map { "\($0)" }.joined(separator: ", ")
        let further = rows.count > Importer.rowsNamed ? " and \(rows.count - Importer.rowsNamed) more" : ""
        return "\(tables.count > 1 ? "\(read.table.name), " : "")row\(rows.count > 1 ? "s" : "") \(named)\(further)"
    }

    /// Reports the orders that count in full although they were partly refunded, because the files do not give the
    /// refunded amount.
    private var doubts: String {
        let orders = settlement.partlyReturned.map { book.orders[Int($0.place)] }
        var text = ""
        for (number, read) in tables.enumerated() {
            let rows = orders.filter { Int($0.table) == number }.map { Int($0.row) }.sorted()
            if rows.isEmpty { continue }
            text +=
                "  \(rows.count) partly refunded by an unknown amount, and counted in full: \(place(of: rows, read))\n"
        }
        return text.isEmpty ? "" : "Not sure\n\(text)"
    }

    /// Describes what the user must decide before the events can be sent, or is nil if nothing is unclear.
    package var undecided: String? {
        guard let order = settlement.partlyReturned.first.map({ book.orders[Int($0.place)] }) else { return nil }
        let read = tables[Int(order.table)]
        let status = read.columns.statuses.first { !read.columns.parcels.contains($0) }
        let words = status.map { Array(read.table.looks[$0].values.keys) } ?? []
        let sales = words.filter { [.sale, .partlyReturned].contains(StatusWords.meaning($0)) }.sorted()
        return
            "\(settlement.partlyReturned.count) orders were partly refunded by an unknown amount, as in row \(order.row) of \(read.table.name). "
            + "Export them with a column of refunds, or let them count in full: --sales \(sales.joined(separator: ",").shellQuoted)"
    }

    // MARK: Examples

    private var examples: String {
        var text = ""
        var count = 0
        for order in settlement.orders where count < 3 {
            let known = book.orders[Int(order.place)]
            let read = tables[Int(known.table)]
            guard let place = read.table.sampleNumbers.firstIndex(of: Int(known.row)) else { continue }
            let cells = read.columns.told.map { read.table.sample[place][$0] }.filter { !$0.isEmpty }
            let buffer = ByteBuffer()
            append(order, to: buffer)
            text +=
                "  row \(known.row): \(cells.joined(separator: " | "))\n    \(String(decoding: buffer.bytes, as: UTF8.self))\n"
            count += 1
        }
        return text.isEmpty ? "" : "For example\n\(text)"
    }
}

extension String {
    fileprivate func padded(_ width: Int) -> String {
        count > width ? "\(prefix(width))" : self + String(repeating: " ", count: width - count)
    }

    /// The string without terminal control characters. Cell contents are untrusted and must not control the user's
    /// terminal.
    fileprivate var filtered: String {
        String(String.UnicodeScalarView(unicodeScalars.map { $0 != "\n" && $0.steersTerminal ? " " : $0 }))
    }
}
