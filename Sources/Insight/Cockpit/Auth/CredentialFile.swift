// Reads and writes the files of users and tokens, which have tab-separated fields and are readable only by their owner.
import Disk
import Glibc
import Model

enum CredentialFile {
    struct Line {
        var fields: [String]
        var isConfirmed: Bool
    }

    /// The last field of a line that gives no access yet. Releases up to 0.4.0 refuse such a file, and so cannot
    /// mistake the line for a valid one.
    static let unconfirmed = "unconfirmed"

    /// A missing file has no lines.
    static func read(_ path: String) throws(TextFailure) -> [Line] {
        guard let file = fopen(path, "re") else {
            if errno == ENOENT { return [] }
            throw TextFailure(text: "\(path): \(String(cString: strerror(errno)))")
        }
        defer { fclose(file) }
        var line: UnsafeMutablePointer<CChar>?
        var capacity = 0
        defer { free(line) }
        var lines: [Line] = []
        while getline(&line, &capacity, file) > 0, let line {
            var fields = String(cString: line).split(separator: "\t").map { $0.filter { !$0.isNewline } }
            let isConfirmed = fields.last != unconfirmed
            if !isConfirmed { fields.removeLast() }
            lines.append(Line(fields: fields, isConfirmed: isConfirmed))
        }
        return lines
    }

    /// Returns the sorted lines. The commands that list tokens and users get them in this form too.
    static func text(of lines: [Line]) -> String {
        let rows = lines.map { $0.isConfirmed ? $0.fields : $0.fields + [unconfirmed] }
        return rows.map { $0.joined(separator: "\t") + "\n" }.sorted().joined()
    }

    static func write(_ lines: [Line], to path: String) throws(TextFailure) {
        let bytes = Array(text(of: lines).utf8)
        if let reason = FileReplacement.write(bytes, to: path, via: "\(path).new", mode: 0o600) {
            throw TextFailure(text: "\(path) cannot be written: \(reason)")
        }
    }
}
