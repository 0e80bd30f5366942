// Writes an output file, such as the `--state` file. A regular file is replaced atomically, so it is either written
// completely or left unchanged. Anything else, such as a pipe or a symbolic link, is written in place.
import Glibc
import Model

struct AtomicFile {
    private let path: String
    /// A temporary file in the same folder, which is renamed to `path` when complete. It is nil if `path` is
    /// /dev/stdout, a pipe or anything else that is not a regular file.
    private let temporary: String?

    /// Checks up front that the file is writable, so that a long run does not fail at the very end.
    init(_ path: String) throws(CommandFailure) {
        self.path = path
        var status = stat()
        // Only a regular file is replaced by renaming. For a symbolic link, renaming would replace the link instead of
        // its target.
        let isReplaceable = lstat(path, &status) == 0 ? status.st_mode & S_IFMT == S_IFREG : errno == ENOENT
        temporary = isReplaceable && !path.hasSuffix("/") ? "\(path).\(getpid()).tmp" : nil
        let output = try opened()
        close(output.descriptor)
        if let temporary { unlink(temporary) }
    }

    /// Works like `init(_:)`, but refuses to replace one of the command's input files. `option` names the command-line
    /// option that supplied `path`. It appears in the error message.
    init(_ path: String, option: String, inputs: [String]) throws(CommandFailure) {
        if inputs.contains(where: { $0 != "-" && AtomicFile.isSame(path, $0) }) {
            throw CommandFailure(message: "\(option) '\(path)' is also an input file, and would be overwritten")
        }
        try self.init(path)
    }

    /// Returns whether two paths refer to the same existing regular file.
    static func isSame(_ one: String, _ other: String) -> Bool {
        var first = stat()
        var second = stat()
        guard stat(one, &first) == 0, stat(other, &second) == 0, first.st_mode & S_IFMT == S_IFREG else { return false }
        return first.st_dev == second.st_dev && first.st_ino == second.st_ino
    }

    private func opened() throws(CommandFailure) -> (descriptor: Int32, output: Output) {
        let flags = temporary == nil ? O_WRONLY | O_CREAT | O_CLOEXEC : O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
        let descriptor = open(temporary ?? path, flags, 0o644)
        guard descriptor >= 0 else { throw failure() }
        return (descriptor, Output(descriptor: descriptor, name: "'\(path)'"))
    }

    private func failure() -> CommandFailure {
        CommandFailure(message: "cannot write '\(path)': \(String(cString: strerror(errno)))")
    }

    func write(_ body: (Output) -> Void) throws(CommandFailure) {
        let (descriptor, output) = try opened()
        var status = stat()
        // A regular file that is written in place, such as through a symbolic link, must be truncated first. Pipes and
        // devices cannot be truncated.
        if temporary == nil && fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG {
            _ = ftruncate(descriptor, 0)
        }
        body(output)
        output.flush()
        let problem = close(descriptor) == 0 ? output.failure.map { CommandFailure(message: $0) } : failure()
        if let problem {
            if let temporary { unlink(temporary) }
            throw problem
        }
        if let temporary, rename(temporary, path) != 0 {
            let problem = failure()
            unlink(temporary)
            throw problem
        }
    }
}
