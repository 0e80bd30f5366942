// The import's entry point. It opens each table, detects the roles of its columns, and reads its rows into orders.
import Intake
import Model

/// The importer's inputs other than the files and the options.
package struct ImportSurroundings {
    /// The current time, in ms since 1970. No order can have been placed later.
    package var now: Int64
    /// Looks up a time zone by name, and returns nil if there is no such zone.
    package var zones: (String) -> ZoneTable?
    /// The time zone and currency of the configuration. They apply when neither the files nor the options specify one.
    package var zone: ZoneTable?
    package var currency: String?
    package var prefixes = ShopPrefixes()
    /// Called with a table's name and the number of rows read so far.
    package var progress: (String, Int) -> Void

    package init(now: Int64, zones: @escaping (String) -> ZoneTable?, progress: @escaping (String, Int) -> Void) {
        (self.now, self.zones, self.progress) = (now, zones, progress)
    }
}

/// A table that contains no orders.
struct PassedOver {
    var table: Table
    /// The path of the table's file, as the user gave it.
    var path: String
    var what: ColumnFinder.Other
    var reason: String
    /// For a table of customers, how many of the imported customers it has a number for. For a table of returns, how
    /// many orders it matches.
    var named = 0
}

/// A table whose rows have been read.
struct ReadTable {
    var table: Table
    var columns: Columns
    var leftOut: [(reason: LeftOut, row: Int)]
    var rows: Int
    /// When the table was exported or, if that is unknown, the latest time in it.
    var age: Int64
    var isAgeKnown = true
    /// The UTC offset of the file's time zone at `exportTime`, in ms.
    var offset: Int64
    var ownAmounts: Int
    var furtherAmounts: Int
    var dates: DateOrder?
    var tellsReturns: Bool
    /// Whether the amounts of an order's rows are added up.
    var isSummed = true
    /// Whether the first row of an order holds its total, and the following rows hold the parts.
    var isLedBySum = false
}

package final class Importer {
    let choices: ImportChoices
    let surroundings: ImportSurroundings
    let book = OrderLedger()
    private(set) var tables: [ReadTable] = []
    /// The tables that contain no orders.
    private(set) var passedOver: [PassedOver] = []
    private(set) var settlement: Settlement
    /// The cancelled orders to emit. Their events stop an order from counting if an earlier export showed it as paid.
    private(set) var gone: [SettledOrder] = []
    private let zone: ZoneTable?
    private(set) var known = KnownCustomers()

    /// Reads all files. It does not write or send anything.
    package init(
        _ files: [any ImportFile], customers: (any ImportFile)? = nil, _ choices: ImportChoices,
        _ surroundings: ImportSurroundings
    ) throws(Refusal) {
        (self.choices, self.surroundings) = (choices, surroundings)
        settlement = Settlement(book, [], now: surroundings.now)
        if let name = choices.zone {
            guard let known = surroundings.zones(ZoneNames.known(name)) else {
                throw Refusal("--zone: there is no time zone '\(name)': use a name such as Europe/Berlin")
            }
            zone = known
        } else {
            zone = surroundings.zone
        }
        if let currency = choices.currency, Currencies.exponent(currency) == nil {
            throw Refusal("--currency: '\(currency)' is not a currency: use its code, such as EUR")
        }
        if let customers { known = try KnownCustomers(named: customers) }
        for found in try open(files) { try read(found) }
        // All sheets of a file belong to one export, so they share the latest export time.
        for place in tables.indices {
            tables[place].age =
                tables.filter { $0.table.file == tables[place].table.file }.map(\.age).max() ?? tables[place].age
        }
        book.joinCustomers(tables.map { !$0.table.columns[$0.columns.customers[0]].has(.number) })
        book.settleTwins(tables.map(\.age), forms)
        for (place, other) in passedOver.enumerated() {
            if case .returns(let key) = other.what {
                passedOver[place].named = try book.giveBack(namedIn: other.table, key: key)
            }
        }
        let sums = Settlement.sumsRows(book, tables)
        let led = Settlement.ledBySum(book, tables)
        for place in tables.indices { (tables[place].isSummed, tables[place].isLedBySum) = (sums[place], led[place]) }
        settlement = Settlement(book, tables, now: surroundings.now)
        // Emit a cancellation only if the customer has another order. Otherwise it would create a customer who never
        // bought.
        let buyers = Set(settlement.orders.map { book.orders[Int($0.place)].customer })
        tellGone { buyers.contains(self.book.orders[Int($0.place)].customer) }
        try refuseMisread()
        try refuseOverlap()
        try refuseWithoutCurrency()
        for place in passedOver.indices where passedOver[place].what == .customers && known.file.isEmpty {
            let names = try KnownCustomers(passedOver[place].table)
            passedOver[place].named = self.customers.count { names.number(of: $0) != nil }
        }
        book.add(surroundings.prefixes)
        known.add(surroundings.prefixes)
    }

    /// The customers of the orders that count.
    var customers: [String] {
        Set(settlement.orders.map { book.orders[Int($0.place)].customer }).map { book.customers[Int($0)] }
    }

    /// An identifier for each table's layout. Tables with the same columns share one, and -1 means that the dates are
    /// not comparable.
    private var forms: [Int] {
        tables.map { read in
            // The time column holds a later event, such as the last modification, so an order's date differs between
            // exports.
            if read.table.columns[read.columns.times[0]].has(.later) { return -1 }
            return tables.firstIndex { $0.table.isAlike(read.table) } ?? -1
        }
    }

    package var isEmpty: Bool { settlement.orders.isEmpty }

    /// A hint for the case that no order counts. It names the columns that caused this.
    package var emptyHint: String {
        func named(_ columns: (Columns) -> [Int]) -> String {
            Set(tables.flatMap { read in columns(read.columns).map { "'\(read.table.columns[$0].text)'" } }).sorted()
                .joined(separator: " and ")
        }
        if settlement.leftOut.joined().contains(where: { [.noAmount, .orphan].contains($0.reason) }) {
            return ". The amount is taken from \(named { [$0.amounts[0]] }): use --amount to choose another column"
        }
        let statuses = named(\.statuses)
        return statuses.isEmpty
            ? "" : ". Whether orders count is taken from \(statuses): use --sales to list the statuses that count"
    }

    func tellGone(where isMeant: (SettledOrder) -> Bool) { gone = settlement.gone.filter(isMeant) }

    private struct Found {
        var table: Table
        var columns: Columns
        var proof: TableProof
    }

    /// Returns the tables that contain orders, with the roles of their columns. Other tables go to `skippedTables`.
    private func open(_ files: [any ImportFile]) throws(Refusal) -> [Found] {
        var tables: [(file: Int, table: Table, columns: Columns?, other: PassedOver?)] = []
        var byFile: [[Table]] = []
        for file in files {
            let found = try TableFinder.tables(of: file)
            if found.isEmpty {
                throw Refusal(
                    "\(file.shortName): no header row with order columns was found. Export the orders as CSV or XLSX, with a header that names the customer, time and amount columns"
                )
            }
            byFile.append(found)
        }
        byFile = try choices.sheets(of: byFile)
        for role in ImportChoices.Role.allCases { try choices.check(role, against: byFile.flatMap(\.self)) }
        for (place, file) in files.enumerated() {
            for table in byFile[place] {
                switch try ColumnFinder(table: table, choices: choices).find() {
                case .orders(let columns): tables.append((place, table, columns, nil))
                case .none(let what, let reason):
                    let other = PassedOver(table: table, path: file.name, what: what, reason: reason)
                    tables.append((place, table, nil, other))
                }
            }
        }
        // A short sheet may have too few rows to detect its columns. Use the result of a table with the same header.
        for place in tables.indices where tables[place].columns == nil && !tables[place].table.isOfOffers {
            tables[place].columns = tables.first { $0.columns != nil && $0.table.isAlike(tables[place].table) }?.columns
        }
        let hasOrders = tables.contains { $0.columns != nil }
        var all: [Found] = []
        for (file, table, columns, other) in tables {
            if let columns {
                all.append(
                    Found(table: table, columns: columns, proof: try TableProof(table, columns, surroundings.progress)))
            } else if let other {
                // A table that may contain unreadable orders is an error, unless another table of the same file has
                // orders.
                let isBeside = tables.contains { $0.file == file && $0.columns != nil }
                guard isBeside || hasOrders && other.what != .unclear else {
                    throw Refusal("\(table.name): \(other.reason)")
                }
                passedOver.append(other)
            }
        }
        for place in all.indices {
            for other in all where other.table.isAlike(all[place].table) { all[place].proof.learn(from: other.proof) }
        }
        return all
    }

    private func read(_ found: Found) throws(Refusal) {
        let (table, columns, proof) = (found.table, found.columns, found.proof)
        let dates = try proof.dateOrder(choices)
        let currency = choices.currency ?? currencyOfName(table, columns) ?? surroundings.currency
        let signs = try proof.decimalSigns(choices, hasCents: hasCents(table, columns, currency))
        let clock = TimeReading(table, dates, zone: zone, now: surroundings.now, zones: surroundings.zones)
        let money = MoneyReading(
            book, table, column: columns.currency, fallback: currency,
            preferred: [choices.currency, surroundings.currency].compactMap { $0 })
        let reader = OrderReader(
            table, number: bookNumber(of: table), columns, book, proof, clock, money, signs: signs, choices,
            known: known)
        try reader.read { surroundings.progress(table.name, $0) }
        let own = zone ?? ZoneTable(name: "", transitions: [], offsets: [reader.offset])
        let age = age(of: table, reader.age, own, choices.dates ?? dates ?? proof.dates.order)
        tables.append(
            ReadTable(
                table: table, columns: columns, leftOut: reader.leftOut, rows: reader.rowCount,
                age: age.time, isAgeKnown: age.isKnown, offset: own.offset(at: age.time),
                ownAmounts: reader.ownAmounts, furtherAmounts: reader.furtherAmounts, dates: dates,
                tellsReturns: proof.hasReturns || columns.returned != nil || columns.returnedList != nil))
    }

    /// Returns the table index under which the ledger records the rows. All parts of a sheet share one index, so that
    /// their rows are not treated as duplicates of each other when the columns change partway down.
    private func bookNumber(of table: Table) -> Int {
        guard table.isFurtherPart else { return tables.count }
        return tables.firstIndex { $0.table.file == table.file && $0.table.sheet == table.sheet } ?? tables.count
    }

    /// Returns when the file was exported. The time comes from `--exported`, or else from the file's name or titles.
    /// The fallback is the latest time in any row.
    private func age(
        of table: Table, _ last: Int64, _ zone: ZoneTable, _ order: DateOrder?
    ) -> (time: Int64, isKnown: Bool) {
        if let exported = choices.exported { return (exported, true) }
        let told = ([table.file] + table.titles).flatMap { ExportTime.times(in: $0, zone, order) }
        let known = told.filter { $0 >= last }.map { min($0, surroundings.now) }.max()
        return (max(last, known ?? last), known != nil)
    }

    /// Returns the currency in the name of the amount column, as in `Total (EUR)`.
    private func currencyOfName(_ table: Table, _ columns: Columns) -> String? {
        guard let column = columns.amounts.first else { return nil }
        let words = table.columns[column].text.split { !$0.isLetter && !$0.isCurrencySymbol }.map(String.init)
        for word in words where word.count == 3 && word == word.uppercased() && words.count > 1 {
            if Currencies.exponent(word) != nil { return word }
        }
        for word in words where word.count == 1 {
            if let codes = CurrencySigns.currencies(word), codes.count == 1 || codes.first == "USD" {
                return surroundings.currency.flatMap { codes.contains($0) ? $0 : nil } ?? codes[0]
            }
        }
        return nil
    }

    /// Returns false if all amounts are in currencies without minor units, such as yen. The comma in 1,200 is then a
    /// thousands separator.
    private func hasCents(_ table: Table, _ columns: Columns, _ currency: String?) -> Bool {
        let codes =
            columns.currency.map { table.looks[$0].values.keys.map { $0.uppercased() } } ?? [currency].compactMap { $0 }
        // A currency symbol next to the amounts also counts, as in 1,200円.
        let beside = columns.amounts.prefix(1).flatMap { column in
            table.looks[column].values.keys.prefix(20).flatMap { text in
                let sign = text.filter { !$0.isNumber && !" .,-'\u{A0}\u{202F}".contains($0) }
                return CurrencySigns.currencies(sign) ?? []
            }
        }
        func areWhole(_ codes: [String]) -> Bool { !codes.isEmpty && codes.allSatisfy { Currencies.exponent($0) == 0 } }
        return !areWhole(codes) && !areWhole(beside)
    }

    /// Throws if some rows of a table are orders but most are unreadable, which suggests that the wrong columns were
    /// chosen. The check is skipped if the user chose the amount or the time column.
    private func refuseMisread() throws(Refusal) {
        guard choices.columns[.amount] ?? choices.columns[.time] == nil else { return }
        let counted = Set(settlement.orders.lazy.map { Int(self.book.orders[Int($0.place)].table) })
        for (place, read) in tables.enumerated() where counted.contains(place) {
            let rows = settlement.leftOut[place].filter { [.orphan, .noAmount, .noTime].contains($0.reason) }
            guard let first = rows.first, rows.count >= 10, rows.count * 2 > read.rows else { continue }
            let (amount, time) = (
                read.table.columns[read.columns.amounts[0]], read.table.columns[read.columns.times[0]]
            )
            throw Refusal(
                "\(read.table.name): \(rows.count) of \(read.rows) rows would be left out, such as row \(first.row): \(first.reason.rawValue). "
                    + "'\(amount.text)' was taken for the amount, and '\(time.text)' for the time: choose the right columns, or confirm these, with "
                    + "--amount COLUMN and --time COLUMN")
        }
    }

    private func refuseWithoutCurrency() throws(Refusal) {
        guard let order = settlement.orders.first(where: { book.orders[Int($0.place)].currency < 0 }) else { return }
        let found = book.orders[Int(order.place)]
        let read = tables[Int(found.table)]
        let column = read.columns.amounts.first.map { read.table.columns[$0].text } ?? ""
        throw Refusal(
            "\(read.table.name): the amounts in '\(column)' do not say in which currency they are, as in row \(found.row): add "
                + "--currency, such as --currency EUR")
    }
}

extension ZoneTable {
    /// Returns the UTC offset at the given time, in ms.
    fileprivate func offset(at instant: Int64) -> Int64 { offsets[transitions.count { $0 <= instant }] }
}
