// The daemon's folder of snapshots for whoever only reads it.
import Glibc
import Worker

extension FileSnapshotStorage {
    /// Nothing is made or changed in `folder`, which may not be there yet. What tells against the daemon is kept in `evidence`.
    package convenience init(
        following folder: String, evidence: String, calls: FileCalls = .system,
        lanes: any ExecutorFactory = ThreadExecutorFactory()
    ) throws(SnapshotFailure) {
        var calls = calls
        calls.makeFolder = { _ in
            errno = EEXIST
            return -1
        }
        calls.checkFolder = { _ in 0 }
        try self.init(folder: folder, evidence: evidence, instance: "follower", calls: calls, lanes: lanes)
    }
}
