// Files in, orders out: opens each table, finds out what its columns say, and reads it.
import Intake
import Model

/// What the program knows beside the files.
package struct ImportSurroundings {
    /// The machine's clock, ms since 1970: nothing was ordered later.
    package var now: Int64
    /// A zone by its name; nil if there is none.
    package var zones: (String) -> ZoneTable?
    /// Those of the configuration, for what neither the files nor the user say.
    package var zone: ZoneTable?
    package var currency: String?
    package var prefixes = ShopPrefixes()
    /// Hears how many rows of a table were read.
    package var progress: (String, Int) -> Void

    package init(now: Int64, zones: @escaping (String) -> ZoneTable?, progress: @escaping (String, Int) -> Void) {
        (self.now, self.zones, self.progress) = (now, zones, progress)
    }
}

/// A table without orders.
struct PassedOver {
    var table: Table
    /// Its file, as the user named it.
    var path: String
    var what: ColumnFinder.Other
    var reason: String
    /// How many customers of the orders it names by number; of returns, how many orders.
    var named = 0
}

/// A table after it was read.
struct ReadTable {
    var table: Table
    var columns: Columns
    var leftOut: [(reason: LeftOut, row: Int)]
    var rows: Int
    /// When it was written, or the last instant that it names.
    var age: Int64
    var isAgeKnown = true
    /// Of the file's clock then, ms from UTC.
    var offset: Int64
    var ownAmounts: Int
    var furtherAmounts: Int
    var dates: DateOrder?
    var tellsReturns: Bool
    /// The amounts of an order's rows are added up.
    var isSummed = true
    /// The first row of an order has its sum, and the others its parts.
    var isLedBySum = false
}

package final class Importer {
    let choices: ImportChoices
    let surroundings: ImportSurroundings
    let book = OrderLedger()
    private(set) var tables: [ReadTable] = []
    /// Tables without orders.
    private(set) var passedOver: [PassedOver] = []
    private(set) var settlement: Settlement
    /// Canceled orders that are told, so that they do not count on if an earlier export told them as paid.
    private(set) var gone: [SettledOrder] = []
    private let zone: ZoneTable?
    private(set) var known = KnownCustomers()

    /// Reads everything; nothing is written.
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
            throw Refusal("--currency: '\(currency)' is no currency: use its code, such as EUR")
        }
        if let customers { known = try KnownCustomers(named: customers) }
        for found in try open(files) { try read(found) }
        // One export, whatever its sheets.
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
        // Who has no other order would be a customer who never bought.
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

    /// Those of the orders that count.
    var customers: [String] {
        Set(settlement.orders.map { book.orders[Int($0.place)].customer }).map { book.customers[Int($0)] }
    }

    /// By table: the same number for those with the same columns.
    private var forms: [Int] {
        tables.map { read in
            // When an order was changed last is another day in every export.
            if read.table.columns[read.columns.times[0]].has(.later) { return -1 }
            return tables.firstIndex { $0.table.isAlike(read.table) } ?? -1
        }
    }

    package var isEmpty: Bool { settlement.orders.isEmpty }

    /// Where no order counts: which columns decided that.
    package var emptyHint: String {
        func named(_ columns: (Columns) -> [Int]) -> String {
            Set(tables.flatMap { read in columns(read.columns).map { "'\(read.table.columns[$0].text)'" } }).sorted()
                .joined(separator: " and ")
        }
        if settlement.leftOut.joined().contains(where: { [.noAmount, .orphan].contains($0.reason) }) {
            return ". The amount is taken from \(named { [$0.amounts[0]] }): --amount names another column"
        }
        let statuses = named(\.statuses)
        return statuses.isEmpty
            ? "" : ". Whether orders count is taken from \(statuses): --sales names the words for those that do"
    }

    func tellGone(where isMeant: (SettledOrder) -> Bool) { gone = settlement.gone.filter(isMeant) }

    private struct Found {
        var table: Table
        var columns: Columns
        var proof: TableProof
    }

    /// The tables with orders in them, and what their columns say.
    private func open(_ files: [any ImportFile]) throws(Refusal) -> [Found] {
        var tables: [(file: Int, table: Table, columns: Columns?, other: PassedOver?)] = []
        var byFile: [[Table]] = []
        for file in files {
            let found = try TableFinder.tables(of: file)
            if found.isEmpty {
                throw Refusal(
                    "\(file.shortName): no row names columns of orders. Export the orders with a header, as CSV or XLSX: who, when, how much"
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
        // A short sheet may not show what its columns are; another one of the same export does.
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
                // What may hold orders that cannot be read is not left out, but for another sheet of a workbook.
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

    /// Rows of one sheet are no repetition of one another, though its columns changed on the way.
    private func bookNumber(of table: Table) -> Int {
        guard table.isFurtherPart else { return tables.count }
        return tables.firstIndex { $0.table.file == table.file && $0.table.sheet == table.sheet } ?? tables.count
    }

    /// When the file was written: as the user said, or as its name and its titles do; else it is the last instant that a row names.
    private func age(
        of table: Table, _ last: Int64, _ zone: ZoneTable, _ order: DateOrder?
    ) -> (time: Int64, isKnown: Bool) {
        if let exported = choices.exported { return (exported, true) }
        let told = ([table.file] + table.titles).flatMap { ExportTime.times(in: $0, zone, order) }
        let known = told.filter { $0 >= last }.map { min($0, surroundings.now) }.max()
        return (max(last, known ?? last), known != nil)
    }

    /// `Total (EUR)`.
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

    /// False if all amounts are in currencies without cents, as in yen: then 1,200 is one thousand.
    private func hasCents(_ table: Table, _ columns: Columns, _ currency: String?) -> Bool {
        let codes =
            columns.currency.map { table.looks[$0].values.keys.map { $0.uppercased() } } ?? [currency].compactMap { $0 }
        // What stands beside the amounts says it too: 1,200円.
        let beside = columns.amounts.prefix(1).flatMap { column in
            table.looks[column].values.keys.prefix(20).flatMap { text in
                let sign = text.filter { !$0.isNumber && !" .,-'\u{A0}\u{202F}".contains($0) }
                return CurrencySigns.currencies(sign) ?? []
            }
        }
        func areWhole(_ codes: [String]) -> Bool { !codes.isEmpty && codes.allSatisfy { Currencies.exponent($0) == 0 } }
        return !areWhole(codes) && !areWhole(beside)
    }

    /// Where some rows are orders and most cannot be read, the columns were mistaken. Who names one has looked.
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
                "\(read.table.name): \(rows.count) of \(read.rows) rows would be left out, as row \(first.row): \(first.reason.rawValue). "
                    + "'\(amount.text)' was taken for the amount, and '\(time.text)' for the time: name the right ones, or these, with "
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
    /// ms from UTC.
    fileprivate func offset(at instant: Int64) -> Int64 { offsets[transitions.count { $0 <= instant }] }
}
