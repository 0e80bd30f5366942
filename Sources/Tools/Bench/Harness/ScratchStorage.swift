// Temporary snapshot storage for a benchmark.
import SnapshotStore
import Worker

/// Snapshot storage in an empty folder, which is removed on deinit.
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
