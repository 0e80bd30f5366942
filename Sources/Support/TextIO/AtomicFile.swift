// Writes an output file, such as the `--state` file. A regular file is replaced atomically, so it is either written
// completely or left unchanged. Anything else, such as a pipe or a symbolic link, is written in place.
import Disk
import Glibc
import Model

package struct AtomicFile {
    private let path: String
    private let target: Target

    private enum Target {
        /// A temporary file in the same folder, which is renamed to `path` when complete.
        case temporary(String)
        /// A pipe, a device or a symbolic link. It stays open until it is written, because the reader of a named pipe
        /// would take a close for the end of the output.
        case inPlace(Int32)
        /// A copy of a descriptor that the shell has opened, such as /dev/stdout. The output continues at that
        /// descriptor's offset. Opening the path again would start at the beginning of a redirected file.
        case inherited(Int32)
    }

    /// Checks up front that the file is writable, so that a long run does not fail at the very end.
    package init(_ path: String) throws(TextFailure) {
        self.path = path
        var status = stat()
        // Only a regular file is replaced by renaming. For a symbolic link, renaming would replace the link instead of
        // its target.
        let isReplaceable = lstat(path, &status) == 0 ? status.st_mode & S_IFMT == S_IFREG : errno == ENOENT
        if let number = AtomicFile.descriptor(named: path) {
            let descriptor = dup(number)
            guard descriptor >= 0 else { throw AtomicFile.failure(path) }
            target = .inherited(descriptor)
        } else if isReplaceable && !path.hasSuffix("/") {
            let temporary = "\(path).\(getpid()).tmp"
            close(try AtomicFile.create(temporary, for: path))
            unlink(temporary)
            target = .temporary(temporary)
        } else {
            let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
            guard descriptor >= 0 else { throw AtomicFile.failure(path) }
            target = .inPlace(descriptor)
        }
    }

    /// Works like `init(_:)`, but refuses to replace one of the command's input files. `option` names the command-line
    /// option that supplied `path`. It appears in the error message.
    package init(_ path: String, option: String, inputs: [String]) throws(TextFailure) {
        if inputs.contains(where: { $0 != "-" && AtomicFile.isSame(path, $0) }) {
            throw TextFailure(text: "\(option) '\(path)' is also an input file, and would be overwritten")
        }
        try self.init(path)
    }

    /// Returns whether two paths refer to the same existing regular file.
    package static func isSame(_ one: String, _ other: String) -> Bool {
        var first = stat()
        var second = stat()
        guard stat(one, &first) == 0, stat(other, &second) == 0, first.st_mode & S_IFMT == S_IFREG else { return false }
        return first.st_dev == second.st_dev && first.st_ino == second.st_ino
    }

    /// Returns the descriptor that a path such as /dev/stdout or /dev/fd/3 stands for, or nil for any other path.
    private static func descriptor(named path: String) -> Int32? {
        if path == "/dev/stdout" { return STDOUT_FILENO }
        if path == "/dev/stderr" { return STDERR_FILENO }
        guard let folder = ["/dev/fd/", "/proc/self/fd/"].first(where: { path.hasPrefix($0) }) else { return nil }
        return Int32(path.dropFirst(folder.count))
    }

    /// Creates the temporary file with the owner and mode of the file that it will replace.
    private static func create(_ temporary: String, for path: String) throws(TextFailure) -> Int32 {
        var old = stat()
        let replaces = stat(path, &old) == 0
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, replaces ? 0o600 : 0o644)
        guard descriptor >= 0 else { throw failure(path) }
        if replaces {
            // Only root can keep another owner. If the group changes too, it gets what everybody had.
            let keepsGroup = [old.st_uid, .max].contains { fchown(descriptor, $0, old.st_gid) == 0 }
            fchmod(descriptor, keepsGroup ? old.st_mode & 0o777 : old.st_mode & 0o707 | (old.st_mode & 0o7) << 3)
        }
        return descriptor
    }

    private static func failure(_ path: String) -> TextFailure {
        TextFailure(text: "cannot write '\(path)': \(String(cString: strerror(errno)))")
    }

    /// Writes the whole file and closes it. Call this method only once.
    package func write(_ body: (Output) -> Void) throws(TextFailure) {
        switch target {
        case .temporary(let temporary): try fill(AtomicFile.create(temporary, for: path), body)
        case .inPlace(let descriptor):
            var status = stat()
            // A regular file that is written through a symbolic link must be truncated first. Pipes and devices cannot
            // be truncated.
            if fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG { _ = ftruncate(descriptor, 0) }
            try fill(descriptor, body)
        case .inherited(let descriptor): try fill(descriptor, body)
        }
    }

    private func fill(_ descriptor: Int32, _ body: (Output) -> Void) throws(TextFailure) {
        let output = Output(descriptor: descriptor, name: "'\(path)'")
        body(output)
        output.flush()
        if case .temporary(let temporary) = target {
            let reason = FileReplacement.commit(descriptor, of: temporary, to: path, isComplete: output.failure == nil)
            if let reason { throw TextFailure(text: output.failure ?? "cannot write '\(path)': \(reason)") }
        } else if close(descriptor) != 0 {
            throw AtomicFile.failure(path)
        }
        if let message = output.failure { throw TextFailure(text: message) }
    }
}
