// Stores the confirmed uploads, the answers that each leaves for the next file with the same columns, and the sales that
// imports left out for having no customer. The file is created when it is first written.
import Glibc

package struct UploadRecord: Sendable, Equatable {
    package var id: String
    /// When the upload was confirmed, in ms since 1970.
    package var time: Int64
    /// The user who confirmed it, or nil for a user without a name.
    package var author: String?
    package var files: [String]
    package var isSent = false
    /// How many of its orders were new, had changed, or were already known.
    package var new: Int64 = 0, changed: Int64 = 0, known: Int64 = 0
    package var doubtsAmount = false
    /// The digest of the tables' headers.
    package var layout = ""
    package var answers: [String] = []

    package init(id: String, time: Int64, author: String?, files: [String]) {
        (self.id, self.time, self.author, self.files) = (id, time, author, files)
    }
}

/// The number and the net amount of sales and refunds without a customer, by the start of their quarter of an hour.
package typealias GuestSales = [Int64: (count: Int, amount: Int64)]

package struct UploadStore: Sendable {
    package static let capacity = 1_000
    private static let schema = """
        CREATE TABLE IF NOT EXISTS guests (at INTEGER PRIMARY KEY, count INTEGER, amount INTEGER);
        CREATE TABLE IF NOT EXISTS uploads (
            id TEXT UNIQUE, at INTEGER, author TEXT, files BLOB, sent INTEGER, new INTEGER, changed INTEGER,
            known INTEGER, doubts_amount INTEGER, layout TEXT, answers BLOB)
        """
    private let path: String

    package init(in folder: String) { path = "\(folder)/uploads.db" }

    /// Returns the newest first.
    package func all() throws(DatabaseFailure) -> [UploadRecord] {
        if access(path, F_OK) != 0, errno == ENOENT { return [] }
        var records: [UploadRecord] = []
        try open().run("SELECT * FROM uploads ORDER BY rowid DESC") { row in
            var record = UploadRecord(
                id: row.text(0), time: row.number(1), author: row.nonEmptyText(2), files: Self.strings(row.bytes(3)))
            (record.isSent, record.doubtsAmount) = (row.number(4) != 0, row.number(8) != 0)
            (record.new, record.changed, record.known) = (row.number(5), row.number(6), row.number(7))
            (record.layout, record.answers) = (row.text(9), Self.strings(row.bytes(10)))
            records.append(record)
        }
        return records
    }

    /// Replaces the record with the same id, and deletes the oldest ones beyond the capacity.
    package func save(_ record: UploadRecord) throws(DatabaseFailure) {
        let database = try open()
        try database.transaction { () throws(DatabaseFailure) in
            try database.run(
                "REPLACE INTO uploads VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", .text(record.id), .number(record.time),
                record.author.map { .text($0) } ?? .none, Self.list(record.files), .number(record.isSent ? 1 : 0),
                .number(record.new), .number(record.changed), .number(record.known),
                .number(record.doubtsAmount ? 1 : 0), .text(record.layout), Self.list(record.answers))
            try database.run(
                "DELETE FROM uploads WHERE rowid NOT IN (SELECT rowid FROM uploads ORDER BY rowid DESC LIMIT ?)",
                .number(Int64(Self.capacity)))
        }
    }

    package func guestSales() throws(DatabaseFailure) -> GuestSales {
        if access(path, F_OK) != 0, errno == ENOENT { return [:] }
        var sales: GuestSales = [:]
        try open().run("SELECT * FROM guests") { sales[$0.number(0)] = (Int($0.number(1)), $0.number(2)) }
        return sales
    }

    /// Files may overlap, so a quarter of an hour replaces the stored one, unless a file's edge has cut it short.
    package func save(_ sales: GuestSales) throws(DatabaseFailure) {
        let database = try open()
        try database.transaction { () throws(DatabaseFailure) in
            for (time, sale) in sales {
                try database.run(
                    """
                    INSERT INTO guests VALUES (?, ?, ?) ON CONFLICT (at)
                    DO UPDATE SET count = excluded.count, amount = excluded.amount WHERE excluded.count >= count
                    """, .number(time), .number(Int64(sale.count)), .number(sale.amount))
            }
        }
    }

    /// The file is opened each time, so that a damaged one can be moved away without a restart.
    private func open() throws(DatabaseFailure) -> Database {
        let database = try Database(store: path)
        try database.execute("PRAGMA synchronous = EXTRA")
        try database.prepareSchema(Self.schema, version: 2, purpose: "uploads")
        return database
    }

    private static func list(_ strings: [String]) -> Database.Value { .bytes(strings.flatMap { $0.utf8 + [0] }) }

    private static func strings(_ list: [UInt8]) -> [String] {
        list.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }
}
