// Applies customer merges and erasures to the campaign store. A merge moves an id's rows to the survivor, which is the
// id that remains. An erasure replaces the id with a random negative number. Each operation scans a table once and
// updates rows by primary key.
import Synchronization

extension CampaignStore {
    // MARK: Merges

    /// Makes the store keep each customer's earliest entry into an automated campaign from now on, instead of the first
    /// entry that it reads. The two can differ, because a survivor can inherit an entry from a former id before their
    /// own entry has been read.
    package func prepareForMerges() { expectsMerges.store(true, ordering: .relaxed) }

    /// Returns the distinct customer ids in the store.
    package func customerIDs() throws(DatabaseFailure) -> [[UInt8]] {
        try rows(
            """
            SELECT customer FROM (SELECT customer FROM members UNION SELECT customer FROM marks
                UNION SELECT customer FROM skips) WHERE typeof(customer) = 'blob'
            """
        ) { $0.bytes(0) }
    }

    /// Moves each former id's rows to its survivor. In each campaign, the person keeps their earliest entry. An
    /// existing outcome is marked as measured at `time`, because recently measured outcomes are recomputed. It is thus
    /// corrected later, using the survivor's orders.
    package func merge(_ survivors: [[UInt8]: [UInt8]], at time: Int64) throws(DatabaseFailure) {
        prepareForMerges()
        guard exists, !survivors.isEmpty else { return }
        try write { database throws(DatabaseFailure) in
            for table in CustomerTable.allCases {
                for (key, customer, survivor) in try database.rows(of: table, matching: { survivors[$0] }) {
                    let values: [Database.Value] = [key, .bytes(customer), .bytes(survivor)]
                    try database.run(table.copyToSurvivor, all: values)
                    try database.run(
                        "DELETE FROM \(table.rawValue) WHERE \(table.key) = ? AND customer = ?", key, .bytes(customer))
                    guard table == .members else { continue }
                    try database.run(
                        "UPDATE members SET measured_at = ? WHERE campaign = ? AND customer = ? AND measured_at IS NOT NULL",
                        .number(time), key, .bytes(survivor))
                }
            }
        }
    }

    // MARK: Erasure

    /// Wraps the erasure lookup. If the mutex held the closure directly, every access would add another thunk around
    /// the closure.
    struct Erasures: Sendable {
        var lookup: ErasureLookup?
    }

    /// Installs the erasure lookup, so that later writes skip erased ids.
    package func exclude(_ lookup: @escaping ErasureLookup) { erasures.withLock { $0.lookup = lookup } }

    func isErased(_ customer: [UInt8], at time: Int64) -> Bool {
        guard let lookup = erasures.withLock({ $0.lookup }) else { return false }
        return lookup(customer)?.covers(time) == true
    }

    /// Anonymises the rows of erased customers. A measured member keeps their outcome. Any other member becomes
    /// unmeasurable, and still counts towards the size of their group.
    package func removeErased() throws(DatabaseFailure) {
        guard exists, let lookup = erasures.withLock({ $0.lookup }) else { return }
        try write { database throws(DatabaseFailure) in
            try database.enableSecureDelete()
            var numbers: [[UInt8]: Int64] = [:]
            for table in CustomerTable.allCases {
                let measuredAtClause = table == .members ? ", measured_at = coalesce(measured_at, 0)" : ""
                for (key, customer, erasure) in try database.rows(of: table, matching: lookup) {
                    let number = numbers[customer] ?? Int64.random(in: Int64.min..<0)
                    numbers[customer] = number
                    try database.run(
                        """
                        UPDATE \(table.rawValue) SET customer = ?\(measuredAtClause)
                        WHERE \(table.key) = ? AND customer = ? AND \(table.time) <= ?
                        """, .number(number), key, .bytes(customer), .number(erasure.through))
                }
            }
        }
    }

    /// Physically removes deleted rows from the file.
    package func compact() throws(DatabaseFailure) {
        try read { database throws(DatabaseFailure) in try database.compact() }
    }
}

/// The tables that hold customer ids.
private enum CustomerTable: String, CaseIterable {
    case members, marks, skips

    /// The column that precedes `customer` in the primary key.
    var key: String { self == .members ? "campaign" : "name" }

    /// The column that holds a row's earliest timestamp.
    var time: String {
        switch self {
        case .members: "entered_at"
        case .marks: "first_at"
        case .skips: "triggered_at"
        }
    }

    /// The statement that merges the rows of id `?2` into those of id `?3`. It affects only rows whose key is `?1`.
    var copyToSurvivor: String {
        switch self {
        case .members:
            """
            INSERT OR REPLACE INTO members
            SELECT campaign, ?3, arm, rung, entered_at, measured_at, orders, spend, orders_before, spend_before
            FROM members AS former WHERE campaign = ?1 AND customer = ?2 AND NOT EXISTS
                (SELECT 1 FROM members WHERE campaign = ?1 AND customer = ?3 AND entered_at <= former.entered_at)
            """
        case .marks:
            """
            INSERT INTO marks SELECT name, ?3, mark, first_at, last_at FROM marks WHERE name = ?1 AND customer = ?2
            ON CONFLICT DO UPDATE SET first_at = min(first_at, excluded.first_at), last_at = max(last_at, excluded.last_at)
            """
        case .skips:
            "INSERT OR IGNORE INTO skips SELECT name, ?3, triggered_at, at, reason FROM skips WHERE name = ?1 AND customer = ?2"
        }
    }
}

extension Database {
    /// Calls `match` with each row's customer id. Returns the key, the id and the result of each non-nil match.
    fileprivate func rows<Match>(of table: CustomerTable, matching match: ([UInt8]) -> Match?) throws(DatabaseFailure)
        -> [(Value, [UInt8], Match)]
    {
        var found: [(Value, [UInt8], Match)] = []
        try run("SELECT DISTINCT \(table.key), customer FROM \(table.rawValue) WHERE typeof(customer) = 'blob'") {
            row in
            let customer = row.bytes(1)
            guard let result = match(customer) else { return }
            let key: Value = table == .members ? .number(row.number(0)) : .text(row.text(0))
            found.append((key, customer, result))
        }
        return found
    }
}
