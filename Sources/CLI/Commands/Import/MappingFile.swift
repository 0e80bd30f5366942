// Reads and writes mapping files, which hold an import's answers, one on each line (docs/orders/import.md).
import Import
import ImportSending
import Model
import Options
import Settings
import Tables
import TextIO

struct MappingFile {
    /// The lines, as values of `--answer`.
    private(set) var answers: [String] = []
    /// The layouts for which somebody has confirmed these answers.
    private(set) var layouts: [String] = []

    /// Joins the mappings that the command line names with those among its files.
    init(_ invocation: Invocation, _ files: [DiskFile]) throws {
        for name in invocation.all("mapping") {
            if let bytes = ImportMappings.file(name) { try add(bytes, name) } else { try add(DiskFile(name)) }
        }
        for file in files where ImportMappings.isMapping(file.name) { try add(file) }
    }

    /// Returns nil unless rfmd ships a mapping of this name.
    init?(shipped name: String) {
        guard let bytes = ImportMappings.file(name) else { return nil }
        try? add(bytes, name)
    }

    private mutating func add(_ file: DiskFile) throws(Refusal) {
        guard file.size <= Limits.uploadAnswerBytes else {
            throw Refusal(FileProblem(.answers, file.shortName), "\(file.shortName) is too large for a mapping")
        }
        try add(TextStream(file, TextEncoding.detect(file)).readAll(), file.shortName)
    }

    private mutating func add(_ bytes: [UInt8], _ name: String) throws(Refusal) {
        if bytes.contains(0) { throw Refusal(FileProblem(.answers, name), "\(name) is not a text file") }
        let text = String(decoding: bytes, as: UTF8.self)
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let parts = line.split(separator: "=", maxSplits: 1).map {
                String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
            }
            let answer = parts.joined(separator: "=")
            if answer.isEmpty || answer.hasPrefix("#") { continue }
            if parts.count == 2, parts[0] == "layout" {
                layouts.append(parts[1])
            } else if parts[0] == "earlier" {
                throw Refusal(
                    FileProblem(.answers, name, row: index + 1),
                    "\(name), line \(index + 1): remove 'earlier', because it applies to one import only")
            } else {
                answers += try ImportAnswers.encoded(ImportAnswers([answer], from: "\(name), line \(index + 1)").values)
            }
        }
    }

    /// Returns the name of a shipped mapping whose columns are all in one of the headers.
    static func suggestion(for headers: [[String]]) -> String? {
        let tables = headers.map { Set($0.map(ColumnName.normalised)) }
        return ImportMappings.names.first { name in
            let lines = (MappingFile(shipped: name)?.answers ?? []).map { $0.split(separator: "=") }
            let columns = lines.map { ColumnName.normalised(String($0[1])) }
            return tables.contains { $0.isSuperset(of: columns) }
        }
    }

    static func text(of imported: ImportedFiles) -> String {
        let layout = imported.layout.map { ["layout=\($0)"] } ?? []
        let lines =
            ["# How rfmd reads this export. Each line is an option of 'rfmd import'."] + layout
            + ImportAnswers.remembered(from: imported)
        return lines.map { $0.split(whereSeparator: \.isNewline).joined(separator: " ") + "\n" }.joined()
    }

    static func save(_ imported: ImportedFiles, to path: String) throws(TextFailure) {
        let bytes = Array(text(of: imported).utf8)
        try AtomicFile(path).write { $0.buffer.append(contentsOf: bytes) }
    }
}
