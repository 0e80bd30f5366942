// Collects the records of one transaction in memory, and appends them to the file.
import SQLite
import Threads
import Worker

final class PendingRecords {
    /// The records for one partition.
    final class Run {
        let target: TopicPartition
        fileprivate var batches = [BatchBuilder()]
        /// The size of each record, and its index among all pending records.
        fileprivate var sizes: [(index: Int, bytes: Int)] = []
        /// The offset of the first record, once it is appended.
        fileprivate(set) var base: Int64 = 0

        fileprivate init(_ target: TopicPartition) { self.target = target }

        var count: Int64 { Int64(sizes.count) }
    }

    /// The records with these indexes exceed their topic's `max.message.bytes`.
    struct Oversized: Error {
        var indexes: [Int]
        var topic: String
    }

    private var runs: [TopicPartition: Run] = [:]
    private(set) var count = 0
    private(set) var bytes = 0

    func run(for target: TopicPartition) -> Run {
        if let run = runs[target] { return run }
        let run = Run(target)
        runs[target] = run
        return run
    }

    /// `headers` comes from `RecordBatch.encode`.
    func add(
        to run: Run, key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?, headers: [UInt8], timestamp: Int64?
    ) {
        if run.batches[run.batches.count - 1].isFull { run.batches.append(BatchBuilder()) }
        run.batches[run.batches.count - 1].add(key: key, value: value, headers: headers, timestamp: timestamp)
        let size = (key?.count ?? 0) + (value?.count ?? 0) + headers.count
        run.sizes.append((count, size))
        count += 1
        bytes += size
    }

    /// Appends the records within the caller's transaction. Returns the partitions that grew.
    func append(to database: Database, at time: Int64) throws -> [TopicPartition] {
        var oversized: Oversized?
        for run in runs.values {
            let partition = try StoredPartition(run.target, in: database)
            let settings = try database.settings(of: run.target.topic)
            let limit = Int(settings[TopicSetting.maxMessageBytes] ?? "") ?? .max
            let indexes = run.sizes.filter { $0.bytes > limit }.map(\.index)
            if !indexes.isEmpty {
                oversized = Oversized(indexes: (oversized?.indexes ?? []) + indexes, topic: run.target.topic)
            }
            if oversized != nil { continue }
            run.base = partition.next
            var next = partition.next
            for batch in run.batches {
                let bytes = batch.sealed(
                    base: next, at: time, usesAppendTime: settings[TopicSetting.timestampType] == "LogAppendTime")
                next += batch.count
                try database.run(
                    "INSERT INTO batches VALUES (?, ?)", .number(StoredPartition.rowID(of: next - 1, in: partition.id)),
                    .borrowed(bytes))
            }
            try database.run("UPDATE partitions SET next = ? WHERE id = ?", .number(next), .number(partition.id))
        }
        if let oversized { throw oversized }
        return Array(runs.keys)
    }
}

extension LogFile {
    /// Stores records that come from outside the daemon, unless the disk is nearly full or the file is damaged. The
    /// repair of a damaged file discards it, so a record that it took would be lost although it was acknowledged.
    func appendInput(_ records: PendingRecords, usesReserve: Bool = false) throws(TransportFailure) {
        if records.count == 0 { return }
        if let problem = usesReserve ? damage : problem { throw .fatal(problem) }
        let grown = try write { database in
            do { return try records.append(to: database, at: clock.now()) } catch let error as PendingRecords.Oversized
            {
                throw TransportFailure.fatal("a record is too large for the topic '\(error.topic)'")
            }
        }
        listeners.notify(of: grown)
    }
}
