// Creates folders so that they survive a power cut.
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
}
