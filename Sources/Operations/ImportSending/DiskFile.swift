// Gives `rfmd import` random access to an input file.
import Disk
import Glibc
import Model
import Tables
import TextIO

/// A file on disk. Input that can be read only once, such as a pipe, is first copied to an anonymous temporary file.
package final class DiskFile: ImportFile {
    package let name: String
    package let size: Int
    private let descriptor: Int32
    /// Whether the contents came from standard input or a pipe, and so cannot be opened again by `name`.
    private let isCopy: Bool

    /// Returns the importable files in a folder, or the path itself if it is not a folder. `unread` lists any workbooks
    /// and compressed files in the folder whose format is not supported.
    package static func paths(at path: String, alsoEndingWith suffixes: [String] = []) throws(TextFailure) -> (
        tables: [String], unread: [String]
    ) {
        var status = stat()
        guard path != "-", stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else { return ([path], []) }
        guard let entries = Files.names(inFolder: path) else {
            throw TextFailure(text: "cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        let prefix = path.hasSuffix("/") ? path : path + "/"
        let files = entries.filter { stat(prefix + $0, &status) != 0 || status.st_mode & S_IFMT != S_IFDIR }
        let selection = FileSelection(files, alsoEndingWith: suffixes)
        if selection.tables.isEmpty {
            throw TextFailure(text: "'\(path)' is a folder that contains no CSV, TSV, XLSX, XLS, zip or gzip files")
        }
        return (selection.tables.map { prefix + $0 }, selection.unread.map { prefix + $0 })
    }

    package init(_ path: String) throws(TextFailure) {
        name = path == "-" ? "standard input" : path
        let opened = path == "-" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        var status = stat()
        guard opened >= 0, fstat(opened, &status) == 0 else {
            throw TextFailure(text: "cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        isCopy = path == "-" || status.st_mode & S_IFMT != S_IFREG
        if status.st_mode & S_IFMT != S_IFREG {
            defer { close(opened) }
            descriptor = try DiskFile.copyToTemporaryFile(opened, name)
            fstat(descriptor, &status)
            size = Int(status.st_size)
            return
        }
        (descriptor, size) = (opened, Int(status.st_size))
    }

    /// A path at which the contents can be opened again, even if they came from a pipe.
    package var reopeningPath: String { isCopy ? "/proc/self/fd/\(descriptor)" : name }

    deinit { close(descriptor) }

    private static func copyToTemporaryFile(_ source: Int32, _ name: String) throws(TextFailure) -> Int32 {
        guard let file = TemporaryStorage.openFile() else {
            let reason = String(cString: strerror(errno))
            throw TextFailure(
                text: "cannot create a temporary file in \(TemporaryStorage.folder) for '\(name)': \(reason)")
        }
        defer { fclose(file) }
        let output = Output(descriptor: fileno(file), name: "a temporary file for '\(name)'")
        while true {
            let count = output.buffer.appendBytes(atMost: 1 << 16) { Glibc.read(source, $0, 1 << 16) }
            if count < 0 && errno == EINTR { continue }
            if count < 0 { throw TextFailure(text: "cannot read '\(name)': \(String(cString: strerror(errno)))") }
            output.flush()
            if let failure = output.failure { throw TextFailure(text: failure) }
            if count == 0 { return dup(fileno(file)) }
        }
    }

    package func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int {
        while true {
            let count = pread(descriptor, buffer.baseAddress, buffer.count, off_t(offset))
            if count >= 0 { return count }
            if errno != EINTR { throw Refusal("cannot read '\(name)': \(String(cString: strerror(errno)))") }
        }
    }
}
