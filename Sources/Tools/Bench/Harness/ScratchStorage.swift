// Temporary snapshot storage for a benchmark.
import SnapshotStore
import Worker

/// Snapshot storage in an empty folder, which is removed on deinit.
final class ScratchStorage {
    let storage: FileSnapshotStorage
    private let folder: ScratchFolder

    init() throws(BenchFailure) {
        do throws(SnapshotFailure) {
            folder = try ScratchFolder()
            storage = try FileSnapshotStorage(folder: folder.path, instance: "bench")
        } catch { throw BenchFailure(message: error.text) }
    }

    deinit { storage.waitForWriters() }
}
