// Keeps blocks of bytes in an unnamed temporary file, for exports that may be too large for memory.
import Synchronization

package final class ExportFile: Sendable {
    private let state = Mutex<(database: Database?, failure: DatabaseFailure?)>((nil, nil))
    private let isSorted = Atomic(false)
    private static let table = "blocks (key, id, bytes)"

    package init() {}

    /// Returns false if the block cannot be stored. Every later read then throws, so no reader misses a block.
    @discardableResult
    package func append(_ block: [UInt8], key: Int64 = 0, id: [UInt8] = []) -> Bool {
        let stored: Void? = try? access { database throws(DatabaseFailure) in
            try database.run("INSERT INTO blocks VALUES (?, ?, ?)", .number(key), .bytes(id), .bytes(block))
        }
        return stored != nil
    }

    /// Sorts the blocks by key and then by id. Call it once, after the last `append`.
    package func sort(idsDescend: Bool) throws(DatabaseFailure) {
        let order = "SELECT rowid AS block FROM blocks ORDER BY key, id \(idsDescend ? "DESC" : "ASC")"
        try access { database throws(DatabaseFailure) in try database.execute("CREATE TABLE sorted AS \(order)") }
        isSorted.store(true, ordering: .releasing)
    }

    /// Returns a block, or nil if `index` is past the last one.
    package func block(_ index: Int) throws(DatabaseFailure) -> [UInt8]? {
        try access { database throws(DatabaseFailure) in
            var block: [UInt8]?
            let sql =
                isSorted.load(ordering: .acquiring)
                ? "SELECT bytes FROM sorted JOIN blocks ON blocks.rowid = block WHERE sorted.rowid = ?"
                : "SELECT bytes FROM blocks WHERE rowid = ?"
            try database.run(sql, .number(Int64(index + 1))) { block = $0.bytes(0) }
            return block
        }
    }

    private func access<Value: Sendable>(_ body: (Database) throws(DatabaseFailure) -> Value) throws(DatabaseFailure)
        -> Value
    {
        try state.withLock { state throws(DatabaseFailure) in
            if let failure = state.failure { throw failure }
            do throws(DatabaseFailure) {
                let database = if let open = state.database { open } else { try Database(temporary: ExportFile.table) }
                state.database = database
                return try body(database)
            } catch {
                state.failure = error
                throw error
            }
        }
    }
}

extension Database {
    /// Creates a database with one table. SQLite moves it to an unnamed file once it outgrows the page cache.
    package convenience init(temporary table: String) throws(DatabaseFailure) {
        try self.init("")
        try execute("PRAGMA journal_mode = OFF; CREATE TABLE \(table); BEGIN")
    }
}

extension DatabaseFailure {
    /// The message for a failure of a temporary database.
    package var temporaryFileText: String { "cannot use a temporary file in $TMPDIR or /var/tmp: \(text)" }
}
