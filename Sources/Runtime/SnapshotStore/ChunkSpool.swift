// Sets chunks aside that are too large for memory, until the same process needs them again.
import Glibc
import Model
import Worker

package struct ChunkSpool {
    package typealias Retrieval = () throws(SnapshotFailure) -> ByteBuffer

    /// Stores a copy of a chunk, and returns the function that reads it back.
    package let store: (ByteBuffer) throws(SnapshotFailure) -> Retrieval

    package static var memory: ChunkSpool {
        ChunkSpool { chunk in
            let copy = ByteBuffer()
            copy.append(contentsOf: chunk.bytes)
            return { copy }
        }
    }

    /// Uses a private file without a name, which disappears with the process.
    package static func file(in folder: String) throws(SnapshotFailure) -> ChunkSpool {
        var name = Array("\(folder)/.spool-XXXXXX".utf8CString)
        guard let file = Descriptor(opened: mkstemp(&name), .system), unlink(name) == 0 else {
            throw .failed("a temporary file cannot be created", folder)
        }
        return ChunkSpool { chunk throws(SnapshotFailure) in
            let (offset, count, digest) = (lseek(file.rawValue, 0, SEEK_CUR), chunk.count, Digest(of: chunk.bytes))
            try FileCalls.system.writeAll(file.rawValue, chunk.bytes, of: folder)
            return { () throws(SnapshotFailure) in
                let copy = ByteBuffer()
                guard pread(file.rawValue, copy.extend(count), count, offset) == count, Digest(of: copy.bytes) == digest
                else { throw .io(file: folder, reason: "a temporary file cannot be read back") }
                return copy
            }
        }
    }
}
