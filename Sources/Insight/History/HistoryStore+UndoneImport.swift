// Removes an undone import from the history. The daily values return to those of a copy from before it, and the cockpit
// computes the days since then again. The recorded changes go when their corrections arrive.

extension HistoryStore {
    /// Names the time of the latest undo.
    package static let undoneAtKey = "import undone at"
    fileprivate static let undoneSinceKey = "import undone since"

    /// The cockpit may be using the store at `path`. No customer's id comes from the copy, so erasures stay.
    package static func rewind(_ path: String, to copy: String, over period: ClosedRange<Int64>) throws(DatabaseFailure)
    {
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
                REPLACE INTO facts
                    VALUES ('\(undoneSinceKey)', \(period.lowerBound)), ('\(undoneAtKey)', \(period.upperBound));
                """)
        }
    }
}

extension HistoryStore.State {
    /// How long after an undo a change with the cause `version` counts as one of its corrections, in ms.
    private static let correctionMilliseconds: Int64 = 3_600_000

    /// Returns the time from the latest undone import to its undo.
    func undonePeriod() throws(DatabaseFailure) -> ClosedRange<Int64>? {
        let query = "SELECT value FROM facts WHERE name = ?"
        guard let since = try database.number(query, .text(HistoryStore.undoneSinceKey)),
            let until = try database.number(query, .text(HistoryStore.undoneAtKey)), since <= until
        else { return nil }
        return since...until
    }

    /// Deletes the changes that a correction reverses, and returns true if nothing is left to record. Otherwise `from`
    /// becomes the rung before them. For example, silver to gold and gold to bronze leave silver to bronze.
    func cancelOut(
        _ change: Change, of customer: Int64, subject: Int64, from: inout Int64, to: Int64,
        in period: ClosedRange<Int64>
    ) throws(DatabaseFailure) -> Bool {
        guard change.cause == .version, change.at >= period.lowerBound,
            change.at < period.upperBound + Self.correctionMilliseconds
        else { return false }
        // Somebody who is left without orders gets no correction on a ladder whose rung stays the same.
        let reversed = """
            changes INDEXED BY trails WHERE customer = ? AND at >= ? AND (? OR subject = ? AND (kind = 0) = (? = 0))
            """
        let numbers: [Int64] = [customer, period.lowerBound, change.isProspect ? 1 : 0, subject, change.kind.rawValue]
        let values = numbers.map { Database.Value.number($0) }
        var first: (kind: Int64, from: Int64)?
        try database.run("SELECT kind, \"from\" FROM \(reversed) ORDER BY at, number LIMIT 1", all: values) {
            first = ($0.number(0), $0.number(1))
        }
        try database.run("DELETE FROM \(reversed)", all: values) { _ in }
        guard let first, !change.isProspect else { return change.isProspect }
        from = first.from
        return change.kind == .rung ? from == to : first.kind != change.kind.rawValue
    }
}
