// Tells the format of a file from its content, because many programs give their exports a misleading extension.

package enum FileFormat {
    case text, gzip, zip, xls
    /// The file holds nothing but white space.
    case empty

    /// Throws if the import cannot read the format. The refusal names the format, and says how to convert it.
    package init(of file: any ImportFile, named name: String) throws(Refusal) {
        let bytes = try file.firstBytes(1 << 16)
        func has(_ signature: String, at offset: Int = 0) -> Bool {
            bytes.dropFirst(offset).starts(with: signature.unicodeScalars.lazy.map { UInt8($0.value) })
        }
        if let known = FileFormat.readable.first(where: { has($0.signature) }) {
            self = known.format
            return
        }
        if has("ustar\0", at: 257) || has("ustar  \0", at: 257) {
            throw Refusal(FileProblem(.format, name), "\(name) is a tar archive: \(FileFormat.unpack)")
        }
        let foreign = FileFormat.foreign.first { $0.signatures.contains { has($0) } }
        if let advice = foreign?.advice ?? FileFormat.database(bytes) ?? FileFormat.markup(bytes) {
            throw Refusal(FileProblem(.format, name), "\(name) is \(advice)")
        }
        self = bytes.count < 1 << 16 && bytes.allSatisfy { $0 <= 0x20 } ? .empty : .text
    }

    /// In a signature, each character stands for one byte.
    private static let readable: [(signature: String, format: FileFormat)] = [
        ("\u{1F}\u{8B}", .gzip), ("PK\u{3}\u{4}", .zip), ("PK\u{5}\u{6}", .zip),
        (CompoundFile.signature, .xls), ("\u{9}\u{8}", .xls),
    ]

    static let saveAsXLSX = "open it in a spreadsheet and save it as XLSX"
    private static let exportAgain = "export the orders as CSV or XLSX"
    private static let unpack = "unpack it, and import the files in it"

    private static let foreign: [(signatures: [String], advice: String)] = [
        (
            ["\u{9}\0\u{4}\0", "\u{9}\u{2}\u{6}\0", "\u{9}\u{4}\u{6}\0"],
            "a workbook of Excel 4 or older: \(saveAsXLSX)"
        ),
        (["%PDF"], "a PDF: \(exportAgain)"),
        (["\u{89}PNG", "\u{FF}\u{D8}\u{FF}", "GIF87a", "GIF89a", "II*\0", "MM\0*"], "an image: \(exportAgain)"),
        (["PAR1\u{15}"], "a Parquet file: convert it to CSV, for example with DuckDB's COPY or pandas' to_csv"),
        (["SQLite format 3\0"], "an SQLite database: save its orders as CSV with sqlite3 -header -csv"),
        (["\0\u{1}\0\0Standard "], "an Access database: \(exportAgain)"),
        (["7z\u{BC}\u{AF}"], "a 7z archive: \(unpack)"),
        (["Rar!\u{1A}"], "a RAR archive: \(unpack)"),
        ((1...9).map { "BZh\($0)1AY" }, "compressed with bzip2: unpack it with bunzip2"),
        (["\u{FD}7zXZ"], "compressed with xz: unpack it with unxz"),
        (["(\u{B5}/\u{FD}"], "compressed with zstd: unpack it with unzstd"),
    ]

    /// Formats that are zip archives, each recognised by the end of an entry's name.
    package static let foreignArchives: [(part: String, advice: String)] = [
        ("content.xml", "a LibreOffice spreadsheet (.ods): open it in LibreOffice and save it as XLSX or CSV"),
        ("Document.iwa", "an Apple Numbers spreadsheet: open it in Numbers and export it as XLSX or CSV"),
        ("xl/workbook.bin", "a binary Excel workbook (.xlsb): \(saveAsXLSX)"),
        ("word/document.xml", "a Word document: save its table as XLSX or CSV"),
    ]

    /// A DBF file has no signature. It starts with a version, the date of its last change, and the number of its rows.
    private static func database(_ bytes: [UInt8]) -> String? {
        guard bytes.count > 32, [0x03, 0x04, 0x30, 0x31, 0x32, 0x83, 0x8B, 0xF5].contains(bytes[0]),
            (1...12).contains(bytes[2]), (1...31).contains(bytes[3]), bytes[7] == 0
        else { return nil }
        return "a dBase or FoxPro table (DBF): open it in LibreOffice and save it as XLSX or CSV"
    }

    /// Recognises JSON, HTML and XML. A table may start with a bracket too, as in `[Order ID],[Date]`.
    private static func markup(_ bytes: [UInt8]) -> String? {
        // Dropping the zeros and the byte order mark makes UTF-16 look like UTF-8.
        let ascii = bytes.filter { $0 > 0x20 && $0 < 0x80 || $0 == 0x0A }.drop { $0 == 0x0A }
        guard let first = bytes.first(where: { $0 > 0x20 && ![0xEF, 0xBB, 0xBF, 0xFE, 0xFF].contains($0) }),
            "{[<M".utf8.contains(first)
        else { return nil }
        let lines = String(decoding: ascii, as: UTF8.self).lowercased().split(separator: "\n")
        let text = lines.joined()
        if ["{\"", "{}", "[{", "[[", "[\"", "[]"].contains(where: text.hasPrefix) {
            let format = lines[0].hasPrefix("{") && lines[0].hasSuffix("}") && lines.count > 1 ? "NDJSON" : "JSON"
            return "\(format), not a table: \(exportAgain), or convert it with jq's @csv. "
                + "rfmd replay and the intake can read JSON with a mapping (docs/orders/mapping.md)"
        }
        guard text.hasPrefix("<") || text.hasPrefix("mime-version:") else { return nil }
        if text.contains("<workbook") || text.contains("<ss:workbook") {
            return "an XML spreadsheet of Excel 2003, whatever its extension: \(saveAsXLSX)"
        }
        if ["<html", "<!doctypehtml", "<table", "<meta", "<style"].contains(where: text.contains) {
            return "a web page (HTML), whatever its extension: \(saveAsXLSX)"
        }
        return text.hasPrefix("<?xml") || text.contains("</") ? "XML, not a table: \(exportAgain)" : nil
    }
}
