// Read-only access to the daemon's snapshot folder, for followers (threads that keep a copy of the daemon's state).
import Glibc
import Threads
import Worker

extension FileSnapshotStorage {
    /// Opens `folder` without creating or changing it. The folder need not exist yet. If a replayed batch differs from
    /// the one that the daemon committed, the report is written to `diagnosticsFolder`.
    package convenience init(
        following folder: String, diagnosticsFolder: String, calls: FileCalls = .system,
        executors: any ExecutorFactory = ThreadExecutorFactory()
    ) throws(SnapshotFailure) {
        var calls = calls
        calls.makeFolder = { _ in
            errno = EEXIST
            return -1
        }
        calls.checkFolder = { _ in 0 }
        try self.init(
            folder: folder, diagnosticsFolder: diagnosticsFolder, instance: "follower", calls: calls,
            executors: executors)
    }
}
