// Removes an undone import from the history. The daily values return to those of a copy from before it, and the cockpit
// computes the days since then again. The recorded changes go once the store has all corrections.

extension HistoryStore {
    /// Names the time of the backup before an undone import, from `rewind` until `finishUndo`.
    package static let undoneSinceKey = "import undone since"

    /// The cockpit may be using the store at `path`. No customer's id comes from the copy, so erasures stay.
    package static func rewind(_ path: String, to copy: String, madeAt time: Int64) throws(DatabaseFailure) {
        let database = try Database(store: path)
        try database.run("ATTACH ? AS earlier", .text(copy))
        let isDerived = "name GLOB 'reconstructed *' OR name GLOB 'basis *' OR name IN ('jump', 'orders known until')"
        try database.transaction { () throws(DatabaseFailure) in
            // A reconstruction without orders looks out of date, so it is repeated.
            try database.execute(
                """
                DELETE FROM figures;
                INSERT INTO figures SELECT * FROM earlier.figures;
                DELETE FROM standing;
                INSERT INTO standing
                    WITH ids AS (SELECT a.id AS former, b.id FROM earlier.words a JOIN main.words b USING (word))
                    SELECT day, ladders.id, rungs.id, customers FROM earlier.standing
                    JOIN ids ladders ON ladders.former = ladder JOIN ids rungs ON rungs.former = rung;
                DELETE FROM changes WHERE number < 0;
                DELETE FROM facts WHERE \(isDerived);
                INSERT INTO facts SELECT * FROM earlier.facts WHERE \(isDerived);
                UPDATE facts SET value = 0 WHERE name = 'reconstructed orders';
                REPLACE INTO facts VALUES ('\(undoneSinceKey)', \(time));
                """)
        }
    }

    /// Returns the ids that have changed between these times, and have been neither merged nor erased.
    package func idsChanged(from start: Int64, to end: Int64) throws(DatabaseFailure) -> [[UInt8]] {
        try rows(
            """
            SELECT name FROM changes JOIN customers ON id = customer WHERE at >= ? AND name IS NOT NULL
            GROUP BY +customer HAVING min(at) <= ? AND NOT max(kind = 0 AND "to" = 0)
            """, .number(start), .number(end)
        ) { $0.bytes(0) }
    }

    /// Deletes the changes since `time` of the ids that are gone, and those that a correction has led back to their
    /// start, such as silver to gold and gold to silver. The steps of such a round trip add up to zero.
    package func finishUndo(since time: Int64, gone: Set<[UInt8]>) throws(DatabaseFailure) {
        try transaction { state throws(DatabaseFailure) in
            for name in gone {
                try state.database.run(
                    "DELETE FROM changes INDEXED BY trails WHERE customer = ? AND at >= ?",
                    .number(try state.id(ofCustomer: name)), .number(time))
            }
            try state.database.run(
                """
                WITH steps AS (
                    SELECT *, sum(CASE kind WHEN 0 THEN "to" - "from" WHEN 1 THEN 1 ELSE -1 END)
                        OVER (PARTITION BY customer, subject, kind = 0 ORDER BY at, number) AS balance
                    FROM changes WHERE at >= ?),
                trips AS (
                    SELECT at, number, max(balance = 0 AND cause = ?)
                        OVER (PARTITION BY customer, subject, kind = 0 ORDER BY at DESC, number DESC) AS is_reversed
                    FROM steps)
                DELETE FROM changes WHERE (at, number) IN (SELECT at, number FROM trips WHERE is_reversed)
                """, .number(time), .number(Change.Cause.version.rawValue))
            try state.database.run("DELETE FROM facts WHERE name = ?", .text(HistoryStore.undoneSinceKey))
        }
    }
}
