// Refuses a query whose columns cannot describe orders, before any of its rows is written.
import SQLClient

enum ColumnCheck {
    /// The columns' names must be in lower case.
    static func check(_ columns: [SQLColumn]) throws(PullFailure) {
        var names: Set<String> = []
        for column in columns {
            guard names.insert(column.name).inserted else {
                throw PullFailure("the query has two columns named '\(column.name)'", remedy: "remove or rename one")
            }
            try checkType(of: column)
        }
        let required = [["order_id"], ["customer_id", "email"], ["amount"], ["status"], ["occurred_at"]]
        let missing = required.filter(names.isDisjoint)
        if missing.isEmpty { return }
        let texts = missing.map { "no column '\($0.joined(separator: "' or '"))'" }
        throw PullFailure(
            "the query has \(texts.joined(separator: ", and "))",
            remedy: missing == [["status"]]
                ? "if every row is a paid order, add 'counts' AS status" : "name it with AS, as in 'total AS amount'")
    }

    private static func checkType(of column: SQLColumn) throws(PullFailure) {
        let inexact = "the column '\(column.name)' has a type that rfmd cannot read exactly"
        switch (column.kind, column.name) {
        case (.unreadable, _): throw PullFailure(inexact, remedy: "convert it, as in HEX(id) or flag + 0")
        case (.inexactNumber, "amount"), (.inexactNumber, "returned"):
            throw PullFailure(
                inexact,
                remedy: "convert it, as in CAST(total AS DECIMAL(14,2)), "
                    + "or total::float8::numeric(14,2) for PostgreSQL's real")
        case (.inexactNumber, "order_id"), (.inexactNumber, "customer_id"), (.inexactNumber, "order_number"),
            (.inexactNumber, "references"):
            // MySQL writes both 1234567 and 1234568 as 1234570, which would make one customer of two.
            throw PullFailure(inexact, remedy: "convert it, as in CAST(id AS SIGNED), or id::bigint in PostgreSQL")
        default: break
        }
    }
}
