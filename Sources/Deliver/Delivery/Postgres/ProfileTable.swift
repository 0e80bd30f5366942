// The SQL of a `postgres` destination (docs/development/formats/queue.md). Records are copied into a temporary table,
// and merged from there in the transaction that stores their offsets. No setting, lock or temporary table outlives its
// transaction, because a connection pooler may give the session to another client after each one (decision 0082).
import Codec
import Model
import SQLClient
import Webhooks
import Worker

package final class ProfileTable {
    typealias Progress = (completeAt: Int64, lastRecords: [String])

    private let connection: PostgresConnection<Pause>
    /// The quoted names of the table, of the table of offsets, and of the columns that rfmd writes.
    private let table: String
    private let offsets: String
    private var columns: [String] = []
    /// The same columns with their types.
    private var definitions: [String] = []
    private var rows = CopyRows(columns: [])
    private var isCopying = false
    private var openedIdentity: [String] = []
    /// The column `last_records`, as this object last read or wrote it.
    private var storedRecords = ""
    /// While this is true, no row becomes contactable. Set it before reading the progress.
    var withholdsConsent = false
    /// Whether a restore holds everything but erasures. A full load follows when that ends.
    var onlyDeletes = false
    /// True if the full load has kept rows that were not in the topic.
    private(set) var hasUnseenRows = false

    /// No configured table has a dot in its name.
    private let staged = #""rfmd.batch""#

    package init(_ destination: Destination, shouldWait: @escaping () -> Bool = { true }) throws(Pause) {
        func quoted(_ name: String) -> String {
            name.split(separator: ".").map(PostgresText.quoted).joined(separator: ".")
        }
        (table, offsets) = (quoted(destination.table), quoted(destination.table + "_offsets"))
        connection = try PostgresConnection(
            url: destination.url?.revealed() ?? "", timeout: destination.timeout, writes: true, shouldWait: shouldWait,
            failure: { .after($0, of: destination) })
    }

    /// Releasing the connection rolls back a transaction that is still open.
    private func begin() throws(Pause) {
        // A waiting ALTER TABLE blocks all readers. Keepalives free the lock of a sender whose machine has failed.
        try connection.run(
            """
            BEGIN ISOLATION LEVEL READ COMMITTED;
            SET LOCAL lock_timeout = '2s'; SET LOCAL statement_timeout = 0; SET LOCAL work_mem = '64MB';
            SET LOCAL jit = off; SET LOCAL tcp_keepalives_idle = 20; SET LOCAL tcp_keepalives_interval = 5
            """)
    }

    private func inTransaction(_ body: () throws(Pause) -> [String]) throws(Pause) -> [String] {
        try begin()
        let result = try body()
        try connection.run("COMMIT")
        return result
    }

    package func contains(_ id: String) throws(Pause) -> Bool {
        if id.utf8.contains(0) { return false }
        let found = try inTransaction { () throws(Pause) in
            try exists(table) ? connection.run("SELECT 1 FROM \(table) WHERE customer_id = $1", id) : []
        }
        return !found.isEmpty
    }

    /// Makes the sender load the whole topic again. It keeps its lease.
    package func forgetOffsets() throws(Pause) {
        _ = try inTransaction { () throws(Pause) in
            try exists(offsets) ? connection.run("LOCK \(offsets); UPDATE \(offsets) SET source = ''") : []
        }
    }

    private func exists(_ name: String) throws(Pause) -> Bool {
        try connection.run("SELECT to_regclass($1)", name) != [""]
    }

    private func attributes(_ expression: String, of name: String? = nil) throws(Pause) -> [String] {
        try connection.run(
            "SELECT \(expression) FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum",
            name ?? table)
    }

    /// Changes when the table is recreated or truncated, or gains or loses a column.
    private func identity() throws(Pause) -> [String] {
        try connection.run("SELECT pg_relation_filenode($1::regclass)", table) + attributes("attnum")
    }

    /// Creates whatever is missing, and tries every privilege. It leaves the transaction open, so a test changes nothing.
    package func prepare(ladders wanted: [String]) throws(Pause) {
        try begin()
        guard [["UTF8"], ["SQL_ASCII"]].contains(try connection.run("SHOW server_encoding")) else {
            throw .misconfigured("the database cannot store every id: use one with the encoding UTF8")
        }
        let isNew = try !exists(table)
        if isNew { try connection.run("CREATE TABLE \(table) (customer_id text PRIMARY KEY)") }
        let existing = try attributes("attname")
        guard isNew || existing.contains("_partition") else {
            throw .misconfigured(
                "rfmd did not create the table \(table), and would delete its rows: set 'table' to another name")
        }
        if try !exists(offsets) {
            try connection.run(
                "CREATE TABLE \(offsets) (source text PRIMARY KEY, complete_at bigint, last_records text)")
        }
        if try !attributes("attname", of: offsets).contains("writer") {
            try connection.run("ALTER TABLE \(offsets) ADD writer text, ADD written_at timestamptz")
        }
        // The comment marks a ladder's column, so that it is set to null once the ladder has been removed.
        let marked = try attributes("CASE col_description(attrelid, attnum) WHEN 'rfmd:ladder' THEN attname END")
        var seen: Set = [""]
        let ladders = (wanted + marked).map { String($0.prefix(CopyRows.nameBytes)) }.filter {
            seen.insert($0).inserted
        }
        var fields = ProfileField.fixed.map { (name: $0.name, type: $0.kind.sqlType) }
        fields.append(("_partition", "integer"))
        fields.insert(contentsOf: ladders.map { ($0, "text") }, at: 1)
        columns = fields.map { PostgresText.quoted($0.name) }
        definitions = zip(columns, fields).map { "\($0) \($1.type)" }
        rows = CopyRows(columns: fields.dropLast().map(\.name))
        for (field, column) in zip(fields, columns) where !existing.contains(field.name) {
            try connection.run("ALTER TABLE \(table) ADD \(column) \(field.type)")
            if ladders.contains(field.name) {
                try connection.run("COMMENT ON COLUMN \(table).\(column) IS 'rfmd:ladder'")
            }
        }
        try connection.run(
            """
            \(staging); \(deletion); \(upsert);
            DELETE FROM \(offsets) WHERE false; INSERT INTO \(offsets) SELECT * FROM \(offsets) WHERE false
            """)
    }

    /// Prepares the table, unless another sender writes to it.
    func open(ladders: [String], as writer: TableWriter) throws(Pause) {
        try prepare(ladders: ladders)
        // Check the lease before taking the lock. Otherwise a waiting sender could take the lock between two
        // transactions of the lease's holder, and make the next one fail.
        try checkLease(for: writer)
        try lock()
        openedIdentity = try identity()
        try connection.run("COMMIT")
    }

    /// Keeps other senders out between transactions.
    private func checkLease(for writer: TableWriter) throws(Pause) {
        let holders = try connection.run(
            "SELECT writer FROM \(offsets) WHERE written_at > clock_timestamp() - $1::interval", TableWriter.lease)
        if !holders.allSatisfy(writer.mayFollow) { throw conflict("The column 'writer' of \(offsets) names it") }
    }

    /// Keeps other senders out until the transaction ends. Release 0.4.0 takes the same lock for its whole session.
    private func lock() throws(Pause) {
        let sql = "SELECT pg_try_advisory_xact_lock(hashtext('rfmd'), to_regclass($1)::oid::int)"
        if try connection.run(sql, table) == ["f"] {
            throw conflict("If rfmd 0.4.0 has left its lock in a connection pooler, restart the pooler")
        }
    }

    private func conflict(_ advice: String) -> Pause {
        .failing("another sender or destination writes to \(table): stop it, or set 'table' to another name. \(advice)")
    }

    private func list(_ prefix: String = "") -> String { columns.map { prefix + $0 }.joined(separator: ",") }
    private var insertion: String { "INSERT INTO \(table) AS t (\(list())) \(latest)" }

    private var staging: String {
        """
        CREATE TEMP TABLE \(staged) (\(definitions.joined(separator: ",")),
            _offset bigint, _timestamp bigint, _tombstone boolean) ON COMMIT DROP
        """
    }

    /// A recount can move a customer to another partition. A tombstone therefore counts only in its own partition, and
    /// the newest of the remaining values wins.
    private var latest: String {
        let id = #"customer_id COLLATE "C""#
        return """
            SELECT DISTINCT ON (\(id)) \(list()) FROM (
                SELECT DISTINCT ON (\(id), _partition) * FROM \(staged) ORDER BY \(id), _partition, _offset DESC
            ) s WHERE NOT _tombstone ORDER BY \(id), _timestamp DESC
            """
    }

    private var upsert: String {
        "\(insertion) ON CONFLICT (customer_id) DO UPDATE SET (\(list())) = (\(list("excluded."))) "
            + "WHERE (\(list("t."))) IS DISTINCT FROM (\(list("excluded.")))"
    }

    /// Deletes the rows that have a tombstone in their own partition. The staged rows have no statistics, so the
    /// wording guides the planner: `ANY (ARRAY(…))` makes it use the primary key, and `IS TRUE` makes it hash the
    /// subquery.
    private var deletion: String {
        """
        DELETE FROM \(table) WHERE customer_id = ANY (ARRAY(SELECT customer_id FROM \(staged) WHERE _tombstone))
            AND ((customer_id, _partition) IN (SELECT customer_id, _partition FROM \(staged) WHERE _tombstone)) IS TRUE
        """
    }

    private func key(_ source: String) -> String {
        ([source] + openedIdentity).joined(separator: " ") + (withholdsConsent ? " paused" : "")
            + (hasUnseenRows ? " unfilled" : "")
    }

    /// Returns nil unless the offsets were stored for this source, and the table has not been recreated or altered
    /// since.
    func progress(in source: String) throws(Pause) -> Progress? {
        let found = try inTransaction { () throws(Pause) in
            try connection.run(
                "SELECT complete_at || ' ' || last_records FROM \(offsets) WHERE source = $1", key(source))
        }
        let words = found.flatMap { $0.split(separator: " ") }.map(String.init)
        storedRecords = words.dropFirst().joined(separator: " ")
        return words.first.flatMap { Int64($0) }.map { ($0, Array(words.dropFirst())) }
    }

    /// Returns false if the record cannot be stored.
    func stage(_ record: RawRecord, partition: Int32) throws -> Bool {
        if rows.buffer.count >= 64 << 10 { try sendRows() }
        return try rows.append(record, partition: partition)
    }

    private func sendRows() throws(Pause) {
        if !exchange(&isCopying, with: true) {
            try begin()
            try lock()
            try connection.run("\(staging); COPY \(staged) FROM STDIN")
        }
        try connection.copy(rows.buffer.bytes)
        rows.buffer.removeAll()
    }

    /// A full load deletes the rows that it has not seen, but only if the topic `isFilled`.
    func commit(_ progress: Progress, in source: String, as writer: TableWriter, isFullLoad: Bool, isFilled: Bool)
        throws
    {
        // Each temporary table leaves dead rows in the system catalogues, so an idle sender creates none.
        let needsMerge = isFullLoad || isCopying || rows.buffer.count > 0
        if needsMerge {
            try sendRows()
            try connection.endCopy()
            isCopying = false
        } else {
            try begin()
            try lock()
        }
        let timeout = connection.timeout
        if isFullLoad { connection.timeout = 3_600_000 }
        defer { connection.timeout = timeout }
        let changed = TableFeed.Discontinuity(reason: "the table was changed, or a sync was requested")
        guard try exists(table), try exists(offsets) else { throw changed }
        try checkLease(for: writer)
        let previous = try connection.run(
            "LOCK \(table) IN ROW EXCLUSIVE MODE; DELETE FROM \(offsets) RETURNING source || ' ' || last_records")
        // The records differ if another sender has written while this one had lost its lease.
        guard try identity() == openedIdentity, isFullLoad || previous == ["\(key(source)) \(storedRecords)"] else {
            throw changed
        }
        if needsMerge { try merge(isFullLoad: isFullLoad, isFilled: isFilled) }
        storedRecords = progress.lastRecords.joined(separator: " ")
        try connection.run(
            "INSERT INTO \(offsets) (source, complete_at, last_records, writer, written_at) "
                + "VALUES ($1, $2, $3, $4, clock_timestamp())",
            key(source), String(progress.completeAt), storedRecords, writer.name)
        try connection.run("COMMIT")
        writer.hasWritten = true
    }

    private func merge(isFullLoad: Bool, isFilled: Bool) throws(Pause) {
        if onlyDeletes {
            try connection.run(deletion)
            return
        }
        if withholdsConsent {
            let stored = "SELECT contactable FROM \(table) t WHERE t.customer_id = s.customer_id"
            try connection.run("UPDATE \(staged) s SET contactable = false WHERE (\(stored)) IS NOT TRUE")
        }
        if !isFullLoad {
            try connection.run("\(deletion); \(upsert)")
        } else if try !connection.run("SELECT 1 FROM \(table) LIMIT 1").isEmpty {
            let unseen = "SELECT customer_id FROM \(table) EXCEPT SELECT customer_id FROM (\(latest)) l"
            try connection.run(isFilled ? "DELETE FROM \(table) WHERE customer_id IN (\(unseen))" : deletion)
            try connection.run(upsert)
            hasUnseenRows = try isFilled ? false : !connection.run("\(unseen) LIMIT 1").isEmpty
        } else {
            try connection.run(insertion)
        }
    }
}

extension ProfileField.Kind {
    fileprivate var sqlType: String {
        switch self {
        case .text: "text"
        case .names: "text[]"
        case .integer: "bigint"
        case .number, .money: "numeric"
        case .time: "timestamptz"
        case .boolean: "boolean"
        }
    }
}
