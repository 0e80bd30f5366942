// Removes messages about erased customers from a queue, and scrubs their bytes from the queue's files.
import Intake
import Model
import SQLite

extension DeliveryQueue {
    private static let rowsPerPage = 2_000

    /// Sweeps the queue, removing the messages that must not be sent because their customer was erased. Messages in
    /// `held` are left in place. Returns false if a later sweep may have more to remove. While a sender is running,
    /// only that sender may call this. `isRepeat` says that an earlier sweep with the same list was complete.
    @discardableResult
    package func sweep(_ erasures: KnownErasures, now: Int64, except held: Set<Int64> = [], isRepeat: Bool = false)
        throws(DatabaseFailure) -> Bool
    {
        if erasures.list.isEmpty && erasures.readAt != nil { return true }
        try removeSentContacts(erasures)
        // This table can be large, and gets no rows for a customer who is on the list.
        if !isRepeat { try removeInboxes(erasures) }
        var (last, hasMore, isComplete) = (Int64(0), true, true)
        let document = Document()
        while hasMore {
            var (numbers, rows) = ([Int64](), 0)
            var reducedBodies: [Int64: [UInt8]] = [:]
            try reading { database throws(DatabaseFailure) in
                try database.run(
                    "SELECT number, customer, type, queued_at, body FROM messages WHERE number > ? ORDER BY number LIMIT ?",
                    .number(last), .number(Int64(DeliveryQueue.rowsPerPage))
                ) { row in
                    (last, rows) = (row.number(0), rows + 1)
                    let (customer, queuedAt) = (row.bytes(1), row.number(3))
                    let type = EventType(rawValue: row.text(2))
                    var ruling = KnownErasures.Ruling.drop
                    if type != .erased {
                        ruling = erasures.ruling(customer: customer, queuedAt: queuedAt, now: now) {
                            OutputEvent.time(of: row.bytes(4), document)
                        }
                    }
                    if ruling == .keep { return }
                    if ruling == .wait {
                        isComplete = false
                    } else if type?.outlivesErasure == true
                        && !erasures.isOverdue(customer: customer, queuedAt: queuedAt, now: now)
                    {
                        let reduced = OutputEvent.withoutFigures(row.bytes(4))
                        if reduced != row.bytes(4) { reducedBodies[last] = reduced }
                    } else if held.contains(last) {
                        isComplete = false
                    } else {
                        numbers.append(last)
                    }
                }
            }
            try removeErased(numbers)
            for (number, body) in reducedBodies {
                try run("UPDATE messages SET body = ? WHERE number = ?", .bytes(body), .number(number))
            }
            hasMore = rows == DeliveryQueue.rowsPerPage
        }
        return isComplete
    }

    /// Deletes these messages. One that was meant to outlive the erasure is counted as expired, and any other message
    /// as discarded.
    func removeErased(_ numbers: [Int64]) throws(DatabaseFailure) {
        if numbers.isEmpty { return }
        try writing { database, counts throws(DatabaseFailure) in
            try database.removeMessages(numbers, &counts) { _, type in
                EventType(rawValue: type)?.outlivesErasure == true ? \.expired : \.discarded
            }
        }
    }

    /// Removes the bytes of deleted messages from the file and its write-ahead log. `secure_delete` is not enough: it
    /// misses rows that were deleted while it was off, and the copies that SQLite leaves behind when it moves rows
    /// between pages. The file is therefore rewritten on the first call, and then once per `policy.period` as long as
    /// any customer is erased.
    package func scrub(_ erasures: KnownErasures, now: Int64) throws(DatabaseFailure) {
        let last = try value(of: .vacuumedAt)
        if last.map({ !erasures.list.isEmpty && abs(now - $0) >= erasures.policy.period }) ?? true {
            try reading { database throws(DatabaseFailure) in try database.execute("VACUUM") }
            try set(.vacuumedAt, to: now)
        }
        // If an `rfmd deliver` subcommand is reading the file, the checkpoint does not finish, and the next call does
        // the rest.
        try reading { database throws(DatabaseFailure) in try database.execute("PRAGMA wal_checkpoint(TRUNCATE)") }
    }
}
