// Creates folders so that they survive a power cut, and finds their disk and the space that is left on it.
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

    /// Returns the reason if permissions or a read-only mount keep this process from creating or filling a folder.
    package static func writeDenial(at path: String) -> String? {
        if access(path.isEmpty ? "/" : path, W_OK) == 0 { return nil }
        if errno == EROFS || errno == EACCES { return String(cString: strerror(errno)) }
        guard errno == ENOENT, let slash = path.lastIndex(of: "/") else { return nil }
        return writeDenial(at: String(path[..<slash]))
    }

    /// Returns nil if the disk of either folder is unknown.
    package static func isSameDisk(_ one: String, _ other: String) -> Bool? {
        guard let first = disk(of: one), let second = disk(of: other) else { return nil }
        return first == second
    }

    /// A folder that does not exist would be created on the disk of its parent.
    private static func disk(of path: String) -> dev_t? {
        var status = stat()
        if stat(path.isEmpty ? "/" : path, &status) == 0 { return status.st_dev }
        guard errno == ENOENT, let slash = path.lastIndex(of: "/") else { return nil }
        return disk(of: String(path[..<slash]))
    }
}
