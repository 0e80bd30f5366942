// Reads the configuration file again when it changes. Reloading the daemon can change playbooks and rules, and the
// cockpit needs the playbooks' costs for their results, and the rules as the base of edits.
import Config
import Glibc

struct ConfigurationWatcher {
    private let path: String
    /// The file's revision when it was last read.
    private var revision: [Int]?

    init(_ path: String) { self.path = path }

    /// Returns the file's settings on the first call and after each change. Returns nil if the file is invalid, in
    /// which case the daemon rejects it too.
    mutating func change() -> Configuration? {
        guard let current = Self.revision(of: path), exchange(&revision, with: current) != current else { return nil }
        return try? Configuration.load(path, usesTopics: false)
    }

    /// Returns a file's inode, size and change time. Unlike the modification time, `cp -p` cannot keep the change time.
    static func revision(of path: String) -> [Int]? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        return [Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
    }
}
