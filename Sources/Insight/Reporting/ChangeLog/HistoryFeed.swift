// Consumes the daemon's output topics and writes the events to the history store, the dashboard's SQLite database of
// past changes. The feed has its own thread and its own Kafka client, which does not join a consumer group.
import Feed
import History
import Model
import Synchronization
import Threads
import Worker

package final class HistoryFeed: Sendable {
    package struct Options: Sendable {
        /// The topics that hold segment change, warning, merge and erasure events.
        package var events: [String]
        package var deadLetters: String
        /// The time zone that determines the day of each change.
        package var zone: ZoneTable

        package init(events: [String], deadLetters: String, zone: ZoneTable) {
            (self.events, self.deadLetters, self.zone) = (events, deadLetters, zone)
        }
    }

    /// A customer's move to another rung (segment) of a ladder (segmentation). This process's replicas of the daemon's
    /// shards may not have applied the move yet.
    struct RecentChange: Sendable {
        var shard: Int32
        var batch: UInt64
        var customer: [UInt8]
        var isProspect: Bool
        var ladder: String
        var move: HistoryStore.Move
        /// When the event was read, in milliseconds on the monotonic clock.
        var readAt: Int64
    }

    private struct State {
        /// A time in milliseconds. Every event committed before it has been written to the store.
        var caughtUpAt: Int64?
        var firstCaughtUpAt: Int64?
        var recent: [RecentChange] = []
    }

    private let options: Options
    private let ports: FeedPorts
    private let store: HistoryStore
    private let erased: ErasedIDs?
    private let clock: TrustedClock
    private let state = Mutex(State())
    private let thread = FeedThread()

    private static let maxChangesPerWrite = 50_000
    /// How long a change counts as recent, in milliseconds.
    private static let recentRetention: Int64 = 60_000

    /// Starts the thread. `erased` is nil if erasure is not configured. `reportProblem` learns why the feed has stalled.
    package init(
        _ options: Options, _ ports: FeedPorts, _ store: HistoryStore, erased: ErasedIDs?,
        clock: TrustedClock = TrustedClock(), reportProblem: @escaping @Sendable (String) -> Void
    ) {
        (self.options, self.ports, self.store, self.erased, self.clock) = (options, ports, store, erased, clock)
        thread.start("history") { [self] in run(reportProblem) }
    }

    package func stop() { thread.stop() }

    /// All events committed before `at` are in the store. `first` is when the feed first caught up. Both times are in
    /// milliseconds. The value is nil until the feed has caught up, and is reset to nil by a failure.
    var caughtUp: (at: Int64, first: Int64)? {
        state.withLock { state in state.caughtUpAt.map { ($0, state.firstCaughtUpAt ?? $0) } }
    }

    /// Returns the recent changes that the replicas have not applied yet. `batches` holds the number of the last batch
    /// that each shard's replica has applied.
    func recent(after batches: [Int32: UInt64]) -> [RecentChange] {
        state.withLock { $0.recent.filter { $0.batch > batches[$0.shard] ?? .max } }
    }

    // MARK: Consumer thread

    private func run(_ reportProblem: (String) -> Void) {
        SystemThread.lowerPriority()
        store.checkIntegrity()
        thread.repeatUntilStopped(pause: 2_000) {
            do { try consume() } catch {
                guard thread.shouldRun else { return }
                let storeProblem = (error as? DatabaseFailure).map { "the history cannot be written: \($0.text)" }
                reportProblem(storeProblem ?? failureText(error))
            }
            state.withLock { $0.caughtUpAt = nil }
        }
    }

    private func consume() throws {
        // The history of a truncated partition is complete only from its first remaining record onwards.
        var (offsets, truncated) = try startOffsets()
        let (tail, parser) = (try TopicTail(ports, from: offsets), OutputEventParser(options.zone))
        var pending = HistoryBatch()
        try tail.copy(
            on: thread, clock: clock,
            add: { record, partition in
                if truncated.remove(partition) != nil { try recordHistoryStart(record.timestamp) }
                process(record, partition, parser, tail, &pending)
            },
            isFull: { pending.changes.count >= HistoryFeed.maxChangesPerWrite },
            write: { offsets in
                for (key, offset) in offsets { pending.offsets[.init(key.topic, key.partition)] = offset }
                try erased?.refresh()
                try store.write(pending)
                pending = HistoryBatch()
            },
            progress: { if let time = $0 { markCaughtUp(at: time) } })
    }

    /// Returns the offset at which to start each partition: the stored offset if it is still valid, and otherwise the
    /// log start offset. Also returns the event partitions that lost some, but not all, of their unread records.
    private func startOffsets() throws -> (TopicTail.Offsets, truncated: Set<TopicPartition>) {
        let stored = try store.offsets()
        var (offsets, truncated, empty) = (TopicTail.Offsets(), Set<TopicPartition>(), HistoryBatch())
        for (partition, range) in try ports.ranges(options.events + [options.deadLetters]) {
            let key = HistoryBatch.Partition(partition.topic, partition.partition)
            if let next = stored[key], next >= range.first, next <= range.end {
                offsets[partition] = next
                continue
            }
            offsets[partition] = range.first
            // No record will replace the invalid offset of an empty partition, so the next start would find it again.
            if range.first == range.end { empty.offsets[key] = range.end }
            guard range.first > 0 && options.events.contains(partition.topic) else { continue }
            // If no record is left to show when the gap ended, the history is complete only from now on.
            if range.first < range.end { truncated.insert(partition) } else { try recordHistoryStart(nil) }
        }
        if !empty.isEmpty { try store.write(empty) }
        return (offsets, truncated)
    }

    /// Records that events before `timestamp` are missing. A nil timestamp means now.
    private func recordHistoryStart(_ timestamp: Int64?) throws {
        let day = options.zone.day(of: timestamp ?? clock.now()) + 1
        let stored = try store.metadataValue(HistoryFeed.firstDayKey) ?? .min
        if day > stored { try store.setMetadataValue(HistoryFeed.firstDayKey, day) }
    }

    /// The metadata key for the first day whose changes are all known. The key is present only if some events are
    /// missing.
    static let firstDayKey = "first day"

    private func process(
        _ record: RawRecord, _ partition: TopicPartition, _ parser: OutputEventParser, _ tail: TopicTail,
        _ pending: inout HistoryBatch
    ) {
        let timestamp = record.timestamp ?? clock.now()
        if partition.topic == options.deadLetters {
            // A record without a reason header is just a marker that a dead letter was replayed. A moved one was counted before.
            let headers = tail.headers(of: record)
            if let reason = headers.value(HistoryFeed.reasonHeader), headers.value(DeadLetter.movedHeader) == nil {
                pending.count(String(decoding: reason, as: UTF8.self), isDeadLetterReason: true, at: timestamp)
            }
            return
        }
        pending.count(partition.topic, isDeadLetterReason: false, at: timestamp)
        guard let (changes, batch) = parser.parse(record, { tail.headers(of: record) }) else { return }
        pending.changes += changes
        let now = clock.elapsed()
        state.withLock { state in
            // Nothing uses recent changes until the feed has caught up for the first time.
            guard state.firstCaughtUpAt != nil else { return }
            for change in changes where change.kind == .rung {
                state.recent.append(
                    RecentChange(
                        shard: partition.partition, batch: batch, customer: change.customer,
                        isProspect: change.isProspect, ladder: change.subject,
                        move: .init(from: change.from, to: change.to ?? ""), readAt: now))
            }
        }
    }

    private static let reasonHeader = "__rfmd.errors.reason"

    private func markCaughtUp(at time: Int64) {
        let now = clock.elapsed()
        state.withLock { state in
            state.caughtUpAt = time
            state.firstCaughtUpAt = state.firstCaughtUpAt ?? time
            state.recent.removeAll { $0.readAt < now - HistoryFeed.recentRetention }
        }
    }
}
