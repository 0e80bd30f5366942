// Types and helpers for removing an erased customer from the stores' tables and from the database files.

package struct CustomerErasure: Sendable {
    /// Rows up to this time, in ms, belong to the erased person. The value is `.max` unless a new customer has reused
    /// the id.
    package var through: Int64
    /// The time of the erasure in ms. `day` is the corresponding day in the configured time zone.
    package var at: Int64
    package var day: Int64

    package init(through: Int64 = .max, at: Int64, day: Int64) {
        (self.through, self.at, self.day) = (through, at, day)
    }

    package func covers(_ time: Int64) -> Bool { time <= through }
}

/// Looks up the erasure for a customer id. Returns nil if the id was never erased.
package typealias ErasureLookup = @Sendable ([UInt8]) -> CustomerErasure?

extension Database {
    /// Makes this connection overwrite deleted data.
    func enableSecureDelete() throws(DatabaseFailure) { try execute("PRAGMA secure_delete = ON") }

    /// Rewrites the file and empties its write-ahead log. Secure deletion is not enough, because SQLite leaves copies
    /// behind when it moves rows between pages.
    package func compact() throws(DatabaseFailure) {
        try execute("VACUUM")
        var isBusy = false
        try run("PRAGMA wal_checkpoint(TRUNCATE)") { isBusy = $0.number(0) != 0 }
        if isBusy { throw DatabaseFailure(text: "another connection is still using the write-ahead log") }
    }
}
