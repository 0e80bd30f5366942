// Tests where the dashboard's history of changes begins if Kafka has deleted events before they were read.
import FoundationEssentials
import History
import Model
import Synchronization
import TestSupport
import Testing
import Worker

@testable import Cockpit

/// A partition that once had 500 records, all of which have expired. Assigning it fails, which ends the feed's attempt.
private final class ExpiredPartition: LogReader, RecordSource {
    func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (500, 500) }
    func assign(_ offsets: [TopicPartition: Int64]) throws(TransportFailure) { throw .retriable("assigned") }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) {}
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

@Suite struct HistoryFeedTests {
    /// Starts a feed on the given day, and returns the first day of the history once the feed has chosen its offsets.
    private func firstDay(afterStartingOn day: Int64, _ store: HistoryStore) throws -> Int64? {
        let lock = ConditionLock()
        let hasStarted = Atomic(false)
        let ports = HistoryFeed.Ports(
            source: { ExpiredPartition() }, reader: { ExpiredPartition() },
            clock: TrustedClock(sources: { (day * TestShop.day, 0) }),
            reportProblem: { _ in
                lock.withLock {
                    hasStarted.store(true, ordering: .relaxed)
                    lock.broadcast()
                }
            })
        let events = [TopicPartition(topic: "rfm.tier-changes", partition: 0)]
        let feed = HistoryFeed(.init(events: events, deadLetters: [], zone: .utc), ports, store)
        feed.start()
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
    }
}
