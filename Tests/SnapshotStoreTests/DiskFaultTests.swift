// Tests snapshot writing on a disk that is full, slow, faulty or gone. Only the snapshot being written may be lost.
import Glibc
import Model
import TestSupport
import Testing
import Threads
import Worker

@testable import SnapshotStore

@Suite struct DiskFaultTests {
    let folder: TestFolder

    init() throws { folder = try TestFolder() }

    private func storage(_ calls: FileCalls) throws -> FileSnapshotStorage {
        try FileSnapshotStorage(folder: folder.path, instance: "one", calls: calls)
    }

    /// Returns storage whose writes block until `gate` is opened.
    private func storage(writingThrough gate: Gate) throws -> FileSnapshotStorage {
        var calls = FileCalls.system
        calls.write = { descriptor, bytes, count in
            gate.waitUntilOpen()
            return Glibc.write(descriptor, bytes, count)
        }
        return try storage(calls)
    }

    /// Writes, finishes and publishes a snapshot with the given number of chunks. Returns the sink's failure, if any.
    private func failure(_ storage: FileSnapshotStorage, chunks: Int = 3) throws -> SnapshotFailure? {
        let sink = try storage.beginFile(identity(batch: 1))
        for number in 0..<chunks { sink.write(chunk([UInt8](repeating: UInt8(number), count: 1_000))) }
        sink.finish()
        sink.waitUntilDone()
        if sink.isDurable {
            sink.publish()
            sink.waitUntilDone()
        }
        #expect(sink.failure == nil || sink.pending == 0)
        #expect(sink.isPublished == (sink.failure == nil))
        sink.drop()
        storage.waitForWriters()
        #expect(folder.openDescriptors == 0)
        return sink.failure
    }

    /// Until the folder is synced, a power failure can undo a snapshot's rename. Such a snapshot must not count as
    /// retained.
    @Test func nothingIsPrunedUnlessTheFolderIsSynced() throws {
        let healthyStorage = try storage(.system)
        for batch: UInt64 in [1, 2] { try healthyStorage.publish(identity(batch: batch), []) }
        var calls = FileCalls.system
        calls.sync = { _ in
            errno = EIO
            return -1
        }
        #expect(try storage(calls).prune(group: "rfmd", shard: 3, keep: 1) { _ in true } == nil)
        #expect(folder.snapshots.count == 2)
    }

    private static func isIO(_ failure: SnapshotFailure?, _ reason: String) -> Bool {
        guard case .io(_, let text) = failure else { return false }
        return text == reason
    }

    /// Fails each of the five writes in turn: the header, three chunks and the footer. The write either returns an
    /// error or writes zero bytes.
    @Test(arguments: 0..<5, [ENOSPC, EIO, EFBIG, EDQUOT, 0])
    func everyFailedWriteIsReported(at writeIndex: Int, with code: Int32) throws {
        let counter = Counter()
        var calls = FileCalls.system
        calls.write = { descriptor, bytes, count in
            if counter.next() != writeIndex { return Glibc.write(descriptor, bytes, count) }
            errno = code
            return code == 0 ? 0 : -1
        }
        let reason = code == 0 ? "the disk accepted no bytes" : String(cString: strerror(code))
        #expect(DiskFaultTests.isIO(try failure(try storage(calls)), "cannot be written: \(reason)"))
        #expect(folder.names == [])
    }

    @Test func shortAndInterruptedWritesAreContinued() throws {
        let counter = Counter()
        var calls = FileCalls.system
        calls.write = { descriptor, bytes, count in
            if counter.next() % 3 == 0 {
                errno = EINTR
                return -1
            }
            return Glibc.write(descriptor, bytes, min(count, 7))
        }
        let storage = try storage(calls)
        #expect(try failure(storage) == nil)
        #expect(try storage.chunks(of: identity(batch: 1)).map(\.count) == [1_000, 1_000, 1_000])
    }

    /// A write that reports success but stores different bytes is detected before anything relies on the file.
    @Test(arguments: 0..<5)
    func everyCorruptedWriteIsDetected(at writeIndex: Int) throws {
        let counter = Counter()
        var calls = FileCalls.system
        calls.write = { descriptor, bytes, count in
            if counter.next() != writeIndex { return Glibc.write(descriptor, bytes, count) }
            var copy = [UInt8](UnsafeRawBufferPointer(start: bytes, count: count))
            copy[count / 2] ^= 1
            return Glibc.write(descriptor, copy, count)
        }
        guard case .damaged = try failure(try storage(calls)) else {
            Issue.record("write \(writeIndex) was corrupted, but the corruption was not detected")
            return
        }
        #expect(folder.names == [])
    }

    @Test func fileSyncFails() throws {
        var calls = FileCalls.system
        calls.sync = { _ in
            errno = EIO
            return -1
        }
        #expect(DiskFaultTests.isIO(try failure(try storage(calls)), "cannot be synced to disk: Input/output error"))
        #expect(folder.names == [])
    }

    @Test func folderSyncFails() throws {
        let counter = Counter()
        var calls = FileCalls.system
        calls.sync = { descriptor in
            if counter.next() == 0 { return fsync(descriptor) }
            errno = EIO
            return -1
        }
        let storage = try storage(calls)
        #expect(DiskFaultTests.isIO(try failure(storage), "cannot be synced to disk: Input/output error"))
        // The batch is committed and the file is complete, so the snapshot is usable if it survives a crash.
        #expect(storage.batches() == [1] && folder.names.count == 1)
    }

    @Test func renameFails() throws {
        var calls = FileCalls.system
        calls.rename = { _, _ in
            errno = EROFS
            return -1
        }
        #expect(DiskFaultTests.isIO(try failure(try storage(calls)), "cannot be renamed: Read-only file system"))
        #expect(folder.names == [])
    }

    /// Simulates another process that deletes the temporary file because it looks abandoned.
    @Test func deletedTemporaryFileFailsTheSnapshot() throws {
        let path = folder.path
        var calls = FileCalls.system
        calls.rename = { from, to in
            for name in TestFolder.names(path) { unlink("\(path)/\(name)") }
            return Glibc.rename(from, to)
        }
        #expect(DiskFaultTests.isIO(try failure(try storage(calls)), "cannot be renamed: No such file or directory"))
        #expect(folder.names == [])
    }

    @Test func slowDiskOnlyIncreasesPendingBytes() throws {
        let gate = Gate()
        let storage = try storage(writingThrough: gate)
        let sink = try storage.beginFile(identity(batch: 1))
        for number in 1...50 { sink.write(chunk([UInt8](repeating: 1, count: 10 * number))) }
        #expect(sink.pending == 10 * 50 * 51 / 2, "nothing can be written yet")
        sink.finish()
        #expect(!sink.isDurable)
        gate.open()
        sink.waitUntilDone()
        #expect(sink.pending == 0 && sink.isDurable)
        sink.publish()
        sink.waitUntilDone()
        #expect(try storage.chunks(of: identity(batch: 1)).count == 50)
    }

    @Test func droppingDuringABlockedWriteCleansUp() throws {
        let gate = Gate()
        let storage = try storage(writingThrough: gate)
        do {
            let sink = try storage.beginFile(identity(batch: 1))
            sink.write(chunk([1]))
            sink.drop()
            #expect(sink.pending == 0)
        }
        gate.open()
        storage.waitForWriters()
        #expect(folder.names == [] && folder.openDescriptors == 0)
    }

    /// Exceeding the file size limit raises SIGXFSZ, which would kill the process. With the signal blocked, the write
    /// just fails with an ordinary error.
    @Test func writerThreadBlocksSignals() throws {
        let problems = FailureCollector()
        var calls = FileCalls.system
        calls.write = { descriptor, bytes, count in
            var blocked = sigset_t()
            pthread_sigmask(SIG_BLOCK, nil, &blocked)
            for signal in [SIGXFSZ, SIGTERM, SIGHUP] where sigismember(&blocked, signal) != 1 {
                problems.add("signal \(signal) is not blocked on the writer's thread")
            }
            for fault in [SIGSEGV, SIGILL, SIGTRAP] where sigismember(&blocked, fault) != 0 {
                problems.add("signal \(fault) is blocked, so a crash of the writer would not be reported")
            }
            return Glibc.write(descriptor, bytes, count)
        }
        #expect(try failure(try storage(calls)) == nil)
        #expect(problems.all == [])
    }

    @Test func oversizedChunkIsRejected() throws {
        let storage = try storage(.system)
        let sink = try storage.beginFile(identity(batch: 1))
        let long = ByteBuffer(capacity: Limits.snapshotChunkBytes + 1)
        _ = long.appendBytes(atMost: Limits.snapshotChunkBytes + 1) { destination in
            destination.initializeMemory(as: UInt8.self, repeating: 0, count: Limits.snapshotChunkBytes + 1)
            return Limits.snapshotChunkBytes + 1
        }
        sink.write(long)
        sink.waitUntilDone()
        #expect(DiskFaultTests.isIO(sink.failure, "a chunk of 134217729 bytes is longer than 134217728"))
        storage.waitForWriters()
        #expect(folder.names == [])
    }

    @Test func oversizedIdentityIsRejected() throws {
        var long = identity(batch: 1)
        long.journalRecord = [UInt8](repeating: 1, count: Limits.snapshotIdentityBytes)
        #expect(throws: SnapshotFailure.self) { _ = try storage(.system).begin(long) }
        #expect(folder.names == [])
    }

    #if SLOW_TESTS
    /// Fills up a real file system. This runs only where the tests are allowed to mount one.
    @Test(.enabled(if: Tmpfs.canMount, "mounting a file system needs root and an unrestricted container"))
    func theDiskIsFull() throws {
        let disk = try Tmpfs(bytes: 1 << 20)
        var random = RandomSource(seed: 5)
        let storage = try FileSnapshotStorage(folder: disk.path, instance: "one")
        try storage.publish(identity(batch: 1), [random.bytes(100_000)])
        let sink = try storage.beginFile(identity(batch: 2))
        for _ in 0..<20 { sink.write(chunk(random.bytes(100_000))) }
        sink.finish()
        sink.waitUntilDone()
        #expect(DiskFaultTests.isIO(sink.failure, "cannot be written: No space left on device"))
        #expect(sink.pending == 0 && !sink.isDurable)
        storage.waitForWriters()
        // The failed snapshot's space has been freed, and the earlier snapshot is intact.
        #expect(storage.batches() == [1])
        try storage.publish(identity(batch: 3), [random.bytes(700_000)])
        #expect(storage.batches() == [3, 1])
        #expect(try storage.chunks(of: identity(batch: 1)).map(\.count) == [100_000])
        #expect(storage.prune(group: "rfmd", shard: 3, keep: 1) { _ in true } == 3)
    }
    #endif
}

/// A thread-safe counter that returns 0, 1, 2 and so on.
final class Counter: @unchecked Sendable {
    private let lock = ConditionLock()
    private var count = 0

    func next() -> Int {
        lock.withLock {
            defer { count += 1 }
            return count
        }
    }
}

/// Blocks every thread that calls `waitUntilOpen` until `open` is called.
final class Gate: @unchecked Sendable {
    private let lock = ConditionLock()
    private var isOpen = false

    func waitUntilOpen() { lock.withLock { while !isOpen { lock.wait() } } }

    func open() {
        lock.withLock {
            isOpen = true
            lock.broadcast()
        }
    }
}

/// A small in-memory file system.
final class Tmpfs {
    let path: String

    init(bytes: Int) throws {
        let path = "/tmp/rfmd-tmpfs-\(UInt64.random(in: 0 ... .max))"
        guard mkdir(path, 0o700) == 0 else { throw TestFolder.SystemCallFailure(message: "mkdir: \(errno)") }
        guard mount("none", path, "tmpfs", 0, "size=\(bytes)") == 0 else {
            let code = errno
            rmdir(path)
            throw TestFolder.SystemCallFailure(message: "mount: \(code)")
        }
        self.path = path
    }

    deinit {
        umount2(path, Int32(MNT_DETACH))
        rmdir(path)
    }

    static let canMount: Bool = {
        do {
            _ = try Tmpfs(bytes: 1 << 16)
            return true
        } catch { return false }
    }()
}
