// The entry point of `rfmd import`, which turns a shop's exported tables into events. It opens each table, detects the
// roles of its columns, and reads its rows into a ledger of orders. `FinalOrders` then computes each order's final
// state. A `Refusal` is an error that stops the import and tells the user how to fix it.
import Guesser
import Intake
import Model
import Tables

/// The importer's inputs other than the files and the options.
package struct ImportEnvironment {
    /// The current time, in ms since 1970. No order can have been placed later.
    package var now: Int64
    /// Looks up a time zone by name, and returns nil if there is no such zone.
    package var zones: (String) -> ZoneTable?
    /// The time zone and currency of the configuration. They apply when neither the files nor the options specify one.
    package var zone: ZoneTable?
    package var currency: String?
    package var prefixes = ShopPrefixes()
    /// If set, a guest's orders are assigned to the account with the same email address.
    package var identity: IdentityPolicy?
    /// The `overlap` of the payment provider's input.
    package var overlap = SaleOverlap.proven
    /// The attributes and dimensions to read.
    package var schema = PortraitSchema()
    /// The configuration's `contact.consent`.
    package var contactConsent: String?
    /// If true, `schema` is ignored. Instead, the import reads every standard attribute and dimension whose column name
    /// it recognises, such as `region` or `category`.
    package var detectsStandardFields = false
    /// If set, the import is refused when its archives and workbooks together unpack to more bytes than this.
    package var maxUnpackedBytes: Int?
    /// Called with a table's name and the number of rows read so far.
    package var progress: (String, Int) -> Void
    /// If set, the files continue the orders that earlier imports have sent.
    package var earlierOrders: EarlierOrder.Lookup?
    /// Called with the header of every table in the files, whatever the options say.
    package var noteHeaders: ([[String]]) -> Void = { _ in }

    package init(now: Int64, zones: @escaping (String) -> ZoneTable?, progress: @escaping (String, Int) -> Void) {
        (self.now, self.zones, self.progress) = (now, zones, progress)
    }
}

/// A table whose rows have been read.
struct ParsedTable {
    var table: Table
    var columns: Columns
    var unreadable: UnreadableRows
    var rows: Int
    /// The export time or, if that is unknown, the latest time in the table apart from its stray orders.
    var exportTime: Int64
    var isExportTimeKnown = true
    /// The time of the first stray order, and the latest time in the whole table.
    var strays: (first: Int64, latest: Int64)?
    /// The UTC offset of the file's time zone at `exportTime`, in ms.
    var utcOffset: Int64
    /// The number of `continuationRows` whose amount equals their own price times quantity.
    var lineTotalRows: Int
    /// The number of rows that follow the first row of their order.
    var continuationRows: Int
    var dateOrder: DateOrder?
    /// The order of day and month that the dates themselves show.
    var provenDateOrder: DateOrder?
    var decimalSeparator: UInt8?
    var reportsRefunds: Bool
    var tallies: ValueTallies
    var hasUnpaidInvoices: Bool
    /// The number of a row that counts as an item, but may be a subtotal.
    var possibleSubtotal: Int?
    /// Whether the amounts of an order's rows are added up.
    var isSummed = true
    /// Whether the first row of an order holds its total, and the following rows hold the parts.
    var startsWithTotal = false
    /// Whether each row of an order repeats the order's refund, although the amounts of the rows are added up.
    var repeatsRefunds = false

    /// Whether the column that identifies orders may hold their numbers, and not their ids.
    var mayHaveOnlyNumbers: Bool {
        columns.shownNumber == nil && columns.orderKey.map { table.columns[$0].normalised != "order id" } == true
    }

    var hasCustomerNumbers: Bool { table.columns[columns.customers[0]].has(.number) }

    /// Returns the time at which an order that was placed at `time` had the state that the table shows.
    func updateTime(ofOrderAt time: Int64) -> Int64 {
        guard let strays, time >= strays.first else { return max(exportTime, time) }
        return max(exportTime, strays.latest)
    }

    func addsUpRows(of order: Order) -> Bool { !startsWithTotal && (isSummed || !order.amount.isUniform) }

    /// Returns the value of an order's returned lines, or 0 if the rows only repeat the order's total.
    func returnedItems(ofOrder index: Int, in ledger: OrderLedger) -> Int64 {
        guard let lines = ledger.returnedItems[index], !startsWithTotal,
            isSummed || lines.first != ledger.orders[index].amount.first
        else { return 0 }
        return min(max(0, lines.sum), Limits.amountMinorUnits)
    }

    /// Returns an order's amount before refunds, its parts, and whether its negative rows are a refund or a discount.
    func amounts(of order: Order) -> (sale: Int64, rows: Int64, shipping: Int64, isRefund: Bool) {
        let rows = addsUpRows(of: order) ? order.amount.sum : order.amount.first
        let shipping = order.shipping.isUniform ? order.shipping.first : order.shipping.sum
        let isRefund = order.deductionIsRefund || order.deducted >= rows &+ shipping
        return (rows &+ shipping &- (isRefund ? 0 : order.deducted), rows, shipping, isRefund)
    }
}

package final class Importer {
    let choices: ImportChoices
    let environment: ImportEnvironment
    let ledger = OrderLedger()
    /// The customer attributes and order dimensions (such as categories) that were read.
    let portraits = ImportedPortraits()
    let links: CustomerLinks
    private(set) var tables: [ParsedTable] = []
    /// The tables that contain no orders.
    var skippedTables: [SkippedTable] = []
    /// The files, sheets and archive entries in which no table was found, each with the reason.
    var unreadParts: [UnreadPart] = []
    /// The final state of the orders: which ones count, their amounts and their refunds.
    private(set) var finalOrders: FinalOrders
    /// The final orders as each table reports them, before payments are joined to the orders that they paid.
    private(set) var reportedOrders: FinalOrders
    var joinResult = JoinResult()
    private(set) var earlier = EarlierOrders()
    package internal(set) var liveSales = LiveSales()
    /// One of the payments of each order that has been joined, by ledger index.
    var paymentsByOrder: [Int32: Int32] = [:]
    /// The time of the latest order. If the files only change earlier imports' orders, this is their latest change.
    package var latestOrderTime: Int64? {
        let cancellation = environment.earlierOrders == nil ? nil : finalOrders.cancellations.last?.time
        return finalOrders.orders.last?.time ?? finalOrders.latestEarlierRefund ?? cancellation
    }
    /// The cancelled orders to emit. Their events stop an order from counting if an earlier export showed it as paid.
    private(set) var cancellations: [FinalOrder] = []
    /// The totals that other amount columns would give. It is empty until `totalRivals` is called.
    package internal(set) var rivals: [RivalTotal] = []
    /// What the rows of each of the `tables` were taken to mean.
    package private(set) var meanings: [TableMeaning] = []
    /// The doubts about that meaning. A person is asked, and a script is warned.
    package private(set) var meaningDoubts: [Doubt] = []
    /// The values of `--meaning` that match no row.
    var unmatchedMeanings: [String] = []
    let zone: ZoneTable?
    let refusals = Refusals()
    private(set) var knownCustomers = KnownCustomers()
    let optOuts: [OptOutList]
    let unpackLimit: UnpackLimit

    /// Reads all files without writing or sending anything.
    package init(
        _ files: [any ImportFile], customers: (any ImportFile)? = nil, optOuts: [any ImportFile] = [],
        _ choices: ImportChoices, _ environment: ImportEnvironment
    ) throws(Refusal) {
        let limit = UnpackLimit(environment.maxUnpackedBytes)
        unpackLimit = limit
        self.optOuts = try optOuts.map { (file) throws(Refusal) in try OptOutList(file, limit) }
        (self.choices, self.environment) = (choices, environment)
        let joinsPayers = !choices.keepsSalesApart && !choices.separatesPayments
        links = CustomerLinks(environment.identity, environment.prefixes, joinsPayers: joinsPayers)
        finalOrders = FinalOrders(ledger, [], now: environment.now)
        reportedOrders = finalOrders
        zone = choices.zone.map { environment.zones(ZoneNames.canonical($0)) } ?? environment.zone
        if let name = choices.zone, zone == nil {
            throw Refusal(
                ofOption: "--zone: there is no time zone '\(name)': use a name such as Europe/Berlin", asking: [.zone])
        }
        if let currency = choices.currency, Currencies.exponent(currency) == nil {
            throw Refusal(
                ofOption: "--currency: '\(currency)' is not a currency: use its code, such as EUR",
                asking: [.currency()])
        }
        var customerTables: [Table] = []
        if let customers {
            customerTables = try TableFinder.contents(of: customers, mayListCustomers: true, limit: limit).tables
            knownCustomers = try KnownCustomers(file: customers.shortName, customerTables, links)
        }
        let (opened, refundTables) = try open(files)
        try chooseSchema(
            opened.map { StandardColumns(table: $0.table, roles: $0.columns) }
                + customerTables.map { StandardColumns(table: $0, roles: nil) })
        let hasShop = opened.contains { !$0.columns.listsPayments }
        for found in opened { try read(found, isBesideShop: hasShop, choices) }
        try readRefunds(refundTables, beside: opened)
        if !keepsSalesApart {
            for index in tablesOfNamedPayments { tables[index].columns.listsPayments = true }
        }
        for index in tables.indices {
            tables[index].exportTime =
                tables.filter { tables[index].table.sharesExportTime(with: $0.table) }.map(\.exportTime).max()
                ?? tables[index].exportTime
        }
        resolveAliases()
        if refusals.isEmpty { try resolveRenumberedOrders(layouts: layouts) }
        // A list of cancelled orders supersedes every table that has the same orders.
        ledger.resolveDuplicates(tables.map { $0.table.listsCancellations ? .max : $0.exportTime }, layouts)
        let sums = FinalOrders.sumsRows(ledger, tables)
        let startsWithTotal = FinalOrders.startsWithTotal(ledger, tables)
        for index in tables.indices {
            (tables[index].isSummed, tables[index].startsWithTotal) = (sums[index], startsWithTotal[index])
            let repeatsRefunds = sums[index] && FinalOrders.repeatsRefunds(ledger, tables[index], tableIndex: index)
            tables[index].repeatsRefunds = repeatsRefunds
        }
        if let lookup = environment.earlierOrders, refusals.isEmpty {
            earlier = try EarlierOrders(ledger, tables, environment.prefixes, choices.conflicts, lookup)
        }
        ledger.sharedNumbers.find(in: ledger)
        reportedOrders = FinalOrders(ledger, tables, now: environment.now, earlier)
        setFinalOrders(reportedOrders)
        refusals.attempt(about: .currency, refuseWithoutCurrency)
        refuseUnknownConsents(refusals)
        // Stop if there has been a refusal. The import has continued with guessed values since then, so the remaining
        // checks would report false errors.
        try refusals.throwIfAny()
        meanings = findMeanings()
        meaningDoubts = try checkMeanings()
        try refuseUnclearRefunds()
        try refuseUnreadableRows()
        try refuseIfMostlyRefunds()
        try refuseSingleCustomer()
        for index in skippedTables.indices where skippedTables[index].kind == .customers && knownCustomers.file.isEmpty
        {
            let names = try KnownCustomers(skippedTables[index].table)
            skippedTables[index].matchCount = self.customers.count { names.number(of: $0) != nil }
        }
        portraits.finish(ledger)
        try readProfiles(customerTables)
        refuseUnknownConsents(refusals)
        try refusals.throwIfAny()
        // A list of opt-outs in which nobody has opted out is no mistake.
        let hasConsents = portraits.columns.contains { column in
            column.type == .consent && customerTables.contains { $0 === column.table }
        }
        if !hasConsents { portraits.fileWithoutConsents = customers?.shortName }
        let isAlone = files.isEmpty && optOuts.isEmpty
        let isHarmless = hasConsents && !isAlone && portraits.unidentifiedRows + portraits.anonymousRefusals == 0
        if let customers, profileCount == 0, !isHarmless, isAlone || knownCustomers.file.isEmpty {
            let problem = problem(withCustomerExport: customers.shortName, hasOrders: !files.isEmpty)
            throw Refusal(ofOption: "--customers: \(problem)")
        }
        addRefusalsOfOrderRows()
        ledger.add(environment.prefixes)
        earlier.restoreCustomers(in: ledger)
        knownCustomers.add(environment.prefixes)
        linkGuests()
        matchPaymentsInFiles()
        try addOptOuts()
        try refuseOverlap()
    }

    func setFinalOrders(_ orders: FinalOrders) {
        finalOrders = orders
        // Emit a cancellation only if the customer has another order. Otherwise the event would create a customer who
        // never bought anything.
        let buyers = buyers
        selectCancellations { buyers.contains(self.ledger.orders[Int($0.ledgerIndex)].customer) }
    }

    /// Describes a customer export that contains neither profiles nor customer ids.
    private func problem(withCustomerExport file: String, hasOrders: Bool) -> String {
        if schema.attributes.isEmpty && hasOrders {
            return
                "\(file) does not link contact details to customers: it needs one column for the customer number and "
                + "another for the e-mail address or telephone number. \(Self.optOutAdvice)"
        }
        if schema.attributes.isEmpty && !environment.detectsStandardFields {
            let example = portraits.found.configurationLines.first ?? "attributes: { region: text }"
            return
                "no attributes are declared, so there is nothing to import from \(file). Declare attributes in the "
                + "configuration file, and pass that file with --config:\n  \(example)"
        }
        return
            "no profiles were found in \(file). It needs one column with the same customer ids as the orders (--buyer "
            + "COLUMN), and another with the values of a declared attribute (--column NAME=COLUMN). \(Self.optOutAdvice)"
    }

    /// The customers who have at least one order that counts.
    var buyers: Set<Int32> { Set(finalOrders.orders.map { ledger.orders[Int($0.ledgerIndex)].customer }) }
    var customers: [String] { buyers.map { ledger.customers[Int($0)] } }

    /// An identifier for each table's layout. Tables with the same columns share an identifier. The value -1 means that
    /// a table's dates cannot be compared with those of other tables.
    private var layouts: [Int] {
        tables.map { parsed in
            // The time column holds a later event, such as the last modification, so an order's date differs between
            // exports.
            if parsed.table.columns[parsed.columns.times[0]].has(.laterEvent) { return -1 }
            return tables.firstIndex { $0.table.hasSameColumns(parsed.table) } ?? -1
        }
    }

    /// Notes in the report that these files have an unsupported format.
    package func addUnreadFiles(_ paths: [String]) {
        unreadParts += paths.map(FileSelection.note)
    }

    package var isEmpty: Bool { latestOrderTime == nil && (!tables.isEmpty || profileCount == 0) }

    /// A hint to show when no order counts. It names the columns responsible.
    package var emptyHint: String {
        func columnNames(_ columns: (Columns) -> [Int]) -> String {
            Set(tables.flatMap { parsed in columns(parsed.columns).map { "'\(parsed.table.columns[$0].text)'" } })
                .sorted()
                .joined(separator: " and ")
        }
        if ledger.reconciliation.exclusions.values.contains(where: { $0[.noAmount] ?? $0[.orphanRefund] != nil }) {
            return
                ". The amount is taken from \(columnNames { [$0.amounts[0]] }): use --amount to choose another column"
        }
        let statuses = columnNames(\.statuses)
        return statuses.isEmpty
            ? "" : ". The order status is taken from \(statuses): use --sales to list the statuses that count"
    }

    func selectCancellations(where isIncluded: (FinalOrder) -> Bool) {
        cancellations = finalOrders.cancellations.filter(isIncluded)
        if joinResult.removals.isEmpty { return }
        cancellations = (cancellations + joinResult.removals).sorted { $0.time < $1.time }
    }

    /// Returns a reader with the table's date format and its amounts' decimal separator.
    func makeReader(_ evidence: TableEvidence, _ choices: ImportChoices)
        -> (reader: OrderReader, dateOrder: DateOrder?, separator: UInt8?)
    {
        let (table, columns) = (evidence.table, evidence.columns)
        var dateOrder: DateOrder? = .dayFirst
        refusals.attempt(about: .dates) { () throws(Refusal) in dateOrder = try evidence.dateOrder(choices) }
        let currency = fallbackCurrency(table, columns, choices)
        var decimalSeparators = refusals.attempt(about: .decimal) { () throws(Refusal) in
            try evidence.decimalSeparators(choices, hasCents: hasCents(table, columns, currency))
        }
        let separator = columns.amounts.first.flatMap { decimalSeparators?[$0] }
        if let total = columns.creditNoteTotal, decimalSeparators?[total] == nil {
            decimalSeparators?[total] = separator
        }
        let timeParser = TimeParser(table, dateOrder, zone: zone, environment, refusals)
        let moneyParser = MoneyParser(
            ledger, table, decimalSeparators ?? [:], column: columns.currency, fallback: currency,
            preferred: [currency, environment.currency].compactMap { $0 })
        let reader = OrderReader(
            evidence, tableIndex: ledgerTableIndex(of: table), ledger, timeParser, moneyParser, choices,
            knownCustomers: knownCustomers, refusals)
        return (reader, dateOrder, separator)
    }

    func read(_ evidence: TableEvidence, isBesideShop: Bool, _ choices: ImportChoices) throws(Refusal) {
        let (table, columns) = (evidence.table, evidence.columns)
        let (reader, dateOrder, separator) = makeReader(evidence, choices)
        if columns.refundTable == nil {
            let standardColumns = StandardColumns(table: table, roles: columns)
            reader.portraits = (
                portraits, portraitColumns(standardColumns, dateOrder ?? evidence.dates.order, separator)
            )
            if evidence.hasReturns || environment.earlierOrders != nil {
                reader.productName = productName(standardColumns)
            }
        }
        if links.identity != nil { reader.links = links }
        reader.isBesideShop = isBesideShop
        if let orders = table.paidOrders { ledger.paidOrders[reader.tableIndex] = ObjectIdentifier(orders) }
        refusals.attempt { () throws(Refusal) in
            try table.refuseSplitCells(hasCents: hasCents(table, columns, fallbackCurrency(table, columns, choices)))
        }
        let firstOrder = ledger.orders.count
        try reader.read { environment.progress(table.name, $0) }
        let rowTimes = reader.rowTimes
        let fileZone = zone ?? ZoneTable(name: "", transitions: [], offsets: [rowTimes.utcOffset])
        // One mistyped date must not make the export seem newer than the files of the next months.
        let orderTimes = ledger.orders[firstOrder...].compactMap { $0.isReturn ? nil : $0.time }
        let ordinary = choices.exportTime == nil ? rowTimes.withoutStrayOrders(orderTimes) : nil
        let exportTime = exportTime(
            of: table, ordinary?.latest ?? rowTimes.latest, fileZone,
            choices.dateOrder ?? dateOrder ?? evidence.dates.order)
        tables.append(
            ParsedTable(
                table: table, columns: columns, unreadable: reader.unreadable, rows: reader.rowCount,
                exportTime: exportTime.time, isExportTimeKnown: exportTime.isKnown,
                strays: ordinary.map { ($0.firstStray, rowTimes.latest) },
                utcOffset: fileZone.local(max(0, exportTime.time)) - max(0, exportTime.time),
                lineTotalRows: reader.lineTotalRows, continuationRows: reader.continuationRows, dateOrder: dateOrder,
                provenDateOrder: evidence.dates.order, decimalSeparator: separator,
                reportsRefunds: evidence.hasReturns || columns.refunded != nil || columns.refundList != nil,
                tallies: reader.tallies, hasUnpaidInvoices: reader.hasUnpaidInvoices,
                possibleSubtotal: reader.undatedRows.possibleSubtotal))
    }

    /// Returns the table index under which the ledger records the rows. All parts of a sheet share one index, so that
    /// their rows are not treated as duplicates of each other when the columns change partway down.
    private func ledgerTableIndex(of table: Table) -> Int {
        guard table.isContinuation else { return tables.count }
        return tables.firstIndex { $0.table.isInSameSheet(as: table) } ?? tables.count
    }

    /// Returns the time at which the file was exported. The time comes from `--exported`, or else from the file's name
    /// or titles. The fallback is the latest time in any row.
    private func exportTime(
        of table: Table, _ latestRowTime: Int64, _ zone: ZoneTable, _ order: DateOrder?
    ) -> (time: Int64, isKnown: Bool) {
        if let exported = choices.exportTime { return (exported, true) }
        let candidates = ([table.file.name] + table.titles).flatMap { ExportTime.times(in: $0, zone, order) }
        let statedTime = candidates.filter { $0 >= latestRowTime }.map { min($0, environment.now) }.max()
        return (max(latestRowTime, statedTime ?? latestRowTime), statedTime != nil)
    }

    /// Returns the currency of the rows that state none.
    private func fallbackCurrency(_ table: Table, _ columns: Columns, _ choices: ImportChoices) -> String? {
        choices.currency ?? currencyInHeader(table, columns) ?? environment.currency
    }

    /// Returns the currency in the name of the amount column, as in `Total (EUR)`.
    private func currencyInHeader(_ table: Table, _ columns: Columns) -> String? {
        guard let column = columns.amounts.first else { return nil }
        let words = table.columns[column].text.split { !$0.isLetter && !$0.isCurrencySymbol }.map(String.init)
        for word in words where word.count == 3 && word == word.uppercased() && words.count > 1 {
            if Currencies.exponent(word) != nil { return word }
        }
        for word in words where word.count == 1 {
            if let codes = CurrencySymbols.currencies(word), codes.count == 1 || codes.first == "USD" {
                return environment.currency.flatMap { codes.contains($0) ? $0 : nil } ?? codes[0]
            }
        }
        return nil
    }

    /// Returns false if all amounts are in currencies without minor units, such as yen. Such amounts have no decimal
    /// separator, so the comma in 1,200 is a thousands separator.
    private func hasCents(_ table: Table, _ columns: Columns, _ currency: String?) -> Bool {
        let codes =
            columns.currency.map { table.profiles[$0].valueCounts.keys.flatMap { CellCurrency.codes($0) ?? [] } }
            ?? [currency].compactMap { $0 }
        // A currency symbol next to the amounts also counts, as in 1,200円.
        let symbolCodes = columns.amounts.prefix(1).flatMap { column in
            table.profiles[column].variety.flatMap { text in
                let symbol = text.filter { !$0.isNumber && !" .,-'\u{A0}\u{202F}".contains($0) }
                return CurrencySymbols.currencies(symbol) ?? []
            }
        }
        func haveNoMinorUnits(_ codes: [String]) -> Bool {
            !codes.isEmpty && codes.allSatisfy { Currencies.exponent($0) == 0 }
        }
        return !haveNoMinorUnits(codes) && !haveNoMinorUnits(symbolCodes)
    }
}

extension Table {
    /// The sheets of a file belong to one export, and so do the payments of the same orders. A list of cancelled orders
    /// must not seem older than the orders that it cancels.
    fileprivate func sharesExportTime(with other: Table) -> Bool {
        file === other.file || listsCancellations || paidOrders != nil && paidOrders === other.paidOrders
    }
}
