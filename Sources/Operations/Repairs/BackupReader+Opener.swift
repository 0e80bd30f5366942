// Opens a backup that a restore reads several times.
import Backup
import Glibc
import Model
import SnapshotStore

extension BackupReader {
    /// Returns a function that reads the backup from its start. All passes use one descriptor, so that the nightly
    /// rotation cannot delete the file between them. A pipe is first copied to a file, which has no name and so cannot
    /// outlive a kill.
    package static func opener(_ path: String) throws -> () throws -> BackupReader {
        let name = path == "-" ? "standard input" : "'\(path)'"
        var file = path == "-" ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)
        func failure(_ action: String) -> TextFailure {
            TextFailure(text: "cannot \(action): \(String(cString: strerror(errno)))")
        }
        if file < 0 { throw failure("read \(name)") }
        if isatty(file) == 1 { throw TextFailure(text: "\(name) is a terminal: name a backup, or pipe one in") }
        if lseek(file, 0, SEEK_CUR) < 0 {
            let copy = try withExtendedLifetime(ScratchFolder()) { open("\($0.path)/copy", O_RDWR | O_CREAT, 0o600) }
            var block = [UInt8](repeating: 0, count: 1 << 20)
            while case let count = read(file, &block, block.count), count != 0 {
                if count < 0 || write(copy, block, count) != count {
                    throw TextFailure(
                        text: "cannot copy \(name) to a temporary file: set TMPDIR to a folder with enough space")
                }
            }
            file = copy
        }
        return { [file] in
            lseek(file, 0, SEEK_SET)
            return try BackupReader(name: name) { buffer throws(TextFailure) in
                let count = read(file, buffer.baseAddress, buffer.count)
                if count < 0 { throw failure("read \(name)") }
                return count
            }
        }
    }
}
