// Reads and writes a standalone snapshot file at a path that the user chooses. Such a file is independent of the
// journal topic, so recovery does not use it.
import Disk
import Glibc
import Model
import Threads
import Worker

package enum SnapshotArchive {
    /// Writes the chunks that `next` returns, until it returns nil. The file is replaced atomically, so a failure
    /// leaves it unchanged.
    package static func write(
        _ identity: SnapshotIdentity, to path: String, _ next: () -> ByteBuffer?
    ) throws(SnapshotFailure) {
        // The temporary folder is next to the target, so that the rename stays within one file system.
        let folder = "\(path).\(getpid()).tmp"
        let storage = try FileSnapshotStorage(folder: folder, instance: "archive")
        defer {
            storage.waitForWriters()
            rmdir(folder)
        }
        let sink = try storage.beginFile(identity)
        while sink.failure == nil, let chunk = next() { sink.waitAndWrite(chunk) }
        try sink.publishAndWait()
        let written = "\(folder)/\(SnapshotName(identity).text)"
        if !FileReplacement.rename(written, to: path) {
            let failure = SnapshotFailure.failed("cannot be written", path)
            unlink(written)
            throw failure
        }
    }

    /// Calls `begin` with the snapshot's identity, and then `body` with each verified chunk in order.
    package static func read(
        _ path: String, begin: (SnapshotIdentity) throws(SnapshotFailure) -> Void,
        _ body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(SnapshotFailure) {
        guard let file = try SnapshotFile(path, .system) else {
            throw .io(file: path, reason: "there is no such file")
        }
        try begin(file.identity)
        try SnapshotLoader(file, ThreadExecutorFactory()).run(body)
    }
}
