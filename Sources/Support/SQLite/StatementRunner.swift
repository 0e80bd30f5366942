// The ways to run a single SQL statement and to read its result.

/// A connection, or a store that locks its connection for each statement. Code that already holds a store's lock must
/// use the connection.
package protocol StatementRunner {
    /// Runs one statement with `values` bound to its `?` parameters, and calls `body` for each result row.
    func run(_ sql: String, all values: [Database.Value], body: (Database.Row) -> Void) throws(DatabaseFailure)
}

extension StatementRunner {
    package func run(
        _ sql: String, _ values: Database.Value..., body: (Database.Row) -> Void = { _ in }
    ) throws(DatabaseFailure) {
        try run(sql, all: values, body: body)
    }

    /// Runs a query and returns what `read` makes of each row.
    package func rows<Element>(
        _ sql: String, _ values: Database.Value..., read: (Database.Row) -> Element
    ) throws(DatabaseFailure) -> [Element] {
        var elements: [Element] = []
        try run(sql, all: values) { elements.append(read($0)) }
        return elements
    }

    /// Runs a query for at most one row, and returns its first column. Returns nil if there is no row or it is NULL.
    package func number(_ sql: String, _ values: Database.Value...) throws(DatabaseFailure) -> Int64? {
        var number: Int64?
        try run(sql, all: values) { number = $0.isNull(0) ? nil : $0.number(0) }
        return number
    }
}
