// Decides which tables of an import belong together: an order table with its items, payments or prices, and the sheets
// of a workbook. Also marks the tables of refunds.
import Model
import Tables

package struct TableSelection {
    /// The tables to read, by file.
    package var files: [[Table]]
    /// The sheets that are left out, each with the reason.
    package var unread: [UnreadPart] = []
    let choices: ImportChoices
    let currency: String?

    /// The tables that may describe sales.
    package var saleTables: [Table] { files.joined().filter { !$0.listsRefunds && !$0.isQuotationOrCartTable } }

    package init(_ files: [[Table]], _ choices: ImportChoices, currency: String?) throws(Refusal) {
        self.files = try choices.sheets(of: files)
        (self.choices, self.currency) = (choices, choices.currency ?? currency)
        try leaveOutUnwantedTables()
        let isAlone = self.files.joined().count == 1
        try markRefundsAndCancellations(isAlone: isAlone)
        if isAlone { return }
        for table in saleTables { try addLastingIDs(from: finder(table)) }
        try addAmounts()
        if choices.sheet != nil { return }
        for index in files.indices { try selectSheets(ofFile: index) }
    }

    private mutating func leaveOutUnwantedTables() throws(Refusal) {
        for table in files.joined() where choices.role(of: table) == .ignored {
            unread.append(UnreadPart(table.name, "\(try table.countRows().counted("row")), named in --table"))
            replace(table, with: nil)
        }
        for table in files.joined() where PaymentBill.isSummary(table) && files.joined().count > 1 {
            unread.append(UnreadPart(table.name, "the summary of a bill"))
            replace(table, with: nil)
        }
    }

    private mutating func markRefundsAndCancellations(isAlone: Bool) throws(Refusal) {
        for table in files.joined() { try table.chooseSides(choices) }
        for table in files.joined() { replace(table, with: try AccountRows.marking(table, choices)) }
        for table in files.joined() { replace(table, with: try AnalyticsExport.marking(table, choices)) }
        for table in files.joined() where !(table.rows is AccountRows) && table.analytics == nil {
            let others = files.joined().filter { !$0.hasSameColumns(table) }
            table.listsRefunds = try finder(table).listsRefunds(beside: others)
        }
        for table in saleTables { table.listsCancellations = try finder(table).listsCancellations(isAlone: isAlone) }
    }

    /// Finds amounts for the order tables that have none. The sources are tried from the best to the worst, and a table
    /// that has got its amounts takes part in no later step.
    private mutating func addAmounts() throws(Refusal) {
        // What was charged or paid beats a price list, which knows neither discounts nor earlier prices.
        try join { $0.listsItems && $0.hasAmount }
        try join(asPayments: true) { $0.listsPayments }
        try addPrices()
        // The price list may have given amounts to further tables of items.
        try join { $0.listsItems && $0.hasAmount }
        // The remaining items may have a price under an unfamiliar name, which the user can choose in the joined table.
        try join { $0.listsItems }
    }

    /// Returns a finder whose refusals are discarded. They are raised again if the table is read.
    func finder(_ table: Table) -> ColumnFinder {
        ColumnFinder(table: table, choices: choices, refusals: Refusals())
    }

    /// Puts `other` in the place of `table`, or removes `table` if `other` is nil.
    mutating func replace(_ table: Table, with other: Table?) {
        other?.listsRefunds = table.listsRefunds
        other?.listsCancellations = table.listsCancellations
        files = files.map { $0.compactMap { $0 === table ? other : $0 } }
    }

    /// Returns the candidates in the same file as `table`, or else those in the same folder, or else all. Two exports may
    /// use the same order numbers, so `2024/items.csv` must be joined with `2024/orders.csv` and not `2025/orders.csv`.
    func closest<Candidate>(_ all: [Candidate], to table: Table, _ source: (Candidate) -> Table) -> [Candidate] {
        let best = all.map { source($0).file.closeness(to: table.file) }.max()
        return all.filter { source($0).file.closeness(to: table.file) == best }
    }

    /// Copies the `lastingID` of a table of customers, such as Olist's `customer_unique_id`, into the order tables beside
    /// it that refer to it. Without it, each of their orders would seem to come from a new customer.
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
}

extension TableFile {
    /// Returns 2 for the same file, 1 for a file in the same folder or archive, and otherwise 0.
    fileprivate func closeness(to other: TableFile) -> Int {
        self === other ? 2 : folders == other.folders ? 1 : 0
    }
}
