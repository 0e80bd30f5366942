// Turns the cells of a workbook's sheet into rows. It applies their number formats, and fills in merged cells.
import Model

final class SheetCells {
    /// Whether dates count from 1904-01-01, as in workbooks from old Macs, instead of from 1899-12-30.
    var uses1904Dates = false
    /// The number of bytes in the rows since the last rewind, with one more for each cell. A small workbook can yield
    /// huge rows, because it omits empty cells and stores a repeated string once.
    private(set) var size = 0
    /// Cells beyond this size are dropped, because the caller is about to refuse the sheet.
    private var maxSize = Int.max
    private var row = Row()
    private let sides = LedgerSides()

    /// The last row of each vertically merged range, keyed by column and first row.
    private var mergedRanges: [Int: [Int: Int]] = [:]
    private var mergedCount = 0
    /// The most recently started merged range of each column, with its value.
    private var activeMerges: [Int: (last: Int, text: [UInt8], isNumber: Bool)] = [:]
    private static let maxMergedRanges = 100_000

    func rewind(maxSize: Int) {
        (size, self.maxSize) = (0, maxSize)
        activeMerges.removeAll()
    }

    /// Records a merged range. Columns count from 0, and rows from 1.
    func merge(from first: (column: Int, row: Int), to last: (column: Int, row: Int)) {
        guard first.row < last.row, first.column == last.column, mergedCount < SheetCells.maxMergedRanges,
            mergedRanges[first.column]?[first.row] == nil
        else { return }
        mergedCount += 1
        mergedRanges[first.column, default: [:]][first.row] = last.row
    }

    func begin(_ row: Row, number: Int) {
        self.row = row
        row.sides = sides
        row.begin(number)
        row.serialDateOffset = uses1904Dates ? 1_462 : 0
    }

    func endRow() { if let last = activeMerges.keys.max() { pad(to: last + 1) } }

    /// Adds empty cells until the row has `count` cells.
    func pad(to count: Int) { while row.count < count, size <= maxSize { addEmpty() } }

    /// Adds an empty cell. If it is part of a merged range, it gets the value of the range's first cell.
    func addEmpty() {
        size += 1
        guard let cell = activeMerges[row.count], row.number <= cell.last else { return row.endCell() }
        size += cell.text.count
        if size <= maxSize { row.append(cell.text) }
        row.endCell(isNumber: cell.isNumber, isMergedCopy: cell.isNumber)
    }

    /// Adds a number with its format, or a string if `format` is nil.
    func add(_ bytes: UnsafeRawBufferPointer, as format: NumberFormat? = nil) {
        size += bytes.count + 1
        guard size <= maxSize else { return }
        var isNumber = false
        if let format { isNumber = append(number: bytes, format) } else { row.append(bytes) }
        let column = row.count
        row.endCell(isNumber: isNumber, isPercent: isNumber && format == .percent)
        guard !mergedRanges.isEmpty, let last = mergedRanges[column]?[row.number] else { return }
        activeMerges[column] = (last, Array(row[column]), isNumber)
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
    /// is treated as a time of day. `Row.endCell` trims the blank after a date that has no time.
    private func append(time seconds: Int64) {
        let text = CivilTime.text((seconds + (row.serialDateOffset - 25_569) * 86_400) * 1_000).utf8
        if seconds >= 86_400 { row.append(Array(text.prefix(10)) + [0x20]) }
        if seconds == 0 || seconds % 86_400 != 0 { row.append(Array(text.dropFirst(11).prefix(8))) }
    }
}
