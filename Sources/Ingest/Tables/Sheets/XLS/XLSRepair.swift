// Rewrites an .xls workbook into the few records that FreeXL 1.0.6 reads correctly, and keeps what FreeXL would lose.
//
// Left alone, FreeXL reads formulas and formatted text as empty cells, and the error #N/A as the number 1. It drops the
// time from a date, and knows no percentages, currencies or merged cells. It rejects a workbook with a chart, an empty
// string or a very long string. It trusts the stated size of a sheet, and can loop or crash on a damaged file.

struct XLSRepair {
    struct Sheet {
        let name: String
        /// The position of each row in FreeXL's grid, by its index in the sheet. Empty rows take no room there.
        var rows: [Int: Int] = [:]
        var width = 0
        /// The styles of the cells that are not plain numbers, by row and column.
        var styles: [Int: [Int: Int]] = [:]
        let cells = SheetCells()
        fileprivate var records: [UInt8] = []
    }

    static let maxSheets = 4_096
    private static let maxColumns = 256
    /// The longest string that fits into one record. Longer ones are truncated.
    private static let maxTextLength = 4_000

    private(set) var sheets: [Sheet] = []
    let styles = CellStyles()
    private var input: XLSRecords
    private var uses1904Dates = false
    private var sheetNames: [Int: String] = [:]
    private var sharedStrings: [UInt8] = []
    private var sharedCount = 0
    /// The cell of the last formula, if the next record with a string holds its result.
    private var formulaCell: (row: Int, column: Int)?

    init(_ input: XLSRecords) throws(Refusal) {
        self.input = input
        repeat { try readPart() } while self.input.nextKind == .begin
        guard sheetNames.isEmpty else { throw input.damaged }
    }

    /// The repaired stream of records. FreeXL is given no styles, so it leaves every number as it is.
    var workbook: [UInt8] {
        let (begin, end) = (Self.record(.begin, [0, 6, 0, 0]), Self.record(.end, []))
        let strings = Self.record(.sharedStrings, [0, 0, 0, 0] + [UInt8](sharedCount, 4)) + sharedStrings
        func name(_ offset: Int) -> [UInt8] { Self.record(.sheetName, [UInt8](offset, 4) + [0, 0, 1, 0, 0x41]) }
        let firstSheet = begin.count + sheets.count * name(0).count + strings.count + end.count
        var (names, parts) = ([UInt8](), [UInt8]())
        for sheet in sheets {
            names += name(firstSheet + parts.count)
            let size = [[UInt8](0, 4), [UInt8](sheet.rows.count, 4), [UInt8](0, 2), [UInt8](sheet.width, 2)]
            parts += [begin, Self.record(.dimensions, Array(size.joined())), sheet.records, end].joined()
        }
        return Array([begin, names, strings, end, parts].joined())
    }

    /// Reads the workbook's settings, a sheet or a chart. Simple programs write one sheet and nothing else.
    private mutating func readPart() throws(Refusal) {
        guard try input.next() == .begin else { throw input.damaged }
        let (version, isSheet) = (try input.number(2), try input.number(2) == 0x10)
        if input.start == 0 { input.isUnicode = version == 0x600 }
        if isSheet {
            guard sheets.count < Self.maxSheets else {
                throw Refusal(
                    FileProblem(.format, input.fileName),
                    "\(input.fileName) has more than \(Self.maxSheets) sheets: \(FileFormat.saveAsXLSX)")
            }
            sheets.append(Sheet(name: sheetNames.removeValue(forKey: input.start) ?? "Sheet\(sheets.count + 1)"))
        }
        // A chart in a sheet is a nested part, with a copy of the cells that it shows.
        var depth = 1
        while depth > 0 {
            let kind = try input.next()
            depth += kind == .begin ? 1 : kind == .end ? -1 : 0
            guard depth == 1 else { continue }
            try readSetting(kind)
            if isSheet { try readCells(kind) }
        }
        if isSheet { sheets[sheets.count - 1].cells.uses1904Dates = uses1904Dates }
    }

    private mutating func readSetting(_ kind: XLSRecords.Kind) throws(Refusal) {
        switch kind {
        case .password: throw XLSWorkbook.encrypted(input.fileName)
        case .dateSystem: uses1904Dates = try input.number(2) == 1
        case .codePage:
            let page = try input.number(2)
            let names = [367: "CP1252", 10_000: "MACINTOSH", 32_768: "MACINTOSH", 32_769: "CP1252", 65_001: "UTF-8"]
            input.codePage = CodePage(names[page] ?? "CP\(page)")
        case .format: styles.formatCodes[try input.number(2)] = try input.text(lengthWidth: input.isUnicode ? 2 : 1)
        case .style: styles.addStyle(formatID: try input.bytes(4).number(at: 2, 2))
        case .sheetName:
            let (offset, isSheet) = (try input.number(4), try input.bytes(2)[1] == 0)
            if isSheet { sheetNames[offset] = try input.text(lengthWidth: 1) }
        case .sharedStrings:
            let count = try input.bytes(8).number(at: 4, 4)
            while sharedCount < count, input.remaining > 0 || input.nextKind == .continuation {
                sharedStrings += Self.record(.continuation, Self.encoded(try input.text()))
                sharedCount += 1
            }
        default: break
        }
    }

    private mutating func readCells(_ kind: XLSRecords.Kind) throws(Refusal) {
        switch kind {
        case .mergedCells:
            for _ in 0..<(try input.number(2)) {
                let range = try input.bytes(8)
                sheets[sheets.count - 1].cells.merge(
                    from: (range.number(at: 4, 2), range.number(at: 0, 2) + 1),
                    to: (range.number(at: 6, 2), range.number(at: 2, 2) + 1))
            }
        case .formulaText:
            if let cell = formulaCell.take() { try add(.text, at: cell, Self.encoded(try input.text())) }
        case .shortNumbers:
            let (row, first) = (try input.number(2), try input.number(2))
            for column in first..<first + input.remaining / 6 {
                try add(.shortNumber, at: (row, column), style: try input.number(2), try input.bytes(4))
            }
        case .number, .shortNumber, .sharedText, .text, .richText, .flagOrError, .formula: try readCell(kind)
        case .formula3, .formula4: try readCell(.formula)
        case .integer2, .number2, .text2: throw input.damaged
        default: break
        }
    }

    private mutating func readCell(_ kind: XLSRecords.Kind) throws(Refusal) {
        let (cell, style) = ((try input.number(2), try input.number(2)), try input.number(2))
        func flag(_ value: UInt8) -> [UInt8] { Self.encoded(value == 0 ? "FALSE" : "TRUE") }
        switch kind {
        case .text, .richText: try add(.text, at: cell, Self.encoded(try input.text()))
        case .flagOrError:
            let value = try input.bytes(2)
            if value[1] == 0 { try add(.text, at: cell, flag(value[0])) }
        case .formula:
            // A result that is not a number ends in FFFF, and its first byte tells its type.
            let result = try input.bytes(8)
            guard result.number(at: 6, 2) == 0xFFFF else { return try add(.number, at: cell, style: style, result) }
            if result[0] == 0 { formulaCell = cell }
            if result[0] == 1 { try add(.text, at: cell, flag(result[2])) }
        default: try add(kind, at: cell, style: style, try input.bytes(kind == .number ? 8 : 4))
        }
    }

    private mutating func add(
        _ kind: XLSRecords.Kind, at cell: (row: Int, column: Int), style: Int? = nil, _ value: [UInt8]
    ) throws(Refusal) {
        guard cell.column < Self.maxColumns else { throw input.damaged }
        let last = sheets.count - 1
        let position = sheets[last].rows[cell.row] ?? sheets[last].rows.count
        sheets[last].rows[cell.row] = position
        sheets[last].width = max(sheets[last].width, cell.column + 1)
        if let style, styles.format(ofStyle: style) != .number {
            sheets[last].styles[cell.row, default: [:]][cell.column] = style
        }
        sheets[last].records += Self.record(kind, [UInt8](position, 2) + [UInt8](cell.column, 4) + value)
    }

    private static func record(_ kind: XLSRecords.Kind, _ body: [UInt8]) -> [UInt8] {
        [UInt8](kind.rawValue, 2) + [UInt8](body.count, 2) + body
    }

    /// Encodes a string. An empty one becomes a blank, which is trimmed from the cell later.
    private static func encoded(_ text: String) -> [UInt8] {
        var units = text.isEmpty ? [0x20] : Array(text.utf16.prefix(maxTextLength))
        if let last = units.last, UTF16.isLeadSurrogate(last) { units.removeLast() }
        return [UInt8](units.count, 2) + [1] + units.flatMap { [UInt8](Int($0), 2) }
    }
}
