// Reads the configuration again when it changes on the disk. A cockpit that has its own process needs the playbooks' costs
// for their results, the rules as the base of edits, and the whole configuration for uploads. The health only needs to
// know whether the next start would fail.
import Config
import Glibc
import Settings

package struct ConfigurationWatcher: Sendable {
    private let path: String
    private let usesTopics: Bool
    /// The file and its format files, and their revisions when they were last read.
    private var files: ConfigurationFiles
    private var revisions: [[Int]?] = []
    /// Whether the file could not be loaded after its latest change.
    private(set) var isInvalid = false

    /// With `usesTopics`, the file is loaded as a start would load it, with its secrets and Kafka's properties.
    package init(_ running: Configuration, usesTopics: Bool = false) {
        (path, files, self.usesTopics) = (running.settings.file, running.settings.files, usesTopics)
    }

    /// Makes the next call of `change` load the file in any case.
    mutating func forgetRevisions() { revisions = [] }

    /// Returns the file's settings on the first call and after each change. Returns nil if the file is invalid, in
    /// which case the daemon rejects it too.
    package mutating func change() -> Configuration? {
        let current = files.texts.keys.sorted().map(Self.revision)
        // The correction may be in a file that only the invalid text names.
        guard exchange(&revisions, with: current) != current || isInvalid else { return nil }
        let changed = try? Configuration.load(path, usesTopics: usesTopics)
        (files, isInvalid) = (changed?.settings.files ?? files, changed == nil)
        return changed
    }

    /// Returns a file's inode, size and change time. Unlike the modification time, `cp -p` cannot keep the change time.
    private static func revision(of path: String) -> [Int]? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        return [Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
    }
}
