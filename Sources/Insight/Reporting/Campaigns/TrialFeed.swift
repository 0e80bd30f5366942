// Consumes the trials topic, and writes its events to the campaign store. The events say which customers entered a
// campaign, which were skipped, and what feedback they gave. The feed has its own thread and its own Kafka client,
// which does not join a consumer group.
import Feed
import History
import Synchronization
import Threads
import Worker

package final class TrialFeed: Sendable {
    private let topic: String
    private let ports: FeedPorts
    private let recorder: CampaignRecorder
    private let erased: ErasedIDs?
    /// Reports how many offsets in a partition were deleted before the feed could read them.
    private let reportLoss: @Sendable (TopicPartition, Int64) -> Void
    private let hasReachedEnd = Atomic(false)
    private let thread = FeedThread()

    private static let maxEventsPerWrite = 20_000

    /// Starts the thread. `erased` is nil if erasure is not configured.
    package init(
        topic: String, _ ports: FeedPorts, _ recorder: CampaignRecorder, erased: ErasedIDs?,
        reportLoss: @escaping @Sendable (TopicPartition, Int64) -> Void
    ) {
        (self.topic, self.ports, self.recorder) = (topic, ports, recorder)
        (self.erased, self.reportLoss) = (erased, reportLoss)
        thread.start("trials") { [self] in run() }
    }

    package func stop() { thread.stop() }

    /// Whether the store has every event up to the topic's last known end offsets.
    package var isCaughtUp: Bool { hasReachedEnd.load(ordering: .relaxed) }

    private func run() {
        SystemThread.lowerPriority()
        thread.repeatUntilStopped(pause: 2_000) {
            do { try consume() } catch let failure as DatabaseFailure {
                recorder.report(failure)
            } catch {
                if thread.shouldRun { recorder.reportProblem(failureText(error)) }
            }
            hasReachedEnd.store(false, ordering: .relaxed)
        }
    }

    /// Reads until the feed is stopped. Returns at once if the topic does not exist yet.
    private func consume() throws {
        let offsets = try startOffsets()
        if offsets.isEmpty { return }
        let (tail, parser) = (try TopicTail(ports, from: offsets), TrialEventParser())
        var events: [TrialEvent] = []
        try tail.copy(
            on: thread, clock: TrustedClock(),
            add: { record, _ in
                if let event = parser.parse(record, { tail.headers(of: record) }) { events.append(event) }
            },
            isFull: { events.count >= TrialFeed.maxEventsPerWrite },
            write: { offsets in
                try erased?.refresh()
                let offsets = Dictionary(uniqueKeysWithValues: offsets.map { ($0.partition, $1) })
                try recorder.record(events, offsets: offsets, of: topic)
                events = []
            },
            progress: { hasReachedEnd.store($0 != nil, ordering: .relaxed) })
    }

    /// Returns the offset at which to start each partition: the stored offset if it is still valid, and otherwise the
    /// log start offset.
    private func startOffsets() throws -> TopicTail.Offsets {
        let stored = try recorder.store.offsets(of: topic)
        var offsets = TopicTail.Offsets()
        for (partition, range) in try ports.ranges([topic]) {
            // An offset beyond the end means that the topic was recreated.
            let next = stored[partition.partition].flatMap { $0 <= range.end ? $0 : nil } ?? 0
            offsets[partition] = max(next, range.first)
            guard next < range.first else { continue }
            reportLoss(partition, range.first - next)
            try recorder.record([], offsets: [partition.partition: range.first], of: topic)
        }
        return offsets
    }
}
