// Tests that a snapshot's chunks are read, verified and decompressed ahead of their consumer. The chunks must arrive in
// order. Read-ahead must be bounded, and must stop when the load returns.
import Glibc
import Model
import Synchronization
import TestSupport
import Testing
import Threads
import Worker

@testable import SnapshotStore

@Suite struct SnapshotReadAheadTests {
    let folder: TestFolder
    let original = identity(batch: 4)
    /// 40 chunks of 512 KiB, which are incompressible once scrambled. That is far more than the read-ahead limit.
    let chunks = Self.scrambledChunks
    private static let scrambledChunks: [[UInt8]] = {
        var random = RandomSource(seed: 5)
        let bytes = random.bytes(64 << 10)
        return (0..<40).map { index in scrambled((0..<8).flatMap { _ in bytes }.map { $0 &+ UInt8(index) }) }
    }()

    init() throws {
        folder = try TestFolder()
        try FileSnapshotStorage(folder: folder.path, instance: "one").publish(original, chunks)
    }

    /// Scrambles `bytes`, because repeated data would compress.
    private static func scrambled(_ bytes: [UInt8]) -> [UInt8] {
        var state: UInt64 = UInt64(bytes[0]) &+ 1
        return bytes.map { byte in
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return byte ^ UInt8(truncatingIfNeeded: state >> 33)
        }
    }

    /// Counts the bytes that are read, and the executors that are created and ended.
    private final class CountingExecutorFactory: ExecutorFactory {
        let bytesRead = Atomic<Int>(0)
        let created = Atomic<Int>(0)
        let ended = Atomic<Int>(0)
        /// Set once an ended executor has run all of its jobs.
        let isDrained = Atomic(false)
        private let wrapped = ThreadExecutorFactory()

        private final class CountingExecutor: BackgroundExecutor {
            private let wrapped: any BackgroundExecutor
            private let counters: CountingExecutorFactory

            init(_ wrapped: any BackgroundExecutor, _ counters: CountingExecutorFactory) {
                self.wrapped = wrapped
                self.counters = counters
            }

            func run(_ work: @escaping @Sendable () -> Void) { wrapped.run(work) }

            func end() {
                wrapped.run { [counters] in counters.isDrained.store(true, ordering: .releasing) }
                wrapped.end()
                counters.ended.add(1, ordering: .relaxed)
            }
        }

        func makeExecutor(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor {
            created.add(1, ordering: .relaxed)
            return CountingExecutor(wrapped.makeExecutor(name, priority), self)
        }

        func wait(until isDone: () -> Bool) -> Bool { wrapped.wait(until: isDone) }

        var calls: FileCalls {
            var calls = FileCalls.system
            calls.pread = { [self] descriptor, target, count, offset in
                let read = pread(descriptor, target, count, offset)
                bytesRead.add(max(0, read), ordering: .relaxed)
                return read
            }
            return calls
        }

        func storage(_ folder: TestFolder) throws -> FileSnapshotStorage {
            try FileSnapshotStorage(folder: folder.path, instance: "one", calls: calls, executors: self)
        }
    }

    private func expectAllEnded(_ counters: CountingExecutorFactory) throws {
        #expect(folder.openDescriptors == 0, "the file is closed when the load returns")
        #expect(counters.created.load(ordering: .relaxed) == 1 && counters.ended.load(ordering: .relaxed) == 1)
        // No reads happen after the load has returned.
        let before = counters.bytesRead.load(ordering: .relaxed)
        try wait(for: "the executor's last job") { counters.isDrained.load(ordering: .acquiring) }
        #expect(counters.bytesRead.load(ordering: .relaxed) == before)
    }

    #if SLOW_TESTS
    @Test func readAheadStopsAtItsLimit() throws {
        let counters = CountingExecutorFactory()
        let storage = try counters.storage(folder)
        var bytesConsumed = 0
        var sizes: [Int] = []
        try storage.load(original) { (chunk) throws(SnapshotFailure) in
            sizes.append(chunk.count)
            let bytesReadAhead = { counters.bytesRead.load(ordering: .relaxed) - bytesConsumed }
            // While the first chunk is being processed, wait for the read-ahead buffer to fill up.
            let deadline = ContinuousClock.now + .seconds(30)
            while bytesConsumed == 0 && bytesReadAhead() < SnapshotLoader.readAheadBytes
                && ContinuousClock.now < deadline
            {
                usleep(1_000)
            }
            usleep(1_000)
            // Allow for the read-ahead limit, the current chunk, the chunk that crosses the limit, the chunk
            // headers, and the file's header and footer.
            #expect(bytesReadAhead() <= SnapshotLoader.readAheadBytes + 2 * 512 << 10 + 64 << 10)
            if bytesConsumed == 0 {
                #expect(
                    bytesReadAhead() >= SnapshotLoader.readAheadBytes, "the read-ahead buffer should have filled up")
            }
            bytesConsumed += chunk.count
        }
        #expect(sizes == chunks.map(\.count))
        try expectAllEnded(counters)
    }

    /// The chunks before the corrupt one are delivered in order. No later chunk is delivered.
    @Test(arguments: [0, 1, 7, 39]) func loadStopsAtADamagedChunk(damaged: Int) throws {
        let name = SnapshotName(original).text
        let size = try fileSize(name)
        // All chunks have the same size, and the header before them is only a few hundred bytes.
        let chunkSize = (size - SnapshotFormat.footerBytes) / chunks.count
        try flip(name, at: damaged * chunkSize + chunkSize / 2)
        let counters = CountingExecutorFactory()
        let storage = try counters.storage(folder)
        var seen: [[UInt8]] = []
        let failure = #expect(throws: SnapshotFailure.self) {
            try storage.load(original) { (chunk) throws(SnapshotFailure) in seen.append([UInt8](chunk)) }
        }
        guard case .damaged(_, let reason) = failure else {
            Issue.record("expected a damaged snapshot, got \(String(describing: failure))")
            return
        }
        #expect(reason.hasPrefix("a chunk does not match its checksum"))
        #expect(seen == Array(chunks[..<damaged]))
        try expectAllEnded(counters)
    }
    #endif

    @Test(arguments: [1, 2, 20]) func cancelledLoadEndsItsExecutor(after count: Int) throws {
        let counters = CountingExecutorFactory()
        let storage = try counters.storage(folder)
        let rejection = SnapshotFailure.damaged(file: "state", reason: "the consumer rejected the chunk")
        var seen = 0
        #expect(throws: rejection) {
            try storage.load(original) { (_) throws(SnapshotFailure) in
                seen += 1
                if seen == count { throw rejection }
            }
        }
        #expect(seen == count)
        try expectAllEnded(counters)
    }

    /// A read fails while earlier chunks are still queued.
    @Test func readErrorFollowsTheEarlierChunks() throws {
        let counters = CountingExecutorFactory()
        var calls = counters.calls
        let system = calls.pread
        calls.pread = { descriptor, target, count, offset in
            if offset > 5 << 20 && offset < 6 << 20 {
                errno = EIO
                return -1
            }
            return system(descriptor, target, count, offset)
        }
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one", calls: calls, executors: counters)
        var seen = 0
        let failure = #expect(throws: SnapshotFailure.self) {
            try storage.load(original) { (_) throws(SnapshotFailure) in seen += 1 }
        }
        guard case .io(_, "cannot be read: Input/output error") = failure else {
            Issue.record("expected a read error, got \(String(describing: failure))")
            return
        }
        #expect(seen == 10, "the chunks before the failed read are delivered")
        try expectAllEnded(counters)
    }

    /// A dead process's executors never run anything. The load must fail instead of waiting forever.
    @Test func loadFailsIfItsExecutorNeverRuns() throws {
        final class DeadExecutor: ExecutorFactory, BackgroundExecutor {
            func makeExecutor(_ name: String, _ priority: ExecutorPriority) -> any BackgroundExecutor { self }
            func wait(until isDone: () -> Bool) -> Bool { isDone() }
            func run(_ work: @escaping @Sendable () -> Void) {}
            func end() {}
        }
        let storage = try FileSnapshotStorage(folder: folder.path, instance: "one", executors: DeadExecutor())
        let path = folder.file(SnapshotName(original).text)
        #expect(throws: SnapshotFailure.io(file: path, reason: "loading was cancelled")) {
            try storage.load(original) { (_) throws(SnapshotFailure) in Issue.record("no chunk should have been read") }
        }
        #expect(folder.openDescriptors == 0)
    }

    private func fileSize(_ name: String) throws -> Int {
        var status = stat()
        try #require(stat(folder.file(name), &status) == 0)
        return Int(status.st_size)
    }

    private func flip(_ name: String, at offset: Int) throws {
        let descriptor = open(folder.file(name), O_RDWR)
        try #require(descriptor >= 0)
        defer { close(descriptor) }
        var byte: UInt8 = 0
        try #require(pread(descriptor, &byte, 1, offset) == 1)
        byte ^= 1
        try #require(pwrite(descriptor, &byte, 1, offset) == 1)
    }
}
