// Replaces a file by renaming a temporary one, so that readers never see a partial file, and so that a power cut
// cannot bring the former file back once the replacement has been reported.
import Glibc

package enum FileReplacement {
    /// Writes `bytes` to a temporary file with the given mode, and commits it. Returns why that failed, or nil.
    package static func write(_ bytes: [UInt8], to path: String, via temporary: String, mode: mode_t) -> String? {
        let descriptor = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        guard descriptor >= 0 else { return String(cString: strerror(errno)) }
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count > 0 { rest.removeFirst(count) } else if count == 0 || errno != EINTR { break }
        }
        return commit(descriptor, of: temporary, to: path, isComplete: rest.isEmpty)
    }

    /// Syncs, closes and renames the temporary file. If it is incomplete or a step fails, deletes it and returns why.
    package static func commit(_ descriptor: Int32, of temporary: String, to path: String, isComplete: Bool) -> String?
    {
        let isSynced = isComplete && fsync(descriptor) == 0
        if close(descriptor) == 0 && isSynced && rename(temporary, to: path) { return nil }
        defer { unlink(temporary) }
        return String(cString: strerror(errno))
    }

    /// Renames a file whose contents are on disk, and then syncs the folder, which is where the new name is stored.
    /// Returns false and sets errno on failure.
    package static func rename(_ source: String, to path: String) -> Bool {
        guard Glibc.rename(source, path) == 0 else { return false }
        let parent = path.utf8.lastIndex(of: UInt8(ascii: "/")).map {
            String(decoding: path.utf8[...$0], as: UTF8.self)
        }
        return syncFolder(parent ?? ".")
    }

    /// Makes the names in a folder survive a power cut. Returns false and sets errno on failure.
    package static func syncFolder(_ path: String) -> Bool {
        let folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        // Nobody can sync a folder that they may write to but not read, and some network file systems sync no folders.
        if folder < 0 { return errno == EACCES }
        defer { close(folder) }
        return fsync(folder) == 0 || errno == EINVAL
    }
}
