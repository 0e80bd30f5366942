// Tests where the dashboard's history of changes begins if Kafka has deleted events before they were read.
import Feed
import FoundationEssentials
import History
import Model
import Synchronization
import TestSupport
import Testing
import Threads
import Worker

@testable import Cockpit
@testable import Reporting

/// A partition that once had 500 records, all of which have expired. Assigning it fails, which ends the feed's attempt.
private final class ExpiredPartition: RecordSource {
    func assign(_ offsets: [TopicPartition: Int64]) throws(TransportFailure) { throw .retriable("assigned") }

    func poll(timeout: Int32) -> GroupEvent? { nil }
    func unassign() {}
    func close() {}
    func wait(timeout: Int32) {}
    let wake: @Sendable () -> Void = {}
    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) -> Int64? { nil }
    func release(_ records: ArraySlice<RawRecord>) {}
    func headers(of record: RawRecord) -> [RecordHeader] { [] }
    func isBeingWritten(_ partition: TopicPartition) -> Bool { false }
    func endOffset(of partition: TopicPartition) -> EndOffsetSample? { nil }
    func committedOffsets(_ partitions: [TopicPartition]) -> [TopicPartition: Int64] { [:] }
}

#if SLOW_TESTS
@Suite struct HistoryFeedTests {
    /// Starts a feed on the given day, and returns the first day of the history once the feed has chosen its offsets.
    private func firstDay(afterStartingOn day: Int64, _ store: HistoryStore, end: Int64 = 500) throws -> Int64? {
        let lock = ConditionLock()
        let hasStarted = Atomic(false)
        let partition = TopicPartition(topic: "rfm.tier-changes", partition: 0)
        let feed = HistoryFeed(
            .init(events: [partition.topic], deadLetters: "rfm.dlq", zone: .utc),
            FeedPorts(source: { _ in ExpiredPartition() }, ranges: { _ in [partition: (end, end)] }), store,
            erased: nil,
            clock: TrustedClock(sources: { (day * TestShop.day, 0) }),
            reportProblem: { _ in
                lock.withLock {
                    hasStarted.store(true, ordering: .relaxed)
                    lock.broadcast()
                }
            })
        lock.withLock { while !hasStarted.load(ordering: .relaxed) { lock.wait() } }
        feed.stop()
        return try store.metadataValue(HistoryFeed.firstDayKey)
    }

    @Test func theHistoryBeginsAfterAPartitionHasLostAllItsEvents() throws {
        let folder = try TemporaryFolder()
        let store = try HistoryStore(folder.url("history.db").path, .init(days: 200, bytes: 1 << 30))
        #expect(try firstDay(afterStartingOn: 20_000, store) == 20_001)
        // Nothing more has been lost, so a later start leaves the day as it is.
        #expect(try firstDay(afterStartingOn: 20_010, store) == 20_001)
        // The offset in a recreated topic must not stay, because it would skip records once the topic has grown.
        #expect(try firstDay(afterStartingOn: 20_020, store, end: 0) == 20_001)
        #expect(try Array(store.offsets().values) == [0])
    }
}
#endif
