// Fetches orders with a SQL query, each of whose rows is the current state of one order (docs/orders/sql.md).
import Model
import SQLClient

package final class SQLSource: PullSource {
    private let query: String
    package let zone: ZoneTable
    private let connect: () throws(SQLFailure) -> any SQLReader
    /// The connection that `now` has opened for the next read. None stays open between two polls.
    private var nextReader: (any SQLReader)?
    /// The columns of the latest read, in lower case.
    package private(set) var columnNames: [String] = []

    package init(query: String, zone: ZoneTable, connect: @escaping () throws(SQLFailure) -> any SQLReader) {
        (self.query, self.zone, self.connect) = (query, zone, connect)
    }

    /// Whether the whole result seems to be limited. A subquery's limit, which a parenthesis follows, is harmless.
    package var endsWithLimit: Bool {
        query.replacing(/--.*/, with: "").contains(/(?i)\s(limit|fetch\s+(first|next))\s+\d[\w\s,;]*$/)
    }

    package func now() throws(PullFailure) -> Int64 {
        let reader = try withRemedy(connect)
        let time = try withRemedy(reader.now)
        nextReader = reader
        return time
    }

    /// Reads the whole result as one part, because pauses would keep the database's snapshot and locks.
    package func read(since: Int64?, from position: String?, _ receive: (PulledOrder) throws(PullFailure) -> Void)
        throws(PullFailure) -> String?
    {
        let reader = if let opened = nextReader.take() { opened } else { try withRemedy(connect) }
        let columns = try withRemedy { () throws(SQLFailure) in try reader.start(query, since: parameter(for: since)) }
        let encoder = try RowEncoder(columns, zone: zone)
        columnNames = encoder.columnNames
        while try withRemedy(reader.nextRow) { try receive(encoder.order(from: reader)) }
        return nil
    }

    /// Returns a time without a zone that is early enough whether the query compares it with UTC or with local times,
    /// even in the hour that repeats in autumn. It is a midnight, because a column may hold only the day. It is never
    /// before 1970, for which MySQL's UNIX_TIMESTAMP is NULL.
    private func parameter(for since: Int64?) -> String {
        let time = since.map { max(0, min($0, zone.local($0)) - 3_600_000) } ?? 0
        return "\(CivilTime.text(time).prefix(10)) 00:00:00"
    }

    private func withRemedy<Value>(_ call: () throws(SQLFailure) -> Value) throws(PullFailure) -> Value {
        do { return try call() } catch { throw PullFailure(error.text, remedy: Self.remedy(for: error)) }
    }

    private static func remedy(for failure: SQLFailure) -> String {
        switch failure.cause {
        case .library: "install the package libmariadb3"
        case .connection: "check that the database is running, and the host, user, password and certificate in its URL"
        case .privilege: "grant this user SELECT on the query's tables"
        case .writes: "use one SELECT that changes and locks nothing"
        case .timeLimit: "add an index on the column that the query compares with its parameter, or raise 'timeout'"
        case .query where failure.text.contains(/syntax|parameter|[$?]/):
            "correct the query; its parameter is $1 in PostgreSQL and ? in MySQL"
        case .query where failure.text.contains(/round\((double precision|real),/):
            "convert the number first, as in ROUND(total::numeric, 2)"
        case .query: "correct the query"
        case .value: "run the query in the database's own client to see the message"
        }
    }
}
