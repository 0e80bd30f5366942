// Loads a snapshot. A background executor reads, verifies and decompresses chunks ahead of the caller.
import Model
import Worker

/// Shared by the calling thread and the executor, which decompresses one chunk at a time up to the read-ahead limit.
/// `lock` guards all mutable state, except where a comment says that the executor owns it.
final class SnapshotLoad: @unchecked Sendable {
    /// Decompression pauses while this many bytes are queued. The engine consumes that much in a few ms.
    static let bytesAhead = 4 << 20

    private let path: String
    private let lanes: any ExecutorFactory
    private let lane: any BackgroundExecutor

    // The executor owns these until it has stopped, and the calling thread owns them afterwards.
    private var walk: ChunkWalk?
    private let stored = ByteBuffer(capacity: 1 << 16)
    private let decompressor: Decompressor

    private let lock = ConditionLock()
    private var ready: [ByteBuffer] = []
    private var readyBytes = 0
    /// Buffers that can be reused.
    private var spare: [ByteBuffer] = []
    /// Whether a task is running or scheduled on the executor.
    private var isBusy = false
    /// Set when all chunks are decompressed, or when one has failed.
    private var isAtEnd = false
    private var failure: SnapshotFailure?
    private var isGivenUp = false

    init(_ file: SnapshotFile, _ lanes: any ExecutorFactory) throws(SnapshotFailure) {
        guard let decompressor = Decompressor() else {
            throw .io(file: file.path, reason: "not enough memory to decompress it")
        }
        self.decompressor = decompressor
        path = file.path
        walk = file.walk()
        self.lanes = lanes
        lane = lanes.lane("snapshot-reader", .normal)
    }

    /// Calls `body` with each verified chunk in order. When this returns, the executor has stopped and the load has
    /// released the file. Call it only once.
    func run(_ body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void) throws(SnapshotFailure) {
        defer { end() }
        lock.withLock { callLane() }
        while let chunk = try next() {
            try body(chunk.bytes)
            giveBack(chunk)
        }
    }

    /// Returns the next chunk, or nil after the last one. A failure found during read-ahead is thrown only after all
    /// earlier chunks have been returned.
    private func next() throws(SnapshotFailure) -> ByteBuffer? {
        let isThere = lanes.wait { lock.withLock { !ready.isEmpty || isAtEnd } }
        guard isThere else { throw .io(file: path, reason: "loading was cancelled") }
        let (chunk, found) = lock.withLock { () -> (ByteBuffer?, SnapshotFailure?) in
            guard !ready.isEmpty else { return (nil, failure) }
            let chunk = ready.removeFirst()
            readyBytes -= chunk.count
            callLane()
            return (chunk, nil)
        }
        if let found { throw found }
        return chunk
    }

    private func giveBack(_ chunk: ByteBuffer) { lock.withLock { spare.append(chunk) } }

    private func end() {
        lock.withLock { isGivenUp = true }
        // The result can be ignored. It is false only if a simulated process was killed, which also ends its executor.
        _ = lanes.wait { lock.withLock { !isBusy } }
        walk = nil
        lane.end()
    }

    // MARK: Background work

    /// Schedules the next chunk if one is needed. The caller must hold `lock`.
    private func callLane() {
        if isBusy || isAtEnd || isGivenUp || readyBytes >= SnapshotLoad.bytesAhead { return }
        isBusy = true
        lane.run { [self] in work() }
    }

    /// Reads and decompresses one chunk.
    private func work() {
        let (isOver, buffer) = lock.withLock { (isGivenUp, spare.popLast()) }
        var made: ByteBuffer?
        var failure: SnapshotFailure?
        if !isOver {
            do throws(SnapshotFailure) { made = try unpackNext(into: buffer ?? ByteBuffer(capacity: 1 << 16)) } catch {
                failure = error
            }
        }
        lock.withLock {
            if let made {
                ready.append(made)
                readyBytes += made.count
            } else {
                isAtEnd = true
                self.failure = failure
            }
            isBusy = false
            callLane()
        }
    }

    /// Returns nil after the last chunk.
    private func unpackNext(into content: ByteBuffer) throws(SnapshotFailure) -> ByteBuffer? {
        guard let found = try walk?.next(into: stored) else { return nil }
        try walk?.unpack(stored, found, with: decompressor, into: content)
        return content
    }
}
