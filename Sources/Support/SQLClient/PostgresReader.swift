// Streams the rows of a query from PostgreSQL through a cursor. Nothing outlives the transaction, because a connection
// pooler may then give the session to another client (decision 0082).
import CPostgres
import Threads

package final class PostgresReader: SQLReader {
    private enum TypeID: Oid {
        case boolean = 16
        case real = 700
        case money = 790
        case timestamptz = 1_184
    }

    private static let rowsPerFetch: Int32 = 1_000

    private let connection: PostgresConnection<PostgresError>
    private let passwords: [String]
    private let timeout: Int64
    private let cancellation: Cancellation
    /// The monotonic time by which the query must end, or nil until it runs.
    private var deadline: Int64?
    private var rows: OpaquePointer?
    private var row: Int32 = -1

    /// `zone` names the zone of times that have none. `timeout` is the query's time limit in ms.
    package init(url: String, zone: String, timeout: Int64, cancellation: Cancellation) throws(SQLFailure) {
        let passwords = PostgresText.passwords(in: url)
        (self.passwords, self.timeout, self.cancellation) = (passwords, timeout, cancellation)
        do throws(PostgresError) {
            connection = try PostgresConnection(
                url: url, timeout: 10_000, writes: false, shouldWait: { !cancellation.isRequested }, failure: { $0 })
            try connection.run(
                """
                BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY;
                SET LOCAL DateStyle = ISO; SET LOCAL cursor_tuple_fraction = 1;
                SET LOCAL statement_timeout = \(timeout); SET LOCAL idle_in_transaction_session_timeout = \(timeout)
                """)
            try connection.run("SELECT set_config('TimeZone', $1, true)", zone)
        } catch {
            throw SQLFailure(cause: .connection, text: error.text { SQLFailure.redacted($0, passwords: passwords) })
        }
    }

    deinit {
        if cancellation.isRequested { connection.cancelQuery() }
        PQclear(rows)
    }

    package func now() throws(SQLFailure) -> Int64 {
        try execute("SELECT floor(extract(epoch FROM now()) * 1000)::bigint")
        guard let text = PQgetvalue(rows, 0, 0), let time = Int64(String(cString: text)) else { throw .noTime }
        return time
    }

    package func start(_ query: String, since: String) throws(SQLFailure) -> [SQLColumn] {
        // The server's own limit comes first, because it also ends the query.
        connection.timeout = timeout + 5_000
        try execute("DECLARE rfmd NO SCROLL CURSOR FOR \(query)", times: [since])
        deadline = TrustedClock.monotonic() + timeout
        try fetch()
        return (0..<PQnfields(rows)).map { SQLColumn(name: String(cString: PQfname(rows, $0)), kind: kind(at: $0)) }
    }

    package func nextRow() throws(SQLFailure) -> Bool {
        if row + 1 == Self.rowsPerFetch { try fetch() }
        row += 1
        return row < PQntuples(rows)
    }

    package func value(at column: Int) -> UnsafeRawBufferPointer? {
        let column = Int32(column)
        if PQgetisnull(rows, row, column) == 1 { return nil }
        return UnsafeRawBufferPointer(start: PQgetvalue(rows, row, column), count: Int(PQgetlength(rows, row, column)))
    }

    /// The server limits each statement, so each fetch gets only the time that is left.
    private func fetch() throws(SQLFailure) {
        let remaining = (deadline ?? 0) - TrustedClock.monotonic()
        if remaining <= 0 { throw .timeLimit(timeout) }
        try execute("SET LOCAL statement_timeout = \(remaining); FETCH \(Self.rowsPerFetch) FROM rfmd")
    }

    private func execute(_ sql: String, times: [String] = []) throws(SQLFailure) {
        PQclear(rows.take())
        row = -1
        do { rows = try connection.result(sql, times, ofType: TypeID.timestamptz.rawValue) } catch {
            throw failure(error)
        }
    }

    private func kind(at column: Int32) -> SQLColumn.Kind {
        switch TypeID(rawValue: PQftype(rows, column)) {
        case .boolean: .flag
        case .real, .money: .inexactNumber
        default: .text
        }
    }

    private func failure(_ error: PostgresError) -> SQLFailure {
        let text = error.text { SQLFailure.redacted($0, passwords: passwords) }
        guard case .reported(let code, _) = error else { return SQLFailure(cause: .connection, text: text) }
        let cause = Self.cause(of: code)
        if cause == .timeLimit { return .timeLimit(timeout) }
        if deadline != nil { return .whileRunning(cause, code: "SQLSTATE \(code)") }
        return SQLFailure(cause: cause ?? .query, text: text)
    }

    private static func cause(of code: String) -> SQLFailure.Cause? {
        switch code {
        case "57014", "25P03": .timeLimit
        case "42501": .privilege
        case "25006": .writes
        // These classes concern connections, conflicts, resources, shutdowns and I/O.
        default: ["08", "40", "53", "57", "58"].contains(code.prefix(2)) ? .connection : nil
        }
    }
}
