// Writes table rows. Customer data is escaped, so that it can neither end a cell early nor be run as a formula.
import Codec
import Model

struct CellWriter {
    enum Cell {
        case id(UnsafeRawBufferPointer)
        case text(String)
        case number(Int64?)
        /// An amount in minor units, and its number of decimal places.
        case money(Int64?, Int)
        case timestamp(Int64?)
    }

    /// If true, rows are CSV (RFC 4180). Otherwise cells are separated by tabs.
    let isForSpreadsheet: Bool
    /// The time zone of timestamps, which are written in a format that spreadsheets recognise.
    let zone: ZoneTable

    func append(_ cells: [Cell], to out: ByteBuffer) {
        for (index, cell) in cells.enumerated() {
            if index > 0 { out.append(UInt8(isForSpreadsheet ? 0x2C : 0x09)) }
            append(cell, to: out)
        }
        if isForSpreadsheet { out.append(UInt8(0x0D)) }
        out.append(UInt8(0x0A))
    }

    private func append(_ cell: Cell, to out: ByteBuffer) {
        switch cell {
        case .id(let bytes): append(text: Array(bytes), to: out)
        case .text(let text): append(text: Array(text.utf8), to: out)
        case .number(let value): if let value { out.appendDecimal(value) }
        case .money(let value, let exponent): if let value { Decimal.append(value, exponent: exponent, to: out) }
        case .timestamp(let timestamp):
            guard let timestamp else { return }
            let text = Array(CivilTime.text(zone.local(timestamp)).utf8)
            out.append(contentsOf: Array(text.prefix(10)) + [0x20] + Array(text[11..<16]))
        }
    }

    private func append(text: [UInt8], to out: ByteBuffer) {
        guard isForSpreadsheet else {
            // Replace tabs, line breaks and all other control characters with spaces.
            return out.append(contentsOf: text.map { $0 < 0x20 || $0 == 0x7F ? 0x20 : $0 })
        }
        var text = text
        // A spreadsheet would run a cell that starts with one of these characters as a formula.
        if let first = text.first, Array("=+-@\t\r".utf8).contains(first) { text.insert(0x27, at: 0) }
        if !text.contains(where: { [0x22, 0x2C, 0x0A, 0x0D, 0x3B].contains($0) }) {
            return out.append(contentsOf: text)
        }
        out.append(UInt8(0x22))
        for byte in text {
            if byte == 0x22 { out.append(UInt8(0x22)) }
            out.append(byte)
        }
        out.append(UInt8(0x22))
    }
}
