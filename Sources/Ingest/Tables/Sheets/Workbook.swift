// An XLSX workbook: its sheets, its shared strings, and the styles that mark numbers as dates or money.
import Model

package final class Workbook {
    /// Each sheet's name, and the path of the archive entry that holds its rows.
    package let sheets: [(name: String, entryPath: String)]
    let sharedStrings: SharedStrings
    let styles: CellStyles
    let uses1904Dates: Bool
    let archive: ZipArchive

    /// Returns nil if the archive is not a workbook.
    package init?(_ archive: ZipArchive) throws(Refusal) {
        guard let workbookEntry = try archive.entry("xl/workbook.xml") else { return nil }
        self.archive = archive
        let list = SheetList()
        try XMLReader.read(workbookEntry, list)
        if let links = try archive.entry("xl/_rels/workbook.xml.rels") { try XMLReader.read(links, list) }
        uses1904Dates = list.uses1904Dates
        sheets = list.sheets.compactMap { name, id in
            guard let target = list.targets[id] else { return nil }
            return (name, target.hasPrefix("/") ? String(target.dropFirst()) : "xl/\(target)")
        }
        sharedStrings = SharedStrings()
        if let entry = try archive.entry("xl/sharedStrings.xml") { try XMLReader.read(entry, sharedStrings) }
        if sharedStrings.isTooLong {
            throw Refusal(
                FileProblem(.size),
                "the workbook holds more than \(Limits.importSharedBytes) bytes of text: save the sheet with the orders as CSV"
            )
        }
        styles = CellStyles()
        if let entry = try archive.entry("xl/styles.xml") { try XMLReader.read(entry, styles) }
    }
}

private final class SheetList: XMLHandler {
    var sheets: [(name: String, id: String)] = []
    var targets: [String: String] = [:]
    var uses1904Dates = false

    func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "sheet":
            sheets.append((EscapedText.unescaped(attributes.text("name") ?? ""), attributes.text("id") ?? ""))
        case "Relationship": targets[attributes.text("Id") ?? ""] = attributes.text("Target")
        case "workbookPr":
            // Excel adds a second element with this name, in another namespace and without the attribute.
            if let value = attributes.text("date1904") { uses1904Dates = value == "1" || value == "true" }
        default: break
        }
    }

    func end(_ name: XMLName) {}
    func text(_ bytes: UnsafeRawBufferPointer) {}
}

/// The workbook's shared string table, which cells refer to by index.
final class SharedStrings: XMLHandler {
    private var bytes: [UInt8] = []
    private var endOffsets: [Int] = []
    private(set) var isTooLong = false
    private var isInText = false
    /// The offset in `bytes` at which the current text element starts.
    private var textStart = 0
    /// Whether the parser is inside a pronunciation hint, which Japanese workbooks store next to a word.
    private var isInPhoneticRun = false

    func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "t": (isInText, textStart) = (!isInPhoneticRun, bytes.count)
        case "rPh": isInPhoneticRun = true
        default: break
        }
    }

    func end(_ name: XMLName) {
        switch name {
        case "t":
            isInText = false
            EscapedText.unescape(&bytes, from: textStart)
        case "rPh": isInPhoneticRun = false
        case "si": endOffsets.append(bytes.count)
        default: break
        }
    }

    func text(_ more: UnsafeRawBufferPointer) {
        guard isInText, !isTooLong else { return }
        bytes += more
        isTooLong = bytes.count > Limits.importSharedBytes
    }

    /// Passes an empty string if there is none with this index.
    func withString(_ index: Int, _ body: (UnsafeRawBufferPointer) -> Void) {
        guard endOffsets.indices.contains(index) else { return body(UnsafeRawBufferPointer(start: nil, count: 0)) }
        bytes.withUnsafeBytes { all in
            body(UnsafeRawBufferPointer(rebasing: all[(index == 0 ? 0 : endOffsets[index - 1])..<endOffsets[index]]))
        }
    }
}

/// The workbook's cell styles, which determine whether a number is a plain number, a percentage, a time or money.
final class CellStyles: XMLHandler {
    var formatCodes: [Int: String] = [:]
    private var formats: [NumberFormat] = []
    private var isInCellFormats = false

    func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "numFmt":
            if let id = attributes.text("numFmtId").flatMap({ Int($0) }) {
                formatCodes[id] = EscapedText.unescaped(attributes.text("formatCode") ?? "")
            }
        case "cellXfs": isInCellFormats = true
        case "xf": if isInCellFormats { addStyle(formatID: attributes.text("numFmtId").flatMap { Int($0) } ?? 0) }
        default: break
        }
    }

    func end(_ name: XMLName) { if name == "cellXfs" { isInCellFormats = false } }
    func text(_ bytes: UnsafeRawBufferPointer) {}

    func addStyle(formatID id: Int) {
        formats.append(formatCodes[id].map { NumberFormat(code: $0) } ?? NumberFormat(builtIn: id))
    }

    func format(ofStyle index: Int) -> NumberFormat { formats.indices.contains(index) ? formats[index] : .number }
}
