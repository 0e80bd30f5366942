// Removes the last bytes of deleted records from the file, for erasure.
//
// SQLite zeroes what it deletes, but not the stale copies that it leaves in a page when it moves rows between pages. It
// does zero every page that it frees. So a scrub moves all batches to a new table, and drops the old one. `VACUUM` would
// do the same, but blocks all writers until it ends, and needs twice the space.
import Model
import SQLite
import Worker

extension Sweep {
    func isScrubDue(every interval: Int64) throws -> Bool {
        let last = try file.read { try $0.number("SELECT scrubbed_at FROM meta") } ?? 0
        // The last scrub lies ahead if the clock was wrong then.
        return abs(now - last) >= interval
    }

    /// The first half of a scrub.
    func moveBatches() throws {
        try slice { database in
            try database.execute(
                """
                DROP TABLE old_batches; ALTER TABLE batches RENAME TO old_batches; \(LogSchema.batchTable("batches"))
                """)
        }
        try finishMove()
        try slice { try $0.execute("DROP TABLE old_batches; \(LogSchema.batchTable("old_batches"))") }
    }

    /// The second half removes the earlier versions of the pages, which are still in both files.
    func finishScrub(begunAt time: Int64) throws {
        guard try file.emptyWriteAheadLog() else {
            throw TextFailure(
                text:
                    "another program keeps reading \(file.folder.logPath), so deleted records stay in it and its files "
                    + "grow: end that program, which may be sqlite3 or a command that was suspended")
        }
        try slice { try $0.run("UPDATE meta SET scrubbed_at = ?", .number(time)) }
    }

    func finishMove() throws {
        try drain("old_batches", ids: 0...Int64.max) { database, last in
            try database.run("INSERT INTO batches SELECT * FROM old_batches WHERE id <= ?", .number(last))
            try database.run("DELETE FROM old_batches WHERE id <= ?", .number(last))
        }
    }
}

extension LogFile {
    /// Copies the write-ahead log into the main file, and truncates it. Returns false if a reader still needs it.
    func emptyWriteAheadLog() throws(TransportFailure) -> Bool {
        try withWriter { database in
            // Every writer waits meanwhile, so a reader that was suspended gets little patience.
            let patience = try database.number("PRAGMA busy_timeout") ?? 0
            try database.execute("PRAGMA busy_timeout = 500")
            defer { try? database.execute("PRAGMA busy_timeout = \(patience)") }
            return try database.number("PRAGMA wal_checkpoint(TRUNCATE)") == 0
        }
    }
}
