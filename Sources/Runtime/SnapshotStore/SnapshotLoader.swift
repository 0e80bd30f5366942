// Loads a snapshot. A background executor reads, verifies and decompresses chunks ahead of the caller.
import Model
import Threads
import Worker

/// The loader is shared by the calling thread and the executor, which decompresses one chunk at a time up to the
/// read-ahead limit. `lock` guards all mutable state, except where a comment says that the executor owns it.
final class SnapshotLoader: @unchecked Sendable {
    /// Decompression pauses while this many bytes are queued. The engine consumes that much in a few ms.
    static let readAheadBytes = 4 << 20

    private let path: String
    private let executors: any ExecutorFactory
    private let executor: any BackgroundExecutor

    // The executor owns these until it has stopped, and the calling thread owns them afterwards.
    private var chunks: ChunkIterator?
    private let compressed = ByteBuffer(capacity: 1 << 16)
    private let decompressor: Decompressor

    private let lock = ConditionLock()
    private var ready: [ByteBuffer] = []
    private var readyBytes = 0
    /// Buffers that can be reused.
    private var spare: [ByteBuffer] = []
    /// Whether a task is running or scheduled on the executor.
    private var isBusy = false
    /// Set when all chunks have been decompressed, or when a chunk has failed to load.
    private var isAtEnd = false
    private var failure: SnapshotFailure?
    private var isCancelled = false

    init(_ file: SnapshotFile, _ executors: any ExecutorFactory) throws(SnapshotFailure) {
        guard let decompressor = Decompressor() else {
            throw .io(file: file.path, reason: "not enough memory to decompress it")
        }
        self.decompressor = decompressor
        path = file.path
        chunks = file.chunks()
        self.executors = executors
        executor = executors.makeExecutor("snapshot-reader", .normal)
    }

    /// Calls `body` with each verified chunk in order. When this returns, the executor has stopped and the loader has
    /// released the file. Call it only once.
    func run(_ body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void) throws(SnapshotFailure) {
        defer { end() }
        lock.withLock { scheduleWork() }
        while let chunk = try next() {
            try body(chunk.bytes)
            recycle(chunk)
        }
    }

    /// Returns the next chunk, or nil after the last one. A failure found during read-ahead is thrown only after all
    /// earlier chunks have been returned.
    private func next() throws(SnapshotFailure) -> ByteBuffer? {
        let isReady = executors.wait { lock.withLock { !ready.isEmpty || isAtEnd } }
        guard isReady else { throw .io(file: path, reason: "loading was cancelled") }
        let (chunk, pendingFailure) = lock.withLock { () -> (ByteBuffer?, SnapshotFailure?) in
            guard !ready.isEmpty else { return (nil, failure) }
            let chunk = ready.removeFirst()
            readyBytes -= chunk.count
            scheduleWork()
            return (chunk, nil)
        }
        if let pendingFailure { throw pendingFailure }
        return chunk
    }

    private func recycle(_ chunk: ByteBuffer) { lock.withLock { spare.append(chunk) } }

    private func end() {
        lock.withLock { isCancelled = true }
        // The result can be ignored. It is false only if a simulated process was killed, which also ends its executor.
        _ = executors.wait { lock.withLock { !isBusy } }
        chunks = nil
        executor.end()
    }

    // MARK: Background work

    /// Schedules the next chunk if one is needed. The caller must hold `lock`.
    private func scheduleWork() {
        if isBusy || isAtEnd || isCancelled || readyBytes >= SnapshotLoader.readAheadBytes { return }
        isBusy = true
        executor.run { [self] in work() }
    }

    /// Reads and decompresses one chunk.
    private func work() {
        let (shouldStop, buffer) = lock.withLock { (isCancelled, spare.popLast()) }
        var decompressed: ByteBuffer?
        var failure: SnapshotFailure?
        if !shouldStop {
            do throws(SnapshotFailure) {
                decompressed = try decompressNext(into: buffer ?? ByteBuffer(capacity: 1 << 16))
            } catch {
                failure = error
            }
        }
        lock.withLock {
            if let decompressed {
                ready.append(decompressed)
                readyBytes += decompressed.count
            } else {
                isAtEnd = true
                self.failure = failure
            }
            isBusy = false
            scheduleWork()
        }
    }

    /// Returns nil after the last chunk.
    private func decompressNext(into content: ByteBuffer) throws(SnapshotFailure) -> ByteBuffer? {
        guard let info = try chunks?.next(into: compressed) else { return nil }
        try chunks?.decompress(compressed, info, with: decompressor, into: content)
        return content
    }
}
