// Reads and rewrites the Kafka offsets in any database of the cockpit or the sender.
import Delivery
import SQLite
import Worker

struct StoredOffset {
    let table: String
    let partition: TopicPartition
    let next: Int64

    func moved(to next: Int64) -> StoredOffset { StoredOffset(table: table, partition: partition, next: next) }

    /// A queue's last sync may lie far back, but no record before the queue's own offset is read again.
    func reachable(among rows: [StoredOffset]) -> Int64 {
        max(next, rows.first { $0.table == "offsets" && $0.partition == partition }?.next ?? 0)
    }
}

extension Database {
    private func has(table: String) throws(DatabaseFailure) -> Bool {
        try number("SELECT 1 FROM sqlite_master WHERE name = ?", .text(table)) != nil
    }

    func storedOffsets() throws(DatabaseFailure) -> [StoredOffset] {
        var rows: [StoredOffset] = []
        for table in ["positions", "offsets", "synced_offsets"] where try has(table: table) {
            try run("SELECT topic, partition, next FROM \(table) WHERE partition >= 0") {
                let partition = TopicPartition(topic: $0.text(0), partition: Int32(clamping: $0.number(1)))
                rows.append(StoredOffset(table: table, partition: partition, next: $0.number(2)))
            }
        }
        return rows
    }

    func belongs(to cluster: String) throws(DatabaseFailure) -> Bool {
        guard try has(table: "cluster") else { return false }
        return try number("SELECT 1 FROM cluster WHERE name = ?", .text(cluster)) != nil
    }

    func store(_ rows: [StoredOffset], of cluster: String) throws(DatabaseFailure) {
        try transaction { () throws(DatabaseFailure) in
            try execute("CREATE TABLE IF NOT EXISTS cluster (name TEXT); DELETE FROM cluster")
            try run("INSERT INTO cluster VALUES (?)", .text(cluster))
            for table in Set(rows.map(\.table)) { try execute("DELETE FROM \(table) WHERE partition >= 0") }
            for row in rows { try store([row.partition: row.next], in: row.table) }
        }
    }
}
