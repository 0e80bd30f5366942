// Remembers what was last written of each order, so that only changes are written. The file is disposable: without it,
// every order is written once more, and still counts once.
import Disk
import Glibc
import Intake
import SQLite

final class PulledOrderStore {
    typealias Order = (id: String, placedAt: Int64?)

    struct Row {
        /// The digest of the latest record, or 0 if the order must be written again.
        var digest: Int64
        /// The update time that rfmd got with that record.
        var dated: Int64
        /// Identifies the latest read that had the order. It is `Int64.max` once the order is removed, and -1 while
        /// a webhook overrides it.
        var seen: Int64
    }

    private static let schema = """
        CREATE TABLE orders (
            id TEXT PRIMARY KEY, digest INTEGER, dated INTEGER, seen INTEGER, placed INTEGER, batch INTEGER
        ) WITHOUT ROWID;
        CREATE TABLE progress (batch INTEGER, source INTEGER, id_rule INTEGER);
        INSERT INTO progress VALUES (0, 0, 0);
        """

    let database: Database
    private let path: String
    private let lock: FileLock

    init(_ path: String, lock: FileLock) throws(DatabaseFailure) {
        // SQLite would apply a deleted file's write-ahead log to the new file.
        if access(path, F_OK) != 0 { Self.delete(path) }
        let opened: Database
        do { opened = try Self.open(path) } catch {
            guard error.isCorrupt else { throw error }
            Self.delete(path)
            opened = try Self.open(path)
        }
        (database, self.path, self.lock) = (opened, path, lock)
    }

    deinit {
        database.close()
        if database.damage != nil { Self.delete(path) }
    }

    private static func open(_ path: String) throws(DatabaseFailure) -> Database {
        let database = try Database(store: path, isPrivate: true)
        try database.execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -8192")
        try database.prepareSchema(schema, version: 1, purpose: "digests of the fetched orders")
        // Every poll looks for these few rows.
        try database.execute("CREATE INDEX IF NOT EXISTS overridden ON orders (id) WHERE seen = -1")
        return database
    }

    private static func delete(_ path: String) {
        for suffix in ["", "-wal", "-shm"] { unlink(path + suffix) }
    }

    /// Forgets the digests of the records that `stored` does not cover, and returns the mark with which to continue.
    func resume(at stored: PullMark, source: UInt64, mapping: UInt64, findsDeletions: Bool) throws(DatabaseFailure)
        -> PullMark
    {
        try database.transaction { () throws(DatabaseFailure) in
            var mark = stored
            let batch = try database.number("SELECT batch FROM progress") ?? 0
            // The numbers never fall, or an old copy of the file would reuse those that a backup has.
            mark.batch = max(batch, stored.batch)
            // Another mapping needs the history again, including the unchanged orders, as if the file were lost.
            (mark.source, mark.file) = (source ^ mapping, try database.identity() ^ Int64(bitPattern: mapping))
            if mark.file != stored.file || batch < stored.batch {
                try forgetDigests(afterBatch: 0)
                (mark.passBeganAt, mark.passEndedAt, mark.position) = (0, 0, nil)
            } else if batch > stored.batch {
                try forgetDigests(afterBatch: stored.batch)
            }
            if mark.source != stored.source { mark.restartHistory() }
            let fingerprint = Int64(bitPattern: source)
            // Another shop would say of this shop's orders that they do not exist.
            if findsDeletions, try database.number("SELECT source FROM progress") != fingerprint {
                try database.execute("DELETE FROM orders")
            }
            try database.run("UPDATE progress SET batch = ?, source = ?", .number(mark.batch), .number(fingerprint))
            return mark
        }
    }

    func forgetDigests(afterBatch batch: Int64) throws(DatabaseFailure) {
        try database.run("UPDATE orders SET digest = 0, seen = 0 WHERE batch > ?", .number(batch))
    }

    func row(of id: String) throws(DatabaseFailure) -> Row? {
        try database.rows("SELECT digest, dated, seen FROM orders WHERE id = ?", .text(id)) {
            Row(digest: $0.number(0), dated: $0.number(1), seen: $0.number(2))
        }.first
    }

    func save(_ row: Row, of id: String, placedAt: Int64?, batch: Int64) throws(DatabaseFailure) {
        try database.run(
            "REPLACE INTO orders VALUES (?, ?, ?, ?, ?, ?)", .text(id), .number(row.digest), .number(row.dated),
            .number(row.seen), placedAt.map { .number($0) } ?? Database.Value.none, .number(batch))
    }

    func save(seen: Int64, of id: String) throws(DatabaseFailure) {
        try database.run("UPDATE orders SET seen = ? WHERE id = ?", .number(seen), .text(id))
    }

    func save(batch: Int64) throws(DatabaseFailure) {
        try database.run("UPDATE progress SET batch = ?", .number(batch))
    }

    /// Notes that a webhook of this time overrides the order, unless a later record is known to have been written.
    func noteWebhook(about id: String, at time: Int64) throws(DatabaseFailure) {
        try database.run(
            "UPDATE orders SET digest = 0, seen = -1, dated = max(dated, ?) WHERE id = ? AND (dated <= ? OR digest = 0)",
            .number(time), .text(id), .number(time))
    }

    /// The choice is random, so that orders whose requests always fail cannot block the others.
    func overriddenOrders(limit: Int64) throws(DatabaseFailure) -> [Order] {
        try database.rows("SELECT id, placed FROM orders WHERE seen = -1 ORDER BY random() LIMIT ?", .number(limit)) {
            (id: $0.text(0), placedAt: $0.isNull(1) ? nil : $0.number(1))
        }
    }

    func firstOrder(after id: String, unseenSince time: Int64) throws(DatabaseFailure) -> Order? {
        try database.rows(
            "SELECT id, placed FROM orders WHERE id > ? AND seen < ? ORDER BY id LIMIT 1", .text(id), .number(time)
        ) { (id: $0.text(0), placedAt: $0.isNull(1) ? nil : $0.number(1)) }.first
    }
}
