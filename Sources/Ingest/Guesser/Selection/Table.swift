// A table in a file or a sheet: its header, the profiles of its columns, and a sample of its rows.
import Tables

/// A file or a zip entry that holds tables. Shops reuse the names of their exports, so files are compared by identity.
package final class TableFile {
    /// The name without folders, such as `orders.csv` or `all.zip: orders.csv`.
    package let name: String
    /// The name with its folders, such as `jan/orders.csv` or `all.zip: jan/orders.csv`.
    let path: String
    /// Whether another file of the import has the same name. Messages then show the path.
    package var hasNamesake = false

    init(name: String, path: String) { (self.name, self.path) = (name, path) }

    /// The name without folders or archives.
    var ownName: String { String((name.split { "/:".contains($0) }.last ?? "").drop { $0 == " " }) }

    /// The folders and archives around the file, outermost first.
    var folders: [Substring] { path.split { "/:".contains($0) }.dropLast() }

    /// Returns the name that messages use for this file, or for one of its sheets.
    func label(sheet: String?) -> String {
        let label = hasNamesake ? path : name
        return sheet.map { "\(label), sheet '\($0)'" } ?? label
    }
}

package final class Table {
    package let file: TableFile
    /// The name of the sheet, or nil if the file has only one sheet.
    package let sheet: String?
    package let rows: any RowSource
    /// Whether this table continues the one above it in the same sheet, with a different column layout.
    package let isContinuation: Bool
    /// A description of the file format for the report, such as the encoding and the separator.
    package let format: String
    /// The row number of the header.
    package let headerRow: Int
    package let columns: [ColumnName]
    /// The non-empty cells above the header.
    package let titles: [String]
    package private(set) var profiles: [ColumnProfile] = []
    /// All rows of a short table. Of a long one, rows from all its parts and of every kind, as `RowSampler` chooses them.
    package private(set) var sample: [[String]] = []
    /// The original row number of each row in `sample`.
    package private(set) var sampleRowNumbers: [Int] = []
    /// The columns of each row in `sample` that repeat a merged cell or a joined order, and so are not added again.
    package private(set) var sampleCopies: [[Int]] = []
    /// The number of the last row that may be another header.
    private(set) var lastHeaderRow = 0
    /// The number of the first row in which a comma has split a cell, if the currency has cents and if it has none.
    private(set) var splitRows: (withCents: Int?, withoutCents: Int?) = (nil, nil)
    /// The bytes of the column names.
    private let headerCells: [[UInt8]]
    private let headerHashes: Set<UInt64>
    /// The name of the column that was copied into an order table.
    package var lentColumn: String?
    /// Whether every row is a refund or a return. `TableSelection` decides this.
    package var listsRefunds = false
    /// Whether every row is a cancelled order. `TableSelection` decides this.
    package var listsCancellations = false
    /// Set if this is WooCommerce's own export.
    package var analytics: AnalyticsExport?
    package private(set) var parsed = ParsedSample([])
    package private(set) var sides: LedgerSides?

    /// The number of rows that are sampled evenly. A very wide table has fewer, to save memory.
    var evenSampleRows: Int { columns.count > 200 ? Table.previewRows : 5_000 }

    /// The number of rows from which the order number is guessed, so that the sample can keep whole orders.
    private static let previewRows = 1_000
    /// The number of rows to search for the header. It leaves enough room for any titles above the header.
    private static let headerSearchRows = 60

    /// Returns nil if no row looks like the header of an export. Pass `header` if its row and names are already known.
    init?(
        file: TableFile, sheet: String?, rows: any RowSource, format: String,
        header known: (row: Int, names: [String])? = nil,
        isContinuation: Bool = false
    ) throws(Refusal) {
        guard let header = try Table.header(of: rows, known) else { return nil }
        (self.file, self.sheet, self.rows, self.format, self.isContinuation) = (
            file, sheet, rows, format, isContinuation
        )
        (headerRow, columns, titles) = (header.number, [ColumnName](header: header.names), header.titles)
        headerCells = columns.map { Array($0.text.utf8) }
        headerHashes = Set(headerCells.map { $0.withUnsafeBytes(StableHash.of) })
        try rows.rewind()
        sides = try rows.next()?.sides
        try profile()
    }

    /// Gives signs to a ledger's amounts, which answers such as `Total=Cr=refund` may decide. Ids keep their marks.
    func chooseSides(_ choices: ImportChoices) throws(Refusal) {
        guard let sides, !sides.markedColumns.isEmpty else { return }
        let stated = StatedMeanings(self, choices)
        for column in stated.columns where stated.of("*", in: column) == nil {
            sides.isCreditPositive[column] = stated.of("Cr", in: column).map { $0 == .sale }
        }
        let finder = ColumnFinder(table: self, choices: choices, refusals: Refusals())
        let (key, customers) = (finder.orderNumbers(time: nil).key, finder.customers())
        let chosen: [Int?] = [choices.column(.amount, in: self), choices.column(.refunded, in: self)]
        let summed: [Int] = choices.sum(in: self)?.columns ?? []
        let money: [Int] = sides.markedColumns.filter { column in
            guard column < columns.count else { return false }
            if chosen.contains(column) || summed.contains(column) { return true }
            let isNamed = columns[column].hasAny([.money, .net, .tax, .discount, .shipping, .returned, .otherAmount])
            let mayBeID = column == key || customers.contains(column) || columns[column].has(.number)
            return mayBeID ? isNamed && sides.hasCents(column) : isNamed || sides.hasCents(column)
        }
        sides.convert(money, below: headerRow)
        if !money.isEmpty { try profile() }
    }

    private func profile() throws(Refusal) {
        try adopt(RowSampler(self, limit: Table.previewRows))
        guard sample.count == Table.previewRows else { return }
        let finder = ColumnFinder(table: self, choices: ImportChoices(), refusals: Refusals())
        try adopt(RowSampler(self, key: finder.orderNumbers(time: nil).key, quantity: finder.quantity))
    }

    private func adopt(_ sampler: RowSampler) throws(Refusal) {
        (profiles, lastHeaderRow) = (sampler.profiles, sampler.lastHeaderRow)
        splitRows = (sampler.splitCells.withCents.firstRow, sampler.splitCells.withoutCents.firstRow)
        (sample, sampleRowNumbers, sampleCopies) = ([], [], [])
        let row = Row()
        for copy in try sampler.sample() {
            row.begin(copy.number, from: copy, width: columns.count)
            sample.append(columns.indices.map(row.text))
            sampleRowNumbers.append(row.number)
            sampleCopies.append(columns.indices.filter(row.isMergedCopy))
        }
        parsed = ParsedSample(sample)
    }

    /// Returns whether the row is blank, a total, a section heading such as a month, or a repeat of the header.
    /// `hasTime` saves the slow test for a total if the row is known to have a date.
    package func isDecoration(_ row: Row, hasTime: Bool = false) -> Bool {
        row.isBlank || !hasTime && row.isTotalRow || columns.count > 3 && row.filledCount == 1 || isRepeatedHeader(row)
    }

    package func isRepeatedHeader(_ row: Row) -> Bool {
        let same = zip(0..<row.count, headerCells).count { !$1.isEmpty && row[$0].elementsEqual($1) }
        return same > 1 && same * 2 > row.filledCount
    }

    /// Returns whether the row begins with one of the column names, and consists mostly of them, in any order.
    func mayBeHeader(_ row: Row) -> Bool {
        func isName(_ column: Int) -> Bool { !row[column].isEmpty && headerHashes.contains(StableHash.of(row[column])) }
        guard let first = (0..<4).first(where: { !row[$0].isEmpty }), isName(first) else { return false }
        return row.filledCount >= 3 && (0..<row.count).count(where: isName) * 2 > row.filledCount
    }

    /// Returns true if the column is empty in the first 5,000 rows, or in the first half of a shorter table. The export
    /// gained it later, so it cannot give the amount or the time of every order.
    package func beginsLate(_ column: Int) -> Bool {
        let profile = profiles[column]
        let emptyRows = min(profile.firstRow - headerRow - 1, profile.rows - profile.filledRows)
        // In a short table, the empty rows may be the items of one order, above its total.
        return emptyRows >= min(5_000, max(100, profile.rows / 2))
    }

    /// Rewinds to the first row below the header.
    package func rewind() throws(Refusal) {
        try rows.rewind()
        while let row = try rows.next(), row.number < headerRow {}
    }

    /// Returns the number of non-blank rows below the header.
    package func countRows() throws(Refusal) -> Int {
        try rewind()
        return try rows.countRemaining()
    }

    /// The table's name in messages: the file name, such as `orders.csv`, and the sheet if there is one.
    package var name: String { file.label(sheet: sheet) + (isContinuation ? ", from row \(headerRow)" : "") }

    /// The order tables that this table of items or payments is joined with.
    package var orderTables: [Table] { (rows as? JoinedRows)?.orders.tables ?? [] }

    /// The orders that this table is joined with, if it lists their payments.
    package var paidOrders: OrderRows? { (rows as? JoinedRows).flatMap { $0.listsPayments ? $0.orders : nil } }

    /// Returns whether both tables are parts of one sheet.
    package func isInSameSheet(as other: Table) -> Bool { file === other.file && sheet == other.sheet }

    /// Whether the name of the file or sheet shows that the table lists price quotations or abandoned checkouts, which
    /// are not purchases.
    package var isQuotationOrCartTable: Bool {
        let words = Table.distinctiveWords(of: ownName)
        return !words.isEmpty && words.allSatisfy(Table.quoteNames.contains)
            || ["abandoned", "checkouts export"].contains(where: ColumnName.normalised(ownName).contains)
    }

    /// The name of the sheet or file. For a file in a zip archive, the archive's name is omitted.
    package var ownName: String { sheet ?? file.ownName }

    /// Returns the normalised words of a file's or a sheet's name, without numbers, months and the extension.
    package static func distinctiveWords(of name: String) -> [String] {
        ColumnName.normalised(name).replacing("credit ", with: "credit").split(separator: " ").map(String.init).filter {
            !fileExtensions.contains($0) && !$0.allSatisfy(\.isNumber) && TimeWords.month(named: $0) == nil
        }
    }

    private static let fileExtensions: Set<String> = ["csv", "tsv", "txt", "xlsx", "xlsm", "xls", "gz", "zip"]
    private static let quoteNames: Set<String> = [
        "angebote", "quotes", "quotations", "devis", "presupuestos", "preventivi", "orcamentos", "offertes", "見積", "报价",
    ]

    package func column(named requested: String) -> Int? { columns.index(named: requested) }

    package func hasOnlyWholeNumbers(in column: Int) -> Bool {
        sample.allSatisfy { $0[column].isEmpty || Int($0[column]) != nil }
    }

    /// Returns whether both tables have the same columns, and so come from the same kind of export.
    package func hasSameColumns(_ other: Table) -> Bool { columns.map(\.text) == other.columns.map(\.text) }

    /// Finds the header: the row with the most recognised column names (orders, customers, times, amounts). If there is
    /// no such row, falls back to the row of words just above the first date.
    private static func header(
        of rows: any RowSource, _ known: (row: Int, names: [String])?
    ) throws(Refusal) -> (number: Int, names: [String], titles: [String])? {
        try rows.rewind()
        var best: (score: Int, number: Int, names: [String], titles: [String])?
        var fallback: (number: Int, names: [String], titles: [String])?
        var hasSeenDate = false
        var textAbove: [String] = []
        var count = 0
        while count < headerSearchRows, let row = try rows.next() {
            count += 1
            let names = row.texts
            if let known, row.number == known.row { return (known.row, known.names, textAbove) }
            let score = names.reduce(0) { $0 + headerScore($1) }
            if score > best?.score ?? 1 { best = (score, row.number, names, textAbove) }
            if !hasSeenDate, row.filledCount >= 3 {
                hasSeenDate = names.indices.contains { CellTime(row[$0]) != nil }
                if !hasSeenDate {
                    fallback = names.allSatisfy { headerScore($0) >= 0 } ? (row.number, names, textAbove) : nil
                }
            }
            textAbove += names.filter { !$0.isEmpty }
        }
        return best.map { ($0.number, $0.names, $0.titles) } ?? (hasSeenDate ? fallback : nil)
    }

    private static func headerScore(_ cell: String) -> Int {
        guard let first = cell.unicodeScalars.first, cell.utf8.count <= 80 else { return 0 }
        // Numbers, times and e-mail addresses are values, so they count against a row being the header.
        if first.value >= 0x30 && first.value <= 0x39 || "$€£¥-+".unicodeScalars.contains(first) { return -1 }
        if cell.contains("@") { return -1 }
        return ColumnName(cell).concepts.isEmpty ? 0 : 1
    }
}

extension Table {
    /// Throws if a comma has split a cell of this table, or of the orders and items from which it is composed. A price
    /// list needs a call of its own.
    package func refuseSplitCells(hasCents: Bool) throws(Refusal) {
        let sources = [(rows as? JoinedRows)?.items, (rows as? LookupRows)?.table].compactMap(\.self) + orderTables
        for source in sources { try source.refuseSplitCells(hasCents: hasCents) }
        guard let splitRow = hasCents ? splitRows.withCents : splitRows.withoutCents else { return }
        throw Refusal(
            FileProblem(.quotes, name, row: splitRow),
            "\(name): line \(splitRow) has more cells than the header, so its amount may be misread. Put quotes around "
                + "each cell that contains a comma, as in \"5,50\", or give every column a name")
    }
}
