// Connects a `ByteSink` or a `ByteSource` to a path. The path `-` stands for standard output or input.
import Disk
import Glibc
import Model
import Worker

package enum StreamFile {
    /// Opens a file or a pipe, which is closed when the source is released.
    package static func source(_ path: String) throws(TextFailure) -> ByteSource {
        guard let file = Descriptor(opened: path == "-" ? dup(0) : open(path, O_RDONLY | O_CLOEXEC), .system) else {
            throw failure("cannot be opened", path)
        }
        return { (buffer) throws(TextFailure) in
            while true {
                let count = read(file.rawValue, buffer.baseAddress, buffer.count)
                if count >= 0 { return count }
                if errno != EINTR { throw failure("cannot be read", path) }
            }
        }
    }

    package static func regularFile(_ path: String, startsWith prefix: [UInt8]) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return false }
        return (try? FrameReader(name: path, source(path)).bytes(prefix.count)) == prefix
    }

    /// Passes a whole file to `sink`.
    package static func copy(_ path: String, to sink: ByteSink) throws(TextFailure) {
        let source = try source(path)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 20, alignment: 1)
        defer { buffer.deallocate() }
        while case let count = try source(buffer), count > 0 { try sink(.init(rebasing: buffer[..<count])) }
    }

    /// Whether the path is a pipe or a device, so that what is written cannot be taken back.
    package static func isStream(_ path: String) -> Bool {
        var status = stat()
        return path == "-" || (stat(path, &status) == 0 && status.st_mode & S_IFMT != S_IFREG)
    }

    /// Writes a file that only its owner can read. It is named `PATH.NUMBER.tmp` until it is complete and on disk, so a
    /// failure leaves `path` unchanged. A pipe or a device is written in place.
    package static func write<Result>(
        _ path: String, _ body: (@escaping ByteSink) throws(TextFailure) -> Result
    ) throws(TextFailure) -> Result {
        let isStream = isStream(path)
        // Renaming must replace the target of a symbolic link, and not the link.
        let resolved = realpath(path, nil)
        defer { free(resolved) }
        let target = resolved.map { String(cString: $0) } ?? path
        let written = isStream ? path : "\(target).\(UInt32.random(in: 0 ... .max)).tmp"
        let flags = O_WRONLY | O_CLOEXEC | (isStream ? 0 : O_CREAT | O_EXCL)
        guard let file = Descriptor(opened: path == "-" ? dup(1) : open(written, flags, 0o600), .system) else {
            throw failure("cannot be written", path)
        }
        let temporary = isStream ? nil : TemporaryPath(written)
        defer { withExtendedLifetime(temporary) { if !isStream { unlink(written) } } }
        let result = try body { (bytes) throws(TextFailure) in
            do throws(SnapshotFailure) { try FileCalls.system.writeAll(file.rawValue, bytes, of: path) } catch {
                throw TextFailure(text: error.text)
            }
        }
        if isStream { return result }
        guard fsync(file.rawValue) == 0, FileReplacement.rename(written, to: target) else {
            throw failure("cannot be written", path)
        }
        return result
    }

    private static func failure(_ description: String, _ path: String) -> TextFailure {
        TextFailure(text: SnapshotFailure.failed(description, path).text)
    }
}
