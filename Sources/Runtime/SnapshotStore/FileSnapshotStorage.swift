// The production `SnapshotStorage`, which keeps snapshots as files in one folder. A snapshot holds the state of one
// shard, the customers of one partition, as of a given batch. Recovery loads the snapshot and replays the later batches
// from the journal topic.
import Glibc
import Model
import Threads
import Worker

/// The storage has no mutable state, so any thread may use it. Several processes of a group may share one folder.
package final class FileSnapshotStorage: SnapshotStorage {
    private let folder: SnapshotFolder
    /// The folder for the reports that are saved when a replayed batch differs from the committed one. It defaults to
    /// the snapshot folder.
    private let diagnosticsFolder: String

    /// Creates the folder if it is missing. `instance` and `writer` both identify this process within its consumer
    /// group. `instance` stays the same across restarts, and `writer` changes with each one.
    package init(
        folder: String, diagnosticsFolder: String? = nil, instance: String,
        writer: String = FileSnapshotStorage.processToken,
        calls: FileCalls = .system,
        executors: any ExecutorFactory = ThreadExecutorFactory()
    ) throws(SnapshotFailure) {
        precondition(
            Limits.snapshotChunkBytes >= 2 * Limits.snapshotBufferBytes,
            "a chunk must be able to hold all buffered data")
        self.folder = try SnapshotFolder(folder, instance: instance, writer: writer, calls: calls, executors: executors)
        self.diagnosticsFolder = diagnosticsFolder ?? folder
    }

    /// A random id for this process.
    package static let processToken = String(UInt64.random(in: 0 ... .max), radix: 16)

    package func begin(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> any SnapshotSink {
        try beginFile(identity)
    }

    package func beginFile(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> FileSnapshotSink {
        FileSnapshotSink(try SnapshotWriter(identity, in: folder))
    }

    /// Waits until every snapshot that is being written either has its final name or has had its temporary file
    /// removed. The call therefore blocks for as long as any sink is neither published nor dropped. Benchmarks and
    /// tests call this before they remove the folder.
    package func waitForWriters() { folder.waitForWriters() }

    package func list(group: String, shard: Int32) -> (usable: [SnapshotIdentity], damaged: [SnapshotFailure]) {
        var usable: [SnapshotIdentity] = []
        var damaged: [SnapshotFailure] = []
        do throws(SnapshotFailure) {
            for (_, verification) in try listAndVerify(group, shard) {
                switch verification {
                case .success(let identity): usable.append(identity)
                case .failure(let failure): damaged.append(failure)
                }
            }
        } catch { damaged.append(error) }
        return (usable, damaged)
    }

    /// Returns every snapshot of a shard, newest batch first, with the result of verifying its header and footer.
    private func listAndVerify(_ group: String, _ shard: Int32) throws(SnapshotFailure)
        -> [(name: SnapshotName, verification: Result<SnapshotIdentity, SnapshotFailure>)]
    {
        let groupPrefix = SnapshotName.prefix(ofGroup: group)
        let names = try folder.names().compactMap { SnapshotName($0) }.filter {
            $0.group == groupPrefix && $0.shard == shard
        }
        let newestFirst = names.sorted { $0.batch == $1.batch ? $0.text < $1.text : $0.batch > $1.batch }
        var found: [(name: SnapshotName, verification: Result<SnapshotIdentity, SnapshotFailure>)] = []
        for name in newestFirst {
            do throws(SnapshotFailure) {
                // The shard's owner may have pruned the file since it was listed.
                guard let file = try open(name) else { continue }
                found.append((name, .success(file.identity)))
            } catch { found.append((name, .failure(error))) }
        }
        return found
    }

    /// Returns nil if the file does not exist.
    private func open(_ name: SnapshotName) throws(SnapshotFailure) -> SnapshotFile? {
        let path = folder.file(name.text)
        guard let file = try SnapshotFile(path, folder.calls) else { return nil }
        guard SnapshotName(file.identity) == name else {
            throw .damaged(file: path, reason: "the file name does not match the snapshot in it")
        }
        return file
    }

    /// Returns nil if the snapshot does not exist.
    func open(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> SnapshotFile? {
        guard let file = try open(SnapshotName(identity)) else { return nil }
        guard file.identity == identity else {
            throw .damaged(file: file.path, reason: "its journal record differs from the requested one")
        }
        return file
    }

    package func load(
        _ identity: SnapshotIdentity, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(SnapshotFailure) {
        guard let file = try open(identity) else {
            throw .io(file: folder.file(SnapshotName(identity).text), reason: "there is no such snapshot")
        }
        try SnapshotLoader(file, folder.executors).run(body)
    }

    package func prune(
        group: String, shard: Int32, keep: Int, isCurrent: (SnapshotIdentity) -> Bool
    ) -> UInt64? {
        precondition(keep > 0, "at least one snapshot must be kept")
        let found: [(name: SnapshotName, verification: Result<SnapshotIdentity, SnapshotFailure>)]
        // If the folder cannot be listed, nothing is removed and the journal is not trimmed. The folder must also be
        // synced first. Otherwise a power failure could undo the rename of a new snapshot after the older snapshots and
        // journal records had been deleted.
        do throws(SnapshotFailure) {
            found = try listAndVerify(group, shard)
            try folder.sync()
        } catch { return nil }
        let current = found.filter { entry in
            guard case .success(let identity) = entry.verification else { return false }
            return isCurrent(identity)
        }
        let kept = current.prefix(keep)
        guard kept.count == keep, let oldest = kept.last?.name.batch else { return nil }
        var oldestRemaining = oldest
        let genesisTime = (try? kept.last?.verification.get().genesisTime) ?? .min
        // A state that a rebuild has replaced may have any batch number, and may hold people who are erased by now.
        for (name, verification) in found
        where name.batch < oldest || (try? verification.get().genesisTime) ?? .max < genesisTime {
            let isRemovable: Bool
            switch verification {
            case .success: isRemovable = true
            // Newer snapshots are kept, so an old corrupt one can be deleted.
            case .failure(.damaged): isRemovable = true
            // This may be a valid snapshot from a newer rfmd, or one that is temporarily unreadable.
            case .failure(.tooNew), .failure(.io): isRemovable = false
            }
            guard isRemovable, folder.calls.unlink(folder.file(name.text)) != 0, errno != ENOENT else { continue }
            if current.contains(where: { $0.name == name }) { oldestRemaining = min(oldestRemaining, name.batch) }
        }
        return oldestRemaining
    }

    package func saveDiagnostics(
        group: String, shard: Int32, batch: UInt64, bytes: [UInt8]
    ) throws(SnapshotFailure) -> String {
        let path = "\(diagnosticsFolder)/evidence-\(SnapshotName.prefix(ofGroup: group))-\(shard)-\(batch)"
        guard let file = Descriptor(path, O_WRONLY | O_CREAT | O_TRUNC, mode: 0o600, folder.calls) else {
            throw .failed("cannot be created", path)
        }
        let buffer = ByteBuffer(capacity: bytes.count)
        buffer.append(contentsOf: bytes)
        try folder.calls.writeAll(file.rawValue, buffer.bytes, of: path)
        try folder.calls.syncToDisk(file.rawValue, of: path)
        return path
    }
}

/// A snapshot that is being written. Only its owner may use it, from one thread at a time.
package final class FileSnapshotSink: SnapshotSink {
    private let writer: SnapshotWriter

    init(_ writer: SnapshotWriter) { self.writer = writer }

    deinit { writer.drop() }

    package var pending: Int { writer.pending }
    package var failure: SnapshotFailure? { writer.failure }
    package func write(_ chunk: ByteBuffer) { writer.write(chunk) }
    package func finish() { writer.finish() }
    package var isDurable: Bool { writer.hasReached(.durable) }
    package var bytes: Int { writer.fileBytes }
    package func publish() { writer.publish() }
    package var isPublished: Bool { writer.hasReached(.published) }
    package func drop() { writer.drop() }

    /// Waits until all requested work is done or the snapshot has failed (see `failure`). A worker never calls this,
    /// because it polls instead of blocking.
    package func waitUntilDone() { writer.waitUntilDone() }

    /// Queues a chunk, once the writer has room for it.
    func waitAndWrite(_ chunk: ByteBuffer) {
        while pending > Limits.snapshotBufferBytes && failure == nil { usleep(1_000) }
        write(chunk)
    }

    /// Completes the file, and returns once it has its final name.
    func publishAndWait() throws(SnapshotFailure) {
        finish()
        waitUntilDone()
        if failure == nil {
            publish()
            waitUntilDone()
        }
        if let failure { throw failure }
    }
}
