// Fuzzes the reader of backups. A file that is accepted must also be usable for queries, and must be refused once it
// has been changed.
import Backup
import Model
import SnapshotStore

extension FuzzTarget {
    /// An input that begins with the magic is a file. Any other is a list of frames, each a kind, a length of two bytes
    /// and the content. These are given valid checksums, so that mutations reach the code behind the checksums.
    static let backup = FuzzTarget(
        "backup", tokens: ["RFMDBACK", "events", "intake", "relay", "alias/", "../"], maxLength: 8_192,
        accepts: { bytes throws(Finding) in
            var file = bytes.starts(with: BackupFormat.magic) ? Array(bytes) : sealed(bytes)
            guard let manifest = try? reader(file).verify() else { return false }
            let settled = try? SettledBackup(reader(file)) { _ in }
            try Finding.require(settled?.shards.count == manifest.partitions, "a verified backup does not load")
            let index = Int(Digest(of: bytes).low % UInt64(file.count))
            try Finding.require((try? reader(Array(file[..<index])).verify()) == nil, "a cut at \(index) is accepted")
            file[index] ^= 1
            try Finding.require((try? reader(file).verify()) == nil, "a change at \(index) is accepted")
            return true
        })

    private static func sealed(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        var (file, rest) = (BackupFormat.magic, bytes[...])
        let frames = FrameWriter { file += $0 }
        while let kind = rest.popFirst(), let low = rest.popFirst(), let high = rest.popFirst() {
            let content = rest.prefix(Int(high) << 8 | Int(low))
            try? frames.write(kind: kind, UnsafeRawBufferPointer(rebasing: content))
            rest = rest.dropFirst(content.count)
        }
        return file
    }

    private static func reader(_ file: [UInt8]) throws(TextFailure) -> BackupReader {
        var rest = file[...]
        return try BackupReader(name: "the input") { buffer in
            let piece = rest.prefix(buffer.count)
            buffer.copyBytes(from: piece)
            rest = rest.dropFirst(piece.count)
            return piece.count
        }
    }
}
