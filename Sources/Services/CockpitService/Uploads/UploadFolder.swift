// The private folder that holds an upload's files until the upload ends.
import Cockpit
import Disk
import Glibc
import LocalLog
import Model
import Settings
import TextIO

struct UploadFolder: Sendable {
    let path: String

    /// An upload stops well before the embedded log would refuse webhooks.
    private static let reserveBytes = 2 * LocalLog.reserveBytes
    /// This leaves room for the prefix that tells equal names apart, within the 255 bytes that file systems allow.
    private static let nameBytes = 150

    init(_ settings: CockpitSettings) { path = "\(settings.folder.value)/uploads" }

    /// Returns a name that can only denote a new, visible file in this folder. It stays as close to the user's name as
    /// possible, because the importer shows it, and reads the date of the export from it.
    static func safeName(_ given: String, among taken: [String]) -> String {
        let base = given.unicodeScalars.split { $0 == "/" || $0 == "\\" }.last ?? "file".unicodeScalars[...]
        let unsafe: [Unicode.GeneralCategory] = [.control, .format, .lineSeparator, .paragraphSeparator]
        var scalars = base.suffix(nameBytes).map { unsafe.contains($0.properties.generalCategory) ? "_" : $0 }
        while scalars.reduce(0, { $0 + $1.utf8.count }) > nameBytes { scalars.removeFirst() }
        if scalars.first == "." { scalars[0] = "_" }
        var name = String(String.UnicodeScalarView(scalars))
        while taken.contains(name) { name = "_" + name }
        return name
    }

    /// Throws unless the disk of `path` keeps its reserve after `bytes` more have been written.
    static func requireSpace(for bytes: Int, at path: String) throws(UploadFailure) {
        let needed = Int64(bytes) + reserveBytes
        guard let free = Folder.freeBytes(at: path), free < needed else { return }
        throw UploadFailure(
            .diskFull, "the server's disk has \(free >> 20) MiB free, and this upload needs \(needed >> 20) MiB")
    }

    /// How many bytes the import may unpack to its temporary files. Only the shop's own disk needs the reserve.
    var unpackLimit: Int {
        let temporary = TemporaryStorage.folder
        let reserve = Folder.isSameDisk(path, temporary) == false ? 0 : Self.reserveBytes
        let room = Folder.freeBytes(at: temporary).map { Int($0 - reserve) } ?? .max
        return max(1, min(room, Limits.uploadUnpackedBytes))
    }

    func create(_ files: [Upload.File]) throws(UploadFailure) {
        guard Folder.create(path, mode: 0o700) else { throw Self.systemFailure() }
        try Self.requireSpace(for: files.reduce(0) { $0 + $1.size }, at: path)
        for file in files { try write([], to: file.name, at: 0) }
    }

    func write(_ bytes: [UInt8], to name: String, at offset: Int) throws(UploadFailure) {
        try Self.requireSpace(for: bytes.count, at: path)
        let descriptor = open("\(path)/\(name)", O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Self.systemFailure() }
        defer { close(descriptor) }
        // A short write means that the disk is full, and sets no error.
        errno = ENOSPC
        guard pwrite(descriptor, bytes, bytes.count, off_t(offset)) == bytes.count else { throw Self.systemFailure() }
    }

    func delete() {
        for name in Files.names(inFolder: path) ?? [] { unlink("\(path)/\(name)") }
        rmdir(path)
    }

    private static func systemFailure() -> UploadFailure {
        UploadFailure(.diskFull, "the server cannot store the file: \(String(cString: strerror(errno)))")
    }
}
