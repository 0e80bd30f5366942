// A table in a file or a sheet: where the names of its columns stand, and a sample of what is below them.

final class Table {
    let file: String
    /// nil where the file is one table.
    let sheet: String?
    let rows: any RowSource
    /// It goes on with the table above it, whose columns stood otherwise.
    let isFurtherPart: Bool
    /// Encoding and separators, for people.
    let form: String
    /// The row that names the columns.
    let headerRow: Int
    let columns: [ColumnName]
    /// What stands above the header.
    let titles: [String]
    private(set) var looks: [ColumnLook]
    /// Some of the first rows below the header.
    private(set) var sample: [[String]] = []
    /// Their numbers in the file.
    private(set) var sampleNumbers: [Int] = []
    private(set) lazy var parsed = ParsedSample(sample)

    static let sampleRows = 5_000
    private static let keptRows = 1_000
    /// Titles above the header take fewer rows.
    private static let headerWithin = 60

    /// nil if nothing in it looks like the names of an export's columns.
    /// `known`: where its names stand, and what they are.
    init?(
        file: String, sheet: String?, rows: any RowSource, form: String,
        header known: (row: Int, names: [String])? = nil,
        isFurtherPart: Bool = false
    ) throws(Refusal) {
        guard let header = try Table.header(of: rows, known) else { return nil }
        (self.file, self.sheet, self.rows, self.form, self.isFurtherPart) = (file, sheet, rows, form, isFurtherPart)
        (headerRow, columns, titles) = (header.number, header.names.map(ColumnName.init), header.titles)
        looks = Array(repeating: ColumnLook(), count: columns.count)
        try rewind()
        var count = 0
        while count < Table.sampleRows, let row = try rows.next() {
            if row.isBlank || row.isSum || isHeading(row) { continue }
            for column in columns.indices { looks[column].add(row, column) }
            if count < Table.keptRows {
                sample.append(columns.indices.map(row.text))
                sampleNumbers.append(row.number)
            }
            count += 1
        }
    }

    /// The name of a month above its orders, or the header once more.
    private func isHeading(_ row: Row) -> Bool {
        if columns.count > 3 && row.filledCount == 1 { return true }
        let same = columns.indices.count { !columns[$0].text.isEmpty && row.text($0) == columns[$0].text }
        return same > 1 && same * 2 > row.filledCount
    }

    /// To the first row below the header.
    func rewind() throws(Refusal) {
        try rows.rewind()
        while let row = try rows.next(), row.number < headerRow {}
    }

    /// `orders.csv`, or with its sheet.
    var name: String {
        (sheet.map { "\(file), sheet '\($0)'" } ?? file) + (isFurtherPart ? ", from row \(headerRow)" : "")
    }

    /// `Returns.csv`, or a sheet of that name, perhaps with a month: all its rows give something back.
    var isOfReturns: Bool { isCalled(Table.returns) }

    /// Nobody bought yet.
    var isOfOffers: Bool {
        isCalled(Table.offers) || ["abandoned", "checkouts export"].contains(where: ownName.contains)
    }

    /// Of a file in a zip its own name.
    private var ownName: String { ColumnName.plain(sheet ?? String(file.split { "/:".contains($0) }.last ?? "")) }

    private func isCalled(_ names: Set<String>) -> Bool {
        let words = ownName.replacing("credit ", with: "credit").split(separator: " ").map(String.init).filter {
            !Table.endings.contains($0)
        }
        return words.contains(where: names.contains)
            && words.allSatisfy {
                names.contains($0) || $0.allSatisfy(\.isNumber) || TimeWords.month(named: $0) != nil
            }
    }

    private static let endings: Set<String> = ["csv", "tsv", "txt", "xlsx"]
    private static let returns: Set<String> = [
        "returns", "refunds", "retouren", "rucksendungen", "erstattungen", "gutschriften", "retours", "remboursements",
        "avoirs", "creditnote", "creditnotes", "creditmemos",
        "devoluciones", "reembolsos", "resi", "rimborsi", "devolucoes", "zwroty", "退货", "退款", "返品",
    ]
    private static let offers: Set<String> = [
        "angebote", "quotes", "quotations", "devis", "presupuestos", "preventivi", "orcamentos", "offertes", "見積", "报价",
    ]

    /// As it is written, or but for letter case and signs.
    func column(named wanted: String) -> Int? {
        let plain = ColumnName.plain(wanted)
        return columns.firstIndex { $0.text == wanted } ?? columns.firstIndex { $0.plain == plain }
    }

    /// Of the same export: the same columns.
    func isAlike(_ other: Table) -> Bool { columns.map(\.text) == other.columns.map(\.text) }

    /// The row whose cells speak most of orders, customers, times and amounts; else the words above the first row with a date.
    private static func header(
        of rows: any RowSource, _ known: (row: Int, names: [String])?
    ) throws(Refusal) -> (number: Int, names: [String], titles: [String])? {
        try rows.rewind()
        var best: (score: Int, number: Int, names: [String], titles: [String])?
        var unknown: (number: Int, names: [String], titles: [String])?
        var isAboveDates = false
        var before: [String] = []
        var count = 0
        while count < headerWithin, let row = try rows.next() {
            count += 1
            let names = row.texts
            if let known, row.number == known.row { return (known.row, known.names, before) }
            let score = names.reduce(0) { $0 + worth($1) }
            if score > best?.score ?? 1 { best = (score, row.number, names, before) }
            if !isAboveDates, row.filledCount >= 3 {
                isAboveDates = names.indices.contains { WrittenTime(row[$0]) != nil }
                if !isAboveDates { unknown = names.allSatisfy { worth($0) >= 0 } ? (row.number, names, before) : nil }
            }
            before += names.filter { !$0.isEmpty }
        }
        return best.map { ($0.number, $0.names, $0.titles) } ?? (isAboveDates ? unknown : nil)
    }

    private static func worth(_ cell: String) -> Int {
        guard let first = cell.unicodeScalars.first, cell.utf8.count <= 80 else { return 0 }
        // Values are no names: numbers, times, addresses.
        if first.value >= 0x30 && first.value <= 0x39 || "$€£¥-+".unicodeScalars.contains(first) { return -1 }
        if cell.contains("@") { return -1 }
        return ColumnName(cell).concepts.isEmpty ? 0 : 1
    }
}
