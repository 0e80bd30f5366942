// Recognises files that are not NDJSON, and suggests a command that converts them.
import TextIO

struct WrongFileFormat {
    private let formatName: String
    /// A shell command that reads `FILE` and prints NDJSON. It may also be `importCommand`, whose arguments are added
    /// later.
    private let converter: String

    private init(_ formatName: String, _ converter: String) {
        (self.formatName, self.converter) = (formatName, converter)
    }

    /// Detects the format from the first non-empty line. Returns nil if the file may be NDJSON.
    init?(_ line: UnsafeRawBufferPointer) {
        let name = line.dropFirst(30)
        if line.starts(with: WrongFileFormat.zip),
            WrongFileFormat.workbookNames.contains(where: { name.starts(with: $0.utf8) })
        {
            self.init("a workbook (XLSX)", WrongFileFormat.importCommand)
            return
        }
        if line.starts(with: WrongFileFormat.zip), name.starts(with: "mimetypeapplication/vnd.oasis".utf8) {
            self.init("a LibreOffice document", WrongFileFormat.importCommand)
            return
        }
        for (signature, formatName, converter) in WrongFileFormat.known where line.starts(with: signature) {
            self.init(formatName, converter)
            return
        }
        let last = line.last { $0 != 0x20 && $0 != 0x09 }
        if line.first == UInt8(ascii: "{") {
            guard let last, "{[,:".utf8.contains(last) else { return nil }
            self.init("multi-line JSON", "jq -c . FILE")
        } else if !line.contains(UInt8(ascii: "{")), line.contains(where: { ",;\t|".utf8.contains($0) }) {
            self.init("a table (CSV)", WrongFileFormat.importCommand)
        } else {
            return nil
        }
    }

    /// Returns advice on converting the file at `path` and piping the result to `command`. `config` is the
    /// configuration path to use in that advice.
    func advice(_ path: String, command: String, config: String?) -> String {
        let file = path == "-" ? "FILE" : ShellText.word(path)
        let problem = "'\(path)' is \(formatName), not NDJSON (one event per line). Convert it: "
        guard converter == WrongFileFormat.importCommand else {
            return problem + "\(converter.replacing("FILE", with: file)) | \(command) -"
        }
        let arguments = (config.map { "--config \(ShellText.word($0)) " } ?? "") + file
        return problem + "\(converter) \(arguments) | \(command) -\n"
            + "Or see its customers in the cockpit: rfmd explore \(arguments)"
    }

    private static let importCommand = "rfmd import -o -"

    /// An XLSX workbook is a ZIP archive whose first entry's name starts with one of these prefixes.
    private static let workbookNames = ["[Content_Types].xml", "_rels/", "xl/", "docProps/"]

    private static let zip = Array("PK\u{3}\u{4}".utf8)
    private static let known: [(signature: [UInt8], formatName: String, converter: String)] = [
        ([0x1F, 0x8B], "compressed with gzip", "zcat FILE"),
        ([0x28, 0xB5, 0x2F, 0xFD], "compressed with zstd", "zstdcat FILE"),
        (Array("BZh".utf8), "compressed with bzip2", "bzcat FILE"),
        ([0xFD, 0x37, 0x7A, 0x58, 0x5A, 0], "compressed with xz", "xzcat FILE"),
        (zip, "a ZIP archive", "unzip -p FILE"),
        ([0xFF, 0xFE, 0, 0], "in UTF-32", "iconv -f UTF-32 -t UTF-8 FILE"),
        (Array("[".utf8), "a JSON array", "jq -c '.[]' FILE"),
    ]
}
