// The steps of one sweep that delete whole stretches of the log. Each can be interrupted, and the next sweep goes on.
import Glibc
import Model
import SQLite
import Threads
import Worker

struct Sweep {
    struct Stopped: Error {}

    let file: LogFile
    let now: Int64
    let isStopping: () -> Bool

    /// Runs one short transaction, and then leaves the lock to others for three times as long. Otherwise each of their
    /// commits would wait for a whole slice, and webhooks would queue up for as long as a large sweep lasts.
    func slice<Result: Sendable>(_ body: (Database) throws -> Result) throws -> Result {
        if isStopping() { throw Stopped() }
        var lockedAt: Int64 = 0
        let result = try file.write { database in
            lockedAt = TrustedClock.monotonic()
            return try body(database)
        }
        // After a stall of the disk, an unlimited rest would delay a stop.
        let restMilliseconds = min(250, 1 + 3 * (TrustedClock.monotonic() - lockedAt))
        usleep(UInt32(restMilliseconds * 1_000))
        return result
    }

    /// Calls `body` for about a megabyte of rows at a time, with their last id, until the table has none in the range.
    /// `body` must remove them.
    func drain(_ table: String, ids: ClosedRange<Int64>, _ body: (Database, Int64) throws -> Void) throws {
        while true {
            var (last, bytes): (Int64?, Int64) = (nil, 0)
            try file.read { database in
                try database.scan(
                    "SELECT id, length(bytes) FROM \(table) WHERE id BETWEEN ? AND ? ORDER BY id",
                    all: [.number(ids.lowerBound), .number(ids.upperBound)]
                ) { row in
                    (last, bytes) = (row.number(0), bytes + row.number(1))
                    return bytes < Page.maxBytes
                }
            }
            guard let last else { return }
            try slice { try body($0, last) }
        }
    }

    private func deleteBatches(of id: Int64, through offset: Int64) throws {
        let first = StoredPartition.rowID(of: 0, in: id)
        try drain("batches", ids: first...StoredPartition.rowID(of: offset, in: id)) { database, last in
            try database.run("DELETE FROM batches WHERE id BETWEEN ? AND ?", .number(first), .number(last))
        }
    }

    /// Deletes the batches of topics that no longer exist.
    func deleteOrphans() throws {
        var id: Int64 = 0
        while let rowID = try file.read({ database in
            try database.number(
                "SELECT min(id) FROM batches WHERE id >= ?", .number(StoredPartition.rowID(of: 0, in: id + 1)))
        }) {
            id = rowID >> StoredPartition.offsetBits
            if try file.catalog().partitions.values.contains(where: { $0.id == id }) { continue }
            try deleteBatches(of: id, through: StoredPartition.maxOffset)
        }
    }

    /// Hides the batches that were appended longer ago than `retention.ms`. Returns a problem if it has to spare some,
    /// because they have not been read.
    func expire(_ partition: StoredPartition, _ settings: [String: String]) throws -> String? {
        guard let retention = Int64(settings[TopicSetting.retention] ?? ""), retention >= 0 else { return nil }
        let expired = try firstOffset(of: partition, from: partition.first, appendedAfter: now - retention)
        var first = expired
        if let group = settings[TopicSetting.awaitedGroup] {
            let committed = try file.read { try $0.committedOffsets(of: group, in: [partition.name]) }
            first = min(expired, max(partition.first, committed[partition.name] ?? 0))
        }
        if first > partition.first { try slice { try $0.raiseFirstOffset(of: partition, to: first) } }
        if first == expired { return nil }
        return "\(partition.name) keeps \(Int(expired - first).counted("record")) beyond its retention, because rfmd "
            + "has not read that far, so an erasure may miss its deadline"
    }

    /// Returns where the first batch begins that is younger than `time`, or the partition's end.
    func firstOffset(of partition: StoredPartition, from: Int64, appendedAfter time: Int64) throws -> Int64 {
        // Most sweeps need only the first batch.
        var (next, maxBytes) = (from, 1)
        while next < partition.next {
            if isStopping() { throw Stopped() }
            let page = try Page(next..<partition.next, of: partition, in: file, maxBytes: maxBytes)
            defer { withExtendedLifetime(page) {} }
            if let batch = page.batches.first(where: { $0.appendedAt > time }) { return max(next, batch.base) }
            (next, maxBytes) = (page.end, Page.maxBytes)
        }
        return partition.next
    }

    /// Deletes the records below the log start offset.
    func deleteHiddenRecords(of name: TopicPartition) throws {
        guard let partition = try file.catalog().partitions[name], partition.first > 0 else { return }
        try deleteBatches(of: partition.id, through: partition.first - 1)
        if partition.first == partition.next { return }
        do {
            let page = try Page(partition.first..<partition.first + 1, of: partition, in: file)
            try rewrite(page, of: partition) { _, record in record.offset >= partition.first }
        } catch let failure as TransportFailure {
            // The daemon may have trimmed the partition again meanwhile. The next sweep then goes on from there.
            if try file.catalog().partitions[name]?.first == partition.first { throw failure }
        }
    }

    /// Removes the records of a page that `keeps` rejects. With `compactedUntil`, it also stamps the batches that keep a
    /// tombstone for the first time, and records that offsets may now be missing below that one.
    @discardableResult
    func rewrite(
        _ page: Page, of partition: StoredPartition, compactedUntil: Int64? = nil,
        keeping keeps: (RecordBatch, RawRecord) -> Bool
    ) throws -> Int {
        defer { withExtendedLifetime(page) {} }
        var changes: [(id: Int64, bytes: ByteBuffer?)] = []
        var keptCount = 0
        // After a gap, the page may end with a batch that is too young to be compacted.
        for batch in page.batches where batch.base < compactedUntil ?? .max {
            var (kept, hasDropped) = ([RecordBatch.Entry](), false)
            try file.translatingErrors {
                try batch.forEachEntry { if keeps(batch, $0.record) { kept.append($0) } else { hasDropped = true } }
            }
            keptCount += kept.count
            let needsStamp = compactedUntil != nil && batch.compactedAt == 0 && kept.contains { $0.record.value == nil }
            guard hasDropped || needsStamp else { continue }
            let bytes =
                kept.isEmpty ? nil : batch.rewritten(with: kept, compactedAt: needsStamp ? now : batch.compactedAt)
            changes.append((StoredPartition.rowID(of: batch.last, in: partition.id), bytes))
        }
        if changes.isEmpty && compactedUntil ?? 0 <= partition.compactedUntil { return keptCount }
        try slice { database in
            for (id, bytes) in changes {
                if let bytes {
                    try database.run("UPDATE batches SET bytes = ? WHERE id = ?", .borrowed(bytes.bytes), .number(id))
                } else {
                    try database.run("DELETE FROM batches WHERE id = ?", .number(id))
                }
            }
            try database.run(
                "UPDATE partitions SET compacted_until = ?1 WHERE id = ?2 AND compacted_until < ?1",
                .number(compactedUntil ?? 0), .number(partition.id))
        }
        withExtendedLifetime(changes) {}
        return keptCount
    }

    /// Shortens the file by its unused pages, except for some that the next records will need anyway.
    func returnFreePages() throws {
        while try file.read({ try $0.number("PRAGMA freelist_count") }) ?? 0 > 1_024 {
            try slice { try $0.execute("PRAGMA incremental_vacuum(256)") }
        }
    }
}
