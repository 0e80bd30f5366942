// Replaces a file by renaming a temporary one, so that readers never see a partial file.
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
        if close(descriptor) == 0 && isSynced && rename(temporary, path) == 0 { return nil }
        defer { unlink(temporary) }
        return String(cString: strerror(errno))
    }
}
