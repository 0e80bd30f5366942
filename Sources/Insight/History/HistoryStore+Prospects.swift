// Records until when each id was a prospect, which is a customer without an order. Most ladders count only buyers. On
// those, queries ignore a prospect's moves, and treat the first order as the arrival of a new customer.
import Synchronization

/// Whom the figures of a ladder count.
package enum CountingBasis: Int64, Sendable {
    case everyone, buyers

    package var other: CountingBasis { self == .everyone ? .buyers : .everyone }

    /// Returns the name under which a ladder or a series is kept once it is no longer counted in this way.
    package func archived(_ name: String) -> String { (self == .everyone ? "everyone " : "buyers ") + name }
}

extension HistoryStore {
    /// The `until` of an id that has no order, and that of an id that began with one. The latter has no row.
    package static let (stillProspect, neverProspect) = (Int64.max, Int64.min)

    /// Adds the table. A file without it comes from a release that counted everyone, and recorded no prospects.
    static func addProspectsTable(_ database: Database) throws(DatabaseFailure) {
        try database.transaction { () throws(DatabaseFailure) in
            if try database.number("SELECT 1 FROM sqlite_master WHERE name = 'prospects'") != nil { return }
            try database.execute(
                """
                CREATE TABLE prospects (id INTEGER PRIMARY KEY, until INTEGER);
                CREATE INDEX first_orders ON prospects (until);
                CREATE TRIGGER forget_prospect AFTER DELETE ON customers BEGIN DELETE FROM prospects WHERE id = old.id; END;
                INSERT INTO facts SELECT 'basis ' || word, 0 FROM words WHERE id IN (SELECT ladder FROM standing);
                INSERT INTO facts SELECT 'unclassified', id FROM customers ORDER BY id DESC LIMIT 1;
                """)
        }
    }

    /// Brings the table up to date. `lookUp` receives a batch of ids and returns the `until` of each, or nil for an id
    /// that the state lacks. If it returns nil for the whole batch, the update stops and the result is false.
    package func updateProspects(_ lookUp: ([[UInt8]]) -> [Int64?]?) throws(DatabaseFailure) -> Bool {
        let lastUnclassified = try metadataValue("unclassified") ?? 0
        var lastID: Int64 = 0
        while true {
            let rows = try rows(
                """
                SELECT id, name, coalesce(until, ?) FROM customers LEFT JOIN prospects USING (id)
                WHERE id > ? AND name IS NOT NULL ORDER BY id LIMIT 50000
                """, .number(Self.neverProspect), .number(lastID)
            ) { (id: $0.number(0), name: $0.bytes(1), until: $0.number(2)) }
            guard let last = rows.last else { break }
            guard let found = lookUp(rows.map(\.name)) else { return false }
            try transaction { state throws(DatabaseFailure) in
                for (row, found) in zip(rows, found) {
                    // An earlier release did not record whether a merged or cleared id had an order. Guests are known
                    // by their address, so any other such id is taken for a cookie.
                    let isCookie = row.id <= lastUnclassified && !row.name.contains(UInt8(ascii: "@"))
                    let until = found ?? (isCookie ? Self.stillProspect : row.until)
                    if until != row.until { try state.setProspect(row.name, until: until) }
                }
            }
            lastID = last.id
        }
        if lastUnclassified > 0 { try setMetadataValue("unclassified", 0) }
        return true
    }

    package func isProspect(_ customer: [UInt8]) throws(DatabaseFailure) -> Bool {
        try number("SELECT until FROM customers JOIN prospects USING (id) WHERE name = ?", .bytes(customer))
            == Self.stillProspect
    }

    /// Returns whom the stored days of a ladder count, or nil if that has not been set.
    package func basis(of ladder: String) throws(DatabaseFailure) -> CountingBasis? {
        try state.withLock { state throws(DatabaseFailure) in try state.basis(of: ladder) }
    }

    /// Sets whom a ladder counts. If its stored days count others, they are archived so that they are computed again
    /// where possible, and the result is the first recorded day among them. `hasProspects` says whether the state has any.
    package func setBasis(
        _ basis: CountingBasis, of ladder: String, hasProspects: Bool
    ) throws(DatabaseFailure) -> Int64? {
        let lastReconstructedDay = try reconstruction()?.lastDay ?? .min
        var firstArchivedDay: Int64?
        try transaction { state throws(DatabaseFailure) in
            let (database, previous) = (state.database, try state.basis(of: ladder))
            try database.run(
                "INSERT OR REPLACE INTO facts VALUES (?, ?)", .text("basis \(ladder)"), .number(basis.rawValue))
            let hadProspects = try database.number("SELECT 1 FROM prospects LIMIT 1") != nil
            guard let previous, previous != basis, hasProspects || hadProspects else { return }
            let subject = Database.Value.number(try state.id(of: ladder))
            firstArchivedDay = try database.number(
                "SELECT min(day) FROM standing WHERE ladder = ? AND day > ?", subject, .number(lastReconstructedDay))
            for (old, new) in [("", previous.archived("")), (basis.archived(""), "")] {
                try database.run(
                    "UPDATE OR REPLACE standing SET ladder = ? WHERE ladder = ?",
                    .number(try state.id(of: new + ladder)),
                    .number(try state.id(of: old + ladder)))
                try database.run(
                    "UPDATE OR REPLACE figures SET name = ? || substr(name, ?) WHERE name GLOB ? OR name GLOB ?",
                    .text(new), .number(Int64(old.count + 1)), .text("\(old)to \(ladder)/*"),
                    .text("\(old)from \(ladder)/*"))
            }
            // A reconstruction without orders looks out of date, so it is repeated.
            try database.run("UPDATE facts SET value = 0 WHERE name = 'reconstructed orders'")
        }
        return firstArchivedDay
    }
}

extension HistoryStore.State {
    fileprivate func basis(of ladder: String) throws(DatabaseFailure) -> CountingBasis? {
        try database.number("SELECT value FROM facts WHERE name = ?", .text("basis \(ladder)"))
            .flatMap(CountingBasis.init)
    }

    func countsOnlyBuyers(_ ladder: String) throws(DatabaseFailure) -> Bool { try basis(of: ladder) != .everyone }

    /// Returns an SQL expression for the time from which the customer of a row of `changes` is counted.
    func countedFrom(onlyBuyers: Bool) -> String {
        let always = String(HistoryStore.neverProspect)
        return onlyBuyers ? "coalesce((SELECT until FROM prospects WHERE id = customer), \(always))" : always
    }

    /// Marks an id at its first change, because it may be merged or erased before the state is consulted. The merge
    /// itself comes from another topic, and may be stored already.
    func noteProspect(_ id: Int64) throws(DatabaseFailure) {
        try database.run(
            """
            INSERT OR IGNORE INTO prospects SELECT ?1, ?2
            WHERE NOT EXISTS (SELECT 1 FROM changes INDEXED BY trails WHERE customer = ?1 AND "to" != 0)
            """, .number(id), .number(HistoryStore.stillProspect))
    }

    func setProspect(_ name: [UInt8], until: Int64) throws(DatabaseFailure) {
        if until == HistoryStore.neverProspect {
            try database.run("DELETE FROM prospects WHERE id = (SELECT id FROM customers WHERE name = ?)", .bytes(name))
        } else {
            try database.run(
                "INSERT OR REPLACE INTO prospects SELECT id, ? FROM customers WHERE name = ?", .number(until),
                .bytes(name))
        }
    }
}
