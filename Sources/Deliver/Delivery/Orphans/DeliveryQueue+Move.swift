// Takes the messages out of an orphaned queue. They move to a successor's queue, or are deleted if the operator discards
// them or another queue has them too.
import Model
import SQLite
import Synchronization

extension DeliveryQueue {
    /// A queue can have only one orphan attached at a time.
    private static let moveLock = Mutex(())

    /// Whether the queue holds any message other than actions and withdrawals.
    package func hasPlainEvents() throws(DatabaseFailure) -> Bool {
        try number(
            "SELECT 1 FROM messages WHERE type NOT IN (?, ?) LIMIT 1", .text(EventType.actionDue.rawValue),
            .text(EventType.actionWithdrawn.rawValue)) != nil
    }

    /// Deletes all messages of an orphaned queue, and returns their number. It also forgets the delivered actions, whose
    /// withdrawals would otherwise arrive later and wait here.
    package func discardAll() throws(DatabaseFailure) -> Int64 {
        try writing(isDurable: true) { database, counts throws(DatabaseFailure) in
            try database.execute(
                "DELETE FROM messages; DELETE FROM actions; DELETE FROM sent_actions; UPDATE owner SET successor = NULL"
            )
            let count = counts.stored
            counts.discarded += count
            (counts.waiting, counts.sending, counts.refused, counts.inDoubt) = (0, 0, 0, 0)
            return count
        }
    }

    /// Drops the queued actions that `other` has too, as a new destination with `start: earliest` does.
    func dropActions(knownTo other: DeliveryQueue) throws(DatabaseFailure) {
        let queued = try rows("SELECT number, trial FROM actions JOIN messages USING (number)") {
            (number: $0.number(0), trial: $0.text(1))
        }
        var known: [Int64] = []
        for (number, trial) in queued
        where try other.number("SELECT 1 FROM actions WHERE trial = ?", .text(trial)) != nil {
            known.append(number)
        }
        if known.isEmpty { return }
        try writing { database, counts throws(DatabaseFailure) in
            try database.removeActions(known, &counts) { _ in \.skipped }
        }
    }

    /// Appends all messages of the orphaned queue at `path` to this one, and returns their number. Returns 0 while that
    /// would lose a withdrawal.
    func takeMessages(fromOrphanAt path: String, actionsTopic: String) throws(DatabaseFailure) -> Int64 {
        try Self.moveLock.withLock { _ throws(DatabaseFailure) in
            try run("ATTACH ? AS orphan", .text(path))
            defer { try? run("DETACH orphan") }
            return try takeAttachedMessages(actionsTopic: actionsTopic)
        }
    }

    private func takeAttachedMessages(actionsTopic: String) throws(DatabaseFailure) -> Int64 {
        // SQLite commits this file before the attached one, so a crash in between loses nothing.
        try writing(isDurable: true) { database, counts throws(DatabaseFailure) in
            guard try database.seesWithdrawalsOfOrphan(in: actionsTopic) else { return 0 }
            // Such a crash leaves the messages in both files.
            try database.execute("DELETE FROM orphan.messages WHERE id IN (SELECT id FROM main.messages)")
            // A queue of an unknown kind collects withdrawals, in case it was a webhook's. No other kind takes them.
            try database.run(
                "DELETE FROM orphan.messages WHERE type = ? AND (SELECT kind FROM main.owner) != ?",
                .text(EventType.actionWithdrawn.rawValue), .text(KindName.webhook.rawValue))
            var moved: Int64 = 0
            try database.run("SELECT state, count(*) FROM orphan.messages GROUP BY state") { row in
                counts[MessageState(rawValue: row.number(0)) ?? .refused] += row.number(1)
                moved += row.number(1)
            }
            counts.read += moved
            let last = try database.number("SELECT seq FROM main.sqlite_sequence WHERE name = 'messages'") ?? 0
            try database.execute(Self.moveStatements(renumberingBy: last))
            return moved
        }
    }

    /// As after a manual retry, a moved event does not update the profile, which a later one may have done. The rows of
    /// delivered actions stay in the orphaned queue, which passes their withdrawals on when they come.
    private static func moveStatements(renumberingBy shift: Int64) -> String {
        let queued = "FROM orphan.actions WHERE number IN (SELECT number FROM orphan.messages)"
        let sent =
            "FROM orphan.sent_actions WHERE withdrawal IN (SELECT number FROM orphan.messages) OR trial IN (SELECT trial \(queued))"
        return """
            INSERT INTO main.messages SELECT number + \(shift), customer_hash, CASE WHEN state > 2 THEN state ELSE -1 END, 0,
                attempts, queued_at, sends_event, updates_profile AND NOT sends_event, reason, id, type, customer, body,
                topic, partition, record FROM orphan.messages;
            INSERT INTO main.actions SELECT number + \(shift), trial, playbook, phase, arm, expires_at, requests,
                topic, partition, record \(queued);
            REPLACE INTO main.sent_actions
                SELECT trial, customer, queued_at, expires_at, attribute, contact, withdrawal + \(shift) \(sent);
            DELETE \(sent);
            DELETE \(queued);
            DELETE FROM orphan.messages;
            UPDATE orphan.counts SET skipped = skipped + waiting + refused + in_doubt, waiting = 0, refused = 0, in_doubt = 0;
            """
    }
}

extension Database {
    /// Whether this queue will read every withdrawal that the attached one has not read, if that one has any actions.
    fileprivate func seesWithdrawalsOfOrphan(in topic: String) throws(DatabaseFailure) -> Bool {
        if try number("SELECT 1 FROM orphan.actions JOIN orphan.messages USING (number) LIMIT 1") == nil { return true }
        let isBehind = try number(
            """
            SELECT min(own.next <= coalesce(other.next, 0)) FROM main.offsets own
            LEFT JOIN orphan.offsets other USING (topic, partition) WHERE topic = ? AND partition >= 0
            """, .text(topic))
        return isBehind == 1
    }
}
