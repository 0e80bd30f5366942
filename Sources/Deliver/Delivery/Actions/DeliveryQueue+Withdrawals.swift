// Remembers which actions a webhook may have, and the contact with which it got each one. The withdrawal of such an
// action is then sent to the same address, whatever has become of the customer in the meantime.
import Intake
import Model
import SQLite
import Webhooks

extension DeliveryQueue {
    /// Part of format 3. `withdrawal` is the number of the withdrawal's message, once that is queued. The trigger
    /// deletes the contact together with that message, however it leaves the queue.
    static let sentActionSchema = """
        CREATE TABLE sent_actions (trial TEXT PRIMARY KEY, customer TEXT, queued_at INTEGER, expires_at INTEGER,
            attribute TEXT, contact TEXT, withdrawal INTEGER UNIQUE);
        CREATE INDEX sent_expiry ON sent_actions (expires_at);
        CREATE TRIGGER withdrawal_deleted AFTER DELETE ON messages WHEN old.type = '\(EventType.actionWithdrawn.rawValue)'
            BEGIN DELETE FROM sent_actions WHERE withdrawal = old.number; END;
        """
    /// How long after an action's expiry its withdrawal is still expected, in ms. The daemon withdraws only actions
    /// that have not expired, but it may lag.
    private static let withdrawalGrace: Int64 = 3_600_000

    /// Whether the actions topic may still bring a withdrawal that concerns this queue.
    package func awaitsWithdrawals() throws(DatabaseFailure) -> Bool {
        try number("SELECT 1 FROM sent_actions WHERE withdrawal IS NULL UNION ALL SELECT 1 FROM actions LIMIT 1") != nil
    }

    /// Forgets the actions that nothing can withdraw any more. The actions topic must have been read up to `readAt`.
    func forgetSentActions(readAt: Int64) throws(DatabaseFailure) {
        try run(
            "DELETE FROM sent_actions WHERE expires_at < ? AND withdrawal IS NULL",
            .number(readAt - Self.withdrawalGrace))
    }

    /// Gives each withdrawal, and each action that may already have arrived, the contact of the action's first request.
    /// A receiver drops a repeat, so the first contact is the one that it may have acted on.
    func addingSentContacts(to messages: [Claimed]) throws(DatabaseFailure) -> [Claimed] {
        var messages = messages
        for (index, item) in messages.enumerated() where item.claim.isAction || item.claim.isWithdrawal {
            let condition =
                item.claim.isAction ? "trial = (SELECT trial FROM actions WHERE number = ?)" : "withdrawal = ?"
            try run("SELECT attribute, contact FROM sent_actions WHERE \(condition)", .number(item.claim.number)) {
                row in
                messages[index].claim.hasSentContact = true
                messages[index].message.contactAttribute = row.nonEmptyText(0)
                messages[index].message.contact = row.nonEmptyText(1).map { Secret($0) }
            }
        }
        return messages
    }

    /// Removes the ids and contacts of erased customers. Their rows stay, so that the withdrawals are still passed on.
    func removeSentContacts(_ erasures: KnownErasures) throws(DatabaseFailure) {
        var trials: [String] = []
        try run("SELECT trial, customer, queued_at FROM sent_actions WHERE customer IS NOT NULL") { row in
            if erasures.list[row.bytes(1)]?.covers(row.number(2)) == true { trials.append(row.text(0)) }
        }
        if trials.isEmpty { return }
        try writing { database, _ throws(DatabaseFailure) in
            for trial in trials { try database.removeSentContact(ofTrial: trial) }
        }
    }
}

extension Database {
    /// Records that a webhook is about to get the action in this message. The customer's id is stored only beside a
    /// contact, so that an erasure can find that.
    func noteSent(_ message: Message) throws(DatabaseFailure) {
        try run(
            """
            INSERT OR IGNORE INTO sent_actions
            SELECT trial, CASE WHEN ?2 IS NOT NULL THEN customer END, queued_at, expires_at, ?1, ?2, NULL
            FROM actions JOIN messages USING (number) WHERE number = ?3
            """, message.contactAttribute.map { .text($0) } ?? .none,
            message.contact.map { .text($0.revealed()) } ?? .none, .number(message.number))
    }

    /// Undoes `noteSent` if no request with the action can have arrived.
    func forgetSent(_ claim: Claim) throws(DatabaseFailure) {
        try run(
            """
            DELETE FROM sent_actions WHERE withdrawal IS NULL
                AND trial = (SELECT trial FROM actions WHERE number = ? AND requests = 0)
            """, .number(claim.number))
    }

    func removeSentContact(ofTrial trial: String) throws(DatabaseFailure) {
        try run("UPDATE sent_actions SET customer = NULL, contact = NULL WHERE trial = ?", .text(trial))
    }
}
