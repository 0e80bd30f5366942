// Tests that a scrub leaves no byte of a deleted id in the log's files, and that readers and writers do not notice it.
import Foundation
import TestSupport
import Testing
import Worker

@testable import LocalLog

#if SLOW_TESTS
@Suite struct ScrubTests {
    /// Writes unique ids to interleaved partitions, and deletes them in every way that the log has.
    private final class Shop {
        let log: TestLog
        private var random = RandomSource(seed: 1)
        private var lastID = 0
        /// The records that must be readable after the next sweep.
        private var live: [TopicPartition: [Entry]] = [:]
        private var ends: [TopicPartition: Int64] = [:]
        private let trimmed = (0..<6).map { TopicPartition(topic: "trimmed", partition: $0) }
        private let expiring: TopicPartition
        private let compacted: TopicPartition
        private let deleted = TopicPartition(topic: "deleted", partition: 0)

        init(scrubInterval: Int64?) throws {
            log = try TestLog(scrubInterval: scrubInterval)
            try log.create("trimmed", partitions: 6, ["retention.ms": "-1"])
            // A scrub moves a megabyte at a time, so it reaches the topics below this one in a later step.
            let large = try log.create("large", ["retention.ms": "-1"])
            expiring = try log.create("expiring", ["retention.ms": "\(hour)"])
            compacted = try log.create("compacted", ["cleanup.policy": "compact", "max.compaction.lag.ms": "\(hour)"])
            let records = numbered(0..<40, padding: 50_000)
            try log.append(records, to: large)
            live[large] = records.enumerated().map { Entry(Int64($0), $1.key, $1.value) }
        }

        /// Appends batches from a few bytes, which share a page, to several pages.
        func append(_ count: Int, at time: Int64) throws {
            try log.create(deleted.topic)
            var batches: [(TopicPartition, TestLog.Batch)] = []
            let end = lastID + count
            while lastID < end {
                let partition = random.pick(trimmed + [expiring, compacted, compacted, deleted])
                let size = random.one(in: 300) ? random.int(100...1_000) : random.int(1...random.int(1...12))
                batches.append((partition, (0..<size).map { _ in newRecord(in: partition) }))
            }
            try log.append(batches, at: time)
        }

        private func newRecord(in partition: TopicPartition) -> (key: String?, value: String?) {
            lastID += 1
            let padding = String(repeating: ".", count: random.int(0...100))
            let entry = Entry(ends[partition, default: 0], "key \(random.int(0...2_000))", "id#\(lastID);\(padding)")
            ends[partition, default: 0] += 1
            live[partition, default: []].append(entry)
            return (entry.key, entry.value)
        }

        /// The next sweep must be at least an hour after the last append.
        func deleteMost() throws {
            for partition in trimmed {
                let entries = live[partition] ?? []
                live[partition] = Array(entries[(entries.count * 2 / 3)...])
                try log.trim(partition, before: entries[entries.count * 2 / 3].offset)
            }
            try log.log.admin().delete([deleted.topic])
            (live[deleted], ends[deleted], live[expiring]) = (nil, nil, [])
            var keys: Set<String?> = []
            live[compacted] = live[compacted]?.reversed().filter { keys.insert($0.key).inserted }.reversed()
        }

        func appendOne(at time: Int64) throws { try log.append([newRecord(in: trimmed[0])], to: trimmed[0], at: time) }

        func expectLiveRecords() throws {
            for (partition, entries) in live {
                let isIntact = try log.read(partition) == entries
                #expect(isIntact, "\(partition)")
            }
        }

        /// Returns the ids in the bytes of both files that no live record has.
        func leftovers() throws -> Set<Int> {
            var found: Set<Int> = []
            for path in [log.log.path, "\(log.log.path)-wal"] {
                found.formUnion(Self.ids(in: [UInt8](FileManager.default.contents(atPath: path) ?? Data())))
            }
            let kept = Self.ids(in: Array(live.values.joined().compactMap(\.value).joined().utf8))
            // Only an id that spans two pages escapes the search.
            #expect(kept.subtracting(found).count < kept.count / 100)
            return found.subtracting(kept)
        }

        private static func ids(in bytes: [UInt8]) -> Set<Int> {
            var (ids, next) = (Set<Int>(), 0)
            bytes.withUnsafeBytes { all in
                guard let start = all.baseAddress else { return }
                while let hash = memchr(start + next, Int32(UInt8(ascii: "#")), all.count - next) {
                    next = UnsafeRawPointer(hash) - start + 1
                    let text = all[max(0, next - 3)..<min(next + 7, all.count)]
                    guard text.starts(with: "id#".utf8), let end = text.firstIndex(of: UInt8(ascii: ";")),
                        let id = Int(String(decoding: all[next..<end], as: UTF8.self))
                    else { continue }
                    ids.insert(id)
                }
            }
            return ids
        }

        /// Whether a scrub has moved some of the batches, but not all.
        func isMidScrub() throws -> Bool { try log.rowCount() != 0 && log.rowCount(in: "old_batches") != 0 }
    }

    /// This is why there is a scrub. If SQLite ever stops leaving copies behind, the other tests here prove nothing.
    @Test func withoutAScrubSomeDeletedIDsStayInTheFile() throws {
        let shop = try Shop(scrubInterval: nil)
        try shop.append(40_000, at: 0)
        try shop.deleteMost()
        try shop.log.sweep(at: day)
        #expect(try shop.log.file.emptyWriteAheadLog())
        let leftovers = try shop.leftovers()
        let id = try #require(leftovers.first)
        #expect(try !shop.log.stores("id#\(id);"))
    }

    /// The first scrub moves live records, and so may itself leave copies for the second to remove.
    @Test func eachScrubLeavesNoDeletedIDAndEveryLiveRecord() throws {
        let shop = try Shop(scrubInterval: day)
        for (days, count): (Int64, Int) in [(0, 40_000), (1, 10_000)] {
            try shop.append(count, at: days * day)
            try shop.deleteMost()
            try shop.log.sweep(at: (days + 1) * day)
            #expect(try shop.leftovers() == [])
            try shop.expectLiveRecords()
        }
    }

    @Test func recordsCanBeReadAndAppendedInTheMiddleOfAScrub() throws {
        let shop = try Shop(scrubInterval: day)
        try shop.append(40_000, at: 0)
        try shop.deleteMost()
        var visits = 0
        try shop.log.sweep(at: day) {
            #expect(throws: Never.self) {
                guard try shop.log.rowCount(in: "old_batches") != 0 else { return }
                if try shop.isMidScrub() { visits += 1 }
                try shop.appendOne(at: day)
                try shop.expectLiveRecords()
            }
            return false
        }
        #expect(visits > 0)
        #expect(try shop.leftovers() == [])
        try shop.expectLiveRecords()
    }

    @Test func anInterruptedScrubLosesNothingAndIsCompletedByTheNextSweep() throws {
        let shop = try Shop(scrubInterval: day)
        try shop.append(40_000, at: 0)
        try shop.deleteMost()
        try shop.log.sweep(at: day) { (try? shop.isMidScrub()) == true }
        shop.log.close()
        try #require(try shop.isMidScrub())
        try shop.expectLiveRecords()
        // Some of these records are in the old table, and some in the new one.
        try shop.deleteMost()
        try shop.log.sweep(at: day + minute)
        #expect(try shop.leftovers() == [])
        try shop.expectLiveRecords()
    }

    @Test func aScrubThatAReaderHoldsUpIsReportedAndWaitsWithoutFillingTheDisk() throws {
        let shop = try Shop(scrubInterval: day)
        try shop.append(2_000, at: 0)
        try shop.deleteMost()
        try shop.log.whileAnotherReaderIsSuspended {
            let sizes = try [day, day + minute].map { time in
                let problems = try shop.log.sweeper.sweep(at: shop.log.start + time)
                #expect(problems.map { $0.hasPrefix("another program keeps reading") } == [true])
                return try shop.log.sweeper.status.bytes
            }
            #expect(sizes[1] == sizes[0])
            #expect(try shop.leftovers().count > 1_000)
        }
        try shop.log.sweep(at: day + 2 * minute)
        #expect(try shop.leftovers() == [])
    }
}
#endif
