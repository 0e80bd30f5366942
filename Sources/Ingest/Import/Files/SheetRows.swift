// Streams the rows of an XLSX sheet, decompressing and parsing one chunk at a time.
import Model

final class SheetRows: RowSource, XMLHandler {
    private let workbook: Workbook
    private let entryPath: String
    /// This is nil once the sheet has been parsed to its end.
    private var reader: XMLReader?

    /// The rows parsed from the current chunk. They later move to `spare` for reuse.
    private var ready: [Row] = []
    /// The number of rows in `ready` that have been returned.
    private var consumedCount = 0
    private var spare: [Row] = []
    /// The row that is being parsed.
    private var row = Row()
    private var rowNumber = 0

    private var kind = Kind.number
    private var style = 0
    private var value: [UInt8] = []
    private var isInValue = false
    /// The offset in `value` at which the current text element starts.
    private var textStart = 0
    private var isInPhoneticRun = false

    /// The last row of each vertically merged range, keyed by column and first row. XLSX lists merged ranges after the
    /// rows, so the ranges apply only after the sheet has been read to its end once.
    private var mergedRanges: [Int: [Int: Int]] = [:]
    private var mergedCount = 0
    /// The most recently started merged range of each column, with its value.
    private var activeMerges: [Int: (last: Int, text: [UInt8], isNumber: Bool)] = [:]
    private static let maxMergedRanges = 100_000

    private enum Kind { case number, sharedString, text, boolean, formulaError }

    init(_ workbook: Workbook, _ entryPath: String) { (self.workbook, self.entryPath) = (workbook, entryPath) }

    func rewind() throws(Refusal) {
        reader = try workbook.archive.entry(entryPath).map { XMLReader($0, self) }
        (consumedCount, rowNumber) = (ready.count, 0)
        (isInValue, isInPhoneticRun) = (false, false)
        activeMerges.removeAll()
    }

    func next() throws(Refusal) -> Row? {
        while consumedCount == ready.count {
            guard let reader else { return nil }
            spare += ready
            ready.removeAll(keepingCapacity: true)
            consumedCount = 0
            if try !reader.parseChunk() { self.reader = nil }
        }
        consumedCount += 1
        return ready[consumedCount - 1]
    }

    // MARK: Elements

    func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "c": beginCell(attributes)
        case "v", "t": (isInValue, textStart) = (!isInPhoneticRun, value.count)
        case "rPh": isInPhoneticRun = true
        case "mergeCell": if let range = attributes.text("ref") { addMergedRange(range) }
        case "row":
            rowNumber = attributes["r"].map { SheetRows.number($0) } ?? rowNumber + 1
            row = spare.popLast() ?? Row()
            row.begin(rowNumber)
            row.serialDateOffset = workbook.serialDateOffset
        default: break
        }
    }

    func end(_ name: XMLName) {
        switch name {
        case "v", "t":
            isInValue = false
            if kind == .text { EscapedText.unescape(&value, from: textStart) }
        case "rPh": isInPhoneticRun = false
        case "c": endCell()
        case "row":
            if let last = activeMerges.keys.max() { while row.count <= last { endEmptyCell() } }
            ready.append(row)
        default: break
        }
    }

    func text(_ bytes: UnsafeRawBufferPointer) { if isInValue, value.count < Limits.importCellBytes { value += bytes } }

    private static func number(_ text: UnsafePointer<CChar>) -> Int {
        var (cursor, value) = (text, 0)
        while cursor.pointee >= 0x30, cursor.pointee <= 0x39, value < 1 << 31 {
            value = value * 10 + Int(cursor.pointee - 0x30)
            cursor += 1
        }
        return value
    }

    private func beginCell(_ attributes: XMLAttributes) {
        value.removeAll(keepingCapacity: true)
        textStart = 0
        // XLSX omits empty cells, so pad the row up to this cell's reference. For example, `C7` is the third column.
        if var cursor = attributes["r"] {
            var column = 0
            while cursor.pointee | 0x20 >= 0x61, cursor.pointee | 0x20 <= 0x7A, column <= Limits.importColumns {
                column = column * 26 + Int(cursor.pointee | 0x20) - 0x60
                cursor += 1
            }
            while row.count < min(column, Limits.importColumns) - 1 { endEmptyCell() }
        }
        style = attributes["s"].map(SheetRows.number) ?? 0
        let type = attributes["t"]
        kind =
            type == nil || type?.isSame(as: "n") == true
            ? .number
            : type?.isSame(as: "s") == true
                ? .sharedString
                : type?.isSame(as: "b") == true ? .boolean : type?.isSame(as: "e") == true ? .formulaError : .text
    }

    // MARK: Merged cells

    /// Records a merged range such as `A2:A3`.
    private func addMergedRange(_ range: String) {
        let corners = range.split(separator: ":")
        guard corners.count == 2, let first = SheetRows.coordinates(corners[0]),
            let last = SheetRows.coordinates(corners[1]),
            first.row < last.row, first.column == last.column, mergedCount < SheetRows.maxMergedRanges,
            mergedRanges[first.column]?[first.row] == nil
        else { return }
        mergedCount += 1
        mergedRanges[first.column, default: [:]][first.row] = last.row
    }

    private static func coordinates(_ cell: Substring) -> (column: Int, row: Int)? {
        let letters = cell.prefix(while: \.isLetter).uppercased()
        guard let row = Int(cell.dropFirst(letters.count)), letters.count <= 3 else { return nil }
        return (letters.utf8.reduce(0) { $0 * 26 + Int($1) - 0x40 } - 1, row)
    }

    private func rememberMergedValue(_ column: Int) {
        guard !mergedRanges.isEmpty, let last = mergedRanges[column]?[rowNumber] else { return }
        activeMerges[column] = (last, Array(row[column]), row.isNumber(column))
    }

    /// Ends an empty cell. If it is part of a merged range, it gets the value of the range's first cell.
    private func endEmptyCell() {
        guard let cell = activeMerges[row.count], rowNumber <= cell.last else { return row.endCell() }
        row.append(cell.text)
        row.endCell(isNumber: cell.isNumber, isMergedCopy: cell.isNumber)
    }

    private func endCell() {
        if value.isEmpty { return endEmptyCell() }
        let column = row.count
        defer { rememberMergedValue(column) }
        let format = workbook.styles.format(ofStyle: style)
        var isNumber = false
        value.withUnsafeBytes { bytes in
            switch kind {
            case .sharedString:
                workbook.sharedStrings.withString(Int(String(decoding: bytes, as: UTF8.self)) ?? -1) { row.append($0) }
            case .text: row.append(bytes)
            case .boolean: row.append(Array((bytes.first == 0x31 ? "TRUE" : "FALSE").utf8))
            case .formulaError: break
            case .number: isNumber = append(number: bytes, format)
            }
        }
        row.endCell(isNumber: isNumber, isPercent: isNumber && format == .percent)
    }

    /// Appends a numeric cell. Returns false if the cell is empty or is formatted as a date or time.
    private func append(number bytes: UnsafeRawBufferPointer, _ format: NumberFormat) -> Bool {
        if bytes.isEmpty { return false }
        if format == .time, let number = Double(String(decoding: bytes, as: UTF8.self)), number >= 0,
            number < 2_958_466
        {
            append(time: Int64((number * 86_400).rounded()))
            return false
        }
        // Expand scientific notation for integers of up to 15 digits, which are exact.
        if bytes.contains(0x45), let number = Double(String(decoding: bytes, as: UTF8.self)), number.magnitude < 1e15,
            number == number.rounded()
        {
            row.append(Array(String(Int64(number)).utf8))
        } else {
            row.append(bytes)
        }
        if case .money(let symbol) = format { row.append(Array(" \(symbol)".utf8)) }
        return true
    }

    /// Appends a date and time, given in seconds since the spreadsheet epoch, 1899-12-30. A value of less than one day
    /// is treated as a time of day. `endCell` trims the blank after a date that has no time.
    private func append(time seconds: Int64) {
        let text = CivilTime.text((seconds + (workbook.serialDateOffset - 25_569) * 86_400) * 1_000).utf8
        if seconds >= 86_400 { row.append(Array(text.prefix(10)) + [0x20]) }
        if seconds == 0 || seconds % 86_400 != 0 { row.append(Array(text.dropFirst(11).prefix(8))) }
    }
}
