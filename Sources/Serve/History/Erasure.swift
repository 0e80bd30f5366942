// What the stores need in order to remove an erased customer from their rows and from their files.

package struct CustomerErasure: Sendable {
    /// Rows up to this time, in ms, belong to the erased person. It is `.max` unless a new customer has taken the id.
    package var through: Int64
    /// The time of the erasure in ms. `day` is its day in the configured time zone.
    package var at: Int64
    package var day: Int64

    package init(through: Int64 = .max, at: Int64, day: Int64) {
        (self.through, self.at, self.day) = (through, at, day)
    }

    package func covers(_ time: Int64) -> Bool { time <= through }
}

/// Returns the erasure of an id, or nil if it was never erased.
package typealias ErasureLookup = @Sendable ([UInt8]) -> CustomerErasure?

extension Database {
    /// Makes this connection overwrite what it deletes.
    func enableSecureDelete() throws(DatabaseFailure) { try execute("PRAGMA secure_delete = ON") }

    /// Rewrites the file and empties its write-ahead log. Secure deletion is not enough, because SQLite leaves copies
    /// behind when it moves rows between pages.
    func compact() throws(DatabaseFailure) {
        try execute("VACUUM")
        var isBusy = false
        try run("PRAGMA wal_checkpoint(TRUNCATE)") { isBusy = $0.number(0) != 0 }
        if isBusy { throw DatabaseFailure(text: "another connection keeps the write-ahead log in use") }
    }
}
