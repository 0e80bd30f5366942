// Detects the type of a file and finds the tables in it.
import Model

enum TableFinder {
    struct Contents {
        var tables: [Table] = []
        /// The sheets and archive entries that may hold orders but could not be read as a table, each with the reason.
        var unread: [String] = []
        /// Whether the file has no table, and no date that could be an order's either.
        var lacksDates = false

        mutating func append(_ other: Contents) {
            tables += other.tables
            unread += other.unread
        }
    }

    /// Returns the tables in a file. A list of customers may have too few familiar column names for its header to be
    /// recognised. In that case, `mayListCustomers` makes the first row the header.
    static func contents(of file: any ImportFile, mayListCustomers: Bool = false) throws(Refusal) -> Contents {
        if try isArchive(file) { return try zipContents(file, mayListCustomers) }
        return try delimitedContents(file, as: TableFile(name: file.shortName, path: file.name), mayListCustomers)
    }

    /// Returns true for a workbook or another zip archive, and false for text. Throws for any other file.
    static func isArchive(_ file: any ImportFile) throws(Refusal) -> Bool {
        let firstBytes = try file.firstBytes(512)
        if firstBytes.allSatisfy({ $0 <= 0x20 }) && file.size <= 512 { throw Refusal("\(file.shortName) is empty") }
        for (signature, advice) in unsupportedFormats where firstBytes.starts(with: signature) {
            throw Refusal("\(file.shortName) is \(advice)")
        }
        return firstBytes.starts(with: ZipArchive.signature)
    }

    /// The signatures of unsupported formats that users are likely to have, each with advice on what to do.
    private static let unsupportedFormats: [(signature: [UInt8], advice: String)] = [
        (
            [0xD0, 0xCF, 0x11, 0xE0],
            "an old-format (.xls) or password-protected workbook: open it in a spreadsheet and save it as XLSX, without a password"
        ),
        (Array("%PDF".utf8), "a PDF: export the orders as CSV or XLSX"),
        ([0x1F, 0x8B], "compressed: unpack it with gunzip"),
        ([0x28, 0xB5, 0x2F, 0xFD], "compressed: unpack it with unzstd"),
        ([0xFD, 0x37, 0x7A, 0x58], "compressed: unpack it with unxz"),
        (Array("{".utf8), "JSON, not a table: rfmd replay and the intake can read it with a mapping (docs/mapping.md)"),
        (
            Array("[{".utf8),
            "JSON, not a table: rfmd replay and the intake can read it with a mapping (docs/mapping.md)"
        ),
        (Array("<".utf8), "a web page, regardless of its file extension: open it in a spreadsheet and save it as XLSX"),
    ]

    /// Unsupported formats that are zip archives, each recognised by one of its entries.
    private static let unsupportedZipFormats: [(part: String, advice: String)] = [
        ("content.xml", "a LibreOffice spreadsheet (.ods): open it in LibreOffice and save it as XLSX or CSV"),
        ("Document.iwa", "an Apple Numbers spreadsheet: open it in Numbers and export it as XLSX or CSV"),
        ("word/document.xml", "a Word document: save its table as XLSX or CSV"),
    ]

    private static func delimitedContents(_ file: any ImportFile, as source: TableFile, _ mayListCustomers: Bool)
        throws(Refusal) -> Contents
    {
        let encoding = try TextEncoding.detect(file)
        let text = try TextStream(file, encoding)
        // A plain list of email addresses or returned orders has no separator to detect.
        let mayBeList =
            try file.firstBytes(4_096).contains(UInt8(ascii: "@")) && mayListCustomers
            || Table.meansRefunds(source.ownName)
        guard let dialect = try Dialect.detect(text) ?? (mayBeList ? Dialect(separator: 0x2C) : nil) else {
            throw Refusal(
                "\(source.name): no columns were found: the file must have commas, semicolons or tabs between its "
                    + "cells, or be an XLSX workbook")
        }
        let format = "\(encoding.name), \(dialect.name) between columns"
        return try contents(
            file: source, sheet: nil, rows: DelimitedRows(text, dialect, name: source.name), format: format,
            mayListCustomers)
    }

    private static func contents(
        file: TableFile, sheet: String?, rows: any RowSource, format: String, _ mayListCustomers: Bool
    ) throws(Refusal) -> Contents {
        guard let best = try Table(file: file, sheet: sheet, rows: rows, format: format) else {
            try rows.rewind()
            if mayListCustomers || Table.meansRefunds(sheet ?? file.ownName), let first = try rows.next(),
                let table = try Table(
                    file: file, sheet: sheet, rows: rows, format: format, header: (first.number, first.texts))
            {
                return Contents(tables: [table])
            }
            try rows.rewind()
            var (count, hasDates) = (0, false)
            while let row = try rows.next() {
                count += row.isBlank ? 0 : 1
                hasDates = hasDates || (0..<row.count).contains { CellTime(row[$0]) != nil }
            }
            if count == 0 { return Contents() }
            let name = file.label(sheet: sheet)
            return Contents(
                unread: ["\(name): \(count.counted("row")), no header row with order columns"], lacksDates: !hasDates)
        }
        let parts = try TableRows.parts(of: rows, best)
        if parts.allSatisfy({ $0.header == best.headerRow && $0.names.count == best.columns.count }) {
            return Contents(tables: [best])
        }
        var tables: [Table] = []
        for part in parts {
            let table = try Table(
                file: file, sheet: sheet, rows: part.rows, format: format, header: (part.header, part.names),
                isContinuation: !tables.isEmpty)
            if let table { tables.append(table) }
        }
        return Contents(tables: tables)
    }

    /// Returns the tables of an XLSX workbook or of a zip archive of delimited files.
    private static func zipContents(_ file: any ImportFile, _ mayListCustomers: Bool) throws(Refusal) -> Contents {
        let archive = try ZipArchive(file)
        var all = Contents()
        if let workbook = try Workbook(archive) {
            let source = TableFile(name: file.shortName, path: file.name)
            for (name, part) in workbook.sheets {
                let sheet = workbook.sheets.count > 1 ? name : nil
                let rows = SheetRows(workbook, part)
                all.append(try contents(file: source, sheet: sheet, rows: rows, format: "XLSX", mayListCustomers))
            }
            return all
        }
        for (part, advice) in unsupportedZipFormats where archive.names.contains(where: { $0.hasSuffix(part) }) {
            throw Refusal("\(file.shortName) is \(advice)")
        }
        let names = archive.names.filter { name in
            [".csv", ".tsv", ".txt"].contains { name.lowercased().hasSuffix($0) } && !name.hasPrefix("__MACOSX")
        }
        if names.isEmpty {
            throw Refusal(
                "\(file.shortName) is a zip archive with no workbook or CSV files: unpack it and import only the file with the orders"
            )
        }
        for name in names.sorted() {
            guard let entry = try archive.entry(name) else { continue }
            let source = TableFile(name: "\(file.shortName): \(entry.shortName)", path: "\(file.name): \(name)")
            all.append(try delimitedContents(entry, as: source, mayListCustomers))
        }
        for name in archive.names.sorted() where !name.hasPrefix("__MACOSX") && FileNames.isWorkbookOrArchive(name) {
            all.unread.append("\(file.shortName): \(name): cannot be read inside a zip archive, so unpack it first")
        }
        return all
    }
}
