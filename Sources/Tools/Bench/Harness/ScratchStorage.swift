// Snapshots of a measurement, gone when it is over.
import SnapshotStore
import Worker

/// A vault in an empty folder, which is removed with the object.
final class ScratchStorage {
    let vault: FileSnapshotStorage
    private let folder: ScratchFolder

    init() throws(BenchFailure) {
        do throws(SnapshotFailure) {
            folder = try ScratchFolder()
            vault = try FileSnapshotStorage(folder: folder.path, instance: "bench")
        } catch { throw BenchFailure(message: error.text) }
    }

    deinit { vault.waitForWriters() }
}
