// Writes the files of secrets, and remembers what they held before.
import Disk
import Glibc
import Model
import Settings
import TextIO

struct SecretFiles {
    /// The contents are nil if there was no file.
    private var former: [(path: String, contents: [UInt8]?)] = []

    mutating func write(_ secret: String, to path: String) throws(TextFailure) {
        former.append((path, Files.bytes(of: path, stoppingAfter: Limits.secretBytes)))
        try Self.write(Array("\(secret)\n".utf8), to: path)
    }

    func revert() throws(TextFailure) {
        for (path, contents) in former.reversed() {
            if let contents { try Self.write(contents, to: path) } else { unlink(path) }
        }
    }

    private static func write(_ bytes: [UInt8], to path: String) throws(TextFailure) {
        let temporary = "\(path).\(UInt64.random(in: 0...UInt64.max)).tmp"
        if let reason = FileReplacement.write(bytes, to: path, via: temporary, mode: 0o600) {
            throw TextFailure(text: "cannot write '\(path)': \(reason)")
        }
    }
}
