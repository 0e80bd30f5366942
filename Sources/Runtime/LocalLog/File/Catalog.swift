// The partitions of the log, with the offsets that each holds.
import SQLite
import Worker

struct StoredPartition: Sendable {
    let name: TopicPartition
    /// Never reused, so a recreated topic has none of its predecessor's batches or committed offsets.
    let id: Int64
    /// The log start offset. Records below it are invisible, and wait for the sweeper.
    let first: Int64
    /// The offset of the next record.
    let next: Int64
    /// Only below this offset may records be missing.
    let compactedUntil: Int64

    static let offsetBits: Int64 = 44
    static let maxOffset: Int64 = 1 << offsetBits - 1

    /// A batch's row id is that of its last offset, so the table's own order is the only index that the log needs.
    static func rowID(of offset: Int64, in id: Int64) -> Int64 { id << offsetBits | offset }

    fileprivate static let query = "SELECT topic, number, id, first, next, compacted_until FROM partitions"

    fileprivate init(_ row: Database.Row) {
        name = TopicPartition(topic: row.text(0), partition: Int32(truncatingIfNeeded: row.number(1)))
        (id, first, next, compactedUntil) = (row.number(2), row.number(3), row.number(4), row.number(5))
    }

    init(_ name: TopicPartition, in database: Database) throws {
        let found = try database.rows(
            Self.query + " WHERE topic = ? AND number = ?", .text(name.topic), .number(Int64(name.partition)),
            read: StoredPartition.init)
        guard let partition = found.first else { throw TransportFailure.missing(name) }
        self = partition
    }
}

/// All partitions as of one commit.
struct Catalog: Sendable {
    let partitions: [TopicPartition: StoredPartition]

    init(_ database: Database) throws(DatabaseFailure) {
        let rows = try database.rows(StoredPartition.query, read: StoredPartition.init)
        partitions = Dictionary(rows.map { ($0.name, $0) }) { $1 }
    }

    var partitionCounts: [String: Int32] { partitions.keys.reduce(into: [:]) { $0[$1.topic, default: 0] += 1 } }

    func partition(_ name: TopicPartition) throws(TransportFailure) -> StoredPartition {
        guard let partition = partitions[name] else { throw .missing(name) }
        return partition
    }
}

extension TransportFailure {
    static func missing(_ partition: TopicPartition) -> TransportFailure { .missing("\(partition) does not exist") }
}
