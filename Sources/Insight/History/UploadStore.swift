// Stores the confirmed uploads, the answers that each leaves for the next file with the same columns, and the sales that
// imports left out for having no customer. It also notes which columns the file of each imported order had. The file is
// created when it is first written.
import Glibc
import Model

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
        CREATE TABLE IF NOT EXISTS exports (updated_at INTEGER PRIMARY KEY, exported_at INTEGER);
        CREATE TABLE IF NOT EXISTS guests (at INTEGER PRIMARY KEY, count INTEGER, amount INTEGER);
        CREATE TABLE IF NOT EXISTS orders (
            layout INTEGER, at INTEGER, tag INTEGER, file INTEGER, PRIMARY KEY (layout, at, tag)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS readings (layout TEXT PRIMARY KEY, files BLOB, answers BLOB);
        CREATE TABLE IF NOT EXISTS uploads (
            id TEXT UNIQUE, at INTEGER, author TEXT, files BLOB, sent INTEGER, new INTEGER, changed INTEGER,
            known INTEGER, doubts_amount INTEGER, layout TEXT, answers BLOB)
        """
    private let path: String

    package init(in folder: String) { path = "\(folder)/uploads.db" }

    package init(file: String) { path = file }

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
            if record.isSent { try database.run("DELETE FROM readings WHERE layout = ?", .text(record.layout)) }
            try database.run(
                "DELETE FROM uploads WHERE rowid NOT IN (SELECT rowid FROM uploads ORDER BY rowid DESC LIMIT ?)",
                .number(Int64(Self.capacity)))
        }
    }

    /// Notes how a command has read the files that it sent. That holds until the next sending of this layout.
    package func save(answers: [String], files: [String], of layout: Digest) throws(DatabaseFailure) {
        try open().run(
            "REPLACE INTO readings VALUES (?, ?, ?)", .text(layout.description), Self.list(files), Self.list(answers))
    }

    /// Returns the files and answers that apply to the next files of this layout. `uploads` has the newest first. One
    /// that broke off counts too, because only the same answers complete it.
    package func rememberedReading(of layout: String?, among uploads: [UploadRecord]) -> UploadRecord? {
        (try? laterReading(of: layout)) ?? uploads.first(where: { $0.layout == layout })
    }

    /// Returns the files and answers of a command that has sent this layout since its latest upload.
    private func laterReading(of layout: String?) throws(DatabaseFailure) -> UploadRecord? {
        guard let layout, access(path, F_OK) == 0 else { return nil }
        var record: UploadRecord?
        try open().run("SELECT files, answers FROM readings WHERE layout = ?", .text(layout)) { row in
            record = UploadRecord(id: "", time: 0, author: nil, files: Self.strings(row.bytes(0)))
            record?.answers = Self.strings(row.bytes(1))
        }
        return record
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

    /// Returns the true times of the exports whose zone was corrected, by the update times that their orders have kept.
    package func exportTimes() throws(DatabaseFailure) -> [Int64: Int64] {
        if access(path, F_OK) != 0, errno == ENOENT { return [:] }
        var times: [Int64: Int64] = [:]
        try open().run("SELECT * FROM exports") { times[$0.number(0)] = $0.number(1) }
        return times
    }

    package func save(exportTimes: [Int64: Int64]) throws(DatabaseFailure) {
        for (updatedAt, exportedAt) in exportTimes {
            try open().run("REPLACE INTO exports VALUES (?, ?)", .number(updatedAt), .number(exportedAt))
        }
    }

    /// Notes the orders of one file. A known order stays with the file that has first listed it.
    package func save(_ orders: [(id: String, time: Int64)], of layout: Digest) throws(DatabaseFailure) {
        let database = try open()
        try database.transaction { () throws(DatabaseFailure) in
            var file: Int64 = 0
            try database.run("SELECT coalesce(max(file), 0) + 1 FROM orders") { file = $0.number(0) }
            for (id, time) in orders {
                try database.run(
                    "INSERT OR IGNORE INTO orders VALUES (?, ?, ?, ?)", Self.key(layout), .number(time),
                    .number(Self.tag(id)), .number(file))
            }
        }
    }

    /// Says whether only files of other layouts are known, and which order ids of a period this layout has had. As long
    /// as no other layout is known, all orders are taken for this one's, including those of release 0.5.0.
    package func orders(of layout: Digest, in period: ClosedRange<Int64>) throws(DatabaseFailure)
        -> (isNew: Bool, contains: (String) -> Bool)
    {
        if access(path, F_OK) != 0, errno == ENOENT { return (false, { _ in true }) }
        let database = try open()
        var (hasOwn, hasOthers) = (false, false)
        try database.run(
            "SELECT layout = ? FROM uploads WHERE sent UNION SELECT layout = ? FROM (SELECT DISTINCT layout FROM orders)",
            .text(layout.description), Self.key(layout)
        ) { row in
            if row.number(0) != 0 { hasOwn = true } else { hasOthers = true }
        }
        if !hasOthers { return (false, { _ in true }) }
        let file = try files(of: layout, in: period)
        return (!hasOwn, { file($0) != nil })
    }

    /// Returns a function that gives the number of the file that has first listed an order id of this layout and period.
    package func files(of layout: Digest, in period: ClosedRange<Int64>) throws(DatabaseFailure) -> (String) -> Int64? {
        if access(path, F_OK) != 0, errno == ENOENT { return { _ in nil } }
        var byTag: [Int64: Int64] = [:]
        try open().run(
            "SELECT tag, min(file) FROM orders WHERE layout = ? AND at BETWEEN ? AND ? GROUP BY tag", Self.key(layout),
            .number(period.lowerBound), .number(period.upperBound)
        ) { byTag[$0.number(0)] = $0.number(1) }
        return { byTag[Self.tag($0)] }
    }

    private static func key(_ layout: Digest) -> Database.Value { .number(Int64(bitPattern: layout.low)) }

    /// An order's id may contain its customer's, so only a short hash is kept.
    private static func tag(_ id: String) -> Int64 { Int64(Int32(truncatingIfNeeded: Digest(of: Array(id.utf8)).low)) }

    /// Forgets all that was stored since a copy. Nil stands for a store that did not exist yet.
    package func rewind(to copy: UploadStore?) throws(DatabaseFailure) {
        let database = try open()
        // Opening a copy adds the tables that an earlier release did not have.
        try copy?.open().close()
        if let copy { try database.run("ATTACH ? AS earlier", .text(copy.path)) }
        try database.transaction { () throws(DatabaseFailure) in
            for table in ["exports", "guests", "orders", "readings", "uploads"] {
                try database.execute("DELETE FROM \(table)")
                if copy != nil { try database.execute("INSERT INTO \(table) SELECT * FROM earlier.\(table)") }
            }
            // An upload is recorded when it is confirmed, which is just before its copy is made.
            try database.execute("DELETE FROM uploads WHERE NOT sent AND rowid = (SELECT max(rowid) FROM uploads)")
        }
    }

    /// The file is opened each time, so that a damaged one can be moved away without a restart.
    private func open() throws(DatabaseFailure) -> Database {
        let database = try Database(store: path)
        try database.execute("PRAGMA synchronous = EXTRA")
        try database.prepareSchema(Self.schema, version: 3, purpose: "uploads")
        return database
    }

    private static func list(_ strings: [String]) -> Database.Value { .bytes(strings.flatMap { $0.utf8 + [0] }) }

    private static func strings(_ list: [UInt8]) -> [String] {
        list.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }
}

extension UploadRecord {
    private static let optOutLayout = "opt-outs="

    /// How many people opted out, if the files were lists of opt-outs. Such files have no layout to remember, so the
    /// number is stored in its place.
    package var optOuts: Int64? {
        get { layout.hasPrefix(Self.optOutLayout) ? Int64(layout.dropFirst(Self.optOutLayout.count)) : nil }
        set { if let newValue { layout = "\(Self.optOutLayout)\(newValue)" } }
    }
}
