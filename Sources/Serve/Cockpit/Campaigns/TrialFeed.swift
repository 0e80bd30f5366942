// Consumes the trials topic, and writes its events to the campaign store. The events say which customers entered a
// campaign, which were skipped, and what feedback they gave. The feed has its own thread and its own Kafka client,
// which does not join a consumer group.
import Glibc
import History
import Model
import Synchronization
import Worker

package final class TrialFeed: Sendable {
    package struct Ports: Sendable {
        /// Returns the topic's partition count, or 0 if the daemon has not created the topic yet.
        package var partitionCount: @Sendable () throws(TransportFailure) -> Int32
        package var source: @Sendable (_ partitions: Int32) throws(TransportFailure) -> any RecordSource
        package var reader: @Sendable () throws(TransportFailure) -> any LogReader
        /// Reports how many offsets in a partition were deleted before the feed could read them.
        package var reportLoss: @Sendable (TopicPartition, Int64) -> Void
        /// The list of erased customer ids, or nil if erasure is not configured.
        package var erased: ErasedIDs?

        package init(
            partitionCount: @escaping @Sendable () throws(TransportFailure) -> Int32,
            source: @escaping @Sendable (Int32) throws(TransportFailure) -> any RecordSource,
            reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader,
            reportLoss: @escaping @Sendable (TopicPartition, Int64) -> Void
        ) {
            (self.partitionCount, self.source, self.reader, self.reportLoss) = (
                partitionCount, source, reader, reportLoss
            )
        }
    }

    private let topic: String
    private let ports: Ports
    private let recorder: CampaignRecorder
    private let isStopping = Atomic(false)
    private let hasReachedEnd = Atomic(false)
    private let thread = Mutex<SystemThread?>(nil)

    /// The interval between database transactions, in ms.
    private static let writeInterval: Int64 = 1_000
    private static let maxEventsPerWrite = 20_000

    package init(topic: String, _ ports: Ports, _ recorder: CampaignRecorder) {
        (self.topic, self.ports, self.recorder) = (topic, ports, recorder)
    }

    package func start() { thread.withLock { $0 = SystemThread("trials") { [self] in run() } } }

    package func stop() {
        isStopping.store(true, ordering: .relaxed)
        thread.withLock { $0.take() }?.join()
    }

    /// Whether the store has every event up to the topic's last known end offsets.
    package var isCaughtUp: Bool { hasReachedEnd.load(ordering: .relaxed) }

    private func run() {
        SystemThread.lowerPriority()
        while !isStopping.load(ordering: .relaxed) {
            do { try consume() } catch let failure as DatabaseFailure {
                recorder.report(failure)
            } catch {
                if isStopping.load(ordering: .relaxed) { break }
                recorder.reportProblem((error as? TransportFailure)?.text ?? "\(error)")
            }
            hasReachedEnd.store(false, ordering: .relaxed)
            for _ in 0..<20 where !isStopping.load(ordering: .relaxed) { usleep(100_000) }
        }
    }

    /// Reads until the feed is stopped. Returns at once if the topic does not exist yet.
    private func consume() throws {
        let count = try ports.partitionCount()
        if count == 0 { return }
        var offsets = try startOffsets(count)
        let source = try ports.source(count)
        defer { source.close() }
        try source.assign(offsets)
        let parser = TrialEventParser()
        var (events, reached, writtenAt) = ([TrialEvent](), [Int32: Int64](), TrustedClock.monotonic())
        while !isStopping.load(ordering: .relaxed) {
            var isIdle = true
            while let event = source.poll(timeout: 0) { if case .failed(let failure) = event { throw failure } }
            for partition in offsets.keys {
                var records: [RawRecord] = []
                let end = try source.take(partition, limit: 5_000, into: &records)
                events += records.compactMap { record in parser.parse(record) { source.headers(of: record) } }
                guard let offset = end ?? records.last.map({ $0.offset + 1 }) else { continue }
                source.release(records[...])
                if offset == offsets[partition] { continue }
                (offsets[partition], reached[partition.partition], isIdle) = (offset, offset, false)
            }
            let now = TrustedClock.monotonic()
            if events.count >= TrialFeed.maxEventsPerWrite
                || !reached.isEmpty && now - writtenAt >= TrialFeed.writeInterval
            {
                try ports.erased?.refresh()
                try recorder.record(events, offsets: reached, of: topic)
                (events, reached, writtenAt) = ([], [:], now)
            }
            let isAtEnd = offsets.allSatisfy { $0.value >= source.endOffset(of: $0.key)?.offset ?? .max }
            hasReachedEnd.store(isAtEnd && reached.isEmpty, ordering: .relaxed)
            if isIdle { source.wait(timeout: 200) }
        }
    }

    /// Returns the offset at which to start each partition: the stored offset if it is still valid, and otherwise the
    /// log start offset.
    private func startOffsets(_ count: Int32) throws -> [TopicPartition: Int64] {
        let stored = try recorder.store.offsets(of: topic)
        let reader = try ports.reader()
        defer { reader.close() }
        var offsets: [TopicPartition: Int64] = [:]
        for index in 0..<count {
            let partition = TopicPartition(topic: topic, partition: index)
            let range = try reader.range(of: partition)
            // An offset beyond the end means that the topic was recreated.
            let next = stored[index].flatMap { $0 <= range.end ? $0 : nil } ?? 0
            offsets[partition] = max(next, range.first)
            guard next < range.first else { continue }
            ports.reportLoss(partition, range.first - next)
            try recorder.record([], offsets: [index: range.first], of: topic)
        }
        return offsets
    }
}
