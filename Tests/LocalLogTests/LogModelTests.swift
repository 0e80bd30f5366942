// Applies random appends, trims, sweeps and reopenings both to the log and to a plain list of records, and compares them.
import TestSupport
import Testing
import Worker

@Suite struct LogModelTests {
    /// One partition, kept in the most obvious way.
    private struct Model {
        struct Record {
            var entry: Entry
            var appendedAt: Int64
            /// When a tombstone's retention began.
            var keptSince: Int64?
        }

        let partition: TopicPartition
        let settings: [String: String]
        var records: [Record] = []
        var range: Range<Int64> = 0..<0

        init(_ topic: String, _ settings: [String: String]) {
            (partition, self.settings) = (TopicPartition(topic: topic, partition: 0), settings)
        }

        mutating func append(_ batch: TestLog.Batch, at time: Int64) {
            for (key, value) in batch {
                records.append(Record(entry: Entry(range.upperBound, key, value), appendedAt: time))
                range = range.lowerBound..<range.upperBound + 1
            }
        }

        mutating func trim(before offset: Int64) {
            range = max(offset, range.lowerBound)..<range.upperBound
            records.removeAll { $0.entry.offset < offset }
        }

        mutating func sweep(at now: Int64) {
            if settings["cleanup.policy"] == "compact" { return compact(at: now) }
            guard let retention = Int64(settings["retention.ms"] ?? ""), retention >= 0 else { return }
            trim(before: records.first { $0.appendedAt > now - retention }?.entry.offset ?? range.upperBound)
        }

        private mutating func compact(at now: Int64) {
            let settled = records.filter { $0.appendedAt <= now - 30 * minute }
            records = records.compactMap { record in
                if record.appendedAt > now - 30 * minute { return record }
                if settled.contains(where: { $0.entry.key == record.entry.key && $0.entry.offset > record.entry.offset }
                ) {
                    return nil
                }
                if record.entry.value != nil { return record }
                var tombstone = record
                tombstone.keptSince = record.keptSince ?? now
                return now - (tombstone.keptSince ?? now) < 2 * hour ? tombstone : nil
            }
        }
    }

    private static let topics = [
        Model("expiring", ["retention.ms": "\(3 * hour)"]), Model("journal", ["retention.ms": "-1"]),
        Model(
            "state",
            ["cleanup.policy": "compact", "max.compaction.lag.ms": "\(hour)", "delete.retention.ms": "\(2 * hour)"]),
    ]

    private func randomBatch(_ random: inout RandomSource) -> TestLog.Batch {
        (0..<random.int(1...random.pick([1, 1, 5, 40]))).map { _ in
            let padding = String(repeating: ".", count: random.one(in: 5) ? random.int(0...20_000) : 0)
            return ("key \(random.int(0...5))", random.one(in: 3) ? nil : "\(random.next())\(padding)")
        }
    }

    /// Reads with a consumer, a few records at a time.
    private func consume(_ partition: TopicPartition, from offset: Int64, limit: Int, _ log: TestLog) throws -> [Entry]
    {
        let source = try log.consumer()
        try source.assign([partition: offset])
        var entries: [Entry] = []
        while true {
            var records: [RawRecord] = []
            let end = try source.take(partition, limit: limit, into: &records)
            try #require(records.count <= limit && (end != nil || !records.isEmpty))
            entries += records.map(Entry.init)
            source.release(records[...])
            if end != nil { return entries }
        }
    }

    @Test(arguments: 1...TestMode.choose(quick: 1, short: 3, long: 100) as ClosedRange<UInt64>)
    func theLogHoldsWhatTheModelHolds(seed: UInt64) throws {
        var (random, models, now) = (RandomSource(seed: seed), Self.topics, Int64(0))
        let log = try TestLog(scrubInterval: 5 * hour)
        for model in models { try log.create(model.partition.topic, model.settings) }
        // Compaction is due at every sweep, because they are at least `max.compaction.lag.ms` apart.
        var nextSweep = hour
        for step in 0..<150 {
            now += random.int64(0...30) * minute
            let index = random.pick([0, 1, 2, 2])
            let partition = models[index].partition
            switch random.int(0...19) {
            case 0: log.close()
            case 1:
                try log.log.admin().delete([partition.topic])
                try log.create(partition.topic, models[index].settings)
                models[index] = Self.topics[index]
            case 2...3:
                let offset = random.int64(0...models[index].range.upperBound)
                try log.trim(partition, before: offset)
                models[index].trim(before: offset)
            case 4...10 where now >= nextSweep:
                if random.one(in: 2) { try log.sweep(at: now, stoppingAfter: random.int(0...15)) }
                try log.sweep(at: now)
                for index in models.indices { models[index].sweep(at: now) }
                nextSweep = now + hour
            default:
                let batch = randomBatch(&random)
                try log.append(batch, to: partition, at: now)
                models[index].append(batch, at: now)
            }
            for model in models {
                let (expected, read) = (model.records.map(\.entry), try log.read(model.partition))
                let place: Comment = "step \(step), \(model.partition)"
                try #require(try log.range(of: model.partition) == model.range, place)
                try #require(read.map(\.offset) == expected.map(\.offset), place)
                let from = random.int64(model.range.lowerBound...model.range.upperBound)
                let consumed = try consume(model.partition, from: from, limit: random.int(1...20), log)
                let isIntact = read == expected && consumed == expected.filter { $0.offset >= from }
                try #require(isIntact, place)
            }
        }
    }
}
