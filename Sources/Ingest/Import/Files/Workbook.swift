// An XLSX workbook: its sheets, its shared strings, and the styles that mark numbers as dates or money.
import Model

final class Workbook {
    /// Each sheet's name, and the path of the archive entry that holds its rows.
    let sheets: [(name: String, entryPath: String)]
    let sharedStrings: SharedStrings
    let styles: CellStyles
    /// Whether dates count from 1904, as in workbooks from old Macs.
    let uses1904Dates: Bool
    let archive: ZipArchive

    /// Returns nil if the archive is not a workbook.
    init?(_ archive: ZipArchive) throws(Refusal) {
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
        case "sheet": sheets.append((attributes.text("name") ?? "", attributes.text("id") ?? ""))
        case "Relationship": targets[attributes.text("Id") ?? ""] = attributes.text("Target")
        case "workbookPr": uses1904Dates = ["1", "true"].contains(attributes.text("date1904"))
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
    var isTooLong: Bool { bytes.count > Limits.importSharedBytes }
    private var isInText = false
    /// Whether the parser is inside a pronunciation hint, which Japanese workbooks store next to a word.
    private var isInPhoneticRun = false

    func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "t": isInText = !isInPhoneticRun
        case "rPh": isInPhoneticRun = true
        default: break
        }
    }

    func end(_ name: XMLName) {
        switch name {
        case "t": isInText = false
        case "rPh": isInPhoneticRun = false
        case "si": endOffsets.append(bytes.count)
        default: break
        }
    }

    func text(_ more: UnsafeRawBufferPointer) { if isInText, !isTooLong { bytes += more } }

    func withString(_ index: Int, _ body: (UnsafeRawBufferPointer) -> Void) {
        guard endOffsets.indices.contains(index) else { return }
        bytes.withUnsafeBytes { all in
            body(UnsafeRawBufferPointer(rebasing: all[(index == 0 ? 0 : endOffsets[index - 1])..<endOffsets[index]]))
        }
    }
}

/// The workbook's cell styles, which determine whether a number is a plain number, a time or money.
final class CellStyles: XMLHandler {
    enum Meaning: Equatable {
        case number
        case time
        /// An amount, with the currency symbol that the cell displays.
        case money(String)
    }

    private var formatCodes: [Int: String] = [:]
    private var meanings: [Meaning] = []
    private var isInCellFormats = false

    func begin(_ name: XMLName, _ attributes: XMLAttributes) {
        switch name {
        case "numFmt":
            if let id = attributes.text("numFmtId").flatMap({ Int($0) }) {
                formatCodes[id] = attributes.text("formatCode") ?? ""
            }
        case "cellXfs": isInCellFormats = true
        case "xf": if isInCellFormats { meanings.append(meaning(attributes.text("numFmtId").flatMap { Int($0) } ?? 0)) }
        default: break
        }
    }

    func end(_ name: XMLName) { if name == "cellXfs" { isInCellFormats = false } }
    func text(_ bytes: UnsafeRawBufferPointer) {}

    func meaning(ofStyle index: Int) -> Meaning { meanings.indices.contains(index) ? meanings[index] : .number }

    private func meaning(_ format: Int) -> Meaning {
        if let code = formatCodes[format] { return CellStyles.meaning(code) }
        // These are the built-in date and time formats, including the East Asian ones.
        return (14...22).contains(format) || (27...36).contains(format) || (45...47).contains(format)
            || (50...58).contains(format)
            ? .time : .number
    }

    /// Classifies a format code such as `yyyy-mm-dd`, `#,##0.00 "€"` or `[$¥-804]#,##0.00`.
    static func meaning(_ code: String) -> Meaning {
        var unquotedCode = ""
        var symbol = ""
        var bracket: String?
        var isQuoted = false
        for character in code.prefix(while: { $0 != ";" }) {
            if let inside = bracket {
                if character != "]" {
                    bracket = inside + String(character)
                    continue
                }
                if inside.first == "$" { symbol += inside.dropFirst().prefix { $0 != "-" } }
                bracket = nil
            } else if character == "\"" {
                isQuoted.toggle()
            } else if character.isCurrencySymbol {
                symbol.append(character)
            } else if isQuoted {
                if character.isLetter { symbol.append(character) }
            } else if character == "[" {
                bracket = ""
            } else {
                unquotedCode.append(character)
            }
        }
        if unquotedCode != "General", unquotedCode.contains(where: { "ymdhsYMDHS".contains($0) }) { return .time }
        let trimmedSymbol = symbol.filter { !$0.isWhitespace }
        return trimmedSymbol.isEmpty || trimmedSymbol.count > 3 ? .number : .money(trimmedSymbol)
    }
}
