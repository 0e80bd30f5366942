// Prepares the tables of refunds for reading, and makes sure that none of them is left out unnoticed. They are read
// after the orders, whose numbers show which column refers to an order.
import Codec
import Model

extension Importer {
    func readRefunds(_ refundTables: [Table], beside orders: [TableEvidence]) throws(Refusal) {
        if refundTables.isEmpty { return }
        ledger.indexOtherNumbers()
        // A short table may not show its own date format, and rarely repeats the currency.
        var inherited = choices
        let currencies = Set(ledger.orders.lazy.map(\.currency)).filter { $0 >= 0 }
        if currencies.count == 1 { inherited.currency = currencies.first.map { ledger.currencies[Int($0)].code } }
        for table in refundTables {
            let layout = refundTables.firstIndex { $0.hasSameColumns(table) } ?? 0
            let evidence = refusals.attempt { () throws(Refusal) in try prepare(refunds: table, layout, orders) }
            guard let evidence else { continue }
            inherited.dateOrder = choices.dateOrder ?? ([evidence] + orders).compactMap(\.dates.order).first
            try read(evidence, isBesideShop: false, inherited)
        }
    }

    /// Appends the columns that are looked up by item, and a blank one for the roles that the table lacks.
    private func prepare(refunds table: Table, _ layout: Int, _ orders: [TableEvidence]) throws(Refusal)
        -> TableEvidence
    {
        let finder = ColumnFinder(table: table, choices: choices, refusals: refusals)
        let key = orderReference(in: finder)
        let amount = try finder.refundAmount(key: key)
        let count = finder.returnedQuantity
        let needsPrices =
            amount == nil && choices.role(of: table) != .fullRefunds && (count != nil || !finder.itemReferences.isEmpty)
        let (items, item) = key == nil || needsPrices ? try soldItems(finder, key, orders) : (SoldItems(), nil)
        let findsOrders = key == nil && !items.isEmpty
        if key == nil && !findsOrders && (amount == nil || finder.customers().isEmpty) {
            var question = Question.column(.order, in: table)
            question.choices.removeLast()
            throw choices.refusal(
                table, "it lists refunds, but no column was found for the number of the refunded order", or: [.ignored],
                columns: question)
        }
        if needsPrices && items.isEmpty {
            throw choices.refusal(
                table,
                "it lists returned items without amounts, and no other table has their prices. Add the table of "
                    + "the orders' items, or a column with the refunded amount", or: [.fullRefunds, .ignored])
        }
        // A database that keeps its payments in cents does the same with its refunds.
        let cents = amount?.columns.first.flatMap { column in
            choices.tableRoles.values.contains(.paymentsInCents) && table.sample.allSatisfy { Int($0[column]) != nil }
                ? column : nil
        }
        let computed = needsPrices ? ["(price of the item)"] : cents == nil ? [] : ["refund (cents)"]
        let added = [""] + (findsOrders ? ["(order of the item)"] : []) + computed
        let price = ByteBuffer()
        let extended = try table.appending(added) { [ledger] row, extended in
            extended.appendCell("")
            let sold = items[key.map(row.text) ?? "", item.map(row.text) ?? ""]
            if findsOrders { extended.appendCell(sold?.order ?? "") }
            if let cents { extended.appendCell(row.text(cents)) }
            guard needsPrices, let sold, let value = sold.value(of: count.flatMap(row.count)) else { return }
            Decimal.append(value, exponent: ledger.exponent(of: sold.currency), to: price)
            extended.appendCell(String(decoding: price.bytes, as: UTF8.self), isNumber: true)
            price.removeAll()
        }
        let blank = table.columns.count
        var columns = ColumnFinder(table: extended, choices: choices, refusals: refusals).refundColumns(
            key: findsOrders ? blank + 1 : key, amount: computed.isEmpty ? amount : .column(extended.columns.count - 1),
            blank: blank)
        columns.refundTable?.layout = Int32(amount == nil && !needsPrices ? 1 << 30 + layout : layout)
        columns.listsPayments = !orders.isEmpty && orders.allSatisfy(\.columns.listsPayments)
        if needsPrices { columns.quantity = count }
        return try TableEvidence(extended, columns, environment.progress)
    }

    /// Returns the column that holds the number of the refunded order. A refund's own number may equal an order's by
    /// chance, so the names rank the columns that match any order.
    private func orderReference(in finder: ColumnFinder) -> Int? {
        let (table, names) = (finder.table, finder.names)
        let namesakes = tables.compactMap { parsed in
            parsed.columns.orderKey.flatMap { table.column(named: parsed.table.columns[$0].text) }
        }
        let chosen = finder.userColumn(for: .order)
        func rank(_ column: Int) -> Int {
            if names[column].has(.original) { return 4 }
            if names[column].mentionsReturn { return 0 }
            return names[column].has(.order) ? 3 : column == chosen ? 2 : 1
        }
        func matches(_ column: Int) -> Int {
            table.sample.count { row in
                let number = ledger.spelling(ofNumber: IDSpelling.number(row[column]))
                return ledger.order(named: number).map { !ledger.orders[$0].isReturn } == true
            }
        }
        let candidates =
            (finder.orderReferences.filter { rank($0) > 0 || names[$0].has(.order) && !names[$0].has(.returned) }
            + finder.orderReferences.filter {
                names[$0].normalised.hasPrefix("returned") || names[$0].text.contains("订单")
            }
            + namesakes.filter { names[$0].normalised != "id" } + [chosen].compactMap(\.self))
            .map { (column: $0, rank: rank($0), matches: matches($0)) }
        // In a table with the orders' own columns, the order number is that of the credit note.
        let hasOwnNumbers = tables.contains { $0.table.hasSameColumns(table) }
        let (isAnonymous, payments) = (finder.customers().isEmpty, paymentReferences(in: table))
        return candidates.filter { $0.matches > 0 || $0.rank >= (isAnonymous ? 1 : hasOwnNumbers ? 4 : 3) }
            .filter { !payments.contains($0.column) }
            .max { (min($0.matches, 1), $0.rank, $0.matches) < (min($1.matches, 1), $1.rank, $1.matches) }?.column
    }

    /// Returns the columns that refer to a table of payments, whose ids are not the orders' numbers.
    private func paymentReferences(in table: Table) -> [Int] {
        let sources = tables.map(\.table).filter { !$0.orderTables.isEmpty } + skippedTables.map(\.table)
        return table.columns.indices.filter { column in
            let name = table.columns[column]
            return name.hasAll([.paid, .number]) && sources.contains { $0.counterpart(of: name) != nil }
        }
    }

    /// Reads the sold items from every table that names them as the table of refunds does, in the returned column.
    private func soldItems(_ refunds: ColumnFinder, _ key: Int?, _ orders: [TableEvidence]) throws(Refusal)
        -> (SoldItems, item: Int?)
    {
        var sources = tables.filter { $0.columns.refundTable == nil }.map { ($0.table, $0.columns) }
        for table in skippedTables.map(\.table) {
            let finder = ColumnFinder(table: table, choices: choices, refusals: Refusals())
            if let columns = finder.itemColumns { sources.insert((table, columns), at: 0) }
        }
        var items = SoldItems()
        // Without an order number, a product leads to no order, whereas the id of an order's item does.
        let references =
            refunds.itemReferences.filter {
                key != nil || refunds.names[$0].has(.order) || refunds.customers().isEmpty
            } + (key == nil ? paymentReferences(in: refunds.table) : [])
        for item in key != nil && references.isEmpty ? [nil] : references.map(Optional.some) {
            for case (let table, var columns) in sources {
                let counterpart = item.flatMap { table.counterpart(of: refunds.names[$0]) }
                guard let orderKey = columns.orderKey, item == nil ? columns.quantity != nil : counterpart != nil
                else { continue }
                if case .column(let amount) = columns.amount, table.repeatsTotals(in: amount, by: orderKey) {
                    guard let price = columns.price else { continue }
                    columns.amount = Columns.Amount(price, times: columns.quantity)
                }
                let reader = makeReader(try TableEvidence(table, columns, environment.progress), choices).reader
                try items.add(reader, key: orderKey, item: counterpart, isByOrder: key != nil)
            }
            if !items.isEmpty { return (items, item) }
        }
        return (items, nil)
    }

    /// The number of rows of a refund table that should have been subtracted, but were not.
    private func missedRefunds(in index: Int) -> Int {
        guard tables[index].columns.refundTable != nil else { return 0 }
        let reasons: [ExclusionReason] = [.orphanRefund, .noNumber, .noCustomer, .noAmount, .otherCurrency]
        return reasons.reduce(0) { $0 + ledger.reconciliation.exclusion($1, table: index).tally.rows }
    }

    /// Throws if no row of a refund table has reached an order, although some should have.
    func refuseUnmatchedRefunds() throws(Refusal) {
        for (index, parsed) in tables.enumerated() where missedRefunds(in: index) > 0 {
            let idle = [.total, .notRefunded].map { ledger.reconciliation.exclusion($0, table: index).tally.rows }
            guard missedRefunds(in: index) + idle.reduce(0, +) == parsed.rows else { continue }
            let column = parsed.columns.originalOrderNumber ?? parsed.columns.customers[0]
            throw choices.refusal(
                parsed.table,
                "none of its refunds can be subtracted from an order in the files, going by '\(parsed.table.columns[column].text)', "
                    + "such as '\(parsed.table.profiles[column].example)'. Add the export that has these orders, or leave the table out",
                or: [.ignored])
        }
    }

    /// Throws if a file that could not be read is named like a table of refunds.
    package func refuseUnreadRefunds() throws(Refusal) {
        for part in unreadParts {
            let names = part.split(separator: ": ").compactMap { $0.split(separator: "/").last.map(String.init) }
            for name in names where choices.tableRoles[name.lowercased()] == nil {
                guard let dot = name.lastIndex(of: "."), Table.meansRefunds(String(name[..<dot])) else { continue }
                let question = choices.question(about: name, labelled: name, among: [.ignored])
                throw Refusal(
                    "\(part). It seems to list refunds. To leave it out, pass \(question.advice)", asking: [question])
            }
        }
    }

    var refundDoubts: [String] {
        tables.indices.filter { missedRefunds(in: $0) > 0 }.map {
            "\(missedRefunds(in: $0).counted("refund")) in \(tables[$0].table.name) could not be subtracted from any order. "
                + "If their orders are in an earlier export, import that export together with this table."
        }
    }
}

extension ColumnFinder {
    /// The columns of a table of items that is not joined, because its orders have totals of their own.
    fileprivate var itemColumns: Columns? {
        guard let key = table.column(named: "order id") ?? namedOrderKey, !names[key].has(.item) else { return nil }
        var columns = Columns(customers: [], times: [], amount: (try? amount()) ?? .parts(plus: [], minus: []))
        (columns.orderKey, columns.quantity) = (key, quantity)
        if !columns.amounts.isEmpty { try? findDiscounts(&columns) }
        return columns
    }
}

extension Table {
    /// Returns the column that identifies an item or a product as `name` does in another table.
    fileprivate func counterpart(of name: ColumnName) -> Int? {
        if let same = column(named: name.text) { return same }
        guard name.has(.number) else { return columns.firstIndex { $0.concepts == name.concepts } }
        if name.has(.paid) { return ColumnName(ownName).has(.paid) ? column(named: "id") : nil }
        // A table of items calls the id of an order's item just `id`, which a join renames.
        let isItemID = name.has(.order) || ["item id", "line id", "line item id"].contains(name.normalised)
        return isItemID ? column(named: "item id") ?? (ColumnName(ownName).has(.item) ? column(named: "id") : nil) : nil
    }

    /// Returns whether the column holds the order's total on one or on all of an order's rows, instead of a line's.
    fileprivate func repeatsTotals(in amount: Int, by key: Int) -> Bool {
        let orders = parsed.groups(by: key).values.filter { $0.count > 1 }
        return orderTables.isEmpty && !columns[amount].has(.item)
            && orders.mostly { rows in Set(rows.map { sample[$0][amount] }).subtracting([""]).count == 1 }
    }
}
