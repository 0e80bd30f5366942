// Finds the tables in a file, in the sheets of a workbook, and in the files that an archive holds.
import Model
import Tables

package struct TableFinder {
    package struct Contents {
        package var tables: [Table] = []
        /// The sheets and archive entries that may hold orders but could not be read as a table, each with the reason.
        package var unread: [UnreadPart] = []
        /// Whether the file has no table, and no date that could be an order's either.
        package var lacksDates = false

        mutating func append(_ other: Contents) {
            tables += other.tables
            unread += other.unread
        }
    }

    private let mayListCustomers: Bool
    private let limit: UnpackLimit
    /// The number of archives around the current file.
    private var depth = 0
    /// Whether a text file without separators is one column, whatever it holds.
    private var isList = false
    /// An archive can be made to contain itself.
    private static let maxDepth = 4

    /// Returns the tables in a file. A list of customers may have too few familiar column names for its header to be
    /// recognised. In that case, `mayListCustomers` makes the first row the header.
    package static func contents(
        of file: any ImportFile, mayListCustomers: Bool = false, limit: UnpackLimit = UnpackLimit()
    ) throws(Refusal) -> Contents {
        try TableFinder(mayListCustomers: mayListCustomers, limit: limit)
            .contents(of: file, as: TableFile(name: file.shortName, path: file.name))
    }

    /// Returns the tables in a file that is known to list people, and so may have a single column.
    package static func contents(ofList file: any ImportFile, limit: UnpackLimit) throws(Refusal) -> Contents {
        try TableFinder(mayListCustomers: true, limit: limit, isList: true)
            .contents(of: file, as: TableFile(name: file.shortName, path: file.name))
    }

    /// Returns the file, unpacked if necessary, if it is text. Returns nil for a workbook or a zip archive.
    package static func text(of file: any ImportFile) throws(Refusal) -> (any ImportFile)? {
        let name = file.shortName
        let file = try FileFormat(of: file, named: name) == .gzip ? Gzip.unpack(file, as: name, UnpackLimit()) : file
        return try FileFormat(of: file, named: name) == .text ? file : nil
    }

    private func contents(of file: any ImportFile, as source: TableFile) throws(Refusal) -> Contents {
        switch try FileFormat(of: file, named: source.name) {
        case .empty:
            guard depth > 0 else { throw Refusal(FileProblem(.columns, source.name), "\(source.name) is empty") }
            return Contents()
        case .text: return try delimitedContents(file, as: source)
        case .gzip: return try inside(source).contents(of: Gzip.unpack(file, as: source.name, limit), as: source)
        case .xls:
            return try contents(XLSWorkbook.sheets(of: file, named: source.name, limit), in: source, format: "XLS")
        case .zip:
            // libzip jumps around in an archive, which an entry of another archive cannot do quickly.
            let file = file is ZipEntry ? try TemporaryFile(copying: file) : file
            let archive = try ZipArchive(file, named: source.name, limit)
            guard let workbook = try Workbook(archive) else {
                return try inside(source).contents(of: archive, as: source)
            }
            return try contents(workbook.sheets.map { ($0, SheetRows(workbook, $1)) }, in: source, format: "XLSX")
        }
    }

    /// Returns the finder for the files in an archive.
    private func inside(_ archive: TableFile) throws(Refusal) -> TableFinder {
        guard depth < TableFinder.maxDepth else {
            throw Refusal(
                FileProblem(.format, archive.name),
                "\(archive.name) is packed more than \(TableFinder.maxDepth) times: unpack it first")
        }
        return TableFinder(mayListCustomers: mayListCustomers, limit: limit, depth: depth + 1)
    }

    private func delimitedContents(_ file: any ImportFile, as source: TableFile) throws(Refusal) -> Contents {
        let encoding = try TextEncoding.detect(file)
        let text = try TextStream(file, encoding)
        // A plain list of email addresses or returned orders has no separator to detect.
        let mayBeList =
            try file.firstBytes(4_096).contains(UInt8(ascii: "@")) && mayListCustomers
            || isList || Table.meansRefunds(source.ownName)
        guard let dialect = try Dialect.detect(text) ?? (mayBeList ? Dialect(separator: 0x2C) : nil) else {
            // An archive or a folder may have a note beside its tables.
            let isOneLine = try file.firstBytes(4_096).split { $0 == 0x0A || $0 == 0x0D }.count == 1
            if file is ZipEntry || isOneLine && source.name.lowercased().hasSuffix(".txt") {
                return Contents(unread: [UnreadPart(source.name, "no columns were found")], lacksDates: true)
            }
            throw Refusal(
                FileProblem(.format, source.name),
                "\(source.name): no columns were found: the file must have commas, semicolons or tabs between its "
                    + "cells, or be an Excel workbook")
        }
        let format = "\(encoding.name), \(dialect.name) between columns"
        func read(_ dialect: Dialect) throws(Refusal) -> Contents {
            try contents(
                file: source, sheet: nil, rows: DelimitedRows(text, dialect, name: source.name), format: format)
        }
        do {
            return try read(dialect)
        } catch {
            // The first quote may come after the rows from which the dialect was detected. Only such a file is read again.
            guard dialect == Dialect(separator: 0x09), try !file.firstBytes(4_096).contains(0x22) else { throw error }
            return try read(Dialect(separator: 0x09, allowsQuotes: false))
        }
    }

    private func contents(_ sheets: [(name: String, rows: any RowSource)], in source: TableFile, format: String)
        throws(Refusal) -> Contents
    {
        var all = Contents()
        for (name, rows) in sheets {
            all.append(try contents(file: source, sheet: sheets.count > 1 ? name : nil, rows: rows, format: format))
        }
        return all
    }

    private func contents(file: TableFile, sheet: String?, rows: any RowSource, format: String) throws(Refusal)
        -> Contents
    {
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
                unread: [UnreadPart(name, "\(count.counted("row")), no header row with order columns")],
                lacksDates: !hasDates)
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

    private func contents(of archive: ZipArchive, as source: TableFile) throws(Refusal) -> Contents {
        let names = archive.names
        for (part, advice) in FileFormat.foreignArchives where names.contains(where: { $0.hasSuffix(part) }) {
            throw Refusal(FileProblem(.format, source.name), "\(source.name) is \(advice)")
        }
        let selection = FileSelection(names)
        var all = Contents(unread: selection.unread.map { FileSelection.note(unread: "\(source.name): \($0)") })
        let chosen = Set(selection.tables)
        for (index, name) in names.enumerated().sorted(by: { $0.element < $1.element }) where chosen.contains(name) {
            let entry = try ZipEntry(archive, index: index, name: name, archive.newMeter())
            let file = TableFile(name: "\(source.name): \(entry.shortName)", path: "\(source.path): \(name)")
            all.append(try contents(of: entry, as: file))
        }
        if all.tables.isEmpty, depth == 1 {
            throw Refusal(
                FileProblem(.format, source.name),
                "\(source.name) is a zip archive with no workbook or CSV file that has a header row: unpack it and import only the file with the orders"
            )
        }
        return all
    }
}
