// Reads the configuration again when it changes, for a cockpit that has its own process. It needs the playbooks' costs
// for their results, the rules as the base of edits, and the whole configuration for uploads.
import Config
import Glibc
import Settings

struct ConfigurationWatcher {
    private let path: String
    /// The file and its format files, and their revisions when they were last read.
    private var files: ConfigurationFiles
    private var revisions: [[Int]?] = []

    init(_ running: Configuration) { (path, files) = (running.settings.file, running.settings.files) }

    /// Returns the file's settings on the first call and after each change. Returns nil if the file is invalid, in
    /// which case the daemon rejects it too.
    mutating func change() -> Configuration? {
        let current = files.texts.keys.sorted().map(Self.revision)
        guard exchange(&revisions, with: current) != current,
            let changed = try? Configuration.load(path, usesTopics: false)
        else { return nil }
        files = changed.settings.files
        return changed
    }

    /// Returns a file's inode, size and change time. Unlike the modification time, `cp -p` cannot keep the change time.
    private static func revision(of path: String) -> [Int]? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        return [Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
    }
}
