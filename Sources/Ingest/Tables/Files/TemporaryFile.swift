// Holds unpacked content in a file without a name, which disappears when it is closed or the process ends.
import Disk
import Glibc

package final class TemporaryFile: ImportFile {
    package let name: String
    package private(set) var size = 0
    private let file: UnsafeMutablePointer<FILE>

    /// `name` is the name of the content in messages.
    init(_ name: String) throws(Refusal) {
        guard let file = TemporaryStorage.openFile() else { throw TemporaryFile.failure(name) }
        (self.name, self.file) = (name, file)
    }

    package convenience init(copying source: any ImportFile) throws(Refusal) {
        try self.init(source.name)
        try source.forEachChunk(append)
    }

    deinit { fclose(file) }

    /// A path at which a library can open the file.
    var path: String { "/proc/self/fd/\(fileno(file))" }

    func append(_ bytes: UnsafeRawBufferPointer) throws(Refusal) {
        guard let start = bytes.baseAddress else { return }
        guard fwrite(start, 1, bytes.count, file) == bytes.count, fflush(file) == 0 else {
            throw TemporaryFile.failure(name)
        }
        size += bytes.count
    }

    package func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int {
        let count = pread(fileno(file), buffer.baseAddress, buffer.count, off_t(offset))
        guard count >= 0 else { throw TemporaryFile.failure(name) }
        return count
    }

    private static func failure(_ name: String) -> Refusal {
        let reason = String(cString: strerror(errno))
        return Refusal("cannot unpack '\(name)' to a temporary file in \(TemporaryStorage.folder): \(reason)")
    }
}
