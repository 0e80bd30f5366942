// Consecutive batches of one partition, copied out of the file in one read transaction and verified.
import Model
import SQLite
import Worker

/// Owns the bytes of its batches and records, so that no caller ever holds a transaction open.
final class Page {
    private let buffer = ByteBuffer()
    private(set) var batches: [RecordBatch] = []
    /// The offset at which reading continues.
    private(set) var end: Int64 = 0
    /// The encoded headers of the records that `records` has returned, by offset. Most records have none.
    private var headers: [Int64: UnsafeRawBufferPointer] = [:]

    static let maxBytes = 1 << 20

    /// While the sweeper scrubs the file, some batches are in the old table.
    private static let query = """
        SELECT id, bytes FROM batches WHERE id BETWEEN ?1 AND ?2
        UNION ALL SELECT id, bytes FROM old_batches WHERE id BETWEEN ?1 AND ?2 ORDER BY id
        """

    /// Reads the batches that cover `offsets`, but no further one after `maxBytes`. Throws `.fatal` if the first offset
    /// is no longer in the partition.
    init(_ offsets: Range<Int64>, of partition: StoredPartition, in file: LogFile, maxBytes: Int = Page.maxBytes)
        throws(TransportFailure)
    {
        var rows: [(last: Int64, bytes: Range<Int>)] = []
        let current = try file.read { database in
            let current = try StoredPartition(partition.name, in: database)
            guard current.id == partition.id, offsets.lowerBound >= current.first else {
                throw TransportFailure.gone(offsets.lowerBound, of: partition.name)
            }
            let ids = [offsets.lowerBound, StoredPartition.maxOffset].map {
                Database.Value.number(StoredPartition.rowID(of: $0, in: partition.id))
            }
            end = current.next
            try database.scan(Self.query, all: ids) { row in
                let (start, last) = (buffer.count, row.number(0) & StoredPartition.maxOffset)
                buffer.append(contentsOf: row.borrowedBytes(1))
                rows.append((last, start..<buffer.count))
                if buffer.count < maxBytes && last + 1 < offsets.upperBound { return true }
                end = last + 1
                return false
            }
            return current
        }
        try file.translatingErrors {
            for (last, range) in rows {
                let bytes = UnsafeRawBufferPointer(rebasing: buffer.bytes[range])
                batches.append(try RecordBatch(bytes, last: last, of: partition.name))
            }
            try requireNoGap(from: max(offsets.lowerBound, current.compactedUntil), in: partition.name)
        }
    }

    private func requireNoGap(from first: Int64, in partition: TopicPartition) throws(DatabaseFailure) {
        var expected = first
        for batch in batches where batch.base <= expected { expected = max(expected, batch.last + 1) }
        if expected >= end { return }
        throw DatabaseFailure(text: "offset \(expected) of \(partition) is missing", isCorrupt: true)
    }

    /// Returns the records with these offsets. They are valid as long as this page, and `Page.of` leads back to it.
    func records(in offsets: Range<Int64>, of file: LogFile) throws(TransportFailure) -> [RawRecord] {
        let handle = OpaquePointer(Unmanaged.passUnretained(self).toOpaque())
        var records: [RawRecord] = []
        try file.translatingErrors {
            for batch in batches {
                try batch.forEachEntry(handle: handle) { entry in
                    guard offsets.contains(entry.record.offset) else { return }
                    records.append(entry.record)
                    if !entry.headers.isEmpty { headers[entry.record.offset] = entry.headers }
                }
            }
        }
        return records
    }

    static func of(_ record: RawRecord) -> Page {
        guard let handle = record.message else { preconditionFailure("a record does not come from the embedded log") }
        return Unmanaged<Page>.fromOpaque(UnsafeRawPointer(handle)).takeUnretainedValue()
    }

    func headers(of record: RawRecord) -> [RecordHeader] {
        headers.isEmpty ? [] : headers[record.offset].map(RecordBatch.decodeHeaders) ?? []
    }
}

extension TransportFailure {
    static func gone(_ offset: Int64, of partition: TopicPartition) -> TransportFailure {
        .fatal("\(partition): the records at offset \(offset) are gone")
    }
}
