// Tests the committer, which commits a worker's batches in the background. It must report a commit's result
// immediately, but accept the next batch only after waiting for the transaction markers.
import Codec
import Synchronization
import Testing
import Threads

@testable import Bench
@testable import Worker

@Suite struct CommitterTests {
    /// Runs work synchronously on the caller's thread.
    private final class SynchronousExecutor: BackgroundExecutor {
        func run(_ work: @escaping @Sendable () -> Void) { work() }
        func end() {}
    }

    /// Never runs its work.
    private final class StalledExecutor: BackgroundExecutor {
        func run(_ work: @escaping @Sendable () -> Void) {}
        func end() {}
    }

    private final class ManualTime: Sendable { let milliseconds = Atomic<Int64>(0) }

    private final class Member: Membership {}

    @Test func resultIsAvailableWhileWaitingForMarkers() throws {
        let sink = RecordingSink()
        let committer = Committer(
            sink: sink, writer: BatchWriter(sink, topics: MemoryCluster.outputs, format: .structured),
            executor: SynchronousExecutor(), clock: TrustedClock(), wake: {})
        var (markerWaits, wasIdle) = (0, false)
        var reports: [CommitReport?] = []
        sink.onWaitForMarkers = {
            markerWaits += 1
            reports.append(try? committer.takeReport())
            wasIdle = wasIdle || committer.isIdle
        }
        committer.initialize()
        #expect(markerWaits == 0, "there was no transaction")
        #expect(try committer.takeReport() == CommitReport())
        for _ in 1...2 {
            #expect(committer.isIdle)
            sink.outcomes = [.committed(offsets: [])]
            committer.commit(SealedBatch(parts: [], membership: Member(), versions: [], encoders: [:]))
        }
        #expect(markerWaits == 2 && !wasIdle && reports == [CommitReport(), CommitReport()])
        #expect(!committer.hasBatchInFlight)
        #expect(committer.isIdle)
    }

    /// A call into the Kafka client can block forever. Time that the process spends paused does not count towards the
    /// timeout.
    @Test func commitThatNeverReturnsTimesOut() throws {
        let now = ManualTime()
        let sink = RecordingSink()
        let committer = Committer(
            sink: sink, writer: BatchWriter(sink, topics: MemoryCluster.outputs, format: .structured),
            executor: StalledExecutor(),
            clock: TrustedClock(interval: { now.milliseconds.load(ordering: .relaxed) }), timeout: 3_000, wake: {})
        committer.commit(SealedBatch(parts: [], membership: Member(), versions: [], encoders: [:]))
        #expect(committer.hasBatchInFlight)
        for _ in 1...4 {
            now.milliseconds.add(60_000, ordering: .relaxed)
            #expect(try committer.takeReport() == nil, "a minute between two checks counts as one second")
        }
        #expect(throws: TransportFailure.abort("the Kafka client did not complete a transaction within 3 s")) {
            _ = try committer.takeReport()
        }
        #expect(committer.hasBatchInFlight)
    }
}
