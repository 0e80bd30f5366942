// A temporary folder for a demo or a benchmark.
import Glibc
import Worker

package final class ScratchFolder {
    package let path: String

    /// Creates an empty folder in `$TMPDIR`, or in `/tmp` if the variable is not set. The folder is removed when this
    /// object is released.
    package init() throws(SnapshotFailure) {
        let base = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
        var template = Array("\(base)/rfmd-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw .io(file: base, reason: "cannot create a temporary folder: \(String(cString: strerror(errno)))")
        }
        path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    deinit { ScratchFolder.remove(path) }

    /// Removes a folder recursively, without following symbolic links.
    private static func remove(_ path: String) {
        if let directory = opendir(path) {
            while let entry = readdir(directory) {
                let name = withUnsafePointer(to: &entry.pointee.d_name) {
                    $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
                }
                if name == "." || name == ".." { continue }
                if Int32(entry.pointee.d_type) == DT_DIR {
                    remove("\(path)/\(name)")
                } else {
                    unlink("\(path)/\(name)")
                }
            }
            closedir(directory)
        }
        rmdir(path)
    }
}
