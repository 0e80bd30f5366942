// Lets an operator list a queue's messages, and retry or discard those that were refused or are in doubt. A message is
// in doubt if it may or may not have arrived. It is open while it is waiting or being sent.
import SQLite

package struct StoredMessage: Sendable, Equatable {
    package var number: Int64
    package var state: MessageState
    package var id: String
    package var type: String
    package var customer: String
    /// When the message was queued, in ms.
    package var queuedAt: Int64
    /// When the next attempt is due, in ms, or 0 if none is scheduled.
    package var due: Int64
    package var attempts: Int64
    /// Why the last attempt failed, or an empty string if there has been no attempt.
    package var reason: String
    package var body: [UInt8]
}

extension DeliveryQueue {
    /// Calls `body` with each stored message in order, until `body` returns false. Refused and in-doubt messages are
    /// always visited, and open messages only if `includesOpen` is set.
    package func forEachMessage(includesOpen: Bool, _ body: (StoredMessage) -> Bool) throws(DatabaseFailure) {
        var last: Int64 = 0
        while true {
            // A slow reader must not hold a transaction open, so the messages are read in pages. The query's redundant
            // `state > 1` lets SQLite use the partial index that has this condition.
            let page = try rows(
                """
                SELECT number, state, id, type, customer, queued_at, due, attempts, reason, body FROM messages
                WHERE number > ? \(includesOpen ? "" : "AND state > 1 AND state > 2") ORDER BY number LIMIT 1000
                """, .number(last)
            ) { row in
                StoredMessage(
                    number: row.number(0), state: MessageState(rawValue: row.number(1)) ?? .refused,
                    id: row.text(2), type: row.text(3), customer: row.text(4), queuedAt: row.number(5),
                    due: row.number(6), attempts: row.number(7), reason: row.text(8), body: row.bytes(9))
            }
            guard let end = page.last, page.allSatisfy(body) else { return }
            last = end.number
        }
    }

    /// Requeues the refused and in-doubt messages among `numbers`, and returns how many were requeued. Each keeps its
    /// original id and goes behind its customer's open messages.
    package func retry(_ numbers: [Int64], now: Int64) throws(DatabaseFailure) -> Int {
        try removeSetAside(numbers) { database, counts, number throws(DatabaseFailure) in
            // A later event may have updated the profile in the meantime, and the retried event must not overwrite it.
            try database.run(
                """
                INSERT INTO messages SELECT NULL, customer_hash, -1, 0, 0, ?,
                    sends_event, updates_profile AND NOT sends_event, NULL, id, type, customer, body, topic, partition, record
                FROM messages WHERE number = ?
                """, .number(now), .number(number))
            try database.uncountUndelivered(number)
            try database.run("UPDATE actions SET number = last_insert_rowid() WHERE number = ?", .number(number))
            try database.run(
                "UPDATE sent_actions SET withdrawal = last_insert_rowid() WHERE withdrawal = ?", .number(number))
            counts.waiting += 1
        }
    }

    /// Deletes the refused and in-doubt messages among `numbers`, and returns how many were deleted.
    package func discard(_ numbers: [Int64]) throws(DatabaseFailure) -> Int {
        try removeSetAside(numbers) { _, counts, _ in counts.discarded += 1 }
    }

    /// Ends the destination's pause and makes all waiting messages due. A delay requested by the receiver still
    /// applies. A running sender notices the change within a second.
    package func resume(now: Int64) throws(DatabaseFailure) {
        try makeAllDue()
        try set(.goneAt, to: nil)
        try set(.resumedAt, to: now)
    }

    /// Deletes the refused and in-doubt messages among `numbers`, calling `willRemove` before each deletion. Returns
    /// how many were deleted.
    private func removeSetAside(
        _ numbers: [Int64], _ willRemove: (Database, inout QueueCounts, Int64) throws(DatabaseFailure) -> Void
    ) throws(DatabaseFailure) -> Int {
        var removed = 0
        for start in stride(from: 0, to: numbers.count, by: 1_000) {
            try writing(isDurable: true) { database, counts throws(DatabaseFailure) in
                for number in numbers[start...].prefix(1_000) {
                    let found = try database.number(
                        "SELECT state FROM messages WHERE number = ? AND state > 2", .number(number))
                    guard let state = found.flatMap(MessageState.init) else { continue }
                    try willRemove(database, &counts, number)
                    try database.run("DELETE FROM messages WHERE number = ?", .number(number))
                    counts[state] -= 1
                    removed += 1
                }
            }
        }
        return removed
    }
}
