// A thin wrapper around an SQLite file, with atomic transactions.
import CSQLite
import Glibc

package struct DatabaseFailure: Error, Equatable, Sendable {
    package var text: String
    /// Whether the file is corrupt or is not a database.
    package var isCorrupt = false

    package init(text: String, isCorrupt: Bool = false) { (self.text, self.isCorrupt) = (text, isCorrupt) }
}

/// An SQLite connection. Only one thread may use it at a time.
package final class Database: StatementRunner {
    /// Only `borrowed` keeps the compiler from checking that values are safe to share.
    package enum Value: @unchecked Sendable {
        case number(Int64)
        case real(Double)
        case text(String)
        case bytes([UInt8])
        /// Bytes that are not copied, and so must stay valid while the statement runs. They must not be empty.
        case borrowed(UnsafeRawBufferPointer)
        case none
    }

    /// A result row. It is valid only during the callback that receives it.
    package struct Row {
        fileprivate let statement: OpaquePointer

        package func number(_ column: Int32) -> Int64 { sqlite3_column_int64(statement, column) }

        package func real(_ column: Int32) -> Double { sqlite3_column_double(statement, column) }

        package func isNull(_ column: Int32) -> Bool { sqlite3_column_type(statement, column) == SQLITE_NULL }

        package func text(_ column: Int32) -> String { String(decoding: bytes(column), as: UTF8.self) }

        package func nonEmptyText(_ column: Int32) -> String? { bytes(column).isEmpty ? nil : text(column) }

        package func bytes(_ column: Int32) -> [UInt8] { [UInt8](borrowedBytes(column)) }

        /// SQLite's own copy of the value, which is only as long-lived as the row.
        package func borrowedBytes(_ column: Int32) -> UnsafeRawBufferPointer {
            let start = sqlite3_column_blob(statement, column)
            return UnsafeRawBufferPointer(start: start, count: Int(sqlite3_column_bytes(statement, column)))
        }
    }

    /// The connection, or nil once it is closed.
    private var pointer: OpaquePointer?
    /// The first corruption error that SQLite reported, if any.
    package private(set) var damage: String?
    /// Prepared statements cached by their SQL, so that each is prepared only once.
    private var statements: [String: OpaquePointer] = [:]

    /// The path of a database that exists only in memory. If a file's path follows, a store begins as its copy.
    package static let inMemory = ":memory:"

    /// Opens the file, and creates it if it does not exist.
    package init(_ path: String) throws(DatabaseFailure) {
        var pointer: OpaquePointer?
        let flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX
        let code = sqlite3_open_v2(path, &pointer, flags, nil)
        guard let pointer, code == SQLITE_OK else {
            let text = pointer.map { String(cString: sqlite3_errmsg($0)) } ?? "out of memory"
            sqlite3_close_v2(pointer)
            throw DatabaseFailure(text: "\(path): \(text)")
        }
        self.pointer = pointer
        sqlite3_busy_timeout(pointer, 10_000)
    }

    /// Opens a store's file, and throws if it was emptied, which SQLite would mistake for a new database. A missing file
    /// is created with the pragmas in `layout`, and gets its name only when it has a header. If it is private, only its
    /// owner may read it. SQLite gives its other files the same permissions.
    package convenience init(store path: String, layout: String = "", isPrivate: Bool = false) throws(DatabaseFailure) {
        if path.hasPrefix(Database.inMemory) {
            try self.init(Database.inMemory)
            if path == Database.inMemory {
                try execute(layout)
            } else {
                try load(path.trimmingPrefix(Database.inMemory))
            }
            return
        }
        var status = stat()
        if stat(path, &status) == 0 {
            // SQLite takes a single byte for nothing too.
            if status.st_size <= 1 { throw DatabaseFailure(text: "the file is empty", isCorrupt: true) }
        } else if errno == ENOENT {
            let temporaryPath = "\(path).\(UInt32.random(in: 0 ... .max)).new"
            defer { unlink(temporaryPath) }
            try (try? Database(temporaryPath))?.execute(
                "\(layout); PRAGMA application_id = \(Int32.random(in: 1 ... .max))")
            if isPrivate { chmod(temporaryPath, 0o600) }
            // Unlike a rename, this never replaces a file that another process has just created. If it fails, opening
            // creates the file or reports why it cannot.
            link(temporaryPath, path)
        }
        try self.init(path)
        if try number("PRAGMA page_count") == 0 { try execute(layout) }
    }

    private func load(_ path: Substring) throws(DatabaseFailure) {
        let source = try Database(String(path))
        defer { source.close() }
        guard let copy = sqlite3_backup_init(pointer, "main", source.pointer, "main") else {
            throw failure(SQLITE_ERROR)
        }
        let code = sqlite3_backup_step(copy, -1)
        sqlite3_backup_finish(copy)
        if code != SQLITE_DONE { throw failure(code) }
    }

    deinit { close() }

    /// A random number that a store shares with its copies. It is 0 if release 0.3.0 or earlier created the store.
    package func identity() throws(DatabaseFailure) -> Int64 { try number("PRAGMA application_id") ?? 0 }

    /// Closes the connection, so that the file can be moved. All later statements fail.
    package func close() {
        for statement in statements.values { sqlite3_finalize(statement) }
        sqlite3_close_v2(pointer)
        (statements, pointer) = ([:], nil)
    }

    private func failure(_ code: Int32) -> DatabaseFailure {
        guard let pointer else { return DatabaseFailure(text: "the file is being replaced") }
        let text = String(cString: sqlite3_errmsg(pointer))
        // SQLite reports an invalid format number in the file's header as a generic error.
        let isCorrupt = [SQLITE_CORRUPT, SQLITE_NOTADB].contains(code & 0xFF) || text == "unsupported file format"
        if isCorrupt { damage = damage ?? text }
        return DatabaseFailure(text: text, isCorrupt: isCorrupt)
    }

    /// Reads every page, and throws if one is damaged. Other statements notice damage only in the pages that they use.
    package func checkIntegrity() throws(DatabaseFailure) {
        let result = try rows("PRAGMA integrity_check(1)") { $0.text(0) }.last
        if result != "ok" { throw DatabaseFailure(text: "database disk image is malformed", isCorrupt: true) }
    }

    /// Executes one or more statements that have no parameters.
    package func execute(_ sql: String) throws(DatabaseFailure) {
        let code = sqlite3_exec(pointer, sql, nil, nil, nil)
        if code != SQLITE_OK { throw failure(code) }
    }

    package func run(
        _ sql: String, all values: [Value], body: (Row) -> Void = { _ in }
    ) throws(DatabaseFailure) {
        try scan(sql, all: values) {
            body($0)
            return true
        }
    }

    /// Runs a query until `wantsMore` returns false for a row.
    package func scan(_ sql: String, all values: [Value], while wantsMore: (Row) -> Bool) throws(DatabaseFailure) {
        let statement = try prepared(sql)
        defer {
            sqlite3_reset(statement)
            sqlite3_clear_bindings(statement)
        }
        for (index, value) in values.enumerated() { bind(value, at: Int32(index + 1), of: statement) }
        while true {
            let code = sqlite3_step(statement)
            if code == SQLITE_DONE { return }
            if code != SQLITE_ROW { throw failure(code) }
            if !wantsMore(Row(statement: statement)) { return }
        }
    }

    /// The number of rows that the latest statement inserted, updated or deleted.
    package var changedRows: Int { Int(sqlite3_changes(pointer)) }

    /// Inserts rows of integers. `values` holds one row after another. This is several times faster than one statement
    /// per row.
    package func insert(into table: String, columns: Int, _ values: [Int64]) throws(DatabaseFailure) {
        let row = "(\(Array(repeating: "?", count: columns).joined(separator: ",")))"
        var next = 0
        for rows in [100, 1] {
            let statement = try prepared(
                "INSERT INTO \(table) VALUES \(Array(repeating: row, count: rows).joined(separator: ","))")
            while next + rows * columns <= values.count {
                for index in 0..<rows * columns {
                    sqlite3_bind_int64(statement, Int32(index + 1), values[next + index])
                }
                let code = sqlite3_step(statement)
                defer { sqlite3_reset(statement) }
                if code != SQLITE_DONE { throw failure(code) }
                next += rows * columns
            }
        }
    }

    private func prepared(_ sql: String) throws(DatabaseFailure) -> OpaquePointer {
        if let cached = statements[sql] { return cached }
        var statement: OpaquePointer?
        let code = sqlite3_prepare_v2(pointer, sql, -1, &statement, nil)
        guard let statement, code == SQLITE_OK else { throw failure(code) }
        statements[sql] = statement
        return statement
    }

    private func bind(_ value: Value, at index: Int32, of statement: OpaquePointer) {
        switch value {
        case .number(let number): sqlite3_bind_int64(statement, index, number)
        case .real(let real): sqlite3_bind_double(statement, index, real)
        case .text(let text): _ = rfmd_sqlite_bind_text(statement, index, text, Int32(text.utf8.count))
        case .bytes(let bytes): _ = rfmd_sqlite_bind_bytes(statement, index, bytes, Int32(bytes.count))
        case .borrowed(let bytes): sqlite3_bind_blob(statement, index, bytes.baseAddress, Int32(bytes.count), nil)
        case .none: sqlite3_bind_null(statement, index)
        }
    }

    /// Runs `body` in a transaction, which is rolled back if anything throws.
    package func transaction<Result>(
        _ body: () throws(DatabaseFailure) -> Result
    ) throws(DatabaseFailure) -> Result {
        try transaction(failingWith: { $0 }, body)
    }

    /// The same for a `body` with errors of its own. `convert` turns a failure to begin or to commit into one of them.
    package func transaction<Result, Failure>(
        failingWith convert: (DatabaseFailure) -> Failure, _ body: () throws(Failure) -> Result
    ) throws(Failure) -> Result {
        do { try execute("BEGIN IMMEDIATE") } catch { throw convert(error) }
        do throws(Failure) {
            let result = try body()
            do throws(DatabaseFailure) { try execute("COMMIT") } catch { throw convert(error) }
            return result
        } catch {
            try? execute("ROLLBACK")
            throw error
        }
    }

    /// Runs the SQL in `schema` if the file is new or has an older schema version. Throws if the file has a newer
    /// version than `newest`, which is `version` unless later steps follow. `purpose` names the file's contents in that
    /// error.
    package func prepareSchema(_ schema: String, version: Int64, newest: Int64? = nil, purpose: String)
        throws(DatabaseFailure)
    {
        let found = try number("PRAGMA user_version") ?? 0
        if found > newest ?? version {
            throw DatabaseFailure(
                text: "the \(purpose) were written by a newer rfmd: run that version, or move the file away")
        }
        if found >= version { return }
        try transaction { () throws(DatabaseFailure) in
            // Another process may have created the tables in the meantime.
            if try number("PRAGMA user_version") ?? 0 >= version { return }
            try execute(schema)
            try execute("PRAGMA user_version = \(version)")
        }
    }
}
