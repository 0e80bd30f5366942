// Writes one snapshot to disk on a background executor.
import Glibc
import Model
import Threads
import Worker

/// The writer is shared by the `FileSnapshotSink`, which requests work, and the executor, which performs it. The
/// executor stops once the snapshot has been published or dropped, or has failed. By then the temporary file is gone.
/// `lock` guards all mutable state except `output`, which only the executor uses.
final class SnapshotWriter: @unchecked Sendable {
    /// The stages that a file goes through, in order. It is durable once it is complete and synced under its temporary
    /// name, and published once it has its final name.
    enum Stage: Int, Comparable {
        case writing, durable, published

        static func < (left: Stage, right: Stage) -> Bool { left.rawValue < right.rawValue }
    }

    private enum Step {
        case begin
        case write([ByteBuffer])
        case complete
        case publish
        /// Cleans up and stops the executor.
        case end
    }

    private let folder: SnapshotFolder
    private let executor: any BackgroundExecutor
    private let lock = ConditionLock()
    private var queue: [ByteBuffer] = []
    /// The size of the chunks that have been queued but not yet written.
    private var pendingBytes = 0
    private var finalFileBytes = 0
    private var requestedStage = Stage.writing
    private var reachedStage = Stage.writing
    private var hasBegun = false
    private var isDropped = false
    private var firstFailure: SnapshotFailure?
    /// Whether a task is running or scheduled on the executor.
    private var isBusy = false
    private var hasEnded = false
    private let output: SnapshotOutput

    /// Creates the temporary file and starts writing at once.
    init(_ identity: SnapshotIdentity, in folder: SnapshotFolder) throws(SnapshotFailure) {
        self.folder = folder
        output = try SnapshotOutput(identity, in: folder)
        folder.writerStarted()
        executor = folder.executors.makeExecutor("snapshot-writer", .background)
        lock.withLock { scheduleWork() }
    }

    /// Schedules a task unless one is pending or the writer has ended. The caller must hold `lock`.
    private func scheduleWork() {
        if isBusy || hasEnded { return }
        isBusy = true
        executor.run { [self] in work() }
    }

    // MARK: Called by the sink

    var pending: Int { lock.withLock { pendingBytes } }

    /// The size of the file, or 0 until it is complete.
    var fileBytes: Int { lock.withLock { finalFileBytes } }

    var failure: SnapshotFailure? { lock.withLock { firstFailure } }

    func hasReached(_ stage: Stage) -> Bool { lock.withLock { reachedStage >= stage } }

    func write(_ chunk: ByteBuffer) {
        lock.withLock {
            precondition(requestedStage == .writing, "cannot write a chunk after finish")
            if isDropped || firstFailure != nil { return }
            queue.append(chunk)
            pendingBytes += chunk.count
            scheduleWork()
        }
    }

    func finish() { request(.durable) }

    func publish() {
        precondition(failure != nil || hasReached(.durable), "a snapshot must be durable before it is published")
        request(.published)
    }

    private func request(_ stage: Stage) {
        lock.withLock {
            requestedStage = max(requestedStage, stage)
            scheduleWork()
        }
    }

    func drop() {
        lock.withLock {
            // Publishing is requested only after the snapshot's state has been committed to Kafka, so the file is valid
            // and is kept.
            if requestedStage == .published { return }
            isDropped = true
            discardQueue()
            scheduleWork()
        }
    }

    /// Waits until all requested work is done or the snapshot has failed.
    func waitUntilDone() {
        lock.withLock {
            // A dropped or published snapshot is done only when the executor has closed the file.
            while !hasEnded
                && (isBusy || isDropped || requestedStage == .published || !queue.isEmpty
                    || reachedStage < requestedStage)
            {
                lock.wait()
            }
        }
    }

    // MARK: Background work

    private func work() {
        do throws(SnapshotFailure) {
            while let step = nextStep() {
                switch step {
                case .begin: try output.begin()
                case .write(let chunks): try write(chunks)
                case .complete:
                    try output.complete()
                    lock.withLock { finalFileBytes = output.fileBytes }
                    reach(.durable)
                case .publish:
                    try output.publish()
                    reach(.published)
                case .end: return end()
                }
            }
        } catch {
            fail(error)
            end()
        }
    }

    /// Returns the next step, or nil if there is nothing to do for now.
    private func nextStep() -> Step? {
        lock.withLock {
            if isDropped || reachedStage == .published { return .end }
            if !hasBegun {
                hasBegun = true
                return .begin
            }
            if !queue.isEmpty {
                defer { queue = [] }
                return .write(queue)
            }
            if requestedStage > reachedStage { return reachedStage == .writing ? .complete : .publish }
            isBusy = false
            lock.broadcast()
            return nil
        }
    }

    private func end() {
        output.discard()
        lock.withLock {
            hasEnded = true
            isBusy = false
            lock.broadcast()
        }
        folder.writerFinished()
        executor.end()
    }

    private func write(_ chunks: [ByteBuffer]) throws(SnapshotFailure) {
        for chunk in chunks {
            if lock.withLock({ isDropped }) { return }
            try output.write(chunk)
            lock.withLock { pendingBytes = max(0, pendingBytes - chunk.count) }
        }
    }

    private func reach(_ stage: Stage) { lock.withLock { reachedStage = stage } }

    private func fail(_ failure: SnapshotFailure) {
        lock.withLock {
            firstFailure = failure
            discardQueue()
        }
    }

    private func discardQueue() {
        queue = []
        pendingBytes = 0
    }
}

/// The file that is being written. Only one thread at a time may use it.
private final class SnapshotOutput: @unchecked Sendable {
    private let folder: SnapshotFolder
    private let identity: SnapshotIdentity
    private let header: ByteBuffer
    private let compressor: Compressor
    private let name: TemporaryName
    /// Stays open, and therefore locked, until the file is renamed or removed.
    private var file: Descriptor?
    private var isPublished = false

    fileprivate private(set) var fileBytes = 0
    /// The uncompressed size of the chunks written so far.
    private var contentBytes: UInt64 = 0
    /// The number of chunks written so far.
    private var chunks: UInt64 = 0
    private var digest = Digest.zero

    private var path: String { folder.file(name.text) }

    init(_ identity: SnapshotIdentity, in folder: SnapshotFolder) throws(SnapshotFailure) {
        self.folder = folder
        self.identity = identity
        guard let header = SnapshotFormat.header(identity) else {
            throw .io(
                file: folder.path,
                reason:
                    "the snapshot's identity (journal record and topics) is longer than \(Limits.snapshotIdentityBytes) bytes"
            )
        }
        guard let compressor = Compressor() else {
            throw .io(file: folder.path, reason: "not enough memory to write a snapshot")
        }
        self.header = header
        self.compressor = compressor
        let created = try folder.createTemporary(group: identity.group)
        name = created.name
        file = created.file
    }

    private var openFile: Descriptor {
        guard let file else { preconditionFailure("the file is closed") }
        return file
    }

    func begin() throws(SnapshotFailure) {
        try folder.removeAbandoned(besides: name, openFile)
        try append(header.bytes)
        digest = Digest(of: UnsafeRawBufferPointer(rebasing: header.bytes.dropLast(SnapshotFormat.digestBytes)))
    }

    private func append(_ bytes: UnsafeRawBufferPointer) throws(SnapshotFailure) {
        try folder.calls.writeAll(openFile.rawValue, bytes, of: path)
        fileBytes += bytes.count
    }

    func write(_ chunk: ByteBuffer) throws(SnapshotFailure) {
        guard chunk.count <= Limits.snapshotChunkBytes else {
            throw .io(file: path, reason: "a chunk of \(chunk.count) bytes is longer than \(Limits.snapshotChunkBytes)")
        }
        guard let (bytes, digest) = compressor.chunk(chunk.bytes, index: chunks) else {
            throw .io(file: path, reason: "a chunk cannot be compressed")
        }
        try append(bytes)
        chunks += 1
        contentBytes += UInt64(chunk.count)
        self.digest = SnapshotFormat.chain(self.digest, digest)
    }

    /// Writes the footer, syncs the file and reads it back to verify it. The check matters because older snapshots may
    /// be deleted once this one is published.
    func complete() throws(SnapshotFailure) {
        let total = UInt64(fileBytes + SnapshotFormat.footerBytes)
        let footer = SnapshotFooter(chunks: chunks, fileBytes: total, contentBytes: contentBytes, digest: digest)
            .encoded
        try append(footer.bytes)
        try folder.calls.syncToDisk(openFile.rawValue, of: path)
        // Ask the kernel to drop the cached pages, so that the verification reads from the disk.
        folder.calls.advise(openFile.rawValue, POSIX_FADV_DONTNEED)
        guard let written = try SnapshotFile(path, folder.calls), written.identity == identity else {
            throw .io(file: path, reason: "was removed or replaced after it was written")
        }
        try written.verify()
    }

    func publish() throws(SnapshotFailure) {
        if folder.calls.rename(path, folder.file(SnapshotName(identity).text)) != 0 {
            throw .failed("cannot be renamed", path)
        }
        isPublished = true
        try folder.sync()
    }

    /// Closes the file, and removes it unless it was published. This must be the last call.
    func discard() {
        if !isPublished { _ = folder.calls.unlink(path) }
        file = nil
    }
}
