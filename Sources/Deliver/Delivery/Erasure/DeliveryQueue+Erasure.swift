// Removes messages about erased customers from a queue, and scrubs their bytes from the queue's files.
import Intake
import Model
import SQLite

/// What a sweep does with one message.
private enum SweepAction {
    /// No erasure covers the message.
    case keep
    /// The receiver must learn of the erasure, so the message stays, but loses the customer's figures.
    case removeFigures
    /// It is too early to tell, or the message is being sent.
    case leaveToLaterSweep
    case delete
}

/// The changes that a sweep has decided on for one page of the queue.
private struct SweptPage {
    var rows = 0
    var lastNumber: Int64
    var deletions: [Int64] = []
    var newBodies: [Int64: [UInt8]] = [:]
    var needsLaterSweep = false
}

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
        var isComplete = true
        var page = SweptPage(lastNumber: 0)
        repeat {
            page = try examinePage(after: page.lastNumber, erasures, now: now, held: held)
            try removeErased(page.deletions)
            for (number, body) in page.newBodies {
                try run("UPDATE messages SET body = ? WHERE number = ?", .bytes(body), .number(number))
            }
            if page.needsLaterSweep { isComplete = false }
        } while page.rows == Self.rowsPerPage
        return isComplete
    }

    /// Reads the next page of messages, and decides on each. It changes nothing.
    private func examinePage(after start: Int64, _ erasures: KnownErasures, now: Int64, held: Set<Int64>)
        throws(DatabaseFailure) -> SweptPage
    {
        var page = SweptPage(lastNumber: start)
        let document = Document()
        try reading { database throws(DatabaseFailure) in
            try database.run(
                "SELECT number, customer, type, queued_at, body FROM messages WHERE number > ? ORDER BY number LIMIT ?",
                .number(start), .number(Int64(Self.rowsPerPage))
            ) { row in
                let number = row.number(0)
                // Most messages need no look at their body, so it is copied only on demand.
                var body: [UInt8] { row.bytes(4) }
                let action = erasures.sweepAction(
                    customer: row.bytes(1), type: EventType(rawValue: row.text(2)), queuedAt: row.number(3),
                    decidedAt: OutputEvent.time(of: body, document), isHeld: held.contains(number), now: now)
                switch action {
                case .keep: break
                case .removeFigures:
                    let newBody = OutputEvent.withoutFigures(body)
                    if newBody != body { page.newBodies[number] = newBody }
                case .leaveToLaterSweep: page.needsLaterSweep = true
                case .delete: page.deletions.append(number)
                }
                page.rows += 1
                page.lastNumber = number
            }
        }
        return page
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

extension KnownErasures {
    /// Decides on one message. `decidedAt` is the time of its event, and is read only if the customer is on the list.
    fileprivate func sweepAction(
        customer: [UInt8], type: EventType?, queuedAt: Int64, decidedAt: @autoclosure () -> Int64?, isHeld: Bool,
        now: Int64
    ) -> SweepAction {
        // The announcement of an erasure is about an erased customer, whatever the list says by now.
        if type != .erased {
            switch ruling(customer: customer, queuedAt: queuedAt, now: now, decidedAt: decidedAt) {
            case .keep: return .keep
            case .wait: return .leaveToLaterSweep
            case .drop: break
            }
        }
        if type?.outlivesErasure == true && !isOverdue(customer: customer, queuedAt: queuedAt, now: now) {
            return .removeFigures
        }
        return isHeld ? .leaveToLaterSweep : .delete
    }
}
