// Streams the rows of an XLSX sheet, decompressing and parsing one chunk at a time.
import Model

package final class SheetRows: RowSource, XMLHandler {
    private let workbook: Workbook
    private let entryPath: String
    private let meter: UnpackLimit.Meter
    private let cells = SheetCells()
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

    private enum Kind { case number, sharedString, text, boolean, formulaError }

    package init(_ workbook: Workbook, _ entryPath: String) {
        (self.workbook, self.entryPath, meter) = (workbook, entryPath, workbook.archive.newMeter())
        cells.uses1904Dates = workbook.uses1904Dates
    }

    package func rewind() throws(Refusal) {
        reader = try workbook.archive.entry(entryPath, meter).map { XMLReader($0, self) }
        (consumedCount, rowNumber) = (ready.count, 0)
        (isInValue, isInPhoneticRun) = (false, false)
        cells.rewind(maxSize: meter.maxSize)
    }

    package func next() throws(Refusal) -> Row? {
        while consumedCount == ready.count {
            guard let reader else { return nil }
            spare += ready
            ready.removeAll(keepingCapacity: true)
            consumedCount = 0
            if try !reader.parseChunk() { self.reader = nil }
            try meter.reach(cells.size)
        }
        consumedCount += 1
        return ready[consumedCount - 1]
    }

    // MARK: Elements

    package func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "c": beginCell(attributes)
        case "v", "t": (isInValue, textStart) = (!isInPhoneticRun, value.count)
        case "rPh": isInPhoneticRun = true
        case "mergeCell": if let range = attributes.text("ref") { addMergedRange(range) }
        case "row":
            rowNumber = attributes["r"].map { SheetRows.number($0) } ?? rowNumber + 1
            row = spare.popLast() ?? Row()
            cells.begin(row, number: rowNumber)
        default: break
        }
    }

    package func end(_ name: XMLName) {
        switch name {
        case "v", "t":
            isInValue = false
            if kind == .text { EscapedText.unescape(&value, from: textStart) }
        case "rPh": isInPhoneticRun = false
        case "c": endCell()
        case "row":
            cells.endRow()
            ready.append(row)
        default: break
        }
    }

    package func text(_ bytes: UnsafeRawBufferPointer) {
        if isInValue, value.count < Limits.importCellBytes { value += bytes }
    }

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
            cells.pad(to: min(column, Limits.importColumns) - 1)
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

    private func endCell() {
        if value.isEmpty { return cells.addEmpty() }
        value.withUnsafeBytes { bytes in
            switch kind {
            case .sharedString:
                workbook.sharedStrings.withString(Int(String(decoding: bytes, as: UTF8.self)) ?? -1) { cells.add($0) }
            case .text: cells.add(bytes)
            case .boolean: Array((bytes.first == 0x31 ? "TRUE" : "FALSE").utf8).withUnsafeBytes { cells.add($0) }
            case .formulaError: cells.add(UnsafeRawBufferPointer(start: nil, count: 0))
            case .number: cells.add(bytes, as: workbook.styles.format(ofStyle: style))
            }
        }
    }

    // MARK: Merged cells

    /// Records a merged range such as `A2:A3`. XLSX lists merged ranges after the rows, so the ranges apply only after
    /// the sheet has been read to its end once.
    private func addMergedRange(_ range: String) {
        let corners = range.split(separator: ":").compactMap(SheetRows.coordinates)
        if corners.count == 2 { cells.merge(from: corners[0], to: corners[1]) }
    }

    private static func coordinates(_ cell: Substring) -> (column: Int, row: Int)? {
        let letters = cell.prefix(while: \.isLetter).uppercased()
        guard let row = Int(cell.dropFirst(letters.count)), letters.count <= 3 else { return nil }
        return (letters.utf8.reduce(0) { $0 * 26 + Int($1) - 0x40 } - 1, row)
    }
}
