// Reads the sheets of an .xls workbook with FreeXL, which holds all of their cells in memory.
import CFreeXL

package final class XLSWorkbook {
    private let sheets: [XLSRepair.Sheet]
    private let styles: CellStyles
    private var handle: UnsafeRawPointer?

    /// Returns the name and the rows of each sheet.
    package static func sheets(of file: any ImportFile, named name: String, _ limit: UnpackLimit) throws(Refusal)
        -> [(name: String, rows: any RowSource)]
    {
        let repair = try XLSRepair(XLSRecords(try records(in: file, name), fileName: name))
        // FreeXL needs 16 bytes for each cell, including the empty ones.
        try UnpackLimit.Meter(limit, name).reach(repair.sheets.reduce(0) { $0 + 16 * $1.rows.count * $1.width })
        let workbook = try XLSWorkbook(repair, name)
        return repair.sheets.enumerated().map { ($1.name, Rows(workbook, $0, UnpackLimit.Meter(limit, name))) }
    }

    static func encrypted(_ name: String) -> Refusal {
        Refusal(
            FileProblem(.format, name), "\(name) is an encrypted workbook: \(FileFormat.saveAsXLSX), without a password"
        )
    }

    private static func records(in file: any ImportFile, _ name: String) throws(Refusal) -> [UInt8] {
        var bytes: [UInt8] = []
        try file.forEachChunk { bytes += $0 }
        // Simple programs write the records without a container.
        if bytes.first == 0x09 { return bytes }
        guard let container = CompoundFile(bytes) else { throw XLSRecords.damaged(name) }
        if let stream = container.stream("workbook") ?? container.stream("book") { return stream }
        if container.stream("encryptedpackage") != nil { throw encrypted(name) }
        throw Refusal(
            FileProblem(.format, name),
            "\(name) is an Office document, but not a workbook: save its table as XLSX or CSV")
    }

    private init(_ repair: XLSRepair, _ name: String) throws(Refusal) {
        (sheets, styles) = (repair.sheets, repair.styles)
        let unreadable = Refusal(
            FileProblem(.format, name), "\(name) is too large or damaged for an .xls workbook: \(FileFormat.saveAsXLSX)"
        )
        guard let bytes = CompoundFile.holding(workbook: repair.workbook) else { throw unreadable }
        let file = try TemporaryFile(name)
        try bytes.withUnsafeBytes { bytes in Result { () throws(Refusal) in try file.append(bytes) } }.get()
        // FreeXL returns FREEXL_OK after some errors, but then it sets no handle.
        let code = withExtendedLifetime(file) { freexl_open(file.path, &handle) }
        guard code == FREEXL_OK, handle != nil else { throw unreadable }
    }

    deinit { freexl_close(handle) }

    private final class Rows: RowSource {
        private let workbook: XLSWorkbook
        private let index: Int
        private let meter: UnpackLimit.Meter
        private let rows: [(key: Int, value: Int)]
        private var nextRow = 0
        private let row = Row()

        init(_ workbook: XLSWorkbook, _ index: Int, _ meter: UnpackLimit.Meter) {
            (self.workbook, self.index, self.meter) = (workbook, index, meter)
            rows = workbook.sheets[index].rows.sorted { $0.key < $1.key }
        }

        func rewind() {
            nextRow = 0
            workbook.sheets[index].cells.rewind(maxSize: meter.maxSize)
        }

        func next() throws(Refusal) -> Row? {
            guard nextRow < rows.count else { return nil }
            let (sheet, (number, position)) = (workbook.sheets[index], rows[nextRow])
            nextRow += 1
            freexl_select_active_worksheet(workbook.handle, UInt16(index))
            sheet.cells.begin(row, number: number + 1)
            for column in 0..<sheet.width {
                var cell = FreeXL_CellValue()
                freexl_get_cell_value(workbook.handle, UInt32(position), UInt16(column), &cell)
                var text = ""
                switch Int32(cell.type) {
                case FREEXL_CELL_INT: text = String(cell.value.int_value)
                case FREEXL_CELL_DOUBLE:
                    text = String(cell.value.double_value).uppercased()
                    if text.hasSuffix(".0") { text.removeLast(2) }
                case FREEXL_CELL_TEXT, FREEXL_CELL_SST_TEXT: text = String(cString: cell.value.text_value)
                default: continue
                }
                sheet.cells.pad(to: column)
                let isNumber = [FREEXL_CELL_INT, FREEXL_CELL_DOUBLE].contains(Int32(cell.type))
                let format = sheet.styles[number]?[column].map(workbook.styles.format) ?? .number
                text.withUTF8 { sheet.cells.add(UnsafeRawBufferPointer($0), as: isNumber ? format : nil) }
            }
            sheet.cells.pad(to: sheet.width)
            sheet.cells.endRow()
            try meter.reach(sheet.cells.size)
            return row
        }
    }
}
