// A configuration file that one caller is editing. The file stays as it is until `save`, and keeps its comments.
import Config
import Glibc
import Model
import Settings
import TextIO

package final class LockedConfiguration {
    /// The file's absolute path, without symbolic links.
    let path: String
    package let original: [UInt8]
    package let before: Configuration
    package var editor: YAMLEditor
    private let givenPath: String
    private let lock: Lock

    /// Keeps two callers from starting with the same text. It is not on the file's folder, because that may be the data
    /// folder, whose lock every writer of the log needs.
    private final class Lock {
        private var file: Int32

        init(_ path: String) {
            while true {
                file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
                // The caller that held the lock may have replaced the file.
                if file < 0 || flock(file, LOCK_EX) != 0 || isSameFile(path, "/proc/self/fd/\(file)") { return }
                close(file)
            }
        }

        deinit { if file >= 0 { close(file) } }
    }

    package init(_ givenPath: String) throws {
        (self.givenPath, path) = (givenPath, resolvedPath(givenPath) ?? givenPath)
        lock = Lock(path)
        original = try SettingsLoader.contents(of: givenPath)
        before = try Configuration.load(text: original, file: givenPath, origin: .operatorFile, usesTopics: false)
        editor = YAMLEditor(original)
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, [0, status.st_uid].contains(geteuid())
        else {
            if let mounted = MountedFile(givenPath) { throw mounted }
            throw TextFailure(text: "\(path) must be a regular file, and only its owner or root may change it")
        }
    }

    /// Throws if the text has changed, and could not be saved for that reason.
    func checkMount() throws { if isChanged, let mounted = MountedFile(givenPath) { throw mounted } }

    var isChanged: Bool { editor.bytes != original }

    /// Loads the edited text without the brokers' credentials.
    package func load() throws(SettingsProblems) -> Configuration {
        try Configuration.load(text: editor.bytes, file: givenPath, origin: .operatorFile, usesTopics: false)
    }

    /// `prepare` runs once it is known that no text editor has changed the file.
    package func save(after prepare: () throws -> Void = {}) throws {
        guard try SettingsLoader.contents(of: path) == original else {
            throw TextFailure(text: "\(path) was edited meanwhile, so nothing was added: repeat the command")
        }
        try checkMount()
        try prepare()
        if isChanged { try AtomicFile(path).write { $0.buffer.append(contentsOf: editor.bytes) } }
    }
}
