// SQL queries on the stored changes: which customers moved between which rungs (segments) of a ladder (segmentation),
// and which warnings were raised.
import Synchronization

extension HistoryStore {
    /// Selects changes. A nil property matches any value.
    package struct Filter: Sendable {
        package var customer: [UInt8]?
        package var ladder: String?
        package var from: String?
        package var to: String?
        package var warning: String?

        package init() {}
    }

    /// A change as queries return it, without its day and its rules version.
    package struct StoredChange: Sendable, Equatable {
        package var at: Int64
        package var customer: [UInt8]
        package var kind: Change.Kind
        package var subject: String
        package var from: String?
        package var to: String?
        package var cause: Change.Cause
    }

    /// Returns the changes that match `filter`, newest first.
    package func changes(_ filter: Filter, limit: Int) throws(DatabaseFailure) -> [StoredChange] {
        var clauses: [String] = []
        var values: [Database.Value] = []
        func addClause(_ condition: String, _ value: Database.Value) {
            clauses.append(condition)
            values.append(value)
        }
        if let customer = filter.customer {
            addClause("customer = (SELECT id FROM customers WHERE name = ?)", .bytes(customer))
        }
        for (column, word) in [("subject", filter.ladder ?? filter.warning), ("from", filter.from), ("to", filter.to)] {
            if let word { addClause("changes.\"\(column)\" = (SELECT id FROM words WHERE word = ?)", .text(word)) }
        }
        if filter.ladder != nil { clauses.append("kind = 0") }
        if filter.warning != nil { clauses.append("kind > 0") }
        let condition = clauses.isEmpty ? "" : "WHERE \(clauses.joined(separator: " AND "))"
        values.append(.number(Int64(limit)))
        let sql = """
            SELECT at, name, kind, s.word, f.word, t.word, cause FROM changes JOIN customers ON customers.id = customer
            JOIN words s ON s.id = subject LEFT JOIN words f ON f.id = "from" LEFT JOIN words t ON t.id = "to"
            \(condition) ORDER BY at DESC, number DESC LIMIT ?
            """
        return try state.withLock { state throws(DatabaseFailure) in
            var found: [StoredChange] = []
            try state.database.run(sql, all: values) { row in
                let (from, to) = (row.text(4), row.text(5))
                found.append(
                    StoredChange(
                        at: row.number(0), customer: row.bytes(1), kind: Change.Kind(rawValue: row.number(2)) ?? .rung,
                        subject: row.text(3), from: from.isEmpty ? nil : from, to: to.isEmpty ? nil : to,
                        cause: Change.Cause(rawValue: row.number(6)) ?? .event))
            }
            return found
        }
    }

    /// Returns the customer and the time of each warning raised in the period, newest first.
    package func raisedWarnings(
        from first: Int64, to last: Int64, limit: Int
    ) throws(DatabaseFailure) -> [(customer: [UInt8], at: Int64)] {
        try state.withLock { state throws(DatabaseFailure) in
            var found: [(customer: [UInt8], at: Int64)] = []
            try state.database.run(
                """
                SELECT name, at FROM changes JOIN customers ON customers.id = customer
                WHERE at BETWEEN ? AND ? AND kind = 1 ORDER BY at DESC LIMIT ?
                """, .number(first), .number(last), .number(Int64(limit))
            ) { found.append(($0.bytes(0), $0.number(1))) }
            return found
        }
    }

    /// Returns the time of the oldest stored change, in milliseconds.
    package func oldestChangeTime() throws(DatabaseFailure) -> Int64? {
        try state.withLock { state throws(DatabaseFailure) in
            try state.database.number("SELECT at FROM changes ORDER BY at LIMIT 1")
        }
    }

    /// A net move from one rung to another over a period, ignoring the rungs in between. `from` is nil for new
    /// customers.
    package struct Move: Hashable, Sendable {
        package var from: String?
        package var to: String

        package init(from: String?, to: String) { (self.from, self.to) = (from, to) }
    }

    /// Returns how many customers made each move on a ladder in the period (`after`, `until`], in milliseconds.
    package func moves(
        on ladder: String, after: Int64, until: Int64 = .max
    ) throws(DatabaseFailure) -> [Move: Int] {
        try state.withLock { state throws(DatabaseFailure) in
            var counts: [NetMove: Int] = [:]
            for net in try state.netMoves(ladder, after: after, until: until).values { counts[net, default: 0] += 1 }
            let names = try state.database.names()
            var moves: [Move: Int] = [:]
            for (net, count) in counts where net.from != net.to {
                moves[Move(from: names[net.from], to: names[net.to] ?? "")] = count
            }
            return moves
        }
    }

    /// Selects customers by the rung they were on before they moved.
    package enum Origin: Hashable, Sendable {
        case unrestricted
        /// The customer was on no rung, and so is new.
        case noRung
        /// The customer was on some rung, and so is not new.
        case anyRung
        case rung(String)
    }

    /// Returns the customers who made a move, sorted by id. If `to` is nil, any destination matches.
    package func customers(
        on ladder: String, after: Int64, from: Origin, to: String?
    ) throws(DatabaseFailure) -> [[UInt8]] {
        try state.withLock { state throws(DatabaseFailure) in
            var fromRungID: Int64 = 0
            if case .rung(let name) = from { fromRungID = try state.id(of: name) }
            let toRungID = try state.id(of: to)
            var found: [[UInt8]] = []
            for (customer, net) in try state.netMoves(ladder, after: after, until: .max) where net.from != net.to {
                let matchesOrigin =
                    switch from {
                    case .unrestricted: true
                    case .anyRung: net.from != 0
                    case .noRung, .rung: net.from == fromRungID
                    }
                guard matchesOrigin, to == nil || net.to == toRungID else { continue }
                try state.database.run("SELECT name FROM customers WHERE id = ?", .number(customer)) {
                    found.append($0.bytes(0))
                }
            }
            return found.sorted { $0.lexicographicallyPrecedes($1) }
        }
    }

    /// Returns how many customers are on one of `rungs` at `until` and were on none of them at `after`.
    package func arrivals(
        on ladder: String, at rungs: [String], after: Int64, until: Int64
    ) throws(DatabaseFailure) -> Int {
        try crossings(on: ladder, of: rungs, after: after, until: until, sign: 1)
    }

    /// Returns how many customers were on `rung` at `after` and are on another rung at `until`.
    package func departures(
        on ladder: String, from rung: String, after: Int64, until: Int64
    ) throws(DatabaseFailure) -> Int {
        try crossings(on: ladder, of: [rung], after: after, until: until, sign: -1)
    }

    /// Counts the customers whose entries to `rungs` minus their exits from them equal `sign`. Entries and exits
    /// alternate, so 1 means a net arrival and -1 a net departure. New customers are excluded, because they were on no
    /// rung before.
    private func crossings(
        on ladder: String, of rungs: [String], after: Int64, until: Int64, sign: Int64
    ) throws(DatabaseFailure) -> Int {
        try state.withLock { state throws(DatabaseFailure) in
            let subject = try state.id(of: ladder)
            var ids: [String] = []
            for rung in rungs { ids.append(String(try state.id(of: rung))) }
            let inRungs = "IN (\(ids.joined(separator: ", ")))"
            let count = try state.database.number(
                """
                SELECT count(*) FROM (SELECT customer FROM changes
                WHERE at > ?1 AND at <= ?2 AND kind = 0 AND subject = ?3 AND ("from" \(inRungs) OR "to" \(inRungs))
                AND customer NOT IN (SELECT customer FROM changes
                    WHERE at > ?1 AND at <= ?2 AND kind = 0 AND subject = ?3 AND "from" = 0)
                GROUP BY customer HAVING sum(("to" \(inRungs)) - ("from" \(inRungs))) = ?4)
                """, .number(after), .number(until), .number(subject), .number(sign))
            return Int(count ?? 0)
        }
    }
}

/// The ids of the first and the last rung of a move.
private struct NetMove: Hashable {
    var from: Int64
    var to: Int64
}

extension HistoryStore.State {
    /// Returns the rungs before and after the period for each customer who changed on a ladder during it.
    fileprivate mutating func netMoves(
        _ ladder: String, after: Int64, until: Int64
    ) throws(DatabaseFailure) -> [Int64: NetMove] {
        var moves: [Int64: NetMove] = [:]
        try database.run(
            """
            SELECT customer, "from", "to" FROM changes WHERE at > ? AND at <= ? AND kind = 0 AND subject = ? ORDER BY at, number
            """, .number(after), .number(until), .number(try id(of: ladder))
        ) { row in
            moves[row.number(0), default: NetMove(from: row.number(1), to: 0)].to = row.number(2)
        }
        return moves
    }
}

extension Database {
    /// Returns the `words` table, which maps ids to names.
    func names() throws(DatabaseFailure) -> [Int64: String] {
        var names: [Int64: String] = [:]
        try run("SELECT id, word FROM words") { names[$0.number(0)] = $0.text(1) }
        return names
    }
}
