// Reads and writes the files of users and tokens, which have tab-separated fields and are readable only by their owner.
import Disk
import Glibc
import Model

enum CredentialFile {
    /// Returns the fields of each line. A missing file has no lines.
    static func read(_ path: String) throws(TextFailure) -> [[String]] {
        guard let file = fopen(path, "re") else {
            if errno == ENOENT { return [] }
            throw TextFailure(text: "\(path): \(String(cString: strerror(errno)))")
        }
        defer { fclose(file) }
        var line: UnsafeMutablePointer<CChar>?
        var capacity = 0
        defer { free(line) }
        var rows: [[String]] = []
        while getline(&line, &capacity, file) > 0, let line {
            rows.append(String(cString: line).split(separator: "\t").map { $0.filter { !$0.isNewline } })
        }
        return rows
    }

    static func write(_ rows: [[String]], to path: String) throws(TextFailure) {
        let bytes = Array(rows.map { $0.joined(separator: "\t") + "\n" }.sorted().joined().utf8)
        if let reason = FileReplacement.write(bytes, to: path, via: "\(path).new", mode: 0o600) {
            throw TextFailure(text: "\(path) cannot be written: \(reason)")
        }
    }
}
