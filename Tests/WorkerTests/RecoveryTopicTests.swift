// Tests how a worker that is recovering its state handles a missing input topic, and what it reads from the output
// topics.
import Codec
import Engine
import Model
import Rules
import Synchronization
import Testing
import Threads

@testable import Bench
@testable import Worker

@Suite struct RecoveryTopicTests {
    /// A reader for a cluster whose only topic is `events`, which has one event for each entry in `timestamps`.
    private final class Reader: LogReader {
        static let timestamps = ["2026-02-04T00:00:00.000Z", "2026-02-05T00:00:00.000Z", "2026-02-03T00:00:00.000Z"]

        func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64) {
            if partition.topic == "events" { return (0, 3) }
            throw .missing("\(partition): Unknown partition")
        }

        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            for offset in from..<end {
                let event = ByteBuffer()
                event.append(
                    contentsOf: Array("{\"data\":{\"decided_at\":\"\(Reader.timestamps[Int(offset)])\"}}".utf8))
                try body(RawRecord(offset: offset, timestamp: 0, key: nil, value: event.bytes, message: nil))
            }
        }

        func close() {}
    }

    private final class EmptyStorage: SnapshotStorage {
        func begin(_ identity: SnapshotIdentity) throws(SnapshotFailure) -> any SnapshotSink {
            throw .io(file: "", reason: "nothing is kept")
        }
        func list(group: String, shard: Int32) -> (usable: [SnapshotIdentity], damaged: [SnapshotFailure]) { ([], []) }
        func load(_ identity: SnapshotIdentity, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void) {}
        func prune(group: String, shard: Int32, keep: Int, isCurrent: (SnapshotIdentity) -> Bool) -> UInt64? { nil }
        func saveDiagnostics(group: String, shard: Int32, batch: UInt64, bytes: [UInt8]) -> String { "" }
    }

    private final class ManualTime: Sendable {
        let milliseconds = Atomic<Int64>(0)
    }

    /// An input that was removed from the configuration may have been deleted. Recovery must report that as a loss that
    /// the operator can accept, instead of retrying forever.
    @Test func deletedFormerInputIsALoss() throws {
        let now = ManualTime()
        let context = RecoveryContext(
            group: "g", topics: MemoryCluster.outputs, bounds: BatchBounds(), inputs: [MemoryCluster.input],
            clock: TrustedClock(interval: { now.milliseconds.load(ordering: .relaxed) }), storage: EmptyStorage(),
            executors: ThreadExecutorFactory(), observe: { _ in }, reader: Reader(),
            versions: VersionCache(source: "s"),
            progress: {},
            pause: { _ = now.milliseconds.add(1_000, ordering: .relaxed) }, feedWatchdog: {})
        do throws(RecoveryError) {
            _ = try context.range(of: TopicPartition(topic: "gone", partition: 0))
            Issue.record("the request should have failed, because the topic does not exist")
        } catch {
            guard case .lost(let text) = error else {
                Issue.record("expected a loss, got \(error)")
                return
            }
            #expect(text.contains("'gone'"))
        }
        // A missing input that is still configured is not a loss. The worker restarts and then waits for the input.
        do throws(RecoveryError) {
            _ = try context.range(of: TopicPartition(topic: MemoryCluster.input, partition: 0))
        } catch { if case .lost = error { Issue.record("a configured input must not count as lost: \(error)") } }
    }

    /// Recovery needs the latest `decided_at` of all output events, which is not necessarily in the last event.
    @Test func latestDecisionTimeIsReadFromEvents() throws {
        let latest = try SentEvents.latest(
            in: [TopicPartition(topic: "events", partition: 0)], Reader(), progress: {})
        #expect(latest == CivilTime.parse("2026-02-05T00:00:00.000Z"))
    }
}
