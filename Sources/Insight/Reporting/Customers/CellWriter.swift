// Writes table rows. Customer data is escaped, so that it cannot end a cell early or be run as a formula.
import Model

package struct CellWriter {
    package enum Cell {
        case id(UnsafeRawBufferPointer)
        case text(String)
        /// A date, decimal number or boolean formatted by rfmd. A spreadsheet should parse it rather than keep it as
        /// text.
        case formatted(String)
        case number(Int64?)
        /// An amount in minor units, and its number of decimal places.
        case money(Int64?, Int)
        case timestamp(Int64?)
    }

    /// CSV formats follow RFC 4180. All other formats are tab-separated.
    let format: RowFormat
    /// The time zone of timestamps, which are written in a format that spreadsheets recognise.
    let zone: ZoneTable

    private static let (comma, semicolon, quote) = (UInt8(ascii: ","), UInt8(ascii: ";"), UInt8(ascii: "\""))
    /// A spreadsheet would run a cell that starts with one of these characters as a formula.
    private static let formulaStarts = Array("=+-@\t\r".utf8)
    /// In Chinese and Japanese locales, Excel also accepts the full-width forms.
    private static let wideFormulaStarts = ["＝", "＋", "－", "＠"].map { Array($0.utf8) }
    private static let numberPunctuation = Array(" +-.,/:()%".utf8)

    private var separator: UInt8 {
        format == .excelWithComma ? CellWriter.semicolon : format.isCSV ? CellWriter.comma : 0x09
    }

    func append(_ cells: [Cell], to out: ByteBuffer) {
        for (index, cell) in cells.enumerated() {
            if index > 0 { out.append(separator) }
            append(cell, to: out)
        }
        if format.isCSV { out.append(UInt8(0x0D)) }
        out.append(UInt8(0x0A))
    }

    private func append(_ cell: Cell, to out: ByteBuffer) {
        let start = out.count
        switch cell {
        case .id(let bytes): return append(text: Array(bytes), isID: true, to: out)
        case .text(let text): return append(text: Array(text.utf8), isID: false, to: out)
        case .formatted(let text): out.append(text: text)
        case .number(let value): if let value { out.appendDecimal(value) }
        case .money(let value, let exponent): if let value { Decimal.append(value, exponent: exponent, to: out) }
        case .timestamp(let timestamp):
            guard let timestamp else { return }
            let text = Array(CivilTime.text(zone.local(timestamp)).utf8)
            out.append(contentsOf: Array(text.prefix(10)) + [0x20] + Array(text[11..<16]))
        }
        if format == .excelWithComma, let point = out.bytes[start...].firstIndex(of: UInt8(ascii: ".")) {
            out.replace(at: point, with: CellWriter.comma)
        }
    }

    private func append(text: [UInt8], isID: Bool, to out: ByteBuffer) {
        guard format.isCSV else {
            // Replace tabs, line breaks and all other control characters with spaces.
            return out.append(contentsOf: text.map { $0 < 0x20 || $0 == 0x7F ? 0x20 : $0 })
        }
        var text = text
        if format != .csv && CellWriter.looksLikeNumber(text) {
            // Wrap the text in a formula that evaluates to the text itself. This is safe because the text contains no
            // quotes.
            text = Array("=\"".utf8) + text + [CellWriter.quote]
        } else if format == .csv && isID {
            // Plain CSV is read by programs, so change its ids as little as possible.
            if let first = text.first, CellWriter.formulaStarts.contains(first) { text.insert(0x27, at: 0) }
        } else {
            text = escapingFormulas(text)
        }
        if !text.contains(where: { [0x22, 0x2C, 0x0A, 0x0D, 0x3B].contains($0) }) {
            return out.append(contentsOf: text)
        }
        out.append(CellWriter.quote)
        for byte in text {
            if byte == CellWriter.quote { out.append(CellWriter.quote) }
            out.append(byte)
        }
        out.append(CellWriter.quote)
    }

    /// Returns true if Excel might turn the text into a number or a date, as it does with 007, 1E5 and SEP-01.
    private static func looksLikeNumber(_ text: [UInt8]) -> Bool {
        func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
        // A string literal in a formula is limited to 255 characters.
        return text.count <= 255 && text.contains(where: isDigit)
            && text.allSatisfy { isDigit($0) || (0x61...0x7A).contains($0 | 0x20) || numberPunctuation.contains($0) }
    }

    /// Inserts an apostrophe wherever a formula could begin, which is not only at the start of the text. A spreadsheet
    /// that expects the other separator (comma or semicolon) ignores the enclosing quotes, and starts a new cell after
    /// each such separator and each line break.
    private func escapingFormulas(_ text: [UInt8]) -> [UInt8] {
        let otherSeparator = separator == CellWriter.comma ? CellWriter.semicolon : CellWriter.comma
        var (result, mayStartCell) = ([UInt8](), true)
        for (index, byte) in text.enumerated() {
            if mayStartCell,
                CellWriter.formulaStarts.contains(byte)
                    || CellWriter.wideFormulaStarts.contains(where: { text[index...].starts(with: $0) })
            {
                result.append(0x27)
            }
            result.append(byte)
            mayStartCell = [otherSeparator, 0x0A, 0x0D].contains(byte) || mayStartCell && byte == CellWriter.quote
        }
        return result
    }
}
