// Temporary snapshot storage for a benchmark.
import Model
import SnapshotStore
import Worker

/// Snapshot storage in an empty folder, which is removed on deinit.
final class ScratchStorage {
    let storage: FileSnapshotStorage
    private let folder: ScratchFolder

    init() throws(TextFailure) {
        folder = try ScratchFolder()
        do throws(SnapshotFailure) {
            storage = try FileSnapshotStorage(folder: folder.path, instance: "bench")
        } catch { throw TextFailure(text: error.text) }
    }

    deinit { storage.waitForWriters() }
}
