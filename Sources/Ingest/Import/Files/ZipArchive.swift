// Uses libzip to read a zip archive from an `ImportFile` without loading the whole archive into memory.
import CZip
import Model

final class ZipArchive {
    fileprivate let archive: OpaquePointer
    /// The archive name to use in messages.
    fileprivate let fileName: String
    /// The source that libzip reads from. It must live as long as the archive.
    private let bytes: ZipSource

    static let signature: [UInt8] = [0x50, 0x4B, 0x03, 0x04]

    init(_ file: any ImportFile) throws(Refusal) {
        (bytes, fileName) = (ZipSource(file), file.shortName)
        var zipError = zip_error_t()
        zip_error_init(&zipError)
        defer { zip_error_fini(&zipError) }
        let source = zip_source_function_create(
            { data, buffer, count, command in
                guard let data else { return -1 }
                return Unmanaged<ZipSource>.fromOpaque(data).takeUnretainedValue().handle(command, buffer, count)
            }, Unmanaged.passUnretained(bytes).toOpaque(), &zipError)
        guard let source, let archive = zip_open_from_source(source, ZIP_RDONLY, &zipError) else {
            let reason = String(cString: zip_error_strerror(&zipError))
            if let source { zip_source_free(source) }
            throw Refusal("\(file.shortName) is damaged, or was not downloaded completely: \(reason)")
        }
        self.archive = archive
    }

    deinit { zip_discard(archive) }

    var names: [String] {
        (0..<zip_get_num_entries(archive, 0)).compactMap { index in
            zip_get_name(archive, zip_uint64_t(index), 0).map { String(cString: $0) }
        }
    }

    /// Opens an entry, or returns nil if there is none with that name.
    func entry(_ name: String) throws(Refusal) -> ZipEntry? {
        guard zip_name_locate(archive, name, zip_flags_t(ZIP_FL_NOCASE)) >= 0 else { return nil }
        return try ZipEntry(self, name)
    }
}

/// One file in a zip archive, decompressed sequentially.
final class ZipEntry: ImportFile {
    let name: String
    let size: Int
    private let archive: ZipArchive
    private var file: OpaquePointer?
    private var offset = 0

    fileprivate init(_ archive: ZipArchive, _ name: String) throws(Refusal) {
        (self.archive, self.name) = (archive, name)
        var status = zip_stat_t()
        zip_stat_init(&status)
        zip_stat(archive.archive, name, zip_flags_t(ZIP_FL_NOCASE), &status)
        size = Int(status.size)
        try rewind()
    }

    deinit { if let file { zip_fclose(file) } }

    private func rewind() throws(Refusal) {
        if let file { zip_fclose(file) }
        offset = 0
        file = zip_fopen(archive.archive, name, zip_flags_t(ZIP_FL_NOCASE))
        if file == nil {
            throw Refusal(
                "\(archive.fileName): '\(name)' in the archive cannot be unpacked: \(String(cString: zip_strerror(archive.archive))). If it is password-protected, save it without a password"
            )
        }
    }

    /// Reads at an offset. Unless the read continues where the last one ended, decompression restarts from the
    /// beginning.
    func read(at target: Int, into buffer: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int {
        if target != offset { try rewind() }
        while offset < target {
            let skipped = try readNext(
                UnsafeMutableRawBufferPointer(rebasing: buffer[..<min(buffer.count, target - offset)]))
            if skipped == 0 { return 0 }
        }
        return try readNext(buffer)
    }

    private func readNext(_ buffer: UnsafeMutableRawBufferPointer) throws(Refusal) -> Int {
        let count = zip_fread(file, buffer.baseAddress, zip_uint64_t(buffer.count))
        guard count >= 0 else {
            throw Refusal("\(archive.fileName): '\(name)' in the archive is damaged: download or save the file again")
        }
        offset += Int(count)
        return Int(count)
    }
}

/// Implements libzip's source callback on top of an `ImportFile`.
private final class ZipSource {
    private let file: any ImportFile
    private var offset: zip_int64_t = 0
    private var zipError = zip_error_t()

    init(_ file: any ImportFile) {
        self.file = file
        zip_error_init(&zipError)
    }

    deinit { zip_error_fini(&zipError) }

    func handle(_ command: zip_source_cmd_t, _ buffer: UnsafeMutableRawPointer?, _ count: zip_uint64_t) -> zip_int64_t {
        switch command {
        case ZIP_SOURCE_OPEN:
            offset = 0
            return 0
        case ZIP_SOURCE_READ:
            let read = try? file.read(
                at: Int(offset), into: UnsafeMutableRawBufferPointer(start: buffer, count: Int(count)))
            guard let read else {
                zip_error_set(&zipError, ZIP_ER_READ, 0)
                return -1
            }
            offset += zip_int64_t(read)
            return zip_int64_t(read)
        case ZIP_SOURCE_STAT:
            guard let status = buffer?.assumingMemoryBound(to: zip_stat_t.self) else { return -1 }
            zip_stat_init(status)
            status.pointee.size = zip_uint64_t(file.size)
            status.pointee.valid |= zip_uint64_t(ZIP_STAT_SIZE)
            return zip_int64_t(MemoryLayout<zip_stat_t>.size)
        case ZIP_SOURCE_SEEK:
            let target = zip_source_seek_compute_offset(
                zip_uint64_t(offset), zip_uint64_t(file.size), buffer, count, &zipError)
            if target < 0 { return -1 }
            offset = target
            return 0
        case ZIP_SOURCE_TELL: return offset
        case ZIP_SOURCE_ERROR: return zip_error_to_data(&zipError, buffer, count)
        case ZIP_SOURCE_SUPPORTS:
            let commands = [
                ZIP_SOURCE_OPEN, ZIP_SOURCE_READ, ZIP_SOURCE_CLOSE, ZIP_SOURCE_STAT, ZIP_SOURCE_ERROR, ZIP_SOURCE_FREE,
                ZIP_SOURCE_SEEK,
                ZIP_SOURCE_TELL, ZIP_SOURCE_SUPPORTS,
            ]
            return commands.reduce(0) { $0 | 1 << zip_int64_t($1.rawValue) }
        case ZIP_SOURCE_CLOSE, ZIP_SOURCE_FREE: return 0
        default:
            zip_error_set(&zipError, ZIP_ER_OPNOTSUPP, 0)
            return -1
        }
    }
}
