// Tests that the sweeper deletes old, trimmed and orphaned records, and nothing else, and that it frees their space.
import TestSupport
import Testing
import Threads
import Worker

@testable import LocalLog

@Suite struct RetentionTests {
    /// A command may have another configuration than the running shop.
    @Test func creatingATopicAgainKeepsItsRetention() throws {
        let log = try TestLog()
        let partition = try log.create("events", ["retention.ms": "\(day)"])
        try log.append(numbered(0..<3), to: partition, at: 0)
        try log.create("events", ["retention.ms": "\(minute)"])
        try log.sweep(at: hour)
        #expect(try log.range(of: partition) == 0..<3)
    }

    /// A busy machine can only lengthen the rest.
    @Test func aSweepRestsLongerThanItHasHeldTheLock() throws {
        let log = try TestLog()
        try log.create("events", [:])
        let sweep = Sweep(file: try log.file, now: log.start) { false }
        let endedAt = try sweep.slice { _ in
            TrustedClock().sleep(50)
            return TrustedClock.monotonic()
        }
        #expect(TrustedClock.monotonic() - endedAt >= 150)
    }

    @Test func aBatchExpiresWhenItsRetentionHasPassed() throws {
        let log = try TestLog()
        let partition = try log.create("events", ["retention.ms": "\(day)"])
        try log.append(numbered(0..<3), to: partition, at: 0)
        try log.append(numbered(3..<5), to: partition, at: hour)
        try log.sweep(at: day - 1)
        #expect(try log.range(of: partition) == 0..<5)
        try log.sweep(at: day)
        #expect(try log.read(partition) == [Entry(3, nil, "record 3;"), Entry(4, nil, "record 4;")])
        #expect(try !log.stores("record 2;") && log.stores("record 3;"))
        try log.sweep(at: day + hour)
        log.close()
        #expect(try log.range(of: partition) == 5..<5 && log.rowCount() == 0)
    }

    @Test func retentionIsFourteenDaysUnlessItIsUnlimited() throws {
        let log = try TestLog()
        let partitions = [try log.create("default"), try log.create("journal", ["retention.ms": "-1"])]
        for partition in partitions { try log.append(numbered(0..<1), to: partition) }
        try log.sweep(at: 14 * day - 1)
        #expect(try partitions.map(log.range) == [0..<1, 0..<1])
        try log.sweep(at: 14 * day)
        #expect(try partitions.map(log.range) == [1..<1, 0..<1])
        try log.sweep(at: 10_000 * day)
        #expect(try log.read(partitions[1]).count == 1)
    }

    /// An import of old orders must not expire before it is read.
    @Test func retentionCountsFromTheAppendAndNotFromTheTimestamp() throws {
        let log = try TestLog()
        let partition = try log.create("events", ["retention.ms": "\(day)"])
        let producer = try log.log.producer(name: "import")
        try [UInt8(1)].withUnsafeBytes {
            try producer.send(to: partition, key: nil, value: $0, headers: [], timestamp: 1_000)
        }
        try producer.flush()
        try log.sweep(at: hour)
        #expect(try log.range(of: partition) == 0..<1)
    }

    @Test func unreadInputIsSparedAndReported() throws {
        let log = try TestLog()
        let partition = try log.create("shop", ["retention.ms": "\(day)", TopicSetting.awaitedGroup: "intake"])
        let other = try log.create("other", ["retention.ms": "\(day)"])
        for each in [partition, other] { try log.append(numbered(0..<5), to: each) }
        try log.append(numbered(5..<7), to: partition, at: day)
        func expectProblem(_ records: String, range: Range<Int64>) throws {
            let problems = try log.sweeper.sweep(at: log.start + day)
            #expect(problems.map { $0.hasPrefix("shop[0] keeps \(records) beyond its retention") } == [true])
            #expect(try log.read(partition).map(\.offset) == Array(range))
        }
        try log.commit(7, in: partition, group: "another group")
        try expectProblem("5 records", range: 0..<7)
        #expect(try log.range(of: other) == 5..<5)
        try log.commit(4, in: partition, group: "intake")
        try expectProblem("1 record", range: 4..<7)
        #expect(try !log.stores("record 3;"))
        try log.commit(7, in: partition, group: "intake")
        try log.sweep(at: day)
        #expect(try log.range(of: partition) == 5..<7)
    }

    @Test func trimmingInsideABatchDeletesOnlyItsFirstRecords() throws {
        let log = try TestLog()
        let partition = try log.create("journal", ["retention.ms": "-1"])
        try log.append([(partition, numbered(0..<2)), (partition, numbered(2..<6))])
        for first in [3, 5] {
            try log.trim(partition, before: Int64(first))
            let expected = (first..<6).map { Entry(Int64($0), nil, "record \($0);") }
            #expect(try log.read(partition) == expected && log.stores("record \(first - 1);"))
            try log.sweep(at: 0)
            #expect(try log.read(partition) == expected && !log.stores("record \(first - 1);"))
        }
    }

    /// The daemon trims the journal after each snapshot, on another thread.
    @Test func aTrimDuringASweepIsNoProblem() throws {
        let log = try TestLog()
        let partition = try log.create("journal", ["retention.ms": "-1"])
        try log.append([0, 2, 4].map { (partition, numbered($0..<$0 + 2)) })
        try log.trim(partition, before: 2)
        try log.sweep(at: 0) {
            #expect(throws: Never.self) { try log.trim(partition, before: 5) }
            return false
        }
        try log.sweep(at: 0)
        #expect(try log.read(partition) == [Entry(5, nil, "record 5;")] && !log.stores("record 4;"))
    }

    @Test func theRecordsOfADeletedTopicAreFreed() throws {
        let log = try TestLog()
        let before = try log.create("before")
        let deleted = try log.create("deleted", partitions: 2)
        let after = try log.create("after")
        for partition in [before, after] { try log.append([(nil, "kept")], to: partition) }
        for number: Int32 in 0...1 {
            try log.append(numbered(0..<30, padding: 50_000), to: TopicPartition(topic: "deleted", partition: number))
        }
        try log.log.admin().delete(["deleted"])
        try log.create("deleted")
        try log.append([(nil, "kept")], to: deleted)
        try log.sweep(at: 0)
        #expect(try log.rowCount() == 3)
        for partition in [before, deleted, after] { #expect(try log.read(partition) == [Entry(0, nil, "kept")]) }
    }

    #if SLOW_TESTS
    @Test func theFileShrinksAfterABurst() throws {
        let log = try TestLog()
        let partition = try log.create("events", ["retention.ms": "\(day)"])
        try log.append(numbered(0..<400, padding: 50_000), to: partition)
        try log.append(numbered(400..<401), to: partition, at: day)
        #expect(try log.sweeper.status.bytes > 20_000_000)
        try log.sweep(at: day)
        try log.sweeper.stop()
        // The sweeper leaves 4 MiB of free pages for the next records.
        #expect(try log.sweeper.status.bytes < 5_000_000)
        #expect(try log.read(partition) == [Entry(400, nil, "record 400;")])
    }

    @Test func theFilesStopGrowingUnderSteadyTraffic() throws {
        let log = try TestLog(scrubInterval: 10 * hour)
        let events = try log.create("events", ["retention.ms": "\(3 * hour)"])
        let journal = try log.create("journal", ["retention.ms": "-1"])
        let state = try log.create("state", ["cleanup.policy": "compact"])
        let states: TestLog.Batch = (0..<1_500).map { ("key \($0 % 50)", String(repeating: ".", count: 100)) }
        let records = numbered(0..<20, padding: 10_000)
        var sizes: [Int64] = []
        for hours: Int64 in 0..<60 {
            try log.append([(events, records), (journal, records), (state, states)], at: hours * hour)
            try log.trim(journal, before: hours * 20)
            try log.sweep(at: hours * hour)
            sizes.append(try log.sweeper.status.bytes)
        }
        // Of 36 MB, at most 3 MB are kept at a time. The write-ahead log takes up to 5 MB.
        #expect(sizes.allSatisfy { $0 < 10_000_000 }, "\(sizes)")
        #expect(sizes[30...].max() ?? 0 < (sizes[..<30].max() ?? 0) + 1_000_000, "\(sizes)")
    }
    #endif
}
