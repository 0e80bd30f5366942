// One row of a table. Its cells are UTF-8, without the padding and escapes that spreadsheets add. Numbers and
// times that were typed in full-width characters are converted to ASCII.
import Glibc
import Model

/// A row whose storage is reused for the next row.
package final class Row {
    struct Cell: BitwiseCopyable {
        var start: Int32
        var end: Int32
        /// Whether the spreadsheet stores the cell as a number. Its decimal separator is then a point, whatever the
        /// file's locale.
        var isNumber: Bool
        /// Whether this number is copied from a merged cell above. It is valid as an id, but must not be added again as
        /// an amount.
        var isMergedCopy = false
        /// Whether the spreadsheet displays this number as a percentage, such as 10% for 0.1.
        var isPercent = false
    }

    /// A row that outlives the next one.
    package struct Copy {
        package var number: Int
        var serialDateOffset: Int64
        var cells: [Cell]
        package var bytes: [UInt8]
    }

    /// What a bill or a cash book says about a row that is a refund.
    package struct Refund {
        /// The refund's own number, or an empty string.
        package var number: String
        /// Whether the row's order number is certain to be that of the refunded sale.
        package var namesSale: Bool
        /// Whether that number is the credit note's own, which a sale may have by chance.
        package var isVoucher = false
        /// Whether the row states the sale's total and what is left of it, and so stands for all its refunds so far.
        package var isCumulative: Bool

        package init(number: String, namesSale: Bool, isCumulative: Bool = false) {
            self.number = number
            self.namesSale = namesSale
            self.isCumulative = isCumulative
        }
    }

    /// Set if the row is left out whatever it holds, because it is spending or a join found no partner for it.
    package var exclusion: ExclusionReason?
    package var refund: Refund?
    /// The line number in the file or the row number in the sheet, starting at 1.
    package var number = 0
    /// The number of days to add to this row's serial dates to make them relative to 1899-12-30.
    package var serialDateOffset: Int64 = 0
    /// Whether the row comes from a file with commas between its cells.
    var isCommaSeparated = false
    private(set) var cells: [Cell] = []
    private let bytes = ByteBuffer(capacity: 4_096)
    private var start = 0
    /// All rows of a table share this.
    package var sides = LedgerSides()

    package init() {}

    package var count: Int { cells.count }
    package var isBlank: Bool { cells.allSatisfy { $0.start == $0.end } }
    package var filledCount: Int { cells.reduce(0) { $0 + ($1.start < $1.end ? 1 : 0) } }
    /// The number of bytes in the cell that is currently being appended to.
    var pendingByteCount: Int { bytes.count - start }
    var pendingBytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes.bytes[start...]) }

    package func begin(_ number: Int) {
        self.number = number
        cells.removeAll(keepingCapacity: true)
        bytes.removeAll()
        (start, exclusion, refund) = (0, nil, nil)
    }

    package var copy: Copy {
        Copy(number: number, serialDateOffset: serialDateOffset, cells: cells, bytes: Array(bytes.bytes))
    }

    /// Begins a row with `width` cells, which are those of `copy` or empty. The cells of a repeat count as merged.
    package func begin(_ number: Int, from copy: Copy?, width: Int, isRepeat: Bool = false) {
        begin(number)
        if let copy {
            append(copy.bytes)
            cells += copy.cells.prefix(width)
            (start, serialDateOffset) = (bytes.count, copy.serialDateOffset)
        }
        for index in cells.indices where isRepeat { cells[index].isMergedCopy = true }
        while cells.count < width { endCell() }
    }

    @inline(__always)
    package func append(_ more: UnsafeRawBufferPointer) { bytes.append(contentsOf: more) }

    func append(_ byte: UInt8) { bytes.append(byte) }

    package func append(_ more: [UInt8]) { bytes.append(contentsOf: more) }

    package func swapCells(_ one: Int, _ other: Int) {
        if max(one, other) < cells.count { cells.swapAt(one, other) }
    }

    package func endCell(isNumber: Bool = false, isMergedCopy: Bool = false, isPercent: Bool = false) {
        let all = bytes.bytes
        var (first, end) = (start, bytes.count)
        func trim() {
            while first < end, all[first] <= 0x20 { first += 1 }
            while first < end, all[end - 1] <= 0x20 { end -= 1 }
        }
        trim()
        if first < end {
            // Remove the escapes in ="0123", '0123 and `0123, which stop a spreadsheet from converting a string to a
            // number.
            if all[first] == 0x3D, end - first >= 3, all[first + 1] == 0x22, all[end - 1] == 0x22 {
                (first, end) = (first + 2, end - 1)
                trim()
            } else if all[first] == 0x60, end - first == 1 {
                first = end
            } else if all[first] == 0x27 || all[first] == 0x60, end - first > 1, all[end - 1] != all[first] {
                first += 1
                trim()
            }
            // Trim non-breaking spaces (U+00A0).
            while end - first >= 2, all[end - 2] == 0xC2, all[end - 1] == 0xA0 { end -= 2 }
            while end - first >= 2, all[first] == 0xC2, all[first + 1] == 0xA0 { first += 2 }
            // Trim a trailing byte order mark, which some programs write into the text.
            while end - first >= 3, all[end - 3] == 0xEF, all[end - 2] == 0xBB, all[end - 1] == 0xBF { end -= 3 }
            if end - first <= 3, Row.isDash(UnsafeRawBufferPointer(rebasing: all[first..<end])) { first = end }
            let cell = UnsafeRawBufferPointer(rebasing: all[first..<end])
            let signed = sides.number(cell, row: number, column: cells.count, isNumber: isNumber)
            if let text = signed ?? Row.halfWidthValue(cell) {
                first = bytes.count
                bytes.append(contentsOf: text)
                end = bytes.count
            }
        }
        cells.append(
            Cell(
                start: Int32(first), end: Int32(end), isNumber: isNumber, isMergedCopy: isMergedCopy,
                isPercent: isPercent))
        start = bytes.count
    }

    /// Converts a number or a time that has full-width characters, such as ５９．９０, to ASCII. Returns nil for any other
    /// text, because a customer's name must stay spelled exactly as in the Kafka records.
    private static func halfWidthValue(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        // In UTF-8, every full-width character begins with this byte.
        guard text.count <= 120, let base = text.baseAddress, memchr(base, 0xEF, text.count) != nil else { return nil }
        let converted = String(decoding: text, as: UTF8.self).map(\.halfWidth)
        let bytes = Array(String(converted.drop { $0 == " " }).utf8.reversed().drop { $0 == 0x20 }.reversed())
        let isValue = bytes.withUnsafeBytes { value in
            let number = value.last == 0x25 ? UnsafeRawBufferPointer(rebasing: value.dropLast()) : value
            return CellAmount.shape(number) != nil || CellTime(value) != nil || CellTime.timeOfDay(value) != nil
        }
        return isValue ? bytes : nil
    }

    /// Returns whether the text is a placeholder for an empty cell: hyphens, an en dash or an em dash.
    private static func isDash(_ text: UnsafeRawBufferPointer) -> Bool {
        text.allSatisfy { $0 == 0x2D }
            || text.count == 3 && text[0] == 0xE2 && text[1] == 0x80 && (text[2] == 0x93 || text[2] == 0x94)
    }

    /// The bytes of a cell, or an empty buffer if the row has no such cell.
    @inline(__always)
    package subscript(_ column: Int) -> UnsafeRawBufferPointer {
        guard column < cells.count else { return UnsafeRawBufferPointer(start: nil, count: 0) }
        let cell = cells[column]
        return UnsafeRawBufferPointer(start: bytes.base + Int(cell.start), count: Int(cell.end - cell.start))
    }

    package func isNumber(_ column: Int) -> Bool { column < cells.count && cells[column].isNumber }
    package func isMergedCopy(_ column: Int) -> Bool { column < cells.count && cells[column].isMergedCopy }
    package func isPercent(_ column: Int) -> Bool { column < cells.count && cells[column].isPercent }

    /// Returns whether the cell is negative: `-5`, `5-`, `(5)`, or a leading U+2212. The dash in `59,-` only means that
    /// there are no cents.
    package func hasMinus(_ column: Int) -> Bool {
        let bytes = self[column]
        if let sign = bytes.firstIndex(of: 0x2D) {
            return sign == 0 || bytes[sign - 1] != 0x2C && bytes[sign - 1] != 0x2E
        }
        return bytes.first == 0x28 && bytes.last == 0x29 || bytes.starts(with: [0xE2, 0x88, 0x92])
    }

    /// Whether the row is a total of the rows above it, such as a grand total or a monthly subtotal.
    package var isTotalRow: Bool {
        guard let first = cells.indices.first(where: { !self[$0].isEmpty }), let letter = self[first].first,
            letter >= 0x41, self[first].count <= 60
        else { return false }
        return Vocabulary.mentionsTotal(text(first)) && !cells.indices.contains { CellTime(self[$0]) != nil }
    }

    /// Whether the row is a total below a list of people. A person's row may lack a date too, so the label must be exact.
    package var isListFooter: Bool {
        Vocabulary.isTotal(text(0)) && isTotalRow && !texts.dropFirst().contains { $0.contains(where: \.isLetter) }
    }

    package func text(_ column: Int) -> String { String(decoding: self[column], as: UTF8.self) }

    package var texts: [String] { cells.indices.map(text) }
}

extension Character {
    /// The ASCII equivalent of a full-width character, or the character itself if it is not full-width. Chinese and
    /// Japanese keyboards produce full-width characters.
    package var halfWidth: Character {
        if self == "\u{3000}" { return " " }
        guard let codePoint = unicodeScalars.first?.value, (0xFF01...0xFF5E).contains(codePoint) else { return self }
        return Character(Unicode.Scalar(UInt8(codePoint - 0xFEE0)))
    }
}

/// A sequence of rows that can be read repeatedly.
package protocol RowSource: AnyObject {
    func rewind() throws(Refusal)
    /// Returns the next row, or nil at the end. The row is valid until the next call.
    func next() throws(Refusal) -> Row?
}

extension RowSource {
    /// Reads to the end, and returns the number of rows that are not blank.
    package func countRemaining() throws(Refusal) -> Int {
        var count = 0
        while let row = try next() { count += row.isBlank ? 0 : 1 }
        return count
    }
}
