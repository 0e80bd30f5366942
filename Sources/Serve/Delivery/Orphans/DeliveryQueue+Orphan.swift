// A queue is orphaned when its destination leaves the sender's file, by a removal or under a new name. It then has to
// know by itself what the destination was, and its messages can be moved to a successor or discarded.
import History
import Model
import Synchronization

extension DeliveryQueue {
    /// What a queue knows about its destination.
    package struct Owner: Sendable {
        /// It is nil if no sender of this format has run the destination.
        package var kind: KindName?
        var routes: Set<ActionPolicy.Route> = []
        /// When the sender found the destination missing from its file, in ms.
        package var removedAt: Int64?
        /// The destination that gets the messages, if the operator has named one.
        var successor: String?
    }

    /// Part of format 3. An older queue takes its routes from the arms whose actions it has queued.
    static let ownerSchema = """
        CREATE TABLE owner (kind TEXT, removed_at INTEGER, successor TEXT);
        INSERT INTO owner VALUES (NULL, NULL, NULL);
        CREATE TABLE routes (playbook TEXT, arm TEXT);
        INSERT INTO routes SELECT DISTINCT playbook, arm FROM delivered;
        """

    /// A queue can have only one orphan attached at a time.
    private static let moveLock = Mutex(())

    package func owner() throws(DatabaseFailure) -> Owner {
        var owner = Owner()
        try run("SELECT kind, removed_at, successor FROM owner") { row in
            owner.kind = KindName(rawValue: row.text(0))
            owner.removedAt = row.isNull(1) ? nil : row.number(1)
            owner.successor = row.nonEmptyText(2)
        }
        try run("SELECT playbook, arm FROM routes") {
            owner.routes.insert(.init(playbook: $0.text(0), arm: $0.text(1)))
        }
        return owner
    }

    /// Records that the sender runs this destination, which also ends the queue's time as an orphan.
    package func setOwner(_ destination: Destination) throws(DatabaseFailure) {
        try writing { database, _ throws(DatabaseFailure) in
            try database.run(
                "UPDATE owner SET kind = ?, removed_at = NULL, successor = NULL", .text(destination.kind.rawValue))
            try database.execute("DELETE FROM routes")
            for route in destination.actions.routes {
                try database.run("INSERT INTO routes VALUES (?, ?)", .text(route.playbook), .text(route.arm))
            }
        }
    }

    func noteRemoval(now: Int64) throws(DatabaseFailure) {
        try run("UPDATE owner SET removed_at = ? WHERE removed_at IS NULL", .number(now))
    }

    /// Whether the queue holds any message other than actions and withdrawals.
    package func hasPlainEvents() throws(DatabaseFailure) -> Bool {
        try number(
            "SELECT 1 FROM messages WHERE type NOT IN (?, ?) LIMIT 1", .text(EventType.actionDue.rawValue),
            .text(EventType.actionWithdrawn.rawValue)) != nil
    }

    /// Asks the sender to move the present and future messages of this orphaned queue to another destination.
    package func setSuccessor(_ name: String) throws(DatabaseFailure) {
        try writing(isDurable: true) { database, _ throws(DatabaseFailure) in
            try database.run("UPDATE owner SET successor = ?", .text(name))
        }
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
                attempts, queued_at, sends_event, updates_profile AND NOT sends_event, reason, id, type, customer, body
                FROM orphan.messages;
            INSERT INTO main.actions SELECT number + \(shift), trial, playbook, phase, arm, expires_at, requests \(queued);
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
