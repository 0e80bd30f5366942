// Decides which tables of an import belong together: an order table with its items, payments or prices, and the sheets
// of a workbook. Also marks the tables of refunds.
import Model

struct TableSelection {
    /// The tables to read, by file.
    private(set) var files: [[Table]]
    /// The sheets that are left out, each with the reason.
    private(set) var unread: [String] = []
    let choices: ImportChoices
    let currency: String?

    /// The tables that may describe sales.
    var saleTables: [Table] { files.joined().filter { !$0.listsRefunds && !$0.isQuotationOrCartTable } }

    init(_ files: [[Table]], _ choices: ImportChoices, currency: String?) throws(Refusal) {
        self.files = try choices.sheets(of: files)
        (self.choices, self.currency) = (choices, choices.currency ?? currency)
        for table in self.files.joined() where choices.role(of: table) == .ignored {
            unread.append("\(table.name): \(try table.countRows().counted("row")), named in --table")
            replace(table, with: nil)
        }
        for table in self.files.joined() where PaymentBill.isSummary(table) && self.files.joined().count > 1 {
            unread.append("\(table.name): the summary of a bill")
            replace(table, with: nil)
        }
        for table in self.files.joined() { replace(table, with: try AccountRows.marking(table, choices)) }
        for table in self.files.joined() where !(table.rows is AccountRows) {
            let others = self.files.joined().filter { !$0.hasSameColumns(table) }
            table.listsRefunds = try finder(table).listsRefunds(beside: others)
        }
        let isAlone = self.files.joined().count == 1
        for table in saleTables { table.listsCancellations = try finder(table).listsCancellations(isAlone: isAlone) }
        if isAlone { return }
        for table in saleTables { try addLastingIDs(from: finder(table)) }
        // What was charged or paid beats a price list, which knows neither discounts nor earlier prices.
        try join { $0.listsItems && $0.hasAmount }
        try join(asPayments: true) { $0.listsPayments }
        try addPrices()
        try join { $0.listsItems && $0.hasAmount }
        // These items may have a price under an unfamiliar name, which the user can choose in the joined table.
        try join { $0.listsItems }
        if choices.sheet != nil { return }
        for index in files.indices { try selectSheets(ofFile: index) }
    }

    /// Returns a finder whose refusals are discarded. They are raised again if the table is read.
    func finder(_ table: Table) -> ColumnFinder {
        ColumnFinder(table: table, choices: choices, refusals: Refusals())
    }

    mutating func replace(_ table: Table, with other: Table?) {
        other?.listsRefunds = table.listsRefunds
        other?.listsCancellations = table.listsCancellations
        files = files.map { $0.compactMap { $0 === table ? other : $0 } }
    }

    /// Keeps the candidates that are nearest to `table`. Each export may have a workbook or a folder of its own, and may
    /// reuse the numbers of another.
    func closest<Candidate>(_ all: [Candidate], to table: Table, _ source: (Candidate) -> Table) -> [Candidate] {
        let best = all.map { source($0).file.closeness(to: table.file) }.max()
        return all.filter { source($0).file.closeness(to: table.file) == best }
    }

    /// Copies the `lastingID` of a table of customers into the order tables that refer to it.
    private mutating func addLastingIDs(from source: ColumnFinder) throws(Refusal) {
        guard let id = source.lastingID, source.namedOrderKey == nil else { return }
        for table in files.joined() where table.file.closeness(to: source.table.file) > 0 {
            guard finder(table).lastingID == nil, finder(table).hasCustomerAndTime,
                let key = finder(table).customers().first,
                let sourceKey = source.table.column(named: table.columns[key].text)
            else { continue }
            let ids = try source.table.lookup([id], by: sourceKey, subject: "customer")
            let extended = try table.appending([source.names[id].text]) { row, extended in
                extended.appendCell(CustomerText.identifier(row[key]).flatMap { ids[$0]?[0].0 } ?? "")
            }
            replace(table, with: extended)
            source.table.lentColumn = source.names[id].text
        }
    }

    /// Replaces the order tables without amounts, and the tables of their items or payments, with joined tables.
    private mutating func join(asPayments: Bool = false, _ isPart: (ColumnFinder) -> Bool) throws(Refusal) {
        let finders = saleTables.filter(\.orderTables.isEmpty).map(finder)
        let orderTables = finders.filter { $0.hasCustomerAndTime && !$0.hasAmount }
        var joins: [(items: Table, rows: JoinedRows)] = []
        let parts = orderTables.isEmpty ? [] : finders.filter(isPart)
        for items in asPayments ? newestFirst(parts) : parts {
            let all = orderTables.compactMap { orders in
                items.sharedKey(with: orders).map { (table: orders.table, key: $0) }
            }
            let found = closest(all, to: items.table, \.table)
            guard let key = found.first?.key else { continue }
            let tables = found.map(\.table)
            let earlier = joins.first { $0.rows.orders.tables.contains { $0 === tables[0] } }
            try refuseRivals(tables, as: "the orders of \(items.table.name)")
            let subject = "the \(asPayments ? "payments" : "items") of \(tables[0].name)"
            try refuseRivals([earlier?.items ?? items.table, items.table], as: subject)
            let orders =
                if let earlier { earlier.rows.orders } else {
                    try OrderRows(tables, key: key.orders, mayHaveLines: asPayments)
                }
            var payments = asPayments ? JoinedRows.Payments(cents: try centsColumn(of: items)) : nil
            if asPayments && parts.count > 1 {
                payments?.repeatedRows = try repeatedRows(of: items, key: key.items, orders)
            }
            joins.append((items.table, try JoinedRows(items.table, key: key.items, orders, payments: payments)))
        }
        for (items, rows) in joins {
            let joined = try Table(
                file: items.file, sheet: items.sheet, rows: rows,
                format: "\(items.format), joined with \(rows.orders.name) on '\(rows.header[rows.orders.key])'",
                header: (items.headerRow, rows.header))
            replace(items, with: joined)
            for table in rows.orders.tables { replace(table, with: nil) }
        }
    }

    private func refuseRivals(_ tables: [Table], as subject: String) throws(Refusal) {
        guard let other = tables.first(where: { !$0.hasSameColumns(tables[0]) }) else { return }
        throw Refusal(
            "both \(tables[0].name) and \(other.name) could list \(subject), and their columns differ: name only the "
                + "files to join, or the sheets with --sheet NAME,NAME")
    }

    /// Keeps sheets with different columns from being added up. A sheet whose header names neither an order nor a date
    /// is left out, unless it has the orders' amount column. If different sheets remain, the user must choose.
    private mutating func selectSheets(ofFile file: Int) throws(Refusal) {
        var sheets: [(table: Table, layout: [String], isPlausible: Bool)] = []
        for table in files[file] where table.sheet != nil && !table.isContinuation && !table.listsRefunds {
            let finder = finder(table)
            if case .some(.none) = try? finder.find() { continue }
            guard let columns = finder.assumedColumns() else { continue }
            // The order of the columns does not matter, and neither does an extra column such as a note.
            let names = [columns.customers[0], columns.times[0], columns.amounts[0]].map { table.columns[$0] }
            let layout = sheets.first { $0.table.hasSameColumns(table) }?.layout ?? names.map(\.normalised)
            sheets.append((table, layout, finder.namedOrderKey != nil || names[1].has(.time)))
        }
        let plausible = sheets.filter(\.isPlausible)
        for (table, layout, _) in sheets
        where !plausible.isEmpty && !plausible.contains(where: { $0.layout.last == layout.last }) {
            unread.append(
                "\(table.name): \(try table.countRows().counted("row")), other columns than the orders (--sheet all adds it)"
            )
            files[file].removeAll { $0.isInSameSheet(as: table) }
            sheets.removeAll { $0.table === table }
        }
        guard let other = sheets.first(where: { $0.layout != sheets[0].layout }) else { return }
        // Each answer drops only the rival sheets, so that a sheet of returns or another workbook is still read.
        var answers: [String] = []
        for chosen in sheets {
            let kept = files.joined().filter { table in
                !sheets.contains { $0.table.isInSameSheet(as: table) && $0.layout != chosen.layout }
            }
            let answer = kept.flatMap { $0.orderTables + [$0] }.compactMap(\.sheet).joined(separator: ",")
            if !answers.contains(answer) { answers.append(answer) }
        }
        let reason = "\(sheets[0].table.name) and \(other.table.name) have different columns. "
        throw Refusal(
            "\(reason)Choose the orders with \(answers.map { "--sheet \($0.shellQuoted)" }.joined(separator: " or ")), or add them up with --sheet all",
            asking: [.sheet(among: answers + ["all"], because: reason)])
    }
}

extension TableFile {
    /// Returns 2 for the same file, 1 for a file in the same folder or archive, and otherwise 0.
    fileprivate func closeness(to other: TableFile) -> Int {
        self === other ? 2 : folders == other.folders ? 1 : 0
    }
}

extension ColumnFinder {
    var hasCustomerAndTime: Bool { !customers().isEmpty && (try? orderTimes())?.isEmpty == false }

    /// Whether the table has an amount, or several columns that could be the amount.
    var hasAmount: Bool {
        do { return try amount() != nil } catch { return true }
    }

    /// Whether the rows are sold items that cannot be imported without their orders.
    fileprivate var listsItems: Bool {
        !hasCustomerAndTime && !table.sample.isEmpty && table.lentColumn == nil && !listsPayments
            && (hasAmount || quantity != nil)
            && (userColumn(for: .amount) != nil || names.contains { $0.hasAny([.item, .quantity, .price]) })
    }

    /// Whether the rows are payments, of which an order may have several.
    var listsPayments: Bool {
        if [.payments, .paymentsInCents].contains(choices.role(of: table)) { return true }
        let name = ColumnName(table.ownName)
        // Payments that could be imported by themselves are joined only if they name an order.
        let isNamed =
            hasCustomerAndTime
            ? name.has(.paid) && orderReferences.contains { names[$0].has(.order) }
            : name.has(.transaction) || name.mentions(Vocabulary.stems("=pagos, reglement"))
                || (names + [name]).contains { $0.has(.paid) }
        return isNamed && hasAmount && quantity == nil && !names.contains { $0.has(.item) }
    }

    /// The column that is named as an order number, which a bare `id` or `Units on order` is not.
    var namedOrderKey: Int? {
        orderNumbers(time: nil) {
            names[$0].hasAny([.order, .invoice, .transaction]) && !names[$0].has(.unit) && isClearlyOrderNumber($0)
        }.key
    }

    /// Returns the column by which these items refer to their orders, and its counterpart in the order table.
    fileprivate func sharedKey(with orders: ColumnFinder) -> (items: Int, orders: Int)? {
        // An item table may also have a number of its own, such as `OrderDetailID`.
        let shared = orderNumbers(time: nil) {
            names[$0].normalised != "id" && orders.table.column(named: names[$0].text) != nil
        }
        if let key = shared.key, let same = orders.table.column(named: names[key].text),
            namedOrderKey == nil || key == namedOrderKey || same == orders.namedOrderKey
        {
            return (key, same)
        }
        guard let key = userColumn(for: .order) ?? table.column(named: "order id") ?? namedOrderKey else { return nil }
        // A table of customers has an `id` too, so the table or a column must be named after orders.
        let isOrderTable = (orders.names + [ColumnName(orders.table.ownName)]).contains {
            $0.hasAny([.order, .invoice, .transaction]) && !$0.has(.lifetime)
        }
        let id = isOrderTable ? orders.table.column(named: "id") : nil
        let other = names[key].normalised.hasSuffix("id") ? id ?? orders.namedOrderKey : orders.namedOrderKey ?? id
        return (orders.userColumn(for: .order) ?? other).map { (key, $0) }
    }
}
