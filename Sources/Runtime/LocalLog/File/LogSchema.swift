// The tables of log.db. docs/development/formats/log.md describes each column.
import Model
import SQLite
import Threads
import Worker

enum LogSchema {
    static let version: Int64 = 1

    static let layout = "PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL"

    /// With `synchronous = NORMAL`, a power cut would take back acknowledged webhooks and delivered events. The cache
    /// is small, because most pages are read once, and because each commit empties the cache of other connections.
    static let connectionSettings = """
        PRAGMA synchronous = FULL; PRAGMA secure_delete = ON; PRAGMA cache_size = -512;
        PRAGMA journal_size_limit = 16777216
        """

    static func batchTable(_ name: String) -> String {
        "CREATE TABLE \(name) (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)"
    }

    static func create(in database: Database) throws(DatabaseFailure) {
        let tables = """
            CREATE TABLE meta (cluster_id TEXT NOT NULL, scrubbed_at INTEGER NOT NULL);
            INSERT INTO meta VALUES ('\(Digest.random())', \(TrustedClock.systemClocks().real));
            CREATE TABLE partitions (
                id INTEGER PRIMARY KEY AUTOINCREMENT, topic TEXT NOT NULL, number INTEGER NOT NULL,
                first INTEGER NOT NULL DEFAULT 0, next INTEGER NOT NULL DEFAULT 0,
                compacted_until INTEGER NOT NULL DEFAULT 0, UNIQUE (topic, number));
            CREATE TABLE settings (topic TEXT, name TEXT, value TEXT NOT NULL, PRIMARY KEY (topic, name)) WITHOUT ROWID;
            CREATE TABLE offsets (
                group_id TEXT, partition INTEGER, next INTEGER NOT NULL, PRIMARY KEY (group_id, partition)) WITHOUT ROWID;
            CREATE TABLE producers (name TEXT PRIMARY KEY, epoch INTEGER NOT NULL) WITHOUT ROWID;
            \(batchTable("batches")); \(batchTable("old_batches"))
            """
        try database.prepareSchema(tables, version: version, purpose: "topics")
    }
}

extension Database {
    func settings(of topic: String) throws(DatabaseFailure) -> [String: String] {
        let pairs = try rows("SELECT name, value FROM settings WHERE topic = ?", .text(topic)) {
            ($0.text(0), $0.text(1))
        }
        return Dictionary(pairs) { $1 }
    }

    func committedOffsets(of group: String, in partitions: [TopicPartition]) throws(DatabaseFailure)
        -> [TopicPartition: Int64]
    {
        var offsets: [TopicPartition: Int64] = [:]
        for partition in partitions {
            offsets[partition] = try number(
                """
                SELECT offsets.next FROM offsets JOIN partitions ON id = partition
                WHERE group_id = ? AND topic = ? AND number = ?
                """, .text(group), .text(partition.topic), .number(Int64(partition.partition)))
        }
        return offsets
    }
}
