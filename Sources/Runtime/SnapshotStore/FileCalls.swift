// The system calls that snapshot durability depends on, and readable messages for their errors.
import Glibc
import Worker

/// The fields of fstat(2) that the snapshot store needs.
package struct FileStatus: Sendable {
    package var size: Int
    /// The modification time in seconds since 1970, by the file system's clock.
    package var modified: Int
    package var isFile: Bool

    package init(size: Int, modified: Int, isFile: Bool) {
        self.size = size
        self.modified = modified
        self.isFile = isFile
    }
}

/// The file system calls that this module makes. Tests replace them to inject failures, and the simulator replaces them
/// with a simulated disk. Each behaves like the system call that it is named after, and sets errno in the same way.
package struct FileCalls: Sendable {
    package var open: @Sendable (String, Int32, mode_t) -> Int32 = { Glibc.open($0, $1, $2) }
    package var close: @Sendable (Int32) -> Void = { _ = Glibc.close($0) }
    /// Returns nil and sets errno on failure.
    package var status: @Sendable (Int32) -> FileStatus? = { FileCalls.systemStatus($0) }
    package var pread: @Sendable (Int32, UnsafeMutableRawPointer, Int, Int) -> Int = { Glibc.pread($0, $1, $2, $3) }
    package var write: @Sendable (Int32, UnsafeRawPointer, Int) -> Int = { Glibc.write($0, $1, $2) }
    package var sync: @Sendable (Int32) -> Int32 = { fsync($0) }
    /// Takes an exclusive flock(2) lock, which lasts until the file is closed. Fails at once if the file is already
    /// locked.
    package var lock: @Sendable (Int32) -> Int32 = { flock($0, LOCK_EX | LOCK_NB) }
    /// Calls posix_fadvise(2) for the whole file. This is only a hint and may have no effect.
    package var advise: @Sendable (Int32, Int32) -> Void = { posix_fadvise($0, 0, 0, $1) }
    package var rename: @Sendable (String, String) -> Int32 = { Glibc.rename($0, $1) }
    package var unlink: @Sendable (String) -> Int32 = { Glibc.unlink($0) }
    /// Creates a folder that only its owner can access.
    package var makeFolder: @Sendable (String) -> Int32 = { mkdir($0, 0o700) }
    /// Returns 0 if the path is a readable and writable folder, or a link to one. Sets errno to `ENOTDIR` if the path
    /// is not a folder.
    package var checkFolder: @Sendable (String) -> Int32 = { FileCalls.systemCheckFolder($0) }
    /// Returns the names of all entries in a folder. Returns nil and sets errno on failure.
    package var names: @Sendable (String) -> [String]? = { FileCalls.systemNames($0) }

    package static let system = FileCalls()

    package init() {}

    private static func systemStatus(_ descriptor: Int32) -> FileStatus? {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { return nil }
        return FileStatus(
            size: Int(status.st_size), modified: status.st_mtim.tv_sec, isFile: status.st_mode & S_IFMT == S_IFREG)
    }

    private static func systemCheckFolder(_ path: String) -> Int32 {
        var status = stat()
        if stat(path, &status) != 0 { return -1 }
        if status.st_mode & S_IFMT == S_IFDIR { return access(path, R_OK | W_OK | X_OK) }
        errno = ENOTDIR
        return -1
    }

    private static func systemNames(_ path: String) -> [String]? {
        guard let folder = opendir(path) else { return nil }
        defer { closedir(folder) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(folder) else { break }
            names.append(
                withUnsafeBytes(of: entry.pointee.d_name) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) })
        }
        return errno == 0 ? names : nil
    }

    /// Writes all bytes, retrying after short writes and interrupted calls.
    func writeAll(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer, of file: String) throws(SnapshotFailure) {
        var rest = bytes[...]
        while let start = UnsafeRawBufferPointer(rebasing: rest).baseAddress, !rest.isEmpty {
            let written = write(descriptor, start, rest.count)
            if written > 0 {
                rest = rest.dropFirst(written)
            } else if written == 0 {
                throw .io(file: file, reason: "cannot be written: the disk accepted no bytes")
            } else if errno != EINTR {
                throw .failed("cannot be written", file)
            }
        }
    }

    /// Syncs a file's data or a folder's entries to disk. A failure is never retried, because the kernel may have
    /// dropped the dirty pages, and a second fsync would then report success.
    func syncToDisk(_ descriptor: Int32, of file: String) throws(SnapshotFailure) {
        if sync(descriptor) != 0 { throw .failed("cannot be synced to disk", file) }
    }
}

extension SnapshotFailure {
    /// Creates an I/O failure from the errno of the preceding system call.
    static func failed(_ description: String, _ file: String) -> SnapshotFailure {
        let code = errno
        return .io(file: file, reason: "\(description): \(String(cString: strerror(code)))")
    }
}

/// Owns a file descriptor, and closes it when the last reference goes away.
final class Descriptor: @unchecked Sendable {
    // The descriptor never changes. Keep a reference to this object for as long as the descriptor is in use.
    let rawValue: Int32
    private let close: @Sendable (Int32) -> Void
    private let readStatus: @Sendable (Int32) -> FileStatus?

    /// Opens a file with open(2), without following a symbolic link or blocking on a FIFO. Returns nil and sets errno
    /// on failure.
    convenience init?(_ path: String, _ flags: Int32, mode: mode_t = 0, _ calls: FileCalls) {
        self.init(opened: calls.open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, mode), calls)
    }

    /// Opens a folder, which may be a symbolic link to one. Returns nil and sets errno on failure.
    convenience init?(folder path: String, _ calls: FileCalls) {
        self.init(opened: calls.open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0), calls)
    }

    init?(opened: Int32, _ calls: FileCalls) {
        if opened < 0 { return nil }
        rawValue = opened
        close = calls.close
        readStatus = calls.status
    }

    deinit { close(rawValue) }

    /// The file's status, or nil with errno set.
    var status: FileStatus? { readStatus(rawValue) }
}
