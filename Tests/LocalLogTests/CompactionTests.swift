// Tests that compaction keeps the latest record of each key, and everything that a reader may still be about to read.
import SQLite
import Testing
import Worker

@testable import LocalLog

@Suite struct CompactionTests {
    private let log: TestLog
    private let partition: TopicPartition

    init() throws {
        log = try TestLog()
        partition = try log.create(
            "state", ["cleanup.policy": "compact", "max.compaction.lag.ms": "\(2 * hour)", "retention.ms": "1"])
    }

    /// Compacts as a new process does, whose first sweep is always due, and returns the remaining offsets.
    private func offsetsAfterCompaction(at time: Int64) throws -> [Int64] {
        log.close()
        try log.sweep(at: time)
        return try log.read(partition).map(\.offset)
    }

    @Test func theLatestRecordsKeepTheirOrderAndOffsets() throws {
        try log.append([("a", "1"), ("b", "1"), (nil, "no key"), ("c", "1")], to: partition)
        try log.append([("a", "2")], to: partition)
        try log.append([("", "1"), ("b", "2"), ("a", "3"), ("", "2")], to: partition)
        try log.sweep(at: hour)
        let expected = [
            Entry(2, nil, "no key"), Entry(3, "c", "1"), Entry(6, "b", "2"), Entry(7, "a", "3"), Entry(8, "", "2"),
        ]
        #expect(try log.read(partition) == expected)
        #expect(try log.range(of: partition) == 0..<9 && log.rowCount() == 2)

        // A consumer may start in a gap.
        let source = try log.consumer()
        try source.assign([partition: 4])
        var records: [RawRecord] = []
        #expect(try source.take(partition, limit: 10, into: &records) == 9)
        #expect(records.map(Entry.init) == Array(expected[2...]))
        source.release(records[...])
    }

    @Test func aRecordOutlivesItsSuccessorByHalfAnHour() throws {
        try log.append([("a", "old")], to: partition, at: 0)
        try log.append([("a", "new")], to: partition, at: day)
        #expect(try offsetsAfterCompaction(at: day + 30 * minute - 1) == [0, 1])
        #expect(try offsetsAfterCompaction(at: day + 30 * minute) == [1])
    }

    @Test func aShortLagShortensTheGraceAndMakesCompactionDue() throws {
        let urgent = try log.create("urgent", ["cleanup.policy": "compact", "max.compaction.lag.ms": "\(2 * minute)"])
        try log.append([("a", "1"), ("a", "2")], to: urgent, at: 0)
        try log.append([("a", "3")], to: urgent, at: 1)
        try log.sweep(at: minute)
        #expect(try log.read(urgent).map(\.offset) == [1, 2])
        try log.sweep(at: 3 * minute - 1)
        #expect(try log.read(urgent).map(\.offset) == [1, 2])
        try log.sweep(at: 3 * minute)
        #expect(try log.read(urgent).map(\.offset) == [2])
    }

    @Test func aTombstoneStaysForADayAfterTheRecordsThatItDeletes() throws {
        try log.append([("a", "1"), ("b", "1")], to: partition)
        try log.append([("a", nil)], to: partition)
        #expect(try offsetsAfterCompaction(at: 10 * day) == [1, 2])
        #expect(try offsetsAfterCompaction(at: 11 * day - 1) == [1, 2])
        #expect(try offsetsAfterCompaction(at: 11 * day) == [1])

        // A consumer still reaches the end, although no record is there.
        let source = try log.consumer()
        try source.assign([partition: 2])
        var records: [RawRecord] = []
        #expect(try source.take(partition, limit: 10, into: &records) == 3 && records.isEmpty)
    }

    @Test func aTombstoneAfterAGapAlsoStaysForADay() throws {
        try log.append([("a", "1")], to: partition)
        try log.append([("b", nil)], to: partition)
        #expect(try offsetsAfterCompaction(at: day) == [0, 1])
        #expect(try offsetsAfterCompaction(at: 2 * day) == [0])
        try log.append([("a", nil)], to: partition, at: 3 * day)
        #expect(try offsetsAfterCompaction(at: 3 * day) == [0, 2])
        #expect(try offsetsAfterCompaction(at: 4 * day) == [2])
        #expect(try offsetsAfterCompaction(at: 5 * day) == [])
    }

    /// Appends several pages of records, and returns all of them and those that compaction must keep.
    private func appendPages() throws -> (all: [Entry], kept: [Entry]) {
        let padding = String(repeating: ".", count: 10_000)
        let all = (0..<400).map { Entry(Int64($0), "key \($0 * $0 % 151)", $0 % 7 == 0 ? nil : "\($0)\(padding)") }
        try log.append(all.map { ($0.key, $0.value) }, to: partition)
        return (all, all.filter { entry in all.last { $0.key == entry.key }?.offset == entry.offset })
    }

    @Test func moreKeysThanFitIntoMemoryTakeSeveralPasses() throws {
        let kept = try appendPages().kept
        let file = try log.file
        var compaction = Compaction(
            try file.catalog().partition(partition), try file.read { try $0.settings(of: "state") },
            Sweep(file: file, now: log.start + hour) { false })
        compaction.maxKeys = 1
        #expect(try compaction.run().keptRecords == kept.count)
        #expect(try log.read(partition) == kept)
    }

    @Test func anInterruptedCompactionChangesNoValueAndIsCompletedLater() throws {
        let (all, kept) = try appendPages()
        var (steps, counts) = (0, Set<Int>())
        while try log.sweep(at: hour, stoppingAfter: steps) {
            let read = try log.read(partition)
            #expect(read.allSatisfy { all[Int($0.offset)] == $0 } && kept.allSatisfy(read.contains))
            counts.insert(read.count)
            steps += 1
        }
        #expect(counts.contains { kept.count < $0 && $0 < all.count }, "no compaction stopped midway")
        #expect(try log.read(partition) == kept)
    }
}
