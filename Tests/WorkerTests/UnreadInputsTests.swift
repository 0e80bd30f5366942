// Tests which records count as unread.
import Testing

@testable import Worker

@Suite struct UnreadInputsTests {
    /// One partition, and the watch of it.
    private final class Input: WatermarkReader {
        /// The timestamp of the record at each offset. Nil stands for a transaction marker or an aborted record.
        var timestamps: [Int64?] = []
        var openFrom: Int64?
        var committed: Int64? = 0
        private var watch = UnreadInputs()

        static let partition = TopicPartition(topic: "orders", partition: 0)
        static let stateBeganAt: Int64 = 1_000

        func check(atSecond second: Int64) throws -> [UnreadInputs.Finding] {
            try watch.check(
                [Self.partition], committed: committed.map { [Self.partition: $0] } ?? [:],
                stateBeganAt: Self.stateBeganAt, at: second * 1_000, self)
        }

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (0, Int64(timestamps.count)) }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func headers(of record: RawRecord) -> [RecordHeader] { [] }
        func close() {}

        func highWatermarks(of partitions: [TopicPartition]) -> [TopicPartition: Int64] {
            [Self.partition: Int64(timestamps.count)]
        }

        func lastStableOffsets(of partitions: [TopicPartition]) -> [TopicPartition: Int64] {
            [Self.partition: openFrom ?? Int64(timestamps.count)]
        }

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            #expect(end <= openFrom ?? .max, "a read past an open transaction would block")
            for offset in from..<end {
                guard let timestamp = timestamps[Int(offset)] else { continue }
                try body(RawRecord(offset: offset, timestamp: timestamp, key: nil, value: nil, message: nil))
            }
        }
    }

    private let input = Input()
    private let history = Input.stateBeganAt - 1
    private let live = Input.stateBeganAt + 1
    private let unread = [UnreadInputs.Finding(Input.partition)]

    @Test func aRecordCountsAfterFiveMinutesAndUntilItIsRead() throws {
        #expect(try input.check(atSecond: 0) == [])
        input.timestamps = [live]
        #expect(try [10, 305, 310].map(input.check) == [[], [], unread])
        input.timestamps.append(live)
        input.committed = 1
        #expect(try input.check(atSecond: 315) == [])
    }

    @Test func markersAndAbortedRecordsDoNotCount() throws {
        (input.timestamps, input.committed) = ([live, nil, nil, nil], 1)
        #expect(try [0, 300, 600].map(input.check) == [[], [], []])
    }

    @Test func anOpenTransactionIsNamedEvenDuringTheFirstLoad() throws {
        (input.timestamps, input.openFrom) = ([history, nil, history, history], 2)
        #expect(try input.check(atSecond: 0) == [])
        input.committed = 1
        #expect(try input.check(atSecond: 300) == [.init(Input.partition, openTransaction: 2)])
    }

    @Test(arguments: [false, true]) func onlyAFirstLoadMayTakeLongerWhileItShrinks(isFirstLoad: Bool) throws {
        input.timestamps = Array(repeating: isFirstLoad ? history : live, count: 100)
        #expect(try input.check(atSecond: 0) == [])
        input.committed = 40
        #expect(try input.check(atSecond: 300) == (isFirstLoad ? [] : unread))
        #expect(try input.check(atSecond: 600) == unread)
    }

    @Test func aSourceWhoseOffsetsHaveExpiredCountsOnlyNewRecords() throws {
        (input.timestamps, input.committed) = ([live, live], nil)
        #expect(try [0, 300].map(input.check) == [[], []])
        input.timestamps.append(live)
        #expect(try [305, 605].map(input.check) == [[], unread])
    }
}
