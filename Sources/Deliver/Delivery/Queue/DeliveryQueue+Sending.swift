// Hands a queue's messages to the sender, and records their outcomes. A message is open while it is waiting or being
// sent. The `state` literals in the SQL are the raw values of `MessageState`.
import Intake
import Model
import SQLite

/// A stored message that the sender is working on. It stays in the queue until `settle` records its outcome.
struct Claim: Sendable {
    var number: Int64
    var customerHash: Int64
    var attempts: Int64
    /// The message's state in the queue.
    var state: MessageState
    var type: EventType?
    var queuedAt: Int64 = 0
    var customer: [UInt8] = []
    var isCustomerErased = false
    /// Whether an earlier request with the action has fixed the message's contact, or that it has none.
    var hasSentContact = false
    /// The inbox and the account that have been reserved for the action's present request.
    var inboxes: [Inbox] = []

    /// Whether the message is an action, which is an automated campaign's request to contact a customer. An action can
    /// expire or be withdrawn. This is false for the withdrawal itself.
    var isAction: Bool { type == .actionDue }
    var isWithdrawal: Bool { type == .actionWithdrawn }

    /// Whether the message has come back with a backup, and an erasure of its customer would delete it.
    func mayBeErased(restoredAt: Int64?) -> Bool {
        guard let restoredAt else { return false }
        return queuedAt <= restoredAt && type?.outlivesErasure != true
    }
}

/// The outcome of an attempt to send a message.
enum DeliveryOutcome: Sendable {
    case done
    /// The message turned out not to apply to this receiver.
    case skipped
    /// The action is not sent, because of what another account with the same inbox has received.
    case skippedForInbox(PlaybookReason)
    /// The message stays open, and is retried at or after `due`.
    case later(due: Int64, attempts: Int64, reason: String)
    case refused(String, cause: UndeliveredActions.Cause = .refused)
    /// The customer has opted out since the message was queued.
    case skippedForConsent
    case inDoubt(String)

    fileprivate var causeOfNoDelivery: UndeliveredActions.Cause? {
        switch self {
        case .refused(_, let cause): cause
        case .skippedForConsent: .consent
        case .inDoubt: .inDoubt
        case .done, .skipped, .skippedForInbox, .later: nil
        }
    }
}

extension DeliveryQueue {
    typealias Claimed = (claim: Claim, message: Message)

    static let claimColumns =
        "number, customer_hash, attempts, sends_event, updates_profile, id, body, type, queued_at, customer"
    /// The maximum number of new messages that one call marks as blocked behind an earlier message for the same
    /// customer. This bounds the call's duration.
    private static let maxBlockedPerCall = 20_000
    /// How long a digest waits for related events, in ms.
    private static let gatheringTime: Int64 = 30_000

    static func claimed(_ row: Database.Row) -> Claimed {
        var message = Message(number: row.number(0), id: row.text(5), body: row.bytes(6))
        (message.sendsEvent, message.updatesProfile) = (row.number(3) == 1, row.number(4) == 1)
        message.isRepeat = row.number(2) > 0
        let type = EventType(rawValue: row.text(7))
        let claim = Claim(
            number: message.number, customerHash: row.number(1), attempts: row.number(2), state: .ready,
            type: type, queuedAt: row.number(8), customer: row.bytes(9), isCustomerErased: type == .erased)
        return (claim, message)
    }

    /// Returns up to `limit` messages that may be sent now, each for a different customer. `held` contains the messages
    /// that the sender is already working on, as a map from message number to customer hash.
    func ready(
        now: Int64, limit: Int, except held: [Int64: Int64], prefersUntried: Bool = false
    ) throws(DatabaseFailure) -> [Claimed] {
        // Untried messages have `due` 0. They normally come last, because they would otherwise starve the retries.
        let dueRetryTimes = 1...max(1, now)
        var found = prefersUntried ? [] : try ready(due: dueRetryTimes, limit: limit, except: held)
        found += try ready(due: 0...0, limit: limit - found.count, except: held)
        found += try newMessages(limit: limit - found.count, except: held)
        if prefersUntried { found += try ready(due: dueRetryTimes, limit: limit - found.count, except: held) }
        return found
    }

    private func ready(due: ClosedRange<Int64>, limit: Int, except held: [Int64: Int64]) throws(DatabaseFailure)
        -> [Claimed]
    {
        guard limit > 0 else { return [] }
        var found: [Claimed] = []
        try run(
            "SELECT \(DeliveryQueue.claimColumns) FROM messages WHERE state = 0 AND due BETWEEN ? AND ? ORDER BY due, number LIMIT ?",
            .number(due.lowerBound), .number(due.upperBound), .number(Int64(limit + held.count))
        ) { row in if found.count < limit && held[row.number(0)] == nil { found.append(DeliveryQueue.claimed(row)) } }
        return found
    }

    /// Scans the new messages in order. Returns each message that is first in line for its customer, and marks the
    /// others as blocked. Most messages are thus written only twice: when they are added, and when they are deleted.
    private func newMessages(limit: Int, except held: [Int64: Int64]) throws(DatabaseFailure) -> [Claimed] {
        var (found, blocked, busyCustomers) = ([Claimed](), [Int64](), Set(held.values))
        var (last, hasMore) = (Int64(0), true)
        while hasMore && found.count < limit && blocked.count < DeliveryQueue.maxBlockedPerCall {
            // The number of rows that the query may still return. If it reaches 0, there may be more messages.
            var remainingRows = max(limit - found.count + held.count, 64)
            try run(
                """
                SELECT \(DeliveryQueue.claimColumns), EXISTS (SELECT 1 FROM messages INDEXED BY customers
                    WHERE customer_hash = m.customer_hash AND state >= 0 AND state < 3 AND number < m.number)
                FROM messages m INDEXED BY new WHERE state = -1 AND number > ? ORDER BY number LIMIT ?
                """, .number(last), .number(Int64(remainingRows))
            ) { row in
                (last, remainingRows) = (row.number(0), remainingRows - 1)
                guard found.count < limit, held[last] == nil else { return }
                if row.number(10) == 0 && busyCustomers.insert(row.number(1)).inserted {
                    found.append(DeliveryQueue.claimed(row))
                } else {
                    blocked.append(last)
                }
            }
            hasMore = remainingRows == 0
        }
        if blocked.isEmpty { return found }
        try writing { database, _ throws(DatabaseFailure) in
            for number in blocked {
                try database.run("UPDATE messages SET state = 1 WHERE number = ?", .number(number))
            }
        }
        return found
    }

    /// Calls `body` with the oldest `limit` waiting messages of all customers, in order, and returns their claims.
    /// Actions are skipped, and messages for which `body` returns false are left out of the result. The caller must
    /// ensure that no message is in the `sending` state.
    func forEachWaiting(
        in numbers: ClosedRange<Int64>, limit: Int, despite hold: Hold? = nil, _ body: ([UInt8]) -> Bool
    )
        throws(DatabaseFailure) -> [Claim]
    {
        var claims: [Claim] = []
        try run(
            "SELECT number, customer_hash, attempts, body FROM messages INDEXED BY open WHERE state < 3 AND \(Self.isEvent(despite: hold)) AND number BETWEEN ? AND ? ORDER BY number LIMIT ?",
            .number(numbers.lowerBound), .number(numbers.upperBound),
            .number(Int64(limit))
        ) { row in
            guard body(row.bytes(3)) else { return }
            claims.append(
                Claim(number: row.number(0), customerHash: row.number(1), attempts: row.number(2), state: .ready))
        }
        return claims
    }

    /// Returns when the oldest open message was queued, in ms. An action that is waiting for quiet hours to end is not
    /// overdue, so it is left out.
    package func oldestQueuedAt(now: Int64) throws(DatabaseFailure) -> Int64? {
        try number(
            "SELECT queued_at FROM messages INDEXED BY open WHERE state < 3 AND NOT (due > ? AND reason IS ?) ORDER BY number LIMIT 1",
            .number(now), .text(ActionHold.quietReason))
    }

    /// Returns when the oldest open message was queued, in ms, ignoring actions.
    func oldestEventQueuedAt(in numbers: ClosedRange<Int64>, despite hold: Hold? = nil) throws(DatabaseFailure)
        -> Int64?
    {
        try number(
            "SELECT queued_at FROM messages INDEXED BY open WHERE state < 3 AND \(Self.isEvent(despite: hold)) AND number BETWEEN ? AND ? ORDER BY number LIMIT 1",
            .number(numbers.lowerBound), .number(numbers.upperBound))
    }

    /// Returns the SQL condition for a message that is no action, and that the hold lets through.
    private static func isEvent(despite hold: Hold?) -> String {
        guard let hold else { return "type != '\(EventType.actionDue.rawValue)'" }
        return "type IN (\(hold.exemptTypes.map { "'\($0.rawValue)'" }.joined(separator: ", ")))"
    }

    func isOpen(_ message: Int64) throws(DatabaseFailure) -> Bool {
        try number("SELECT 1 FROM messages WHERE number = ? AND state < 3", .number(message)) != nil
    }

    package func countOpenActions() throws(DatabaseFailure) -> Int64 {
        let sql = "SELECT count(*) FROM messages INDEXED BY open WHERE state < 3 AND type = ?"
        return try number(sql, .text(EventType.actionDue.rawValue)) ?? 0
    }

    /// Whether a chat's oldest message has waited long enough for related ones, and the interval since its `last`
    /// digest has passed.
    func isDigestDue(to chat: Destination, oldest: Int64, last: Fact, now: Int64) throws(DatabaseFailure) -> Bool {
        // A stored time may be in the future if the clock was set back.
        func hasPassed(_ delay: Int64, since start: Int64) -> Bool { start > now + delay || now - start >= delay }
        guard hasPassed(min(Self.gatheringTime, chat.digestInterval), since: oldest) else { return false }
        return hasPassed(chat.digestInterval, since: try value(of: last) ?? 0)
    }

    /// Records on disk that these messages are about to be sent, so that a crash leaves them in doubt.
    func markSending(_ claims: [Claim]) throws(DatabaseFailure) -> [Claim] {
        try writing(isDurable: true) { database, counts throws(DatabaseFailure) in
            for claim in claims {
                try database.run("UPDATE messages SET state = 2 WHERE number = ?", .number(claim.number))
            }
            counts.waiting -= Int64(claims.count)
            counts.sending += Int64(claims.count)
        }
        return claims.map { claim in
            var marked = claim
            marked.state = .sending
            return marked
        }
    }

    /// Records outcomes in one transaction. A customer's next message becomes ready in the same transaction, so it is
    /// never sent before the outcome of the previous one is stored.
    func settle(_ outcomes: [(claim: Claim, outcome: DeliveryOutcome)]) throws(DatabaseFailure) {
        try writing { database, counts throws(DatabaseFailure) in
            for (claim, outcome) in outcomes {
                var (state, due, attempts, reason) = (MessageState.blocked, Int64(0), claim.attempts + 1, "")
                counts[claim.state] -= 1
                if let cause = outcome.causeOfNoDelivery { try database.countUndelivered(claim.number, as: cause) }
                switch outcome {
                case .done:
                    try database.run("DELETE FROM messages WHERE number = ?", .number(claim.number))
                    if claim.isAction { try database.count(claim, as: "count") }
                    counts.done += 1
                    continue
                case .skipped, .skippedForConsent, .skippedForInbox:
                    try database.run("DELETE FROM messages WHERE number = ?", .number(claim.number))
                    if case .skippedForInbox(let rule) = outcome {
                        try database.count(claim, as: "skipped_\(rule.rawValue)")
                    }
                    counts.skipped += 1
                    continue
                case .later(let time, let count, let text): (due, attempts, reason) = (time, count, text)
                case .refused(let text, _): (state, reason) = (.refused, text)
                case .inDoubt(let text): (state, reason) = (.inDoubt, text)
                }
                try database.run(
                    "UPDATE messages SET state = ?, due = ?, attempts = ?, reason = ? WHERE number = ?",
                    .number(state.rawValue), .number(due), .number(attempts), .text(reason), .number(claim.number))
                counts[state] += 1
            }
            for customerHash in Set(outcomes.map(\.claim.customerHash)) { try database.promoteNext(in: customerHash) }
        }
    }

    /// Finds the messages that were in flight when the previous sender process ended, marks them as in doubt, and
    /// returns their count. Waiting messages become due immediately, because whatever delayed them may have been fixed.
    func recover() throws(DatabaseFailure) -> Int {
        // The redundant `state > 1` lets SQLite use the partial index that has this condition.
        let claims = try rows("SELECT number, customer_hash, attempts FROM messages WHERE state > 1 AND state = 2") {
            Claim(number: $0.number(0), customerHash: $0.number(1), attempts: $0.number(2), state: .sending)
        }
        try settle(claims.map { ($0, .inDoubt("the sender stopped before the response arrived")) })
        try makeAllDue()
        return claims.count
    }

    func makeDue(_ numbers: Set<Int64>) throws(DatabaseFailure) {
        try writing { database, _ throws(DatabaseFailure) in
            for number in numbers {
                try database.run("UPDATE messages SET due = 1 WHERE number = ? AND state = 0", .number(number))
            }
        }
    }

    func makeAllDue() throws(DatabaseFailure) {
        try run("UPDATE messages SET due = 1 WHERE state = 0 AND due > 1")
    }
}
