// Reads the configuration file again when it changes. Reloading the daemon can change playbooks and rules, and the
// cockpit needs the playbooks' costs for their results, and the rules as the base of edits.
import Config
import Glibc

struct ConfigurationWatcher {
    private let path: String
    /// The file's size and modification time when it was last read.
    private var revision: [Int]?

    init(_ path: String) { self.path = path }

    /// Returns the file's settings on the first call and after each change. Returns nil if the file is invalid, in
    /// which case the daemon rejects it too.
    mutating func change() -> (configuration: Configuration, changedAt: Int64)? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        let current = [Int(status.st_size), status.st_mtim.tv_sec, status.st_mtim.tv_nsec]
        guard exchange(&revision, with: current) != current else { return nil }
        let changedAt = Int64(status.st_ctim.tv_sec * 1_000 + status.st_ctim.tv_nsec / 1_000_000)
        return try? (Configuration.load(path, isForKafka: false), changedAt)
    }
}
