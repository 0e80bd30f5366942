// The snapshot folder that all processes of a consumer group share. This class creates, lists and syncs the folder, and
// removes abandoned temporary files.
import Glibc
import Model
import Threads
import Worker

/// This object is shared by a `FileSnapshotStorage` and its writers. Only the counters are mutable, and `lock` guards
/// them.
final class SnapshotFolder: @unchecked Sendable {
    let path: String
    let instance: String
    let calls: FileCalls
    let executors: any ExecutorFactory
    /// Identifies this process in the names of its temporary files.
    private let writer: String

    private let lock = ConditionLock()
    private var activeWriters = 0
    private var lastTemporaryNumber: UInt64 = 0

    init(_ path: String, instance: String, writer: String, calls: FileCalls, executors: any ExecutorFactory)
        throws(SnapshotFailure)
    {
        self.path = path
        self.instance = instance
        self.writer = writer
        self.calls = calls
        self.executors = executors
        try SnapshotFolder.create(path, calls)
        try SnapshotFolder.check(path, calls)
    }

    func file(_ name: String) -> String { path.hasSuffix("/") ? path + name : "\(path)/\(name)" }

    /// Creates the folder and any missing parents. Only the owner gets access, because snapshots contain customers'
    /// purchases.
    private static func create(_ path: String, _ calls: FileCalls) throws(SnapshotFailure) {
        if calls.makeFolder(path) == 0 { return try syncParent(of: path, calls) }
        switch errno {
        case EEXIST:
            break
        case ENOENT:
            guard let parent = parent(of: path) else { throw .failed("the folder cannot be created", path) }
            try create(parent, calls)
            // Another process of the group may have created it in the meantime.
            if calls.makeFolder(path) != 0 && errno != EEXIST { throw .failed("the folder cannot be created", path) }
            try syncParent(of: path, calls)
        default: throw .failed("the folder cannot be created", path)
        }
    }

    private static func check(_ path: String, _ calls: FileCalls) throws(SnapshotFailure) {
        if calls.checkFolder(path) == 0 { return }
        if errno == ENOTDIR { throw .io(file: path, reason: "this is not a folder") }
        throw .failed("the folder cannot be used", path)
    }

    /// Returns the parent folder, or nil if there is none.
    private static func parent(of path: String) -> String? {
        var rest = path[...]
        while rest.last == "/" { rest.removeLast() }
        if rest.isEmpty { return nil }
        guard let slash = rest.lastIndex(of: "/") else { return rest == "." ? nil : "." }
        return slash == rest.startIndex ? "/" : String(rest[..<slash])
    }

    private static func syncParent(of path: String, _ calls: FileCalls) throws(SnapshotFailure) {
        if let parent = parent(of: path) { try sync(parent, calls) }
    }

    private static func sync(_ path: String, _ calls: FileCalls) throws(SnapshotFailure) {
        guard let folder = Descriptor(folder: path, calls) else {
            throw .failed("the folder cannot be opened", path)
        }
        try calls.syncToDisk(folder.rawValue, of: path)
    }

    /// Syncs the folder's entries to disk.
    func sync() throws(SnapshotFailure) { try SnapshotFolder.sync(path, calls) }

    /// Returns the names of all entries in the folder.
    func names() throws(SnapshotFailure) -> [String] {
        guard let names = calls.names(path) else { throw .failed("the folder cannot be listed", path) }
        return names
    }

    // MARK: Temporary files

    /// Creates a temporary file that stays locked while it is open. A process that can lock such a file therefore knows
    /// that its writer is gone.
    func createTemporary(group: String) throws(SnapshotFailure) -> (name: TemporaryName, file: Descriptor) {
        let owner = TemporaryName.owner(group: group, instance: instance)
        while true {
            let name = TemporaryName(owner: owner, process: writer, number: nextNumber())
            guard let file = Descriptor(self.file(name.text), O_WRONLY | O_CREAT | O_EXCL, mode: 0o600, calls) else {
                if errno == EEXIST { continue }
                throw .failed("cannot be created", self.file(name.text))
            }
            // Some shared file systems do not support locks, which is not an error. Without locks, each instance
            // removes only its own files after a crash.
            if calls.lock(file.rawValue) != 0 && errno == EWOULDBLOCK { continue }
            return (name, file)
        }
    }

    private func nextNumber() -> UInt64 {
        lock.withLock {
            lastTemporaryNumber += 1
            return lastTemporaryNumber
        }
    }

    /// Removes the temporary files that crashed processes left behind.
    ///
    /// Another process's unlocked file is removed if it belongs to this group and instance, because only one process
    /// runs an instance at a time. It is also removed if it is much older than the newly created `file`. Only file
    /// system timestamps are compared. If a live writer's file is removed by mistake, its rename fails and only that
    /// snapshot is lost.
    func removeAbandoned(besides name: TemporaryName, _ file: Descriptor) throws(SnapshotFailure) {
        guard let now = file.status?.modified else { return }
        for text in try names() {
            guard let other = TemporaryName(text), other.process != name.process,
                let opened = Descriptor(self.file(text), O_RDONLY, calls), let status = opened.status, status.isFile
            else { continue }
            let isOld = now - status.modified > Limits.snapshotAbandonedSeconds
            guard other.owner == name.owner || isOld else { continue }
            if calls.lock(opened.rawValue) != 0 && (errno == EWOULDBLOCK || other.owner != name.owner) {
                continue
            }
            _ = calls.unlink(self.file(text))
        }
    }

    // MARK: Writers

    func writerStarted() { lock.withLock { activeWriters += 1 } }

    func writerFinished() {
        lock.withLock {
            activeWriters -= 1
            lock.broadcast()
        }
    }

    /// Waits until all writers have finished.
    func waitForWriters() {
        lock.withLock { while activeWriters > 0 { lock.wait() } }
    }
}
