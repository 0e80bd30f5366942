// Keeps blocks of bytes in an unnamed temporary file, for exports that may be too large for memory.
import Synchronization

package final class Spool: Sendable {
    private let state = Mutex<(database: Database?, failure: DatabaseFailure?)>((nil, nil))

    package init() {}

    /// Returns false if the block cannot be stored. Every later read then throws, so no reader misses a block.
    @discardableResult
    package func append(_ block: [UInt8]) -> Bool {
        let stored: Void? = try? access { database throws(DatabaseFailure) in
            if !block.isEmpty { try database.run("INSERT INTO blocks VALUES (?)", .bytes(block)) }
        }
        return stored != nil
    }

    /// Returns a block, or nil if `index` is past the last one.
    package func block(_ index: Int) throws(DatabaseFailure) -> [UInt8]? {
        try access { database throws(DatabaseFailure) in
            var block: [UInt8]?
            try database.run("SELECT * FROM blocks WHERE rowid = ?", .number(Int64(index + 1))) { block = $0.bytes(0) }
            return block
        }
    }

    private func access<Value: Sendable>(_ body: (Database) throws(DatabaseFailure) -> Value) throws(DatabaseFailure)
        -> Value
    {
        try state.withLock { state throws(DatabaseFailure) in
            if let failure = state.failure { throw failure }
            do throws(DatabaseFailure) {
                let database = if let open = state.database { open } else { try Database(temporary: "blocks (bytes)") }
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
