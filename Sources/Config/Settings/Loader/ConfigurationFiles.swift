// The texts from which a configuration was loaded: its own file, and the format files that it names. A service hands them
// to its child processes, so that a half-finished edit on the disk stops neither a backup nor an upload.
import Model
import Synchronization

package struct ConfigurationFiles: Sendable, Equatable {
    /// The keys are the paths as the loader spells them.
    package internal(set) var texts: [String: [UInt8]] = [:]

    /// The loader takes these in place of the files on the disk.
    static let inherited = Mutex(ConfigurationFiles())

    package init() {}

    /// This is never stored, and both ends run the same executable, so it has no format version.
    package var encoded: [UInt8] {
        let buffer = ByteBuffer()
        buffer.append(UInt32(texts.count))
        for field in texts.flatMap({ [Array($0.utf8), $1] }) {
            buffer.append(UInt32(field.count))
            buffer.append(contentsOf: field)
        }
        return buffer.array
    }

    /// Makes this process use what its parent has encoded. Throws if that is cut short.
    package static func inherit(_ encoded: [UInt8]) throws {
        try encoded.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            func field() throws -> [UInt8] { try Array(reader.readBytes(Int(reader.read(UInt32.self)))) }
            for _ in 0..<(try reader.read(UInt32.self)) {
                let path = String(decoding: try field(), as: UTF8.self)
                let text = try field()
                inherited.withLock { $0.texts[path] = text }
            }
        }
    }
}
