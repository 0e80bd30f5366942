// Tests the topic follower that the sender and the cockpit share.
import Feed
import Testing
import Threads
import Worker

/// Every partition has records at offsets 0 to 2, and a transaction marker at offset 3.
final class ShortPartitions: AssignedSource, @unchecked Sendable {
    private var next = TopicTail.Offsets()
    private static let event: StaticString =
        #"{"id":"i","type":"rfm.tier.changed.v1","time":"2026-01-01T00:00:00Z","data":{"customer_id":"c"}}"#
    private(set) var unreleased = 0
    private(set) var isClosed = false

    func assign(_ offsets: [TopicPartition: Int64]) { next = offsets }
    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) -> Int64? {
        for offset in (min(3, next[partition, default: 0])..<3).prefix(limit) {
            let value = UnsafeRawBufferPointer(start: Self.event.utf8Start, count: Self.event.utf8CodeUnitCount)
            let time = 10 * Int64(partition.partition) + offset
            records.append(RawRecord(offset: offset, timestamp: time, key: nil, value: value, message: nil))
            next[partition] = offset + 1
            unreleased += 1
        }
        return next[partition] == 3 ? 4 : nil
    }
    func release(_ records: ArraySlice<RawRecord>) { unreleased -= records.count }
    func close() { isClosed = true }
    func endOffset(of partition: TopicPartition) -> EndOffsetSample? {
        EndOffsetSample(offset: 4, requestedAt: 70 + Int64(partition.partition))
    }
}

/// A source without a consumer group, whose records have no headers and are there at once.
protocol AssignedSource: RecordSource {}

extension AssignedSource {
    func poll(timeout: Int32) -> GroupEvent? { nil }
    func unassign() {}
    func wait(timeout: Int32) {}
    var wake: @Sendable () -> Void { {} }
    func headers(of record: RawRecord) -> [RecordHeader] { [] }
    func committedOffsets(_ partitions: [TopicPartition]) -> [TopicPartition: Int64] { [:] }
}

@Suite struct TopicTailTests {
    private let source = ShortPartitions()
    private let first = TopicPartition(topic: "t", partition: 0)
    private let second = TopicPartition(topic: "t", partition: 1)

    private func makeTail() throws -> TopicTail {
        try TopicTail(FeedPorts(source: { _ in source }, ranges: { _ in [:] }), from: [first: 0, second: 0])
    }

    @Test func aLimitStarvesNoPartition() throws {
        let tail = try makeTail()
        for expected: TopicTail.Offsets in [[second: 2], [first: 2], [first: 4, second: 4], [:]] {
            try tail.poll()
            #expect(try tail.read(limit: 2, body: { _, _ in }) == expected)
        }
    }

    @Test func aCopyIsCaughtUpOnlyOnceItHasWritten() throws {
        let thread = FeedThread()
        var (count, written, times) = (0, [TopicTail.Offsets](), [Int64?]())
        try makeTail().copy(
            on: thread, clock: TrustedClock(interval: { 0 }), add: { _, _ in count += 1 }, isFull: { !times.isEmpty },
            write: { written.append($0) },
            progress: {
                times.append($0)
                if times.count == 2 { thread.requestStop() }
            })
        #expect(count == 6)
        #expect(written == [[first: 4, second: 4]])
        #expect(times == [nil, 70])
    }

    @Test func aFailedFeedReleasesItsRecordsAndItsConsumer() {
        #expect(throws: TransportFailure.self) {
            try makeTail().read(body: { _, _ in throw TransportFailure.fatal("") })
        }
        #expect(source.unreleased == 0 && source.isClosed)
    }
}
