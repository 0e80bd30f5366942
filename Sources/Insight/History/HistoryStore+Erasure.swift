// Removes erased customers from the history. Their moves between rungs (segments) are kept anonymously, so that the
// counts for past periods still add up. A final move, called a departure, takes the customer off their last rung.
import Synchronization

extension HistoryStore {
    /// Installs the erasure lookup, so that later queries and writes leave out erased ids.
    package func exclude(_ erasures: @escaping ErasureLookup) throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in
            state.findErasure = erasures
            try state.database.enableSecureDelete()
        }
    }

    /// Removes all erased ids from the store. It checks each id once, and lets queries run between batches.
    package func removeErased() throws(DatabaseFailure) {
        var next: Int64? = .min
        while let first = next {
            try transaction { state throws(DatabaseFailure) in
                let customers = try state.database.rows(
                    "SELECT id, name FROM customers WHERE id >= ? AND name IS NOT NULL ORDER BY id LIMIT 10000",
                    .number(first)
                ) { (id: $0.number(0), name: $0.bytes(1)) }
                for (id, name) in customers {
                    if let erasure = state.findErasure(name) { try state.anonymise(id, name, erasure) }
                }
                next = customers.last.map { $0.id + 1 }
            }
        }
    }

    /// Physically removes deleted rows from the file.
    package func compact() throws(DatabaseFailure) {
        try state.withLock { state throws(DatabaseFailure) in try state.database.compact() }
    }
}

extension HistoryStore.State {
    /// Returns the id of the anonymous row that represents an erased customer.
    mutating func anonymousID(of name: [UInt8], _ erasure: CustomerErasure) throws(DatabaseFailure) -> Int64 {
        var hasher = Hasher()
        hasher.combine(name)
        hasher.combine(erasure.at)
        let key = hasher.finalize()
        if let known = anonymousIDs[key] { return known }
        try database.run("INSERT INTO customers (name) VALUES (NULL)")
        let id = try database.number("SELECT last_insert_rowid()") ?? 0
        anonymousIDs[key] = id
        return id
    }

    fileprivate mutating func anonymise(_ id: Int64, _ name: [UInt8], _ erasure: CustomerErasure)
        throws(DatabaseFailure)
    {
        let erasedRowsClause = "customer = ?1 AND at <= ?2"
        let (customer, through) = (Database.Value.number(id), Database.Value.number(erasure.through))
        try database.run(
            "DELETE FROM changes INDEXED BY trails WHERE \(erasedRowsClause) AND kind > 0", customer, through)
        let anyErasedRow = "SELECT 1 FROM changes INDEXED BY trails WHERE \(erasedRowsClause) LIMIT 1"
        if try database.number(anyErasedRow, customer, through) != nil {
            let anonymous = try anonymousID(of: name, erasure)
            try database.run(
                "UPDATE changes INDEXED BY trails SET customer = ?3 WHERE \(erasedRowsClause)", customer, through,
                .number(anonymous))
            try database.run("UPDATE OR REPLACE prospects SET id = ? WHERE id = ?", .number(anonymous), customer)
            try recordDeparture(of: anonymous, erasure)
        }
        try database.run(
            "DELETE FROM customers WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM changes WHERE customer = ?1)", customer)
    }

    /// Records that an erased customer left their last known rungs. Any previously recorded departure is replaced,
    /// because the customer's last moves may arrive from Kafka after the erasure.
    mutating func recordDeparture(of customer: Int64, _ erasure: CustomerErasure) throws(DatabaseFailure) {
        var recorded: [(sequence: Int64, ladder: Int64, rung: Int64)] = []
        var lastRungs: [Int64: Int64] = [:]
        try database.run(
            """
            SELECT at, number, subject, "from", "to" FROM changes INDEXED BY trails WHERE customer = ? AND kind = 0
            ORDER BY at, number
            """, .number(customer)
        ) { row in
            if row.number(0) == erasure.at && row.number(4) == 0 {
                recorded.append((row.number(1), row.number(2), row.number(3)))
            } else {
                lastRungs[row.number(2)] = row.number(4)
            }
        }
        for (sequence, ladder, rung) in recorded {
            try database.run("DELETE FROM changes WHERE at = ? AND number = ?", .number(erasure.at), .number(sequence))
            try addFlow(day: erasure.day, ladder: ladder, from: rung, to: 0, count: -1)
        }
        for (ladder, rung) in lastRungs where rung != 0 {
            try database.run(
                "INSERT INTO changes VALUES (?, ?, 0, ?, ?, 0, ?, ?)", .number(erasure.at), .number(nextSequence),
                .number(ladder), .number(rung), .number(Change.Cause.merge.rawValue), .number(customer))
            nextSequence += 1
            try addFlow(day: erasure.day, ladder: ladder, from: rung, to: 0, count: 1)
        }
        try database.run("INSERT OR REPLACE INTO facts VALUES ('next', ?)", .number(nextSequence))
    }
}
