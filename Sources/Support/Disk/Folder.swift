// Creates folders so that they survive a power cut, and measures the space that is left for them.
import Glibc

package enum Folder {
    /// Creates a folder with the permissions `mode`, and its missing parents. Returns false and sets `errno` if it fails.
    package static func create(_ path: String, mode: mode_t) -> Bool {
        let ends = path.indices.dropFirst().filter { path[$0] == "/" && !path[$0...].allSatisfy { $0 == "/" } }
        for folder in ends.map({ String(path[..<$0]) }) + [path] where access(folder, F_OK) != 0 {
            guard mkdir(folder, folder == path ? mode : 0o755) == 0 || errno == EEXIST,
                FileReplacement.syncFolder("\(folder)/..")
            else { return false }
            FileOwner.handOver(folder, in: "\(folder)/..")
        }
        return true
    }

    /// The space that an ordinary user may still fill on the disk of `path`, in bytes.
    package static func freeBytes(at path: String) -> Int64? {
        var status = statvfs()
        return statvfs(path, &status) == 0 ? Int64(status.f_bavail * status.f_frsize) : nil
    }
}
