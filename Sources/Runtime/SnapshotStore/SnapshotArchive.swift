// One snapshot under a name of somebody's own choice, which no journal knows of.
import Glibc
import Model
import Worker

package enum SnapshotArchive {
    /// Writes the chunks that `next` gives until it gives none. The file is there whole then, or as it was before.
    package static func write(
        _ identity: SnapshotIdentity, to path: String, _ next: () -> ByteBuffer?
    ) throws(SnapshotFailure) {
        // Beside the file, so that it can be renamed.
        let folder = "\(path).\(getpid()).tmp"
        let vault = try FileSnapshotStorage(folder: folder, instance: "archive")
        defer {
            vault.waitForWriters()
            rmdir(folder)
        }
        let sink = try vault.beginFile(identity)
        while sink.failure == nil, let chunk = next() {
            while sink.pending > Limits.snapshotBufferBytes && sink.failure == nil { usleep(1_000) }
            sink.write(chunk)
        }
        sink.finish()
        sink.waitUntilDone()
        if sink.failure == nil {
            sink.publish()
            sink.waitUntilDone()
        }
        if let failure = sink.failure { throw failure }
        let written = "\(folder)/\(SnapshotName(identity).text)"
        if rename(written, path) != 0 {
            let failure = SnapshotFailure.failed("cannot be written", path)
            unlink(written)
            throw failure
        }
    }

    /// Gives its identity, and then each chunk in order once that is verified.
    package static func read(
        _ path: String, begin: (SnapshotIdentity) throws(SnapshotFailure) -> Void,
        _ body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(SnapshotFailure) {
        guard let file = try SnapshotFile(path, .system) else {
            throw .io(file: path, reason: "there is no such file")
        }
        try begin(file.identity)
        try SnapshotLoad(file, ThreadExecutorFactory()).run(body)
    }
}
